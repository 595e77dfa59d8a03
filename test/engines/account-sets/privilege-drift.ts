/** Changes of privileges and settings on PostgreSQL that the operator must respect or report. */
import { writeFile } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import type { Repair } from '../../../controllers/databases/database.ts'
import { visible } from '../../../src/core/text.ts'
import { addLevels, allowedOf, createShop, may, type Shop, superuserOf } from './access-kit.ts'
import { existingShop, versionOf } from './access-postgresql.ts'
import type { Kit } from './kit.ts'
import { followAllAdvice, paste, warningWith } from './printed-sql.ts'

export function testPrivilegeDrift(kit: Kit): void {
  testHiddenTables(kit)
  testRoleRepairs(kit)
  testExcess(kit)
  testFailedGrants(kit)
  testSettings(kit)
  testOwnerRole(kit)
}

const ourRolesOf = ({ name }: Shop): string => `${name}_read, ${name}_write, ${name}_mintonce`

function testHiddenTables(kit: Kit): void {
  test.each(['an ordinary role', 'an admin'])(
    'a table of %s stays hidden after a REVOKE from every grantee',
    async (owner) => {
      const isAdmin = owner === 'an admin'
      const { shop, app } = await existingShop(kit, {
        ...(await superuserOf(kit)),
        ...(isAdmin && { owners: ['postgres'] }),
      })
      const asOwner = (sql: string) => shop.asAdmin(`SET ROLE ${isAdmin ? 'postgres' : app}; ${sql}`)
      // Before the first grants, an explicit ACL hides nothing.
      await asOwner(
        'CREATE SCHEMA hr; CREATE TABLE hr.salaries (a INT); REVOKE ALL ON hr.salaries FROM PUBLIC',
      )
      const [read, write] = [await shop.add({ access: 'read' }), await shop.add({ access: 'write' })]
      await shop.apply()
      const session = await shop.enter(read)
      expect(await may(session, 'TABLE hr.salaries')).toBe(true)

      await asOwner(`REVOKE ALL ON hr.salaries FROM ${ourRolesOf(shop)}`)
      await shop.apply(shop.open())
      expect(await may(session, 'TABLE hr.salaries')).toBe(false)
      await shop.asAdmin(
        `CREATE TABLE hr.restored (a INT); ALTER TABLE hr.restored OWNER TO ${isAdmin ? 'postgres' : app}`,
      )
      const advice = await warningWith(shop, '_read" cannot read 1 table')
      expect(await allowedOf(session, ['TABLE hr.salaries', 'TABLE hr.restored'])).toEqual([
        'TABLE hr.restored',
      ])

      await paste(kit, shop.name, advice)
      await shop.warnings()
      expect(await may(session, 'TABLE hr.salaries')).toBe(true)
      expect(await may(await shop.enter(write), 'TABLE hr.salaries')).toBe(false)

      await asOwner(`REVOKE ALL ON SCHEMA hr FROM ${ourRolesOf(shop)}`)
      await shop.warnings()
      expect(await may(session, 'TABLE hr.salaries')).toBe(false)
    },
  )

  test('an owner that is listed later gets all its tables granted, even one that is busy at first', async () => {
    const adminUser = await superuserOf(kit)
    const { shop, app } = await existingShop(kit, adminUser)
    const read = await shop.add({ access: 'read' })
    await shop.apply()
    await shop.asAdmin(
      `CREATE ROLE ${app}2; CREATE TABLE jobs (a INT); ALTER TABLE jobs OWNER TO ${app}2; GRANT SELECT ON jobs TO ${app}`,
    )
    const migration = await kit.connect(adminUser.username, adminUser.password, { database: shop.name })
    await migration.query('BEGIN; LOCK jobs')
    await shop.apply(shop.open({ owners: [app, `${app}2`] }))
    await migration.query('COMMIT')
    await shop.apply(shop.open({ owners: [app, `${app}2`] }))
    expect(await may(await shop.enter(read), 'TABLE jobs')).toBe(true)
  })

  test('the status warns when a read-only user drops the default privileges of its access level', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const { owner, read } = await addLevels(shop)
    await shop.apply()
    const session = await shop.enter(read)
    await session.query(`DROP OWNED BY ${shop.name}_read`)
    await warningWith(shop, 'Somebody removed the default privileges')
    await (await shop.enter(owner)).query('CREATE TABLE later (a INT)')
    expect(await may(session, 'TABLE later')).toBe(true)
  })
}

