/** The operator's login: what a managed service gives it, and the rights that it can lose. */
import { expect, onTestFinished, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import { superuserOf } from './access-kit.ts'
import { type Kit, OWNER, sqlIn } from './kit.ts'

export function testAdminUser(kit: Kit, isImitation: boolean): void {
  test('logs in with whichever of two admin passwords is current', async () => {
    const { password = '' } = kit.server().endpoint
    const [old, older] = [newPassword(), newPassword()]
    expect(await kit.problemOf({ password: old, otherPasswords: [password] })).toBeUndefined()
    expect(await kit.problemOf({ password, otherPasswords: [old] })).toBeUndefined()
    expect(await kit.problemOf({ password: old, otherPasswords: [older] })).toMatchObject({
      reason: 'LoginRefused',
    })
  })
  test('reports that a superuser is one, and that a least-privilege admin user or a master user is not', async () => {
    const ask = (login = {}) => kit.open(login).converge(OWNER, [])
    expect(await ask(await superuserOf(kit))).toMatchObject({ adminIsSuperuser: true })
    expect(await ask()).toMatchObject({ adminIsSuperuser: false })
    expect(await ask(kit.server().master)).toMatchObject({ adminIsSuperuser: false })
  })
  testWithoutKill(kit)
  if (kit.isPostgresql) testPostgresqlAdminUser(kit)
  else testMysqlAdminUser(kit)
  if (isImitation) testMaster(kit)
}

/** A login with every right but the one to end sessions. */
async function createWeakAdminUser({ asAdmin, createUser, isPostgresql }: Kit, username: string) {
  const password = newPassword()
  const privileges = isPostgresql
    ? `ALTER ROLE ${username} CREATEROLE; GRANT pg_monitor TO ${username}`
    : `GRANT CREATE USER, PROCESS ON *.* TO ${username}; GRANT SELECT ON mysql.* TO ${username};
        GRANT SELECT, INSERT, UPDATE ON mintonce.users TO ${username}`
  await asAdmin(`${createUser(username, password)}; ${privileges}`)
  return { username, password, database: undefined }
}

function testWithoutKill(kit: Kit): void {
  const { account, asAdmin, open, problemOf } = kit

  test('requires allowOpenSessions if the admin user cannot terminate sessions, and reports that they stay open', async () => {
    const adminUser = await createWeakAdminUser(kit, 'weak_login')
    const { reason, message } = (await problemOf(adminUser)) ?? {}
    expect({ reason, message }).toEqual({
      reason: 'NotPrepared',
      message: expect.stringContaining('allowOpenSessions'),
    })

    const allowed = { ...adminUser, allowOpenSessions: true }
    const user = account({}, open(allowed))
    const password = await user.live()
    const session = await user.connect(password)
    user.revoke()
    expect(await user.apply()).toMatchObject({
      keepsSessions: true,
      warnings: [expect.stringContaining('sessions remain open')],
    })
    expect([await user.admits(password), await isAlive(session)]).toEqual([false, true])

    // The field gives up nothing where the login does have the right.
    await asAdmin(sqlIn(message, 'GRANT'))
    if (kit.engine === 'mysql') await asAdmin(sqlIn((await problemOf(adminUser))?.message, 'CREATE ROLE'))
    expect(await user.apply(open(allowed))).not.toHaveProperty('keepsSessions')
    expect(await isAlive(session)).toBe(false)
  })

  test('reports a lost privilege in the next reconciliation, and still locks a revoked user', async () => {
    const database = open()
    const user = account({}, database)
    const password = await user.live()
    if (kit.isPostgresql) {
      await kit.forThisTest('ALTER ROLE mintonce NOCREATEROLE', 'ALTER ROLE mintonce CREATEROLE')
      expect(await database.converge(OWNER, [user.desired()])).toMatchObject({
        problem: { reason: 'NotPrepared' },
      })
      return
    }
    await kit.forThisTest('REVOKE PROCESS ON *.* FROM mintonce', 'GRANT PROCESS ON *.* TO mintonce')
    const problem = { reason: 'NotPrepared', message: expect.stringContaining('GRANT PROCESS') }
    expect(await database.converge(OWNER, [user.desired()])).toMatchObject({ problem })
    user.revoke()
    expect(await database.converge(OWNER, [user.desired()])).toMatchObject({ problem })
    expect(await user.admits(password)).toBe(false)
  })
}

function testPostgresqlAdminUser({ account, asAdmin, createUser, open, problemOf }: Kit): void {
  const needsAdminOption = async () =>
    (await asAdmin("SELECT WHERE current_setting('server_version_num')::int >= 160000")).length > 0

  test('reports a member of a superuser as one, also through another role', async () => {
    const login = { username: 'indirect_admin', password: newPassword() }
    await asAdmin(`${createUser(login.username, login.password)}; ALTER ROLE indirect_admin CREATEROLE;
      GRANT pg_monitor, pg_signal_backend TO indirect_admin;
      CREATE ROLE indirect_top SUPERUSER; CREATE ROLE indirect_middle NOINHERIT IN ROLE indirect_top`)
    onTestFinished(async () => void (await asAdmin('DROP ROLE indirect_middle, indirect_top')))
    const ask = () => open({ ...login, database: undefined }).converge(OWNER, [])
    expect(await ask()).toMatchObject({ adminIsSuperuser: false })
    if (await needsAdminOption()) {
      await asAdmin('GRANT indirect_top TO indirect_admin WITH ADMIN TRUE, INHERIT FALSE, SET FALSE')
      expect(await ask(), 'as its creator').toMatchObject({ adminIsSuperuser: false })
    }
    await asAdmin('GRANT indirect_middle TO indirect_admin')
    expect(await ask()).toMatchObject({ adminIsSuperuser: true })
  })

  test('a user that the admin user could no longer revoke is reported while its password still works', async () => {
    const database = open()
    const user = account({}, database)
    const password = await user.live()
    // CloudNativePG does the first to a managed role, and pg_upgrade from 15 has the same result.
    await asAdmin(
      (await needsAdminOption()) ? `REVOKE ${user.sql} FROM mintonce` : `ALTER ROLE ${user.sql} REPLICATION`,
    )
    const answer = await database.converge(OWNER, [user.desired()])
    expect(answer).toMatchObject({
      results: [{ state: 'Applied', warnings: [expect.stringContaining('unable to revoke')] }],
      cannotRevoke: expect.stringContaining(user.username),
    })
    user.revoke()
    expect(await user.settle()).toMatchObject({ state: 'Failed' })

    await asAdmin(sqlIn('cannotRevoke' in answer ? answer.cannotRevoke : '', 'GRANT|ALTER ROLE'))
    expect(await user.apply()).not.toHaveProperty('warnings')
    expect(await user.admits(password)).toBe(false)
  })

  test("the manual's SQL for an upgrade to 16 gives the admin user ADMIN on all its users", async ({
    skip,
  }) => {
    skip(!(await needsAdminOption()))
    const users = [account(), account()]
    for (const user of users) {
      await user.live()
      await asAdmin(`REVOKE ${user.sql} FROM mintonce`)
    }
    await asAdmin(codeOf('#login-postgresql-upgrade'))
    for (const user of users) expect(await user.apply()).not.toHaveProperty('warnings')
  })

  test('a user that can create roles is not adopted, but one that is adopted already is still managed', async () => {
    const [master, member, own] = [account({ adopt: true }), account({ adopt: true }), account()]
    const indirectMember = account({ adopt: true })
    await asAdmin(`${createUser(master.sql, 'earlier')} CREATEROLE; ${createUser(member.sql, 'earlier')} IN ROLE ${master.sql};
      ${createUser(indirectMember.sql, 'earlier')} NOINHERIT IN ROLE ${member.sql};
      GRANT ${master.sql}, ${member.sql}, ${indirectMember.sql} TO mintonce WITH ADMIN OPTION`)
    for (const user of [master, member, indirectMember]) {
      user.revoke()
      expect((await user.settle()).message).toContain('never adopts')
      expect(await user.admits('earlier')).toBe(true)
    }
    await own.live()
    await asAdmin(`ALTER ROLE ${own.sql} CREATEROLE`)
    expect(await own.admits(await own.live())).toBe(true)
  })

  test('the error for a missing database points to adminDatabase instead of the Secret', async () => {
    const { message } = (await problemOf({ adminDatabase: 'missing' })) ?? {}
    expect(message).toContain('server.adminDatabase')
    expect(message).not.toContain('Check the Secret')
  })

  test('an admin user with CONNECTION LIMIT 1 can confirm a revocation', async () => {
    const password = newPassword()
    await asAdmin(
      `CREATE USER single CREATEROLE CONNECTION LIMIT 1 PASSWORD '${password}' IN ROLE pg_monitor, pg_signal_backend`,
    )
    const database = open({ username: 'single', password })
    const user = account({}, database)
    await user.live()
    user.revoke()
    // The server may not have noticed the end of the old connection yet.
    await expect
      .poll(() => database.converge(OWNER, [user.desired()]))
      .toMatchObject({ results: [{ state: 'Applied' }] })
  })
}

function testMysqlAdminUser(kit: Kit): void {
  const { account, asAdmin, forThisTest, open, problemOf } = kit

  test("terminates sessions with Azure's procedure, and keeps the user locked if the procedure fails", async () => {
    const adminUser = await createWeakAdminUser(kit, 'azure_login')
    const define = (body: string) =>
      asAdmin(`DROP PROCEDURE IF EXISTS mysql.az_kill; CREATE PROCEDURE mysql.az_kill(id BIGINT) ${body};
        GRANT EXECUTE ON PROCEDURE mysql.az_kill TO azure_login`)
    onTestFinished(async () => void (await asAdmin('DROP PROCEDURE mysql.az_kill')))
    await define("SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'not this one'")
    const user = account({}, open(adminUser))
    const password = await user.live()
    const session = await user.connect(password)
    user.revoke()
    expect(await user.settle()).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('not this one'),
    })
    expect([await user.admits(password), await isAlive(session)]).toEqual([false, true])

    await define('KILL id')
    await user.apply()
    expect(await isAlive(session)).toBe(false)
  })

  test('accepts an admin user with SUPER only if the server lets it terminate sessions', async () => {
    const adminUser = await createWeakAdminUser(kit, 'super_login')
    await asAdmin('GRANT SUPER ON *.* TO super_login')
    const user = account()
    const [{ id } = {}] = await (await user.connect(await user.live())).query('SELECT CONNECTION_ID() AS id')
    const mayKill = await (await kit.connect(adminUser.username, adminUser.password))
      .query(`KILL ${id}`)
      .then(
        () => true,
        () => false,
      )

    const problem = await problemOf(adminUser)
    expect(problem?.reason).toBe(mayKill ? undefined : 'NotPrepared')
    if (problem) await asAdmin(sqlIn(problem.message, 'GRANT'))
    const session = await user.connect(await user.live())
    user.revoke()
    await user.apply(open(adminUser))
    expect(await isAlive(session)).toBe(false)
  })

  test('reports that the admin user cannot write ownership markers before a revocation needs them', async () => {
    await forThisTest(
      'REVOKE UPDATE ON mintonce.users FROM mintonce',
      'GRANT UPDATE ON mintonce.users TO mintonce',
    )
    expect((await problemOf())?.message).toContain('GRANT SELECT, INSERT, UPDATE ON mintonce.users')
  })

  test('explains how to prevent expiry when the admin password has expired', async () => {
    const adminUser = await createWeakAdminUser(kit, 'expired_login')
    await asAdmin('ALTER USER expired_login PASSWORD EXPIRE')
    expect(await problemOf(adminUser)).toMatchObject({
      reason: 'LoginRefused',
      message: expect.stringContaining('EXPIRE NEVER'),
    })
  })
}

