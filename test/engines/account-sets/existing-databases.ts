/** PostgreSQL databases whose objects were there first: `owners`, the grants in batches, and the roles' settings. */

import { expect, test } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { newPassword } from '../../support/databases/server.ts'
import { addLevels, allowedOf, createShop, may, type Shop, startListener, superuserOf } from './access-kit.ts'
import { actsAs, existingShop, versionOf } from './access-postgresql.ts'
import { type Account, type Kit, sqlIn } from './kit.ts'
import { warningWith } from './printed-sql.ts'

export function testExistingDatabases(kit: Kit): void {
  testOwners(kit)
  testAdministrators(kit)
  testBatches(kit)
  testSettings(kit)
}

const OBJECTS = `CREATE SCHEMA sales; CREATE TABLE sales.orders (id SERIAL); CREATE VIEW sales.recent AS TABLE sales.orders;
  CREATE MATERIALIZED VIEW sales.totals AS SELECT count(*) FROM sales.orders`
const READS = ['TABLE sales.orders', 'TABLE sales.recent', 'TABLE sales.totals', 'TABLE sales.orders_id_seq']
const INSERT = 'INSERT INTO sales.orders DEFAULT VALUES'

/** What each account's Credential would show. */
const missingPrivilegesIn = async (shop: Shop) =>
  (await shop.apply()).map(({ missingRights }) => missingRights)

/** Runs the SQL when the operator grants a sequence, which it does after the tables. */
const afterGrants = (sql: string): string => `
  CREATE FUNCTION migrate() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
    IF EXISTS (SELECT FROM pg_event_trigger_ddl_commands() WHERE object_type = 'SEQUENCE') THEN ${sql}; END IF; END $$;
  REVOKE ALL ON FUNCTION migrate FROM PUBLIC;
  CREATE EVENT TRIGGER migrate ON ddl_command_end WHEN TAG IN ('GRANT') EXECUTE FUNCTION migrate()`

async function expectGrantedAtNextCheck(shop: Shop, read: Account): Promise<void> {
  expect((await shop.warnings()).join()).not.toContain('Unless that is intended')
  const reader = await shop.enter(read)
  await expect(reader.query('TABLE sales.meanwhile')).rejects.toThrow('permission denied')
  await shop.warnings()
  expect(await may(reader, 'TABLE sales.meanwhile')).toBe(true)
}

