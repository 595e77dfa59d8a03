/** What ends the password of an application, and what does not. The unit tests of `orphans.ts` have the timing rules. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { MAIN_SERVERS } from '../support/databases/field.ts'
import { isAlive } from '../support/databases/logins.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { createKit } from './account-sets/kit.ts'
import { createSet } from './account-sets/whole-reconciliation.ts'

const LOGIN = 'shop/orders'
const TEN_MINUTES_MS = 600_000
const SERVERS = MAIN_SERVERS.filter(({ engine }) => engine !== 'mysql')

describe.each(SERVERS.map((each) => [each.name, each] as const))('%s', (_, { engine, start }) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  async function startApplication({ isElsewhere = false, dualPassword = false } = {}) {
    const account = { deliverTo: LOGIN, ...(dualPassword ? { dualPassword } : { users: 1 as const }) }
    const set = await createSet(kit, { account })
    const name = dualPassword ? 'app-a' : 'app'
    if (!isElsewhere) set.logins.set(LOGIN, [name])
    const login = await set.mint(name)

    async function waitTenMinutes(): Promise<void> {
      await set.settle()
      set.clock.aheadMs += TEN_MINUTES_MS
      await set.settle()
    }
    /** A session that a test has closed can linger on the server, where it would start the time again. */
    async function expectPassword(works: boolean): Promise<void> {
      expect(await login.works()).toBe(works)
      await awaitNoSession(set.username)
    }
    return { set, name, login, waitTenMinutes, expectPassword }
  }

  function awaitNoSession(username: string) {
    const sql = kit.isPostgresql
      ? `SELECT 1 FROM pg_stat_activity WHERE usename = '${username}'`
      : `SELECT 1 FROM information_schema.processlist WHERE user = '${username}'`
    return eventually(`${username} has no session`, async () => (await kit.asAdmin(sql)).length === 0)
  }

  test.each(engine === 'postgresql' ? [false] : [false, true])(
    'the password ends once the entry, the Login and the last session are gone (dualPassword: %s)',
    async (dualPassword) => {
      const { set, name, login, waitTenMinutes, expectPassword } = await startApplication({ dualPassword })
      const session = await login.connect()
      set.logins.clear()
      await set.remove()
      await waitTenMinutes()
      expect([await isAlive(session), await login.works()]).toEqual([true, true])

      session.close()
      await awaitNoSession(set.username)
      await waitTenMinutes()
      await expectPassword(false)
      expect([set.secret(name), set.user(name), set.ready()?.status]).toEqual([undefined, undefined, 'True'])
    },
  )

  test('neither the Login nor the entry alone ends it', async () => {
    const { set, name, waitTenMinutes, expectPassword } = await startApplication()
    set.logins.clear()
    await waitTenMinutes()
    await expectPassword(true)
    set.logins.set(LOGIN, [name])
    await set.remove()
    await waitTenMinutes()
    await expectPassword(true)
  })

  test('a Login in another cluster keeps it', async () => {
    const { set, waitTenMinutes, expectPassword } = await startApplication({ isElsewhere: true })
    await set.remove()
    await waitTenMinutes()
    await expectPassword(true)
  })

  test('a deleted Secret leaves it working and reported, until the entry and the Login are gone too', async () => {
    const { set, name, waitTenMinutes, expectPassword } = await startApplication()
    set.secrets.delete(`${set.name}.${name}.account`)
    await waitTenMinutes()
    await expectPassword(true)
    expect(set.user(name)).toMatchObject({ state: 'Applied', hasOtherPassword: true })
    await set.remove()
    await waitTenMinutes()
    await expectPassword(true)
    set.logins.clear()
    await waitTenMinutes()
    await expectPassword(false)
  })

  test("renaming a person's entry ends the password, and the new account gets the user", async () => {
    const set = await createSet(kit)
    const before = await set.mint()
    set.edit({ accounts: [{ ...set.entry, name: 'renamed' }] })
    await set.settle()
    expect(await before.works()).toBe(false)
    expect(await (await set.mint('renamed')).works()).toBe(true)
  })
})
