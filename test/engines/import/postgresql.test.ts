/** The unusual cases of `import` and its handover.sql, on real servers. test/control-plane/import.test.ts follows all the steps for each usual layout. */
import { readFile, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { identifier } from '../../../controllers/databases/postgresql/client.ts'
import { newPassword } from '../../support/databases/server.ts'
import { keepRunning, MIGRATIONS, QUERIES, SHOP } from '../../support/databases/shop.ts'
import { eventually } from '../../support/eventually.ts'
import { deployment, toEnv } from '../../support/in-memory/import-world.ts'
import {
  testHandoverChecks,
  testHandoverPrivileges,
  testHandoverSubscriptions,
  testHandoverTarget,
  testHandoverViews,
} from './handover.ts'
import { HOST, runImport, tryImport, userOf } from './kit.ts'
import { SERVERS, SERVERS_OF_RUN, type Setting, setUp, web } from './postgresql-setting.ts'

const OF_ADMINISTRATOR = `
  SELECT identity FROM (SELECT tableoid, oid, relowner FROM pg_class UNION ALL SELECT tableoid, oid, proowner FROM pg_proc
    UNION ALL SELECT tableoid, oid, typowner FROM pg_type UNION ALL SELECT tableoid, oid, nspowner FROM pg_namespace
    UNION ALL SELECT tableoid, oid, stxowner FROM pg_statistic_ext) o (class, id, owner), pg_identify_object(class, id, 0)
  WHERE id >= 16384 AND pg_get_userbyid(owner) = current_user AND identity !~ 'citext|pg_temp|pg_toast|\\[\\]' AND type <> 'type'
    AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = id AND deptype = 'e')`

function testHandover({ state, kit, enter, createDatabase, handOver, operatorFor }: Setting) {
  test('an application that is logged in as the administrator has no failed statement, and its successor migrates', async () => {
    const { admin } = state
    const old = await createDatabase('shop', SHOP)
    await old.query(`ALTER ROLE CURRENT_USER IN DATABASE shop SET search_path = billing, public`)
    const imported = await runImport({ ...state, database: 'shop', objects: web(admin, 'shop') })
    expect(imported.stdout).toContain(`${admin.username} owns 7 tables, 4 views, 6 sequences and 1 schema`)
    expect(imported.set.spec.server.owners).toEqual(['shop_owner'])
    expect(imported.stdout).not.toContain('Revoke the old password')

    const stops = [keepRunning(await enter('shop'), QUERIES), keepRunning(await enter('shop'), MIGRATIONS)]
    const first = await handOver(imported)
    expect((await Promise.all(stops.map((stop) => stop()))).flat()).toEqual([])
    expect(first).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/Views that would lose.*: public\.roles\n/),
    })
    expect(first.stderr).toMatch(/Extensions, with their objects: citext\n/)
    expect(await old.query(OF_ADMINISTRATOR)).toEqual([{ identity: 'public.roles' }])

    await old.query('CREATE TABLE public.late (id serial)')
    expect((await handOver(imported)).stderr).toContain('Objects moved to shop_owner: 1\n')

    const account = kit.account(userOf(imported.set.spec.accounts?.[0]), operatorFor(imported))
    const next = await account.connect(await account.live(), { database: 'shop' })
    const changes = [
      "ALTER TYPE state ADD VALUE 'late'",
      'DROP TYPE pair, span',
      'DROP DOMAIN amount CASCADE',
      'DROP TABLE late',
    ]
    for (const sql of [...QUERIES, ...MIGRATIONS, ...changes]) await next.query(sql)
    await expect(next.query('TABLE roles')).rejects.toThrow('permission denied')
  })

  test('outside the cluster, psql verifies the server, and readers keep what they had from the administrator', async () => {
    await createDatabase('far', 'CREATE TABLE t (id serial)')
    const flags = ['--host=127.0.0.1', `--port=${state.server.endpoint.port}`, '--tls-mode=verify-full']
    const forReaders = await runImport({ ...state, database: 'far', flags })
    expect(forReaders.set.spec.server.owners).toEqual([state.admin.username])
    const account = kit.account({ access: 'read' }, operatorFor(forReaders))
    const reader = await account.connect(await account.live(), { database: 'far' })
    await reader.query('TABLE t')

    const env = toEnv({
      PGHOST: '127.0.0.1',
      PGUSER: state.admin.username,
      PGPASSWORD: state.admin.password,
      PGDATABASE: 'far',
    })
    const imported = await runImport({
      ...state,
      database: 'far',
      flags,
      objects: deployment('shop/far', { env }),
    })
    expect(await handOver(imported)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('far_owner: 1\n'),
    })
    await reader.query('TABLE t')
  })

  test('stops at code that runs as the admin user, and continues after the printed SQL has run', async () => {
    const sql =
      "CREATE TABLE t (); CREATE FUNCTION f() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 1'"
    const old = await createDatabase('coded', sql)
    const imported = await runImport({ ...state, database: 'coded', objects: web(state.admin, 'coded') })
    expect(imported.stdout).toContain('handover.sql will stop at public.f()')
    const { code, stderr } = await handOver(imported)
    expect(code).not.toBe(0)
    expect(await old.query("SELECT FROM pg_roles WHERE rolname = 'coded_owner'")).toEqual([])

    await old.query(/^ALTER .*;$/m.exec(stderr)?.[0] ?? 'no statement')
    expect((await handOver(imported)).code).toBe(0)
    expect(await old.query(OF_ADMINISTRATOR)).toEqual([])
  })
}

