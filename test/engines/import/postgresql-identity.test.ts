/** Layouts in which a new user would not be the same as the old one. Each must migrate correctly, or stop with the cause. */
import { describe, expect, test } from 'vitest'
import { QUERY_CANCELLATION } from '../../../cli/import/output/explanations.ts'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { type Client, type Login, newPassword } from '../../support/databases/server.ts'
import { deployment, toEnv } from '../../support/in-memory/import-world.ts'
import { HOST } from './kit.ts'
import { observe } from './postgresql-application.ts'
import { createScenario, ORDERS, USE_ORDERS } from './postgresql-scenario.ts'
import { SERVERS_OF_RUN, type Setting, setUp, web } from './postgresql-setting.ts'

interface Case {
  readonly title: string
  readonly database: string
  readonly sql: string
  readonly queries?: readonly string[]
  /** Why the application keeps its user. Without one, it must get two new users. */
  readonly reason?: string
  /** The topic of the finding that `verify` reports after `--strategy new`. */
  readonly topic?: string
  /** The usual CI run leaves it out. */
  readonly isOnlyInFull?: boolean
}

/** A role that cannot log in owns the table, and the user is its member. */
const OF_ROLE = `${ORDERS}; CREATE ROLE :db_ddl ROLE :app; ALTER TABLE orders OWNER TO :db_ddl; GRANT ALL ON SCHEMA public TO :db_ddl`
const CREATE_TABLE =
  "CREATE TABLE later (); SELECT schemaname, tableowner FROM pg_tables WHERE tablename = 'later'"
const policy = (condition: string) =>
  `ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY mine ON orders USING (${condition}) WITH CHECK (true)`

const CASES: readonly Case[] = [
  {
    title: 'a schema with the name of the user',
    database: 'ownschema',
    isOnlyInFull: true,
    sql: `CREATE SCHEMA AUTHORIZATION :app; ${ORDERS}`,
    queries: [CREATE_TABLE],
  },
  {
    title: 'BYPASSRLS',
    database: 'bypass',
    sql: `${ORDERS}; ${policy('false')}; ALTER ROLE :app BYPASSRLS`,
    reason: 'has BYPASSRLS, REPLICATION or a predefined role',
  },
  {
    title: 'REPLICATION',
    database: 'replicates',
    sql: `${ORDERS}; ALTER ROLE :app REPLICATION`,
    queries: ["SELECT pg_drop_replication_slot(slot_name) FROM pg_create_physical_replication_slot('slot')"],
    reason: 'has BYPASSRLS, REPLICATION or a predefined role',
  },
  {
    title: 'SET role on the user',
    database: 'userrole',
    sql: `${OF_ROLE}; ALTER ROLE :app SET role = :db_ddl; ALTER DATABASE :db OWNER TO :db_ddl;
      GRANT ALL ON SCHEMA public TO :app; GRANT ALL ON orders TO :app`,
    queries: [CREATE_TABLE],
  },
  {
    title: 'SET role on the database',
    database: 'dbrole',
    sql: `${OF_ROLE}; ALTER DATABASE :db OWNER TO :db_ddl; ALTER DATABASE :db SET role = :db_ddl`,
    queries: [CREATE_TABLE],
  },
  {
    title: 'a time zone',
    database: 'zone',
    sql: `${ORDERS}; ALTER ROLE :app SET timezone = 'Asia/Tokyo'`,
  },
  {
    title: 'a time zone, and SET role to a role without one',
    database: 'rolezone',
    isOnlyInFull: true,
    sql: `${OF_ROLE}; ALTER ROLE :app SET role = :db_ddl; ALTER ROLE :app SET timezone = 'Asia/Tokyo';
      ALTER DATABASE :db OWNER TO :db_ddl`,
    reason: 'the setting timezone is',
    topic: 'settings',
  },
  {
    title: 'a session_user policy',
    database: 'sessionuser',
    sql: `${ORDERS}; ${policy('tenant = session_user')}`,
    reason: 'the policy mine on public.orders depends on session_user',
    topic: 'identity',
  },
  {
    title: 'a current_user policy',
    database: 'currentuser',
    isOnlyInFull: true,
    sql: `${ORDERS}; ${policy('tenant = current_user')}`,
  },
  {
    title: 'CONNECT only for the old user',
    database: 'connects',
    sql: `${ORDERS}; ALTER DATABASE :db OWNER TO postgres; REVOKE CONNECT ON DATABASE :db FROM PUBLIC;
      GRANT CONNECT ON DATABASE :db TO :app, :admin`,
  },
  {
    title: 'CONNECT only for the old user, which acts as another role',
    database: 'roleconnects',
    sql: `${OF_ROLE}; ALTER ROLE :app SET role = :db_ddl; ALTER DATABASE :db OWNER TO postgres;
      REVOKE CONNECT ON DATABASE :db FROM PUBLIC; GRANT CONNECT ON DATABASE :db TO :app, :admin`,
    reason: 'may connect to the database roleconnects',
    topic: 'login',
  },
]

