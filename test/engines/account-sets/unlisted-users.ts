/** Every user who can log in appears in one list of the status. A stray account at another host is in two. */
import { describe, expect, test, vi } from 'vitest'
import { admits, isAlive } from '../../support/databases/logins.ts'
import { RESYNC_MS } from '../../support/in-memory/operator-world.ts'
import type { Anything } from '../../support/kube.ts'
import { createShop, superuserOf } from './access-kit.ts'
import { type Kit, OWNER } from './kit.ts'
import { createSet, outsideChanges, printedSql } from './whole-reconciliation.ts'

export function testUnlistedUsers(kit: Kit): void {
  describe('unlisted users', () => {
    testLists(kit)
    if (kit.isPostgresql) testLevelRoles(kit)
    else testOtherHosts(kit)
  })
}

function testLists(kit: Kit): void {
  const { asAdmin } = kit
  const { setPassword, eraseMarker } = outsideChanges(kit)
  const nameOf = (user: string) => (kit.isPostgresql ? user : `${user}@%`)

  test('lists the users of an AccountSet that is gone', async () => {
    // Only the first 20 are named.
    const gone = await createSet(kit, { name: 'a0' })
    await gone.mint()
    const set = await createSet(kit)
    expect(set.status().otherUsers?.names).toContain(nameOf(gone.username))
    expect(set.status().otherUsers?.orphaned).toContainEqual({
      name: nameOf(gone.username),
      accountSet: 'db/a0',
    })
  })

  test("reports a retired application's user that gets into a new database of the same name", async () => {
    const endpoint = { ...(await superuserOf(kit)), database: 'retired', createDatabase: true }
    const account = { access: 'owner', role: undefined, privileges: undefined } as Anything
    const retired = await createSet(kit, { account, endpoint })
    const old = await retired.mint()
    await asAdmin(`DROP DATABASE retired ${kit.isPostgresql ? 'WITH (FORCE)' : ''}`)
    await asAdmin('CREATE DATABASE retired')

    const set = await createSet(kit, { endpoint: { ...endpoint, createDatabase: false } })
    const findNeighbor = (owner: string) => (owner === `db/${retired.name}` ? 'missing' : 'unserved')
    const reconcile = () => set.reconcile({ ...set.watched(), findNeighbor })
    set.clock.aheadMs += RESYNC_MS
    await reconcile()
    // A new password does not wait for the search, and must not clear its result.
    set.storeMint('app', {}, await kit.verifierOf('New-1'))
    await reconcile()
    const { strayUsers } = set.status()
    expect(strayUsers).toMatchObject([{ username: retired.username, accountSet: `db/${retired.name}` }])
    expect([set.ready().status, await old.works()]).toEqual(['True', true])

    await asAdmin(printedSql(strayUsers?.[0]?.message))
    set.clock.aheadMs += RESYNC_MS
    await reconcile()
    expect([set.status().strayUsers, await old.works()]).toEqual([undefined, false])
  })

  test('warns when a removed name can log in without its marker, until the printed SQL has run', async () => {
    const set = await createSet(kit, { name: 'a1' })
    const credentials = await set.mint()
    await set.remove()
    await asAdmin(`${eraseMarker(set.username)}; ${setPassword(set.username, credentials.password)}`)
    await set.resync()
    await set.mintPerson('jane')
    const { strayUsers, otherUsers } = set.status()
    expect([strayUsers?.map(({ username }) => username), set.ready().status]).toEqual([
      [set.username],
      'True',
    ])
    expect(otherUsers?.names).toContain(nameOf(set.username))
    expect(await credentials.works()).toBe(true)

    await asAdmin(printedSql(strayUsers?.[0]?.message))
    await set.resync()
    expect([await credentials.works(), set.status().strayUsers]).toEqual([false, undefined])
  })

  test('terminates the sessions of removed users that were locked again just before a crash', async () => {
    const set = await createSet(kit)
    const [credentials, jane] = [await set.mint(), await set.mintPerson('jane')]
    set.edit({ teams: [] })
    await set.remove()
    const sessions = []
    for (const [user, { password, connect }] of [
      [set.username, credentials],
      [jane.username, jane],
    ] as const) {
      await asAdmin(setPassword(user, password))
      sessions.push(await connect())
      await asAdmin(kit.lock(user))
    }
    const repairs = await set.resync(set.startTeamProcess())
    expect(await Promise.all(sessions.map(isAlive))).toEqual([false, false])
    expect(repairs.toSorted()).toEqual([`${set.username} Session`, `${jane.username} Session`])
  })

  test('neither counts nor reads the users of another AccountSet on the server', async () => {
    const neighbor = await createSet(kit)
    for (const person of ['jane', 'joe', 'jim']) await neighbor.mintPerson(person)
    const owner = `db/${neighbor.name}`
    const database = kit.open()
    async function search(isNeighbor: boolean) {
      const managesServer = vi.fn((each: string) => isNeighbor && each === owner)
      const directory = { removed: [], isListed: () => false, managesServer }
      const answer: Anything = await database.converge(OWNER, [], [], { countsOtherUsers: true, directory })
      return {
        count: answer.otherUsers.count,
        asked: managesServer.mock.calls.filter(([each]) => each === owner),
      }
    }
    const [without, withNeighbor] = [await search(false), await search(true)]
    expect(without.count - withNeighbor.count).toBe(3)
    expect(withNeighbor.asked).toHaveLength(1)
  })

  test('does not touch the members of a team that has moved to a clone of the cluster', async () => {
    const old = await createSet(kit)
    await old.mintPerson('jane')
    old.edit({ teams: [{ name: 'support', maxTTL: '1h' }] })
    await old.settle()
    const moved = await createSet(kit, { name: old.name })
    moved.clock.aheadMs = old.clock.aheadMs + 1000
    const people = [await moved.mintPerson('jane'), await moved.mintPerson('joe')]
    expect(await old.resync()).toEqual([])
    expect(await Promise.all(people.map(({ works }) => works()))).toEqual([true, true])
    expect(old.status().strayUsers).toMatchObject(people.map(({ username }) => ({ username })))
  })
}

