/** Code that a session stores in the database, or hides in, to get back in after its revoke. */
import { expect, onTestFinished, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { eventually } from '../../support/eventually.ts'
import { codeOf } from '../../support/pages/code.ts'
import { superuserOf } from './access-kit.ts'
import type { Account, Kit } from './kit.ts'

export function testStoredCode(kit: Kit): void {
  if (kit.engine === 'postgresql') testFunctions(kit)
  if (kit.engine === 'mysql') testMysqlCode(kit)
  if (kit.engine === 'mariadb') testMariadbCode(kit)
  if (kit.engine !== 'postgresql') testHiding(kit)
}

/** The revoke fails and names the code. No mint unlocks the user until the SQL in the message has run. */
async function expectHeldUp(user: Account, name: string, run: (sql: string) => Promise<unknown>) {
  user.revoke()
  const { state, message = '' } = await user.settle()
  expect({ state, message }).toEqual({ state: 'Failed', message: expect.stringContaining(name) })

  const password = await user.mint()
  expect(await user.settle()).toMatchObject({ state: 'Failed', message })
  expect([await user.admits(password), await user.admits('own')]).toEqual([false, false])

  await run(/DROP .*;/.exec(message)?.[0] ?? '')
  await user.apply()
  expect([await user.admits(password), await user.admits('own')]).toEqual([true, false])
}

function testFunctions(kit: Kit): void {
  const { account, asAdmin } = kit
  const asApp = async () => {
    const user = account({ role: 'app' })
    return { user, session: await user.connect(await user.live()) }
  }

  test('a SECURITY DEFINER function of the user blocks its revocation and the next password', async () => {
    const [{ user, session }, other] = [await asApp(), await asApp()]
    await session.query(`SET ROLE NONE; CREATE FUNCTION "a;b"(int) RETURNS void SECURITY DEFINER LANGUAGE sql
      AS $$ ALTER ROLE CURRENT_USER PASSWORD 'own' $$`)
    await other.session.query('SELECT "a;b"(1)')
    expect(await user.admits('own')).toBe(true)
    const { username, password } = await superuserOf(kit)
    const administrator = await kit.connect(username, password, { database: 'my_app' })
    await expectHeldUp(user, 'public."a;b"(integer) in the database "my_app"', administrator.query)
  })

  test('functions of the role and ordinary functions of the user block nothing, unless the operator cannot inspect them', async () => {
    const { user, session } = await asApp()
    await session.query(`CREATE FUNCTION of_role() RETURNS int SECURITY DEFINER RETURN 1;
      SET ROLE NONE; CREATE FUNCTION plain() RETURNS int RETURN 1`)
    await asAdmin('REVOKE CONNECT ON DATABASE my_app FROM PUBLIC')
    const reopen = async () => void (await asAdmin('GRANT CONNECT ON DATABASE my_app TO PUBLIC'))
    onTestFinished(reopen)
    user.revoke()
    expect(await user.settle()).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('a function in the database "my_app"'),
    })
    await reopen()
    await user.apply()
  })
}

function testMysqlCode({ account, asAdmin }: Kit): void {
  test('an event or a procedure of an earlier session cannot change the next password', async () => {
    const user = account({ privileges: ['ALL'] })
    const leaked = await user.live()
    const session = await user.connect(leaked, { database: 'my_app' })
    await session.query(`CREATE TABLE tries (a INT);
      CREATE PROCEDURE again() ALTER USER ${user.sql} IDENTIFIED BY 'own'`)
    user.revoke()
    await session.query(`CREATE EVENT again ON SCHEDULE EVERY 1 SECOND DO BEGIN
      DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0;
      SET PASSWORD = 'own'; SET PASSWORD = 'own' REPLACE '${leaked}'; INSERT INTO tries VALUES (1); END`)
    onTestFinished(async () => void (await asAdmin('DROP EVENT my_app.again')))
    await user.apply()
    const password = await user.live()

    await asAdmin('DELETE FROM my_app.tries')
    await eventually(
      'the event has run',
      async () => (await asAdmin('SELECT 1 FROM my_app.tries')).length > 1,
    )
    await expect(asAdmin('CALL my_app.again()')).rejects.toThrow('Current password needs to be specified')
    expect([await user.admits(password), await user.admits('own')]).toEqual([true, false])
  })

  test('repairs a change to PASSWORD REQUIRE CURRENT', async () => {
    const user = account()
    const session = await user.connect(await user.live())
    await asAdmin(`ALTER USER ${user.sql} PASSWORD REQUIRE CURRENT OPTIONAL`)
    await user.apply()
    await expect(session.query("SET PASSWORD = 'own'")).rejects.toThrow('Current password')
  })
}

const SET_PASSWORD = "SET PASSWORD = PASSWORD('own')"

