/** docs/operations/backup-and-restore.md, with two real API servers, their controllers and one real database. The tests build on each other. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { nameBlock, toBlockConfigMap } from '../../src/credentials/team/block.ts'
import { setsIn, startAccountSetPlace } from '../support/control-plane/account-set-place.ts'
import { API_VERSION } from '../support/control-plane/logins-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { startMariadb, startMysql } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, runOnce } from '../support/databases/server.ts'
import { type Anything, decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { succeed } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { startProgram } from '../support/processes/program.ts'
import { logsIn, SOON } from './leak-holder.ts'

const LONG = { timeout: 600_000 }
const GREEN = parse(codeOf('#blue-green-accountset'))
const UNNAMED = { clusterName: undefined }

const cleanups: (() => Promise<unknown>)[] = []
let plugins: Plugins
let page: Followed
let inGreen: Followed
let blue: Cluster
let green: Cluster
/** Each scenario has its own namespaces, in place of the page's `db` and `shop`. */
let db: string
let shop: string
let blueAccounts: readonly string[]

type Cluster = Awaited<ReturnType<typeof startCluster>>

async function startCluster(name: string) {
  const place = await startAccountSetPlace()
  cleanups.push(place.stop)
  const { plane, admin } = place
  await plane.apply(await build('deploy/logins', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])

  const { clusters, users } = parse(await readFile(plane.kubeconfig, 'utf8'))
  const kubeconfig = join(plane.folder, `${name}.kubeconfig`)
  const config = {
    clusters: [{ ...clusters[0], name }],
    users: [{ ...users[0], name }],
    contexts: [{ name, context: { cluster: name, user: name } }],
  }
  await writeFile(kubeconfig, JSON.stringify(config))

  const asAdmin = `--kubeconfig=${plane.kubeconfig}`
  async function startController(...args: readonly string[]) {
    const controller = await startProgram([join(plugins.bin, 'mintonce'), ...args], {
      ready: /"event":"started"/,
    })
    cleanups.push(() => controller.stop())
    return controller
  }
  const startOperator = () => startController('operator', `--kubeconfig=${place.kubeconfig}`, '--resync=2s')
  await startController('deliver', asAdmin)
  let operator = await startOperator()
  const run = (program: string, line: string) =>
    succeed(join(plugins.bin, program), [...line.split(' '), asAdmin])

  return {
    place,
    kubeconfig,
    status: async (): Promise<Anything> => (await admin.get(`${setsIn(db)}/orders`)).status,
    async withoutOperator(steps: () => Promise<void>): Promise<void> {
      await operator.stop()
      try {
        await steps()
      } finally {
        operator = await startOperator()
      }
    },
    rotate: () => run('mintonce', `rotate orders -n ${shop} --wait`),
    async delivered(): Promise<Login> {
      const { data } = await admin.get(`/api/v1/namespaces/${shop}/secrets/orders`)
      return { username: decode(data.username), password: decode(data.password) }
    },
    async mintForMember(flags = ''): Promise<Login> {
      const output = await run('kubectl-mint', `-n ${db} orders.analysts --wait=90s ${flags}`.trim())
      const [, username = '', password = ''] = /username: (.*)\npassword: (.*)/.exec(output) ?? []
      return { username, password }
    },
  }
}

beforeAll(async () => {
  plugins = await buildPlugins()
  cleanups.push(plugins.remove)
  blue = await startCluster('blue')
  green = await startCluster('green')
  const both = { kubeconfig: `${blue.kubeconfig}:${green.kubeconfig}`, binaries: blue.place.plane.binaries }
  function toScenario(block: string): string {
    const moved = block
      .replaceAll('-n db', `-n ${db}`)
      .replaceAll('-n shop', `-n ${shop}`)
      .replace(/orders\.web-[ab]/g, (name) => (blueAccounts.includes(name) ? name : 'orders.web'))
    return `PATH=${plugins.bin}:$PATH\n${moved}`
  }
  page = await follow('docs/operations/backup-and-restore.md', both, toScenario)
  inGreen = await follow('docs/operations/backup-and-restore.md', green.place.plane, toScenario)
  cleanups.push(page.remove, inGreen.remove)
}, LONG.timeout)

