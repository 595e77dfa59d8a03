/** Restores account Secrets across revocations, with the operator's real planner on a server in memory. */
import { describe, expect, test } from 'vitest'
import { toTimestamp } from '../../../../../src/core/text.ts'
import { readCredential, type StoredCredential } from '../../../../../src/credentials/view/view.ts'
import { judge } from '../../../../../src/engines/index.ts'
import { RESYNC_MS } from '../../../../support/in-memory/operator-world.ts'
import { DAY_MS, HOUR_MS } from '../../../../support/in-memory/team-world.ts'
import type { Anything } from '../../../../support/kube.ts'
import { readyTeam, removeTeam, withJaneAndJoe } from './teams/place.ts'

const verifierOf = (count: number) =>
  `SCRAM-SHA-256$4096:${String(count).padStart(21, 'A')}A==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`

/** The account `bob`. Each call takes a second, and lets the operator finish. */
async function withBob() {
  const world = await readyTeam()
  let count = 0
  async function step<T>(change: () => T): Promise<T> {
    world.clock.aheadMs += 1000
    const result = change()
    await world.settle()
    return result
  }
  const list = () => step(() => world.edit({ accounts: [{ name: 'bob' }] }))
  await list()
  const user = () => world.db.users.get('bob')
  return {
    world,
    step,
    list,
    user,
    /** Returns a backup of the Secret. */
    mint: (entry: object = {}): Promise<Anything> =>
      step(() => {
        world.mint('bob', entry, verifierOf(++count))
        return world.secret('bob')
      }),
    revoke: (entry: object = {}): Promise<Anything> =>
      step(() => {
        world.revoke('bob', entry)
        return world.secret('bob')
      }),
    restore: (backup: Anything) => step(() => world.store(backup)),
    recreateSecret: () => step(() => world.remove(world.secret('bob'))),
    inOneDay: () => ({ at: toTimestamp(world.services.now() + DAY_MS) }),
    state: () => {
      const { state, hasStalePassword } = world.user('bob')
      return `${hasStalePassword ? 'Stale' : state}, ${user()?.isLocked ? 'locked' : 'unlocked'}`
    },
  }
}

describe('a restored password', () => {
  test('stays revoked, also if it had been replaced before the revocation', async () => {
    const bob = await withBob()
    const backups = [await bob.mint(), await bob.mint()]
    await bob.revoke()
    bob.world.db.writes.length = 0
    for (const backup of backups) {
      await bob.restore(backup)
      expect(bob.state()).toBe('Stale, locked')
    }
    expect(bob.world.db.writes).toEqual([])
    expect(bob.world.ready()).toMatchObject({ status: 'False', message: expect.stringContaining('restored') })
  })

  test.each(['mint', 'revoke'] as const)('is cleared by the next %s request', async (request) => {
    const bob = await withBob()
    const backup = await bob.mint()
    await bob.revoke()
    await bob.restore(backup)
    await bob[request]()
    expect(bob.state()).toBe(request === 'mint' ? 'Applied, unlocked' : 'Applied, locked')
  })

  test('leaves a newer password and its sessions alone, despite the older revocation in its history', async () => {
    const bob = await withBob()
    await bob.revoke()
    const backup = await bob.mint()
    await bob.revoke()
    await bob.mint()
    const before = bob.user()
    await bob.restore(backup)
    expect([bob.state(), bob.user()]).toEqual(['Stale, unlocked', before])
    expect(bob.world.user('bob').hasOtherPassword).toBe(true)
  })

  test('does not keep a newer password past its expiry time', async () => {
    const bob = await withBob()
    const backup = await bob.mint()
    await bob.revoke()
    const newer = await bob.mint({ expiresAt: toTimestamp(bob.world.services.now() + HOUR_MS) })
    await bob.restore(backup)
    await bob.step(() => (bob.world.clock.aheadMs += HOUR_MS))
    expect(bob.state()).toBe('Stale, locked')
    await bob.restore(newer)
    expect(bob.state()).toBe('Stale, locked')
  })

  test('is stale even if only the verifier was restored', async () => {
    const bob = await withBob()
    const { data } = await bob.mint()
    await bob.restore({ ...(await bob.revoke()), data })
    expect(bob.state()).toBe('Stale, locked')
  })

  test('does not keep the operator from locking the user again', async () => {
    const bob = await withBob()
    const backup = await bob.mint()
    await bob.revoke()
    await bob.restore(backup)
    const { db } = bob.world
    db.sessions.push({ id: 1, username: 'bob', address: '10.0.0.7' })
    await bob.step(() => db.users.set('bob', { ...(bob.user() as Anything), isLocked: false }))
    expect([bob.state(), db.sessions]).toEqual(['Stale, locked', []])
  })

  test("works again after a Login's retirement", async () => {
    const bob = await withBob()
    await bob.revoke()
    const backup = await bob.mint()
    await bob.revoke({ isRetirement: true })
    await bob.restore(backup)
    expect(bob.state()).toBe('Applied, unlocked')
  })

  test.each([
    ['live', false],
    ['retired', true],
  ])('stays revoked if its account was removed while it was %s', async (_, isRetired) => {
    const bob = await withBob()
    const backup = await bob.mint()
    if (isRetired) await bob.revoke({ isRetirement: true })
    await bob.step(() => bob.world.edit({ accounts: [] }))
    await bob.list()
    await bob.restore(backup)
    expect(bob.state()).toBe('Stale, locked')
    await bob.mint()
    expect(bob.state()).toBe('Applied, unlocked')
  })

  test('works again after another AccountSet has owned and revoked the user', async () => {
    const bob = await withBob()
    const backup = await bob.mint()
    await bob.revoke()
    const user = bob.user() as Anything
    bob.world.db.users.set('bob', { ...user, marker: { ...user.marker, owner: 'production/orders' } })
    bob.world.edit({ accounts: [{ name: 'bob', adopt: true }] })
    await bob.restore(backup)
    expect(bob.state()).toBe('Applied, unlocked')
  })
})

