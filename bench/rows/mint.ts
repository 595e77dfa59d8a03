/** mintonce as a process on a real control plane, called over HTTP with a ServiceAccount token. */
import { once } from 'node:events'
import { get } from 'node:http'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { startProgram } from '../../test/support/processes/program.ts'
import { createBareClient } from '../bare-client.ts'
import {
  type Bench,
  field,
  inPairs,
  mebibytes,
  numbered,
  type Row,
  readCpuMs,
  timed,
  until,
} from '../measure.ts'
import { bundleBare, controlPlane, podFlags, startMintonce, withUsers } from '../servers.ts'

const BARE = 'a bare server'
/** A record keeps ten entries. Filling it first keeps the Secret's size constant. */
const HISTORY = 10

/** Starts mintonce with a tenant that has this many PostgreSQL accounts. */
async function startWithAccounts(bench: Bench, count: number) {
  const { url, pid, addTenant } = await startMintonce(bench)
  const tenant = await addTenant()
  const users = numbered('u', count)
  await tenant.release('Postgres', 'orders', withUsers(users))
  const paths = users.map((user) => tenant.path(`postgres-orders.${user}`, 'mint'))
  const send = createBareClient({ url, token: tenant.tokens.admin })
  const mints = bench.isQuick ? 1 : HISTORY
  for (let times = 0; times < mints; times += 1) await Promise.all(paths.map((path) => send('POST', path)))
  return { url, pid, tenant, paths, send }
}

/** Starts mintonce and the bare server for the same accounts. */
async function startBoth(bench: Bench, accounts: number) {
  const ours = await startWithAccounts(bench, accounts)
  const { pid, found, stop } = await startProgram(
    [process.execPath, ...(await podFlags()), await bundleBare(bench, 'server')],
    { ready: /"port":(\d+)/, env: (await controlPlane(bench)).bareEnv },
  )
  bench.atEnd(stop)
  const send = createBareClient({ url: `http://127.0.0.1:${found[1]}`, token: ours.tenant.tokens.admin })
  return { ours, bare: { pid, send } }
}

export const mint: Row = async (bench) => {
  const { ours, bare } = await startBoth(bench, 2)
  const [first = '', second = ''] = ours.paths
  const stored = async () => (await ours.tenant.secret('postgres-orders.u0')).data.password
  const before = await stored()
  const pairs = await inPairs(
    bench,
    { rounds: 300, warmUp: 60, pauseMs: 15 },
    {
      ours: () => timed(() => ours.send('POST', first)),
      baseline: () => timed(() => bare.send('POST', second)),
    },
  )
  if ((await stored()) === before) throw new Error('the mints stored nothing')
  return [{ what: 'a mint, without pods', against: BARE, ...pairs }]
}

export const throughput: Row = async (bench) => {
  const [clients, each] = bench.isQuick ? [4, 2] : [32, 20]
  const { ours, bare } = await startBoth(bench, clients)
  const burst = async ({ pid, send }: typeof bare) => {
    const client = async (path: string) => {
      for (let done = 0; done < each; done += 1) await send('POST', path)
    }
    const cpuBefore = await readCpuMs([pid])
    const ms = await timed(() => Promise.all(ours.paths.map(client)))
    const cpu = ((await readCpuMs([pid])) - cpuBefore) / (clients * each)
    return { rate: (clients * each * 1000) / ms, cpu, memory: await mebibytes(pid) }
  }
  const sides = { ours: () => burst(ours), baseline: () => burst(bare) }
  const pairs = await inPairs(bench, { rounds: 8, pauseMs: 300 }, sides)
  return [
    { what: `mints by ${clients} clients`, against: BARE, unit: '/s', ...field(pairs, 'rate') },
    { what: "part: the server's CPU time for a mint", against: BARE, ...field(pairs, 'cpu') },
    { what: 'memory meanwhile', against: BARE, unit: 'MiB', ...field(pairs, 'memory') },
  ]
}

export const memory: Row = async (bench) => {
  const settled = async ({ pid, stop }: { pid: number; stop: () => Promise<unknown> }) => {
    await sleep(1000)
    return mebibytes(pid).finally(stop)
  }
  const idleNode = [
    process.execPath,
    ...(await podFlags()),
    '-e',
    'console.log(1); setInterval(() => 0, 9e4)',
  ] as const
  const pairs = await inPairs(
    bench,
    { rounds: 5, warmUp: 0 },
    {
      async ours() {
        const entry = await startMintonce(bench)
        await until('mintonce is ready', async () => (await fetch(`${entry.url}/readyz`)).ok)
        return settled(entry)
      },
      baseline: async () => settled(await startProgram(idleNode, { ready: /1/ })),
    },
  )
  return [{ what: 'memory, idle', against: 'idle Node', unit: 'MiB', ...pairs }]
}

/** Two processes take turns to mint ten times a second. Only one of them has watchers. */
export const watch: Row = async (bench) => {
  const [watchers, accounts] = bench.isQuick ? [5, 2] : [200, 10]
  const [watched, alone] = [
    await startWithAccounts(bench, accounts),
    await startWithAccounts(bench, accounts),
  ]
  const path = watched.tenant.path('')
  const { resourceVersion } = (await watched.send('GET', path)).metadata
  const headers = { authorization: `Bearer ${watched.tenant.tokens.admin}` }
  let [expected, heard] = [0, 0]
  for (let count = 0; count < watchers; count += 1) {
    const request = get(`${watched.url}${path}?watch=1&resourceVersion=${resourceVersion}`, { headers })
    const [input] = await once(request, 'response')
    if (input.statusCode !== 200) throw new Error(`watch ${count + 1} got the status ${input.statusCode}`)
    const lines = createInterface({ input }).on('line', (line) => {
      if (line.includes('"MODIFIED"')) heard += 1
    })
    bench.atEnd(() => {
      lines.close()
      input.destroy()
    })
  }
  const oneSecond = async ({ paths, send, pid }: typeof alone) => {
    for (const each of paths) await Promise.all([send('POST', each), sleep(1000 / accounts)])
    return mebibytes(pid)
  }
  const pairs = await inPairs(
    bench,
    { rounds: 10, warmUp: 10 },
    {
      async ours() {
        expected += watchers * accounts
        const used = await oneSecond(watched)
        await until('every watcher has heard every mint', () => heard >= expected)
        return used
      },
      baseline: () => oneSecond(alone),
    },
  )
  return [{ what: `memory with ${watchers} watchers`, against: 'no watchers', unit: 'MiB', ...pairs }]
}
