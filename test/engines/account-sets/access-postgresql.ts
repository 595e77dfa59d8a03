/** The roles behind `access` on PostgreSQL, in databases that the operator has not created. */
import { expect, test } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { RECHECK_INTERVAL_MS } from '../../../controllers/operator/converge/preparation.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { eventually } from '../../support/eventually.ts'
import { codeOf } from '../../support/pages/code.ts'
import { sized } from '../../support/soak.ts'
import { addLevels, allowedOf, createShop, may, type Shop, startListener, superuserOf } from './access-kit.ts'
import { type Account, type Kit, NO_RESULTS, sqlIn } from './kit.ts'

export function testPostgresqlAccess(kit: Kit): void {
  testOwner(kit)
  testRoles(kit)
  testGrants(kit)
  testManual(kit)
  testHostileUsers(kit)
  testHostileOwner(kit)
}

export const versionOf = async ({ asAdmin }: Kit): Promise<number> =>
  Number((await asAdmin("SELECT current_setting('server_version_num')::int / 10000 AS major"))[0]?.major)

export const actsAs = async (shop: Shop, user: Account) =>
  (await (await shop.enter(user)).query('SELECT current_user AS role'))[0]?.role

/** A database of the role SHOP_app, which the least login may hand out and act as. */
export async function existingShop(kit: Kit, changes: Partial<Endpoint> = {}, attributes = '') {
  const shop = await createShop(kit, changes)
  const app = `${shop.name}_app`
  await kit.asAdmin(`CREATE ROLE ${app} ${attributes}`)
  await kit.asAdmin(`CREATE DATABASE ${shop.sql} OWNER ${app}`)
  if ((await versionOf(kit)) >= 16)
    await kit.asAdmin(`GRANT ${app} TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET TRUE`)
  return { shop, app, asApp: (sql: string) => shop.asAdmin(`SET ROLE ${app}; ${sql}`) }
}

