/** The differences between two users that only PostgreSQL has. */
import { readFile, writeFile } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { codeOf } from '../../support/pages/code.ts'
import type { Kit } from './kit.ts'
import { createEntry } from './unequal-users-kit.ts'

const REVOKE_RULES =
  'REVOKE ALL ON pg_hba_file_rules FROM mintonce; REVOKE ALL ON FUNCTION pg_hba_file_rules FROM mintonce'

export function testPostgresqlEdgeCases(kit: Kit): void {
  testObjects(kit)
  testLogins(kit)
  testExclusiveAccess(kit)
}

export function testPostgresqlGrants(kit: Kit): void {
  test('copies grants on every kind of object, policies, roles, attributes and settings, in both directions', async () => {
    const { shop, a, b, fix, may } = await createEntry(kit, { access: 'read' })
    const odd = '"it\'s ""odd""\n\\é$$"'
    await shop.asAdmin(`
      CREATE SCHEMA reports; CREATE TABLE reports.${odd} ("a, b" int); CREATE SEQUENCE reports.ids;
      CREATE FUNCTION reports.one(int) RETURNS int RETURN 1; CREATE DOMAIN reports.amount AS int; SELECT lo_create(7);
      REVOKE ALL ON FUNCTION reports.one FROM PUBLIC; REVOKE ALL ON TYPE reports.amount FROM PUBLIC;
      CREATE FOREIGN DATA WRAPPER wrapper; CREATE SERVER remote FOREIGN DATA WRAPPER wrapper;
      ALTER TABLE prices ENABLE ROW LEVEL SECURITY; CREATE POLICY mine ON prices TO ${a.sql}, app USING (TRUE);
      GRANT INSERT, DELETE ON prices TO ${a.sql}; GRANT USAGE ON SCHEMA reports TO ${a.sql};
      GRANT SELECT ("a, b"), UPDATE ("a, b") ON reports.${odd} TO ${a.sql}; GRANT USAGE ON reports.ids TO ${a.sql};
      GRANT EXECUTE ON FUNCTION reports.one TO ${a.sql}; GRANT USAGE ON TYPE reports.amount TO ${a.sql};
      GRANT SELECT ON LARGE OBJECT 7 TO ${a.sql}; GRANT USAGE ON FOREIGN SERVER remote TO ${a.sql};
      ALTER DEFAULT PRIVILEGES FOR ROLE app IN SCHEMA reports GRANT SELECT ON TABLES TO ${a.sql};
      GRANT CREATE ON DATABASE ${shop.sql} TO ${b.sql}; GRANT pg_read_all_settings TO ${b.sql};
      ALTER ROLE ${b.sql} CREATEDB; ALTER ROLE ${b.sql} SET work_mem = '5MB'`)
    const ofA = `INSERT INTO prices VALUES (1, 1); UPDATE reports.${odd} SET "a, b" = "a, b" + reports.one(1);
      SELECT nextval('reports.ids'), lo_get(7)`
    expect(await may(b, ofA)).toBe(false)

    await fix(`Only ${JSON.stringify(a.username)} has`, `Only ${JSON.stringify(b.username)} has`)
    expect([await may(b, ofA), await may(a, 'CREATE SCHEMA fresh; DROP SCHEMA fresh')]).toEqual([true, true])
    const stateOf = ({ username }: typeof a) =>
      shop.asAdmin(`SELECT rolcreatedb, rolconfig, pg_has_role(oid, 'pg_read_all_settings', 'USAGE'),
          ARRAY(SELECT pg_describe_object(classid, objid, objsubid) FROM pg_shdepend WHERE refobjid = r.oid ORDER BY 1) AS objects
        FROM pg_roles r WHERE rolname = $$${username}$$`)
    expect(await stateOf(b)).toEqual(await stateOf(a))
  })
}

