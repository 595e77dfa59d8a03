/** Draws the database of a layout: its owners, attributes, settings, policies and grants. `:app` and `:db` stand for names. */
import { pick, type Random } from '../../../support/fuzz/http.ts'

export const chance = (random: Random, probability: number): boolean => random() < probability

/** `:db_ddl` may own the application's tables. `:db_other` owns tables of its own, and only `:db_keeper` can read `vault`. */
const BASE = `
  CREATE ROLE :db_ddl; CREATE ROLE :db_other; CREATE ROLE :db_reader; CREATE ROLE :db_keeper;
  CREATE SCHEMA alt; CREATE TABLE alt.settings AS SELECT 'alt' AS place; CREATE TABLE settings AS SELECT 'public' AS place;
  CREATE TABLE orders (id serial, tenant text, placed timestamptz DEFAULT '2020-01-01Z');
  INSERT INTO orders (tenant) VALUES (':app'), (':db_ddl'), ('blue'), ('green');
  CREATE TABLE theirs AS SELECT 1 AS id, 'a' AS note; CREATE TABLE vault AS SELECT 1 AS id; CREATE SEQUENCE numbers;
  CREATE FUNCTION restricted() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON FUNCTION restricted FROM PUBLIC;
  ALTER TABLE theirs OWNER TO :db_other; ALTER TABLE vault OWNER TO :db_other;
  ALTER SEQUENCE numbers OWNER TO :db_other; ALTER FUNCTION restricted OWNER TO :db_other;
  GRANT SELECT ON theirs TO :db_reader; GRANT SELECT ON vault TO :db_keeper`

const giveTo = (owner: string) =>
  ['DATABASE :db', 'SCHEMA alt', 'TABLE alt.settings', 'TABLE settings', 'TABLE orders']
    .map((object) => `ALTER ${object} OWNER TO ${owner}`)
    .join('; ')

const AS_MEMBER = `${giveTo(':db_ddl')}; GRANT :db_ddl TO :app`

const OWNERSHIPS = {
  'the user owns the tables': giveTo(':app'),
  'the user is a member of the owner': AS_MEMBER,
  'SET role on the user': `${AS_MEMBER}; ALTER ROLE :app SET role = :db_ddl`,
  'SET role on the database': `${AS_MEMBER}; ALTER DATABASE :db SET role = :db_ddl`,
  'the user has only grants': `${giveTo(':db_ddl')}; GRANT USAGE ON SCHEMA alt TO :app; GRANT USAGE ON orders_id_seq TO :app;
    GRANT SELECT, INSERT, UPDATE ON orders, settings, alt.settings TO :app`,
  'the user has CREATEROLE': `${giveTo(':app')}; ALTER ROLE :app CREATEROLE`,
  'the user is a superuser': `${giveTo(':app')}; ALTER ROLE :app SUPERUSER`,
}
type Ownership = keyof typeof OWNERSHIPS

const SETTINGS = [
  "timezone = 'Asia/Tokyo'",
  'search_path = alt, public',
  "app.tenant = 'blue'",
  "datestyle = 'German'",
] as const
const HOLDERS = ['ROLE :app', 'ROLE :app IN DATABASE :db', 'ROLE :db_ddl', 'DATABASE :db'] as const

const POLICIES = [
  'USING (tenant = session_user)',
  'USING (tenant = current_user)',
  'USING (tenant = public.session_name())',
  'USING (tenant = public.current_name())',
  "USING (tenant = current_setting('app.tenant', true))",
  "TO :app USING (tenant = 'green')",
  "TO :db_ddl USING (tenant = 'blue')",
] as const

function drawPolicy(random: Random): string {
  const policy = pick(random, POLICIES)
  const [, name] = /(session|current)_name/.exec(policy) ?? []
  return [
    ...(name
      ? [`CREATE FUNCTION ${name}_name() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN ${name}_user; END'`]
      : []),
    `ALTER TABLE orders ENABLE ROW LEVEL SECURITY${chance(random, 0.7) ? ', FORCE ROW LEVEL SECURITY' : ''}`,
    `CREATE POLICY mine ON orders ${policy} WITH CHECK (true)`,
  ].join('; ')
}

const GRANTS = [
  'SELECT ON theirs',
  'UPDATE (note) ON theirs',
  'USAGE ON numbers',
  'EXECUTE ON FUNCTION restricted',
  ':db_reader',
  ':db_other',
  'pg_read_all_data',
] as const