function testOwners(kit: Kit): void {
  test("a DBA's scratch table causes a warning, but does not block passwords", async () => {
    const { shop, asApp } = await existingShop(kit)
    await asApp(OBJECTS)
    await shop.asAdmin('CREATE TABLE scratch (a INT)')
    const { owner } = await addLevels(shop)
    expect(await shop.warnings()).toEqual([
      expect.stringMatching(/cannot alter 1 table .* lacks privileges on 1 table .* owners: \[/),
    ])
    expect(await missingPrivilegesIn(shop)).toEqual([
      undefined,
      expect.stringMatching(/^This user cannot write 1 table of "\w+", public\.scratch\.$/),
      expect.stringMatching(/^This user cannot read 1 table of "\w+", public\.scratch\.$/),
    ])
    owner.revoke()
    const password = await owner.mint()
    await shop.apply()
    expect(await owner.admits(password)).toBe(true)
  })

  test('grants on the objects of every role in owners, in any schema, and owner acts as the first role', async () => {
    const adminUser = await superuserOf(kit)
    const [first, second, host] = ['first', 'second', 'host'].map(
      (name) => `${adminUser.username}_${name}`,
    ) as [string, string, string]
    const shop = await createShop(kit, { ...adminUser, owners: [adminUser.username, first, second] })
    await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
    await shop.asAdmin(`CREATE ROLE ${first} LOGIN; CREATE ROLE ${second}; CREATE ROLE ${host};
      GRANT ALL ON DATABASE ${shop.sql} TO ${first}; CREATE SCHEMA jobs AUTHORIZATION ${host}; GRANT ALL ON SCHEMA jobs TO ${second};
      SET ROLE ${first}; ${OBJECTS}; SET ROLE ${second}; CREATE TABLE jobs.queue (id SERIAL)`)
    const { owner, write, read } = await addLevels(shop)
    expect(await shop.warnings()).toEqual([
      expect.stringContaining(`"${first}" can log in`),
      expect.stringContaining(`cannot alter 2 objects of "${second}"`),
    ])
    expect(await actsAs(shop, owner)).toBe(first)
    await (await shop.enter(owner)).query('CREATE TABLE sales.later (id SERIAL)')
    const reads = [...READS, 'TABLE jobs.queue', 'TABLE sales.later']
    const all = [...reads, INSERT, 'INSERT INTO jobs.queue DEFAULT VALUES']
    expect(await allowedOf(await shop.enter(read), all)).toEqual(reads)
    expect(await allowedOf(await shop.enter(write), all)).toEqual(all)
  })

  test("an owner's definer function does not fail its revocation, but prevents a new password from unlocking it", async () => {
    const listener = await startListener(kit)
    const { shop, app, asApp } = await existingShop(kit, {}, "LOGIN PASSWORD 'earlier'")
    await asApp('CREATE FUNCTION one() RETURNS int SECURITY DEFINER RETURN 1')
    const old = kit.account(
      { username: app, adopt: true },
      shop.open({ ...listener.endpoint, owners: [app] }),
    )
    await old.apply()
    old.revoke()
    await old.apply()
    listener.writes.length = 0
    await old.apply()
    expect([await old.admits('earlier'), listener.writes]).toEqual([false, []])

    const password = await old.mint()
    expect(await old.settle()).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('public.one()'),
    })
    expect(await old.admits(password)).toBe(false)
  })

  test('no warning advises taking a role from an adopted user that other users act as', async () => {
    const { app } = await existingShop(kit, {}, 'IN ROLE app')
    expect(await kit.account({ username: app, adopt: true }).apply()).not.toHaveProperty('warnings')
  })

  test('a misspelt owner fails the account, and no other role is chosen in its place', async () => {
    const { shop, app } = await existingShop(kit, { owners: ['misspelt'] })
    const user = await shop.add({ access: 'owner' })
    expect(await shop.settle()).toMatchObject([
      { state: 'Failed', message: expect.stringContaining('"misspelt" does not exist') },
    ])
    await shop.apply(shop.open({ owners: [app] }))
    expect(await actsAs(shop, user)).toBe(app)
  })

  test('the printed SQL shows any number of hidden objects, views and sequences too', async () => {
    const { shop, asApp } = await existingShop(kit)
    await asApp(`${OBJECTS}; CREATE TABLE sales."100%$$" (id SERIAL)`)
    const user = await shop.add({ access: 'read' })
    await shop.apply()
    const from = `IN SCHEMA sales FROM ${shop.name}_read`
    await asApp(
      `REVOKE ALL ON ALL TABLES ${from}; REVOKE ALL ON ALL SEQUENCES ${from}; REVOKE ALL ON SCHEMA sales FROM ${shop.name}_read`,
    )
    await shop.asAdmin(sqlIn(await warningWith(shop, 'cannot read 6 objects'), 'DO'))
    expect(await allowedOf(await shop.enter(user), [...READS, INSERT])).toEqual(READS)
    expect(await shop.warnings()).toEqual([])
  })

  test('does not report a table as hidden if its owner changes during a reconciliation', async () => {
    const { shop, app, asApp } = await existingShop(kit)
    await asApp(OBJECTS)
    await shop.asAdmin(
      `CREATE TABLE sales.meanwhile (a INT); ${afterGrants(`ALTER TABLE sales.meanwhile OWNER TO ${app}`)}`,
    )
    await expectGrantedAtNextCheck(shop, await shop.add({ access: 'read' }))
  })

  test('a table that 0.4.0 has hidden stays hidden, even without markers', async () => {
    const { shop, asApp } = await existingShop(kit)
    await asApp(`${OBJECTS}; CREATE TABLE salaries (a INT)`)
    const user = await shop.add({ access: 'read' })
    await shop.apply()
    await shop.asAdmin(`DROP OWNED BY ${shop.name}_mintonce; REVOKE ALL ON salaries FROM ${shop.name}_read`)
    await warningWith(shop, 'cannot read 1 table')
    await shop.apply(shop.open())
    expect(await allowedOf(await shop.enter(user), [...READS, 'TABLE salaries'])).toEqual(READS)
  })

  test('a definer function with an open search_path gets a warning, whose SQL leaves the application its TEMP', async () => {
    const password = newPassword()
    const { shop, app, asApp } = await existingShop(kit, {}, `LOGIN PASSWORD '${password}'`)
    await asApp(`${OBJECTS}; CREATE FUNCTION total() RETURNS bigint SECURITY DEFINER SET search_path = sales
      LANGUAGE sql AS 'SELECT count(*) FROM orders'`)
    const user = await shop.add({ access: 'read' })
    const trap = 'CREATE TEMP TABLE orders AS SELECT 1 AS id'
    expect(await missingPrivilegesIn(shop)).toEqual([undefined])
    await asApp(`GRANT EXECUTE ON FUNCTION total TO ${shop.name}_read`)
    await shop.asAdmin(sqlIn(await warningWith(shop, 'public.total()'), 'DO'))
    expect(await may(await shop.enter(user), trap)).toBe(false)
    expect(await may(await kit.connect(app, password, { database: shop.name }), trap)).toBe(true)
    expect(await shop.warnings()).toEqual([])
  })
}