test('a restored revocation locks the user, but does not turn the record back', async () => {
  const bob = await withBob()
  const older = await bob.revoke()
  const between = await bob.mint()
  await bob.revoke()
  const current = await bob.mint()
  await bob.restore(older)
  expect(bob.state()).toBe('Applied, locked')
  await bob.restore(between)
  expect(bob.state()).toBe('Stale, locked')
  await bob.restore(current)
  expect(bob.state()).toBe('Applied, unlocked')
})

describe('clocks', () => {
  test('within one second, the history decides, and otherwise the password is stale', async () => {
    const bob = await withBob()
    const sameSecond = { at: toTimestamp(bob.world.services.now()) }
    const backup = await bob.mint(sameSecond)
    await bob.revoke(sameSecond)
    await bob.mint(sameSecond)
    expect(bob.state()).toBe('Applied, unlocked')
    await bob.restore(backup)
    expect(bob.state()).toBe('Stale, unlocked')
  })

  test('a password that was dated ahead stays revoked', async () => {
    const bob = await withBob()
    const backup = await bob.mint(bob.inOneDay())
    await bob.revoke()
    await bob.restore(backup)
    expect(bob.state()).toBe('Stale, locked')
  })

  test('a revocation that was dated ahead blocks no new password, not even in a new Secret', async () => {
    const bob = await withBob()
    const dayAhead = await bob.mint(bob.inOneDay())
    await bob.revoke(bob.inOneDay())
    await bob.recreateSecret()
    const next = await bob.mint()
    await bob.step(() => (bob.world.clock.aheadMs += HOUR_MS))
    expect(bob.state()).toBe('Applied, unlocked')

    await bob.revoke()
    for (const backup of [next, dayAhead]) {
      await bob.restore(backup)
      expect(bob.state()).toBe('Stale, locked')
    }
  })

  test("a removal is dated by the API server's clock, not by the operator's", async () => {
    const bob = await withBob()
    Object.assign(bob.world.services, { clockOffsetMs: () => -HOUR_MS })
    const byApiServer = () => ({ at: toTimestamp(bob.world.services.now() - HOUR_MS + 1000) })
    await bob.mint(byApiServer())
    await bob.step(() => bob.world.edit({ accounts: [] }))
    await bob.list()
    await bob.mint(byApiServer())
    expect(bob.state()).toBe('Applied, unlocked')
  })
})

describe('a team member', () => {
  type World = Awaited<ReturnType<typeof withJaneAndJoe>>
  const ENDINGS: [string, (given: World) => unknown][] = [
    ['a revocation', ({ jane }) => jane.revoke()],
    ['the deletion of their Secret', ({ world, jane }) => world.remove(jane.secret())],
    ['the removal of the team', ({ world }) => removeTeam(world)],
  ]

  async function reasonOf({ set }: World['world'], secret: Anything): Promise<string> {
    const { stored } = readCredential(secret) as StoredCredential
    const objects = { list: async () => [set() as Anything], configMap: async () => undefined, failures: [] }
    return (await judge(stored, objects)).reason
  }

  test.each(ENDINGS)('stays locked after %s and a restore, until they mint again', async (_, end) => {
    const given = await withJaneAndJoe()
    const { world, jane } = given
    const backup = jane.secret()
    end(given)
    await world.settle()
    world.clock.aheadMs += RESYNC_MS
    world.setTeam({ memberOf: ['readers'] })
    world.store(backup)
    await world.settle()
    expect([jane.canLogIn(), await reasonOf(world, jane.secret())]).toEqual([false, 'Stale'])
    expect(world.ready().status).toBe('True')

    jane.mint()
    await world.settle()
    expect([jane.canLogIn(), world.team()?.unapplied]).toEqual([true, undefined])
  })

  test('is reported as stale even if the status has no room for their row', async () => {
    const world = await readyTeam()
    const people = world.crowd(25)
    const backups = people.map(({ secret }) => secret())
    for (const person of people) person.revoke()
    await world.settle()
    for (const backup of backups) world.store(backup)
    await world.settle()
    const reasons = await Promise.all(people.map(({ secret }) => reasonOf(world, secret())))
    expect(new Set(reasons)).toEqual(new Set(['Stale']))
  })
})
