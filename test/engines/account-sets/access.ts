/** What `access` and `createDatabase` do on every kind of server. */
import { describe, expect, test } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { RECHECK_INTERVAL_MS } from '../../../controllers/operator/converge/preparation.ts'
import { admits, isAlive } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { addLevels, allowedOf, createShop, may, type Shop, startListener, superuserOf } from './access-kit.ts'
import { testMysqlAccess } from './access-mysql.ts'
import { testPostgresqlAccess } from './access-postgresql.ts'
import { testExistingDatabases } from './existing-databases.ts'
import { type Kit, NO_RESULTS, OWNER, sqlIn } from './kit.ts'
import { paste } from './printed-sql.ts'
import { createSet } from './whole-reconciliation.ts'

export function testAccess(kit: Kit, isImitation: boolean): void {
  describe('access and createDatabase', () => {
    testLevels(kit, isImitation)
    testWrites(kit)
    testCreation(kit)
    testInterruptions(kit)
    testAdditionalDatabases(kit)
    testOtherUsers(kit)
    if (kit.isPostgresql) testExistingDatabases(kit)
    if (kit.isPostgresql) testPostgresqlAccess(kit)
    else testMysqlAccess(kit)
  })
}

const READS = ['SELECT * FROM orders', 'SELECT * FROM recent']
const WRITES = [
  'INSERT INTO orders (total) VALUES (1)',
  'UPDATE orders SET total = 2',
  'DELETE FROM orders',
  'CREATE TEMPORARY TABLE scratch (a INT)',
]
const MIGRATES = [
  'TRUNCATE orders',
  'ALTER TABLE orders ADD note TEXT',
  'CREATE INDEX i ON orders (total)',
  'DROP VIEW recent',
]

/** The owner creates a table and a view. Then each level tries everything. */
async function expectLevels(kit: Kit, shop: Shop, levels: Awaited<ReturnType<typeof addLevels>>) {
  const owner = await shop.enter(levels.owner)
  await owner.query('CREATE TABLE orders (id SERIAL, total INT); CREATE VIEW recent AS SELECT * FROM orders')
  const administers = kit.isPostgresql
    ? ['SELECT * FROM pg_authid', 'CREATE ROLE intruder', 'CREATE DATABASE intruder']
    : [
        'SELECT * FROM mysql.user',
        'SELECT * FROM mintonce.users',
        'CREATE USER intruder',
        'CREATE DATABASE intruder',
      ]
  const all = [...READS, ...WRITES, ...MIGRATES, ...administers]
  expect(await allowedOf(await shop.enter(levels.read), all)).toEqual(READS)
  expect(await allowedOf(await shop.enter(levels.write), all)).toEqual([...READS, ...WRITES])
  expect(await allowedOf(owner, all)).toEqual([...READS, ...WRITES, ...MIGRATES])
}

