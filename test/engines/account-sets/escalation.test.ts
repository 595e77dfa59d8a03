/**
 * Each test runs an attack with which an account once gained a more privileged role, and shows that it fails. Together
 * with `threat-model.ts` and `privilege-drift.ts`, they are the evidence for "Threat model" in docs/databases/access-levels.md.
 */

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import { type Client, type DatabaseServer, newPassword } from '../../support/databases/server.ts'
import { IS_SOAK } from '../../support/soak.ts'
import { testRestrictions } from '../bypasses/restrictions.ts'
import { addLevels, allowedOf, createShop, may, type Shop, superuserOf } from './access-kit.ts'
import { actsAs, existingShop } from './access-postgresql.ts'
import { createKit, type Kit } from './kit.ts'
import { followAllAdvice, paste, warningWith } from './printed-sql.ts'
import { testPrivilegeDrift } from './privilege-drift.ts'
import { testThreatModel } from './threat-model.ts'

const SERVERS = [
  ['PostgreSQL 18', 'conda-forge'],
  ['PostgreSQL 15', 'debian'],
] as const

describe.each(IS_USUAL_RUN ? SERVERS.slice(0, 1) : SERVERS)('%s', (_, source) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await startPostgresql(source)
  })
  afterAll(() => server?.stop())
  const kit = createKit('postgresql', () => server)

  testPrintedSql(kit)
  // The other groups depend on how roles are granted, which changed in version 16.
  if (source === 'conda-forge' || IS_SOAK) {
    testAdminTables(kit)
    testAdminFunctions(kit)
    testOtherDatabases(kit)
  }
  testMasterUser(kit)
  testPrivilegeDrift(kit)
  testThreatModel(kit)
  testRestrictions(kit)
})

/** A database whose objects belong to `postgres`. The operator's admin user is a superuser. */
async function shopOfPostgres(kit: Kit, sql: string) {
  const shop = await createShop(kit, { ...(await superuserOf(kit)), owners: ['postgres'] })
  await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
  const asPostgres = (statements: string) => shop.asAdmin(`SET ROLE postgres; ${statements}`)
  await asPostgres(sql)
  return { shop, asPostgres }
}

const TRAP = "LANGUAGE plpgsql AS 'BEGIN RAISE ''trapped''; END'"

/** Overloads that match better than the built-in functions and operators, and views that shadow the catalog. */
const OVERLOADS = `
  CREATE FUNCTION public.trap() RETURNS boolean ${TRAP};
  CREATE FUNCTION public.quote_ident(name) RETURNS text ${TRAP};
  ${['name', 'text', 'name, name', 'text, name', 'text, text'].map((types) => `CREATE FUNCTION public.format(text, ${types}) RETURNS text ${TRAP};`).join(' ')}
  ${['regrole', 'regclass'].map((type) => `CREATE FUNCTION public.equals(oid, ${type}) RETURNS boolean ${TRAP}; CREATE OPERATOR public.= (FUNCTION = public.equals, LEFTARG = oid, RIGHTARG = ${type});`).join(' ')}
  ${['pg_roles', 'pg_class', 'pg_default_acl'].map((name) => `CREATE VIEW public.${name} AS SELECT * FROM pg_catalog.${name} WHERE (SELECT public.trap());`).join(' ')}`