function testRoleRepairs(kit: Kit): void {
  test("each repair of the operator's roles is reported, and their first grants are not", async () => {
    const shop = await createShop(kit, await superuserOf(kit))
    await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
    await addLevels(shop)
    async function repairsAfter(sql: string): Promise<readonly string[]> {
      await shop.asAdmin(sql.replaceAll('%', shop.name))
      const repairs: string[] = []
      const onRepair = ({ username, change }: Repair) =>
        void repairs.push(`${username.replace(shop.name, '%')} ${change}`)
      shop.generation++
      await shop.reconcile(shop.operator, {
        observer: {
          baselines: new Map(),
          trustsStatus: false,
          onServer() {},
          isSpecCurrent: async () => true,
          onRepair,
        },
      })
      return repairs.filter((repair) => repair.startsWith('%'))
    }
    expect(await repairsAfter('SELECT')).toEqual([])
    expect(await repairsAfter('DROP OWNED BY %_read')).toEqual(['%_read Privileges'])
    expect(await repairsAfter('REVOKE ALL ON SCHEMA public FROM %_owner')).toEqual(['%_owner Privileges'])
    expect(await repairsAfter('DROP OWNED BY %_write; DROP ROLE %_write')).toEqual(['%_write Dropped'])
    expect(await repairsAfter('SELECT')).toEqual([])
  })
}

function testExcess(kit: Kit): void {
  test.each([
    ['INSERT ON t', 'INSERT INTO t VALUES (1)'],
    ['UPDATE (a) ON t', 'UPDATE t SET a = 1'],
    ['UPDATE ON SEQUENCE s', "SELECT setval('s', 7)"],
    ['CREATE ON SCHEMA public', 'CREATE TABLE planted (); DROP TABLE planted'],
  ])('the status reports that read has %s, and prints the REVOKE', async (privilege, use) => {
    const shop = await createShop(kit, { createDatabase: true })
    const { owner, read } = await addLevels(shop)
    await shop.apply()
    await (await shop.enter(owner)).query(
      `CREATE TABLE t (a INT); CREATE SEQUENCE s; GRANT ${privilege} TO ${shop.name}_read`,
    )
    const session = await shop.enter(read)
    expect(await may(session, use)).toBe(true)
    await paste(kit, shop.name, await warningWith(shop, 'than access: read includes'))
    expect(await allowedOf(session, [use, 'TABLE t', 'TABLE s'])).toEqual(['TABLE t', 'TABLE s'])
    expect(await shop.warnings()).toEqual([])
  })

  test.each([
    ['ALTER ROLE USER BYPASSRLS CREATEDB', 'BYPASSRLS, CREATEDB'],
    ['ALTER DATABASE SHOP CONNECTION LIMIT 0', 'only superusers can connect'],
    ['REVOKE ALL ON "two\nlines" FROM SHOP_read', 'cannot read 1 table'],
  ])('the status reports %j, and its SQL undoes that', async (sql, text) => {
    const { shop, asApp } = await existingShop(kit, await superuserOf(kit))
    await asApp('CREATE TABLE "two\nlines" ()')
    const read = await shop.add({ access: 'read' })
    await shop.apply()
    await shop.asAdmin(sql.replace('USER', read.sql).replace('SHOP', shop.name))
    await paste(kit, shop.name, visible(await warningWith(shop, text)))
    expect(await shop.warnings()).toEqual([])
  })

  test('the status warns of a predefined role behind a group in memberOf', async () => {
    const { shop, app } = await existingShop(kit, await superuserOf(kit))
    await kit.asAdmin(`CREATE ROLE ${app}_group IN ROLE pg_read_all_data`)
    await shop.add({ access: 'read', memberOf: [`${app}_group`] })
    await warningWith(shop, 'is a member of pg_read_all_data')
  })

  test('the status reports excess default privileges, roles, attributes and grants to PUBLIC', async () => {
    const { shop, app, asApp } = await existingShop(kit, await superuserOf(kit))
    const read = await shop.add({ access: 'read' })
    await shop.apply()
    await asApp(`CREATE TABLE open (a INT); GRANT DELETE ON open TO PUBLIC;
      ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT INSERT ON TABLES TO ${shop.name}_read`)
    await kit.asAdmin(`GRANT ${app} TO ${shop.name}_read; ALTER ROLE ${shop.name}_read BYPASSRLS`)
    await warningWith(shop, 'INSERT on the future tables')
    expect(await followAllAdvice(kit, shop)).toEqual([
      expect.stringContaining('because PUBLIC has them on 1 table'),
    ])
    await asApp('CREATE TABLE later (a INT)')
    const tries = ['TABLE later', 'INSERT INTO later VALUES (1)', `SET ROLE ${app}`]
    expect(await allowedOf(await shop.enter(read), tries)).toEqual(['TABLE later'])
  })
}