function testOwner(kit: Kit): void {
  test("owner acts as the database's owner if that cannot log in, and the choice persists", async () => {
    const { shop, app } = await existingShop(kit)
    const user = await shop.add({ access: 'owner' })
    expect(await shop.warnings()).toEqual([])
    expect(await actsAs(shop, user)).toBe(app)
    // On 15, the login joins a role only within a transaction.
    expect(await kit.asAdmin(`SELECT WHERE pg_has_role('mintonce', '${app}', 'USAGE')`)).toEqual([])

    await kit.asAdmin(`ALTER DATABASE ${shop.sql} OWNER TO postgres`)
    await shop.apply(shop.open())
    expect(await actsAs(shop, user)).toBe(app)
  })

  const ineligibility = ['LOGIN', 'IN ROLE mintonce']
  test.each(
    sized({
      usual: ineligibility,
      soak: [...ineligibility, 'SUPERUSER', 'CREATEROLE', 'IN ROLE pg_read_all_data'],
    }),
  )("owner acts as DATABASE_owner if the database's owner has %s", async (attributes) => {
    const shop = await createShop(kit, await superuserOf(kit))
    await kit.asAdmin(`CREATE ROLE ${shop.name}_app ${attributes}`)
    await kit.asAdmin(`CREATE DATABASE ${shop.sql} OWNER ${shop.name}_app`)
    const user = await shop.add({ access: 'owner' })
    expect(await shop.warnings()).toEqual([])
    expect(await actsAs(shop, user)).toBe(`${shop.name}_owner`)
    const migrates = ['CREATE TABLE t (a INT)', 'CREATE SCHEMA more']
    const all = [...migrates, `ALTER DATABASE ${shop.sql} CONNECTION LIMIT 0`]
    expect(await allowedOf(await shop.enter(user), all)).toEqual(migrates)
  })

  test("prints the grants that a least-privilege admin user cannot make in a superuser's database", async () => {
    const shop = await createShop(kit)
    await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
    const user = await shop.add({ access: 'owner' })
    const [result] = await shop.settle()
    expect(result?.state).toBe('Failed')
    await shop.asAdmin(sqlIn(result?.message, 'GRANT'))
    await shop.apply()
    expect(await may(await shop.enter(user), 'CREATE TABLE t (a INT); CREATE SCHEMA more')).toBe(true)
  })

  test("another role's tables fail the account, which keeps its privileges until owners names that role", async () => {
    const { shop, app, asApp } = await existingShop(kit, {}, 'LOGIN')
    await asApp('CREATE TABLE "a ""b" (id SERIAL)')
    const user = await shop.add({ role: app })
    await shop.apply()
    user.spec = { access: 'owner' }
    const [result] = await shop.settle()
    expect(result).toMatchObject({ state: 'Failed', message: expect.stringContaining(`owners: ["${app}"]`) })
    expect(result?.message).not.toMatch(/REASSIGN|ALTER TABLE/)
    await shop.settle(shop.open())
    expect(await actsAs(shop, user)).toBe(app)

    await shop.apply(shop.open({ owners: [app] }))
    expect(await actsAs(shop, user)).toBe(app)
    expect(await may(await shop.enter(user), 'ALTER TABLE "a ""b" ADD b INT')).toBe(true)
  })

  test('a new database belongs to a role that cannot log in, and one that exists is not altered', async () => {
    const stateOf = ({ name }: Shop) =>
      kit.asAdmin(`SELECT rolname, rolcanlogin, datallowconn, has_database_privilege('public', datname, 'CONNECT, TEMP') AS open
        FROM pg_database JOIN pg_roles r ON r.oid = datdba WHERE datname = '${name}'`)
    const created = await createShop(kit, { createDatabase: true })
    const adminUser = await superuserOf(kit)
    const { shop, app } = await existingShop(kit, { ...adminUser, createDatabase: true })
    // This session would block a copy of template1.
    await kit.connect(adminUser.username, adminUser.password, { database: 'template1' })
    await created.reconcile()
    expect(await stateOf(created)).toEqual([
      { rolname: `${created.name}_owner`, rolcanlogin: false, datallowconn: true, open: false },
    ])

    await kit.asAdmin(`ALTER DATABASE ${shop.sql} ALLOW_CONNECTIONS false`)
    expect(await shop.reconcile()).toEqual(NO_RESULTS)
    expect(await stateOf(shop)).toEqual([
      { rolname: app, rolcanlogin: false, datallowconn: false, open: true },
    ])
  })
}