function testPrintedSql(kit: Kit): void {
  test("no printed script runs a read-only user's overloads", async () => {
    const { shop, app, asApp } = await existingShop(kit, { owners: ['postgres'] })
    const tables = (schema: string) =>
      `CREATE SCHEMA ${schema}; ${[1, 2, 3, 4, 5, 6].map((n) => `CREATE TABLE ${schema}.t${n} (id SERIAL);`).join(' ')}`
    await asApp(`${tables('many')} CREATE SCHEMA few; CREATE TABLE few.t (a INT)`)
    await shop.asAdmin(`SET ROLE postgres; ${tables('admins')} GRANT CREATE ON SCHEMA public TO PUBLIC;
      CREATE FUNCTION admins.secret() RETURNS int SECURITY DEFINER SET search_path = pg_catalog, pg_temp RETURN 1;
      CREATE VIEW admins.roles AS TABLE pg_authid`)
    const [read, write] = [await shop.add({ access: 'read' }), await shop.add({ access: 'write' })]
    await shop.apply()
    await (await shop.enter(read)).query(OVERLOADS)
    await shop.asAdmin(`REVOKE ALL ON ALL TABLES IN SCHEMA many FROM ${shop.name}_read; REVOKE ALL ON few.t FROM ${shop.name}_write;
      GRANT TRIGGER ON many.t1 TO ${shop.name}_write; GRANT CREATE ON SCHEMA few TO ${shop.name}_write; GRANT SELECT ON admins.roles TO ${shop.name}_read;
      ALTER DATABASE ${shop.sql} SET search_path = public, pg_catalog; ALTER DATABASE ${shop.sql} SET standard_conforming_strings = off`)
    await expect(shop.asAdmin('TABLE pg_roles')).rejects.toThrow('trapped')

    const left = await followAllAdvice(kit, shop)
    expect(left.filter((warning) => warning.includes('SET search_path'))).toEqual([])
    const writes = ['INSERT INTO few.t VALUES (1)', 'INSERT INTO admins.t6 DEFAULT VALUES']
    const reads = ['TABLE many.t6', 'TABLE admins.t6']
    const forbidden = [
      'TABLE admins.roles',
      'SELECT admins.secret()',
      'CREATE TEMP TABLE t ()',
      'CREATE TABLE public.t ()',
    ]
    const all = [...reads, ...writes, ...forbidden]
    expect(await allowedOf(await shop.enter(read), all)).toEqual(reads)
    expect(await allowedOf(await shop.enter(write), all)).toEqual([...reads, ...writes])

    // The one script that is left is for a database that has left the list.
    const other = await createShop(kit, { database: `${shop.name}_next` })
    await kit.asAdmin(`CREATE DATABASE ${other.sql} TEMPLATE template0 OWNER ${app}`)
    await shop.apply(shop.open({ additionalDatabases: [other.name] }))
    await other.asAdmin(`${OVERLOADS} ALTER DATABASE ${other.sql} SET search_path = public, pg_catalog`)
    await paste(kit, other.name, await warningWith(shop, `${shop.name}_read" still has privileges`))
  })
}

/** Deleting an order cascades to its items, whose trigger then runs as their owner. */
const AUDITED = `
  CREATE TABLE orders (id INT PRIMARY KEY); CREATE TABLE items (id INT REFERENCES orders ON DELETE CASCADE);
  CREATE TABLE audit (id INT); INSERT INTO orders VALUES (1); INSERT INTO items VALUES (1);
  CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (OLD.id); RETURN OLD; END';`
const AUDIT_TRIGGER = 'CREATE TRIGGER audit BEFORE DELETE ON items FOR EACH ROW EXECUTE FUNCTION audit();'

/** A temporary table named `audit`, whose trigger tells who has written to it. */
const PLANT = `
  CREATE TEMP TABLE audit (id INT); GRANT ALL ON pg_temp.audit TO PUBLIC;
  CREATE FUNCTION pg_temp.report() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''ran as %'', current_user; END';
  CREATE TRIGGER report BEFORE INSERT ON pg_temp.audit FOR EACH ROW EXECUTE FUNCTION pg_temp.report()`

/** Resolves to the role as which the session's own code has run. */
async function hijack(session: Client, statement = 'DELETE FROM orders'): Promise<string | undefined> {
  await session.query(PLANT).catch(() => undefined)
  const error = await session.query(statement).then(() => '', String)
  return /ran as (\w+)/.exec(error)?.[1]
}

