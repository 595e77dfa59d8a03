/** handover.sql must neither give the new owner an admin's privileges, nor change what other roles can do. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { type Client, newPassword } from '../../support/databases/server.ts'
import { deployment, toEnv } from '../../support/in-memory/import-world.ts'
import { runImport } from './kit.ts'
import { type Setting, web } from './postgresql-setting.ts'

const FORCED = `CREATE TABLE secrets (tenant text); ALTER TABLE secrets ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
  CREATE POLICY only_a ON secrets USING (tenant = 'a')`

const FUNCTION = "CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'"

const importAsAdmin = ({ state }: Setting, database: string) =>
  runImport({ ...state, database, objects: web(state.admin, database) })

/** A session of a new user that is a member of the role. */
async function connectAs({ kit, enter }: Setting, role: string, database: string) {
  const user = { username: `member_of_${role}`, password: newPassword() }
  await kit.asAdmin(`CREATE USER ${user.username} PASSWORD '${user.password}' IN ROLE ${role}`)
  const client = await enter(database, user)
  await client.query(`SET ROLE ${role}`)
  return client
}

const hasRole = async (client: Client, name: string) =>
  (await client.query(`SELECT FROM pg_roles WHERE rolname = '${name}'`)).length > 0

export function testHandoverViews(setting: Setting) {
  const { createDatabase, handOver } = setting

  test('the new owner can read the views that stay with the admin user, but cannot write through them', async () => {
    const admin = await createDatabase(
      'stays',
      `${FORCED}; CREATE VIEW inner_view AS TABLE secrets; CREATE VIEW outer_view AS TABLE inner_view;
      CREATE TABLE plain (id int); CREATE VIEW moving AS TABLE plain`,
    )
    const imported = await importAsAdmin(setting, 'stays')
    const first = await handOver(imported)
    expect(first.stderr).toMatch(/can read, but not modify: public\.inner_view, public\.outer_view\n/)
    expect(first.stderr).not.toContain('WARNING')

    const owner = await connectAs(setting, 'stays_owner', 'stays')
    await owner.query('INSERT INTO moving VALUES (1)')
    for (const view of ['inner_view', 'outer_view']) {
      await owner.query(`TABLE ${view}`)
      await expect(owner.query(`INSERT INTO ${view} VALUES ('b')`)).rejects.toThrow('permission denied')
    }

    // Version 0.5.0 granted this.
    await admin.query('GRANT INSERT, UPDATE, DELETE ON inner_view TO stays_owner')
    await owner.query('DELETE FROM inner_view')
    const { stderr } = await handOver(imported)
    await admin.query(/^SET search_path.*\nREVOKE .*;$/m.exec(stderr)?.[0] ?? 'no statement')
    await expect(owner.query('DELETE FROM inner_view')).rejects.toThrow('permission denied')
  })
}