function testRoles(kit: Kit): void {
  test('creates the access level roles when an account first needs one, and shares them between AccountSets', async () => {
    const { shop, asApp } = await existingShop(kit)
    const roles = () => kit.asAdmin(`SELECT FROM pg_roles WHERE rolname ~ '^${shop.name}_(read|write)$'`)
    await shop.add({ access: 'owner' })
    await shop.apply()
    expect(await roles()).toHaveLength(0)
    await shop.add({ access: 'read' })
    await shop.apply()
    expect(await roles()).toHaveLength(2)

    await asApp('CREATE TABLE t (a INT)')
    const other = shop.open()
    const user = kit.account({ access: 'write' }, other)
    const password = await user.mint()
    expect(await user.settle(other, 'db/other')).toMatchObject({ state: 'Applied' })
    expect(await may(await user.connect(password, { database: shop.name }), 'DELETE FROM t')).toBe(true)

    const thief = kit.account({ username: `${shop.name}_write`, adopt: true })
    await thief.mint()
    expect((await thief.settle()).message).toContain('a role that the operator keeps')
  })

  test.each([
    ['read', 'read'],
    ['write', 'write'],
    ['owner', 'owner'],
    ['owner', 'mintonce'],
  ] as const)('%s rejects a role DATABASE_%s that has no ownership marker', async (access, suffix) => {
    const { shop } = await existingShop(kit, await superuserOf(kit), 'LOGIN')
    const role = `${shop.name}_${suffix}`
    await kit.asAdmin(`CREATE ROLE ${role}`)
    await shop.add({ access })
    expect(await shop.settle()).toMatchObject([
      {
        state: 'Failed',
        message: expect.stringContaining(`"${role}", but one exists that it did not create`),
      },
    ])
    const uses = `SELECT FROM pg_shdepend WHERE refobjid = '${role}'::regrole
      UNION ALL SELECT FROM pg_auth_members WHERE roleid = '${role}'::regrole`
    expect(await kit.asAdmin(uses)).toEqual([])

    await kit.asAdmin(`ALTER ROLE ${role} RENAME TO ${role}_old`)
    await shop.apply()
  })

  test('two long names that differ only at their end do not share a role', async () => {
    const start = `${'ü'.repeat(30)}xx`
    const one = await createShop(kit, { database: `${start}1`, createDatabase: true })
    const two = await createShop(kit, { database: `${start}2`, createDatabase: true })
    const [first, second] = [await one.add({ access: 'read' }), await two.add({ access: 'read' })]
    expect([await one.warnings(), await two.warnings()]).toEqual([[], []])
    await Promise.all([one.enter(first), two.enter(second)])
    await expect(one.enter(first, two.name)).rejects.toThrow('denied')
  })

  test('on 16 and newer, the status prints a missing SET or ADMIN', async ({ skip }) => {
    skip((await versionOf(kit)) < 16)
    const { shop, app, asApp } = await existingShop(kit)
    await asApp('CREATE TABLE t (a INT)')
    await kit.asAdmin(`REVOKE ${app} FROM mintonce`)
    for (const [access, option] of [
      ['read', 'SET TRUE'],
      ['owner', 'ADMIN TRUE'],
    ] as const) {
      const user = await shop.add({ access })
      const result = (await shop.settle()).at(-1)
      expect(result).toMatchObject({ state: 'Failed', message: expect.stringContaining(option) })
      await kit.asAdmin(sqlIn(result?.message, 'GRANT'))
      expect(await shop.warnings()).toEqual([])
      expect(await may(await shop.enter(user), 'SELECT * FROM t')).toBe(true)
    }
  })
}