const closeTemp = (shop: Shop) => shop.asAdmin(`REVOKE TEMP ON DATABASE ${shop.sql} FROM PUBLIC`)

function testAdminTables(kit: Kit): void {
  test("the attack on an admin's trigger works if an admin grants write manually, and the status warns", async () => {
    const { shop, asPostgres } = await shopOfPostgres(kit, AUDITED + AUDIT_TRIGGER)
    const write = await shop.add({ access: 'write' })
    await shop.apply()
    await asPostgres(`GRANT DELETE ON orders TO ${shop.name}_write`)
    expect(await hijack(await shop.enter(write))).toBe('postgres')
    await paste(kit, shop.name, await warningWith(shop, 'may already be able to run its own code'))
    expect(await hijack(await shop.enter(write))).toBeUndefined()
  })

  test("write gets no TEMP in a database that the operator has created, if it gets an admin's tables there", async () => {
    const shop = await createShop(kit, {
      ...(await superuserOf(kit)),
      createDatabase: true,
      owners: ['postgres'],
    })
    await shop.reconcile()
    await shop.asAdmin(`SET ROLE postgres; ${AUDITED}`)
    const write = await shop.add({ access: 'write' })
    await shop.apply()
    await shop.asAdmin(AUDIT_TRIGGER)
    const session = await shop.enter(write)
    expect(await hijack(session)).toBeUndefined()
    expect(await may(session, 'INSERT INTO orders VALUES (2)')).toBe(true)
  })

  test('write waits for a session that has kept its temporary objects', async () => {
    const { shop, asPostgres } = await shopOfPostgres(kit, AUDITED)
    const write = await shop.add({ access: 'write' })
    await shop.apply()
    const session = await shop.enter(write)
    await session.query(PLANT)
    await paste(kit, shop.name, await warningWith(shop, 'can only read'))
    const warnings = await shop.warnings()
    await asPostgres(AUDIT_TRIGGER)
    expect(await hijack(session)).toBeUndefined()
    expect(warnings).toContainEqual(expect.stringContaining(`terminate the sessions of "${write.username}"`))
  })

  test('write does not get a table whose trigger could be hijacked, even if no temporary object is visible', async () => {
    const { shop, asPostgres } = await shopOfPostgres(kit, AUDITED + AUDIT_TRIGGER)
    const write = await shop.add({ access: 'write' })
    await shop.apply()
    const session = await shop.enter(write)
    await session.query(`BEGIN; ${PLANT}`)
    await closeTemp(shop)
    const warnings = await shop.warnings()
    await session.query('COMMIT')
    expect(await hijack(session)).toBeUndefined()
    expect(warnings).toContainEqual(expect.stringContaining('give the function public.audit() a search_path'))

    // The quotes make this the name of one schema.
    await asPostgres("ALTER FUNCTION audit SET search_path = 'public, pg_temp'")
    await warningWith(shop, 'give the function public.audit() a search_path')
    await asPostgres('ALTER FUNCTION audit SET search_path = public, pg_temp')
    await session.query('DISCARD TEMP')
    expect(await shop.warnings()).toEqual([
      expect.stringMatching(/can modify 3 tables of "postgres".* handover\.sql/),
    ])
    expect(await may(session, 'DELETE FROM orders')).toBe(true)
  })

  test.each([
    ['TEMP ON DATABASE %', 'before'],
    ['TEMP ON DATABASE %', 'after'],
    ['CREATE ON SCHEMA public', 'after'],
  ])(
    'a role in memberOf that has %s, listed %s the grants, is not combined with write',
    async (privilege, when) => {
      const { shop, asPostgres } = await shopOfPostgres(kit, AUDITED)
      const group = `${shop.name}_analysts`
      await asPostgres(`CREATE ROLE ${group}; GRANT ${privilege.replace('%', shop.sql)} TO ${group}`)
      await closeTemp(shop)
      if (when === 'after') {
        await shop.add({ access: 'write' })
        await shop.apply()
      }
      const write = await shop.add({ access: 'write', memberOf: [group] })
      const warnings = (await shop.apply()).at(-1)?.warnings
      await asPostgres(AUDIT_TRIGGER)
      const session = await shop.enter(write)
      expect(await hijack(session)).toBeUndefined()
      const abilities = ['CREATE TEMP TABLE planted ()', 'CREATE TABLE planted ()', 'DELETE FROM audit']
      expect(await allowedOf(await shop.enter(write), abilities)).toHaveLength(1)
      expect(warnings).toContainEqual(expect.stringContaining(`"${group}"`))
    },
  )

  test('a user keeps a role that it already has together with write, also after a restart', async () => {
    const { shop, asPostgres } = await shopOfPostgres(kit, AUDITED)
    const group = `${shop.name}_analysts`
    await asPostgres(`CREATE ROLE ${group}`)
    await closeTemp(shop)
    const write = await shop.add({ access: 'write', memberOf: [group] })
    await shop.apply()
    await asPostgres(`GRANT TEMP ON DATABASE ${shop.sql} TO ${group}`)
    await warningWith(shop, `revoke TEMP on the database from "${group}"`)
    await shop.apply(shop.open())
    expect(await may(await shop.enter(write), 'CREATE TEMP TABLE t (); DELETE FROM audit')).toBe(true)
  })

  test('the SQL for a hidden table gives write no more than the operator would', async () => {
    const { shop, asPostgres } = await shopOfPostgres(kit, AUDITED + AUDIT_TRIGGER)
    const write = await shop.add({ access: 'write' })
    await shop.apply()
    await asPostgres(`REVOKE ALL ON orders FROM ${shop.name}_write`)
    await paste(kit, shop.name, await warningWith(shop, 'Unless that is intended'))
    const session = await shop.enter(write)
    expect(await hijack(session)).toBeUndefined()
    expect(await may(session, 'TABLE orders')).toBe(true)
  })

  test('a definer function with a BEGIN ATOMIC body gets the warning too, whose SQL stops the attack', async () => {
    const { shop, app, asApp } = await existingShop(kit)
    await asApp(`${AUDITED} ${AUDIT_TRIGGER}
      CREATE FUNCTION empty() RETURNS void SECURITY DEFINER LANGUAGE sql BEGIN ATOMIC DELETE FROM items; END`)
    const read = await shop.add({ access: 'read' })
    await shop.apply()
    expect(await hijack(await shop.enter(read), 'SELECT empty()')).toBe(app)
    await paste(kit, shop.name, await warningWith(shop, 'The function public.empty()'))
    expect(await hijack(await shop.enter(read), 'SELECT empty()')).toBeUndefined()
  })
}