function testHandoverCases({ state, kit, enter, createDatabase, handOver }: Setting) {
  test('the access levels cover the transferred objects, a hidden table stays hidden, and "$user" keeps its meaning', async () => {
    const { username } = state.admin
    const old = await createDatabase(
      'levels',
      `CREATE SCHEMA ${username}; CREATE TABLE shown (id serial); CREATE TABLE hidden ()`,
    )
    for (const [is, role] of Object.entries({ read: 'read', write: 'write', notes: 'mintonce' }))
      await old.query(
        `CREATE ROLE levels_${role}; COMMENT ON ROLE levels_${role} IS '{"mintonce":{"database":"levels","is":"${is}"}}'`,
      )
    await old.query('GRANT REFERENCES ON hidden TO levels_mintonce')
    await old.query("ALTER ROLE CURRENT_USER IN DATABASE levels SET work_mem = '7MB'")
    const imported = await runImport({ ...state, database: 'levels', objects: web(state.admin, 'levels') })
    expect((await handOver(imported)).code).toBe(0)

    const rights =
      await old.query(`SELECT has_schema_privilege('levels_read', '${username}', 'USAGE') AS schema,
      has_table_privilege('levels_read', 'shown', 'SELECT') AS reads, has_table_privilege('levels_read', 'shown', 'INSERT') AS gains,
      has_table_privilege('levels_write', 'shown', 'INSERT') AND has_sequence_privilege('levels_write', 'shown_id_seq', 'USAGE') AS writes,
      has_table_privilege('levels_mintonce', 'shown', 'REFERENCES') AS marked, has_table_privilege('levels_read', 'hidden', 'SELECT') AS hidden`)
    expect(rights).toEqual([
      { schema: true, reads: true, gains: false, writes: true, marked: true, hidden: false },
    ])
    const settings = await old.query(
      "SELECT setconfig FROM pg_db_role_setting WHERE setrole = 'levels_owner'::regrole",
    )
    expect(settings).toEqual([{ setconfig: [`search_path=${username}, public`, 'work_mem=7MB'] }])
  })

  test('members of the admin role keep access to its tables, and unusual names are quoted', async () => {
    const odd = { username: 'a\'"\\$$ %s;\u2028', password: newPassword() }
    const name = identifier(odd.username)
    const old = await createDatabase('odd', `CREATE USER ${name} CREATEROLE PASSWORD '${odd.password}'`)
    await old.query(`GRANT ${name} TO CURRENT_USER; ALTER DATABASE odd OWNER TO ${name}`)
    if (!state.server.master) await old.query(`ALTER ROLE ${name} SUPERUSER`)
    await (await enter('odd', odd)).query('CREATE TABLE t (id serial)')
    await kit.asAdmin(`CREATE USER deputy PASSWORD '${odd.password}' IN ROLE ${name}`)
    const objects = web({ ...odd, username: encodeURIComponent(odd.username) }, 'odd')
    const imported = await runImport({ ...state, database: 'odd', objects }, [odd.password])
    expect(await handOver(imported)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('odd_owner: 1\n'),
    })
    await (await enter('odd', { ...odd, username: 'deputy' })).query('INSERT INTO t DEFAULT VALUES')
  })

  test('a locked table is transferred after its transaction ends, and does not block other tables', async () => {
    const old = await createDatabase('busy', 'CREATE TABLE held (id serial); CREATE TABLE free ()')
    const imported = await runImport({ ...state, database: 'busy', objects: web(state.admin, 'busy') })
    await old.query('BEGIN; INSERT INTO held DEFAULT VALUES')
    const running = handOver(imported)
    const watcher = await enter('busy')
    await eventually('the free table has moved', async () => {
      return (
        (await watcher.query("SELECT FROM pg_tables WHERE tablename = 'free' AND tableowner = 'busy_owner'"))
          .length > 0
      )
    })
    await old.query('INSERT INTO held DEFAULT VALUES; COMMIT')
    expect((await running).code).toBe(0)
    expect(await old.query(OF_ADMINISTRATOR)).toEqual([])
  })
}

