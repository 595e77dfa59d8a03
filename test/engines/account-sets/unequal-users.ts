/** The two users of an entry differ. `../unequal-users.test.ts` runs the rarer cases. */
import { describe, expect, test } from 'vitest'
import { startListener } from './access-kit.ts'
import type { Kit } from './kit.ts'
import { createEntry } from './unequal-users-kit.ts'
import { testMysqlGrants } from './unequal-users-mysql.ts'
import { testPostgresqlGrants } from './unequal-users-postgresql.ts'
import { createSet } from './whole-reconciliation.ts'

export function testUnequalUsers(kit: Kit): void {
  describe('unequal users', () => {
    testReporting(kit)
    if (kit.isPostgresql) testPostgresqlGrants(kit)
    else testMysqlGrants(kit)
  })
}

function testReporting(kit: Kit): void {
  test('users that only the operator has set up are equal, through edits of their access and rotations', async () => {
    const { shop, a, b, edit, finding } = await createEntry(kit, { access: 'write' })
    await shop.asAdmin('DROP TABLE prices')
    b.revoke()
    let [active, idle] = [a, b]
    const listed = kit.isPostgresql ? { memberOf: ['app'] } : { privileges: ['INSERT'] }
    for (const spec of [{ access: 'read' }, { access: 'owner' }, listed, {}] as const) {
      edit(spec)
      expect(await finding(), 'after the edit').toBeUndefined()
      await idle.mint()
      expect(await finding(), 'while both can log in').toBeUndefined()
      active.revoke()
      ;[active, idle] = [idle, active]
      expect(await finding(), 'after the rotation').toBeUndefined()
    }
  })

  test('a grant is reported with the new password, in one Event, and does not block that password', async () => {
    const set = await createSet(kit, { account: { deliverTo: 'shop/orders' } })
    await set.mint('app-a')
    const grant = kit.isPostgresql
      ? 'GRANT pg_read_all_settings TO "%"'
      : 'GRANT INSERT ON elsewhere.* TO `%`'
    const undo = kit.isPostgresql
      ? 'REVOKE pg_read_all_settings FROM "%"'
      : 'REVOKE INSERT ON elsewhere.* FROM `%`'
    await kit.asAdmin(grant.replace('%', `${set.username}-a`))
    set.events.length = 0

    const { works } = await set.mint('app-b')
    expect(await works(`${set.username}-b`)).toBe(true)
    const summary = expect.stringContaining(`Only "${set.username}-a" has`)
    expect([set.user('app-a').unequalUsers, set.user('app-b').unequalUsers]).toEqual([summary, summary])
    expect([set.user('app-a').exclusiveAccess, set.user('app-b').exclusiveAccess]).toEqual([
      expect.stringContaining(kit.isPostgresql ? 'pg_read_all_settings' : 'INSERT on `elsewhere`.*'),
      undefined,
    ])
    await set.resync()
    expect(
      set.events.filter(({ note }) => note?.includes('are unequal') && !note.includes('Warning for')),
    ).toMatchObject([{ type: 'Warning', reason: 'UserWarning' }])

    await kit.asAdmin(undo.replace('%', `${set.username}-a`))
    await set.resync()
    expect(JSON.stringify(set.status())).not.toMatch(/unequal|exclusiveAccess/i)
  })

  test('the comparison adds no statement and no connection to an idle resync', async () => {
    const { shop, a, b, finding, fix } = await createEntry(kit, { access: 'read' })
    await shop.asAdmin(`GRANT UPDATE ON prices TO ${a.sql}`)
    await fix('UPDATE')

    const { proxy, endpoint } = await startListener(kit)
    const operator = shop.open(endpoint)
    async function measureResync() {
      for (const _ of ['prepares', 'settles']) await finding(operator)
      const { messages, connections } = proxy
      await finding(operator)
      return { messages: proxy.messages - messages, connections: proxy.connections - connections }
    }
    const compared = await measureResync()
    for (const user of [a, b]) user.spec = { access: 'read', username: user.username }
    expect(compared).toEqual(await measureResync())
  })

  test('a privilege that the entry has dropped cannot be fixed with a GRANT', async () => {
    const listed = kit.isPostgresql ? { memberOf: ['app'] } : { privileges: ['SELECT'] }
    const { shop, a, b, edit, finding } = await createEntry(kit, listed)
    b.revoke()
    edit({})
    await shop.apply()
    await kit.asAdmin(`GRANT ${kit.isPostgresql ? 'app' : `SELECT ON ${shop.sql}.*`} TO ${a.sql}`)
    expect(await finding()).toMatch(/add that to the entry again\.$/)
    edit(listed)
    expect(await finding()).toBeUndefined()
  })
}