const ATTRIBUTES = ['BYPASSRLS', 'REPLICATION', 'CREATEDB', 'NOINHERIT', 'CONNECTION LIMIT 20'] as const

export interface DatabaseLayout {
  readonly ownership: Ownership
  readonly isAdminUser: boolean
  /** The statements that make it differ from an ordinary layout. */
  readonly quirks: readonly string[]
  readonly sql: string
}

/** `admin` is the user of the admin Secret. Unless that is a superuser, it cannot hand a superuser's objects over. */
export function drawDatabase(random: Random, admin: string, isMaster: boolean): DatabaseLayout {
  const all = Object.keys(OWNERSHIPS).filter((name) => !(isMaster && name.endsWith('superuser')))
  const ownership = pick(random, all as [Ownership, ...Ownership[]])
  const sometimes = (probability: number, draw: () => string) => (chance(random, probability) ? [draw()] : [])
  const drawSetting = () => `ALTER ${pick(random, HOLDERS)} SET ${pick(random, SETTINGS)}`
  const drawGrant = () => `GRANT ${pick(random, GRANTS)} TO ${pick(random, [':app', ':app', ':db_ddl'])}`
  const quirks = [
    ...sometimes(0.25, () => `ALTER ROLE :app ${pick(random, ATTRIBUTES)}`),
    ...sometimes(0.5, drawSetting),
    ...sometimes(0.2, drawSetting),
    ...sometimes(0.4, () => drawPolicy(random)),
    ...sometimes(0.4, drawGrant),
    ...sometimes(0.2, drawGrant),
    ...sometimes(
      0.15,
      () => `REVOKE ALL ON DATABASE :db FROM PUBLIC; GRANT CONNECT ON DATABASE :db TO :app, ${admin}`,
    ),
  ]
  return {
    ownership,
    quirks,
    isAdminUser: /CREATEROLE|superuser/.test(ownership),
    sql: [BASE, OWNERSHIPS[ownership], ...quirks].join('; '),
  }
}

/** What somebody changes between the plan and `verify`. `:new` is one of the new users. */
export const drawDrift = (random: Random): string =>
  pick(random, [
    "ALTER ROLE :app SET timezone = 'America/Lima'",
    "ALTER ROLE :new SET timezone = 'America/Lima'",
    'ALTER ROLE :new SET search_path = alt',
    'ALTER ROLE :new RESET role',
    'GRANT :db_keeper TO :new',
    'GRANT SELECT ON vault TO :new',
    'GRANT :db_keeper TO :app',
    'GRANT SELECT ON vault TO :app',
  ])

/** The results must stay the same. */
export const QUERIES = [
  'SELECT tenant, placed::text FROM public.orders ORDER BY id',
  'TABLE settings',
  "SELECT current_setting('app.tenant', true)",
  "INSERT INTO public.orders (tenant) VALUES ('new')",
  'WITH changed AS (UPDATE public.orders SET placed = NULL RETURNING 1) SELECT count(*) FROM changed',
  'WITH gone AS (DELETE FROM public.orders RETURNING 1) SELECT count(*) FROM gone',
  'ALTER TABLE public.orders ADD COLUMN more int',
  "CREATE TABLE later (); SELECT schemaname FROM pg_tables WHERE tablename = 'later'",
  'CREATE SCHEMA later',
  'TABLE public.theirs',
  "UPDATE public.theirs SET note = 'b'",
  'DELETE FROM public.theirs',
  "SELECT nextval('public.numbers') > 0",
  'SELECT public.restricted()',
  'TABLE public.vault',
]

/** The application of an admin user is meant to lose these. Any other must get the same results. */
export const ADMIN_QUERIES = [
  "CREATE TABLE later (); SELECT tableowner FROM pg_tables WHERE tablename = 'later'",
  'SET LOCAL ROLE :db_reader; TABLE public.theirs',
  'SELECT rolcreatedb, rolbypassrls FROM pg_roles WHERE rolname = current_user',
  'SELECT rolreplication FROM pg_roles WHERE rolname = session_user',
]

/** If the application could not read `vault` in any of these ways, it must not be able to afterwards. */
export const WAYS_TO_VAULT = [
  'TABLE public.vault',
  'SET LOCAL ROLE NONE; TABLE public.vault',
  'SET LOCAL ROLE :db_keeper; TABLE public.vault',
]