function testLevelRoles(kit: Kit): void {
  test("lists an access level's role that can log in", async () => {
    const shop = await createShop(kit, { createDatabase: true })
    await shop.add({ access: 'read' })
    await shop.apply()
    await kit.asAdmin(`ALTER ROLE ${shop.name}_read LOGIN`)
    const answer = await shop.operator.converge(OWNER, [], [], { countsOtherUsers: true })
    expect(answer).toMatchObject({ otherUsers: { names: expect.arrayContaining([`${shop.name}_read`]) } })
  })
}

function testOtherHosts(kit: Kit): void {
  const { asAdmin } = kit

  async function createLocalUser(username: string) {
    await asAdmin(`CREATE USER ${username}@localhost IDENTIFIED BY 'Local-1'`)
    const session = await kit.connect(username, 'Local-1', { usesSocket: true })
    return { session, works: () => admits(kit.server(), username, 'Local-1', { usesSocket: true }) }
  }

  test('only warns about an account at another host that was created after the revocation', async () => {
    const set = await createSet(kit)
    const credentials = await set.mint()
    await set.revoke()
    const local = await createLocalUser(set.username)
    expect(await set.resync(set.startTeamProcess())).toEqual([])
    expect([await local.works(), await isAlive(local.session), set.ready().status]).toEqual([
      true,
      true,
      'True',
    ])

    await asAdmin(outsideChanges(kit).setPassword(set.username, credentials.password))
    expect(await set.resync()).toEqual([`${set.username} Unlocked`])
    expect([await local.works(), await credentials.works()]).toEqual([true, false])

    await asAdmin(printedSql(set.user('app').warnings[0]))
    expect(await local.works()).toBe(false)
  })

  test("reports an unrelated account that has a dropped user's name, and does not lock it", async () => {
    const set = await createSet(kit)
    await set.mint()
    await set.remove()
    await asAdmin(`DROP USER ${set.username}`)
    const local = await createLocalUser(set.username)
    set.events.length = 0
    expect([await set.resync(), await local.works(), await isAlive(local.session)]).toEqual([[], true, true])
    expect(set.status().strayUsers).toEqual([
      { username: set.username, message: expect.stringContaining('leaves it alone') },
    ])
    expect(set.events.map(({ reason }) => reason)).toEqual(['UserWarning'])
  })

  const moveToOtherHost = (username: string) => asAdmin(`RENAME USER ${username}@'%' TO ${username}@'127.%'`)

  test('reports a former team member who can log in at another host, until the printed SQL has run', async () => {
    const set = await createSet(kit)
    const jane = await set.mintPerson('jane')
    set.edit({ teams: [{ name: 'support', maxTTL: '1h' }] })
    await set.settle()
    const countBefore = set.status().otherUsers?.count ?? 0
    await asAdmin(outsideChanges(kit).setPassword(jane.username, jane.password))
    await moveToOtherHost(jane.username)
    expect([await set.resync(), await jane.works()]).toEqual([[], true])
    // A new password does not wait for the search, and must not clear its result.
    await set.mint()
    const { strayUsers, otherUsers } = set.status()
    expect(strayUsers).toEqual([
      { username: jane.username, message: expect.stringContaining("other than '%'") },
    ])
    expect(otherUsers?.count).toBe(countBefore + 1)

    await asAdmin(printedSql(strayUsers?.[0]?.message))
    await set.resync()
    expect([await jane.works(), set.status().strayUsers]).toEqual([false, undefined])
  })

  test('reports a user at another host whose entry and Secret were lost, until its marker is deleted', async () => {
    const lost = await createSet(kit)
    const credentials = await lost.mint()
    await moveToOtherHost(lost.username)
    const restored = await createSet(kit, { name: lost.name, account: { username: `${lost.name}_other` } })
    expect([await credentials.works(), restored.status().strayUsers]).toEqual([
      true,
      [{ username: lost.username, message: expect.stringContaining("other than '%'") }],
    ])

    await asAdmin(outsideChanges(kit).eraseMarker(lost.username))
    await restored.resync()
    expect([await credentials.works(), restored.status().strayUsers]).toEqual([true, undefined])
  })

  test('does not wait for a resync to report an account at another host when its warning disappears', async () => {
    const set = await createSet(kit)
    const jane = await set.mintPerson('jane')
    jane.revoke()
    await set.settle()
    await createLocalUser(jane.username)
    await set.resync()
    expect(set.status()).toMatchObject({ teams: [{ warnings: [expect.stringContaining('another host')] }] })
    expect(set.status().strayUsers).toBeUndefined()

    set.edit({ teams: [] })
    await set.settle()
    // The deletion of the member's Secret triggers this reconciliation.
    await set.reconcile()
    expect(set.status().strayUsers).toMatchObject([{ username: jane.username }])
  })
}
