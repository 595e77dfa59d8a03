/** `mintonce operator` as a process, between a real API server and real databases. The tests build on each other. */

import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { changeServer } from '../support/control-plane/confirmation.ts'
import { startMariadb, startMysql } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { type Anything, decode } from '../support/kube.ts'
import { describedMetrics, metricsIn } from '../support/pages/metrics.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { AUTHORITIES } from '../support/samples/authorities.ts'
import { sized } from '../support/soak.ts'
import { builtFile, ownBuild } from '../support/tools/own-build.ts'

const SOON = { timeout: 60_000, interval: 100 }
const SECRETS = '/api/v1/namespaces/db/secrets'
const JANE = { namespace: 'db', name: 'orders.jane' }

let place: AccountSetPlace
let postgres: DatabaseServer
const operators: Running[] = []
/** Passwords and verifiers. */
const secrets: string[] = []

beforeAll(async () => {
  place = await startAccountSetPlace()
  postgres = await startPostgresql('debian')
  await place.createNamespace('db', postgres.endpoint)
  secrets.push(postgres.endpoint.password ?? '')
})
afterAll(async () => {
  await Promise.all(operators.map((operator) => operator.stop()))
  await Promise.all([place?.stop(), postgres?.stop()])
})

const CLI = await builtFile('cli.js')

async function start(resync: string, namespace = 'db', file = CLI): Promise<Running> {
  const flags = [
    `--kubeconfig=${place.kubeconfig}`,
    '--port=0',
    `--namespace=${namespace}`,
    `--resync=${resync}`,
  ]
  const operator = await startProgram([process.execPath, file, 'operator', ...flags], {
    ready: /"event":"started".*"port":(\d+)/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1', MINTONCE_LOG_LEVEL: 'debug' },
  })
  operators.push(operator)
  return operator
}

const orders = () => `${setsIn('db')}/orders`
const ask = (path: string) => fetch(`http://127.0.0.1:${operators.at(-1)?.found[1]}${path}`)
const hasRows = async (sql: string) => (await postgres.asAdmin(sql)).length > 0
const isLocked = (user: string) =>
  hasRows(`SELECT FROM pg_roles WHERE rolname = '${user}' AND NOT rolcanlogin`)
const hasSession = (user: string) => hasRows(`SELECT FROM pg_stat_activity WHERE usename = '${user}'`)

async function readReady(): Promise<Anything> {
  const { metadata, status } = await place.admin.get(orders())
  return status.observedGeneration === metadata.generation && status.conditions[0]
}
const reaches = (reason: string) => expect.poll(readReady, SOON).toMatchObject({ reason })

async function issue(verb: 'mint' | 'revoke', name: string, more = {}, namespace = 'db'): Promise<string> {
  const address = { namespace, name }
  const answer: Anything = await place.mintonce[verb](address, more)
  expect(answer).toMatchObject({ ok: true })
  const { password = '' } = answer.value.status
  const { data } = await place.admin.get(`/api/v1/namespaces/${namespace}/secrets/${name}.account`)
  secrets.push(password, decode(data.password))
  const readApplied = async () => Object(await place.mintonce.get(address)).value.status.conditions[0]
  await expect.poll(readApplied, SOON).toMatchObject({ status: 'True' })
  return password
}

test('without a resync, a minted password logs in, and revoking it terminates its session', async () => {
  const accounts = [
    { name: 'jane', role: 'app', maxTTL: '1h' },
    { name: 'web', role: 'app', deliverTo: 'shop/orders' },
  ]
  expect((await place.createSet('db', 'orders', accounts)).status).toEqual({ observedGeneration: -1 })
  await start('24h')
  await reaches('Applied')
  expect(await isLocked('jane')).toBe(true)
  expect(Object(await place.mintonce.get(JANE)).value.spec.address).toBe(
    `postgresql://127.0.0.1:${postgres.endpoint.port}/my_app`,
  )

  const password = await issue('mint', JANE.name)
  const session = await postgres.connect('jane', password)
  expect(await session.query('SELECT current_user')).toEqual([{ current_user: 'app' }])
  await issue('revoke', JANE.name)
  expect(await hasSession('jane')).toBe(false)
  await expect(postgres.connect('jane', password)).rejects.toThrow()
})

