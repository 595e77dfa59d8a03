/** What is special about `access` and the login on MySQL and MariaDB. */
import { expect, test } from 'vitest'
import { addLevels, allowedOf, createShop, superuserOf } from './access-kit.ts'
import { type Kit, sqlIn } from './kit.ts'
import { testPublicGrants } from './public-grants.ts'

export function testMysqlAccess(kit: Kit): void {
  const { account, asAdmin, forThisTest, open, problemOf } = kit

  const [READ, WRITE] = ['SELECT * FROM t', 'DELETE FROM t']
  async function createShopWithTable(changes = {}) {
    const shop = await createShop(kit, changes)
    await asAdmin(`CREATE DATABASE ${shop.sql}; CREATE TABLE ${shop.sql}.t (a INT)`)
    return shop
  }

  test.for([
    ['a least-privilege admin user', async () => ({})],
    ['a superuser', () => superuserOf(kit)],
  ] as const)('keeps existing grants while the new database is missing, with %s', async ([, adminUser]) => {
    const shop = await createShopWithTable(await adminUser())
    const users = [await shop.add({ access: 'write' }), await shop.add({ privileges: ['SELECT', 'DELETE'] })]
    await shop.apply()

    const next = await createShop(kit)
    const results = await shop.apply(shop.open({ database: `${shop.name}x` }))
    expect(results[0]?.warnings?.[0]).toContain(`"${shop.name}x" does not exist`)
    const moved = shop.open({ database: next.name })
    await shop.apply(moved)
    for (const user of users)
      expect(await allowedOf(await shop.enter(user), [READ, WRITE])).toEqual([READ, WRITE])

    await asAdmin(`CREATE DATABASE ${next.sql}`)
    await shop.apply(moved)
    for (const user of users) {
      await shop.enter(user, next.name)
      await expect(shop.enter(user)).rejects.toThrow(/denied/)
    }
  })

  test('lowers but never raises access to the previous database while the new one is missing', async () => {
    const shop = await createShopWithTable()
    const [lowered, raised] = [await shop.add({ access: 'write' }), await shop.add({ access: 'read' })]
    await shop.apply()
    lowered.spec = { access: 'read' }
    raised.spec = { access: 'owner' }
    await shop.apply(shop.open({ database: `${shop.name}x` }))
    for (const user of [lowered, raised])
      expect(await allowedOf(await shop.enter(user), [READ, WRITE])).toEqual([READ])
  })

  test('keeps the grants on an additional database that is misspelled, and revokes them when it is removed', async () => {
    const reports = await createShopWithTable()
    const shop = await createShopWithTable({ additionalDatabases: [reports.name] })
    const user = await shop.add({ access: 'read' })
    await shop.apply()
    await shop.apply(shop.open({ additionalDatabases: [`${reports.name}x`] }))
    expect(await allowedOf(await shop.enter(user, reports.name), [READ])).toEqual([READ])
    await shop.apply(shop.open({ additionalDatabases: [] }))
    await expect(shop.enter(user, reports.name)).rejects.toThrow(/denied/)
  })

  test('write can call routines and lock tables, but only owner can store code', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const levels = await addLevels(shop)
    await shop.apply()
    const owner = await shop.enter(levels.owner)
    await owner.query(
      'CREATE TABLE t (a INT); CREATE VIEW v AS SELECT * FROM t; CREATE PROCEDURE p() DELETE FROM t',
    )
    const [shows, uses] = [['SHOW CREATE VIEW v'], ['CALL p()', 'LOCK TABLES t WRITE; UNLOCK TABLES']]
    const plants = [
      'CREATE VIEW planted AS SELECT 1',
      'CREATE PROCEDURE planted() DELETE FROM t',
      'CREATE TRIGGER planted BEFORE INSERT ON t FOR EACH ROW SET @a = 1',
      'CREATE EVENT planted ON SCHEDULE EVERY 1 DAY DISABLE DO DELETE FROM t',
    ]
    const all = [...shows, ...uses, ...plants]
    expect(await allowedOf(await shop.enter(levels.read), all)).toEqual(shows)
    expect(await allowedOf(await shop.enter(levels.write), all)).toEqual([...shows, ...uses])
    expect(await allowedOf(owner, [`GRANT DELETE ON ${shop.sql}.* TO ${levels.read.sql}`])).toEqual([])
  })

  test("an admin's view and routine run with that admin's privileges, unless they use the invoker's", async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const levels = await addLevels(shop)
    await shop.apply()
    const define = (security: string) =>
      shop.asAdmin(`CREATE SQL SECURITY ${security} VIEW ${security}_view AS SELECT User FROM mysql.db;
        CREATE PROCEDURE ${security}_routine() SQL SECURITY ${security} DO (SELECT COUNT(*) FROM mysql.db)`)
    await define('DEFINER')
    await define('INVOKER')
    const [reads, calls] = ['SELECT * FROM DEFINER_view', 'CALL DEFINER_routine()']
    expect(await allowedOf(await shop.enter(levels.read), [reads, calls])).toEqual([reads])
    for (const level of [levels.write, levels.owner]) {
      const session = await shop.enter(level)
      expect(await allowedOf(session, [reads, calls, 'CALL INVOKER_routine()'])).toEqual([reads, calls])
      await expect(session.query('SELECT * FROM INVOKER_view')).rejects.toThrow(/lack rights|denied/)
    }
  })

  test("a revoked user's stored code is reported in each additional database", async () => {
    const adminUser = await superuserOf(kit)
    const additionalDatabases = ['cache', 'queue'].map((name) => `${adminUser.username}_${name}`)
    const shop = await createShop(kit, { ...adminUser, createDatabase: true, additionalDatabases })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    const [cache, queue] = additionalDatabases
    await (await shop.enter(owner, cache)).query(
      'CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DISABLE DO DO 0',
    )
    await (await shop.enter(owner, queue)).query(
      'CREATE TABLE jobs (a INT); CREATE TRIGGER copy BEFORE INSERT ON jobs FOR EACH ROW SET @a = 1',
    )
    owner.revoke()
    expect(await shop.warnings()).toEqual(
      expect.arrayContaining([
        expect.stringContaining(`the event \`${cache}\`.\`nightly\``),
        expect.stringContaining(`the trigger \`${queue}\`.\`copy\``),
      ]),
    )
  })

  if (kit.engine === 'mariadb') testPublicGrants(kit)

  test('an adopted user keeps what a wildcard has given it', async () => {
    const shop = await createShop(kit, { database: 'cms_db', createDatabase: true })
    await shop.reconcile()
    await asAdmin(`CREATE TABLE cms_db.t (a INT); CREATE USER cms IDENTIFIED BY 'earlier';
      GRANT SELECT, INSERT ON \`cms%\`.* TO cms`)
    const user = account({ username: 'cms', adopt: true, access: 'read' }, shop.operator)
    const insert = async () =>
      (await user.connect('earlier', { database: 'cms_db' })).query('INSERT INTO t VALUES (1)')
    const warning = (await user.apply()).warnings?.find((each) => each.includes('wildcards'))
    await insert()
    await asAdmin(sqlIn(warning, 'REVOKE'))
    await insert()
    expect((await user.apply()).warnings?.join()).not.toContain('wildcards')
  })

  test.each(['mysq_', 'my%'])('the name %j does not grant access to the mysql database', async (database) => {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), database, createDatabase: true })
    const user = await shop.add({ access: 'owner' })
    await shop.apply()
    expect(await allowedOf(await shop.enter(user), ['SELECT * FROM mysql.db'])).toEqual([])
  })

  test('privileges on a system database work as before, with a warning', async () => {
    const user = account({ privileges: ['SELECT'] }, open({ ...(await superuserOf(kit)), database: 'mysql' }))
    const session = await user.connect(await user.live())
    await session.query('SELECT * FROM mysql.db')
    expect((await user.apply()).warnings).toEqual([
      expect.stringContaining("one of the server's own databases"),
    ])
  })

  const hideMarkers = () =>
    forThisTest(
      'CREATE DATABASE aside; RENAME TABLE mintonce.users TO aside.users; DROP DATABASE mintonce',
      'DROP DATABASE IF EXISTS mintonce; CREATE DATABASE mintonce; RENAME TABLE aside.users TO mintonce.users; DROP DATABASE aside',
    )
  const hasMarkers = async () => (await asAdmin("SHOW DATABASES LIKE 'mintonce'")).length > 0

  test.each([
    ['no account', {}, undefined],
    ['an account', {}, {}],
    ['createDatabase', { createDatabase: true }, { access: 'owner' }],
  ] as const)(
    'root creates the ownership marker table in the first reconciliation, with %s',
    async (_, changes, spec) => {
      const adminUser = kit.server().master ?? (await superuserOf(kit))
      await hideMarkers()
      const shop = await createShop(kit, { ...adminUser, ...changes })
      if (spec) await shop.add(spec)
      expect((await shop.reconcile()).results.map(({ state }) => state)).toEqual(spec ? ['Applied'] : [])
      await asAdmin('SELECT username, note FROM mintonce.users')
    },
  )

  test('does not create the marker table without the privilege, or on a read-only server', async () => {
    const adminUser = await superuserOf(kit)
    await hideMarkers()
    expect((await problemOf())?.message).toContain('Create that table')

    await forThisTest('SET GLOBAL read_only = ON', 'SET GLOBAL read_only = OFF')
    const shop = await createShop(kit, { ...adminUser, createDatabase: true })
    expect(await shop.ask()).toMatchObject({ problem: { reason: 'ReadOnly' } })
    expect([await hasMarkers(), await shop.exists()]).toEqual([false, false])
  })
}