function testAdministrators(kit: Kit): void {
  const CATALOG_VIEWS = `CREATE VIEW sales.roles AS TABLE pg_authid; CREATE VIEW sales.indirect AS TABLE sales.roles;
    CREATE TABLE sales.secured AS SELECT 1 AS a; ALTER TABLE sales.secured ENABLE ROW LEVEL SECURITY;
    CREATE VIEW sales.unsecured AS TABLE sales.secured`
  const FORBIDDEN = [
    'TABLE sales.roles',
    'TABLE sales.indirect',
    'TABLE sales.unsecured',
    'TABLE sales.later_roles',
  ]

  async function shopOfPostgres(adminUser: Partial<Endpoint>) {
    const shop = await createShop(kit, { ...adminUser, owners: ['postgres'] })
    await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
    const asPostgres = (sql: string) => shop.asAdmin(`SET ROLE postgres; ${sql}`)
    await asPostgres(`REVOKE CREATE ON SCHEMA public FROM PUBLIC; ${OBJECTS}; ${CATALOG_VIEWS}`)
    const [read, write] = [await shop.add({ access: 'read' }), await shop.add({ access: 'write' })]
    const allowedFor = async (user: Account) =>
      allowedOf(await shop.enter(user), [...READS, INSERT, ...FORBIDDEN])
    const addLaterView = () => asPostgres('CREATE VIEW sales.later_roles AS TABLE pg_authid')
    return { shop, read, write, asPostgres, allowedFor, addLaterView }
  }

  test("the access levels get an administrator's tables and harmless views, and write only without TEMP", async () => {
    const { shop, read, write, asPostgres, allowedFor, addLaterView } = await shopOfPostgres(
      await superuserOf(kit),
    )
    await shop.apply()
    await addLaterView()
    await asPostgres(`CREATE TABLE sales.later (a INT); REVOKE ALL ON sales.secured FROM ${shop.name}_write`)
    const closing = await warningWith(shop, 'can only read')
    expect((await missingPrivilegesIn(shop))[1]).toMatch(
      /This user can only read \d+ objects of "postgres", such as sales\.later\.$/,
    )
    expect([await allowedFor(read), await allowedFor(write)]).toEqual([READS, READS])
    expect(await may(await shop.enter(read), 'TABLE sales.later')).toBe(true)
    expect(await shop.asAdmin('SELECT FROM pg_default_acl')).toEqual([])

    await shop.asAdmin(sqlIn(closing, 'DO'))
    expect((await shop.warnings()).join()).not.toContain('can only read')
    expect([await allowedFor(read), await allowedFor(write)]).toEqual([READS, [...READS, INSERT]])
    expect(await may(await shop.enter(write), 'DELETE FROM sales.secured')).toBe(false)

    await kit.asAdmin(`GRANT TEMP ON DATABASE ${shop.sql} TO PUBLIC`)
    await warningWith(shop, 'To prevent that')
  })

  test("does not report an admin's table as hidden if it appears during a reconciliation, and grants it in the next one", async () => {
    const { shop, read, asPostgres } = await shopOfPostgres(await superuserOf(kit))
    await asPostgres(afterGrants('CREATE TABLE IF NOT EXISTS sales.meanwhile (a INT)'))
    await expectGrantedAtNextCheck(shop, read)
  })

  test("prints equivalent SQL if the admin user cannot grant on a superuser's objects", async () => {
    const { shop, read, write, allowedFor, addLaterView } = await shopOfPostgres({})
    const script = await warningWith(shop, `_read" cannot read 5 objects`)
    // The status has room for 8,192 bytes, and names can be much longer than these.
    expect(script.length).toBeLessThan(6000)
    await addLaterView()
    await shop.asAdmin(sqlIn(script, 'DO'))
    expect([await allowedFor(read), await allowedFor(write)]).toEqual([READS, READS])
    for (const _ of ['takes TEMP away', 'grants the rest'])
      await shop.asAdmin(sqlIn(await warningWith(shop, 'can only read'), 'DO'))
    expect([await allowedFor(read), await allowedFor(write)]).toEqual([READS, [...READS, INSERT]])
    expect(await shop.warnings()).toEqual([
      expect.stringContaining('leaves them out'),
      expect.stringContaining('cannot guarantee that this is safe'),
      expect.stringContaining('leaves them out'),
    ])
  })
}