function testLevels(kit: Kit, isImitation: boolean): void {
  const adminUsers: [string, () => Promise<Partial<Endpoint>>][] = [
    ['a least-privilege admin user', async () => ({})],
    ['a superuser', () => superuserOf(kit)],
  ]
  if (isImitation) adminUsers.push(['the master user', async () => ({ ...kit.server().master })])

  test.each(adminUsers)(
    'with %s, an empty server gets a database and three access levels',
    async (_, adminUser) => {
      const shop = await createShop(kit, { ...(await adminUser()), createDatabase: true })
      const levels = await addLevels(shop)
      expect(await shop.warnings()).toEqual([])
      await expectLevels(kit, shop, levels)
    },
  )

  test('escapes quotes in the database name', async () => {
    const shop = await createShop(kit, { database: 'a"b\'c`d\\e; --?$1_%', createDatabase: true })
    const levels = await addLevels(shop)
    expect(await shop.warnings()).toEqual([expect.stringContaining('and not for a pattern or a list')])
    await expectLevels(kit, shop, levels)
  })

  test('changing or removing access revokes the previous access level', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const user = await shop.add({ access: 'owner' })
    await shop.apply()
    await (await shop.enter(user)).query('CREATE TABLE orders (total INT)')
    const tries = ['SELECT * FROM orders', 'DELETE FROM orders', 'TRUNCATE orders']
    for (const [access, count] of [
      ['write', 2],
      ['read', 1],
      ['owner', 3],
      ['read', 1],
    ] as const) {
      user.spec = { access }
      expect(await shop.warnings()).toEqual([])
      expect(await allowedOf(await shop.enter(user), tries)).toEqual(tries.slice(0, count))
    }
    user.spec = {}
    await shop.apply()
    await expect(shop.enter(user)).rejects.toThrow('denied')
  })

  test.runIf(kit.isPostgresql)(
    'without a free connection, an application keeps owner until write is ready, and a person does not',
    async () => {
      const shop = await createShop(kit, { createDatabase: true })
      const application = await shop.add({ access: 'owner', rotates: 'twoUsers' })
      const person = await shop.add({ access: 'owner', identity: { team: 'developers', person: 'jane' } })
      await shop.apply()
      await (await shop.enter(application)).query('CREATE TABLE orders (total INT)')
      const tries = ['DELETE FROM orders', 'TRUNCATE orders']
      const limitConnections = (count: number) =>
        kit.asAdmin(`ALTER DATABASE ${shop.sql} CONNECTION LIMIT ${count}`)

      await limitConnections(1)
      for (const user of [application, person]) user.spec = { ...user.spec, access: 'write' }
      expect((await shop.reconcile()).results[0]).toMatchObject({
        state: 'Pending',
        message: expect.stringMatching(/^Until access: write is ready, the user keeps .* connections/),
      })
      await limitConnections(-1)
      expect(await allowedOf(await shop.enter(application), tries)).toEqual(tries)
      await expect(shop.enter(person)).rejects.toThrow('denied')

      await shop.apply()
      for (const user of [application, person])
        expect(await allowedOf(await shop.enter(user), tries)).toEqual(['DELETE FROM orders'])
    },
  )

  test('rejects a system database, and grants nothing on it', async () => {
    const database = kit.isPostgresql ? 'template1' : 'mysql'
    const listener = await startListener(kit)
    const adminUser = await superuserOf(kit)
    const shop = await createShop(kit, { ...adminUser, ...listener.endpoint, database, createDatabase: true })
    await shop.add({ access: 'owner' })
    expect(await shop.settle()).toMatchObject([
      { state: 'Failed', message: expect.stringContaining("one of the server's own databases") },
    ])
    expect(listener.writes).toContainEqual(expect.stringMatching(/^CREATE (ROLE|USER)/))
    expect(listener.writes.filter((sql) => /GRANT |CREATE DATABASE/.test(sql))).toEqual([])
  })
}

function testWrites(kit: Kit): void {
  test('an idle operator writes nothing, even on a resync or after a restart', async () => {
    const listener = await startListener(kit)
    const shop = await createShop(kit, { ...listener.endpoint, createDatabase: true })
    const { owner } = await addLevels(shop)
    await shop.apply()
    await (await shop.enter(owner)).query('CREATE TABLE orders (id SERIAL)')
    expect(listener.writes.splice(0)).toContainEqual(expect.stringMatching(/^CREATE DATABASE/))

    await shop.apply()
    shop.clock.now += RECHECK_INTERVAL_MS
    await shop.apply()
    await shop.apply(shop.open())
    expect(listener.writes).toEqual([])
  })

  test('stores an access level like the equivalent 0.3.0 fields, so that switching to them writes nothing', async () => {
    const listener = await startListener(kit)
    const shop = await createShop(kit, { ...listener.endpoint, createDatabase: true })
    const [owner, read] = [await shop.add({ access: 'owner' }), await shop.add({ access: 'read' })]
    await shop.apply()
    listener.writes.length = 0
    owner.spec = kit.isPostgresql ? { role: `${shop.name}_owner` } : { privileges: ['ALL'] }
    read.spec = kit.isPostgresql
      ? { memberOf: [`${shop.name}_read`] }
      : { privileges: ['SELECT', 'SHOW VIEW'] }
    await shop.apply(shop.open({ createDatabase: false }))
    expect(listener.writes).toEqual([])
  })
}

/** Runs the SQL that creates a dropped database. */
const runCreation = (kit: Kit, message: string | undefined) =>
  kit.isPostgresql ? paste(kit, 'postgres', message) : kit.asAdmin(sqlIn(message, 'CREATE DATABASE'))