function testObjects(kit: Kit): void {
  test('finds a further privilege on the same table when a password is minted', async () => {
    const { shop, a, b, finding } = await createEntry(kit, { access: 'read' })
    await shop.asAdmin(`GRANT SELECT ON prices TO ${a.sql}, ${b.sql}`)
    expect(await finding()).toBeUndefined()
    await shop.asAdmin(`GRANT INSERT ON prices TO ${a.sql}`)
    await b.mint()
    expect(await finding()).toContain(`has INSERT on the table public.prices in the database "${shop.name}"`)
  })

  test('one script copies a grant on all tables', async () => {
    const { shop, a, fix } = await createEntry(kit, { memberOf: ['app'] })
    await shop.asAdmin(`DO $$ BEGIN FOR i IN 1..600 LOOP EXECUTE format('CREATE TABLE t%s ()', i); END LOOP; END $$;
      GRANT SELECT ON ALL TABLES IN SCHEMA public TO ${a.sql}`)
    await fix('SELECT on the table public.prices')
  })

  test('ignores temporary tables, and grants that do not take effect under the current entry', async () => {
    const { shop, a, b, edit, finding, fix, may } = await createEntry(kit, { access: 'write' })
    await shop.asAdmin(
      `GRANT INSERT ON prices TO ${shop.name}_write, ${a.sql}; GRANT SELECT ON prices TO PUBLIC, ${a.sql}`,
    )
    await (await shop.enter(a)).query('CREATE TEMP TABLE scratch (id serial)')
    b.revoke()
    expect(await finding()).toBeUndefined()

    await kit.asAdmin(`GRANT CONNECT ON DATABASE ${shop.sql} TO app`)
    edit({ role: 'app' })
    expect(await finding()).toBeUndefined()
    expect(await may(a, 'INSERT INTO prices VALUES (1, 1)')).toBe(false)

    edit({ access: 'read' })
    await fix('has INSERT on the table public.prices')
  })

  test("gives one user's tables to the owner of the database if both are its members, or else to a new role", async () => {
    const { shop, a, b, edit, fix, may } = await createEntry(kit, { access: 'read' })
    await shop.asAdmin(`ALTER TABLE prices OWNER TO ${a.sql}`)
    await fix('ownership of the table public.prices', 'CREATE ROLE')
    expect([
      await may(a, 'ALTER TABLE prices ADD x int'),
      await may(b, 'ALTER TABLE prices ADD y int'),
    ]).toEqual([true, true])

    await kit.asAdmin(`ALTER DATABASE ${shop.sql} OWNER TO app`)
    edit({ memberOf: ['app'] })
    await shop.asAdmin(`CREATE TABLE later (); ALTER TABLE later OWNER TO ${b.sql}`)
    await fix('TO "app";', 'other roles to the new owner, then set role: "app"')
    expect(await may(a, 'DROP TABLE later')).toBe(true)
  })

  test('names a database that the admin user cannot enter, and prints a script for it', async () => {
    const { shop, a, b, fix, may } = await createEntry(kit, { memberOf: ['app'] })
    await kit.asAdmin(
      `ALTER DATABASE ${shop.sql} OWNER TO app; REVOKE ALL ON DATABASE ${shop.sql} FROM PUBLIC, mintonce`,
    )
    await shop.asAdmin(
      `GRANT SELECT ON prices TO ${a.sql}; CREATE POLICY mine ON prices TO ${a.sql} USING (TRUE)`,
    )
    await fix(`a grant or a policy on 2 objects in the database "${shop.name}"`)
    expect(await may(b, 'TABLE prices')).toBe(true)
  })
}

