/** What only PostgreSQL has. */
import { expect, onTestFinished, test } from 'vitest'
import { openClient } from '../../../controllers/databases/postgresql/client.ts'
import { toTimestamp } from '../../../src/core/text.ts'
import { isAlive } from '../../support/databases/logins.ts'
import type { Client } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { type Account, type Kit, OWNER, poolWith } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testPostgresql(kit: Kit): void {
  testRoles(kit)
  testExpiryAndSettings(kit)
  testBlockedRevokes(kit)
  testLateLogin(kit)
  testPlans(kit)
}

const roleOf = async (session: Client) => (await session.query('SELECT current_user AS name'))[0]?.name

function testRoles({ account, asAdmin }: Kit): void {
  const rolesOf = async (user: Account) => {
    const sql = `SELECT roleid::regrole::text FROM pg_auth_members WHERE member = '${user.sql}'::regrole ORDER BY 1`
    return (await asAdmin(sql)).map((row) => row.roleid)
  }
  const createRole = (name: string, options = '') =>
    asAdmin(`CREATE ROLE ${name} ${options}; GRANT ${name} TO mintonce WITH ADMIN OPTION`)

  test('a user acts as its role, also after RESET ROLE and DISCARD ALL, until the role is removed from the spec', async () => {
    const user = account({ role: 'app' })
    const password = await user.live()
    const session = await user.connect(password)
    for (const sql of ['SELECT', 'RESET ROLE', 'DISCARD ALL']) {
      await session.query(sql)
      expect(await roleOf(session)).toBe('app')
    }
    await asAdmin(`ALTER ROLE ${user.sql} IN DATABASE my_app SET role = none; REVOKE app FROM ${user.sql}`)
    await user.apply()
    expect(await roleOf(await user.connect(password))).toBe('app')

    user.spec = {}
    await user.apply()
    expect(await roleOf(await user.connect(password))).toBe(user.username)
    expect(await rolesOf(user)).toEqual([])
  })

  test('grants and revokes memberOf roles, and keeps an externally granted role with a warning', async () => {
    for (const name of ['readers', '"wri""ters"', 'by_hand']) await createRole(name)
    const user = account({ memberOf: ['readers', 'wri"ters'] })
    await user.apply()
    expect(await rolesOf(user)).toEqual(['"wri""ters"', 'readers'])
    await asAdmin(`GRANT by_hand TO ${user.sql}`)
    user.spec = { memberOf: ['readers'] }
    expect((await user.apply()).warnings).toEqual([expect.stringContaining('by_hand')])
    expect(await rolesOf(user)).toEqual(['by_hand', 'readers'])
  })

  test('a missing role blocks neither minting nor revocation', async () => {
    const user = account({ memberOf: ['missing'] })
    const password = await user.mint()
    expect(await user.settle()).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('"missing"'),
    })
    expect(await user.admits(password)).toBe(true)
    user.revoke()
    expect((await user.apply()).warnings).toEqual([expect.stringContaining('"missing" does not exist')])
  })

  test.for([
    ['pg_read_all_settings', undefined],
    ['pg_read_all_setings', [expect.stringContaining('"pg_read_all_setings" does not exist')]],
  ] as const)(
    'a revoked member of %s gets a warning only if the role name is misspelled',
    async ([role, warnings]) => {
      const user = account({ memberOf: [role] })
      user.revoke()
      expect((await user.apply()).warnings).toEqual(warnings)
    },
  )

  test('from version 16 on, the admin user needs ADMIN on a role, and the status prints the GRANT', async () => {
    const isOld =
      (await asAdmin("SELECT WHERE current_setting('server_version_num')::int < 160000")).length > 0
    const user = account({ memberOf: ['pg_execute_server_program'] })
    const { state, message = '' } = await user.settle()
    expect(state).toBe(isOld ? 'Applied' : 'Failed')
    if (!isOld) await asAdmin(/GRANT "pg_execute_server_program" TO "mintonce" .*;/.exec(message)?.[0] ?? '')
    await user.apply()
    expect(await rolesOf(user)).toEqual(['pg_execute_server_program'])
  })

  test('a role that can log in gets a warning, because a member can set its password', async () => {
    await createRole('owner', 'LOGIN')
    const user = account({ role: 'owner' })
    const session = await user.connect(await user.live())
    expect((await user.apply()).warnings).toEqual([expect.stringContaining('"owner" can log in')])
    await session.query("ALTER ROLE owner PASSWORD 'own'")
  })
}

