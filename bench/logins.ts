/** `npm run bench:logins`: how soon the helper delivers an applied password, and what 1,000 Logins cost. */
import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { bundle } from '../dev/bundles.ts'
import { openKubeconfig } from '../src/k8s/node-kubeconfig.ts'
import { KUBE_ORIGIN } from '../src/k8s/send.ts'
import { fullName, readyCondition } from '../src/logins/login.ts'
import { API_VERSION, accountSecret, openShop, startPlace } from '../test/cluster/logins-place.ts'
import { type Anything, decode } from '../test/contract/kube.ts'
import { startProgram } from '../test/helpers/program.ts'
import { median, percentile } from './figures.ts'
import { cpuOf } from './processes.ts'
import { residentOf } from './rows/memory.ts'

const isQuick = process.argv[2] === '--quick'
const [FEW, MANY, NAMESPACES, ROUNDS] = isQuick ? [2, 4, 2, 2] : [100, 1000, 10, 20]
const [LATE_MS, REST_MS, RESYNC_SECONDS] = isQuick ? [200, 200, 1] : [12_000, 15_000, 30]
const GIVE_UP_MS = isQuick ? 120_000 : 900_000

console.log('Starting a control plane and mintonce')
const place = await startPlace({ MINTONCE_LOG_LEVEL: 'info' })
const { admin, plane } = place
const direct = await openKubeconfig({ path: plane.kubeconfig })
await bundle('cli', join(plane.folder, 'dist'), { outExtension: { '.js': '.mjs' } })
const image = await readFile(join(import.meta.dirname, '../Dockerfile'), 'utf8')
const imageEnv = [...image.matchAll(/(?<=^ENV.* )(\w+)=(\S+)/gm)].map(([, name, value]) => [name, value])

/** The Deployment replaces the image's entry point and its flag. In 256Mi, V8 chooses this heap limit. */
function startHelper(...flags: string[]) {
  const cli = [join(plane.folder, 'dist/cli.mjs'), 'deliver', `--kubeconfig=${place.kubeconfig}`, '--port=0']
  const env = { ...Object.fromEntries(imageEnv), MINTONCE_LISTEN_ADDRESS: '127.0.0.1' }
  return startProgram([process.execPath, '--max-old-space-size=256', ...cli, ...flags], {
    env,
    ready: /"started"/,
  })
}

async function until(what: string, ask: () => unknown): Promise<void> {
  for (const end = performance.now() + GIVE_UP_MS; !(await ask()); await sleep(20))
    if (performance.now() > end) throw new Error(`not within ${GIVE_UP_MS / 1000} s: ${what}`)
}

/** The API server answers 429 until its cache of a new kind is filled. */
const watch = (path: string, onObject: (object: Anything) => void) =>
  until(`a watch of ${path}`, async () => {
    const { ok, body } = await direct.fetch(new Request(`${KUBE_ORIGIN}${path}?watch=1&timeoutSeconds=7200`))
    const lines = createInterface({ input: Readable.from(body ?? []) })
    return ok && lines.on('line', (line) => onObject(JSON.parse(line).object))
  })

/** The helper's calls, from the audit log. Dry runs and refused writes count as writes. */
const audit = { calls: 0, writes: [] as { at: number; what: string }[], loginsRead: new Set<string>() }
const tail = spawn('tail', ['-n0', '-F', `--pid=${process.pid}`, join(plane.folder, 'audit.log')])
createInterface({ input: tail.stdout }).on('line', (line) => {
  if (!line.includes('"user":{"username":"system:serviceaccount:mintonce:mintonce-logins"')) return
  const { verb, objectRef, requestURI, requestReceivedTimestamp } = JSON.parse(line)
  audit.calls += 1
  if (!['get', 'list', 'watch'].includes(verb))
    audit.writes.push({ at: Date.parse(requestReceivedTimestamp), what: `${verb} ${requestURI}` })
  if (verb === 'get' && objectRef?.resource === 'logins') audit.loginsRead.add(fullName(objectRef))
})

const loginsIn = (namespace: string) => `/apis/${API_VERSION}/namespaces/${namespace}/logins`
const secretsIn = (namespace: string) => `/api/v1/namespaces/${namespace}/secrets`
const reasons = new Map<string, string | undefined>()
await watch(`/apis/${API_VERSION}/logins`, (login) =>
  reasons.set(fullName(login.metadata), readyCondition(login)?.reason),
)