function testMariadbCode({ account, asAdmin }: Kit): void {
  async function store(sql: string) {
    const user = account({ privileges: ['ALL'] })
    const session = await user.connect(await user.live(), { database: 'my_app' })
    await session.query(sql.replaceAll('$USER', user.sql))
    return { user, session }
  }

  test.each([
    [
      codeOf('#login-stored-code').trim(),
      `CREATE EVENT again ON SCHEDULE EVERY 1 DAY DISABLE DO ${SET_PASSWORD}`,
    ],
    ['procedure `my_app`.`a``b`', `CREATE PROCEDURE \`a\`\`b\`() SQL SECURITY INVOKER ${SET_PASSWORD}`],
    ['`my_app`.`proxy`', "CREATE PROCEDURE proxy() GRANT PROXY ON $USER TO $USER identified BY 'own'"],
    ['`my_app`.`dynamic`', "CREATE PROCEDURE dynamic() EXECUTE IMMEDIATE CONCAT('SET PASS', 'WORD = \"\"')"],
    ['`my_app`.`calling`', 'CREATE PROCEDURE calling() CALL later()'],
    ['`my_app`.`oracle`', 'SET sql_mode = ORACLE; CREATE PROCEDURE oracle AS BEGIN later; END'],
  ])(
    '%$: an event or procedure that could set the password blocks the revocation and the next password',
    async (name, sql) => {
      await expectHeldUp((await store(sql)).user, name, asAdmin)
    },
  )

  test("an event outside the admin user's grants blocks a new password, even if the Secret no longer records the revocation", async () => {
    const { user, session } = await store('DO 0')
    await asAdmin(`CREATE DATABASE elsewhere; GRANT EVENT ON elsewhere.* TO ${user.sql}`)
    await asAdmin('SET GLOBAL event_scheduler = ON')
    await session.query(`CREATE EVENT elsewhere.again ON SCHEDULE EVERY 1 SECOND DO ${SET_PASSWORD}`)
    await eventually('the event has set the password', () => user.admits('own'))
    user.secret.write({ is: 'revoked', id: 'lost' })
    await user.settle()
    await user.mint()
    expect(await user.settle()).toMatchObject({ state: 'Failed' })
    await expectHeldUp(user, '`elsewhere`.`again`', asAdmin)
  })

  test('code that cannot change a password blocks nothing', async () => {
    const { user } = await store(`CREATE TABLE calls (password_hash TEXT);
      CREATE PROCEDURE tidy() DELETE FROM calls WHERE password_hash IS NULL;
      CREATE EVENT tidy ON SCHEDULE EVERY 1 DAY DISABLE DO DELETE FROM calls;
      CREATE FUNCTION indirect() RETURNS INT BEGIN CALL sets_password(); RETURN 1; END;
      CREATE TRIGGER indirect BEFORE INSERT ON calls FOR EACH ROW CALL sets_password()`)
    await asAdmin(`CREATE PROCEDURE my_app.sets_password() SQL SECURITY INVOKER ${SET_PASSWORD}`)
    for (const sql of ['SELECT my_app.indirect()', 'INSERT INTO my_app.calls VALUES (1)'])
      await expect(asAdmin(sql)).rejects.toThrow('Not allowed')
    user.revoke()
    await user.apply()
  })
}

function testHiding({ account, asAdmin, engine }: Kit): void {
  const WAIT = "DO GET_LOCK('wait', 900), RELEASE_LOCK('wait')"
  const release = async () => void (await asAdmin("DO RELEASE_LOCK('wait')"))
  const isWaiting = async () =>
    (await asAdmin("SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE = 'User lock'")).length > 0

  /** The procedure `my_app.wait` returns after `release`. */
  async function prepare(definer: string) {
    await asAdmin(`CREATE DEFINER = ${definer} PROCEDURE my_app.wait() ${WAIT}`)
    onTestFinished(async () => void (await asAdmin("DO RELEASE_LOCK('wait'); DROP PROCEDURE my_app.wait")))
    await asAdmin("SET GLOBAL event_scheduler = ON; DO GET_LOCK('wait', 900)")
  }

  test.each([
    ['root@localhost', 'TCP'],
    ['root@localhost', 'the socket'],
    ['another user', 'TCP'],
  ])('a session cannot hide in a procedure of %s, over %s', async (definer, way) => {
    const [user, other] = [account({ privileges: ['EXECUTE'] }), account({ privileges: ['EXECUTE'] })]
    await other.apply()
    await prepare(definer === 'another user' ? other.sql : definer)
    const session = await user.connect(await user.live(), { usesSocket: way === 'the socket' })
    const call = session.query('CALL my_app.wait()').catch(() => undefined)
    await eventually('the procedure runs', isWaiting)

    user.revoke()
    // MySQL's Performance Schema shows the true user.
    if (engine === 'mariadb') {
      expect((await user.reconcile()).message).toContain('may be in a stored program')
      await release()
    }
    await user.apply()
    await call
    expect(await isAlive(session)).toBe(false)
  })

  async function startEvent(statement: string) {
    const user = account({ privileges: ['EVENT', 'EXECUTE'] })
    await prepare('root@localhost')
    const session = await user.connect(await user.live(), { database: 'my_app' })
    await session.query(`CREATE EVENT running ON SCHEDULE AT NOW() DO BEGIN ${statement}; END`)
    await eventually('the event runs', isWaiting)
    await session.query('DROP EVENT running')
    user.revoke()
    return user
  }

  test('revoking terminates an event that is still running after it was dropped', async () => {
    await (await startEvent(WAIT)).apply()
    expect(await isWaiting()).toBe(false)
  })

  if (engine !== 'mariadb') return
  test("a revocation waits for an event that hides in another user's procedure", async () => {
    const user = await startEvent(`CALL wait(); ${SET_PASSWORD}`)
    expect((await user.reconcile()).message).toContain('is a running event')
    await release()
    await user.live()
    expect(await user.admits('own')).toBe(false)
  })
}