function testCreation(kit: Kit): void {
  test.each(['created', 'found'])(
    'a database that the operator has %s is never created again',
    async (how) => {
      const shop = await createShop(kit, { createDatabase: true })
      if (how === 'found') await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
      // The note does not depend on any account.
      expect(await shop.reconcile()).toEqual(NO_RESULTS)
      expect(await shop.exists()).toBe(true)

      await shop.drop()
      await shop.add({})
      const [result] = await shop.apply(shop.open())
      expect(result?.warnings).toEqual([expect.stringContaining('never creates it again')])
      expect(await shop.exists()).toBe(false)

      await runCreation(kit, (await shop.reconcile()).lacksDatabase)
      expect([await shop.exists(), (await shop.reconcile()).lacksDatabase]).toEqual([true, undefined])
    },
  )

  test.each(['database', 'additional database'])(
    'an environment that returns without its %s is NotPrepared, and the printed SQL makes it work',
    async (which) => {
      const database = `it's "${which}\``
      const main = which === 'database' ? database : 'returning'
      // A least-privilege admin user of MySQL or MariaDB has a grant on only one of the databases.
      const ofAdditional =
        main === database ? {} : { ...(await superuserOf(kit)), additionalDatabases: [database] }
      const shop = await createShop(kit, { database: main, createDatabase: true, ...ofAdditional })
      const deploy = async (name?: string) => {
        const set = await createSet(kit, {
          ...(name && { name }),
          isEmpty: true,
          copy: { clusterId: 'blue' },
          open: () => shop.open(),
        })
        set.edit({ accounts: [{ name: 'app', username: set.username, access: 'owner' }] })
        set.setTeam({ access: 'read' })
        await set.reconcile()
        return set
      }
      const first = await deploy()
      await first.settle()
      await kit.asAdmin(
        kit.isPostgresql
          ? `DROP DATABASE "${database.replaceAll('"', '""')}" (FORCE)`
          : `DROP DATABASE \`${database.replaceAll('`', '``')}\``,
      )

      const set = await deploy(first.name)
      const [app, jane] = [newPassword(), newPassword()]
      const member = set.member('jane')
      const logsIn = () => admits(kit.server(), set.username, app)
      set.storeMint('app', {}, await kit.verifierOf(app))
      await set.reconcile()
      expect([set.user('app').state, await logsIn()]).toEqual(['Applied', true])
      set.storeRevoke('app')
      await set.reconcile()
      expect([set.user('app').state, await logsIn()]).toEqual(['Applied', false])
      expect(set.ready()).toMatchObject({ status: 'False', reason: 'NotPrepared' })

      await runCreation(kit, set.ready().message)
      await set.settle()
      member.mint(await kit.verifierOf(jane))
      const { password } = await set.mint()
      expect(set.ready()).toMatchObject({ status: 'True' })
      await (await kit.connect(set.username, password, { database })).query('CREATE TABLE orders (a INT)')
      const reader = await kit.connect(member.username, jane, { database })
      expect(await allowedOf(reader, ['SELECT * FROM orders', 'DELETE FROM orders'])).toEqual([
        'SELECT * FROM orders',
      ])
      const stranger = kit.account()
      await expect(stranger.connect(await stranger.live(), { database })).rejects.toThrow('denied')
    },
  )

  test('without createDatabase, access creates no database, and works once the database exists', async () => {
    const shop = await createShop(kit, await superuserOf(kit))
    const user = await shop.add({ access: 'owner' })
    expect(JSON.stringify(await shop.reconcile())).toContain('does not exist')
    expect(await shop.exists()).toBe(false)

    await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
    await shop.apply()
    expect(await may(await shop.enter(user), 'CREATE TABLE orders (a INT)')).toBe(true)
  })

  test('reports the missing privilege if the admin user cannot create the database, and still revokes passwords', async () => {
    const shop = await createShop(kit, { username: 'mintonce', createDatabase: true })
    expect((await shop.reconcile()).lacksDatabase).toContain('cannot prepare the database')
    await shop.add({ access: 'owner' })
    ;(await shop.add({ access: 'read' })).revoke()
    const [live, revoked] = await shop.settle()
    expect([live?.state, revoked?.state]).toEqual(['Failed', 'Applied'])

    const undo = kit.isPostgresql ? 'ALTER ROLE mintonce NOCREATEDB' : 'SELECT 1'
    await kit.forThisTest(sqlIn(live?.message, 'ALTER ROLE|GRANT'), undo)
    await shop.apply()
    expect(await shop.exists()).toBe(true)
  })
}