async function measureDelay(): Promise<void> {
  const shop = await openShop(place)
  shop.controls.isRolloutOn = false
  const helper = await startHelper()
  const reason = () => reasons.get(`${shop.namespace}/orders`)
  const finish = () => until('a delivery', () => shop.tick().then(() => reason() === 'Delivered'))
  await admin.create(secretsIn(shop.namespace), { metadata: { name: 'baseline' } })
  const seenAt = new Map<string, number>()
  await watch(secretsIn(shop.namespace), ({ data }) => {
    if (!seenAt.has(data?.password)) seenAt.set(data?.password, performance.now())
  })
  /** From sending this write until the watch shows a new password. */
  async function timeWrite(path: string, fields: object): Promise<number> {
    const known = seenAt.size
    let sentAt = 0
    await admin.change(path, (object) => {
      Object.assign(object, fields)
      sentAt = performance.now()
    })
    await until('a new password in the Secret', () => seenAt.size > known)
    return Math.max(...seenAt.values()) - sentAt
  }

  const [delivered, baseline]: [number[], number[]] = [[], []]
  for (let request = 1; request <= ROUNDS; request += 1) {
    await finish()
    await shop.edit({ rotation: { request } })
    await until('a mint', () => reason() === 'WaitingForEngine')
    // After the long pause, the helper polls less than once a second.
    await sleep((request % 4 === 2 ? LATE_MS : 100) + request * 37)
    const accounts = (await admin.get(shop.paths.accounts)).items
    const versions = accounts.map(({ data, metadata: { resourceVersion } }: Anything) => [
      decode(data.username),
      { resourceVersion },
    ])
    const status = { managedRolesStatus: { passwordStatus: Object.fromEntries(versions) } }
    delivered.push(await timeWrite(shop.paths.cluster, { status }))
    await finish()
    baseline.push(
      await timeWrite(`${secretsIn(shop.namespace)}/baseline`, { stringData: { password: `${request}` } }),
    )
    console.log(`rotation ${request} of ${ROUNDS}: ${delivered.at(-1)?.toFixed(0)} ms`)
  }
  const spread = (times: number[]) =>
    `p50 ${median(times).toFixed(0)} ms, worst ${percentile(times, 1).toFixed(0)} ms`
  console.log(
    `from Applied to the Secret: ${spread(delivered)} (goal: under 1 s); a direct write: ${spread(baseline)}`,
  )
  await helper.stop()
  await admin.remove(shop.paths.login)
}

/** Returns the seconds until all are Ready. No engine reports, so nothing but the calls takes time. */
async function measureCrowd(count: number): Promise<number> {
  console.log(`\nCreating ${count} Logins`)
  const namespaces = Array.from({ length: NAMESPACES }, (_, index) => `crowd-${count}-${index}`)
  const keys: string[] = []
  await Promise.all(
    namespaces.map(async (namespace) => {
      const db = `${namespace}-db`
      for (const name of [namespace, db]) await admin.create('/api/v1/namespaces', { metadata: { name } })
      for (let index = 0; index < count / NAMESPACES; index += 1) {
        const [name, names] = [`app${index}`, [`app${index}-a`, `app${index}-b`]]
        keys.push(`${namespace}/${name}`)
        for (const each of names)
          await admin.create(secretsIn(db), accountSecret(each, `${namespace}/${name}`))
        const spec = { credentials: { namespace: db, names }, settleSeconds: 0 }
        await admin.create(loginsIn(namespace), {
          apiVersion: API_VERSION,
          kind: 'Login',
          metadata: { name },
          spec,
        })
      }
    }),
  )
  const ready = () => keys.filter((key) => reasons.get(key) === 'Delivered').length
  const progress = setInterval(() => console.log(`${ready()} of ${count} are Ready`), 10_000)
  const [startedAt, callsBefore] = [Date.now(), audit.calls]
  const helper = await startHelper()
  await until('every Login is Ready', () => ready() === count)
  const readyAt = Date.now()
  const seconds = (readyAt - startedAt) / 1000
  clearInterval(progress)
  await until("the helper's writes in the audit log", () => audit.writes.some(({ at }) => at > startedAt))
  await sleep(REST_MS)
  const memory = async (pid: number) =>
    `${(await residentOf(pid, 'VmHWM')).toFixed(0)} MiB at most, ${(await residentOf(pid)).toFixed(0)} MiB now`
  console.log(`all Ready in ${seconds.toFixed(1)} s; for each, ${((audit.calls - callsBefore) / count).toFixed(0)} calls and ${((await cpuOf(helper.pid)) / count).toFixed(0)} ms of the helper's CPU
memory, at rest: ${await memory(helper.pid)} (goal: under 200 MiB)`)
  await helper.stop('SIGTERM')

  const restarted = await startHelper(`--resync=${RESYNC_SECONDS}s`)
  for (const [what, notBefore] of [
    ['a restart', sleep(0)],
    ['a resync', sleep(RESYNC_SECONDS * 1000)],
  ] as const) {
    await notBefore
    audit.loginsRead.clear()
    await until(`a pass over every Login after ${what}`, () => audit.loginsRead.size === count)
    console.log(`memory, after ${what}: ${await memory(restarted.pid)}`)
  }
  await restarted.stop('SIGTERM')
  // The audit log lags behind.
  await sleep(500)
  const writes = audit.writes.filter(({ at }) => at > readyAt)
  console.log(`writes at rest, after a restart and in a resync: ${writes.length} (goal: 0)`)
  for (const { what } of writes.slice(0, 5)) console.log(what)
  if (writes.length > 0) process.exitCode = 1
  for (const name of namespaces)
    await Promise.all([loginsIn(name), secretsIn(name), secretsIn(`${name}-db`)].map(admin.remove))
  return seconds
}

await measureDelay()
const [few, many] = [await measureCrowd(FEW), await measureCrowd(MANY)]
console.log(
  `\n${MANY} Logins take ${(many / few).toFixed(1)} times as long as ${FEW} (goal: at most ${MANY / FEW})`,
)
process.exit()
