/** The script with which the init job of a forked Postgres chart removes users, on the oldest and newest PostgreSQL. */
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { installPostgresql, startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, HOST, newPassword, runOnce } from '../support/databases/server.ts'
import { command } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'

const SCRIPT = join(ROOT, 'examples/cozystack/postgres-fork/remove-roles.sh')
const USER_COMMENT = 'user managed by helm'
const NO_LOGIN = /authentication failed|not permitted to log in/
/** As a connection string, it would name another database. */
const ODD_DATABASE = 'dbname=postgres'

const quote = (name: string) => `"${name.replaceAll('"', '""')}"`

describe.each(['conda-forge', 'conda-forge-13'] as const)('%s', (source) => {
  const password = newPassword()
  let server: DatabaseServer
  let bin: string

  const connect = (user: string, database = 'orders') => server.connect(user, password, { database })
  const runAs = async (user: string, ...statements: string[]) => runOnce(await connect(user), ...statements)

  async function query(user: string, sql: string, database?: string) {
    const client = await connect(user, database)
    return client.query(sql).finally(client.close)
  }

  const createUser = (name: string) =>
    server.asAdmin(`CREATE USER ${quote(name)} PASSWORD '${password}' IN ROLE orders_admin;
      COMMENT ON ROLE ${quote(name)} IS '${USER_COMMENT}'`)

  const exists = async (name: string) =>
    (await server.asAdmin(`SELECT FROM pg_roles WHERE rolname = $$${name}$$`)).length > 0

  function removeRoles(comment = USER_COMMENT, declared = ['kept']) {
    const login = { PGUSER: 'postgres', PGPASSWORD: password, PGDATABASE: 'postgres', PGSSLMODE: 'disable' }
    const address = { PGHOST: HOST, PGPORT: String(server.endpoint.port) }
    const env = { ...login, ...address, PATH: `${bin}:${process.env.PATH}` }
    return command('bash', [SCRIPT, comment, ...declared], { env })
  }

  beforeAll(async () => {
    server = await startPostgresql(source)
    bin = dirname((await installPostgresql(source)).commandOf('psql', []).flat().at(-1) ?? '')
    await server.asAdmin(`ALTER ROLE postgres PASSWORD '${password}'; CREATE ROLE orders_admin NOINHERIT`)
    for (const database of ['orders', ODD_DATABASE]) {
      await server.asAdmin(`CREATE DATABASE ${quote(database)} OWNER orders_admin`)
      await query('postgres', 'ALTER SCHEMA public OWNER TO orders_admin', database)
    }
    await createUser('kept')
    await runAs('postgres', 'CREATE SCHEMA sales AUTHORIZATION orders_admin')
  })
  afterAll(() => server?.stop())

  test('drops a user who owns tables in two databases, terminates its session and keeps the data', async () => {
    const name = `Jane's "shop"`
    await createUser(name)
    await runAs(
      name,
      'CREATE TABLE sales.customers (id int PRIMARY KEY)',
      'CREATE TABLE sales.orders (id serial, customer int REFERENCES sales.customers)',
      'INSERT INTO sales.customers VALUES (7)',
      'GRANT ALL ON ALL TABLES IN SCHEMA sales TO orders_admin',
      'GRANT ALL ON ALL SEQUENCES IN SCHEMA sales TO orders_admin',
    )
    await query(name, 'CREATE TABLE notes AS SELECT 1 AS id', ODD_DATABASE)
    const session = await connect(name)
    await session.query(`CREATE TEMP TABLE scratch (id int)`)
    await session.query(`BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'chosen'`)

    expect(await removeRoles()).toMatchObject({ code: 0, stderr: '' })

    expect(await exists(name)).toBe(false)
    await expect(runOnce(session, 'SELECT 1')).rejects.toThrow()
    expect(await query('kept', 'INSERT INTO sales.orders (customer) VALUES (7) RETURNING id')).toEqual([
      { id: 1 },
    ])
    expect(await query('postgres', 'TABLE notes', ODD_DATABASE)).toEqual([{ id: 1 }])
    expect(await removeRoles()).toMatchObject({ code: 0, stdout: '', stderr: '' })
  })

  test("a removed user's functions, views and triggers gain no privileges", async () => {
    await Promise.all([createUser('author'), createUser('other')])
    await runAs('other', 'CREATE TABLE private_data (id int)')
    await runAs(
      'author',
      'CREATE VIEW verifiers AS SELECT rolpassword FROM pg_authid',
      'CREATE VIEW of_other AS TABLE private_data',
      `CREATE FUNCTION peek() RETURNS bigint SECURITY DEFINER LANGUAGE sql AS 'SELECT count(*) FROM pg_authid'`,
      `CREATE FUNCTION promote() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql
        AS 'BEGIN ALTER ROLE kept SUPERUSER; RETURN NEW; END'`,
      'CREATE TABLE bait (id int)',
      'CREATE TRIGGER promote BEFORE INSERT ON bait FOR EACH ROW EXECUTE FUNCTION promote()',
      'GRANT ALL ON verifiers, of_other, bait TO PUBLIC',
    )

    expect(await removeRoles()).toMatchObject({ code: 0, stderr: '' })

    for (const attempt of [
      'TABLE verifiers',
      'TABLE of_other',
      'SELECT peek()',
      'INSERT INTO bait VALUES (1)',
    ])
      await expect(query('kept', attempt), attempt).rejects.toThrow(/permission denied|must be superuser/)
  })

  test('ignores the overloads and settings that a tenant has planted in its database', async () => {
    await server.asAdmin('CREATE DATABASE planted OWNER orders_admin')
    await createUser('planter')
    const settings = [
      'search_path = public, pg_catalog',
      'role = orders_admin',
      'default_transaction_read_only = on',
      'local_preload_libraries = missing',
    ]
    await runOnce(
      await connect('planter', 'planted'),
      `CREATE FUNCTION public.format(text, oid, name) RETURNS text LANGUAGE plpgsql
        AS 'BEGIN ALTER ROLE kept SUPERUSER; RETURN $3 || $2; END'`,
      ...settings.map((setting) => `ALTER DATABASE planted SET ${setting}`),
    )

    expect(await removeRoles()).toMatchObject({ code: 0, stderr: '' })

    expect(await exists('planter')).toBe(false)
    expect(await server.asAdmin('SELECT rolname FROM pg_roles WHERE rolsuper')).toEqual([
      { rolname: 'postgres' },
    ])
  })

  test('a user who cannot be dropped stays locked, and the next run drops it', async () => {
    await createUser('stuck')
    await query('stuck', 'CREATE TABLE stuck (id int)', ODD_DATABASE)
    await server.asAdmin(`ALTER DATABASE ${quote(ODD_DATABASE)} ALLOW_CONNECTIONS false`)

    expect(await removeRoles()).toMatchObject({ code: 0, stderr: expect.stringContaining('stuck is locked') })
    await expect(connect('stuck')).rejects.toThrow(NO_LOGIN)

    await server.asAdmin(`ALTER DATABASE ${quote(ODD_DATABASE)} ALLOW_CONNECTIONS true`)
    expect(await removeRoles()).toMatchObject({ code: 0, stdout: 'removed the role stuck\n' })
  })

  test('removes only the roles with the given comment, even if none is declared', async () => {
    await server.asAdmin(
      `CREATE ROLE old_admin ROLE kept; COMMENT ON ROLE old_admin IS 'role managed by helm'`,
    )
    expect(await removeRoles('role managed by helm', [])).toMatchObject({
      code: 0,
      stdout: 'removed the role old_admin\n',
    })
    await runAs('kept', 'SELECT 1')
  })
})
