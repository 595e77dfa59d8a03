/** The objects of Supabase's services, which share the application's database. */
import { describe, expect, test } from 'vitest'
import { writeHandover } from '../../../cli/import/postgresql/handover.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { DatabaseServer, Login } from '../../support/databases/server.ts'
import { imitateSupabase, SERVICE_TABLES } from '../../support/databases/supabase.ts'
import { createKit } from '../account-sets/kit.ts'
import { startProxy } from '../account-sets/proxy.ts'
import { runImport } from '../import/kit.ts'
import { asMaster, createProject, started } from './project.ts'

const start = () => started(startPostgresql('conda-forge', { imitate: imitateSupabase }))
const projectOn = (server: DatabaseServer, owners?: readonly string[]) =>
  createProject(server, { ...server.master, database: 'postgres', owners })

const SERVICE_OBJECTS = `
  SELECT c.oid::regclass::text AS name, relowner::regrole::text AS owner, relacl::text, nspacl::text
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname IN ('auth', 'realtime', 'storage') ORDER BY 1`

test("the services' tables keep their owners and privileges, and no access level can read them", async () => {
  const server = await start()
  // Older projects let the master user act as the services.
  await server.asAdmin('GRANT supabase_auth_admin, supabase_storage_admin, supabase_realtime_admin TO master')
  const before = await server.asAdmin(SERVICE_OBJECTS)
  const project = projectOn(server)
  const { accounts = [] } = project.world.set().spec
  project.world.edit({ accounts: [...accounts, { name: 'worker', access: 'write' }] })

  expect((await project.followRemedies()).join()).not.toMatch(/auth\.|storage\.|realtime\.|OWNER TO|owners:/)
  for (const account of ['web-a', 'worker', 'reports']) {
    const login = await project.mint(account)
    for (const table of Object.keys(SERVICE_TABLES))
      await expect(login.query(`TABLE ${table}`), `${account} on ${table}`).rejects.toThrow(
        'permission denied',
      )
  }
  expect(await server.asAdmin(SERVICE_OBJECTS)).toEqual(before)
  expect(await project.findings()).toEqual([])
})

test("a security check includes the services' tables", async () => {
  const server = await start()
  const project = projectOn(server)
  await project.followRemedies()
  await server.asAdmin('GRANT DELETE ON auth.users TO postgres_read')
  expect(await project.findings()).toEqual([
    expect.stringMatching(/more privileges than access: read includes, .* auth\.users/),
  ])
})

test("a service's role in server.owners counts as the application's", async () => {
  const server = await start()
  const findings = await projectOn(server, ['supabase_auth_admin']).findings()
  expect(findings).toContainEqual(expect.stringContaining('auth.users'))
  expect(findings.join()).not.toMatch(/storage\.|realtime\./)
})

test.each([
  ['an ordinary server', () => started(startPostgresql('conda-forge', { imitatesRds: true }))],
  ['Supabase', start],
])("on %s, an application's own schema auth is granted, and advised on", async (_, startServer) => {
  const server = await startServer()
  await asMaster(server, 'CREATE ROLE accounts; GRANT accounts TO master; CREATE DATABASE shop')
  await asMaster(
    server,
    'CREATE SCHEMA auth AUTHORIZATION accounts; SET ROLE accounts; CREATE TABLE auth.users AS SELECT 1 AS id',
    'shop',
  )
  const settings: { database: string; owners?: readonly string[] } = { ...server.master, database: 'shop' }
  const project = createProject(server, settings)
  expect(await project.findings()).toContainEqual(
    expect.stringMatching(/auth\.users.* owners: \["accounts"\]/),
  )

  settings.owners = ['accounts']
  project.world.edit({ server: { ...project.world.set().spec.server, owners: settings.owners } })
  await project.findings()
  expect(await (await project.mint('reports')).query('TABLE auth.users')).toEqual([{ id: 1 }])
})

test("import does not list the services' roles as owners", async () => {
  const server = await start()
  await asMaster(
    server,
    'CREATE ROLE app; GRANT app TO master; GRANT CREATE ON SCHEMA public TO app; SET ROLE app; CREATE TABLE orders ()',
  )
  const { set } = await runImport({ server, admin: server.master as Login, database: 'postgres' })
  expect(set.spec.server.owners).toEqual(['app'])
})