function testBatches(kit: Kit): void {
  test('grants run in batches without failing concurrent migrations, and resume after the operator is killed', async () => {
    const listener = await startListener(kit)
    const password = newPassword()
    const { shop, app, asApp } = await existingShop(kit, listener.endpoint, `LOGIN PASSWORD '${password}'`)
    await asApp(`DO $$ BEGIN FOR i IN 1..300 LOOP EXECUTE format('CREATE TABLE t%s (id SERIAL)', i); END LOOP; END $$;
      CREATE VIEW v AS SELECT 1 AS a`)
    const application = await kit.connect(app, password, { database: shop.name })
    let isMigrating = true
    const migrating = (async () => {
      for (let round = 0; isMigrating; round++) {
        await application.query('TRUNCATE t1 RESTART IDENTITY')
        await application.query(`ALTER TABLE t299 ADD c${round} INT; ALTER TABLE t299 DROP c${round}`)
        await application.query(`CREATE OR REPLACE VIEW v AS SELECT ${round} AS a`)
        await application.query('SELECT pg_sleep(0.02)')
      }
    })()

    const user = await shop.add({ access: 'read' })
    const isGranted = async () =>
      (await shop.asAdmin(`SELECT FROM pg_class WHERE relname = 't100' AND relacl IS NOT NULL`)).length > 0
    listener.onWrite = (sql) => {
      if (sql.includes('pg_sequence_last_value')) listener.proxy.cutsFrom = listener.proxy.messages + 1
    }
    const killed = shop.open()
    await shop.ask(killed)
    await killed.close()
    expect(await isGranted()).toBe(true)
    await shop.asAdmin(`REVOKE ALL ON t100 FROM ${shop.name}_read`)

    listener.onWrite = () => undefined
    listener.proxy.cutsFrom = Number.POSITIVE_INFINITY
    await shop.apply()
    isMigrating = false
    await migrating
    expect(await shop.warnings()).toEqual([expect.stringContaining('cannot read 1 table')])
    const reads = ['TABLE t1', 'TABLE t299', 'TABLE t300_id_seq', 'TABLE v']
    expect(await allowedOf(await shop.enter(user), [...reads, 'TABLE t100'])).toEqual(reads)
  })

  test('the operator restricts the public schema in a database that it creates', async ({ skip }) => {
    skip((await versionOf(kit)) > 14)
    const shop = await createShop(kit, { ...(await superuserOf(kit)), createDatabase: true })
    const { owner, read } = await addLevels(shop)
    await shop.apply()
    expect(await may(await shop.enter(read), 'CREATE TABLE t ()')).toBe(false)
    expect(await may(await shop.enter(owner), 'CREATE TABLE t ()')).toBe(true)
  })
}

function testSettings(kit: Kit): void {
  const show = async (shop: Shop, user: Account, name: string) =>
    (await (await shop.enter(user)).query(`SHOW ${name}`))[0]?.[name]

  test("a new user gets its role's settings, and a later difference is a warning", async () => {
    const { shop: plain, app } = await existingShop(kit)
    const shop = await createShop(kit, { database: plain.name, owners: [app] })
    await kit.asAdmin(`ALTER ROLE ${app} SET search_path = sales, "Odd, ""one""", "$user";
      ALTER ROLE ${app} IN DATABASE ${shop.sql} SET work_mem = '7MB'; ALTER ROLE ${app} SET shop.key = 'hunter2'`)
    const [owner, read] = [await shop.add({ access: 'owner' }), await shop.add({ access: 'read' })]
    const [warning] = await shop.warnings()
    expect(warning).toMatch(/do not get: shop.key. Copy shop.key/)
    expect(warning).not.toContain('hunter2')
    const path = 'sales, "Odd, ""one""", "$user"'
    expect([await show(shop, owner, 'search_path'), await show(shop, owner, 'work_mem')]).toEqual([
      path,
      '7MB',
    ])
    expect(await show(shop, read, 'search_path')).toBe(path)

    await kit.asAdmin(`ALTER ROLE ${app} RESET shop.key; ALTER ROLE ${app} SET search_path = ''`)
    const difference = await warningWith(shop, 'do not get: search_path')
    expect(await show(shop, owner, 'search_path')).toBe(path)
    await kit.asAdmin(sqlIn(difference, 'ALTER ROLE'))
    expect(await shop.warnings()).toEqual([])
  })

  test('changing the access level replaces the settings of the previous one', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    await shop.add({ access: 'write' })
    await shop.apply()
    await kit.asAdmin(`ALTER ROLE ${shop.name}_read SET default_transaction_read_only = on`)
    const user = await shop.add({ access: 'read' })
    await shop.apply()
    expect(await show(shop, user, 'default_transaction_read_only')).toBe('on')
    user.spec = { access: 'write' }
    expect(await shop.warnings()).toEqual([])
    expect(await show(shop, user, 'default_transaction_read_only')).toBe('off')
  })
}