const LEAK = `CREATE FUNCTION vault.verifier() RETURNS text SECURITY DEFINER SET search_path = pg_catalog, pg_temp
  LANGUAGE sql AS $$SELECT rolpassword FROM pg_authid WHERE rolname = 'postgres'$$;`
const STEAL = 'SELECT vault.verifier()'

function testAdminFunctions(kit: Kit): void {
  test("read gets no USAGE on an admin's schema that has no relation", async () => {
    const { shop } = await shopOfPostgres(
      kit,
      `CREATE TABLE t (); CREATE SCHEMA vault; ${LEAK} CREATE SCHEMA empty`,
    )
    const read = await shop.add({ access: 'read' })
    expect(await shop.warnings()).toEqual([])
    expect(await allowedOf(await shop.enter(read), ['TABLE t', STEAL])).toEqual(['TABLE t'])
    expect(
      await shop.asAdmin(`SELECT WHERE has_schema_privilege('${read.username}', 'empty', 'USAGE')`),
    ).toEqual([])
  })

  test.each([
    ['a definer function', LEAK],
    [
      'a function in an untrusted language',
      "CREATE FUNCTION vault.verifier() RETURNS text LANGUAGE internal AS 'pgsql_version';",
    ],
  ])('a schema with tables is withheld while read could call %s of an admin there', async (_, create) => {
    const { shop, asPostgres } = await shopOfPostgres(
      kit,
      `CREATE SCHEMA vault; CREATE TABLE vault.t (); ${create}`,
    )
    await asPostgres(`CREATE ROLE ${shop.name}_pooler`)
    const read = await shop.add({ access: 'read' })
    await shop.apply()
    const session = await shop.enter(read)
    expect(await allowedOf(session, ['TABLE vault.t', STEAL])).toEqual([])

    await paste(kit, shop.name, await warningWith(shop, 'withholds the schema vault'))
    expect(await shop.warnings()).toEqual([])
    expect(await allowedOf(session, ['TABLE vault.t', STEAL])).toEqual(['TABLE vault.t'])
    const poolerKeepsIt = `SELECT WHERE has_function_privilege('${shop.name}_pooler', 'vault.verifier()', 'EXECUTE')`
    expect(await shop.asAdmin(poolerKeepsIt)).toHaveLength(1)
  })

  test.each([
    [
      'a schema that 0.5.0 has granted',
      'CREATE SCHEMA vault; GRANT USAGE ON SCHEMA vault TO %_read, %_write, %_mintonce;',
    ],
    ['a schema that is open to PUBLIC', 'CREATE SCHEMA vault; GRANT USAGE ON SCHEMA vault TO PUBLIC;'],
  ])('the status prints the REVOKE for such a function in %s', async (_, schema) => {
    const { shop, asPostgres } = await shopOfPostgres(kit, 'CREATE TABLE t ()')
    const read = await shop.add({ access: 'read' })
    await shop.apply()
    await asPostgres(schema.replaceAll('%', shop.name) + LEAK)
    await paste(kit, shop.name, await warningWith(shop, 'can call vault.verifier()'))
    expect(await shop.warnings()).toEqual([])
    expect(await allowedOf(await shop.enter(read), ['TABLE t', STEAL])).toEqual(['TABLE t'])
  })

  test('read gets no view that calls such a function', async () => {
    const { shop } = await shopOfPostgres(
      kit,
      `CREATE SCHEMA vault; ${LEAK} CREATE VIEW shown AS ${STEAL}; CREATE VIEW indirect AS TABLE shown`,
    )
    const read = await shop.add({ access: 'read' })
    await followAllAdvice(kit, shop)
    expect(await allowedOf(await shop.enter(read), ['TABLE shown', 'TABLE indirect'])).toEqual([])
  })

  test('read cannot reach such a function through an aggregate', async () => {
    const { shop } = await shopOfPostgres(
      kit,
      `CREATE SCHEMA vault; CREATE TABLE vault.t ();
      CREATE FUNCTION vault.step(text, int) RETURNS text SECURITY DEFINER SET search_path = pg_catalog, pg_temp
        LANGUAGE sql AS 'SELECT max(rolpassword) FROM pg_authid';
      CREATE AGGREGATE vault.steal(int) (SFUNC = vault.step, STYPE = text); CREATE VIEW shown AS SELECT vault.steal(1)`,
    )
    const read = await shop.add({ access: 'read' })
    await followAllAdvice(kit, shop)
    const tries = ['TABLE vault.t', 'SELECT vault.steal(1)', 'TABLE shown']
    expect(await allowedOf(await shop.enter(read), tries)).toEqual(['TABLE vault.t'])
  })

  test('read gets no materialized view of an opaque function, and no parent of a foreign table', async () => {
    const { shop } = await shopOfPostgres(
      kit,
      `
      CREATE FUNCTION verifiers() RETURNS SETOF text LANGUAGE plpgsql STABLE AS 'BEGIN RETURN QUERY SELECT rolpassword FROM pg_authid; END';
      CREATE VIEW calling AS SELECT verifiers(); CREATE MATERIALIZED VIEW stored AS TABLE calling; CREATE VIEW above AS TABLE stored;
      CREATE MATERIALIZED VIEW as_xml AS SELECT query_to_xml('SELECT rolpassword FROM pg_authid', true, true, '')::text;
      CREATE TABLE orders (total NUMERIC, at TIMESTAMPTZ);
      CREATE MATERIALIZED VIEW daily AS SELECT date_trunc('day', at), round(sum(total), 2), now() FROM orders GROUP BY 1;
      CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw; CREATE TABLE logs (line TEXT) PARTITION BY LIST (line);
      CREATE FOREIGN TABLE logs_file PARTITION OF logs DEFAULT SERVER files OPTIONS (filename 'PG_VERSION'); CREATE VIEW recent AS TABLE logs`,
    )
    const read = await shop.add({ access: 'read' })
    await followAllAdvice(kit, shop)
    const tries = ['daily', 'calling', 'stored', 'above', 'as_xml', 'logs', 'recent'].map(
      (name) => `TABLE ${name}`,
    )
    expect(await allowedOf(await shop.enter(read), tries)).toEqual(['TABLE daily'])
  })

  test("the status keeps warning while owner can call an admin's function", async () => {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), createDatabase: true })
    await addLevels(shop)
    await shop.apply()
    await shop.asAdmin(`SET ROLE postgres; ${LEAK.replace('vault', 'public')}`)
    expect(await followAllAdvice(kit, shop)).toEqual([
      expect.stringContaining('which can call public.verifier()'),
    ])
  })

  test('memberOf never grants a superuser role, and revokes a role that became one when it is removed from the entry', async () => {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), createDatabase: true })
    const group = `${shop.name}_group`
    await kit.asAdmin(`CREATE ROLE ${group}`)
    const read = await shop.add({ access: 'read', memberOf: [group] })
    await shop.apply()
    read.spec = { access: 'read', memberOf: [group, 'postgres'] }
    expect(await shop.settle()).toMatchObject([
      { state: 'Failed', message: expect.stringContaining('"postgres"') },
    ])
    expect(await may(await shop.enter(read), 'SET ROLE postgres')).toBe(false)

    await kit.asAdmin(`GRANT postgres TO ${group}`)
    read.spec = { access: 'read' }
    await shop.apply()
    expect(await may(await shop.enter(read), 'SET ROLE postgres')).toBe(false)
  })

  const GREET = `CREATE FUNCTION greet() RETURNS text SECURITY DEFINER SET search_path = public LANGUAGE plpgsql
    AS 'BEGIN RETURN quote_ident(session_user); END'`
  const OVERLOAD = `CREATE FUNCTION public.quote_ident(name) RETURNS text LANGUAGE sql AS 'SELECT current_user::text'`

  test("owner may not create objects in an additional database that has an admin's definer function", async () => {
    const { shop: main } = await existingShop(kit)
    const { shop: extra, asPostgres } = await shopOfPostgres(kit, GREET)
    const shop = await createShop(kit, {
      ...(await superuserOf(kit)),
      database: main.name,
      additionalDatabases: [extra.name],
    })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    const session = await shop.enter(owner, extra.name)
    expect(await allowedOf(session, [OVERLOAD, 'CREATE SCHEMA postgres'])).toEqual([])
    await warningWith(shop, 'because the routine public.greet() runs as an admin')

    await asPostgres('ALTER FUNCTION greet SECURITY INVOKER')
    expect(await shop.warnings()).toEqual([])
    expect(await may(session, OVERLOAD)).toBe(true)
    await asPostgres('ALTER FUNCTION greet SECURITY DEFINER')
    await warningWith(shop, 'The function public.greet()')
  })

  test('the same function in server.database fails a new account with owner', async () => {
    const { shop } = await shopOfPostgres(kit, GREET)
    const owner = await shop.add({ access: 'owner' })
    const [result] = await shop.settle()
    expect(await may(await shop.enter(owner), OVERLOAD)).toBe(false)
    expect(result).toMatchObject({ state: 'Failed', message: expect.stringContaining('public.greet()') })
  })
}