afterAll(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup()
})

interface Scenario {
  readonly name: string
  readonly start: () => Promise<DatabaseServer>
  readonly setupSql?: string
  /** The Credentials that the Login in blue lists. */
  readonly blueAccounts?: readonly string[]
  /** Changes to the AccountSet on the page. */
  readonly server?: object
  readonly blueEntry?: object
  readonly greenEntry?: object
  /** Blue's operator is down until the page's commands have stored every revocation. */
  readonly hasOutage?: true
}

const TWO_ACCOUNTS = ['orders.web-a', 'orders.web-b']
const DUAL = { dualPassword: true }
const SCENARIOS: readonly Scenario[] = [
  { name: 'postgresql', start: () => startPostgresql('debian'), hasOutage: true },
  {
    name: 'postgresql-adopted-owner',
    start: () => startPostgresql('debian'),
    setupSql: 'CREATE ROLE legacy LOGIN; GRANT legacy TO mintonce; ALTER DATABASE my_app OWNER TO legacy',
    blueAccounts: ['orders.web'],
    server: { owners: ['legacy'] },
    blueEntry: { username: 'legacy', adopt: true, users: 1, access: undefined },
    greenEntry: { role: 'legacy', access: undefined },
  },
  { name: 'mariadb', start: () => startMariadb() },
  {
    name: 'mysql-dual-password',
    start: () => startMysql(),
    blueEntry: DUAL,
    greenEntry: DUAL,
    hasOutage: true,
  },
]

