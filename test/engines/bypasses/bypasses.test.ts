/** What a team member with `read` can reach through partitions, definer routines and views, with a least-privilege admin user. */
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { installPostgresql, startPostgresql } from '../../support/databases/postgresql.ts'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import { type Client, type DatabaseServer, HOST } from '../../support/databases/server.ts'
import { succeed } from '../../support/processes/command.ts'
import { allowedOf, may, startListener, superuserOf } from '../account-sets/access-kit.ts'
import { createKit, type Kit } from '../account-sets/kit.ts'
import { paste, warningWith } from '../account-sets/printed-sql.ts'
import { startRotatingPooler } from '../rotating-pooler.ts'
import { createCompany, NOTHING } from './company.ts'

const tablesOf = (...names: string[]) => names.map((name) => `TABLE ${name}`)

const secure = (table: string, condition = "tenant = 'a'"): string =>
  `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON ${table} USING (${condition});`

const EVENTS = `CREATE TABLE events (tenant text, month int) PARTITION BY LIST (month);
  CREATE TABLE events_1 PARTITION OF events FOR VALUES IN (1); INSERT INTO events VALUES ('a', 1), ('b', 1); ${secure('events')}`

/** Inheritance with a trigger that routes each row. The application names only the parent. */
const LOG = `CREATE TABLE log (tenant text); CREATE TABLE log_1 () INHERITS (log); ${secure('log')}
  CREATE FUNCTION route() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log_1 VALUES (NEW.*); RETURN NULL; END';
  CREATE TRIGGER route BEFORE INSERT ON log FOR EACH ROW EXECUTE FUNCTION route();`
const PARTITION_WRITES = [
  "INSERT INTO events VALUES ('a', 1)",
  "INSERT INTO events_1 VALUES ('a', 1)",
  "INSERT INTO log VALUES ('a')",
]
const LOG_WITHOUT_POLICY =
  'CREATE TABLE log (); CREATE TABLE log_1 () INHERITS (log); ALTER TABLE log ENABLE ROW LEVEL SECURITY;'

/** Its fixed search path avoids the warning about temporary tables. */
const DEFINER = 'SECURITY DEFINER SET search_path = public, pg_temp'

const PURGE = `CREATE TABLE stock AS SELECT 1 AS n;
  CREATE FUNCTION purge() RETURNS void LANGUAGE sql ${DEFINER} AS 'DELETE FROM stock';`
const ROUTINES = `${PURGE}
  CREATE PROCEDURE "purge ""all"""(int) LANGUAGE sql ${DEFINER} AS 'DELETE FROM stock';
  CREATE FUNCTION sign_in() RETURNS int ${DEFINER} BEGIN ATOMIC UPDATE stock SET n = 1; SELECT 1; END;
  CREATE FUNCTION clean_up() RETURNS void LANGUAGE plpgsql ${DEFINER} AS 'BEGIN PERFORM PURGE(); END';
  CREATE FUNCTION stable_purge() RETURNS void STABLE LANGUAGE sql ${DEFINER} AS 'SELECT purge()';
  CREATE FUNCTION next_number() RETURNS int LANGUAGE sql ${DEFINER} AS 'UPDATE stock SET n = n + 1 RETURNING n';
  CREATE TABLE invoices (n int DEFAULT next_number());
  CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql ${DEFINER} AS 'BEGIN RETURN NEW; END';
  CREATE TRIGGER stamp BEFORE INSERT ON invoices FOR EACH ROW EXECUTE FUNCTION stamp();`
const MOVED = ['SELECT purge()', 'CALL "purge ""all"""(1)', 'SELECT sign_in()', 'SELECT clean_up()']
const ROUTINE_WRITES = [...MOVED, 'INSERT INTO invoices DEFAULT VALUES']

/** One policy calls its helper directly, and the other through a function, which leaves no dependency. */
const POLICY_HELPERS = `
  CREATE FUNCTION my_tenant() RETURNS text LANGUAGE sql ${DEFINER} AS $$ SELECT 'a' $$;
  CREATE FUNCTION direct_tenant() RETURNS text LANGUAGE sql ${DEFINER} AS $$ SELECT 'a' $$;
  CREATE FUNCTION is_mine(t text) RETURNS boolean LANGUAGE plpgsql AS 'BEGIN RETURN t = my_tenant(); END';
  CREATE TABLE notes AS SELECT 'a' AS tenant; CREATE TABLE memos AS TABLE notes;
  ${secure('notes', 'is_mine(tenant)')} ${secure('memos', 'tenant = direct_tenant()')}`

