/** How a team and a person's Secret go. The clock moves only when a test moves it. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { Rejection } from '../../../../../../controllers/databases/errors.ts'
import { CallError } from '../../../../../../controllers/k8s/call-error.ts'
import { RESYNC_MS } from '../../../../../support/in-memory/operator-world.ts'
import { DAY_MS, HOUR_MS } from '../../../../../support/in-memory/team-world.ts'
import {
  accessOf,
  createTeamPlace,
  IN,
  type Member,
  OUT,
  readyTeam,
  reasonsOf,
  removeTeam,
  TEAM_SECRET,
  type TeamPlace,
  withJaneAndJoe,
  writesIn,
} from './place.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

function failCalls({ hooks }: TeamPlace, failing: string): void {
  hooks.beforeCall = (call) => {
    if (call === failing) throw new CallError(`cannot ${call}`, 403)
  }
}

describe('when the team is removed from the list', () => {
  function expectGone(world: TeamPlace, people: readonly Member[]): void {
    expect(people.map(accessOf)).toEqual(people.map(() => OUT))
    expect([...world.secrets.keys()]).toEqual(['admin'])
    expect([world.set().status?.teams, world.ready().status]).toEqual([undefined, 'True'])
  }

  test.each(['the running operator', 'the next operator'])(
    '%s deletes its Secret first, and then locks its members and deletes theirs',
    async (who) => {
      const { world, jane, joe } = await withJaneAndJoe()
      const people = [jane, joe, ...world.crowd(45)]
      await world.settle()
      removeTeam(world)
      const calls = await (who === 'the next operator' ? world.startTeamProcess() : world).settle()
      expect(writesIn(calls)[0]).toBe(`delete ${TEAM_SECRET}`)
      expectGone(world, people)
      expect(world.db.users.size).toBe(people.length)
      expect(reasonsOf(world).filter((reason) => reason === 'TeamRemoved')).toHaveLength(1)
    },
  )

  test('another team keeps its members', async () => {
    const { world, jane } = await withJaneAndJoe()
    const { teams = [] } = world.set().spec
    world.edit({ teams: [...teams, { name: 'support', maxTTL: '1h' }] })
    await world.settle()
    world.edit({ teams })
    await world.settle()
    expect([world.secret('support'), accessOf(jane), world.db.writes]).toEqual([undefined, IN, []])
  })

  test('the Secrets stay until the server has locked their users', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    world.db.isDown = true
    removeTeam(world)
    await world.reconcile()
    expect([world.secret('analysts'), jane.secret()]).toEqual([undefined, expect.anything()])
    expect(world.team()).toMatchObject({ state: 'Pending', people: 2 })
    world.db.isDown = false
    await world.settle()
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    expectGone(world, [jane, joe])
  })

  test('a member whom the server fails to lock keeps their Secret, and the team status reports it', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    world.db.beforeCall = (call) => {
      if (call === `change ${jane.username}`) throw new Rejection('Failed', 'The server refuses.')
    }
    removeTeam(world)
    await world.settle()
    expect([jane.secret(), joe.secret()]).toEqual([expect.anything(), undefined])
    expect(world.ready()).toMatchObject({
      reason: 'UserFailed',
      message: expect.stringContaining(`${jane.credential}: The user is not locked`),
    })
    world.db.beforeCall = () => undefined
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    expectGone(world, [jane, joe])
  })

  test.each(['team', 'person'])(
    "all members are locked even if a %s's Secret cannot be deleted",
    async (whose) => {
      const { world, jane, joe } = await withJaneAndJoe()
      failCalls(world, `delete ${whose === 'team' ? TEAM_SECRET : jane.secretName}`)
      removeTeam(world)
      await world.reconcile()
      expect([accessOf(jane), accessOf(joe)]).toEqual([OUT, OUT])
      expect(world.team()).toMatchObject({
        state: 'Pending',
        message: expect.stringContaining('cannot delete'),
      })
      failCalls(world, 'nothing')
      await world.settle()
      expectGone(world, [jane, joe])
    },
  )

  test('the status reports a deleted Secret until its user is locked', async () => {
    const { world, jane } = await withJaneAndJoe()
    expect(world.team()).not.toHaveProperty('mayHaveLostMembers')
    world.db.isDown = true
    world.remove(jane.secret())
    await world.reconcile()
    expect([world.team()?.mayHaveLostMembers, accessOf(jane)]).toEqual([true, IN])

    world.db.isDown = false
    world.clock.aheadMs += HOUR_MS / 60
    await world.settle()
    expect([world.team()?.mayHaveLostMembers, accessOf(jane)]).toEqual([undefined, OUT])
  })

  test('a person whose Secret was deleted at the same time is locked too', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    for (const secret of [jane.secret(), joe.secret(), world.secret('analysts')]) world.remove(secret)
    removeTeam(world)
    await world.startTeamProcess().settle()
    expectGone(world, [jane, joe])
  })

  test.each(['first', 'later'])(
    'a %s mint request leaves no access behind, whenever its write arrives',
    async (kind) => {
      for (let landsAt = 0, hasRaced = true; hasRaced; landsAt++) {
        const { world, jane, joe } = await withJaneAndJoe()
        const racer = kind === 'first' ? world.member('new') : jane
        const write = racer.beginMint()
        let calls = 0
        world.hooks.beforeCall = world.db.beforeCall = () => calls++ === landsAt && write()
        removeTeam(world)
        await world.settle()
        hasRaced = calls > landsAt
        calls = Number.NaN
        // The last mint lands when the team is gone from the status.
        if (!hasRaced) write()
        await world.settle()
        expectGone(world, [jane, joe, racer])
        expect(world.db.writes.filter((step) => step.startsWith('setPassword'))).toEqual([])
      }
    },
  )

  test('an operator that has not yet seen the removal applies no new password', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    const write = jane.beginMint()
    const before = world.watched()
    removeTeam(world)
    await world.settle()
    write()
    const secrets = [...(before.secrets ?? []), ...(world.watched().secrets ?? [])].filter(
      ({ credential, version }) =>
        credential !== jane.credential || version === jane.secret().metadata.resourceVersion,
    )
    await world.startTeamProcess().reconcile({ ...before, secrets })
    expect(accessOf(jane)).toEqual(OUT)
    await world.settle()
    expectGone(world, [jane, joe])
  })

  test('an operator whose AccountSet is older than a new team deletes nothing', async () => {
    const world = createTeamPlace()
    const withoutTeam = removeTeam(world)
    world.setTeam({})
    await world.settle()
    const jane = world.member('jane')
    jane.mint()
    await world.settle()
    const calls = await world.startTeamProcess().reconcile({ ...world.watched(), set: withoutTeam })
    expect([writesIn(calls), jane.canLogIn()]).toEqual([[], true])
  })

  test('and is added again, minting unlocks the same user', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    removeTeam(world)
    await world.settle()
    world.setTeam({ memberOf: ['writers'] })
    await world.settle()
    world.clock.aheadMs += 1000
    jane.mint()
    await world.settle()
    expect(jane.user()).toMatchObject({ isLocked: false, privileges: [{ memberOf: 'writers' }] })
    expect(joe.canLogIn()).toBe(false)
  })
})

describe('30 days after a password has stopped working', () => {
  test.each([
    ['by a revocation', 0],
    ['at its expiry time, which nobody has applied', 8 * HOUR_MS],
  ])('%s, the Secret is deleted, and minting again uses the same user', async (_, lifetime) => {
    const { world, jane, joe } = await withJaneAndJoe()
    if (lifetime === 0) jane.revoke()
    world.clock.aheadMs += lifetime + 30 * DAY_MS - HOUR_MS
    joe.mint()
    await world.settle()
    expect(jane.secret()).toBeDefined()

    world.clock.aheadMs += 2 * HOUR_MS
    await world.settle()
    expect([jane.secret(), accessOf(jane), accessOf(joe)]).toEqual([undefined, OUT, IN])
    expect(world.team()).toMatchObject({ state: 'Applied', people: 1 })

    world.db.writes.length = 0
    jane.mint()
    await world.settle()
    expect([world.db.writes, jane.isApplied()]).toEqual([[`setPassword ${jane.username}`], true])
  })

  test('minting just before the deletion keeps the Secret', async () => {
    const { world, jane } = await withJaneAndJoe()
    jane.revoke()
    await world.settle()
    world.clock.aheadMs += 31 * DAY_MS
    world.hooks.beforeCall = (call) => call === `delete ${jane.secretName}` && jane.mint()
    await world.settle()
    expect([jane.isApplied(), jane.canLogIn()]).toEqual([true, true])
  })
})

test("a person's user that somebody has renamed is locked, and the person gets their user again", async () => {
  const { world, jane } = await withJaneAndJoe()
  const user = jane.user()
  if (user) world.db.users.set('renamed', user)
  world.db.users.delete(jane.username)
  world.clock.aheadMs += RESYNC_MS
  await world.settle()
  expect([world.db.users.get('renamed')?.isLocked, jane.canLogIn(), jane.isApplied()]).toEqual([
    true,
    true,
    true,
  ])
})

test('searches for stray users once after the last batch of a removed team, and not between batches', async () => {
  const world = await readyTeam()
  world.crowd(100)
  await world.settle()
  removeTeam(world)
  // Every change of the spec causes a search.
  await world.reconcile()
  world.db.calls.length = 0
  const countSearches = () => world.db.calls.filter((call) => call.startsWith('findOtherUsers')).length

  await world.settle()
  expect(countSearches()).toBe(0)
  // The deletion of the last Secret triggers the first of these.
  await world.reconcile()
  await world.reconcile()
  expect(countSearches()).toBe(1)
})