const createTables = (count: number, more = ''): string =>
  `DO $$ BEGIN FOR i IN 1..${count} LOOP EXECUTE format('CREATE TABLE t%1$s (id SERIAL); ${more}', i); END LOOP; END $$`

function testFailedGrants(kit: Kit): void {
  test('read gets the tables on which their owner has revoked its own privileges', async () => {
    const { shop, asApp } = await existingShop(kit)
    await asApp(
      `${createTables(30, 'REVOKE ALL ON t%1$s, t%1$s_id_seq FROM CURRENT_USER')}; CREATE TABLE last (a INT)`,
    )
    const read = await shop.add({ access: 'read' })
    await shop.apply()
    const reads = ['TABLE t1', 'TABLE t30', 'TABLE t30_id_seq', 'TABLE last']
    expect(await allowedOf(await shop.enter(read), reads)).toEqual(reads)
    expect(await shop.warnings()).toEqual([])
  })

  test("a grant that the server rejects is reported with the server's message, and is tried again", async () => {
    const { shop, asApp } = await existingShop(kit)
    await asApp(`${createTables(2)}; REVOKE ALL ON t1 FROM PUBLIC`)
    await shop.asAdmin(`CREATE FUNCTION forbid() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
        IF current_query() ~ 'public.t1[ ,]' THEN RAISE 'frozen for an audit'; END IF; END $$;
      CREATE EVENT TRIGGER forbid ON ddl_command_start WHEN TAG IN ('GRANT') EXECUTE FUNCTION forbid()`)
    const read = await shop.add({ access: 'read' })
    expect(await warningWith(shop, 'could not grant privileges on public.t1')).toContain(
      'frozen for an audit',
    )
    expect((await shop.apply())[0]?.missingRights).toContain('public.t1')

    await shop.asAdmin('DROP EVENT TRIGGER forbid')
    expect(await shop.warnings()).toEqual([])
    expect(await may(await shop.enter(read), 'TABLE t1')).toBe(true)
  })
}