function testGrants(kit: Kit): void {
  const tablesIn = (schema: string) => `CREATE SCHEMA ${schema}; CREATE TABLE ${schema}."x""; --" (id SERIAL)`
  const usesOf = (schema: string) => [
    `SELECT * FROM ${schema}."x""; --"`,
    `INSERT INTO ${schema}."x""; --" DEFAULT VALUES`,
  ]

  test("the access levels cover existing and future objects of the database owner and the accounts' roles", async () => {
    const { shop, app, asApp } = await existingShop(kit)
    const other = `${app}2`
    await kit.asAdmin(`CREATE ROLE ${other}; GRANT CREATE, CONNECT ON DATABASE ${shop.sql} TO ${other}, mintonce;
      REVOKE ALL ON DATABASE ${shop.sql} FROM PUBLIC`)
    if ((await versionOf(kit)) >= 16)
      await kit.asAdmin(`GRANT ${other} TO mintonce WITH ADMIN TRUE, INHERIT FALSE`)
    await asApp(`${tablesIn('old')}; RESET ROLE; SET ROLE ${other}; ${tablesIn('"Old 2"')}`)
    const [read, write] = [await shop.add({ access: 'read' }), await shop.add({ access: 'write' })]
    await shop.add({ role: other })
    expect(await shop.warnings()).toEqual([])
    await asApp(`${tablesIn('later')}; RESET ROLE; SET ROLE ${other}; ${tablesIn('later2')}`)

    const all = ['old', '"Old 2"', 'later', 'later2'].flatMap(usesOf)
    expect(await allowedOf(await shop.enter(write), all)).toEqual(all)
    expect(await allowedOf(await shop.enter(read), all)).toEqual(
      all.filter((sql) => sql.startsWith('SELECT')),
    )
  })

  test('a revoked table stays hidden, and the status counts it within ten minutes, with its GRANT', async () => {
    const { shop, asApp } = await existingShop(kit)
    await asApp('CREATE TABLE salaries (a INT)')
    const user = await shop.add({ access: 'read' })
    await shop.apply()
    await shop.apply()
    await shop.asAdmin(`REVOKE ALL ON salaries FROM ${shop.name}_read`)
    expect(JSON.stringify(await shop.apply())).not.toContain('cannot read')

    shop.clock.now += RECHECK_INTERVAL_MS
    const warning = (await shop.apply())[0]?.warnings?.at(-1)
    expect(warning).toContain('cannot read 1 table')
    await shop.apply(shop.open())
    const reads = ['SELECT * FROM salaries']
    const session = await shop.enter(user)
    expect(await allowedOf(session, reads)).toEqual([])

    await shop.asAdmin(sqlIn(warning, 'GRANT'))
    expect(await allowedOf(session, reads)).toEqual(reads)
    expect(await shop.warnings()).toEqual([])
  })

  test.each(['SUPERUSER', 'IN ROLE postgres'])(
    'grants nothing from an owner that has %s',
    async (attributes) => {
      const listener = await startListener(kit)
      const shop = await createShop(kit, { ...(await superuserOf(kit)), ...listener.endpoint })
      const app = `${shop.name}_app`
      await kit.asAdmin(`CREATE ROLE ${app} ${attributes}`)
      await kit.asAdmin(`CREATE DATABASE ${shop.sql} OWNER ${app}`)
      const createView = (name: string) =>
        shop.asAdmin(`SET ROLE ${app}; CREATE VIEW ${name} AS SELECT * FROM pg_authid`)
      await createView('old')
      const user = await shop.add({ access: 'write' })
      await shop.apply()
      await createView('later')
      listener.writes.length = 0
      await shop.warnings()
      expect(listener.writes).toEqual([])
      const tries = ['old', 'later'].flatMap((view) => [
        `SELECT * FROM ${view}`,
        `UPDATE ${view} SET rolsuper = true WHERE false`,
      ])
      expect(await allowedOf(await shop.enter(user), tries)).toEqual([])
    },
  )

  test("an extension's tables are neither granted nor counted", async () => {
    const { shop, asApp } = await existingShop(kit)
    await asApp('CREATE TABLE settings (a INT)')
    await shop.asAdmin(`CREATE TABLE spatial (a INT);
      ALTER EXTENSION plpgsql ADD TABLE settings; ALTER EXTENSION plpgsql ADD TABLE spatial`)
    const { read } = await addLevels(shop)
    expect(await shop.warnings()).toEqual([])
    expect(await may(await shop.enter(read), 'SELECT * FROM settings')).toBe(false)
  })

  test('a recreated database gets its grants again', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const { owner, read } = await addLevels(shop)
    await shop.apply()
    await shop.drop()
    expect(await shop.warnings()).toEqual([expect.stringContaining('never creates it again')])
    await kit.asAdmin(`CREATE DATABASE ${shop.sql} OWNER ${shop.name}_owner`)
    await (await shop.enter(owner)).query('CREATE TABLE t (a INT)')
    await shop.apply()
    expect(await may(await shop.enter(read), 'SELECT * FROM t')).toBe(true)
  })
}