async function expectAll(session: Client, statements: readonly string[]): Promise<void> {
  expect(await allowedOf(session, statements)).toEqual(statements)
}

// Version 16 has changed how roles are granted.
describe.each(['debian', 'conda-forge'] as const)('PostgreSQL from %s', (source) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await startPostgresql(source)
  })
  afterAll(() => server?.stop())
  const kit = createKit('postgresql', () => server)

  testPartitions(kit)
  testOtherReaders(kit, source)
  testRoutines(kit)
  testViews(kit)
  if (source === 'conda-forge') testConditions(kit)
})

function testPartitions(kit: Kit): void {
  test('a member loses the partitions and children of a table with a policy, including later ones', async () => {
    const listener = await startListener(kit)
    const { migrate, inspect, logIn, addUser } = await createCompany(kit, listener.endpoint)
    const jane = await logIn()
    const web = await addUser('web', 'IN ROLE $DB_write')
    await migrate(`${EVENTS} ${LOG} GRANT SELECT ON events_1 TO $DB_read;
      CREATE TABLE secured PARTITION OF events FOR VALUES IN (2); ${secure('secured')}
      CREATE TABLE plain (month int) PARTITION BY LIST (month); CREATE TABLE plain_1 PARTITION OF plain DEFAULT`)
    expect(await jane.query('TABLE events_1')).toHaveLength(2)

    expect(await inspect()).toEqual(NOTHING)
    const kept = tablesOf('events', 'log', 'secured', 'plain_1')
    expect(await allowedOf(jane, [...kept, ...tablesOf('events_1', 'log_1')])).toEqual(kept)
    expect(await jane.query('SELECT tenant FROM events')).toEqual([{ tenant: 'a' }])
    await expectAll(web.session, PARTITION_WRITES)

    await migrate(`CREATE SCHEMA "Old ""ones"""; CREATE TABLE later PARTITION OF events DEFAULT PARTITION BY LIST (tenant);
      CREATE TABLE "Old ""ones"""."a; --" PARTITION OF later DEFAULT`)
    expect(await inspect()).toEqual(NOTHING)
    expect(await allowedOf(jane, tablesOf('later', '"Old ""ones"""."a; --"'))).toEqual([])

    expect(listener.writes.join()).toContain('REVOKE SELECT')
    listener.writes.length = 0
    expect([await inspect(), listener.writes]).toEqual([NOTHING, []])
  })

  test("a member loses a hidden table's partitions, until the GRANT in the status shows the table again", async () => {
    const { shop, migrate, inspect, logIn } = await createCompany(kit)
    const jane = await logIn()
    await migrate(`CREATE TABLE salaries (year int) PARTITION BY LIST (year); REVOKE ALL ON salaries FROM $DB_read, $DB_write;
      CREATE TABLE salaries_1 PARTITION OF salaries FOR VALUES IN (1)`)
    await inspect()
    await migrate('CREATE TABLE salaries_2 PARTITION OF salaries DEFAULT')
    const { warnings, bypasses } = await inspect()
    const all = tablesOf('salaries', 'salaries_1', 'salaries_2')
    expect([await allowedOf(jane, all), bypasses]).toEqual([[], []])

    expect(warnings).toEqual([expect.stringContaining('cannot read 3 tables')])
    await paste(kit, shop.name, warnings[0])
    expect(await inspect()).toEqual(NOTHING)
    await expectAll(jane, all)
  })

  test('a hidden schema counts, and a parent that was never granted does not', async () => {
    const { migrate, asAdmin, inspect, logIn } = await createCompany(kit)
    const jane = await logIn()
    await migrate(`CREATE SCHEMA hr; CREATE TABLE hr.pay (); CREATE TABLE pay_1 () INHERITS (hr.pay);
      REVOKE USAGE ON SCHEMA hr FROM $DB_read; CREATE TABLE orders ()`)
    await asAdmin('CREATE TABLE base (); ALTER TABLE orders INHERIT base')
    expect((await inspect()).bypasses).toEqual([])
    expect(await allowedOf(jane, tablesOf('pay_1', 'orders'))).toEqual(['TABLE orders'])
  })

  test('a grant to another role is an exception, and one to PUBLIC is reported', async () => {
    const { shop, world, migrate, asAdmin, inspect, logIn } = await createCompany(kit)
    await migrate(
      `${EVENTS} CREATE TABLE events_2 PARTITION OF events DEFAULT; GRANT SELECT ON events_2 TO PUBLIC`,
    )
    await asAdmin('SET ROLE mintonce; CREATE ROLE $DB_auditors')
    await migrate('GRANT SELECT ON events_1 TO $DB_auditors')
    world.setTeam({ access: 'read', memberOf: [`${shop.name}_auditors`] })
    const jane = await logIn()
    expect(await inspect()).toMatchObject({
      bypasses: ['Partition'],
      warnings: [expect.stringMatching(/tables public\.events_2\. .* revoke SELECT from PUBLIC/)],
    })
    await expectAll(jane, tablesOf('events_1', 'events_2'))
  })
}

