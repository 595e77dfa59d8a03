/** An AccountSet beside Vault and beside its floor, on a CloudNativePG database. This row runs on the test node. */
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import pg from 'pg'
import { apply, kubectl, retry, rolledOut } from '../../test/support/node/cluster.ts'
import { installEngines } from '../../test/support/tools/debian.ts'
import type { BareSend } from '../bare-client.ts'
import type { BareOperator } from '../bare-operator.ts'
import { type Bench, field, inPairs, inRounds, numbered, type Row, timed } from '../measure.ts'
import { accessAs, bareMint, clientAs, GROUP, standaloneInstallation } from './pods.ts'
import { compareWithVault, LOGIN_PLAN, type Login, type Sample } from './vault.ts'

/** A tenth is a small difference, so this needs more rounds than the comparison with Vault. */
const FLOOR_PLAN = { ...LOGIN_PLAN, rounds: 60 }
const FLOOR = { namespace: 'default', credential: 'bare.floor' }
const FLOOR_SECRET = `${FLOOR.credential}.account`

/** Installs the operator until the row ends, and an AccountSet with the account `client` and the team `people`. */
export async function installAccountSet(bench: Bench, name: string, password: string): Promise<void> {
  bench.doing('installing the operator')
  bench.atEnd(() => kubectl('delete --ignore-not-found -k deploy/operator'))
  await kubectl('apply -k deploy/operator')
  const stringData = { username: `${name}_operator`, password }
  await runSql(
    `create user ${stringData.username} createrole password '${password}' in role pg_signal_backend, pg_read_all_stats`,
  )
  const server = {
    engine: 'postgresql',
    adminSecret: `${name}-admin`,
    host: 'orders-rw',
    database: 'app',
    tls: { caSecret: 'orders-ca' },
  }
  const accountSet = {
    apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
    kind: 'AccountSet',
    metadata: { name },
    spec: {
      server,
      accounts: [{ name: 'client', username: `${name}_client`, role: 'app' }],
      teams: [{ name: 'people', role: 'app', maxTTL: '1h' }],
    },
  }
  const adminSecret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: server.adminSecret }, stringData }
  await retry(() => apply([adminSecret, accountSet]))
  await rolledOut('mintonce')
  await kubectl(`wait --for=condition=Ready --timeout=3m accountset/${name}`)
}

const runSql = (statements: string) => kubectl('exec orders-1 -c postgres -- psql -c', statements)

/** Creates the floor's account, and the user that reads the write-ahead log. */
async function prepareFloor(password: string): Promise<void> {
  await runSql(`create user bench_observer superuser password '${password}'`)
  await runSql('create user floor in role app; alter role floor set role = app')
  // It lacks the label of an AccountSet, so the operator does not see it.
  const metadata = {
    name: FLOOR_SECRET,
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
  }
  await apply([{ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { username: 'floor' } }])
}

/**
 * Returns the floor's mint. The bare operator is a separate process, like the real one. In this process, it would have to
 * wait while psql is started.
 */
async function startFloor(bench: Bench, send: BareSend, database: pg.ClientConfig) {
  const kube = await accessAs('-n mintonce create token mintonce-operator')
  const settings: BareOperator = { kube, database, namespace: FLOOR.namespace, secret: FLOOR_SECRET }
  const operator = spawn(process.execPath, ['bench/bare-operator.ts'], {
    env: { OPERATOR: JSON.stringify(settings) },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  bench.atEnd(() => operator.kill())
  await once(operator.stdout, 'readable')
  if (operator.stdout.read() === null) throw new Error('the bare operator has ended')
  return bareMint(() => send('GET', GROUP), FLOOR)
}

/** Reads the write-ahead log. `track_commit_timestamp` would need a restart, and the server may already be running. */
const COMMITTED_AT = `
  SELECT extract(epoch FROM split_part(description, ';', 1)::timestamptz)::float8 * 1000 AS at
  FROM pg_get_wal_records_info($2, pg_current_wal_flush_lsn()) wal JOIN pg_authid role ON role.xmin = wal.xid
  WHERE record_type = 'COMMIT' AND rolname = $1`

/**
 * The start of psql hides a short wait, and a refused attempt exaggerates a longer one. So each sample also gets the time
 * at which PostgreSQL has committed the password. It is read after the login, so reading it disturbs nothing.
 */
async function observeCommits(bench: Bench, database: pg.ClientConfig) {
  const observer = new pg.Client(database)
  await observer.connect()
  bench.atEnd(() => observer.end())
  await observer.query('CREATE EXTENSION IF NOT EXISTS pg_walinspect')
  const [{ start }] = (await observer.query('SELECT pg_current_wal_flush_lsn() AS start')).rows
  return (takeSample: () => Promise<Sample>) => async () => {
    const sample = await takeSample()
    const { rows } = await observer.query(COMMITTED_AT, [sample.username, start])
    return { ...sample, commit: rows[0].at - sample.sentAt }
  }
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
    return (await send('POST', `${GROUP}/namespaces/default/credentials/bench.people/mint`, {})).status
  }
}

export const sets: Row = async (bench) => {
  const { send } = await standaloneInstallation(bench)
  const adminPassword = randomUUID()
  await installAccountSet(bench, 'bench', adminPassword)
  await prepareFloor(adminPassword)
  const post = async (verb: string, spec = {}) =>
    (await send('POST', `${GROUP}/namespaces/default/credentials/bench.client/${verb}`, { spec })).status
  const { compare, measure, vault, host } = await compareWithVault(
    bench,
    { namespace: 'default', cluster: 'orders' },
    'https',
  )
  const database = { host, database: 'postgres', password: adminPassword, ssl: { rejectUnauthorized: false } }
  const [mintOnFloor, withCommit] = await Promise.all([
    startFloor(bench, send, { ...database, user: 'bench_operator' }),
    observeCommits(bench, { ...database, user: 'bench_observer' }),
  ])
  const mints = await inRounds(bench, FLOOR_PLAN, {
    ours: withCommit(measure(() => post('mint'))),
    floor: withCommit(measure(mintOnFloor)),
    vault: withCommit(measure(vault.issue)),
  })
  const besideVault = { ours: mints.ours, baseline: mints.vault }
  const besideFloor = { ours: mints.ours, baseline: mints.floor }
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
      ...field(besideVault, 'login'),
    },
    { what: 'to the first login', against: 'the floor', goal: 1.25, ...field(besideFloor, 'login') },
    { what: 'part: to the answer', against: 'the floor', ...field(besideFloor, 'answer') },
    { what: "part: to PostgreSQL's commit", against: 'the floor', ...field(besideFloor, 'commit') },
    {
      what: 'floor: to the first login',
      against: 'Vault',
      ...field({ ours: mints.floor, baseline: mints.vault }, 'login'),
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
