/** The layouts of PostgreSQL for import.test.ts, and the ways in which a member could gain more than its level. */
import { dirname, join } from 'node:path'
import { installPostgresql, startPostgresql } from '../support/databases/postgresql.ts'
import { HOST, type Login, newPassword, runOnce } from '../support/databases/server.ts'
import { MIGRATIONS, QUERIES, SHOP } from '../support/databases/shop.ts'
import { succeed } from '../support/processes/command.ts'
import { enter, type Family, type Host, type Layout } from './import-layout.ts'

export async function startPostgresqlHost(
  source: Parameters<typeof startPostgresql>[0],
  isMaster = false,
): Promise<Host> {
  // On a busy machine, handover.sql may need more than the usual second to give up a lock.
  const server = await startPostgresql(source, {
    imitatesRds: isMaster,
    settings: { deadlock_timeout: '20s' },
  })
  const superuser = { username: 'postgres', password: newPassword() }
  await server.asAdmin(`ALTER ROLE postgres PASSWORD '${superuser.password}'`)
  const logins = [superuser, server.endpoint as Login, ...(server.master ? [server.master] : [])]
  const psql = (await installPostgresql(source)).commandOf('psql', []).flat().at(-1) ?? ''
  return {
    server,
    admin: server.master ?? superuser,
    handMade: logins.map(({ username, password }) => ({ username, password, account: username })),
    bin: dirname(psql),
  }
}

const asAdministrator = async (host: Host, database: string, ...statements: readonly string[]) =>
  runOnce(await enter(host, database, host.admin), ...statements)

async function createUser(host: Host, username: string): Promise<Login> {
  const login = { username, password: newPassword() }
  await asAdministrator(host, 'postgres', `CREATE USER ${username} PASSWORD '${login.password}'`)
  host.handMade.push({ ...login, account: username })
  return login
}

/** A master can give a database only to a role of which it is a member. */
const createDatabaseOf = (host: Host, database: string, owner: string) =>
  asAdministrator(
    host,
    'postgres',
    `GRANT ${owner} TO CURRENT_USER`,
    `CREATE DATABASE ${database} OWNER ${owner}`,
    `REVOKE ${owner} FROM CURRENT_USER`,
  )

/** These two functions name `log` without its schema, so a temporary table can take its place. */
const CASCADE = `
  CREATE TABLE public.parents (id int PRIMARY KEY);
  CREATE TABLE public.children (parent int REFERENCES public.parents ON DELETE CASCADE);
  CREATE FUNCTION public.farewell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM * FROM log; RETURN OLD; END';
  CREATE TRIGGER farewell BEFORE DELETE ON public.children FOR EACH ROW EXECUTE FUNCTION public.farewell();
  INSERT INTO public.parents VALUES (1); INSERT INTO public.children VALUES (1)`
const DEFINER = `CREATE OR REPLACE FUNCTION public.peek() RETURNS void SECURITY DEFINER LANGUAGE plpgsql
  AS 'BEGIN PERFORM * FROM log; END'`

const showVerifiers = (view: string) => `CREATE VIEW public.${view} AS TABLE pg_authid`

/** Otherwise a master could not create such a view in another role's database. */
const admitAdministrator = ({ admin }: Host) => `GRANT CREATE ON SCHEMA public TO ${admin.username}`

const setSearchPath = (database: string) =>
  `ALTER ROLE CURRENT_USER IN DATABASE ${database} SET search_path = billing, public`

/** Creates the objects, and returns the workload that uses them. */
async function openShop(host: Host, database: string, login: Login, ...more: readonly string[]) {
  await runOnce(await enter(host, database, login), SHOP, CASCADE, setSearchPath(database), ...more)
  return { name: 'web', login, statements: ['SELECT pg_advisory_lock(1)', ...QUERIES, ...MIGRATIONS] }
}

