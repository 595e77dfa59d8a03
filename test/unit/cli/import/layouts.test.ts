/** What `import` proposes for each way in which a database can be owned. */
import { describe, expect, test } from 'vitest'
import { deployment, toEnv } from '../../../support/in-memory/import-world.ts'
import { HOST, importWith, LOGIN, loggedInAs, PASSWORD, postgresql, role } from './findings.ts'
import { mysql } from './mysql-catalog.ts'

const web = { name: 'web', deliverTo: 'shop/web-login' }
const adopted = (username: string) => ({ name: `old-${username}`, username, adopt: true })

describe('on PostgreSQL', () => {
  test('with several owners, each application acts as its previous role', async () => {
    const found = postgresql([role('migrator'), role('app')], ['migrator', 'postgres', 'app'])
    const { spec, text, files, steps } = await importWith(found, [
      ...loggedInAs('app'),
      ...loggedInAs('migrator', 'shop/migrate'),
    ])
    expect(spec.server.owners).toEqual(['migrator', 'app', 'postgres'])
    expect(spec.accounts).toEqual([
      { ...web, role: 'app' },
      { name: 'migrate', access: 'owner', deliverTo: 'shop/migrate-login' },
      ...['app', 'migrator'].map(adopted),
    ])
    expect(text).toContain('It cannot alter the tables of app and postgres')
    expect(files['handover.sql']).toBeUndefined()
    expect(steps.at(-1)?.title).toContain('Revoke the old password of app and migrator.')
  })

  test('a workload with two users gets Logins that name them', async () => {
    const uriOf = (user: string) => `postgres://${user}:${PASSWORD}@${HOST}/shop`
    const env = toEnv({ MIGRATE_URL: uriOf('flyway'), DATABASE_URL: uriOf('svc') })
    const found = postgresql([role('flyway'), role('svc')], ['flyway'])
    const { spec } = await importWith(found, deployment('shop/api', { env }))
    expect(spec.accounts.flatMap(({ deliverTo }: { deliverTo?: string }) => deliverTo ?? [])).toEqual([
      'shop/api-flyway-login',
      'shop/api-svc-login',
    ])
  })

  test('a workload that reads the admin Secret gets a note', async () => {
    const password = {
      name: 'DB_PASS',
      valueFrom: { secretKeyRef: { name: 'shop-postgresql', key: 'postgres-password' } },
    }
    const env = [password, ...toEnv({ DATABASE_URL: `postgres://postgres:${PASSWORD}@${HOST}/shop` })]
    const { text } = await importWith(postgresql([], ['postgres']), deployment('db/wiki', { env }))
    expect(text).toContain('The admin Secret is also read by db/deployment/wiki')
  })

  test('a user that acts as the owner passes its search_path on to that role', async () => {
    const roles = [
      role('base', { canLogIn: false }),
      role('app', { actsAs: 'base', searchPath: '"a""b", Public' }),
    ]
    const { spec, steps } = await importWith(postgresql(roles, ['base']), loggedInAs('app'))
    expect(spec.accounts).toEqual([{ ...web, access: 'owner' }, adopted('app')])
    expect(steps[0]?.lines).toEqual([
      'SET search_path = pg_catalog, pg_temp;',
      `ALTER ROLE "base" IN DATABASE "shop" SET search_path = E'a"b', E'public';`,
    ])
  })

  test.each([
    ['no application logs in as it', [], []],
    ['--owners names it', loggedInAs('postgres'), ['--owners=postgres']],
  ])('an administrator keeps its objects if %s', async (_, objects, flags) => {
    const { spec, steps, files } = await importWith(postgresql([], ['postgres']), objects, flags)
    expect([spec.server.owners, spec.accounts]).toEqual([['postgres'], undefined])
    expect(steps.map(({ title }) => title)).toEqual(['Create the AccountSet.'])
    expect(files['handover.sql']).toContain("E'postgres'::text AS old_owner")
  })

  test("an administrator's application gets a handover of each database before and after its move, and no revocation", async () => {
    const { spec, steps } = await importWith(postgresql([], ['postgres']), loggedInAs('postgres'), [
      '--additional-databases=queue',
    ])
    expect([spec.server.owners, spec.accounts]).toEqual([['shop_owner'], [{ ...web, access: 'owner' }]])
    const handover = ['shop', 'queue'].map((name) => `sh shop/psql.sh ${name} shop/handover.sql`)
    expect([steps[0]?.lines, steps.at(-2)?.lines]).toEqual([handover, handover])
    expect(steps.at(-1)?.title).toBe('Check that every client has moved.')
  })

  test('where the operator has chosen another role for owner, the application names its own', async () => {
    const comment = '{"mintonce":{"database":"shop","is":"notes","ownerRole":"shop_owner"}}'
    const roles = [role('app'), role('shop_mintonce', { canLogIn: false, comment })]
    const { spec } = await importWith(postgresql(roles, ['app']), loggedInAs('app'))
    expect(spec.accounts[0]).toEqual({ ...web, role: 'app' })
  })

  test("another database's application is unchanged, unless its user has a privilege on a table here", async () => {
    const env = toEnv({ DATABASE_URL: `postgres://blog:${PASSWORD}@${HOST}/blog` })
    const objects = [...loggedInAs('app'), ...deployment('blog/blog', { env })]
    const namesWith = async (reads: number) => {
      const tableAccess = [{ name: 'blog', reads, writes: 0, owns: 0 }]
      const { spec } = await importWith(
        postgresql([role('app'), role('blog')], ['app'], { tableAccess }),
        objects,
      )
      return spec.accounts.map(({ name }: { name: string }) => name)
    }
    expect(await namesWith(0)).toEqual(['web', 'old-app'])
    expect(await namesWith(1)).toEqual(['web', 'blog-2', 'old-app', 'old-blog'])
  })

  test("an admin user's application still moves after the handover of an abandoned import", async () => {
    const found = postgresql([role('shop_owner', { canLogIn: false })], ['shop_owner'])
    const roles = found.roles.map((each) => ({ ...each, inheritsNewOwner: true }))
    const { spec } = await importWith({ ...found, roles }, loggedInAs('postgres'))
    expect(spec.accounts).toEqual([{ ...web, access: 'owner' }])
  })

  test('a role with the name of the new owner is never used', async () => {
    const { code, stderr } = await importWith(
      postgresql([role('shop_owner')], ['postgres']),
      loggedInAs('postgres'),
    )
    expect([code, stderr]).toEqual([1, expect.stringContaining('Rename that role')])
  })

  test('the admin user gets only the privileges that it lacks, and keeps those that it has', async () => {
    const roles = [
      role('app', { adminHasAdminOption: false, adminMaySet: false, adminInherits: false }),
      role('other', { adminHasAdminOption: false, adminMaySet: false }),
      role('idle', { adminHasAdminOption: false, adminMaySet: false }),
    ]
    const admin = {
      ...LOGIN,
      name: 'least',
      needsAdmin: true,
      canTerminateSessions: false,
      seesSessions: false,
    }
    const { steps } = await importWith(postgresql(roles, ['app', 'other'], { admin }), loggedInAs('app'))
    expect(steps[0]).toMatchObject({
      language: 'sql',
      lines: [
        'SET search_path = pg_catalog, pg_temp;',
        'GRANT pg_signal_backend TO "least";',
        'GRANT pg_monitor TO "least";',
        'GRANT "app" TO "least" WITH ADMIN TRUE, INHERIT FALSE, SET TRUE;',
        'GRANT "other" TO "least" WITH INHERIT TRUE, SET TRUE;',
      ],
    })
  })

  test.each([
    ['app', false],
    ['other', true],
  ])('with the owner %s, a user with definer code gets a warning: %s', async (owner, isWarned) => {
    const specialObjects = [{ kind: 'routine', owner: 'app', name: 'public.f()' }] as const
    const found = postgresql([role('app'), role('other')], [owner], { specialObjects })
    const { text } = await importWith(found, loggedInAs('app'))
    expect(text.includes('app owns the SECURITY DEFINER code public.f()')).toBe(isWarned)
  })

  test.each([
    ['app', { isPublicOpen: true }, 'Every user may create objects in the schema public'],
    ['app', { hasTemp: true, openFunctions: ['public.f()'] }, "an owner's privileges through public.f()."],
    ['postgres', { hasTemp: true }, 'write can only read the tables of postgres'],
    ['app', { hasTemp: true }, undefined],
    ['postgres', { openFunctions: ['public.f()'] }, undefined],
  ])('reports in advance whether a team will need SQL: %s, %j', async (owner, open, note) => {
    const publicPrivileges = [{ hasTemp: false, isPublicOpen: false, openFunctions: [], ...open }]
    const { text } = await importWith(postgresql([role('app')], [owner], { publicPrivileges }), [])
    expect(text.includes('the status then prints SQL')).toBe(note !== undefined)
    if (note) expect(text).toContain(note)
  })
})