function testExpiryAndSettings({ account, asAdmin, open }: Kit): void {
  test('a password expires without the operator, and the next password does not inherit its expiry time', async () => {
    const user = account()
    const lasting = await user.mint('2100-01-01T00:00:00Z')
    await user.apply()
    await asAdmin(`ALTER ROLE ${user.sql} VALID UNTIL '2000-01-01'`)
    await user.apply()
    expect(await user.admits(lasting)).toBe(true)

    const database = open()
    const password = await user.mint(toTimestamp(Date.now() + 2000))
    await user.apply(database)
    await database.close()
    await eventually('the password has ended', async () => !(await user.admits(password)))
    expect(await user.admits(await user.live())).toBe(true)
  })

  test("the owner of the application's database cannot lock the operator out", async () => {
    await asAdmin('ALTER DATABASE my_app CONNECTION LIMIT 0')
    onTestFinished(async () => void (await asAdmin('ALTER DATABASE my_app CONNECTION LIMIT -1')))
    await account().live()
    const answer = await open({ adminDatabase: 'my_app' }).converge(OWNER, [])
    expect(answer).toMatchObject({ problem: { message: expect.stringContaining('my_app') } })
  })

  test("the settings of adminDatabase do not change the operator's role or functions", async () => {
    await asAdmin('CREATE DATABASE settings')
    await asAdmin(`CREATE ROLE weak; GRANT weak TO mintonce; ALTER DATABASE settings SET role = weak;
      ALTER DATABASE settings SET search_path = public, pg_catalog; ALTER DATABASE settings SET statement_timeout = 1`)
    const owner = account()
    await owner.apply()
    await asAdmin(`ALTER DATABASE settings OWNER TO ${owner.sql}`)
    const options = '-c statement_timeout=0'
    const session = await owner.connect(await owner.live(), { database: 'settings', options })
    await session.query(`CREATE FUNCTION public.shobj_description(oid, name) RETURNS text LANGUAGE plpgsql
      AS $$ BEGIN RAISE 'the wrong function'; END $$`)
    await account({}, open({ adminDatabase: 'settings' })).live()
  })
}

function testBlockedRevokes({ account, asAdmin }: Kit): void {
  test('a session cannot block its revocation with an uncommitted ALTER ROLE', async () => {
    const user = account()
    const session = await user.connect(await user.live())
    await session.query("BEGIN; ALTER ROLE SESSION_USER PASSWORD 'own'")
    await user.mint()
    expect(await user.reconcile(), 'a mint ends no session').toMatchObject({ state: 'Pending' })
    user.revoke()
    await user.apply()
    expect([await isAlive(session), await user.admits('own')]).toEqual([false, false])
  })

  test('reports a prepared transaction that blocks a revocation', async () => {
    const user = account()
    const password = await user.live()
    const session = await user.connect(password)
    await session.query("BEGIN; ALTER ROLE SESSION_USER PASSWORD 'own'; PREPARE TRANSACTION 'it''s mine'")
    user.revoke()
    const { state, message = '' } = await user.settle()
    expect([state, await isAlive(session)]).toEqual(['Failed', false])
    expect(message).toContain('in the database "my_app"')
    await (await user.connect(password)).query(/ROLLBACK PREPARED .*;/.exec(message)?.[0] ?? '')
    await user.apply()
  })

  test('terminates a session that has authenticated but is not yet listed', async () => {
    const user = account()
    const login = user
      .connect(await user.live(), { options: '-c post_auth_delay=900' })
      .catch(() => undefined)
    const HIDDEN = `SELECT FROM pg_locks WHERE classid = 'pg_database'::regclass
      AND pid NOT IN (SELECT pid FROM pg_stat_activity WHERE usename IS NOT NULL)`
    const LISTED = `SELECT FROM pg_stat_activity WHERE usename = '${user.username}'`
    const isIn = async () => (await asAdmin(`${HIDDEN} UNION ALL ${LISTED}`)).length > 0
    await eventually('the password was accepted', isIn)
    user.revoke()
    await user.apply()
    expect(await isIn()).toBe(false)
    const session = await login
    expect(session !== undefined && (await isAlive(session))).toBe(false)
  })
}

function testLateLogin({ account, open }: Kit): void {
  test("spares another user's stalled login if it has finished since the operator last saw it", async () => {
    const other = account()
    const session = await other.connect(await other.live())
    const pool = poolWith((connection) => ({
      findPeers: async () =>
        (await connection.findPeers()).map((peer) =>
          peer.is === 'known' && peer.username === other.username ? { id: peer.id, is: 'starting' } : peer,
        ),
    }))
    const user = account({}, open({}, { pool }))
    await user.live()
    user.revoke()
    expect(await user.reconcile()).toMatchObject({ message: expect.stringContaining('is still logging in') })
    expect(await isAlive(session)).toBe(true)
  })
}

function testPlans({ account, open, server }: Kit): void {
  test('does not resend the catalog queries for a later password', async () => {
    const proxy = await startProxy(server().endpoint.port)
    let sent = ''
    proxy.edit = (data) => {
      sent += data.toString('latin1')
      return data
    }
    const user = account({ role: 'app' }, open({ port: proxy.port, tls: { mode: 'disable' } }))
    const catalogQueries = () => sent.match(/administrators AS|pg_stat_replication/g) ?? []
    await user.live()
    expect(catalogQueries()).toHaveLength(2)
    expect(await user.admits(await user.live())).toBe(true)
    expect(catalogQueries()).toHaveLength(2)
  })

  test('the server plans a query with parameters once, and keeps no statement that has a verifier', async () => {
    const { endpoint } = server()
    const { query, close } = await openClient(endpoint, endpoint, { keepsPlans: true })
    onTestFinished(close)
    const statement = 'SELECT rolname FROM pg_roles WHERE rolname = $1'
    for (const rolname of ['app', 'mintonce'])
      expect(await query(statement, [rolname])).toEqual([{ rolname }])
    await query("SELECT 'a verifier'", [], 'a verifier')
    const kept = await query('SELECT statement, custom_plans::int FROM pg_prepared_statements')
    expect(kept).toEqual([{ statement, custom_plans: 0 }])
  })
}