export function testHandoverChecks(setting: Setting) {
  const { kit, enter, createDatabase, handOver } = setting

  test.each([
    [
      'calls a function',
      'calls',
      `${FUNCTION}; CREATE MATERIALIZED VIEW report AS SELECT f(), rolname FROM pg_roles`,
    ],
    ['reads a table', 'reads', `${FORCED}; CREATE MATERIALIZED VIEW report AS TABLE secrets`],
    [
      'calls a function through another view',
      'nested',
      `${FUNCTION}; CREATE VIEW v AS SELECT f(), rolname FROM pg_roles; CREATE MATERIALIZED VIEW report AS TABLE v`,
    ],
    [
      'has an index on a function',
      'indexed',
      `${FUNCTION}; CREATE MATERIALIZED VIEW report AS SELECT rolname FROM pg_roles; CREATE INDEX report_f ON report (f())`,
    ],
  ])(
    'it stops before any change if a materialized view that stays %s that moves',
    async (_, database, sql) => {
      const admin = await createDatabase(database, `CREATE TABLE t (); ${sql}`)
      const imported = await importAsAdmin(setting, database)
      const { code, stderr } = await handOver(imported)
      expect(code).not.toBe(0)
      expect(stderr).toMatch(/could run code as an admin user through: public\.report\n/)
      expect(await hasRole(admin, `${database}_owner`)).toBe(false)

      await kit.asAdmin(`CREATE ROLE ${database}_reports`)
      const superuser = await enter(database, await setting.createSuperuser(database))
      await superuser.query(`ALTER MATERIALIZED VIEW report OWNER TO ${database}_reports`)
      expect((await handOver(imported)).code).toBe(0)
    },
  )

  test.each([
    ['statistics', 'CREATE STATISTICS s ON (f() + id) FROM theirs'],
    ['a_check', 'ALTER TABLE theirs ADD CHECK (f() > id)'],
    ['a_default', 'ALTER TABLE theirs ALTER id SET DEFAULT f()'],
    ['a_trigger', 'CREATE TRIGGER t BEFORE INSERT ON theirs EXECUTE FUNCTION on_insert()'],
    ['a_rule', 'CREATE RULE r AS ON INSERT TO theirs DO ALSO SELECT f()'],
    ['a_column', 'ALTER TABLE theirs ADD x amount'],
    ['an_array', 'ALTER TABLE theirs ADD x amount[]'],
    ['a_row_type', 'ALTER TABLE theirs ADD x t'],
    ['a_domain', 'CREATE DOMAIN own AS amount; ALTER TABLE theirs ADD x own'],
    ['a_domain_check', 'CREATE DOMAIN own AS int CHECK (VALUE > f()); ALTER TABLE theirs ADD x own'],
    ['a_composite', 'CREATE TYPE own AS (a amount); ALTER TABLE theirs ADD x own'],
    ['a_multirange', 'CREATE TYPE own AS RANGE (subtype = amount); ALTER TABLE theirs ADD x own_multirange'],
    ['a_child', 'ALTER TABLE t ADD id int; ALTER TABLE t INHERIT theirs'],
    ['a_partition_key', 'DROP TABLE theirs; CREATE TABLE theirs (id int) PARTITION BY LIST ((id + f()))'],
    [
      'a_policy',
      `CREATE ROLE manager CREATEROLE; CREATE POLICY p ON theirs USING (id = f());
      ALTER TABLE theirs OWNER TO manager, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`,
    ],
  ])("it stops if another admin user's table uses an object that moves in %s", async (name, sql) => {
    const database = `in_${name}`
    await createDatabase(
      database,
      `CREATE TABLE t (); CREATE SEQUENCE numbers; CREATE TYPE state AS ENUM ('open'); ${FUNCTION};
      CREATE DOMAIN amount AS int; CREATE TYPE span AS RANGE (subtype = int); CREATE COLLATION bytes FROM "C";
      CREATE TABLE parent (key int PRIMARY KEY, own amount); CREATE TABLE base ();
      CREATE FUNCTION on_insert() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`,
    )
    const imported = await importAsAdmin(setting, database)
    const superuser = await enter(database, await setting.createSuperuser(database))
    await superuser.query(`CREATE TABLE theirs (id int); ${sql};
      CREATE TABLE harmless (id int DEFAULT nextval('numbers'), s state DEFAULT 'open' CHECK (s = 'open'),
        states state[], during span, name text COLLATE bytes, key int REFERENCES parent) INHERITS (base)`)
    expect((await handOver(imported)).stderr).toContain('as an admin user through: public.theirs\n')

    await superuser.query('DROP TABLE theirs CASCADE')
    expect((await handOver(imported)).code).toBe(0)
  })

  test('a materialized view that reads only the catalog does not stop it', async () => {
    await createDatabase(
      'stats',
      'CREATE TABLE t (); CREATE MATERIALIZED VIEW report AS SELECT rolname FROM pg_roles',
    )
    expect((await handOver(await importAsAdmin(setting, 'stats'))).code).toBe(0)
  })
}