function testLogins(kit: Kit): void {
  test('the remedies for CONNECT, an attribute and a setting cover both users', async () => {
    const { shop, a, b, finding, warnings, run } = await createEntry(kit, { access: 'read' })
    b.revoke()
    await kit.asAdmin(`REVOKE CONNECT ON DATABASE ${shop.sql} FROM PUBLIC, ${shop.name}_read;
      ALTER ROLE ${a.sql} BYPASSRLS; ALTER ROLE ${b.sql} BYPASSRLS; ALTER ROLE ${shop.name}_read SET work_mem = '5MB'`)
    const before = await warnings()
    const texts = ['not allowed to connect', 'BYPASSRLS', 'work_mem']
    for (const text of texts)
      await run(
        before.find((warning) => warning.includes(text))?.replace("the database's owner", 'a superuser'),
      )
    expect(await finding()).toBeUndefined()
    await b.mint()
    expect((await warnings()).filter((warning) => texts.some((text) => warning.includes(text)))).toEqual([])
  })

  test('the remedy for a role that somebody else has granted covers both users', async ({ skip }) => {
    const isOld = await kit.asAdmin("SELECT WHERE current_setting('server_version_num')::int < 160000")
    skip(isOld.length > 0, 'the admin user can revoke any grant of a role')
    const { shop, a, b, edit, run } = await createEntry(kit, { memberOf: ['app'] })
    await kit.asAdmin(`GRANT app TO ${a.sql}, ${b.sql}`)
    b.revoke()
    edit({})
    await run((await shop.settle())[0]?.message)
    await b.mint()
    expect(await shop.settle()).toMatchObject([{ state: 'Applied' }, { state: 'Applied' }])
  })

  test('finds CONNECT for one user, although the users act as a role', async () => {
    const { shop, a, fix } = await createEntry(kit, { role: 'app' })
    await kit.asAdmin(
      `REVOKE CONNECT ON DATABASE ${shop.sql} FROM PUBLIC; GRANT CONNECT ON DATABASE ${shop.sql} TO ${a.sql}`,
    )
    await fix(`has CONNECT on the database ${shop.name}`)
  })

  test('finds a rule in pg_hba.conf for one user, if the admin user may read the rules', async () => {
    const { shop, a, finding } = await createEntry(kit, { role: 'app' })
    const [{ hba_file } = {}] = await kit.asAdmin('SHOW hba_file')
    const file = String(hba_file)
    const original = await readFile(file, 'utf8')
    onTestFinished(() => writeFile(file, original))
    const user = `"${a.username.replaceAll('"', '""')}"`
    // The rule for all users includes the first one.
    await writeFile(file, `host all ${user} 127.0.0.1/32 md5\nhost all ${user} 10.0.0.0/8 md5\n${original}`)
    expect(await finding()).toBeUndefined()

    await kit.forThisTest(codeOf('#login-postgresql-rules'), REVOKE_RULES)
    const operator = shop.open()
    expect(await finding(operator)).toMatch(
      /has the rule in line 2 of pg_hba\.conf\. .* to line 2 of pg_hba\.conf/,
    )

    await kit.asAdmin(REVOKE_RULES)
    await kit.asAdmin(`GRANT pg_read_all_settings TO ${a.sql}`)
    expect(await finding(operator), 'the comparison continues without the rules').toContain(
      'pg_read_all_settings',
    )
  })
}