describe('on MySQL and MariaDB', () => {
  test('the Login leaves the current password alone until the last step', async () => {
    const { spec, read, steps } = await importWith(mysql(), loggedInAs('app'))
    expect(spec.accounts).toEqual([
      { ...web, username: 'app', adopt: true, dualPassword: true, access: 'owner' },
    ])
    expect(read('logins.yaml')[0].spec).toEqual({ credentials: { namespace: 'db', names: ['shop.web-b'] } })
    expect(read('last-step/logins.yaml')[0].spec).toEqual({
      credentials: { namespace: 'db', names: ['shop.web-a', 'shop.web-b'] },
      rotation: { request: 1 },
    })
    expect(steps.at(-1)?.lines).toEqual(['mintonce import finish shop'])
  })

  test.each([
    [{ hasAdminPrivilege: true }, 'app is an admin user', undefined],
    [{ secondPasswordProblem: 'has no password' }, 'app has no password', 'lock'],
  ])('a user with %o is replaced', async (changes, reason, retirement) => {
    const { spec, text, files } = await importWith(mysql(changes), loggedInAs('app'))
    expect(spec.accounts).toEqual([{ ...web, dualPassword: true, access: 'owner' }])
    expect(text).toContain(`the user web replaces app, because ${reason}`)
    expect(JSON.parse(files['import.json'] ?? '').users[0].retirement?.by).toBe(retirement)
  })

  test('of two namespaces that share a user, the second gets a new one', async () => {
    const { spec } = await importWith(mysql(), [...loggedInAs('app'), ...loggedInAs('app', 'blog/web')])
    expect(spec.accounts[1]).toEqual({
      name: 'web-2',
      dualPassword: true,
      access: 'owner',
      deliverTo: 'blog/web-2-login',
    })
  })
})