const CASES_OF_RUN = CASES.filter(({ isOnlyInFull }) => !(isOnlyInFull && IS_USUAL_RUN))

function testCases(setting: Setting) {
  const create = (database: string, sql: string) =>
    createScenario(setting, { database, sql: sql.replace(':admin', setting.state.admin.username) })

  test.each(CASES_OF_RUN)('migrates a user with $title', async ({ database, sql, queries = [], reason }) => {
    const scenario = await create(database, sql)
    const migration = await scenario.start()
    expect(migration.text).toContain(reason ?? 'rotate with zero downtime')
    expect(migration.strategies).toEqual([reason ? 'keep' : 'alternate'])
    await migration.expectUnharmed([...USE_ORDERS, ...queries])
    expect(await scenario.acceptsOldPassword()).toBe(false)
  })

  test.each(CASES_OF_RUN.filter(({ topic }) => topic))(
    'verify fails after --strategy new for a user with $title',
    async ({ database, sql, reason = '', topic = '' }) => {
      const migration = await (await create(`${database}2`, sql)).start(['--strategy=new'])
      await migration.createUsers()
      await migration.expectFinding(topic, reason.replace(database, ':db'))
    },
  )

  test('migrates a user with a custom setting, and never prints its value', async () => {
    const sql = `${ORDERS}; ${policy("current_setting('app.key', true) = 'the-tenant-key'")};
      ALTER ROLE :app SET app.key = 'the-tenant-key'`
    const migration = await (await create('custom', sql)).start()
    // Only a superuser can copy such a setting to a new user.
    expect(migration.strategies).toEqual([setting.state.server.master ? 'keep' : 'alternate'])
    expect(migration.text).not.toContain('the-tenant-key')
    await migration.expectUnharmed(USE_ORDERS)
  })
}

