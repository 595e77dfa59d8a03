/** A database with 10,000 tables and 10,000 sequences gets its levels, on a server with default settings. */
import { expect, onTestFinished, test } from 'vitest'
import { createManyTables, DEFAULT_SETTINGS } from '../support/databases/many-tables.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { Client } from '../support/databases/server.ts'
import { sized } from '../support/soak.ts'
import { addLevels, allowedOf, createShop, startListener } from './account-sets/access-kit.ts'
import { createKit } from './account-sets/kit.ts'
import { createCompany, NOTHING } from './bypasses/company.ts'

const TABLES = 10_000
const LIMIT_MS = 15 * 60_000

/** Runs one statement after another, until the returned function is called. That resolves to the errors. */
function keepBusy(client: Client, statementFor: (round: number) => string) {
  let isStopped = false
  const errors: string[] = []
  const running = (async () => {
    for (let round = 0; !isStopped; round++)
      await client
        .query(`${statementFor(round)}; SELECT pg_sleep(0.05)`)
        .catch((error) => errors.push(String(error)))
  })()
  return async () => {
    isStopped = true
    await running
    return errors
  }
}

/** Spread over all tables, so that the sessions meet the operator's batches. */
const tableFor = (round: number) => `t${1 + ((round * 997) % TABLES)}`
/** Far more locks than a session can take without the shared lock table. */
const LOCK_MANY = `LOCK ${Array.from({ length: 200 }, (_, index) => `t${index + 1}`)} IN SHARE MODE`

const COUNT_USABLE = `
  SELECT count(*) FILTER (WHERE has_table_privilege('shop_read', oid, 'SELECT'))::int AS read,
    count(*) FILTER (WHERE has_table_privilege('shop_write', oid, 'SELECT'))::int AS write
  FROM pg_class WHERE relnamespace = 'public'::regnamespace`

const SERVERS = [
  [15, 'debian'],
  [18, 'conda-forge'],
] as const

test.for(sized({ usual: SERVERS.slice(0, 1), soak: [...SERVERS] }))(
  'grants on many tables on PostgreSQL %s without causing errors in other sessions',
  { timeout: LIMIT_MS },
  async ([version, source], { annotate }) => {
    const server = await startPostgresql(source, { settings: DEFAULT_SETTINGS })
    onTestFinished(server.stop)
    const kit = createKit('postgresql', () => server)
    const { username, password } = await createManyTables(server, 'shop', TABLES)
    await createManyTables(server, 'other', 200)
    if (version >= 16) await kit.asAdmin('GRANT app TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET TRUE')

    const enter = (database: string) => kit.connect(username, password, { database })
    const sessions = [
      keepBusy(await enter('shop'), (round) => `INSERT INTO ${tableFor(round)} DEFAULT VALUES; TABLE t1`),
      keepBusy(await enter('shop'), (round) => `TRUNCATE ${tableFor(round + 5000)} RESTART IDENTITY`),
      keepBusy(await enter('other'), () => LOCK_MANY),
    ]
    const shop = await createShop(kit, { database: 'shop', owners: ['app'] })
    const { write, read } = await addLevels(shop)
    const started = performance.now()
    await shop.apply()
    const granted = performance.now()
    expect((await Promise.all(sessions.map((stop) => stop()))).flat()).toEqual([])

    const lookStarted = performance.now()
    expect(await shop.warnings()).toEqual([expect.stringContaining('"app" also owns the database')])
    await annotate(
      `the grants took ${Math.round(granted - started)} ms, and an idle look ${Math.round(performance.now() - lookStarted)} ms`,
    )
    expect(await shop.asAdmin(COUNT_USABLE)).toEqual([{ read: 2 * TABLES, write: 2 * TABLES }])
    await (await shop.enter(write)).query(`TABLE t1; INSERT INTO t${TABLES} DEFAULT VALUES`)
    expect(await (await shop.enter(read)).query(`TABLE t${TABLES}`)).not.toEqual([])
  },
)

test('closes as many child tables, and then inspects them without a write', { timeout: LIMIT_MS }, async ({
  annotate,
}) => {
  const server = await startPostgresql('debian', { settings: DEFAULT_SETTINGS })
  onTestFinished(server.stop)
  const kit = createKit('postgresql', () => server)
  const listener = await startListener(kit)
  const { migrate, inspect, logIn } = await createCompany(kit, listener.endpoint)
  const jane = await logIn()
  await migrate('CREATE TABLE log (id int); ALTER TABLE log ENABLE ROW LEVEL SECURITY')
  await migrate(`DO $$ BEGIN FOR i IN 1..${TABLES} LOOP
    EXECUTE format('CREATE TABLE t%s () INHERITS (log)', i);
    IF i % 100 = 0 THEN COMMIT; END IF;
  END LOOP; END $$`)

  const started = performance.now()
  expect(await inspect()).toEqual(NOTHING)
  const closed = performance.now()
  listener.writes.length = 0
  expect([await inspect(), listener.writes]).toEqual([NOTHING, []])
  await annotate(
    `closing took ${Math.round(closed - started)} ms, and an idle inspection ${Math.round(performance.now() - closed)} ms`,
  )
  expect(await allowedOf(jane, ['TABLE t1', `TABLE t${TABLES}`])).toEqual([])
})

test('finds the views of thousands of hidden tables', { timeout: LIMIT_MS }, async ({ annotate }) => {
  const server = await startPostgresql('debian', { settings: DEFAULT_SETTINGS })
  onTestFinished(server.stop)
  const { shop, migrate } = await createCompany(createKit('postgresql', () => server))
  for (const access of ['read', 'write'] as const) await shop.add({ access })
  await shop.apply()
  await migrate('CREATE SCHEMA raw; REVOKE ALL ON SCHEMA raw FROM $DB_read, $DB_write')
  await migrate(`DO $$ BEGIN FOR i IN 1..${TABLES / 5} LOOP
    EXECUTE format('CREATE TABLE raw.t%1$s (id int); CREATE VIEW raw.v%1$s AS TABLE raw.t%1$s UNION TABLE raw.t1;
      CREATE VIEW v%1$s AS TABLE raw.v%1$s; CREATE TABLE t%1$s (id int); ALTER TABLE t%1$s ENABLE ROW LEVEL SECURITY;
      CREATE FUNCTION f%1$s() RETURNS int SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE sql AS ''TABLE t%1$s''', i);
    IF i % 50 = 0 THEN COMMIT; END IF;
  END LOOP; END $$`)
  await migrate('CREATE MATERIALIZED VIEW stored AS SELECT f1()')

  const started = performance.now()
  const warnings = await shop.warnings()
  await annotate(`an inspection took ${Math.round(performance.now() - started)} ms`)
  expect(
    warnings.filter((warning) => /namely public\.stored, public\.v1, .* and \d{4} more/.test(warning)),
  ).toHaveLength(2)
})
