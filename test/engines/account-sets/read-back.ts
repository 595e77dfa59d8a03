/** A result says what the server holds afterwards, and not which statements have succeeded. */
import { expect, onTestFinished, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { codeOf } from '../../support/pages/code.ts'
import { createShop, may, superuserOf } from './access-kit.ts'
import { type Kit, OWNER, sqlIn } from './kit.ts'

export function testReadBack(kit: Kit): void {
  testOpenUsers(kit)
  if (kit.isPostgresql) {
    testGrantors(kit)
    testSettings(kit)
  } else {
    testHosts(kit)
    testDefiners(kit)
  }
}

function testOpenUsers({ account, asAdmin, open, unlock }: Kit): void {
  test('finds the users with an ownership marker that can log in, even after a manual unlock', async () => {
    const owner = 'db/open'
    const [live, revoked, unlocked, ofOther] = [account(), account(), account(), account()]
    await live.mint('2100-01-01T00:00:00Z')
    for (const user of [revoked, unlocked]) user.revoke()
    for (const user of [live, revoked, unlocked]) await user.settle(undefined, owner)
    await ofOther.mint()
    await ofOther.settle(undefined, `${owner}-2`)
    await asAdmin(unlock(unlocked.sql))

    const answer = await open().converge(owner, [], [], { searchScope: 'all' })
    const found = 'openUsers' in answer ? answer.openUsers : []
    expect(Object.fromEntries((found ?? []).map((user) => [user.username, user]))).toEqual({
      [live.username]: expect.objectContaining({ canLogIn: true, expiresAt: '2100-01-01T00:00:00Z' }),
      [unlocked.username]: expect.objectContaining({ canLogIn: true, passwordId: undefined }),
    })
    expect(await open().converge(owner, [], [], { searchScope: 'people' })).toMatchObject({ openUsers: [] })
  })
}

function testGrantors(kit: Kit): void {
  const { asAdmin } = kit
  const hasGrantors = async () =>
    (await asAdmin("SELECT WHERE current_setting('server_version_num')::int >= 160000")).length > 0

  /** A superuser's operator has given a user this level. Then the least login takes over, and `access` becomes `read`. */
  async function lowerAfterChangeOfAdminUser(
    access: 'write' | 'owner',
    handOver: (sql: string) => Promise<unknown>,
  ) {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), createDatabase: true })
    const [owner, user] = [await shop.add({ access: 'owner' }), await shop.add({ access })]
    await shop.add({ access: 'read' })
    await shop.apply()
    await (await shop.enter(owner)).query('CREATE TABLE orders (id int)')
    await asAdmin(`GRANT CONNECT ON DATABASE ${shop.sql} TO mintonce`)
    const roles = [
      ...shop.accounts.map(({ sql }) => sql),
      ...['read', 'write', 'owner'].map((level) => `${shop.name}_${level}`),
    ]
    await handOver(`GRANT ${roles.join(', ')} TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET TRUE`)
    user.spec = { access: 'read' }
    shop.generation++
    const { username, password } = kit.server().endpoint
    const leastPrivileged = shop.open({ username, password })
    const mayDelete = async (password: string) =>
      may(await user.connect(password, { database: shop.name }), 'DELETE FROM orders')
    return { shop, user, leastPrivileged, mayDelete }
  }

  test.for(['write', 'owner'] as const)(
    'reports that the admin user cannot revoke %s, prints the SQL, and does not set the password',
    async (access, { skip }) => {
      skip(!(await hasGrantors()))
      const { shop, user, leastPrivileged, mayDelete } = await lowerAfterChangeOfAdminUser(access, asAdmin)
      user.revoke()
      await shop.settle(leastPrivileged)
      const password = await user.mint()
      const failed = (await shop.settle(leastPrivileged)).find(({ username }) => username === user.username)
      expect(failed).toMatchObject({
        state: 'Failed',
        message: expect.stringContaining('does not get a new password'),
      })
      expect(await user.admits(password)).toBe(false)

      await asAdmin(sqlIn(failed?.message, 'REVOKE'))
      await shop.apply(leastPrivileged)
      expect(await mayDelete(password)).toBe(false)
    },
  )

  test('after the documented handover, a least-privilege admin user can lower an access level', async ({
    skip,
  }) => {
    skip(!(await hasGrantors()))
    const handOver = async () => {
      for (const _ of ['once', 'again']) await asAdmin(codeOf('#login-postgresql-upgrade'))
    }
    const { shop, user, leastPrivileged, mayDelete } = await lowerAfterChangeOfAdminUser('write', handOver)
    const password = await user.mint()
    const result = (await shop.settle(leastPrivileged)).find(({ username }) => username === user.username)
    expect(result).toMatchObject({ state: 'Applied' })
    expect(await mayDelete(password)).toBe(false)
  })

  test('a superuser revokes a role that another admin user has granted', async () => {
    const user = kit.account({ memberOf: ['app'] })
    await user.live()
    user.spec = {}
    expect(await user.apply(kit.open(await superuserOf(kit)))).not.toHaveProperty('warnings')
    expect(await asAdmin(`SELECT WHERE pg_has_role('${user.username}', 'app', 'MEMBER')`)).toEqual([])
  })
}

