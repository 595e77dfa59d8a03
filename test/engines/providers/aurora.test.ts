/** Readers that the writer does not see as replicas, and failovers. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  auroraInstances,
  imitateAuroraMysql,
  imitateAuroraPostgresql,
} from '../../support/databases/aurora.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { type DatabaseServer, HOST, type Replica } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { codeOf } from '../../support/pages/code.ts'
import { type Account, createKit, type Kit } from '../account-sets/kit.ts'
import { startProxy } from '../account-sets/proxy.ts'
import { asMaster, started } from './project.ts'

vi.mock('../../../controllers/databases/mysql/client.ts', async (original) =>
  (await import('../../support/databases/aurora.ts')).withAuroraInstances(await original()),
)

const UNLISTED = 'does not terminate sessions on the others'

/** A writer and two readers. The list of instances also has the row of a deleted reader. */
interface Cluster {
  readonly server: DatabaseServer
  readonly readers: readonly [Replica, Replica]
  /** Makes the first reader the writer, and the writer a reader. */
  readonly failOver: () => Promise<void>
}

async function createAdminUser(server: DatabaseServer, sql: string): Promise<void> {
  await asMaster(server, 'CREATE DATABASE my_app')
  await asMaster(server, sql.replace('CHANGE-ME', server.endpoint.password ?? ''))
}

async function startPostgresqlWriter() {
  const server = await started(startPostgresql('conda-forge', { imitate: imitateAuroraPostgresql }))
  await createAdminUser(server, codeOf('#login-postgresql'))
  return server
}

async function startPostgresqlCluster(): Promise<Cluster> {
  const server = await startPostgresqlWriter()
  await server.asAdmin(
    "INSERT INTO aurora.readers VALUES ('first', '0'), ('second', '0'), ('deleted', '1 hour')",
  )
  const first = await started(server.startReplica())
  // A cascading standby does not appear in the writer's pg_stat_replication.
  const second = await started(server.startReplica({ upstream: first.port }))
  return { server, readers: [first, second], failOver: () => server.switchOver(first) }
}

const READERS = `INSERT INTO mysql.replica_host_status (SERVER_ID) VALUES ('first'), ('second');
  INSERT INTO mysql.replica_host_status (SERVER_ID, REPLICA_LAG_IN_MILLISECONDS) VALUES ('deleted', 900000);
  INSERT INTO mysql.replica_host_status (SERVER_ID, LAST_UPDATE_TIMESTAMP) VALUES ('renamed', NOW() - INTERVAL 1 HOUR)`

async function startMysqlCluster(): Promise<Cluster> {
  const server = await started(startMysql({ version: '8.4.2', imitate: imitateAuroraMysql }))
  await createAdminUser(server, codeOf('#login-mysql'))
  await server.asAdmin(READERS)
  const readers = [await started(server.startReplica()), await started(server.startReplica())] as const
  auroraInstances.set(server.endpoint.port, 'writer')
  for (const { port } of readers) auroraInstances.set(port, 'reader')
  onTestFinished(() => auroraInstances.clear())

  async function catchUp(): Promise<void> {
    const [{ File, Position } = {}] = await server.asAdmin('SHOW BINARY LOG STATUS')
    for (const { asAdmin } of readers) await asAdmin(`DO SOURCE_POS_WAIT('${File}', ${Position})`)
  }
  async function failOver(): Promise<void> {
    await catchUp()
    await server.switchOver(readers[0])
    auroraInstances.set(server.endpoint.port, 'reader').set(readers[0].port, 'writer')
  }
  await catchUp()
  return { server, readers, failOver }
}

const toHosts = (ports: readonly number[]) => ports.map((port) => ({ host: HOST, port }))

const warningsOf = async (user: Account): Promise<readonly string[]> => (await user.apply()).warnings ?? []

/** Revokes the password, and expects that to end a session on each port. */
async function expectRevocation(user: Account, ports: readonly number[]): Promise<void> {
  const password = await user.live()
  const sessions = []
  for (const port of ports) {
    await eventually('the instance has the password', () => user.admits(password, { port }))
    sessions.push(await user.connect(password, { port }))
  }
  user.revoke()
  await user.apply()
  expect(await Promise.all(sessions.map(isAlive))).not.toContain(true)
  for (const port of ports) expect(await user.admits(password, { port })).toBe(false)
}

const privilegesOn = ({ isPostgresql }: Kit) => (isPostgresql ? {} : { privileges: ['SELECT'] })