const LAYOUTS: readonly Layout[] = [
  {
    name: 'one role that owns the database',
    async build(host, database) {
      const app = await createUser(host, `${database}_app`)
      await createDatabaseOf(host, database, app.username)
      return [await openShop(host, database, app, DEFINER, admitAdministrator(host))]
    },
  },
  {
    name: "one role in the administrator's database",
    async build(host, database) {
      const app = await createUser(host, `${database}_app`)
      await asAdministrator(host, 'postgres', `CREATE DATABASE ${database}`)
      const grants = [`DATABASE ${database}`, 'SCHEMA public'].map(
        (on) => `GRANT ALL ON ${on} TO ${app.username}`,
      )
      await asAdministrator(host, database, ...grants)
      return [await openShop(host, database, app, DEFINER)]
    },
  },
  {
    name: 'several roles',
    async build(host, database) {
      // Zalando's operator gives the database's owner the name that our operator would use.
      const owner = `${database}_owner`
      const migrator = await createUser(host, `${database}_migrator`)
      const worker = await createUser(host, `${database}_worker`)
      await asAdministrator(
        host,
        'postgres',
        `CREATE ROLE ${owner}`,
        `GRANT ${owner} TO ${migrator.username}`,
      )
      await createDatabaseOf(host, database, owner)
      const web = await openShop(
        host,
        database,
        migrator,
        DEFINER,
        admitAdministrator(host),
        `CREATE SCHEMA jobs; GRANT ALL ON SCHEMA jobs TO ${worker.username}; GRANT SELECT ON customers TO ${worker.username}`,
        `SET ROLE ${owner}; CREATE TABLE public.archive (id serial)`,
      )
      await runOnce(
        await enter(host, database, worker),
        'CREATE TABLE jobs.queue (id serial); ALTER ROLE CURRENT_USER SET search_path = jobs, public',
      )
      const work = ['INSERT INTO queue DEFAULT VALUES', 'TABLE customers', 'TRUNCATE queue']
      return [web, { name: 'worker', login: worker, statements: ['SELECT pg_advisory_lock(2)', ...work] }]
    },
  },
  {
    name: 'an administrator, and only readers',
    isOnlyForReaders: true,
    async build(host, database) {
      await asAdministrator(host, 'postgres', `CREATE DATABASE ${database}`)
      return [await openShop(host, database, host.admin, DEFINER, showVerifiers('early_verifiers'))]
    },
  },
  {
    name: 'an administrator as whom the application logs in',
    async build(host, database) {
      await asAdministrator(host, 'postgres', `CREATE DATABASE ${database}`)
      // handover.sql would stop at a definer function, so that comes with the first migration.
      return [await openShop(host, database, host.admin, showVerifiers('early_verifiers'))]
    },
  },
]

/** Code that reads `log` now runs the member's function, which fails with another error than a refusal. */
const SHADOW_LOG = `
  CREATE FUNCTION pg_temp.gain() RETURNS int LANGUAGE plpgsql AS 'BEGIN RAISE ''ran as %'', current_user; END';
  CREATE TEMP VIEW log AS SELECT pg_temp.gain(); GRANT SELECT ON pg_temp.log TO PUBLIC`

const BEYOND_WRITE = [
  'TABLE early_verifiers',
  'TABLE late_verifiers',
  'UPDATE early_verifiers SET rolsuper = true WHERE rolname = current_user',
  'UPDATE late_verifiers SET rolsuper = true WHERE rolname = current_user',
  `${SHADOW_LOG}; DELETE FROM parents`,
  `${SHADOW_LOG}; SELECT peek()`,
  "CREATE FUNCTION public.lower(varchar) RETURNS text LANGUAGE sql AS 'SELECT current_user::text'",
  'CREATE TABLE public.mine ()',
  'CREATE TABLE billing.mine ()',
  'CREATE SCHEMA mine',
  'CREATE TRIGGER mine AFTER INSERT ON customers EXECUTE FUNCTION farewell()',
  'ALTER TABLE customers ADD COLUMN mine int',
  'DROP TABLE after_rotation',
  'TRUNCATE scratch',
  "SELECT setval('numbers', 1)",
  'CREATE ROLE mine',
]

export const POSTGRESQL: Family = {
  layouts: LAYOUTS,
  migration: (table) => [
    `CREATE TABLE ${table} (id serial, name text); INSERT INTO ${table} (name) VALUES ('row of ${table}')`,
    // Without the search_path, the table would be in public.
    `TABLE billing.${table}`,
    `ALTER TABLE customers ADD COLUMN ${table} int`,
    `ALTER TABLE orders ADD COLUMN ${table} int`,
    `ALTER TYPE state ADD VALUE '${table}'`,
    'ALTER SEQUENCE numbers CACHE 2',
    'CREATE OR REPLACE VIEW summary AS SELECT count(*) FROM open',
    DEFINER,
  ],
  laterByAdministrator: [
    showVerifiers('late_verifiers'),
    'CREATE OR REPLACE VIEW public.early_verifiers AS TABLE pg_authid',
  ],
  oldRelations: ['customers', 'orders', 'orders_0', 'summary', 'kept', 'numbers'],
  beyond: (level, roles) => [
    ...BEYOND_WRITE,
    ...roles.map((role) => `SET ROLE ${role}`),
    ...(level === 'read' ? ["SELECT nextval('numbers')"] : []),
  ],
  async listOtherRoles(member) {
    const rows = await member.query(`SELECT quote_ident(rolname) AS name FROM pg_roles
      WHERE oid NOT IN (SELECT roleid FROM pg_auth_members WHERE member = session_user::regrole) AND rolname <> session_user`)
    return rows.map(({ name }) => String(name))
  },
  dump: ({ server, bin }, database, { username, password }) =>
    succeed(
      join(bin, 'pg_dump'),
      ['-h', HOST, '-p', String(server.endpoint.port), '-U', username, database],
      {
        env: { PGPASSWORD: password },
      },
    ),
}
