/** Two AccountSets share a connection while its password or its server changes. Kubernetes is in memory. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { openSession } from '../../cli/rotate-admin/servers/index.ts'
import { createPool } from '../../controllers/operator/connections/pool.ts'
import { admits, isAlive } from '../support/databases/logins.ts'
import { startMariadb, startMysql } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, newPassword } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { createWorld, secretWith, type World } from '../support/in-memory/operator-world.ts'
import { startRotation } from '../support/in-memory/rotate-admin.ts'
import { azureToken, rdsToken } from '../support/samples/tokens.ts'
import { createKit } from './account-sets/kit.ts'
import { startProxy } from './account-sets/proxy.ts'
import { startMariadbWithPam, startPostgresqlWithLdap } from './token-servers.ts'

/** They connect through a proxy, and each has its own copy of the admin Secret. */
async function createPair(server: DatabaseServer, spec: object = {}) {
  const { engine, host, username, password = '', tls } = server.endpoint
  const kit = createKit(engine, () => server)
  const [pool, proxy] = [createPool(), await startProxy(server.endpoint.port)]

  function createSet(name: string) {
    const world = createWorld([{ name }], name, (endpoint) => kit.open(endpoint, { pool }))
    world.edit({
      server: { engine, host, port: proxy.port, adminSecret: 'admin', database: 'my_app', ...spec },
    })
    return world
  }
  const worlds = [createSet('first'), createSet('second')] as const

  function storePassword(password: string): void {
    for (const world of worlds)
      world.store(secretWith('admin', { username, password, 'ca.crt': tls.ca ?? '' }))
  }
  storePassword(password)

  async function settle(world: World): Promise<void> {
    await eventually('nothing is pending', async () => {
      await world.reconcile()
      return (
        !world.set().status?.users?.some(({ state }) => state === 'Pending') ||
        world.ready().reason === 'LoginRefused'
      )
    })
    expect(world.ready(), world.ready().message).toMatchObject({ status: 'True' })
  }

  async function mintAndRevoke(world: World): Promise<void> {
    const [{ name }, minted, there] = [world.set().metadata, newPassword(), { port: proxy.target }]
    await settle(world)
    world.mint(name, {}, await kit.verifierOf(minted))
    await settle(world)
    const session = await kit.connect(name, minted, there)
    world.revoke(name)
    await settle(world)
    expect([await isAlive(session), await admits(server, name, minted, there)]).toEqual([false, false])
  }

  async function expectBothWork(): Promise<void> {
    await Promise.all(worlds.map(mintAndRevoke))
    await eventually('they share one connection', async () => proxy.countOpen() === 1)
  }
  return { worlds, proxy, storePassword, expectBothWork }
}

const PROMOTE_MYSQL = 'STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only = 0'

describe.each([
  ['PostgreSQL', () => startPostgresql('debian'), 'SELECT pg_promote()'],
  ['MySQL', () => startMysql({ version: '8.4.2' }), PROMOTE_MYSQL],
  ['MariaDB', () => startMariadb(), PROMOTE_MYSQL],
])('%s', (_, start, promote) => {
  test('both work after rotate-admin, and an outdated copy of the admin Secret is reported', async () => {
    const server = await start()
    onTestFinished(server.stop)
    const { worlds, expectBothWork } = await createPair(server)
    const [first, second] = worlds
    await expectBothWork()

    expect(await startRotation(first, openSession).finished).toMatchObject({ code: 0 })
    for (const world of worlds) {
      world.revoke(world.set().metadata.name)
      await world.reconcile()
    }
    expect([first.ready().reason, second.ready().reason]).toEqual(['Applied', 'LoginRefused'])

    second.store(first.secrets.get('admin'))
    await expectBothWork()
  })

  test('both follow a failover', async () => {
    const server = await start()
    onTestFinished(server.stop)
    const replica = await server.startReplica()
    onTestFinished(replica.stop)
    const { proxy, expectBothWork } = await createPair(server)
    await expectBothWork()

    await server.asAdmin('CREATE ROLE last_write')
    const roles = server.endpoint.engine === 'postgresql' ? 'pg_roles WHERE rolname' : 'mysql.user WHERE User'
    const hasCaughtUp = async () =>
      (await replica.asAdmin(`SELECT 1 FROM ${roles} = 'last_write'`)).length > 0
    await eventually('the replica has caught up', hasCaughtUp)
    await server.stop()
    await replica.asAdmin(promote)
    proxy.target = replica.port
    await expectBothWork()
  })
})

test.each([
  ['PostgreSQL with LDAP', startPostgresqlWithLdap, rdsToken],
  ['MariaDB with PAM', () => startMariadbWithPam(['--pam-use-cleartext-plugin']), azureToken],
])('%s: both follow a token refresh', async (_, start, createToken) => {
  const server = await start()
  onTestFinished(server.stop)
  const { storePassword, expectBothWork } = await createPair(server, { adminAuth: 'token' })
  for (const hours of [1, 2]) {
    const token = createToken(new Date(Date.now() + hours * 3_600_000))
    await server.accept(token)
    storePassword(token)
    await expectBothWork()
  }
})