describe.each([
  ['postgresql', startPostgresqlCluster],
  ['mysql', startMysqlCluster],
] as const)('%s', (engine, startCluster) => {
  /** `host` is the cluster endpoint, which follows the writer. */
  async function setUp() {
    const { server, readers, failOver } = await startCluster()
    const kit = createKit(engine, () => server)
    const endpoint = await startProxy(server.endpoint.port)
    auroraInstances.set(endpoint.port, 'writer')
    const [writer, first, second] = [server.endpoint.port, readers[0].port, readers[1].port]
    return {
      ...{ writer, first, second, readers },
      userWith: (ports: readonly number[]) =>
        kit.account(privilegesOn(kit), kit.open({ port: endpoint.port, replicas: toHosts(ports) })),
      async failOver() {
        await failOver()
        endpoint.target = first
        endpoint.disconnect()
      },
    }
  }

  test('warns of an unlisted reader, and of the former writer if only the readers are listed', async () => {
    const { userWith, writer, first, second, failOver } = await setUp()
    const warning = expect.stringMatching(`knows of 2 .* leads to 1.* ${UNLISTED}`)
    const [withoutSecond, withoutWriter] = [userWith([writer, first]), userWith([first, second])]
    await expect.poll(() => warningsOf(withoutSecond)).toEqual([warning])
    withoutSecond.revoke()
    expect(await warningsOf(withoutSecond)).toEqual([warning])

    expect(await warningsOf(withoutWriter)).toEqual([])
    await failOver()
    await expect.poll(() => warningsOf(withoutWriter)).toEqual([warning])
  })

  test('with every instance listed, a revocation ends the sessions on all of them, also after a failover', async () => {
    const { userWith, writer, first, second, failOver } = await setUp()
    const user = userWith([writer, first, second])
    await expectRevocation(user, [writer, first, second])
    expect(await warningsOf(user)).toEqual([])
    await failOver()
    await expectRevocation(user, [writer, first, second])
    expect(await warningsOf(user)).toEqual([])
  })

  test('does not report a revocation as complete before a lagging reader has it', async () => {
    const { userWith, writer, first, second, readers } = await setUp()
    const user = userWith([writer, first, second])
    const password = await user.live()
    await eventually('the reader has the password', () => user.admits(password, { port: second }))
    await readers[1].pause()
    user.revoke()
    expect(await user.reconcile()).toMatchObject({
      state: 'Pending',
      uncheckedReplicas: [`${HOST}:${second}`],
    })
    await readers[1].resume()
    await user.apply()
    expect(await user.admits(password, { port: second })).toBe(false)
  })
})

test('a MySQL server with only innodb_read_only counts as read-only, so its outage does not lock out an application', async () => {
  const server = await started(startMysql({ version: '8.4.2' }))
  const kit = createKit('mysql', () => server)
  const reader = await started(server.startReplica())
  const hasAdminUser = "SELECT 1 FROM mysql.role_edges WHERE TO_USER = 'mintonce' AND FROM_USER = 'app'"
  await eventually('the reader has caught up', async () => (await reader.asAdmin(hasAdminUser)).length > 0)
  await reader.asAdmin('STOP REPLICA; RESET REPLICA ALL')
  await reader.restart(['--innodb-read-only', '--skip-log-bin'])
  expect(await kit.problemOf({ port: reader.port })).toMatchObject({
    reason: 'ReadOnly',
    message: expect.stringContaining('Its innodb_read_only is on'),
  })

  const user = kit.account(privilegesOn(kit), kit.open({ replicas: toHosts([reader.port]) }))
  const leaked = await user.live()
  await reader.stop()
  user.revoke()
  const password = await user.mint()
  await expect.poll(() => user.reconcile().then(() => user.admits(password))).toBe(true)
  expect(await user.admits(leaked)).toBe(false)
})

describe('a probe that is wrong', () => {
  const ROWS = 'TABLE (server_id text, session_id text, last_update_timestamp timestamptz)'

  test.each([
    ['fails', `${ROWS} LANGUAGE plpgsql AS $$ BEGIN RAISE 'not supported'; END $$`],
    ['has other columns', "TABLE (name text) LANGUAGE sql AS $$ SELECT 'reader' $$"],
    [
      'returns nonsense',
      `${ROWS} LANGUAGE sql AS $$ SELECT i::text, '', now() FROM generate_series(1, 900) i $$`,
    ],
    [
      'loses its connection',
      `${ROWS} LANGUAGE sql AS $$ SELECT '', '', now() WHERE pg_terminate_backend(pg_backend_pid()) $$`,
    ],
    [
      'hangs, and ignores its time limit',
      `${ROWS} LANGUAGE plpgsql AS $$ BEGIN
        LOOP BEGIN PERFORM pg_sleep(900); EXCEPTION WHEN query_canceled THEN NULL; END; END LOOP; END $$`,
    ],
  ])('affects neither a revocation nor the status if it %s', async (_, definition) => {
    const server = await startPostgresqlWriter()
    await server.asAdmin(`ALTER ROLE mintonce SET log_statement = 'all'; DROP FUNCTION aurora_replica_status;
      CREATE FUNCTION pg_catalog.aurora_replica_status() RETURNS ${definition}`)
    const user = createKit('postgresql', () => server).account()
    await user.apply()
    await expect.poll(server.readLog).toContain('FROM aurora_replica_status()')
    await expectRevocation(user, [server.endpoint.port])
    expect(await warningsOf(user)).toEqual([])
  })
})

test('an ordinary server gets no query about a provider after the login, and no second connection', async () => {
  const server = await started(startPostgresql('conda-forge', { settings: { log_statement: 'all' } }))
  const proxy = await startProxy(server.endpoint.port)
  const kit = createKit('postgresql', () => server)
  const user = kit.account({}, kit.open({ port: proxy.port }))
  await user.apply()
  const before = (await server.readLog()).length
  await user.apply()
  const log = (await server.readLog()).slice(before)
  expect(log).toContain('pg_stat_replication')
  expect(log).not.toMatch(/aurora|azure|supabase|pg_replication_slots/)
  expect(proxy.connections).toBe(1)
})
