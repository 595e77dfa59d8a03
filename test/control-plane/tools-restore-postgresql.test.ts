/** The dump and restore recipes of docs/people/connecting-with-kubectl.md. A superuser's `pg_dump` shows what they have changed. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { installPostgresql, type PostgresqlServer, startPostgresql } from '../support/databases/postgresql.ts'
import { HOST, newPassword } from '../support/databases/server.ts'
import { codeOf } from '../support/pages/code.ts'
import { readAdvice } from '../support/pages/tool-advice.ts'
import { succeed } from '../support/processes/command.ts'
import { certifyService, startToolsPlace, type ToolsPlace } from './tools-place.ts'

const ME = { username: 'me', password: newPassword() }

const SCHEMA = `SET ROLE app_owner;
  CREATE SCHEMA shop; CREATE SCHEMA "Two words";
  SET search_path = shop;
  CREATE TYPE mood AS ENUM ('fine');
  CREATE TABLE customers (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text, card text);
  CREATE TABLE ledger (id serial, customer int REFERENCES customers, note text);
  CREATE TABLE "Two words"."no key" (note text);
  CREATE TABLE visits (day int PRIMARY KEY, page text) PARTITION BY RANGE (day);
  CREATE TABLE visits_1 PARTITION OF visits FOR VALUES FROM (0) TO (10);
  CREATE INDEX ON visits (page);
  CREATE VIEW names AS SELECT name FROM customers;
  CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM ledger;
  CREATE FUNCTION shout() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note = NEW.note || ''!''; RETURN NEW; END';
  CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
  CREATE FUNCTION purge() RETURNS void LANGUAGE sql SECURITY DEFINER AS 'DELETE FROM shop.ledger';
  CREATE PROCEDURE tidy(int) LANGUAGE sql AS '';
  CREATE TRIGGER shout BEFORE INSERT ON ledger FOR EACH ROW EXECUTE FUNCTION shout();
  CREATE TRIGGER pass BEFORE INSERT ON visits FOR EACH ROW EXECUTE FUNCTION pass();
  CREATE POLICY everyone ON customers USING (true);
  COMMENT ON TABLE ledger IS 'append-only';
  REVOKE EXECUTE ON FUNCTION purge FROM PUBLIC;
  REVOKE UPDATE, DELETE ON ledger FROM app_write;
  INSERT INTO customers (name) VALUES ('Ann');
  INSERT INTO ledger (customer, note) VALUES (1, 'paid');
  INSERT INTO "Two words"."no key" VALUES ('COMMIT;');
  INSERT INTO visits VALUES (1, '/');
  REFRESH MATERIALIZED VIEW totals;`

const LOGO = "SELECT lo_from_bytea(42, 'a logo'); GRANT SELECT ON LARGE OBJECT 42 TO app_read;"

const CLEAN_UP =
  'DROP SCHEMA IF EXISTS shop, "Two words" CASCADE; SELECT lo_unlink(oid) FROM pg_largeobject_metadata'

const NEW_ROWS = `SET ROLE app_owner; SET search_path = shop;
  INSERT INTO customers (name) VALUES ('later'); UPDATE ledger SET note = 'lost'; DELETE FROM visits;`

describe.each(['debian', 'conda-forge'] as const)('PostgreSQL from %s', (source) => {
  let place: ToolsPlace
  let production: PostgresqlServer
  let bin: string

  beforeAll(async () => {
    ;[production, { bin }] = await Promise.all([startPostgresql(source), installPostgresql(source)])
    const { asAdmin } = production
    await asAdmin(
      `CREATE ROLE me SUPERUSER LOGIN PASSWORD '${ME.password}'; CREATE ROLE clerk; CREATE ROLE helper`,
    )
    await asAdmin(codeOf('#login-postgresql-createdb'))
    const show = async (name: string) => `${(await asAdmin(`SHOW ${name}`))[0]?.[name]}`
    await certifyService(production, {
      certFile: await show('ssl_cert_file'),
      keyFile: await show('ssl_key_file'),
    })
    await asAdmin('SELECT pg_reload_conf()')
    place = await startToolsPlace(production)
    await asAdmin('GRANT helper TO app_owner')
  })
  afterAll(async () => {
    await place?.stop()
    await production?.stop()
  })

  const sql = (script: string, database = 'app') => production.psql(ME, database, script)
  const connection = () => ({
    ...{ PGHOST: HOST, PGPORT: `${production.endpoint.port}` },
    ...{ PGUSER: ME.username, PGPASSWORD: ME.password },
  })

  /** The lines are sorted, because the order of grants means nothing. */
  async function readState(database = 'app') {
    const read = async (flag: string) =>
      (await succeed(join(bin, 'pg_dump'), [flag, database], { env: connection() }))
        .split('\n')
        .filter((line) => !/^(--|\\(un)?restrict |$)/.test(line))
        .sort()
    return { definitions: await read('--schema-only'), rows: await read('--data-only') }
  }

  async function openShop(more = '') {
    await sql(`${SCHEMA} ${more}`)
    onTestFinished(async () => void (await sql(CLEAN_UP)))
    const laptop = await place.openLaptop([bin], connection())
    return { ...laptop, file: join(laptop.home, 'app.dump') }
  }

  async function dumpAndChange(changes = '', more = '') {
    const laptop = await openShop(more)
    await laptop.run(codeOf('#tools-pg-dump'))
    const dumped = await readState()
    await sql(`${NEW_ROWS} ${changes}`)
    return { ...laptop, dumped, before: await readState() }
  }

  async function expectFailure(
    { attempt, before }: Awaited<ReturnType<typeof dumpAndChange>>,
    error: string,
  ) {
    const { code, stderr } = await attempt(codeOf('#tools-pg-restore'))
    expect([code === 0, stderr]).toEqual([false, expect.stringContaining(error)])
    expect(await readState()).toEqual(before)
  }

  test('brings back rows and sequences, and keeps the current owners, privileges, triggers and policies', async () => {
    const { run, dumped, before } = await dumpAndChange(`
      REVOKE ALL ON "Two words"."no key", names, visits_1, ledger_id_seq FROM app_read, app_write;
      REVOKE SELECT ON customers FROM app_read; GRANT SELECT (name) ON customers TO app_read;
      GRANT SELECT ON ledger TO clerk WITH GRANT OPTION;
      REVOKE ALL ON PROCEDURE tidy FROM PUBLIC; REVOKE ALL ON TYPE mood FROM PUBLIC; REVOKE ALL ON SCHEMA shop FROM app_write;
      ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO clerk;
      GRANT CREATE ON SCHEMA shop TO helper; ALTER FUNCTION purge OWNER TO helper; ALTER MATERIALIZED VIEW totals OWNER TO helper;
      GRANT SELECT ON ledger TO helper;
      CREATE TRIGGER later AFTER UPDATE ON customers FOR EACH ROW EXECUTE FUNCTION pass();
      ALTER TABLE ledger DISABLE TRIGGER shout; ALTER TABLE visits_1 ENABLE ALWAYS TRIGGER pass;
      DROP POLICY everyone ON customers; CREATE POLICY own ON customers FOR UPDATE TO clerk, app_write USING (name = current_user);
      CREATE POLICY few ON ledger AS RESTRICTIVE WITH CHECK (id < 9); ALTER TABLE ledger ENABLE ROW LEVEL SECURITY;
      CREATE TABLE later ();`)
    await run(codeOf('#tools-pg-restore'))
    const after = await readState()
    expect(after.definitions).toEqual(before.definitions)
    expect(before.rows).not.toEqual(expect.arrayContaining(dumped.rows))
    expect(after.rows.filter((line) => !dumped.rows.includes(line))).toEqual(['COPY shop.later  FROM stdin;'])
    expect(after.rows).toEqual(expect.arrayContaining(dumped.rows))
  })

  test('keeps the privileges of a large object', async () => {
    const { run } = await dumpAndChange('GRANT UPDATE ON LARGE OBJECT 42 TO clerk;', LOGO)
    await sql("SELECT lo_put(42, 0, 'lost')")
    await run(codeOf('#tools-pg-restore'))
    const all = (await succeed(join(bin, 'pg_dump'), ['app'], { env: connection() })).split('\n')
    expect(all).toContain('GRANT UPDATE ON LARGE OBJECT 42 TO clerk;')
    expect(all.join()).toContain(Buffer.from('a logo').toString('hex'))
  })

  test('brings back dropped objects as they were, without the default privileges', async () => {
    const { run, dumped } = await dumpAndChange(
      'DROP SCHEMA shop CASCADE;',
      'ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO clerk;',
    )
    await run(codeOf('#tools-pg-restore'))
    expect(await readState()).toEqual(dumped)
  })

  test('needs two flags for a dump with unknown roles, and then applies the default privileges', async () => {
    const laptop = await dumpAndChange(
      'DROP TABLE "Two words"."no key"; RESET ROLE; DROP ROLE stranger;',
      'RESET ROLE; CREATE ROLE stranger; ALTER TABLE "Two words"."no key" OWNER TO stranger;',
    )
    await expectFailure(laptop, 'role "stranger" does not exist')
    await laptop.run(`${codeOf('#tools-pg-restore').trim()} --no-owner --no-privileges`)
    const { definitions } = await readState()
    expect(definitions).toEqual(expect.arrayContaining(laptop.before.definitions))
    expect(definitions).toContain('GRANT SELECT ON TABLE "Two words"."no key" TO app_read;')
  })

  test.each([
    ['a later view', 'CREATE VIEW notes AS TABLE "Two words"."no key";', 'other objects depend on it'],
    ['a table of another role', 'RESET ROLE; ALTER TABLE "Two words"."no key" OWNER TO clerk;', '"clerk"'],
    // These fail after all rows have been loaded.
    [
      'a policy on a later column',
      'ALTER TABLE ledger ADD tenant int; CREATE POLICY own ON ledger USING (tenant = 1);',
      'column "tenant" does not exist',
    ],
    [
      "an administrator's publication",
      'RESET ROLE; CREATE PUBLICATION cdc FOR TABLE ledger;',
      'shop.ledger would leave the publication cdc',
    ],
  ])('changes nothing if it fails because of %s', async (_, changes, error) => {
    onTestFinished(async () => void (await sql('DROP PUBLICATION IF EXISTS cdc')))
    // A large object makes pg_restore print a COMMIT of its own, unless it runs in a single transaction.
    await expectFailure(await dumpAndChange(changes, LOGO), error)
  })

  test.each([
    ['--schema-only', 'omits the rows of "Two words"."no key", shop.customers, shop.ledger, shop.visits_1.'],
    ['--exclude-table-data=shop.ledger', 'omits the rows of shop.ledger.'],
    ['--exclude-table=shop.visits_1', 'omits the rows of shop.visits_1.'],
    ['--data-only', 'the dump defines no tables'],
  ])('changes nothing with a dump that was created with %s', async (flag, error) => {
    const laptop = await openShop('CREATE TABLE "ledger 2" AS SELECT 1; TRUNCATE "ledger 2";')
    await laptop.run(codeOf('#tools-pg-dump').replace('pg_dump', `pg_dump ${flag}`))
    const before = await readState()
    await expectFailure({ ...laptop, dumped: before, before }, error)
  })

  test('restores a dump without the rows of a table once that table is empty', async () => {
    const { run } = await openShop()
    await run(codeOf('#tools-pg-dump').replace('pg_dump', 'pg_dump --exclude-table-data=shop.visits_1'))
    await sql('TRUNCATE shop.visits_1')
    const truncated = await readState()
    await sql('DELETE FROM "Two words"."no key"')
    await run(codeOf('#tools-pg-restore'))
    expect(await readState()).toEqual(truncated)
  })

  test('a sequence whose value the dump omits keeps its current one', async () => {
    const { run } = await openShop()
    await run(codeOf('#tools-pg-dump').replace('pg_dump', "pg_dump --exclude-table-data='shop.*_seq'"))
    await sql(NEW_ROWS)
    await run(codeOf('#tools-pg-restore'))
    expect((await readState()).rows).toEqual(
      expect.arrayContaining([
        "SELECT pg_catalog.setval('shop.customers_id_seq', 2, true);",
        "SELECT pg_catalog.setval('shop.ledger_id_seq', 1, true);",
      ]),
    )
  })

  test('a dump without the data section does not empty a large object', async () => {
    const { attempt, run } = await openShop(
      `${LOGO} TRUNCATE customers, ledger, visits, "Two words"."no key";`,
    )
    await run(codeOf('#tools-pg-dump').replace('pg_dump', 'pg_dump --section=pre-data --section=post-data'))
    // Since PostgreSQL 17, such a dump does not mention large objects, and the restore succeeds.
    await attempt(codeOf('#tools-pg-restore'))
    const all = await succeed(join(bin, 'pg_dump'), ['app'], { env: connection() })
    expect(all).toContain(Buffer.from('a logo').toString('hex'))
  })

  test('restores a dump in another encoding', async () => {
    const { run } = await openShop('CREATE TABLE "bücher" AS SELECT 1 AS id;')
    await run(codeOf('#tools-pg-dump').replace('pg_dump', 'pg_dump --encoding=LATIN1'))
    const dumped = await readState()
    await sql('UPDATE shop."bücher" SET id = 2')
    await run(codeOf('#tools-pg-restore'))
    expect(await readState()).toEqual(dumped)
  })

  test('changes nothing if the archive ends early', async () => {
    const laptop = await dumpAndChange()
    await writeFile(laptop.file, (await readFile(laptop.file)).subarray(0, -40))
    await expectFailure(laptop, 'end of file')
  })

  test("leaves an administrator's objects alone, and a failed dump keeps the previous one", async () => {
    const { attempt, run, file } = await openShop()
    await run(codeOf('#tools-pg-dump'))
    const previous = await readFile(file)
    // The last statement is what pg_extension_config_dump does in the script of an extension such as pg_partman.
    await sql(`CREATE SCHEMA partman; CREATE EXTENSION hstore SCHEMA partman; CREATE PUBLICATION cdc FOR ALL TABLES;
      CREATE TABLE partman.part_config AS SELECT 1 AS id; ALTER EXTENSION hstore ADD TABLE partman.part_config;
      GRANT SELECT ON partman.part_config TO clerk;
      UPDATE pg_extension SET extconfig = ARRAY['partman.part_config'::regclass::oid], extcondition = '{""}' WHERE extname = 'hstore';`)
    onTestFinished(async () => void (await sql('DROP PUBLICATION cdc; DROP SCHEMA partman CASCADE')))
    const error = 'permission denied for schema'
    expect(await attempt(codeOf('#tools-pg-dump'))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(error),
    })
    expect(await readFile(file)).toEqual(previous)

    const before = await readState()
    const withRemedy = codeOf('#tools-pg-dump').replace(
      'pg_dump',
      `pg_dump ${(await readAdvice(error)).codes[0]}`,
    )
    for (const dump of [withRemedy, 'pg_dump --format=custom --file=app.dump app']) {
      await run(dump)
      await run(codeOf('#tools-pg-restore'))
      expect(await readState()).toEqual(before)
    }
  })

  test('a second copy changes nothing', async () => {
    const { attempt, run } = await openShop()
    await sql('CREATE DATABASE copy')
    const copy = codeOf('#tools-pg-copy').replace('-h localhost --dbname=app', `-h ${HOST} --dbname=copy`)
    await run(copy)
    const copied = await readState('copy')
    expect(copied.rows).toEqual((await readState()).rows)
    expect((await attempt(copy)).stderr).toContain('already exists')
    expect(await readState('copy')).toEqual(copied)
  })
})