function testOtherReaders(kit: Kit, source: 'debian' | 'conda-forge'): void {
  test('a backup and a reporting tool in read keep every partition, and the status lists them', async () => {
    const { shop, migrate, inspect, logIn, addUser } = await createCompany(kit)
    await logIn()
    const backup = await addUser('backup', 'BYPASSRLS IN ROLE $DB_read')
    const reports = await addUser('reports', 'IN ROLE $DB_read')
    await migrate(`${EVENTS} ${LOG} ${ROUTINES}
      CREATE TABLE shared (id int) PARTITION BY LIST (id); CREATE TABLE shared_1 PARTITION OF shared DEFAULT; ${secure('shared', 'true')}`)
    const { warnings, bypasses } = await inspect()
    expect(bypasses).toEqual(['Partition', 'DefinerRoutine'])
    expect(warnings[0]).toContain(
      'of public.events, public.log through the partitions or child tables public.events_1, public.log_1.',
    )
    await expectAll(reports.session, ['TABLE events_1', 'SELECT sign_in()'])

    const { bin } = await installPostgresql(source)
    const uri = `postgresql://${backup.username}@${HOST}:${kit.server().endpoint.port}/${shop.name}`
    const env = { PGPASSWORD: backup.password }
    expect(await succeed(join(bin, 'pg_dump'), [uri], { env })).toContain('b\t1')
  })

  test.each([
    ['access: read', () => ({ access: 'read' as const })],
    ['read in memberOf', (database: string) => ({ memberOf: [`${database}_read`] })],
  ])(
    'an entry with %s keeps everything, although it has no role at the first inspection',
    async (_, entry) => {
      const { shop, world, migrate, inspect, logIn } = await createCompany(kit)
      await migrate(`${PURGE} ${LOG_WITHOUT_POLICY}`)
      world.edit({ accounts: [{ name: 'reports', username: `${shop.name}_reports`, ...entry(shop.name) }] })
      const jane = await logIn()
      expect((await inspect()).bypasses).toEqual(['Partition', 'DefinerRoutine'])
      await expectAll(jane, ['TABLE log_1', 'SELECT purge()'])
    },
  )
}