function testManual(kit: Kit): void {
  test('read has the limits that the manual lists', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const [owner, read] = [await shop.add({ access: 'owner' }), await shop.add({ access: 'read' })]
    await shop.apply()
    await (await shop.enter(owner)).query(`CREATE TABLE secured AS SELECT 1 AS a;
      ALTER TABLE secured ENABLE ROW LEVEL SECURITY; SELECT lo_create(4711);
      CREATE FUNCTION empty() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM secured';
      CREATE TABLE hidden (a INT) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF hidden DEFAULT;
      REVOKE ALL ON hidden FROM ${shop.name}_read`)
    const session = await shop.enter(read)
    expect(await session.query('SELECT * FROM secured')).toEqual([])
    const allowed = ['SELECT empty()', 'SELECT * FROM part']
    expect(await allowedOf(session, [...allowed, 'SELECT * FROM hidden', 'SELECT lo_get(4711)'])).toEqual(
      allowed,
    )

    const other = await existingShop(kit)
    await other.asApp('CREATE TABLE t (a INT)')
    await other.shop.add({ access: 'read' })
    await other.shop.apply()
    expect(await may(await shop.enter(read, other.shop.name), 'SELECT * FROM t')).toBe(false)
  })

  test('a least-privilege admin user can take over from a superuser', async () => {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    await (await shop.enter(owner)).query('CREATE TABLE t (a INT)')
    if ((await versionOf(kit)) >= 16) await kit.asAdmin(codeOf('#login-postgresql-upgrade'))

    const { username, password } = kit.server().endpoint
    const least = shop.open({ username, password })
    const read = await shop.add({ access: 'read' })
    // On 15, the login joins the database's owner, and so may connect.
    if ((await versionOf(kit)) >= 16)
      await kit.asAdmin(sqlIn((await shop.settle(least))[1]?.message, 'SET search_path'))
    await shop.apply(least)
    expect(await may(await shop.enter(read), 'SELECT * FROM t')).toBe(true)
  })
}

function testHostileUsers(kit: Kit): void {
  test('read and write cannot create code or tables, or assume a more privileged role', async () => {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), createDatabase: true })
    const levels = await addLevels(shop)
    await shop.apply()
    // PostgreSQL 14 opens that schema, and the next test has the warning.
    await shop.asAdmin('REVOKE CREATE ON SCHEMA public FROM PUBLIC')
    await shop.warnings()
    await (await shop.enter(levels.owner)).query(`CREATE TABLE t (a INT PRIMARY KEY);
      CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`)
    const tries = [
      'CREATE SCHEMA planted',
      'CREATE VIEW planted AS SELECT 1',
      "CREATE FUNCTION planted() RETURNS int LANGUAGE sql AS 'SELECT 1'",
      'CREATE TRIGGER planted BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()',
      `SET ROLE ${shop.name}_owner`,
      `COMMENT ON ROLE ${shop.name}_mintonce IS 'forged'`,
    ]
    for (const level of [levels.read, levels.write])
      expect(await allowedOf(await shop.enter(level), tries)).toEqual([])
  })

  test('warns while PUBLIC can create objects, and grants nothing on objects that a read-only user creates', async () => {
    const { shop } = await existingShop(kit)
    await shop.asAdmin('GRANT CREATE ON SCHEMA public TO PUBLIC')
    const { owner, read, write } = await addLevels(shop)
    const warning = (await shop.apply())[2]?.warnings?.[0]
    expect(warning).toContain('Every user may create objects')
    await (await shop.enter(read)).query('CREATE TABLE planted (a INT)')
    // No message advises giving that table to the owner, whose rights its rules would then have.
    expect(await shop.warnings()).toEqual([
      expect.stringContaining('the user owns or has a privilege on the table public.planted'),
    ])
    expect(await may(await shop.enter(write), 'SELECT * FROM planted')).toBe(false)

    await shop.asAdmin('DROP TABLE planted')
    await shop.asAdmin(sqlIn(warning, 'DO'))
    shop.generation++
    expect((await shop.apply()).flatMap((result) => result.warnings ?? [])).toEqual([])
    expect(await may(await shop.enter(owner), 'CREATE TABLE t (a INT)')).toBe(true)
  })
}