describe('handover.sql', () => {
  const SIGN_UP = 'SET ROLE supabase_auth_admin; INSERT INTO auth.users DEFAULT VALUES; SET ROLE NONE'
  const sql = writeHandover({
    databases: ['postgres'],
    oldOwner: 'master',
    operatorUser: 'master',
    otherOwners: [],
  })

  /** The usual trigger that gives each new user a profile. */
  async function startWithTrigger(security: 'DEFINER' | 'INVOKER') {
    const server = await start()
    await server.asAdmin(
      'GRANT TRIGGER ON auth.users TO master; GRANT USAGE ON SCHEMA auth TO supabase_auth_admin',
    )
    await asMaster(
      server,
      `CREATE TABLE profiles (id int);
      CREATE FUNCTION add_profile() RETURNS trigger SECURITY ${security} SET search_path = '' LANGUAGE plpgsql
        AS 'BEGIN INSERT INTO public.profiles VALUES (NEW.id); RETURN NEW; END';
      CREATE TRIGGER add_profile AFTER INSERT ON auth.users FOR EACH ROW EXECUTE FUNCTION add_profile()`,
    )
    return { server, handOver: () => server.psql(server.master as Login, 'postgres', sql).catch(String) }
  }

  test("advises a fix for a sign-up trigger that keeps it working, and leaves the services' schemas alone", async () => {
    const { server, handOver } = await startWithTrigger('DEFINER')
    const stop = await handOver()
    expect(stop).toContain('Supabase needs public.add_profile() for auth.users. Give it to an ordinary role')
    expect(stop).not.toContain('ALTER ROUTINE')

    await asMaster(
      server,
      `CREATE ROLE sign_up; GRANT sign_up TO master; GRANT CREATE ON SCHEMA public TO sign_up;
      GRANT INSERT ON profiles TO sign_up; ALTER FUNCTION add_profile OWNER TO sign_up`,
    )
    expect(await handOver()).not.toContain('psql has failed')
    await server.asAdmin(SIGN_UP)
    const owners = `SELECT (SELECT tableowner::text FROM pg_tables WHERE tablename = 'profiles') AS profiles,
      (SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'extensions') AS extensions,
      (SELECT count(*)::int FROM profiles) AS count`
    expect(await server.asAdmin(owners)).toEqual([
      { profiles: 'postgres_owner', extensions: 'master', count: 1 },
    ])
  })

  test("does not advise a new owner for a service's table that depends on the application", async () => {
    const stop = await (await startWithTrigger('INVOKER')).handOver()
    expect(stop).toMatch(/through: auth\.users.*Supabase's tables must keep their owners/s)
  })
})

test("read gets no view of the master user that shows a service's table", async () => {
  const server = await start()
  await asMaster(server, 'CREATE VIEW people AS TABLE auth.users')
  const project = projectOn(server)
  await project.followRemedies()
  await expect((await project.mint('reports')).query('TABLE people')).rejects.toThrow('permission denied')
})

test("warns of pg_graphql's function without advising a change to it, unless the application has one too", async () => {
  const server = await start()
  const definer = (name: string) =>
    `CREATE FUNCTION ${name}() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 1'`
  await server.asAdmin(
    `SET LOCAL ROLE supabase_admin; CREATE SCHEMA graphql; ${definer('graphql.get_schema_version')}`,
  )
  const project = projectOn(server)
  const messages = [...(await project.followRemedies()), ...(await project.findings())]
  expect(messages.join()).not.toMatch(/SECURITY INVOKER|another owner|search_path with/)
  expect(await project.findings()).toEqual([expect.stringMatching(/get_schema_version.* this warning stays/)])

  await asMaster(server, definer('total'))
  expect(await project.findings()).toContainEqual(
    expect.stringMatching(/public\.total\(\).* SECURITY INVOKER/),
  )
})

test('a step that keeps closing its connection is tried twice and named, and a revocation goes on', async () => {
  const server = await start()
  const kit = createKit('postgresql', () => server)
  const proxy = await startProxy(server.endpoint.port)
  let crashes = 0
  proxy.edit = (data) => {
    if (!data.includes('CREATE ROLE "postgres_read"')) return data
    crashes++
    // The server closes the connection after a message of an unknown type.
    return Buffer.from('?\0\0\0\x04')
  }
  const endpoint = {
    ...server.master,
    database: 'postgres',
    port: proxy.port,
    tls: { mode: 'disable' },
  } as const
  const user = kit.account({}, kit.open(endpoint, { timing: { now: () => 0, waitMs: 300_000 } }))
  const session = await user.connect(await user.live(), { database: 'postgres' })

  user.spec = { access: 'read' }
  for (const _ of Array(5))
    expect(await user.reconcile()).toMatchObject({
      state: 'Pending',
      message: expect.stringContaining('lost while the operator was creating the roles of the access levels'),
    })
  expect(crashes).toBe(2)

  user.revoke()
  await user.apply()
  expect(await isAlive(session)).toBe(false)
})