function testSettings({ account, asAdmin, createUser }: Kit): void {
  test("a revocation reports a session's ALTER ROLE … SET, until the printed SQL has run", async () => {
    const user = account({ role: 'app' })
    const session = await user.connect(await user.live())
    await session.query(`SET ROLE NONE; ALTER ROLE SESSION_USER SET search_path = 'hidden-value';
      ALTER ROLE SESSION_USER IN DATABASE my_app SET "DateStyle" = 'German'`)
    user.revoke()
    const { warnings } = await user.apply()
    expect(warnings).toEqual([expect.stringMatching(/did not make.*search_path/)])
    expect(warnings?.join()).not.toContain('hidden-value')
    await user.mint()
    expect((await user.apply()).warnings).toEqual(warnings)

    await asAdmin(sqlIn(warnings?.[0], 'ALTER ROLE'))
    expect(await user.apply()).not.toHaveProperty('warnings')
  })

  test('a setting from before the adoption is not reported', async () => {
    const user = account({ adopt: true })
    await asAdmin(`${createUser(user.sql, 'earlier')}; ALTER ROLE ${user.sql} SET search_path = shop;
      GRANT ${user.sql} TO mintonce WITH ADMIN OPTION`)
    await user.apply()
    user.revoke()
    expect(await user.apply()).not.toHaveProperty('warnings')
  })
}

function testHosts({ account, asAdmin }: Kit): void {
  test.for([false, true])(
    'a user that was renamed to another host is locked there (removed: %s)',
    async (isRemoved) => {
      const user = account()
      const password = await user.live()
      await asAdmin(`RENAME USER ${user.sql} TO '${user.username}'@'127.%'`)
      const session = await user.connect(password)
      expect(await user.settle()).toMatchObject({
        state: 'Failed',
        message: expect.stringContaining('another host'),
      })

      user.spec = { isRemoved }
      user.revoke()
      expect((await user.apply()).warnings).toEqual([expect.stringContaining('has locked it there too')])
      expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])
    },
  )

  test('a second user of that name is locked too, and keeps its password', async () => {
    const user = account()
    const password = await user.live()
    const local = `'${user.username}'@localhost`
    await asAdmin(`CREATE USER ${local} IDENTIFIED BY 'local'`)
    const admitsLocal = () => user.admits('local', { usesSocket: true })
    user.revoke()
    await user.apply()
    expect([await user.admits(password), await admitsLocal()]).toEqual([false, false])

    await asAdmin(`ALTER USER ${local} ACCOUNT UNLOCK`)
    expect(await admitsLocal()).toBe(true)
    user.revoke()
    await user.apply()
    expect(await admitsLocal()).toBe(false)
  })
}

function testDefiners({ account, asAdmin, open }: Kit): void {
  test("a person's event is reported while they are in the team, and when they leave", async () => {
    const person = { privileges: ['ALL'], identity: { team: 'admins', person: 'jane' } }
    const user = account(person)
    const session = await user.connect(await user.live(), { database: 'my_app' })
    await session.query('CREATE EVENT of_jane ON SCHEDULE EVERY 1 DAY DISABLE DO DO 0')
    onTestFinished(async () => void (await asAdmin('DROP EVENT my_app.of_jane')))
    const named = expect.stringContaining('definer of the event `of_jane`')

    // The operator reuses its last search, and gives up if the server is slow.
    async function look() {
      const database = open()
      return user.settle(database, OWNER).finally(database.close)
    }
    await expect.poll(look).toMatchObject({ warnings: [named] })
    user.spec = { ...person, isRemoved: true }
    user.revoke()
    await expect.poll(look).toMatchObject({ state: 'Applied', leftBehind: named })
  })
}