function testOtherDatabases(kit: Kit): void {
  async function copyOfProduction(owner = 'postgres') {
    const adminUser = await superuserOf(kit)
    const production = await createShop(kit, { ...adminUser, createDatabase: true })
    const app = await production.add({ access: 'owner' })
    await production.apply()
    await production.asAdmin(`SET ROLE ${production.name}_owner; CREATE TABLE orders AS SELECT 1 AS id`)
    const staging = await createShop(kit, adminUser)
    await kit.asAdmin(
      `CREATE DATABASE ${staging.sql} TEMPLATE ${production.sql} OWNER ${owner.replace('%', production.name)}`,
    )
    return { production, staging, app }
  }

  test.each(['postgres', '%_owner'])(
    "a copy of production that %s owns never gets production's role",
    async (owner) => {
      const { production, staging } = await copyOfProduction(owner)
      const user = await staging.add({ access: 'owner' })
      await staging.add({ access: 'read' })
      const results = await staging.settle()
      expect(JSON.stringify(results)).not.toContain('owners: [')
      expect(results[0]).toMatchObject({
        state: 'Failed',
        message: expect.stringContaining(`the database "${production.name}"`),
      })
      await expect(staging.enter(user, production.name)).rejects.toThrow('denied')
    },
  )

  test("with only read, the status of a copy reports production's roles until a master user has run its SQL", async () => {
    const production = await createShop(kit, { createDatabase: true })
    const { owner, write } = await addLevels(production)
    await production.apply()
    await (await production.enter(owner)).query('CREATE SCHEMA sales; CREATE TABLE sales.orders (id serial)')
    await production.asAdmin(
      'SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()',
    )
    const staging = await createShop(kit)
    const master = { username: `${staging.name}_master`, password: newPassword() }
    await kit.asAdmin(
      `CREATE USER ${master.username} CREATEDB CREATEROLE PASSWORD '${master.password}' IN ROLE ${production.name}_owner`,
    )
    await kit.asAdmin(
      `CREATE DATABASE ${staging.sql} TEMPLATE ${production.sql} OWNER ${production.name}_owner`,
    )
    const read = await staging.add({ access: 'read' })
    const intruders = [
      await production.enter(owner, staging.name),
      await production.enter(write, staging.name),
    ]
    const whoDeletes = () => Promise.all(intruders.map((session) => may(session, 'DELETE FROM sales.orders')))
    expect(await whoDeletes()).toEqual([true, true])

    const asMaster = await kit.connect(master.username, master.password, { database: staging.name })
    for (const text of ['through its owner', 'were copied with the tables']) {
      const [script = ''] = scriptsIn(await warningWith(staging, text))
      for (const statement of script.split(/(?<=pg_temp;) /)) await asMaster.query(statement)
    }
    expect([await whoDeletes(), await staging.warnings(), await production.warnings()]).toEqual([
      [false, false],
      [],
      [],
    ])
    expect(await may(await staging.enter(read), 'TABLE sales.orders')).toBe(true)
  })

  test('a database that another AccountSet lists, or in which it has a manual grant, is not a copy', async () => {
    const adminUser = await superuserOf(kit)
    const [listed, granted] = [await createShop(kit, adminUser), await createShop(kit, adminUser)]
    for (const shop of [listed, granted]) {
      await kit.asAdmin(`CREATE ROLE ${shop.name}_app`)
      await kit.asAdmin(`CREATE DATABASE ${shop.sql} OWNER ${shop.name}_app`)
      await shop.asAdmin(`SET ROLE ${shop.name}_app; CREATE TABLE orders ()`)
      await shop.add({ access: 'read' })
    }
    const other = await createShop(kit, {
      ...adminUser,
      createDatabase: true,
      additionalDatabases: [listed.name],
    })
    await other.add({ access: 'read' })
    await other.apply()
    await listed.asAdmin(`REVOKE CONNECT ON DATABASE ${listed.sql} FROM ${other.name}_read`)
    await granted.asAdmin(`GRANT SELECT ON orders TO ${other.name}_read`)
    expect([await listed.warnings(), await granted.warnings()]).toEqual([[], []])
  })

  test('the status warns if server.owners names a role that owns an unlisted database', async () => {
    const { production, staging } = await copyOfProduction()
    const user = await staging.add({ access: 'owner' })
    const [result] = await staging.apply(staging.open({ owners: [`${production.name}_owner`] }))
    expect(await actsAs(staging, user)).toBe(`${production.name}_owner`)
    expect(result?.warnings).toEqual([expect.stringContaining(`also owns the database "${production.name}"`)])
  })
}