test("while both users of a Login are live, the status follows the old one's sessions", async () => {
  const deliverTo = 'shop/orders'
  const session = await postgres.connect('web-a', await issue('mint', 'orders.web-a', { deliverTo }))
  await issue('mint', 'orders.web-b', { deliverTo })
  const readSessions = async () => (await place.admin.get(orders())).status.users[1].sessions
  await expect.poll(readSessions, SOON).toMatchObject({ count: 1, addresses: ['127.0.0.1'] })
  session.close()
  await expect.poll(readSessions, SOON).toMatchObject({ count: 0 })
  await issue('revoke', 'orders.web-a')
  expect(await readSessions()).toBeUndefined()
})

test('a change of an account keeps its password, and a removed account is locked and loses its Secret', async () => {
  const password = await issue('mint', JANE.name)
  await place.admin.change(orders(), ({ spec }) => Object.assign(spec.accounts[0], { maxTTL: '2h' }))
  await reaches('Applied')
  const { annotations } = (await place.admin.get(`${SECRETS}/orders.jane.account`)).metadata
  expect(annotations).toMatchObject({
    'credentials.cozystack.io/max-ttl': '2h',
    'credentials.cozystack.io/origin': 'Minted',
  })
  await postgres.connect('jane', password)

  await place.admin.change(orders(), ({ spec }) => spec.accounts.shift())
  await reaches('Applied')
  expect(await place.admin.find(`${SECRETS}/orders.jane.account`)).toBeUndefined()
  expect([await isLocked('jane'), await hasSession('jane')]).toEqual([true, false])
})

/** Resolves to the number of writes to Kubernetes during several resyncs. */
async function countIdleWrites(): Promise<number> {
  async function waitForReads(count: number): Promise<void> {
    const reads = await place.countSecretReads()
    await expect.poll(place.countSecretReads, SOON).toBeGreaterThanOrEqual(reads + count)
  }
  // The API server counts a write only after it has stored it.
  await waitForReads(1)
  const writes = await place.countWrites()
  await waitForReads(4)
  return (await place.countWrites()) - writes
}

/** Changes a user from outside, and waits until the status reports the repair. */
async function expectRepair(username: string, attribute: string, change: string): Promise<void> {
  await postgres.asAdmin(`ALTER ROLE "${username}" ${attribute}`)
  const readRepairs = async () => (await place.admin.get(orders())).status.repairs
  await expect.poll(readRepairs, SOON).toContainEqual(expect.objectContaining({ username, change }))
}

test('a new operator writes nothing to Kubernetes while it is idle, and reports a repair once', async () => {
  expect(await operators[0]?.stop('SIGTERM')).toBe(0)
  const before = await place.countWrites()
  expect(before).toBeGreaterThan(0)
  await start('1s')
  expect(await countIdleWrites()).toBe(0)
  expect(await place.countWrites()).toBe(before)

  await expectRepair('web-a', 'LOGIN', 'Unlocked')
  expect([await isLocked('web-a'), await countIdleWrites()]).toEqual([true, 0])
})

test('a changed admin Secret takes effect without a restart', async () => {
  const setPassword = (password: string) =>
    place.admin.change(`${SECRETS}/admin`, (secret) => Object.assign(secret, { stringData: { password } }))
  secrets.push('not-the-password')
  await setPassword('not-the-password')
  await reaches('LoginRefused')
  await expect
    .poll(async () => (await ask('/metrics')).text(), SOON)
    .toContain('mintonce_accountset_ready{namespace="db",accountset="orders",reason="LoginRefused"} 0')
  await setPassword(postgres.endpoint.password ?? '')
  await reaches('Applied')
})

test('with clientTLS, the mint response includes the CA, and follows its Secret', async () => {
  const clientTLS = { mode: 'verify-full' }
  await place.admin.change(orders(), changeServer({ clientTLS }))
  const address = { namespace: 'db', name: 'orders.web-b' }
  const readTls = async () => {
    const answer: Anything = await place.mintonce.mint(address, { dryRun: true, force: true })
    return answer.value?.status.tls
  }
  const { ca } = postgres.endpoint.tls
  await expect.poll(readTls, SOON).toEqual({ mode: 'verify-full', ca })

  const stringData = { 'ca.crt': ca + AUTHORITIES.first }
  await place.admin.change(`${SECRETS}/ca`, (secret) => Object.assign(secret, { stringData }))
  await expect.poll(readTls, SOON).toEqual({ mode: 'verify-full', ca: stringData['ca.crt'] })
  await reaches('Applied')
})

