/** When a replica counts as checked: with real replication that is behind, filtered, or never carries users. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { isAlive } from '../support/databases/logins.ts'
import { startMariadb, startMysql } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, HOST, type Replica } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { type Account, createKit } from './account-sets/kit.ts'

const untilChecked = (user: Account) =>
  eventually('no replica is unchecked', async () => {
    const { state, uncheckedReplicas } = await user.reconcile()
    return state === 'Applied' && uncheckedReplicas === undefined
  })

const listing = ({ port }: { readonly port: number }) => ({ replicas: [{ host: HOST, port }] })

/** Lets a paused replica apply the primary's writes up to the moment at which `mark` was called, and no further. */
function createStepper(server: DatabaseServer, replica: Replica) {
  async function mark(): Promise<() => Promise<unknown>> {
    const [{ position } = {}] = await server.asAdmin('SELECT @@gtid_binlog_pos AS position')
    return async () => {
      await replica.asAdmin(`STOP REPLICA; START REPLICA UNTIL master_gtid_pos = '${position}'`)
      await replica.asAdmin(`SELECT MASTER_GTID_WAIT('${position}')`)
    }
  }
  return { mark, release: () => replica.asAdmin('STOP REPLICA; START REPLICA') }
}

describe.each([
  ['postgresql', () => startPostgresql('debian')],
  ['mariadb', () => startMariadb()],
] as const)('a paused %s replica', (engine, start) => {
  let server: DatabaseServer
  let replica: Replica
  beforeAll(async () => {
    server = await start()
    replica = await server.startReplica()
  })
  afterAll(() => Promise.all([replica?.stop(), server?.stop()]))
  const { account, open, isPostgresql } = createKit(engine, () => server)

  /** The replica has the user, which is locked, and then stops. */
  async function lockedThenPaused(): Promise<Account> {
    const user = account({}, open(listing(replica)))
    await user.live()
    user.revoke()
    await untilChecked(user)
    await replica.pause()
    onTestFinished(replica.resume)
    return user
  }

  test('stays unchecked although the user is still locked there', async () => {
    const user = await lockedThenPaused()
    const password = await user.live()
    user.revoke()
    expect(await user.reconcile()).toMatchObject({
      state: 'Pending',
      uncheckedReplicas: [expect.any(String)],
    })
    expect((await user.reconcile()).message).toContain('has not received the revocation')

    await replica.resume()
    await untilChecked(user)
    expect(await user.admits(password, { port: replica.port })).toBe(false)
  })

  test('stays unchecked although the user does not exist there yet', async () => {
    await lockedThenPaused()
    const user = account({}, open(listing(replica)))
    await user.live()
    user.revoke()
    expect(await user.reconcile()).toMatchObject({ state: 'Pending' })
    await replica.resume()
    await untilChecked(user)
  })

  if (isPostgresql) return

  test('is checked once it has the revocation, however many passwords follow', async () => {
    const user = await lockedThenPaused()
    const { mark, release } = createStepper(server, replica)
    onTestFinished(async () => void (await release()))
    const revoked = await user.live()
    const deliverPassword = await mark()
    user.revoke()
    await user.live()
    const deliverRevocation = await mark()
    await user.live()

    await deliverPassword()
    const session = await user.connect(revoked, { port: replica.port })
    await deliverRevocation()
    expect(await user.apply()).not.toHaveProperty('uncheckedReplicas')
    expect(await isAlive(session)).toBe(false)
  })

  test('loses the sessions of a revoked password while later revocations keep it unchecked', async () => {
    const user = await lockedThenPaused()
    const { mark, release } = createStepper(server, replica)
    onTestFinished(async () => void (await release()))
    const revoked = await user.live()
    const deliverPassword = await mark()
    user.revoke()
    await user.live()
    const deliverRevocation = await mark()
    user.revoke()
    await user.live()

    await deliverPassword()
    const session = await user.connect(revoked, { port: replica.port })
    await deliverRevocation()
    expect(await user.apply()).toHaveProperty('uncheckedReplicas')
    await expect.poll(() => isAlive(session)).toBe(false)
  })

  test('keeps the user locked if it is writable, but only until it has the first lock', async () => {
    await replica.asAdmin('SET GLOBAL read_only = 0')
    onTestFinished(async () => void (await replica.asAdmin('SET GLOBAL read_only = 1')))
    const user = await lockedThenPaused()
    const { mark, release } = createStepper(server, replica)
    onTestFinished(async () => void (await release()))
    await user.live()
    user.revoke()
    expect((await user.reconcile()).message).toContain('not known to be read_only')
    const deliverLock = await mark()
    user.revoke()
    const password = await user.mint()
    expect(await user.reconcile()).toMatchObject({ state: 'Pending' })
    expect(await user.admits(password)).toBe(false)

    await deliverLock()
    expect(await user.reconcile()).toMatchObject({ state: 'Applied' })
    expect(await user.admits(password)).toBe(true)
  })
})