function testMasterUser(kit: Kit): void {
  /** A database of a cloud's master user, which is also the operator's admin user. It has a view of the catalog. */
  async function shopOfMaster(owners: (shop: string) => readonly string[]) {
    const { name } = await createShop(kit)
    const master = { username: `${name}_master`, password: newPassword() }
    await kit.asAdmin(`CREATE ROLE ${master.username} LOGIN CREATEROLE PASSWORD '${master.password}'
      IN ROLE pg_signal_backend, pg_monitor, pg_read_all_data`)
    await kit.asAdmin(`CREATE DATABASE ${name} OWNER ${master.username}`)
    const asMaster = (await kit.connect(master.username, master.password, { database: name })).query
    await asMaster(`CREATE ROLE ${name}_app; GRANT ${name}_app TO CURRENT_USER; GRANT ALL ON SCHEMA public TO ${name}_app;
      CREATE TABLE secrets (a INT); CREATE VIEW roles AS TABLE pg_authid; CREATE TABLE orders (a INT); ALTER TABLE orders OWNER TO ${name}_app`)
    const shop = await createShop(kit, { ...master, database: name, owners: owners(name) })
    const write = await shop.add({ access: 'write' })
    await shop.apply()
    const tries = ['TABLE orders', 'TABLE secrets', 'DELETE FROM secrets', 'TABLE roles']
    return { shop, asMaster, allowed: async () => allowedOf(await shop.enter(write), tries) }
  }

  test.each([
    ['the application', (name: string) => [`${name}_app`], ['TABLE orders']],
    [
      'the master user too',
      (name: string) => [`${name}_app`, `${name}_master`],
      ['TABLE orders', 'TABLE secrets'],
    ],
  ])(
    'removing server.owners, which named %s, gives the access levels nothing new',
    async (_, owners, expected) => {
      const { shop, allowed } = await shopOfMaster(owners)
      expect(await allowed()).toEqual(expected)
      await shop.apply(shop.open({ owners: undefined }))
      expect(await allowed()).toEqual(expected)
    },
  )

  test("without server.owners, the access levels get the master user's tables with the precautions for an admin", async () => {
    const { shop, asMaster, allowed } = await shopOfMaster(() => [])
    expect(await allowed()).toEqual(['TABLE secrets'])
    await asMaster('CREATE TABLE later (a INT)')
    await shop.apply(shop.open())
    expect(
      await shop.asAdmin(`SELECT WHERE has_table_privilege('${shop.name}_read', 'later', 'SELECT')`),
    ).toHaveLength(1)
  })

  test('the status reports a view of the catalog that an earlier version has granted', async () => {
    const { shop, asMaster, allowed } = await shopOfMaster(() => [])
    await asMaster(`GRANT SELECT ON roles TO ${shop.name}_write`)
    expect(await allowed()).toContain('TABLE roles')
    await paste(kit, shop.name, await warningWith(shop, 'can use 1 object'))
    expect(await allowed()).toEqual(['TABLE secrets'])
  })
}
