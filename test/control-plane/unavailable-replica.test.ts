/** People and a leak while the operator cannot reach a replica. The commands, both controllers and the replication are real. */
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import {
  API_VERSION,
  openShop,
  type Place,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPartition } from '../support/databases/partition.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, runOnce } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import type { Anything } from '../support/kube.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { freePorts } from '../support/processes/ports.ts'
import { NO_ABORT_TIMEOUT, type Running, startProgram } from '../support/processes/program.ts'
import { installPrograms } from '../support/tools/debian.ts'

let place: Place
let plugins: Plugins
let env: Record<string, string>

beforeAll(async () => {
  ;[place, plugins] = await Promise.all([startPlace(), buildPlugins()])
  await installPrograms('psql', 'mariadb')
  const { plane } = place
  await plane.apply(await build('deploy/operator', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
  await plane.kubectl([
    'create',
    'clusterrolebinding',
    'maria',
    '--clusterrole=cluster-admin',
    '--user=maria',
  ])
  env = {
    KUBECONFIG: await plane.kubeconfigFor('maria', []),
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    KUBERC: 'off',
    PATH: [plugins.bin, dirname(plane.binaries.kubectl), process.env.PATH].join(delimiter),
  }
})
afterAll(() => Promise.all([plugins?.remove(), place?.stop()]))

const asMaria = (line: string) => command('sh', ['-c', line], { env })

async function startController(account: string, args: readonly string[]): Promise<Running> {
  const flags = [`--kubeconfig=${await place.kubeconfigOf('mintonce', account)}`, '--port=0']
  const program = await startProgram([join(plugins.bin, 'mintonce'), ...args, ...flags], {
    ready: /"event":"started"/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1', MINTONCE_LOG_LEVEL: 'debug' },
  })
  onTestFinished(async () => void (await program.stop()))
  return program
}

async function createAccountSet(shop: Shop, { endpoint }: DatabaseServer, replica: string, entry = {}) {
  const { engine, username, password, host, port, database, tls } = endpoint
  const stringData = { username, password, 'ca.crt': tls.ca }
  const privileges = engine === 'postgresql' ? { role: 'app' } : { privileges: ['SELECT'] }
  await place.admin.create(shop.paths.accounts, { metadata: { name: 'admin' }, stringData })
  await place.admin.create(setsIn(shop.db), {
    apiVersion: API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'orders' },
    spec: {
      server: {
        engine,
        adminSecret: 'admin',
        host,
        port,
        database,
        tls: { caSecret: 'admin' },
        replicas: [replica],
      },
      accounts: [{ name: 'web', deliverTo: `${shop.namespace}/orders`, ...privileges, ...entry }],
      teams: ['analysts', 'interns'].map((name) => ({ name, maxTTL: '1h', ...privileges })),
    },
  })
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  )

test.each([
  ['PostgreSQL', () => startPostgresql('debian'), 'psql -XAtc'],
  ['MariaDB', () => startMariadb(), 'mariadb -Ne'],
])(
  '%s stays usable, and surviving sessions are terminated later',
  { timeout: 600_000 },
  async (_, start, client) => {
    const server = await start()
    onTestFinished(server.stop)
    const replica = await server.startReplica()
    onTestFinished(replica.stop)
    const link = await startPartition(replica.port)
    const replicaName = `${link.host}:${link.port}`
    const shop = await openShop(place, {
      accounts: ['orders.web-a', 'orders.web-b'],
      roles: [],
      hasAccounts: false,
    })
    await createAccountSet(shop, server, replicaName)
    const startOperator = () =>
      startController('mintonce-operator', ['operator', `--namespace=${shop.db}`, '--resync=2s'])
    const operator = await startOperator()
    await startController('mintonce-logins', ['deliver'])

    const readSet = async () => (await place.admin.get(`${setsIn(shop.db)}/orders`)).status
    const admits = ({ username, password }: Login, port = server.endpoint.port) =>
      succeeds(server.connect(username, password, { port }).then(runOnce))
    async function kubectlStatus(args: string) {
      const { code, stdout, stderr } = await asMaria(`kubectl ${args} -n ${shop.db} -o json`)
      expect(code, stderr).toBe(0)
      return JSON.parse(stdout).status
    }
    const mint = (team: string): Promise<Login> => kubectlStatus(`mint orders.${team}`)
    const readUnchecked = async (name: string) =>
      (await kubectlStatus(`get credential orders.${name}`)).uncheckedReplicas
    async function openOnReplica(login: Login) {
      await eventually('the replica has the password', () => admits(login, replica.port))
      const session = await server.connect(login.username, login.password, { port: replica.port })
      onTestFinished(session.close)
      return session
    }

    await expect.poll(shop.delivered).toBeDefined()
    const leaked = (await shop.delivered()) as Login
    const logins = [leaked, await mint('analysts'), await mint('interns')]
    const survivors = await Promise.all(logins.map(openOnReplica))
    const findAlive = () => Promise.all(survivors.map((session) => succeeds(session.query('SELECT 1'))))
    await expect.poll(async () => JSON.stringify(await readSet())).not.toContain(replicaName)
    link.set('drops')

    for (let session = 1; session <= 3; session++) {
      const { code, stdout, stderr } = await asMaria(
        `kubectl mint -n ${shop.db} orders.analysts -- ${client} 'SELECT 42'`,
      )
      expect([code, stdout.trim()], stderr).toEqual([8, '42'])
      // A wait that has timed out prints another message.
      expect(stderr).toMatch(new RegExp(`error: the password is revoked on the primary.*${replicaName}`))
    }
    expect(await kubectlStatus('get credential orders.analysts')).toMatchObject({
      uncheckedReplicas: [replicaName],
      conditions: [{ status: 'False', reason: 'Pending' }],
    })
    logins.push(await mint('analysts'))
    await place.admin.change(`${setsIn(shop.db)}/orders`, ({ spec }) => spec.teams.pop())

    let hasExited = false
    const rotation = asMaria(`mintonce rotate orders -n ${shop.namespace} --leaked --wait`).finally(() => {
      hasExited = true
    })
    await eventually(
      'the application has a new password',
      async () => (await shop.delivered())?.password !== leaked.password,
    )
    const restored = (await shop.delivered()) as Login
    expect([await admits(restored), await admits(leaked)]).toEqual([true, false])

    await operator.stop()
    const restarted = await startOperator()
    for (const name of ['web-a', 'web-b', 'analysts'])
      expect(await readUnchecked(name)).toEqual([replicaName])
    expect((await readSet()).teams).toMatchObject([
      { state: 'Applied' },
      { name: 'interns', state: 'Pending' },
    ])
    expect([hasExited, await findAlive()]).toEqual([false, [true, true, true]])

    link.set('forwards')
    const { code, stdout, stderr } = await rotation
    expect(code, stderr).toBe(0)
    expect(stdout).toContain(replicaName)
    await expect.poll(() => readUnchecked('analysts')).toBeUndefined()
    await expect
      .poll(readSet)
      .toMatchObject({ teams: [{ name: 'analysts' }], conditions: [{ status: 'True' }] })
    expect(await findAlive()).toEqual([false, false, false])
    expect(await admits(restored, replica.port)).toBe(true)
    expect(await readSet()).not.toHaveProperty('repairs')
    const printed = [operator.output(), restarted.output(), stdout, stderr].join()
    expect([...logins, restored].filter(({ password }) => printed.includes(password))).toEqual([])
  },
)

test('on MariaDB, rotate --leaked first warns that a listed former primary keeps the application locked out', async () => {
  const server = await startMariadb()
  onTestFinished(server.stop)
  const [closedPort] = await freePorts(1)
  const formerPrimary = `127.0.0.1:${closedPort}`
  const shop = await openShop(place, {
    accounts: ['orders.web-a', 'orders.web-b'],
    roles: [],
    hasAccounts: false,
  })
  await createAccountSet(shop, server, formerPrimary)
  await startController('mintonce-operator', ['operator', `--namespace=${shop.db}`])
  await startController('mintonce-logins', ['deliver'])
  await expect.poll(shop.delivered).toBeDefined()
  const leaked = (await shop.delivered()) as Login
  const admits = ({ username, password }: Login) => succeeds(server.connect(username, password).then(runOnce))

  const patiently = `NODE_OPTIONS='--import "${NO_ABORT_TIMEOUT}"'`
  const rotation = asMaria(`${patiently} mintonce rotate orders -n ${shop.namespace} --leaked 2>&1`)
  const readSet = () => place.admin.get(`${setsIn(shop.db)}/orders`)
  await expect.poll(async () => JSON.stringify(await readSet())).toContain('stays locked')
  expect([await admits(leaked), await shop.delivered()]).toEqual([false, leaked])

  await place.admin.change(`${setsIn(shop.db)}/orders`, ({ spec }) => spec.server.replicas.pop())
  const { code, stdout } = await rotation
  expect([code, await admits((await shop.delivered()) as Login)], stdout).toEqual([0, true])
  const [beforeRevocation] = stdout.split('orders.web-a revoked')
  expect(beforeRevocation).toContain(formerPrimary)
  expect(beforeRevocation).toMatch(/application stays locked out.*remove it from spec.server.replicas/)
})

test('with dualPassword, the Login reports that revoking the idle account has left the user locked', async () => {
  const server = await startMariadb()
  onTestFinished(server.stop)
  const [closedPort] = await freePorts(1)
  const formerPrimary = `127.0.0.1:${closedPort}`
  const shop = await openShop(place, {
    accounts: ['orders.web-a', 'orders.web-b'],
    roles: [],
    hasAccounts: false,
  })
  await createAccountSet(shop, server, formerPrimary, { dualPassword: true })
  await startController('mintonce-operator', ['operator', `--namespace=${shop.db}`])
  await startController('mintonce-logins', ['deliver'])
  await expect.poll(shop.delivered).toBeDefined()
  await place.admin.change(shop.paths.deployment, ({ spec }) => Object.assign(spec, { replicas: 1 }))
  const { username, password } = (await shop.delivered()) as Login
  const canLogIn = () => succeeds(server.connect(username, password).then(runOnce))
  const findDegraded = async () =>
    (await place.admin.get(shop.paths.login)).status.conditions.find(
      ({ type }: Anything) => type === 'Degraded',
    )
  expect(await canLogIn()).toBe(true)

  expect(await asMaria(`kubectl revoke -n ${shop.db} orders.web-b --wait=0`)).toMatchObject({ code: 0 })
  await expect.poll(findDegraded, { timeout: 150_000 }).toMatchObject({ reason: 'PodsLockedOut' })
  expect(await canLogIn()).toBe(false)
  expect((await findDegraded()).message).toMatch(/orders.web-a is locked.*remove it from server.replicas/)

  await place.admin.change(`${setsIn(shop.db)}/orders`, ({ spec }) => spec.server.replicas.pop())
  await expect.poll(findDegraded).toBeUndefined()
  expect(await canLogIn()).toBe(true)
})
