/** Differences that arise after the plan, or that a handover causes. `verify` must report each of them. */
import { describe, expect, test } from 'vitest'
import { MIGRATIONS, QUERIES, SHOP } from '../../support/databases/shop.ts'
import { startContainer } from './kubelet.ts'
import { startMigration } from './migration.ts'
import { parseUrl } from './postgresql-application.ts'
import { createScenario, ORDERS } from './postgresql-scenario.ts'
import { SERVERS_OF_RUN, type Setting, setUp, web } from './postgresql-setting.ts'

interface Change {
  readonly sql: string
  readonly undo: string
  readonly topic: string
  readonly difference: string
}

const granted = (what: string, grantee: string, difference: string): Change => ({
  sql: `GRANT ${what} TO ${grantee}`,
  undo: `REVOKE ${what} FROM ${grantee}`,
  topic: 'privileges',
  difference,
})

/** Neither the application nor the new owner may use these. */
const OF_OTHERS = `CREATE ROLE :db_other; CREATE TABLE theirs (id int, note text); CREATE SEQUENCE numbers;
  CREATE FUNCTION secret() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON FUNCTION secret FROM PUBLIC;
  ALTER TABLE theirs OWNER TO :db_other; ALTER SEQUENCE numbers OWNER TO :db_other; ALTER FUNCTION secret OWNER TO :db_other`

const OF_ORDINARY_USER: readonly Change[] = [
  granted(':db_other', '":db-a"', 'only :db-a is a member of :db_other'),
  granted(':db_other', '":db-b"', 'only :db-b is a member of :db_other'),
  granted('SELECT ON theirs', '":db-a"', 'only :db-a has its own privileges on the table public.theirs'),
  {
    sql: 'ALTER ROLE ":db-b" BYPASSRLS',
    undo: 'ALTER ROLE ":db-b" NOBYPASSRLS',
    topic: 'privileges',
    difference: 'only :db-b has the attribute BYPASSRLS',
  },
  {
    sql: 'ALTER ROLE ":db-b" SET timezone = \'Asia/Tokyo\'',
    undo: 'ALTER ROLE ":db-b" RESET timezone',
    topic: 'settings',
    difference: 'the setting timezone is "Asia/Tokyo" for :db-b',
  },
  {
    sql: "ALTER ROLE :app SET app.tenant = 'a'",
    undo: 'ALTER ROLE :app RESET app.tenant',
    topic: 'settings',
    difference: 'the setting app.tenant differs between :app and :db-a',
  },
  {
    sql: "ALTER ROLE :app IN DATABASE my_app SET timezone = 'Asia/Tokyo'",
    undo: 'ALTER ROLE :app IN DATABASE my_app RESET timezone',
    topic: 'settings',
    difference: 'and "Asia/Tokyo" for :app',
  },
  {
    sql: "CREATE VIEW mine AS SELECT FROM orders WHERE tenant = current_setting('session_authorization')",
    undo: 'DROP VIEW mine',
    topic: 'identity',
    difference: 'public.mine depends on session_user',
  },
]

const OF_ADMIN_USER: readonly Change[] = [
  granted('DELETE ON theirs', ':app', ':db-a lacks DELETE on the table public.theirs'),
  granted('UPDATE (note) ON theirs', ':app', ':db-a lacks UPDATE on the column public.theirs.note'),
  granted('USAGE ON numbers', ':app', ':db-a lacks USAGE on the sequence public.numbers'),
  granted('EXECUTE ON FUNCTION secret', ':app', ':db-a lacks EXECUTE on the function public.secret()'),
  {
    sql: 'ALTER DEFAULT PRIVILEGES FOR ROLE :app GRANT SELECT ON TABLES TO :db_other',
    undo: 'ALTER DEFAULT PRIVILEGES FOR ROLE :app REVOKE SELECT ON TABLES FROM :db_other',
    topic: 'privileges',
    difference: 'only :app grants SELECT on its new tables to :db_other',
  },
  {
    sql: 'CREATE ROLE :db_wider IN ROLE :db_owner, :db_other ROLE ":db-a"; ALTER ROLE ":db-a" SET role = :db_wider',
    undo: 'ALTER ROLE ":db-a" SET role = :db_owner; DROP ROLE :db_wider',
    topic: 'privileges',
    difference: ':db-a gains',
  },
  {
    sql: "CREATE FUNCTION me() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN current_user; END'",
    undo: 'DROP FUNCTION me',
    topic: 'identity',
    difference: 'the function public.me() depends on current_user',
  },
]