test("the operator's permissions are sufficient to create a team, let a member log in, and remove the team", async () => {
  const address = { namespace: 'db', name: 'orders.analysts' }
  const setTeams = async (teams: readonly object[]) => {
    await place.admin.change(orders(), ({ spec }) => Object.assign(spec, { teams }))
    await reaches('Applied')
  }
  const listTeamSecrets = async () =>
    (await place.admin.get(`${SECRETS}?labelSelector=credentials.cozystack.io/team`)).items
  await setTeams([{ name: 'analysts', role: 'app', maxTTL: '1h' }])
  await setTeams([{ name: 'analysts', role: 'app', maxTTL: '2h' }])
  expect(await listTeamSecrets()).toMatchObject([
    { metadata: { annotations: { 'credentials.cozystack.io/max-ttl': '2h' } } },
  ])

  const answer: Anything = await place.mintonce.mint(address)
  expect(answer).toMatchObject({ ok: true })
  const { username, password } = answer.value.status
  secrets.push(
    password,
    ...(await listTeamSecrets()).map(({ data }: Anything) => decode(data.password ?? '')),
  )
  const readApplied = async () => Object(await place.mintonce.get(address)).value.status.conditions[0]
  await expect.poll(readApplied, SOON).toMatchObject({ status: 'True' })
  await postgres.connect(username, password)

  // The API server must store each field of the status, or every pass would write it again.
  await expectRepair(username, 'NOLOGIN', 'Locked')
  expect([await isLocked(username), await countIdleWrites()]).toEqual([false, 0])

  await setTeams([])
  expect([await listTeamSecrets(), await isLocked(username), await hasSession(username)]).toEqual([
    [],
    true,
    false,
  ])
})

test.for([
  ['a person', {}, 'jane', ''],
  ['an application', { deliverTo: 'blog/blog' }, 'web', '-a'],
] as const)(
  "the remedy for %s with another AccountSet's username is admitted, and works",
  async ([, fields, name, suffix]) => {
    const blog = `${setsIn('db')}/blog-${name}`
    const readBlog = async () => (await place.admin.get(blog)).status.conditions?.[0]
    const changeEntry = (changes: object) =>
      place.admin.change(blog, ({ spec }) => Object.assign(spec.accounts[0], changes))
    await place.createSet('db', `blog-${name}`, [{ name, role: 'app', ...fields }])
    onTestFinished(async () => void (await place.admin.remove(blog)))
    await expect.poll(readBlog, SOON).toMatchObject({
      reason: 'UserFailed',
      message: expect.stringContaining(
        'Replace the entry with one that has another name and another username',
      ),
    })

    await expect(changeEntry({ username: `blog_${name}` })).rejects.toThrow('username cannot change')
    await changeEntry({ name: 'own', username: `blog_${name}` })
    await expect.poll(readBlog, SOON).toMatchObject({ reason: 'Applied' })
    const password = await issue('mint', `blog-${name}.own${suffix}`, fields)
    ;(await postgres.connect(`blog_${name}${suffix}`, password)).close()
    await issue('revoke', `blog-${name}.own${suffix}`)
    await reaches('Applied')
    expect(await isLocked('web-b')).toBe(false)
  },
)

test('the probes respond, and the manual lists the metrics', async () => {
  expect([(await ask('/livez')).status, (await ask('/readyz')).status]).toEqual([200, 200])
  const metrics = await (await ask('/metrics')).text()
  expect(metricsIn(metrics)).toEqual(describedMetrics('operator'))
})

const MARIADB = ['mariadb', startMariadb] as const
const MYSQL = ['mysql', startMysql] as const

test.each(sized({ usual: [MARIADB], soak: [MARIADB, MYSQL] }))(
  'the bundle loads its driver for %s: a minted password logs in, and revoking it terminates its session',
  async (engine, startServer) => {
    // The folder has no node_modules above it, as in the image.
    const folder = await mkdtemp(join(tmpdir(), 'mintonce-cli.'))
    onTestFinished(() => rm(folder, { recursive: true }))
    await cp(dirname(await ownBuild()), folder, { recursive: true })
    const server = await startServer()
    onTestFinished(server.stop)
    secrets.push(server.endpoint.password ?? '')

    await place.createNamespace(engine, server.endpoint)
    await place.createSet(engine, 'cart', [{ name: 'jane', privileges: ['SELECT'] }], { engine })
    const operator = await start('24h', engine, join(folder, 'dist/cli.js'))
    const readSecret = () => place.admin.find(`/api/v1/namespaces/${engine}/secrets/cart.jane.account`)
    await expect.poll(readSecret, SOON).toBeDefined()

    const password = await issue('mint', 'cart.jane', {}, engine)
    const session = await server.connect('jane', password, { database: 'my_app' })
    await issue('revoke', 'cart.jane', {}, engine)
    await expect(session.query('SELECT 1')).rejects.toThrow()
    await expect(server.connect('jane', password)).rejects.toThrow('Access denied')
    expect(await operator.stop('SIGTERM')).toBe(0)
  },
)