export function testHandoverSubscriptions(setting: Setting) {
  const { enter, createDatabase, handOver } = setting

  test('it stops before any change if a subscription would fire triggers as its owner', async () => {
    const admin = await createDatabase('subscribed', 'CREATE TABLE t ()')
    const superuser = await enter('subscribed', await setting.createSuperuser('subscribed'))
    const [{ version } = {}] = await admin.query(
      "SELECT current_setting('server_version_num')::int AS version",
    )
    const hasOption = Number(version) >= 160_000
    await superuser.query(`CREATE SUBSCRIPTION feed CONNECTION 'host=127.0.0.1 port=1' PUBLICATION p
      WITH (connect = false, slot_name = NONE${hasOption ? ', run_as_owner = true' : ''})`)
    const imported = await importAsAdmin(setting, 'subscribed')
    const { code, stderr } = await handOver(imported)
    expect(code).not.toBe(0)
    expect(stderr).toContain('as the owner of these subscriptions: feed\n')
    expect(await hasRole(admin, 'subscribed_owner')).toBe(false)

    await superuser.query(
      hasOption ? 'ALTER SUBSCRIPTION feed SET (run_as_owner = false)' : 'DROP SUBSCRIPTION feed',
    )
    expect((await handOver(imported)).code).toBe(0)
  })
}

export function testHandoverPrivileges(setting: Setting) {
  const { createDatabase, handOver } = setting

  test('other roles get the same default privileges from the new owner as from the admin user', async () => {
    await createDatabase(
      'defaults',
      `CREATE ROLE runtime; CREATE SCHEMA app; GRANT USAGE ON SCHEMA app TO runtime; CREATE TABLE app.t ();
      ALTER DEFAULT PRIVILEGES IN SCHEMA app GRANT SELECT, INSERT ON TABLES TO runtime;
      ALTER DEFAULT PRIVILEGES GRANT USAGE ON SEQUENCES TO runtime;
      ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC`,
    )
    expect((await handOver(await importAsAdmin(setting, 'defaults'))).code).toBe(0)

    const owner = await connectAs(setting, 'defaults_owner', 'defaults')
    await owner.query(`CREATE TABLE app.later (id serial); CREATE TABLE public.elsewhere ();
      CREATE FUNCTION app.f() RETURNS int LANGUAGE sql AS 'SELECT 1'`)
    const runtime = await connectAs(setting, 'runtime', 'defaults')
    await runtime.query('INSERT INTO app.later DEFAULT VALUES; TABLE app.later')
    for (const sql of ['DELETE FROM app.later', 'TABLE public.elsewhere', 'SELECT app.f()'])
      await expect(runtime.query(sql)).rejects.toThrow('permission denied')
  })

  test('the new owner can create only trusted extensions, and cannot alter existing ones', async () => {
    await createDatabase('powers', 'CREATE TABLE t (); CREATE EXTENSION citext')
    expect((await handOver(await importAsAdmin(setting, 'powers'))).code).toBe(0)
    const owner = await connectAs(setting, 'powers_owner', 'powers')
    await owner.query('CREATE EXTENSION hstore')
    for (const sql of ['CREATE EXTENSION dblink', 'CREATE ROLE other', 'CREATE DATABASE other'])
      await expect(owner.query(sql)).rejects.toThrow('permission denied')
    await expect(owner.query('ALTER EXTENSION citext UPDATE')).rejects.toThrow('must be owner')

    await setting.asSuperuser('powers', 'CREATE EXTENSION dblink')
    await owner.query('CREATE EXTENSION IF NOT EXISTS dblink')
  })

  const createLevels = (database: string) =>
    Object.entries({ read: 'read', notes: 'mintonce' })
      .map(([is, role]) => {
        const marker = JSON.stringify({ mintonce: { database, is } })
        return `CREATE ROLE ${database}_${role}; COMMENT ON ROLE ${database}_${role} IS '${marker}'`
      })
      .join('; ')

  test.each([
    [
      'under 0.4.0, which set no markers',
      'unmarked',
      `ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO unmarked_read;
      CREATE TABLE shown (); CREATE TABLE hidden (); CREATE TABLE fresh (); REVOKE ALL ON hidden FROM unmarked_read`,
    ],
    [
      'by revoking it from every grantee',
      'stripped',
      `CREATE TABLE shown (); CREATE TABLE hidden (); GRANT SELECT ON shown, hidden TO stripped_read;
      GRANT REFERENCES ON shown, hidden TO stripped_mintonce; REVOKE ALL ON hidden FROM stripped_read, stripped_mintonce;
      CREATE TABLE fresh ()`,
    ],
  ])('a table stays hidden from read if it was hidden %s', async (_, database, sql) => {
    await createDatabase(database, `${createLevels(database)}; ${sql}`)
    const imported = await importAsAdmin(setting, database)
    expect((await handOver(imported)).code).toBe(0)

    // The operator then sees the new owner as a source for the first time.
    const account = setting.kit.account({ access: 'read' }, setting.operatorFor(imported))
    const reader = await account.connect(await account.live(), { database })
    await reader.query('TABLE shown; TABLE fresh')
    await expect(reader.query('TABLE hidden')).rejects.toThrow('permission denied')
  })

  test('default privileges on types, as a rollback to 0.4.0 left them, hide no table from read', async () => {
    const sql = 'ALTER DEFAULT PRIVILEGES GRANT USAGE ON TYPES TO typed_read; CREATE TABLE fresh ()'
    const admin = await createDatabase('typed', `${createLevels('typed')}; ${sql}`)
    expect((await handOver(await importAsAdmin(setting, 'typed'))).code).toBe(0)
    expect(await admin.query("SELECT has_table_privilege('typed_read', 'fresh', 'SELECT') AS reads")).toEqual(
      [{ reads: true }],
    )
  })
}