function testSettings(kit: Kit): void {
  test.each([
    "local_preload_libraries = 'missing'",
    'idle_session_timeout = 1',
    "statement_timeout = '50ms'",
  ])("a read-only user's %s on its access level role does not lock out later members", async (setting) => {
    const shop = await createShop(kit, { createDatabase: true })
    const first = await shop.add({ access: 'read' })
    await shop.apply()
    await (await shop.enter(first)).query(
      `SET ROLE ${shop.name}_read; ALTER ROLE ${shop.name}_read SET ${setting}`,
    )
    const later = await shop.add({ access: 'read' })
    await shop.apply()
    expect(
      await kit.asAdmin(`SELECT FROM pg_db_role_setting WHERE setrole = '"${later.username}"'::regrole`),
    ).toEqual([])
    expect(await may(await shop.enter(later), 'SELECT 1')).toBe(true)
    await paste(kit, 'postgres', await warningWith(shop, 'can block a login'))
    expect(await shop.warnings()).toEqual([])
  })

  test.each([
    ['DATABASE % SET default_transaction_read_only = on', 'minted again'],
    ['ROLE %_owner SET default_transaction_read_only = on', 'minted again'],
    ['DATABASE % SET search_path = planted', 'revoked'],
    ['ROLE %_owner SET statement_timeout = 1', 'revoked'],
  ])("a leaked owner's ALTER %s is reported when the user is %s", async (sql, state) => {
    const shop = await createShop(kit, { createDatabase: true })
    await shop.reconcile()
    await kit.asAdmin(`ALTER DATABASE ${shop.sql} SET timezone = 'UTC'`)
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    // The first password is set before the level is ready.
    const session = await owner.connect(await owner.live(), { database: shop.name })
    await session.query(`ALTER ${sql.replace('%', shop.name)}`)
    owner.revoke()
    if (state === 'minted again') await owner.mint()

    const warning = await warningWith(shop, 'outlast its revoked password')
    expect(warning).not.toMatch(/timezone/i)
    await paste(kit, 'postgres', warning)
    expect(await shop.warnings()).toEqual([])
  })

  /** Revokes an owner after the database's search_path has changed. The PostGIS extensions run the same statement. */
  async function revokeAfterPathChange(before: string, after: string) {
    const shop = await createShop(kit, { createDatabase: true })
    await shop.reconcile()
    const setPath = (path: string) => kit.asAdmin(`ALTER DATABASE ${shop.sql} SET search_path = ${path}`)
    await setPath(before)
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    await owner.live()
    await setPath(after)
    owner.revoke()
    return { shop, owner }
  }

  test.each([
    ['DEFAULT', '"$user", public, topology'],
    ['shop, public', 'shop, public, topology, tiger'],
  ])('PostGIS extending the search_path from %s to %s causes no warning', async (before, after) => {
    const { shop } = await revokeAfterPathChange(before, after)
    expect(await shop.warnings()).toEqual([])
  })

  test("the fix for a planted search_path keeps PostGIS's schema", async () => {
    const { shop, owner } = await revokeAfterPathChange('DEFAULT', 'planted, public, topology')
    await paste(kit, 'postgres', await warningWith(shop, 'outlast its revoked password'))
    expect(await shop.warnings()).toEqual([])
    const session = await owner.connect(await owner.live(), { database: shop.name })
    expect(await session.query('SHOW search_path')).toEqual([{ search_path: '"$user", public, topology' }])
  })
}

function testOwnerRole(kit: Kit): void {
  test('the status reports that an owner role which was dropped and created again cannot even read', async () => {
    const shop = await createShop(kit, await superuserOf(kit))
    await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    await (await shop.enter(owner)).query('CREATE TABLE orders (a INT)')
    const role = `${shop.name}_owner`
    await shop.asAdmin(`REASSIGN OWNED BY ${role} TO postgres; DROP OWNED BY ${role}; DROP ROLE ${role}`)
    await shop.settle(shop.open())
    await warningWith(shop, 'cannot even read 1 table')
    expect(await may(await shop.enter(owner), 'TABLE orders')).toBe(false)
  })

  test('an owner in rds_iam gets a warning, and is never suggested to the admin user', async () => {
    await imitateIam(kit)
    const { shop, app } = await existingShop(kit, await superuserOf(kit))
    await kit.asAdmin(`REVOKE ${app} FROM mintonce; GRANT rds_iam TO ${app}`)
    const owner = await shop.add({ access: 'owner' })
    await warningWith(shop, `"${app}" is a member of rds_iam`)
    await expect(shop.enter(owner)).rejects.toThrow('pg_hba.conf rejects')

    if ((await versionOf(kit)) < 16) return
    const other = await existingShop(kit)
    await kit.asAdmin(`REVOKE ${other.app} FROM mintonce; GRANT rds_iam TO ${other.app}`)
    await other.shop.add({ access: 'owner' })
    await other.shop.add({ access: 'read' })
    for (const { state, message } of await other.shop.settle()) {
      expect([state, message]).toEqual(['Failed', expect.stringContaining('is a member of rds_iam')])
      expect(message).not.toContain('GRANT')
    }
  })
}

/** RDS sends the members of `rds_iam` to its own authentication method, which rejects passwords. The operator uses TLS. */
async function imitateIam({ asAdmin }: Kit): Promise<void> {
  const [file] = await asAdmin(
    "SELECT current_setting('hba_file') AS path, pg_read_file(current_setting('hba_file')) AS rules",
  )
  async function load(rules: string): Promise<void> {
    await writeFile(String(file?.path), rules)
    await asAdmin('SELECT pg_reload_conf()')
  }
  await asAdmin('CREATE ROLE rds_iam')
  await load(`host all +rds_iam 127.0.0.1/32 reject\n${file?.rules}`)
  onTestFinished(() => load(String(file?.rules)))
}