function testRoutines(kit: Kit): void {
  test('without policies, a member loses the definer routines that write, and the status lists all of them', async () => {
    const listener = await startListener(kit)
    const { owner, migrate, inspect, logIn, addUser } = await createCompany(kit, listener.endpoint)
    const jane = await logIn()
    const web = await addUser('web', 'IN ROLE $DB_write')
    await migrate(
      `${ROUTINES} CREATE FUNCTION report() RETURNS int ${DEFINER} RETURN 1; GRANT EXECUTE ON FUNCTION report TO $DB_read`,
    )
    await expectAll(jane, MOVED)

    expect(await inspect()).toMatchObject({
      bypasses: ['DefinerRoutine'],
      warnings: [
        expect.stringContaining('namely public.next_number(), public.stable_purge(). '),
        expect.stringMatching(
          /are closed to .* namely public."purge ""all"""\(integer\), public.clean_up\(\), public.purge\(\), public.sign_in\(\)\. /,
        ),
      ],
    })
    const kept = ['SELECT report()', 'SELECT next_number()', 'SELECT stable_purge()']
    expect(await allowedOf(jane, [...MOVED, ...kept])).toEqual(kept)
    for (const session of [web.session, owner]) await expectAll(session, ROUTINE_WRITES)

    listener.writes.length = 0
    await inspect()
    expect(listener.writes).toEqual([])
  })

  test.each(['before', 'after'])(
    'a member and an entry keep the routines that only select if the entry is added %s them',
    async (order) => {
      const { shop, migrate, inspect, logIn } = await createCompany(kit)
      const jane = await logIn()
      const addEntry = () =>
        shop.add({ access: 'read' }).then((entry) => shop.apply().then(() => shop.enter(entry)))
      const early = order === 'before' ? await addEntry() : undefined
      await migrate(`CREATE TABLE stock AS SELECT 1 AS n, now() AS updated_at;
        CREATE FUNCTION total() RETURNS bigint LANGUAGE sql ${DEFINER} AS 'SELECT sum(n) FROM stock';
        CREATE FUNCTION age() RETURNS interval LANGUAGE plpgsql ${DEFINER} AS 'BEGIN RETURN clock_timestamp() - (SELECT updated_at FROM stock); END';
        CREATE FUNCTION size() RETURNS bigint ${DEFINER} RETURN (SELECT count(*) FROM stock)`)
      await inspect()
      const entry = early ?? (await addEntry())
      expect((await inspect()).warnings).toEqual([
        expect.stringContaining('namely public.age(), public.size(), public.total(). '),
      ])
      for (const session of [jane, entry])
        await expectAll(session, ['SELECT total()', 'SELECT age()', 'SELECT size()'])
    },
  )

  test('a later entry finds a closed routine in its status, with the GRANT that opens it', async () => {
    const { shop, migrate, inspect, logIn } = await createCompany(kit)
    await logIn()
    await migrate(PURGE)
    await inspect()
    const entry = await shop.add({ access: 'read' })
    const [grant] = scriptsIn(await warningWith(shop, 'public.purge()'))
    const session = await shop.enter(entry)
    expect(await may(session, 'SELECT purge()')).toBe(false)
    await paste(kit, shop.name, `: ${grant}`)
    expect([await may(session, 'SELECT purge()'), await inspect()]).toEqual([true, NOTHING])
  })

  test('with policies, no routine moves, because a policy may need it', async () => {
    const { migrate, inspect, logIn } = await createCompany(kit)
    const jane = await logIn()
    await migrate(`${PURGE} ${POLICY_HELPERS}`)
    expect((await inspect()).warnings).toEqual([
      expect.stringContaining('namely public.direct_tenant(), public.my_tenant(), public.purge(). '),
    ])
    for (const table of ['notes', 'memos']) expect(await jane.query(`TABLE ${table}`)).toHaveLength(1)
  })

  // biome-ignore format: a table
  test.each([
    ['a role that the application switches to', 'GRANT $DB_other TO $DB_web', 'SET ROLE $DB_other; SELECT purge()'],
    ['a tool in read', 'REVOKE $DB_write FROM $DB_web; GRANT $DB_read TO $DB_web', 'SELECT purge()'],
    ['the owner of another routine', `CREATE FUNCTION api() RETURNS void LANGUAGE sql ${DEFINER} AS 'SELECT purge()'; ALTER FUNCTION api OWNER TO $DB_other`, 'SELECT api()'],
  ])('no routine moves if %s would lose it', async (_, setUp, call) => {
    const { shop, migrate, asAdmin, inspect, logIn, addUser } = await createCompany(kit)
    await logIn()
    const web = await addUser('web', 'IN ROLE $DB_write')
    await migrate(PURGE)
    await asAdmin(`CREATE ROLE $DB_other; ${setUp}`)
    expect((await inspect()).warnings).toEqual([expect.stringContaining('public.purge()')])
    expect(await may(web.session, call.replace('$DB', shop.name))).toBe(true)
  })
}