function testOrdinaryOwner({ state, kit, enter, createDatabase, operatorFor }: Setting) {
  test('an ordinary owner is adopted, and the printed SQL gives the least-privilege admin user all that it needs', async () => {
    const app = { username: 'Shop "app"', password: newPassword() }
    const name = '"Shop ""app"""'
    const administrator = await createDatabase(
      'plain',
      `CREATE USER ${name} PASSWORD '${app.password}'; CREATE USER idle`,
    )
    await administrator.query(`GRANT ALL ON DATABASE plain TO ${name}; GRANT ALL ON SCHEMA public TO ${name}`)
    const old = await enter('plain', app)
    await old.query(
      `${SHOP}; ALTER ROLE CURRENT_USER SET search_path = billing, public; SET search_path = billing, public`,
    )

    const { username, password = '' } = state.server.endpoint
    const objects = web({ ...app, username: encodeURIComponent(app.username) }, 'plain')
    const imported = await runImport(
      { ...state, admin: { username, password }, database: 'plain', objects },
      [app.password],
    )
    expect(imported.stdout).toMatch(
      /Shop "app" +owns all tables +shop\/deployment\/plain\n +1 session from 127.0.0.1/,
    )
    expect(imported.stdout).toMatch(/idle +can only connect +-\n/)
    expect(imported.set.spec).toMatchObject({
      server: { owners: [app.username] },
      accounts: [
        { name: 'plain', access: 'owner' },
        { name: 'old-shop-app', username: app.username, adopt: true },
      ],
    })
    expect(imported.steps.at(-1)?.lines).toEqual([`mintonce import finish ${imported.folder}`])

    const stop = keepRunning(old, [...QUERIES, ...MIGRATIONS])
    for (const sql of imported.steps
      .filter(({ language }) => language === 'sql')
      .flatMap(({ lines }) => lines))
      await administrator.query(sql)
    const operator = operatorFor(imported, { username, password })
    const adopted = kit.account(userOf(imported.set.spec.accounts?.[1]), operator)
    await adopted.apply()
    const successor = kit.account(userOf(imported.set.spec.accounts?.[0]), operator)
    const next = await successor.connect(await successor.live(), { database: 'plain' })
    const reader = kit.account({ access: 'read' }, operator)
    await (await reader.connect(await reader.live(), { database: 'plain' })).query('TABLE summary')
    expect(await stop()).toEqual([])

    adopted.revoke()
    await adopted.apply()
    expect(await adopted.admits(app.password, { database: 'plain' })).toBe(false)
    for (const sql of [...QUERIES, ...MIGRATIONS]) await next.query(sql)
  })
}

function testMistakes({ state, kit }: Setting) {
  test('the error for a wrong flag or wrong credentials suggests which flags to change', async () => {
    const said = async (changes: object) => {
      const { code, stderr, files } = await tryImport({ ...state, database: 'my_app', ...changes })
      expect({ code, files }).toEqual({ code: 1, files: {} })
      return stderr
    }
    const weak = { username: 'weak', password: newPassword() }
    await kit.asAdmin(`CREATE USER weak PASSWORD '${weak.password}'`)
    expect(await said({ admin: { ...state.admin, password: 'wrong-one' } })).toMatch(
      /^The server shop-db.db.svc:5432 rejected the admin user: .* Check the Secret in --admin-secret\./,
    )
    expect(await said({ admin: weak })).toContain('"weak" may not create users. Give an administrator')
    expect(await said({ database: 'nope' })).toMatch(/no database "nope", only .*: correct --database/)
    expect(await said({ flags: ['--owners=nobody'] })).toContain('no role "nobody": correct --owners')
    expect(await said({ flags: ['--admin-database=nope'] })).toContain('set --admin-database to')
  })

  test("through a tunnel, verify-full checks the Service's name", async () => {
    const run = { ...state, database: 'my_app', flags: ['--tls-mode=verify-full'] }
    expect((await tryImport(run)).stderr).toMatch(/shop-db.db.svc.* set --tls-mode to verify-ca\.\n$/)
    const pair = await state.server.authority.serverFor([HOST, '127.0.0.1'])
    for (const [setting, file] of Object.entries({
      ssl_cert_file: pair.certFile,
      ssl_key_file: pair.keyFile,
    }))
      await writeFile(String((await kit.asAdmin(`SHOW ${setting}`))[0]?.[setting]), await readFile(file))
    await kit.asAdmin('SELECT pg_reload_conf()')
    await eventually('the server has the new certificate', async () => (await tryImport(run)).code === 0)
  })
}

describe.each(SERVERS)('$name', (server) => {
  const setting = setUp(server)
  testHandover(setting)
  testHandoverCases(setting)
  if (SERVERS_OF_RUN.includes(server)) {
    testHandoverViews(setting)
    testHandoverChecks(setting)
    testHandoverSubscriptions(setting)
    testHandoverPrivileges(setting)
  }
  if (server.source === 'debian') testHandoverTarget(setting)
  testOrdinaryOwner(setting)
  if (server.source === 'debian') testMistakes(setting)
})
