/** An AccountSet beside Vault, on the README's database. This row runs on the test node. */
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { apply, kubectl, retry, rolledOut } from '../../test/support/node/cluster.ts'
import { installEngines } from '../../test/support/tools/debian.ts'
import type { BareSend } from '../bare-client.ts'
import { type Bench, field, inPairs, numbered, type Row, timed } from '../measure.ts'
import { clientAs, GROUP, readmeInstallation } from './pods.ts'
import { compareWithVault, LOGIN_PLAN, type Login } from './vault.ts'

async function installAccountSet(bench: Bench): Promise<void> {
  bench.doing('installing the operator')
  const password = randomUUID()
  await kubectl('apply -k deploy/operator')
  await kubectl(
    'exec orders-1 -c postgres -- psql -c',
    `create user bench_operator createrole password '${password}' in role pg_signal_backend, pg_read_all_stats`,
  )
  const stringData = { username: 'bench_operator', password }
  const server = {
    engine: 'postgresql',
    adminSecret: 'bench-admin',
    host: 'orders-rw',
    database: 'app',
    tls: { caSecret: 'orders-ca' },
  }
  const accountSet = (name: string, lists: object) => ({
    apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
    kind: 'AccountSet',
    metadata: { name },
    spec: { server, ...lists },
  })
  await retry(() =>
    apply([
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'bench-admin' }, stringData },
      accountSet('bench', { accounts: [{ name: 'client', role: 'app' }] }),
      accountSet('bench-team', { teams: [{ name: 'people', role: 'app', maxTTL: '1h' }] }),
    ]),
  )
  await rolledOut('mintonce')
  await kubectl('wait --for=condition=Ready --timeout=3m accountset/bench accountset/bench-team')
}

/** Returns a mint of the team's name. Each call is the first one of another member, whose connection is open. */
async function prepareNewcomers(bench: Bench): Promise<() => Promise<Login>> {
  bench.doing("creating the team's members")
  const names = numbered('member-', bench.isQuick ? 2 : LOGIN_PLAN.rounds + LOGIN_PLAN.warmUp)
  await apply(names.map((name) => ({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name } })))
  await kubectl(
    'create rolebinding bench-team --clusterrole=mintonce:mint',
    ...names.map((name) => `--serviceaccount=default:${name}`),
  )
  const members: BareSend[] = []
  for (const name of names) members.push(await clientAs(`create token ${name}`))
  for (const send of members) await send('GET', GROUP)
  return async () => {
    const send = members.pop() as BareSend
    return (await send('POST', `${GROUP}/namespaces/default/credentials/bench-team.people/mint`, {})).status
  }
}

export const sets: Row = async (bench) => {
  const { send } = await readmeInstallation(bench)
  bench.atEnd(() => kubectl('delete --ignore-not-found -k deploy/operator'))
  await installAccountSet(bench)
  const post = async (verb: string, spec = {}) =>
    (await send('POST', `${GROUP}/namespaces/default/credentials/bench.client/${verb}`, { spec })).status
  const { compare, vault, host } = await compareWithVault(
    bench,
    { namespace: 'default', cluster: 'orders' },
    'https',
  )
  const logins = await compare(() => post('mint'))
  const newcomers = await compare(await prepareNewcomers(bench))

  const { psql } = await installEngines()
  /** From the request until a client that is waiting for a query loses its connection. */
  async function timeRevoke({ username, password }: Login, revoke: () => Promise<unknown>): Promise<number> {
    const args = ['-h', host, '-U', username, 'app', '-c', '\\warn connected', '-c', 'select pg_sleep(120)']
    const client = spawn(psql, args, { env: { PGPASSWORD: password } })
    const ended = once(client, 'exit')
    const [said] = await once(client.stderr, 'data')
    if (!String(said).startsWith('connected')) throw new Error(`psql said: ${said}`)
    let revoked: Promise<unknown> | undefined
    const time = await timed(() => {
      revoked = revoke()
      return Promise.race([ended, revoked.then(() => ended)])
    })
    await revoked
    if (client.exitCode === 0) throw new Error('the revoke did not end the session')
    return time
  }
  const revokes = await inPairs(
    bench,
    { rounds: 27, warmUp: 3, pauseMs: 300 },
    {
      ours: async () => timeRevoke(await post('mint', { waitSeconds: 30 }), () => post('revoke')),
      async baseline() {
        const login = await vault.issue()
        return timeRevoke(login, login.revoke)
      },
    },
  )
  return [
    {
      what: 'with an AccountSet, to the first login',
      against: 'Vault',
      goal: 1.5,
      ...field(logins, 'login'),
    },
    {
      what: "a team member's first mint, to the first login",
      against: 'Vault',
      goal: 2,
      ...field(newcomers, 'login'),
    },
    { what: 'from a revoke to the end of the last session', against: 'Vault', ...revokes },
  ]
}