function testAdminUsers(setting: Setting) {
  const { kit, state } = setting

  test('two cloud-console users stop the import, and migrate to their own schemas once they are ordinary', async () => {
    const second = { username: 'billing', password: newPassword() }
    const scenario = await createScenario(setting, {
      database: 'console',
      sql: `CREATE ROLE cloudsqlsuperuser CREATEROLE CREATEDB ROLE :app; ALTER DATABASE :db OWNER TO cloudsqlsuperuser;
        CREATE USER billing PASSWORD '${second.password}' IN ROLE cloudsqlsuperuser;
        CREATE SCHEMA AUTHORIZATION billing CREATE TABLE invoices (id int); CREATE SCHEMA AUTHORIZATION :app; ${ORDERS}`,
      workloads: (user) => [...web(user, 'console'), ...web(second, 'console', 'billing')],
    })
    const stopped = await scenario.start()
    expect(stopped).toMatchObject({ code: 1, files: {} })
    expect(stopped.text).toContain("a handover would let each application change the other's tables")

    await scenario.run('REVOKE cloudsqlsuperuser FROM :app, billing')
    const migration = await scenario.start()
    await migration.expectUnharmed(USE_ORDERS)
    const [own, foreign] = ['INSERT INTO invoices VALUES (1)', 'DELETE FROM console_app.orders'] as const
    expect(migration.credentials('billing').username).toMatch(/^billing.*-b$/)
    expect(await observe(state.server, migration.credentials('billing'), [own, foreign])).toEqual({
      [own]: [],
      [foreign]: 'error 42501',
    })
    expect(Object.values(await migration.runQueries(['TABLE billing.invoices']))).toEqual(['error 42501'])
  })

  test('a second cloud-console user is not handed over to the owner that the first one got', async () => {
    const marker = '{"mintonce":{"database":"second","is":"owner"}}'
    const scenario = await createScenario(setting, {
      database: 'second',
      sql: `ALTER ROLE :app CREATEROLE; ${ORDERS}; CREATE ROLE second_owner; COMMENT ON ROLE second_owner IS '${marker}';
        CREATE SCHEMA first AUTHORIZATION second_owner CREATE TABLE invoices ()`,
    })
    const { code, text } = await scenario.start()
    expect(code).toBe(1)
    expect(text).toContain('"second_owner" already owns the objects of another admin user')
  })

  test('an exporter and a replication user stay as they are', async () => {
    const [exporter, follower] = ['exporter', 'follower'].map((username) => ({
      username,
      password: newPassword(),
    })) as [Login, Login]
    await kit.asAdmin(`CREATE USER exporter PASSWORD '${exporter.password}' IN ROLE pg_monitor;
      CREATE USER follower REPLICATION PASSWORD '${follower.password}'`)
    const scenario = await createScenario(setting, {
      database: 'watched',
      sql: ORDERS,
      workloads: (user) =>
        [user, exporter, follower].flatMap((each) =>
          web(each, 'watched', each === user ? 'watched' : each.username),
        ),
    })
    const migration = await scenario.start()
    expect(migration.text).toContain('shop/deployment/exporter: exporter is a monitoring user.')
    expect(migration.text).toContain('shop/deployment/follower: follower is a replication user.')
    await migration.expectUnharmed(USE_ORDERS)
    for (const user of [exporter, follower]) {
      expect(migration.credentials(user.username)).toMatchObject(user)
      expect(await observe(state.server, migration.credentials(user.username), [])).toEqual({})
    }
  })
}