function testViews(kit: Kit): void {
  test("the status lists exactly the views that show a member another tenant's rows", async () => {
    const { migrate, inspect, logIn } = await createCompany(kit)
    const jane = await logIn()
    const copies = ['forced', 'for_owner'].map(
      (name) =>
        `CREATE TABLE ${name} AS TABLE events; ${secure(name)} ALTER TABLE ${name} FORCE ROW LEVEL SECURITY;`,
    )
    const views = {
      direct: 'VIEW direct AS TABLE events',
      above: 'VIEW above AS TABLE direct',
      invoker: 'VIEW invoker WITH (security_invoker = on) AS TABLE events',
      above_invoker: 'VIEW above_invoker AS TABLE invoker',
      of_forced: 'VIEW of_forced AS TABLE forced',
      of_owner_policy: 'VIEW of_owner_policy AS TABLE for_owner',
      of_partition: 'VIEW of_partition AS TABLE events_1',
      stored: 'MATERIALIZED VIEW stored AS TABLE invoker',
    }
    await migrate(`${EVENTS} ${copies.join(' ')} CREATE POLICY all_rows ON for_owner TO $DB_owner USING (true);
      CREATE TABLE shared AS TABLE events; ${secure('shared', 'true')} CREATE VIEW of_shared AS TABLE shared`)
    for (const view of Object.values(views)) await migrate(`CREATE ${view}`)
    const { warnings, bypasses } = await inspect()

    const leaking: string[] = []
    for (const name of Object.keys(views).sort())
      if ((await jane.query(`SELECT FROM ${name} WHERE tenant = 'b'`)).length > 0)
        leaking.push(`public.${name}`)
    expect(leaking).toHaveLength(5)
    expect([bypasses, warnings]).toEqual([
      ['View'],
      [expect.stringContaining(`namely ${leaking.join(', ')}. `)],
    ])
  })

  test('a view is reported only for the access level that gains rows or columns through it', async () => {
    const { shop, migrate } = await createCompany(kit)
    for (const access of ['read', 'write'] as const) await shop.add({ access })
    await shop.apply()
    await migrate(`CREATE TABLE people (name text, phone text); REVOKE ALL ON people FROM $DB_read; GRANT SELECT (name) ON people TO $DB_read;
      CREATE VIEW names AS SELECT name FROM people; CREATE VIEW headcount AS SELECT count(*) FROM people;
      CREATE VIEW cards AS SELECT name, to_json(people) FROM people;
      CREATE VIEW masked AS SELECT left(phone, 3) FROM people; GRANT REFERENCES ON masked TO $DB_mintonce WITH GRANT OPTION;
      CREATE VIEW above_masked AS TABLE masked;
      CREATE TABLE posts (tenant text); ${secure('posts')} CREATE POLICY everybody ON posts FOR SELECT USING (true);
      CREATE VIEW all_posts AS TABLE posts; CREATE MATERIALIZED VIEW stored_posts AS TABLE posts;
      CREATE TABLE shared (); ${secure('shared', 'true) WITH CHECK (true')} CREATE VIEW all_shared AS TABLE shared`)
    expect((await shop.warnings()).filter((warning) => warning.includes('through views'))).toEqual([
      expect.stringMatching(/_read" .* namely public\.cards\. /),
      expect.stringMatching(/_write" .* namely public\.all_posts\. /),
    ])
  })
}

function testConditions(kit: Kit): void {
  test('a locked partition delays neither the others nor a revocation, and is closed at the next resync', async () => {
    const { world, owner, migrate, inspect, resync, logIn } = await createCompany(kit)
    const [jane, joe] = [await logIn(), await logIn('joe')]
    await migrate(`${EVENTS} CREATE TABLE events_2 PARTITION OF events DEFAULT`)
    await owner.query('BEGIN; LOCK events_2')
    world.member('joe').revoke()
    await inspect()
    expect(await isAlive(joe)).toBe(false)
    expect((await resync()).warnings).toEqual([expect.stringContaining('tables public.events_2. ')])
    expect(await may(jane, 'TABLE events_1')).toBe(false)

    await owner.query('COMMIT')
    expect(await resync()).toEqual(NOTHING)
    expect(await may(jane, 'TABLE events_2')).toBe(false)
  })

  test('closes partitions and routines behind PgBouncer', async () => {
    const port = await startRotatingPooler(kit.server(), await superuserOf(kit), ['pool_mode = transaction'])
    const { migrate, inspect, logIn } = await createCompany(kit, { port })
    const jane = await logIn()
    await migrate(`${PURGE} ${LOG_WITHOUT_POLICY} CREATE VIEW recent AS TABLE log`)
    expect((await inspect()).bypasses).toEqual(['View'])
    expect(await allowedOf(jane, ['TABLE log_1', 'SELECT purge()'])).toEqual([])
  })
}