function testMaster({ account, isPostgresql, open, problemOf, server }: Kit): void {
  test('the master user itself can be the admin user, and is never adopted', async () => {
    const { master = { username: '', password: '' } } = server()
    const user = account({}, open(master))
    const session = await user.connect(await user.live())
    user.revoke()
    await user.apply()
    expect(await isAlive(session)).toBe(false)
    expect((await account({ username: master.username, adopt: true }).settle()).message).toContain(
      'never adopts',
    )
  })

  if (!isPostgresql) return
  test('the master user can follow the advice about a missing privilege', async () => {
    const { master = { username: '', password: '' } } = server()
    const asMaster = await server().connect(master.username, master.password)
    onTestFinished(asMaster.close)
    const adminUser = { username: 'new_login', password: newPassword() }
    await asMaster.query(`CREATE USER new_login PASSWORD '${adminUser.password}'`)
    const { message } = (await problemOf(adminUser)) ?? {}
    expect(message).toContain('grant pg_monitor')
    await expect(asMaster.query(sqlIn(message, 'GRANT'))).rejects.toThrow('permission denied')
    await asMaster.query(sqlIn(message, 'GRANT').replace('pg_read_all_stats', 'pg_monitor'))
    expect(await problemOf(adminUser)).toBeUndefined()
  })
}