function testConnections(setting: Setting) {
  const { kit, state, addHbaRules } = setting

  test('a URI with no database keeps its user, and --strategy new stops with the cause', async () => {
    const scenario = await createScenario(setting, {
      database: 'implicit',
      username: 'implicit',
      sql: ORDERS,
      workloads: ({ username, password }) =>
        deployment('shop/implicit', {
          env: toEnv({ DATABASE_URL: `postgres://${username}:${password}@${HOST}` }),
        }),
    })
    const cause = 'shop/deployment/implicit names no database'
    expect(await scenario.start(['--strategy=new'])).toMatchObject({
      code: 1,
      text: expect.stringContaining(cause),
    })
    const migration = await scenario.start()
    expect(migration).toMatchObject({ strategies: ['keep'], text: expect.stringContaining(cause) })
    await migration.expectUnharmed(USE_ORDERS)
  })

  test('pg_hba.conf that admits the old user by name keeps that user, or stops at verify', async () => {
    const scenario = await createScenario(setting, { database: 'byname', sql: ORDERS })
    await addHbaRules(
      `host byname byname_app,${state.admin.username} all scram-sha-256\nhost byname all all reject`,
    )
    const migration = await scenario.start()
    if (state.server.master) {
      // Only a superuser can read the rules, so it takes a login to notice them.
      await migration.createUsers()
      await migration.expectFinding('login', 'byname-a cannot log in to the database byname')
    } else {
      expect(migration.text).toContain('pg_hba.conf rejects byname-a from 10.244.0.7, but accepts byname_app')
      await migration.expectUnharmed(USE_ORDERS)
    }
  })

  test.skipIf(setting.isMaster)(
    "verify resolves pg_hba.conf for the pods' addresses, not for the tunnel",
    async () => {
      const migration = await (await createScenario(setting, { database: 'pods', sql: ORDERS })).start()
      await migration.createUsers()
      await addHbaRules(
        'host pods pods_app,pods-a 10.244.0.0/16 scram-sha-256\nhost pods all 10.244.0.0/16 reject',
      )
      await migration.expectFinding('login', 'pg_hba.conf rejects pods-b from 10.244.0.7')
    },
  )

  test('the printed limitation on cancelling queries is true', async () => {
    const migration = await (await createScenario(setting, { database: 'cancels', sql: ORDERS })).start()
    expect(migration.text).toContain(QUERY_CANCELLATION)
    await migration.expectUnharmed(USE_ORDERS)
    const open = () => setting.enter('cancels', migration.credentials())
    const [first, second] = [await open(), await open()]
    const pidOf = async (client: Client) => (await client.query('SELECT pg_backend_pid() AS pid'))[0]?.pid
    const signal = async (name: string, pid: unknown) =>
      (await first.query(`SELECT ${name}(${pid}) AS sent`))[0]?.sent
    const [ofSameUser, functions] = [await pidOf(second), ['pg_cancel_backend', 'pg_terminate_backend']]
    for (const name of functions)
      await expect(signal(name, ofSameUser)).rejects.toMatchObject({ code: '42501' })

    // During a rotation, both users have sessions.
    const otherUser = migration.credentials().username === 'cancels-a' ? 'cancels-b' : 'cancels-a'
    const other = { username: otherUser, password: newPassword() }
    await kit.asAdmin(`ALTER ROLE "${otherUser}" LOGIN PASSWORD '${other.password}' VALID UNTIL 'infinity'`)
    const ofOtherUser = await pidOf(await setting.enter('cancels', other))
    await first.query('SET ROLE NONE')
    for (const name of functions) {
      await expect(signal(name, ofOtherUser)).rejects.toMatchObject({ code: '42501' })
      expect(await signal(name, ofSameUser)).toBe(true)
    }
  })

  test('printed SQL names the right role and schema if their names have a newline', async () => {
    const [role, schema] = ['"line\none"', '"line\ntwo"']
    const scenario = await createScenario(setting, {
      database: 'newline',
      sql: `CREATE ROLE ${role} ROLE :app; CREATE ROLE "line one"; CREATE SCHEMA ${schema} AUTHORIZATION ${role};
        SET search_path = ${schema}; ${ORDERS}; ALTER TABLE orders OWNER TO ${role}; ALTER DATABASE :db OWNER TO ${role};
        ALTER ROLE :app SET role = ${role}; ALTER ROLE :app SET search_path = ${schema}`,
    })
    const stopped = await scenario.start()
    expect(stopped).toMatchObject({ code: 1, files: {} })
    await scenario.run(/ALTER ROLE .* RENAME TO new_name/.exec(stopped.stderr)?.[0] ?? 'no statement')
    await scenario.run('ALTER ROLE :app SET role = new_name')

    const migration = await scenario.start()
    expect(migration.stdout).toContain('ALTER ROLE "new_name" IN DATABASE "newline" SET search_path')
    expect(migration.strategies).toEqual(['alternate'])
    await migration.expectUnharmed(USE_ORDERS)
  })
}

describe.each(SERVERS_OF_RUN)('$name', (server) => {
  const setting = setUp(server)
  testCases(setting)
  testAdminUsers(setting)
  testConnections(setting)
})