describe.each(SCENARIOS)('on $name', LONG, (scenario) => {
  let server: DatabaseServer
  let members: { readonly blue: Login; readonly green: Login }
  const blueEntry = { username: undefined, ...scenario.blueEntry }

  const connect = ({ username, password }: Login) =>
    server.connect(username, password, { database: 'my_app' })
  const runAs = async (login: Login, ...statements: readonly string[]) =>
    runOnce(await connect(login), ...statements)

  function deploy({ place }: Cluster, serverChanges = {}, entryChanges = {}, names = blueAccounts) {
    const { engine, host, database } = server.endpoint
    const connection = { engine, host, database, adminSecret: 'admin', tls: { caSecret: 'ca' } }
    const spec = {
      ...GREEN.spec,
      server: { ...GREEN.spec.server, ...connection, ...scenario.server, ...serverChanges },
      accounts: [{ ...GREEN.spec.accounts[0], deliverTo: `${shop}/orders`, ...entryChanges }],
    }
    return place.plane.apply([
      { ...GREEN, metadata: { name: 'orders', namespace: db }, spec },
      {
        apiVersion: API_VERSION,
        kind: 'Login',
        metadata: { name: 'orders', namespace: shop },
        spec: { credentials: { namespace: db, names } },
      },
    ])
  }

  beforeAll(async () => {
    ;[db, shop] = [`db-${scenario.name}`, `shop-${scenario.name}`]
    blueAccounts = scenario.blueAccounts ?? TWO_ACCOUNTS
    server = await scenario.start()
    if (scenario.setupSql) await server.asAdmin(scenario.setupSql)
    for (const { place } of [blue, green]) {
      await place.createNamespace(db, server.endpoint)
      await place.admin.create('/api/v1/namespaces', { metadata: { name: shop } })
    }
  })
  afterAll(() => server?.stop())

  test('blue starts without a clusterName', async () => {
    const insert = 'INSERT INTO of_blue (id) VALUES (1)'
    await deploy(blue, UNNAMED, blueEntry)
    await expect.poll(async () => logsIn(server, await blue.delivered()), SOON).toBe(true)
    await runAs(
      await blue.delivered(),
      'CREATE TABLE of_blue (id int)',
      insert,
      'CREATE VIEW blue_view AS SELECT id FROM of_blue',
      `CREATE PROCEDURE blue_procedure() LANGUAGE SQL ${server.endpoint.engine === 'postgresql' ? `AS '${insert}'` : insert}`,
    )
  })

  test('an unchanged copy in green is reported, and does not affect blue', async () => {
    const login = await blue.delivered()
    await deploy(green, UNNAMED, blueEntry)
    await expect.poll(green.status, SOON).toMatchObject({ conditions: [{ reason: 'OtherCluster' }] })
    await inGreen.run('#delete-copy')
    expect(await logsIn(server, login)).toBe(true)
    expect(await blue.status()).not.toHaveProperty('repairs')
  })

  test('a forgotten username fails in green and does not affect blue', async () => {
    await deploy(green, {}, { ...blueEntry, adopt: undefined })
    await expect
      .poll(green.status, SOON)
      .toMatchObject({ users: blueAccounts.map(() => ({ state: 'Failed' })) })
    await runAs(await blue.delivered(), 'SELECT * FROM of_blue')
    await inGreen.run('#delete-copy')
  })

  test('both clusters serve traffic, rotate and migrate the same tables', async () => {
    const { repairs } = await blue.status()
    const blueMember = await blue.mintForMember()
    const blueSession = await connect(await blue.delivered())
    await deploy(green, {}, scenario.greenEntry, TWO_ACCOUNTS)
    await page.run('#blue-green-wait')
    members = { blue: blueMember, green: await green.mintForMember() }
    expect(members.green.username).not.toBe(members.blue.username)

    await green.rotate()
    await runAs(await green.delivered(), 'ALTER TABLE of_blue ADD a int', 'CREATE TABLE of_green (id int)')
    await runOnce(blueSession, 'INSERT INTO of_green VALUES (1)')
    await runAs(await blue.delivered(), 'ALTER TABLE of_green ADD a int')
    await blue.rotate()
    for (const login of [await blue.delivered(), await green.delivered(), members.blue, members.green])
      await runAs(login, 'SELECT * FROM of_blue, of_green')

    expect([(await blue.status()).repairs, (await green.status()).repairs]).toEqual([repairs, undefined])
    expect((await green.status()).otherUsers.orphaned).toContainEqual(
      expect.objectContaining({ accountSet: `${db}/orders` }),
    )
  })

  test('a person who is blocked in blue cannot mint in green', async () => {
    await page.run('#blue-green-blocks')
    const leaver = `leaver@${scenario.name}.example.org`
    await blue.place.plane.apply([toBlockConfigMap(db, { person: leaver })])
    await page.run('#blue-green-blocks')
    await expect(green.mintForMember(`--as=${leaver} --as-group=system:masters`)).rejects.toThrow('blocked')
    await green.place.plane.kubectl(['-n', db, 'delete', 'configmap', nameBlock(leaver)])
    await blue.place.plane.kubectl(['-n', db, 'delete', 'configmap', nameBlock(leaver)])
  })

  test('retiring blue locks its users and terminates their sessions, while green keeps working', async () => {
    const retired = [await blue.delivered(), members.blue]
    const kept = [await green.delivered(), members.green]
    const retiredSessions = await Promise.all(retired.map(connect))
    const keptSessions = await Promise.all(kept.map(connect))
    const retire = () => page.run('#blue-green-revoke', '#blue-green-retire')
    let retiring: Promise<string> | undefined
    if (scenario.hasOutage)
      await blue.withoutOperator(async () => {
        retiring = retire()
        const readSpec = async () => (await blue.place.admin.get(`${setsIn(db)}/orders`)).spec
        await Promise.race([retiring, expect.poll(readSpec, SOON).not.toHaveProperty('teams')])
        for (const login of retired) await runAs(login, 'SELECT 1')
      })
    await (retiring ?? retire())

    for (const login of retired) await expect(connect(login)).rejects.toThrow()
    for (const session of retiredSessions) await expect(runOnce(session, 'SELECT 1')).rejects.toThrow()
    for (const session of keptSessions) await runOnce(session, 'SELECT * FROM of_blue')
    await runAs(
      await green.delivered(),
      'ALTER TABLE of_blue ADD b int',
      'CREATE TABLE later (id int)',
      'CALL blue_procedure()',
    )
    for (const login of kept) await runAs(login, 'SELECT * FROM blue_view, later')
    await expect.poll(async () => (await green.status()).otherUsers.orphaned, SOON).toBeUndefined()
    expect(page.left('blue')).toEqual([])
  })
})