function testExclusiveAccess(kit: Kit): void {
  const NONE = [undefined, undefined]

  test.for([
    ['a grant', 'GRANT SELECT ON prices TO %', 'SELECT on the table public.prices'],
    ['a policy', 'CREATE POLICY mine ON prices TO % USING (TRUE)', 'the policy mine'],
    ['an attribute', 'ALTER ROLE % BYPASSRLS', 'BYPASSRLS'],
  ] as const)('%s from an administrator is exclusive access', async ([, sql, what]) => {
    const { shop, b, exclusive, fix } = await createEntry(kit, { access: 'read' })
    await shop.asAdmin(sql.replace('%', b.sql))
    expect(await exclusive()).toEqual([undefined, expect.stringContaining(what)])
    await fix()
    expect(await exclusive()).toEqual(NONE)
  })

  test.for(['open', 'closed'])(
    'nothing that a session creates is exclusive access, in a database that is %s to the admin user',
    async (state) => {
      const { shop, a, b, exclusive, finding, may } = await createEntry(kit, { memberOf: ['app'] })
      await shop.asAdmin(`ALTER DATABASE ${shop.sql} OWNER TO app; GRANT CREATE ON SCHEMA public TO app`)
      if (state === 'closed') await kit.asAdmin(`REVOKE ALL ON DATABASE ${shop.sql} FROM PUBLIC, mintonce`)
      const ofSession = `CREATE TABLE mine (); CREATE POLICY own ON mine TO ${b.sql} USING (TRUE);
        GRANT SELECT ON mine TO ${b.sql}; REVOKE ALL ON mine FROM CURRENT_USER;
        CREATE TABLE ours (); ALTER TABLE ours OWNER TO app; REVOKE ALL ON ours FROM app;
        GRANT SELECT ON ours TO CURRENT_USER; ALTER ROLE CURRENT_USER SET work_mem = '5MB'`
      expect(await may(a, ofSession)).toBe(true)
      expect(await finding()).toContain(`Only ${JSON.stringify(b.username)} has`)
      expect(await exclusive()).toEqual(NONE)

      await shop.asAdmin(`GRANT SELECT ON prices TO ${a.sql}`)
      expect([await may(a, 'TABLE prices'), await may(b, 'TABLE prices')]).toEqual([true, false])
      expect(await exclusive()).toEqual([expect.stringContaining(shop.name), undefined])
    },
  )

  test('pg_hba.conf gives exclusive access if it rejects one user, and a warning if it rejects both', async () => {
    const { shop, a, b, exclusive, warnings, may } = await createEntry(kit, { access: 'read' })
    const [{ hba_file } = {}] = await kit.asAdmin('SHOW hba_file')
    const file = String(hba_file)
    const original = await readFile(file, 'utf8')
    const logsIn = (user: typeof a) => may(user, 'SELECT 1').catch(() => false)
    /** The rules keep the `users` out. */
    async function shutOut(users: readonly (typeof a)[], toRules: (user: string) => string): Promise<void> {
      await writeFile(file, `${users.map(({ sql }) => `${toRules(sql)}\n`).join('')}${original}`)
      await kit.asAdmin('SELECT pg_reload_conf()')
      const expected = [a, b].map((user) => !users.includes(user))
      await expect.poll(() => Promise.all([a, b].map(logsIn)), { timeout: 20_000 }).toEqual(expected)
    }
    const reject = (...users: readonly (typeof a)[]) =>
      shutOut(users, (user) => `host all ${user} all reject`)
    onTestFinished(() => writeFile(file, original))
    await kit.forThisTest(codeOf('#login-postgresql-rules'), REVOKE_RULES)
    const operator = shop.open()
    const ofRules = async () => (await warnings(operator)).filter((text) => text.includes('pg_hba.conf'))

    await reject(b)
    expect(await exclusive(operator)).toEqual([expect.stringContaining('line 1 of pg_hba.conf'), undefined])
    expect(await ofRules()).toEqual([expect.stringContaining(`Remove ${b.sql} from line 1`)])

    await reject(a, b)
    const warning = expect.stringContaining(`No rule in pg_hba.conf lets an application log in`)
    expect([await ofRules(), await exclusive(operator)]).toEqual([[warning, warning], NONE])

    await shutOut([a, b], (user) => `local all ${user} trust\nhost all ${user} all reject`)
    expect(await ofRules(), 'applications do not use the socket').toEqual([warning, warning])

    await reject()
    expect(await ofRules()).toEqual([])

    const overTls = { database: shop.name, ssl: { ca: kit.server().endpoint.tls.ca } }
    await writeFile(file, `hostssl all ${b.sql} 127.0.0.1/32 scram-sha-256 clientcert=verify-ca\n${original}`)
    await kit.asAdmin('SELECT pg_reload_conf()')
    await expect.poll(() => b.connect('any', overTls).catch(String)).toContain('client certificate')
    expect(await exclusive(operator)).toEqual([expect.stringContaining('line 1 of pg_hba.conf'), undefined])
    await writeFile(file, original)
    await kit.asAdmin('SELECT pg_reload_conf()')
  })
}