test('no password or verifier is in the log, the Events or the status', async () => {
  const events = await place.admin.get('/apis/events.k8s.io/v1/namespaces/db/events')
  expect(events.items.map(({ reason }: Anything) => reason)).toEqual(
    expect.arrayContaining(['Applied', 'AccountRemoved', 'TeamRemoved', 'LoginRefused', 'UserRepaired']),
  )
  const shown = [
    JSON.stringify([events, await place.admin.get(orders())]),
    ...operators.map(({ output }) => output()),
  ].join()
  const forms = secrets.filter(Boolean).flatMap((secret) => [secret, btoa(secret)])
  expect(forms.filter((form) => shown.includes(form))).toEqual([])
})

describe('the schema', () => {
  beforeAll(() => place.createNamespace('unserved', postgres.endpoint))
  const account = (fields: object) => [{ name: 'web', ...fields }]

  test.each<[string, readonly object[], object?]>([
    ['role is only for PostgreSQL', account({ role: 'app' }), { engine: 'mysql' }],
    ['memberOf is not for MariaDB', account({ memberOf: ['app'] }), { engine: 'mariadb' }],
    ['privileges is not for PostgreSQL', account({ privileges: ['ALL'] })],
    ['adminDatabase is only for PostgreSQL', [], { engine: 'mysql', adminDatabase: 'x' }],
    ['spec.accounts[0].name', [{ name: 'Web_1' }]],
    ['Duplicate value', [{ name: 'web' }, { name: 'web' }]],
    ['takes the names NAME-a and NAME-b', [{ name: 'web', deliverTo: 'a/b' }, { name: 'web-a' }]],
    ['the same username', [{ name: 'web' }, { name: 'api', username: 'web' }]],
    ['dualPassword is not for PostgreSQL', account({ dualPassword: true })],
    ['dualPassword and users', account({ dualPassword: true, users: 1 }), { engine: 'mysql' }],
    [
      'dualPassword takes the names',
      [...account({ dualPassword: true }), { name: 'web-b' }],
      { engine: 'mysql' },
    ],
    ['do not combine', account({ deliverTo: 'a/b', maxTTL: '1h' })],
    ['at least 10s', account({ maxTTL: '5s' })],
    ['at least 10s', account({ maxTTL: '0d9s' })],
    ['at least 10s', account({ maxTTL: '1w' })],
    ['NAMESPACE/NAME', account({ deliverTo: 'orders' })],
    ['The port belongs in spec.server.port', [], { host: 'pg.test:5432' }],
    ['caSecret needs the mode verify-full or', [], { clientTLS: { mode: 'require', caSecret: 'ca' } }],
    ['clientTLS.mode: Required', [], { clientTLS: {} }],
    ['caSecret needs the mode verify-full', [], { tls: { mode: 'require', caSecret: 'ca' } }],
  ])('rejects an invalid spec with "%s"', async (message, accounts, server?) => {
    await expect(place.createSet('unserved', 'wrong', accounts, server)).rejects.toThrow(message)
  })

  test('accepts 100 accounts with long names, and rejects changes that would orphan a user', async () => {
    const names = Array.from({ length: 100 }, (_, index) => `${'a'.repeat(58)}${index}`)
    const accounts = names.map((name) => ({ name, username: name.toUpperCase(), users: 2 }))
    await place.createSet('unserved', 'large', accounts, { host: 'fd00::1' })
    const change = (edit: (spec: Anything) => unknown) =>
      place.admin.change(`${setsIn('unserved')}/large`, ({ spec }) => edit(spec))
    await expect(change(({ accounts }) => delete accounts[0].username)).rejects.toThrow(
      'username cannot change',
    )
    await expect(change(({ server }) => Object.assign(server, { engine: 'mysql' }))).rejects.toThrow(
      'fit only one engine',
    )
    await expect(change(({ server }) => Object.assign(server, { clusterName: 'x' }))).rejects.toThrow(
      'clusterName cannot change',
    )
    await change(({ accounts }) => accounts.shift())
  })

  test('dualPassword cannot change', async () => {
    await place.createSet('unserved', 'dual', account({ dualPassword: true }), { engine: 'mariadb' })
    const change = place.admin.change(
      `${setsIn('unserved')}/dual`,
      ({ spec }) => delete spec.accounts[0].dualPassword,
    )
    await expect(change).rejects.toThrow('dualPassword cannot change')
  })
})