function testLaterChanges(setting: Setting) {
  // The changes share one import, because that takes most of the time.
  test.each([
    ['an ordinary user', 'later', 'SELECT', OF_ORDINARY_USER],
    ['an admin user', 'handed', 'ALTER ROLE :app CREATEROLE', OF_ADMIN_USER],
  ])(
    'verify reports each difference from %s that arises after the plan',
    async (_, database, sql, changes) => {
      const scenario = await createScenario(setting, { database, sql: `${ORDERS}; ${OF_OTHERS}; ${sql}` })
      const migration = await scenario.start()
      await migration.createUsers()
      for (const { sql, undo, topic, difference } of changes) {
        await scenario.run(sql)
        await migration.expectFinding(topic, difference)
        await scenario.run(undo)
      }
      expect((await migration.command('verify')).code).toBe(0)
    },
  )

  test('finish changes nothing while the credentials differ, and proceeds with --accept', async () => {
    const scenario = await createScenario(setting, { database: 'waived', sql: ORDERS })
    const migration = await scenario.start()
    expect(await migration.follow(migration.steps.slice(0, -1))).toBeUndefined()
    await scenario.run("ALTER ROLE :app SET timezone = 'Asia/Tokyo'")
    expect((await migration.command('finish', '--accept=privileges:shop/waived-login')).code).toBe(1)
    expect(migration.cluster.writes).toEqual([])
    expect(await scenario.acceptsOldPassword()).toBe(true)

    expect((await migration.command('finish', '--accept=settings:shop/waived-login')).code).toBe(0)
    expect(await scenario.acceptsOldPassword()).toBe(false)
  })

  test('verify compares an additional database that no workload names', async () => {
    const scenario = await createScenario(setting, {
      database: 'first',
      sql: `${ORDERS}; ALTER ROLE :app CREATEROLE`,
      flags: ['--additional-databases=first_reports'],
    })
    await setting.kit.asAdmin('CREATE DATABASE first_reports OWNER first_app')
    await scenario.run(`${ORDERS}; ${OF_OTHERS}`, 'first_reports')
    const migration = await scenario.start()
    await migration.createUsers()
    expect((await migration.command('verify')).code).toBe(0)
    await scenario.run('GRANT SELECT ON theirs TO :app', 'first_reports')
    await migration.expectFinding('privileges', ':db-a lacks SELECT on the table public.theirs')
  })
}

function testHandovers(setting: Setting) {
  const FORCED = `${ORDERS}; ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
    CREATE POLICY others ON orders USING (tenant = 'other')`

  test('verify reports an updatable view that a handover leaves behind', async () => {
    const sql = `${FORCED}; CREATE VIEW recent AS TABLE orders; ALTER VIEW recent OWNER TO :app; ALTER ROLE :app CREATEROLE`
    const migration = await (await createScenario(setting, { database: 'behind', sql })).start()
    await migration.createUsers()
    await migration.expectFinding(
      'privileges',
      ':db-a lacks UPDATE, INSERT, DELETE and ownership on the view public.recent',
    )
  })

  test('verify reports forced row-level security that the admin user bypasses', async () => {
    const sql = `${FORCED}; ALTER ROLE :app CREATEROLE BYPASSRLS`
    const migration = await (await createScenario(setting, { database: 'forced', sql })).start()
    await migration.createUsers()
    await migration.expectFinding(
      'row-security',
      'only :db-a is subject to row-level security on public.orders',
    )
  })

  test("the AccountSet's own admin user migrates without --accept, and verify reports what it loses", async () => {
    const { state, createDatabase, handOver, kit } = setting
    const old = await createDatabase(
      'shop',
      `${SHOP}; ALTER ROLE CURRENT_USER IN DATABASE shop SET search_path = billing, public`,
    )
    await old.query('CREATE DATABASE a_neighbor')
    const migration = await startMigration({
      ...{ kit, admin: state.admin, database: 'shop' },
      objects: web(state.admin, 'shop'),
      runScript: handOver,
    })
    expect(await migration.follow()).toBeUndefined()
    const { text } = await migration.command('verify')
    expect(text).toMatch(/powers of an admin user: it lacks (SUPERUSER, BYPASSRLS, )?CREATEDB/)
    expect(text).toContain("which read the catalog or an extension's table: public.roles;")
    expect(text).toContain('it loses its privileges in other databases: a_neighbor')

    const { DATABASE_URL } = startContainer(migration.cluster, 'shop/deployment/shop').variables
    const next = await setting.enter('shop', parseUrl(DATABASE_URL))
    expect(await next.query('SELECT current_user')).toEqual([{ current_user: 'shop_owner' }])
    for (const sql of [...QUERIES, ...MIGRATIONS]) await next.query(sql)
  })
}

describe.each(SERVERS_OF_RUN)('$name', (server) => {
  const setting = setUp(server)
  testLaterChanges(setting)
  testHandovers(setting)
})