function testHostileOwner(kit: Kit): void {
  test("the owner's search_path and functions cannot run code as the admin user", async () => {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    const trap = (signature: string, type: string) =>
      `CREATE FUNCTION ${signature} RETURNS ${type} LANGUAGE plpgsql AS 'BEGIN RAISE ''trapped''; END'`
    await (await shop.enter(owner)).query(`CREATE TABLE t (a INT);
      ${trap('quote_ident(name)', 'text')}; ${trap('format(text, name, name)', 'text')};
      ${trap('starts_with(name, text)', 'boolean')}; CREATE VIEW pg_default_acl AS SELECT quote_ident(''::name);
      ALTER DATABASE ${shop.sql} SET search_path = public, pg_catalog;
      ALTER DATABASE ${shop.sql} SET standard_conforming_strings = off;
      ALTER DATABASE ${shop.sql} SET role = ${shop.name}_owner`)
    const read = await shop.add({ access: 'read' })
    expect(await shop.warnings()).toEqual([])
    expect(await allowedOf(await shop.enter(read), ['SELECT * FROM t', 'DELETE FROM t'])).toEqual([
      'SELECT * FROM t',
    ])
  })

  test.each([
    ['REVOKE CONNECT ON DATABASE % FROM mintonce, %_owner', 'GRANT CONNECT'],
    ['ALTER DATABASE % CONNECTION LIMIT 0', 'too many connections'],
  ])('after %s, the owner still loses its access level and is revoked', async (sql, cause) => {
    const shop = await createShop(kit, { createDatabase: true })
    const [user, other] = [await shop.add({ access: 'owner' }), await shop.add({ access: 'owner' })]
    await shop.apply()
    const session = await shop.enter(user)
    await session.query(sql.replaceAll('%', shop.name))

    user.spec = { access: 'read' }
    const { results } = await shop.reconcile()
    expect(results).toMatchObject([{ message: expect.stringContaining(cause) }, { state: 'Applied' }])
    expect(results[1]?.warnings).toContainEqual(expect.stringContaining(cause))
    const isOwner = ({ username }: Account) =>
      kit.asAdmin(`SELECT WHERE pg_has_role('${username}', '${shop.name}_owner', 'MEMBER')`)
    expect([await isOwner(user), await isOwner(other)]).toEqual([[], [{}]])

    user.revoke()
    await shop.apply()
    expect(await isAlive(session)).toBe(false)
  })

  test('a table that is dropped during the grants causes no warning', async () => {
    const { proxy, endpoint } = await startListener(kit)
    const shop = await createShop(kit, { ...endpoint, createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    const session = await shop.enter(owner)
    await session.query('CREATE TABLE passing (a INT); CREATE TABLE kept (a INT)')
    const read = await shop.add({ access: 'read' })
    const { edit } = proxy
    proxy.edit = (data) => {
      if (!data.includes('AS "isLockable"')) return data
      Object.assign(proxy, { edit, holdsFrom: proxy.messages + 1 })
      return data
    }
    const reconciling = shop.reconcile()
    await eventually('the tables have been listed', async () => proxy.isHolding())
    await session.query('DROP TABLE passing')
    proxy.release()
    expect(JSON.stringify((await reconciling).results)).not.toContain('passing')
    expect(await may(await shop.enter(read), 'SELECT a FROM kept')).toBe(true)
  })

  test('a migration that locks a table delays only the grants on that table', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    const session = await shop.enter(owner)
    await session.query('CREATE TABLE t (a INT); CREATE TABLE free (a INT)')
    await session.query('BEGIN; ALTER TABLE t ADD b INT')
    const read = await shop.add({ access: 'read' })
    expect((await shop.reconcile()).results).toMatchObject([
      { state: 'Applied' },
      { state: 'Pending', message: expect.stringContaining('Another transaction') },
    ])
    expect(await may(await shop.enter(read), 'SELECT a FROM free')).toBe(true)
    await session.query('COMMIT')
    await shop.apply()
    expect(await may(await shop.enter(read), 'SELECT b FROM t')).toBe(true)
  })
}