export function testHandoverTarget(setting: Setting) {
  const { state, createDatabase, handOver } = setting
  const ownerOf = async (client: Client) =>
    (await client.query("SELECT tableowner FROM pg_tables WHERE tablename = 't'"))[0]?.tableowner

  test.each(['pod', 'laptop'])("PGSERVICE does not send the %s's psql to another database", async (where) => {
    const database = `from_${where}`
    const ours = await createDatabase(database, 'CREATE TABLE t ()')
    const other = await createDatabase(`${database}_other`, 'CREATE TABLE t ()')
    const { username, password } = state.admin
    const env = toEnv({ PGHOST: '127.0.0.1', PGUSER: username, PGPASSWORD: password, PGDATABASE: database })
    const imported =
      where === 'pod'
        ? await importAsAdmin(setting, database)
        : await runImport({
            ...state,
            database,
            flags: ['--host=127.0.0.1', `--port=${state.server.endpoint.port}`, '--tls-mode=verify-full'],
            objects: deployment(`shop/${where}`, { env }),
          })
    const serviceFile = join(imported.folder, 'pg_service.conf')
    await writeFile(serviceFile, `[mine]\ndbname=${database}_other\n`)

    expect((await handOver(imported, { PGSERVICE: 'mine', PGSERVICEFILE: serviceFile })).code).toBe(0)
    expect([await ownerOf(ours), await ownerOf(other)]).toEqual([`${database}_owner`, username])
  })

  test('it stops in a database that it was not written for', async () => {
    await createDatabase('meant', 'CREATE TABLE t ()')
    const other = await createDatabase('mistaken', 'CREATE TABLE t ()')
    const imported = await importAsAdmin(setting, 'meant')
    const steps = imported.steps.map((step) => ({
      ...step,
      lines: step.lines.map((line) => line.replace(' meant ', ' mistaken ')),
    }))
    const { code, stderr } = await handOver({ ...imported, steps })
    expect(code).not.toBe(0)
    expect(stderr).toContain('was not written for the database mistaken.')
    expect(await ownerOf(other)).toBe(state.admin.username)
  })

  test('it prints a name with a terminal escape as valid SQL without that character', async () => {
    const name = 'U&"a\\001b[2J\\005c\\202e"'
    const admin = await createDatabase(
      'escapes',
      `CREATE TABLE t (); CREATE VIEW ${name} AS SELECT rolname FROM pg_roles;
      CREATE FUNCTION ${name}() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 1'`,
    )
    const imported = await importAsAdmin(setting, 'escapes')
    const stopped = await handOver(imported)
    await admin.query(/^ALTER .*;$/m.exec(stopped.stderr)?.[0] ?? 'no statement')
    const finished = await handOver(imported)
    expect(finished).toMatchObject({ code: 0, stderr: expect.stringContaining(`: public.${name}\n`) })
    expect(`${stopped.stderr}${finished.stderr}`.replaceAll('\n', '')).not.toMatch(/\p{C}/u)
  })
}