describe.each([
  ['MariaDB', 'mariadb', () => startMariadb()],
  ['MySQL with GTIDs', 'mysql', () => startMysql()],
  ['MySQL without GTIDs', 'mysql', () => startMysql({ flags: ['--gtid-mode=OFF'] })],
] as const)('a writable %s replica with a filter', (_, engine, start) => {
  let server: DatabaseServer
  let replica: Replica
  const { account, open } = createKit(engine, () => server)

  async function filter(mariadb: string, mysql: string): Promise<void> {
    const change = engine === 'mariadb' ? `SET GLOBAL ${mariadb}` : `CHANGE REPLICATION FILTER ${mysql}`
    for (const sql of ['STOP REPLICA', change, 'START REPLICA']) await replica.asAdmin(sql)
  }

  beforeAll(async () => {
    server = await start()
    replica = await server.startReplica()
    const hasPrimarysUsers = "SELECT 1 FROM mysql.user WHERE User = 'replica'"
    await eventually(
      'the replica is set up',
      async () => (await replica.asAdmin(hasPrimarysUsers)).length > 0,
    )
    await filter("replicate_ignore_table = 'mintonce.users'", 'REPLICATE_IGNORE_TABLE = (mintonce.users)')
    await replica.asAdmin('DROP TABLE mintonce.users; SET GLOBAL read_only = 0')
  })
  afterAll(() => Promise.all([replica?.stop(), server?.stop()]))

  test('is checked without the marker table, and its sessions are terminated', async () => {
    const user = account({}, open(listing(replica)))
    const there = { port: replica.port }
    const old = await user.live()
    await eventually('the replica has the password', () => user.admits(old, there))
    const session = await user.connect(old, there)
    user.revoke()
    const password = await user.live()
    expect(await user.apply()).not.toHaveProperty('warnings')
    expect([await isAlive(session), await user.admits(password)]).toEqual([false, true])
  })

  test('is not checked while it is paused', async () => {
    const user = account({}, open(listing(replica)))
    await replica.pause()
    await user.live()
    user.revoke()
    expect(await user.reconcile()).toMatchObject({ state: 'Pending' })
    await replica.resume()
    await untilChecked(user)
  })

  test('is checked if it does not receive the users either', async () => {
    await filter("replicate_wild_ignore_table = 'mysql.%'", "REPLICATE_WILD_IGNORE_TABLE = ('mysql.%')")
    const user = account({}, open(listing(replica)))
    await user.live()
    user.revoke()
    await untilChecked(user)
    expect(await replica.asAdmin(`SELECT 1 FROM mysql.user WHERE User = '${user.username}'`)).toEqual([])
  })

  test('is checked after its replication has been removed', async () => {
    await replica.asAdmin('STOP REPLICA; RESET REPLICA ALL')
    if (engine === 'mariadb') await replica.asAdmin("SET GLOBAL gtid_slave_pos = ''")
    const user = account({}, open(listing(replica)))
    await user.live()
    user.revoke()
    expect(await user.reconcile()).toMatchObject({ state: 'Applied' })
  })
})

describe('a logical subscriber', () => {
  let server: DatabaseServer
  let subscriber: DatabaseServer
  const { account, open, createUser, lock } = createKit('postgresql', () => server)
  const openBoth = () => open({ ...listing(subscriber.endpoint), tls: { mode: 'require' } })

  beforeAll(async () => {
    server = await startPostgresql('debian', { settings: { wal_level: 'logical' } })
    subscriber = await startPostgresql('debian')
    const { port, password } = server.endpoint
    await server.asAdmin(`CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1);
      CREATE PUBLICATION orders FOR TABLE orders;
      CREATE ROLE feed LOGIN REPLICATION PASSWORD '${password}'; GRANT SELECT ON orders TO feed`)
    await subscriber.asAdmin(
      `ALTER ROLE mintonce PASSWORD '${password}'; CREATE TABLE orders (id int PRIMARY KEY)`,
    )
    const source = `host=${HOST} port=${port} dbname=postgres user=feed password=${password}`
    await subscriber.asAdmin(`CREATE SUBSCRIPTION orders CONNECTION '${source}' PUBLICATION orders`)
    await eventually('the row has arrived', async () => (await subscriber.asAdmin('TABLE orders')).length > 0)
  })
  afterAll(() => Promise.all([subscriber?.stop(), server?.stop()]))

  test('never receives the user, and is checked at once', async () => {
    const user = account({}, openBoth())
    await user.live()
    user.revoke()
    expect(await user.reconcile()).toMatchObject({ state: 'Applied' })
  })

  test('with a copy of the user is checked once that is locked, as the message advises', async () => {
    const user = account({}, openBoth())
    const password = await user.live()
    await subscriber.asAdmin(createUser(user.sql, password))
    user.revoke()
    expect((await user.reconcile()).message).toContain('lock the user there manually')
    const session = await user.connect(password, { port: subscriber.endpoint.port })

    await subscriber.asAdmin(lock(user.sql))
    await untilChecked(user)
    expect(await isAlive(session)).toBe(false)
  })
})