function testInterruptions(kit: Kit): void {
  test('an operator that is killed after each write leaves work that the next one finishes', async () => {
    const listener = await startListener(kit)
    const { proxy } = listener
    const shop = await createShop(kit, { ...listener.endpoint, createDatabase: true })
    const levels = await addLevels(shop)
    let kills = 0
    listener.onWrite = (sql) => {
      // On MySQL, a step repeats its note before it goes on.
      if (listener.writes.includes(sql)) return
      proxy.cutsFrom = proxy.messages + 1
      kills++
    }
    await eventually('an operator has nothing left to write', async () => {
      const before = kills
      proxy.cutsFrom = Number.POSITIVE_INFINITY
      const operator = shop.open()
      const answer = await shop.ask(operator)
      await operator.close()
      return (
        kills === before && 'results' in answer && answer.results.every(({ state }) => state !== 'Pending')
      )
    })
    listener.onWrite = () => undefined
    expect(kills).toBeGreaterThan(12)
    expect(await shop.warnings()).toEqual([])
    await expectLevels(kit, shop, levels)
    const stranger = await shop.add({})
    await shop.apply()
    await expect(shop.enter(stranger)).rejects.toThrow('denied')
  })

  test('two operators that start together create one database', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const levels = await addLevels(shop)
    await Promise.all([shop.reconcile(shop.open()), shop.reconcile(shop.open())])
    expect(await shop.warnings()).toEqual([])
    await expectLevels(kit, shop, levels)
  })

  test('a revocation is applied while the creation of the database hangs', async () => {
    const listener = await startListener(kit)
    const shop = await createShop(kit, { ...listener.endpoint, createDatabase: true })
    const user = kit.account({ access: 'read' }, shop.operator)
    const password = await user.mint()
    shop.accounts.push(user)
    // The server never gets this one statement.
    const hanging = Promise.withResolvers<void>()
    listener.proxy.edit = (data) => {
      if (!data.includes('CREATE DATABASE') || data.includes('SHOW CREATE')) return data
      hanging.resolve()
      return Buffer.alloc(0)
    }
    const outdated = new AbortController()
    const waiting = shop.reconcile(shop.operator, { stopWaiting: outdated.signal })
    await hanging.promise
    const session = await user.connect(password)

    user.revoke()
    outdated.abort()
    expect((await waiting).results).toMatchObject([{ message: expect.stringContaining('is preparing') }])
    await eventually('the revoke is applied', async () => {
      const { results } = await shop.reconcile(shop.operator, { stopWaiting: outdated.signal })
      return results[0]?.state === 'Applied'
    })
    expect([await user.admits(password), await isAlive(session), await shop.exists()]).toEqual([
      false,
      false,
      false,
    ])
  })
}

function testAdditionalDatabases(kit: Kit): void {
  test('each access level applies in the additional databases, which are created once', async () => {
    const [database, cache, queue] = ['rails', 'rails_cache', 'rails "queue"'] as const
    const adminUser = await superuserOf(kit)
    const changes = {
      ...adminUser,
      database,
      createDatabase: true,
      additionalDatabases: [cache, queue, database],
    }
    const shop = await createShop(kit, changes)
    const levels = await addLevels(shop)
    expect(await shop.warnings()).toEqual([])
    for (const name of [database, cache, queue])
      await expectLevels(kit, { ...shop, enter: (account) => shop.enter(account, name) }, levels)

    // A database that leaves the list keeps no right in silence.
    const shorter = shop.open({ additionalDatabases: [queue] })
    const warning = (await shop.apply(shorter)).at(-1)?.warnings?.find((each) => each.includes(cache))
    if (kit.isPostgresql) {
      await (await kit.connect(adminUser.username, adminUser.password, { database: cache })).query(
        sqlIn(warning, 'DO'),
      )
      expect(await may(await shop.enter(levels.read, cache), 'SELECT * FROM orders')).toBe(false)
      expect(
        JSON.stringify((await shop.apply(shop.open({ additionalDatabases: [queue] }))).at(-1)),
      ).not.toContain(cache)
    } else {
      await expect(shop.enter(levels.read, cache)).rejects.toThrow('denied')
    }

    await kit.asAdmin(`DROP DATABASE ${cache}${kit.isPostgresql ? ' (FORCE)' : ''}`)
    expect(await shop.warnings()).toEqual([expect.stringMatching(/"rails_cache".* does not exist/)])
  })
}

function testOtherUsers(kit: Kit): void {
  test('lists users that can log in to the databases without an ownership marker as other users', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    await shop.add({ access: 'read' })
    await shop.apply()
    const nameOf = (user: string) => (kit.isPostgresql ? user : `${user}@%`)
    async function findOthers() {
      const answer = await shop.operator.converge(OWNER, [], [], { countsOtherUsers: true })
      return 'otherUsers' in answer ? answer.otherUsers : undefined
    }
    const before = await findOthers()
    expect(before?.names).toContain(nameOf('mintonce'))

    const grant = kit.isPostgresql ? `CONNECT ON DATABASE ${shop.sql}` : `SELECT ON \`${shop.name}%\`.*`
    for (const user of ['a_inside', 'a_locked', 'a_outside'])
      await kit.asAdmin(kit.createUser(user, 'Secret-1'))
    await kit.asAdmin(`GRANT ${grant} TO a_inside, a_locked; ${kit.lock('a_locked')}`)
    const after = await findOthers()
    expect(after?.count).toBe((before?.count ?? 0) + 1)
    expect(
      after?.names?.filter((name) => /^(a_|user-)/.test(name) && !before?.names?.includes(name)),
    ).toEqual([nameOf('a_inside')])
    expect(after?.names).not.toContain(nameOf(shop.accounts[0]?.username ?? ''))
  })

  // biome-ignore format: one row on each line
  test.runIf(kit.engine === 'mariadb').for([
    ['PUBLIC has a privilege on the database', 'SELECT ON SHOP.*', 'PUBLIC', true],
    ['PUBLIC has a privilege on a table', 'SELECT ON SHOP.t', 'PUBLIC', true],
    ['PUBLIC has a privilege on a column', 'SELECT (a) ON SHOP.t', 'PUBLIC', true],
    ['PUBLIC has a global privilege', 'SELECT ON *.*', 'PUBLIC', true],
    ['PUBLIC has a role', 'shop_readers', 'PUBLIC', true],
    ['PUBLIC has a privilege on another database', 'SELECT ON elsewhere.*', 'PUBLIC', false],
    ['the anonymous user has a privilege on the database', 'SELECT ON SHOP.*', "''@'%'", true],
    ['the anonymous user has a privilege on a table', 'SELECT ON SHOP.t', "''@'%'", false],
  ] as const)('lists a user without grants only if it can read the data: %s', async ([, what, grantee, canRead]) => {
    const shop = await createShop(kit, { createDatabase: true })
    await shop.reconcile()
    await shop.asAdmin('CREATE TABLE t (a INT)')
    await kit.forThisTest(
      `${kit.createUser('a_bare', 'Secret-1')}; CREATE USER ''@'%' ACCOUNT LOCK; CREATE ROLE shop_readers; GRANT SELECT ON ${shop.sql}.* TO shop_readers`,
      "DROP USER a_bare, ''@'%'; DROP ROLE shop_readers",
    )
    const privilege = what.replace('SHOP', shop.sql)
    await kit.forThisTest(`GRANT ${privilege} TO ${grantee}`, `REVOKE ${privilege} FROM ${grantee}`)

    const session = await kit.connect('a_bare', 'Secret-1', { database: 'information_schema' })
    expect(await may(session, `SELECT a FROM ${shop.sql}.t`)).toBe(canRead)
    const answer = await shop.operator.converge(OWNER, [], [], { countsOtherUsers: true })
    expect('otherUsers' in answer && answer.otherUsers?.names?.includes('a_bare@%')).toBe(canRead)
  })
}
