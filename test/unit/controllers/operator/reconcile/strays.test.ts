/** Users that have the AccountSet's note and no entry, with the real planner on a server in memory. */
import { describe, expect, test } from 'vitest'
import { Rejection } from '../../../../../controllers/databases/errors.ts'
import type { FoundUser } from '../../../../../controllers/databases/found-user.ts'
import type { OwnershipMarker } from '../../../../../controllers/databases/ownership-marker.ts'
import { createMetricsApp } from '../../../../../controllers/operator/metrics.ts'
import { toTimestamp } from '../../../../../src/core/text.ts'
import { RESYNC_MS } from '../../../../support/in-memory/operator-world.ts'
import { DAY_MS } from '../../../../support/in-memory/team-world.ts'
import { OWNER } from '../server.ts'
import {
  accessOf,
  OUT,
  readyTeam,
  reasonsOf,
  removeTeam,
  type TeamPlace,
  withJaneAndJoe,
  writesIn,
} from './teams/place.ts'

const openUser = (marker: Partial<OwnershipMarker>): FoundUser => ({
  isLocked: false,
  marker: { owner: OWNER, clusters: ['blue'], passwordId: 'p1', ...marker },
  actsAs: [],
  privileges: [],
})

/** Returns a function that restores the server's users as they are now. */
function dump({ db }: TeamPlace): () => void {
  const users = new Map(db.users)
  return () => {
    for (const [name, user] of users) db.users.set(name, user)
  }
}

async function nextResync(world: TeamPlace): Promise<readonly string[]> {
  world.events.length = 0
  world.db.writes.length = 0
  world.clock.aheadMs += RESYNC_MS
  return world.settle()
}

/** `bob` had a password, and has left the list. */
async function afterBobHasLeft() {
  const world = await readyTeam()
  world.edit({ teams: [], accounts: [{ name: 'bob' }] })
  await world.settle()
  world.db.users.set('bob', openUser({}))
  const restore = dump(world)
  world.edit({ accounts: [] })
  await world.settle()
  const canLogIn = () => world.db.users.get('bob')?.isLocked === false
  expect([canLogIn(), world.secret('bob')]).toEqual([false, undefined])
  return { world, restore, canLogIn }
}

describe('a removed account', () => {
  test('is locked again after each restore, also by the next operator', async () => {
    const { world, restore, canLogIn } = await afterBobHasLeft()
    for (const operator of [world, world.startTeamProcess()]) {
      restore()
      world.db.sessions.push({ id: 1, username: 'bob', address: '10.0.0.7' })
      world.events.length = 0
      await operator.reconcile()
      expect([canLogIn(), world.db.sessions, reasonsOf(world)]).toEqual([false, [], ['UserLockedAgain']])
      expect(world.set().status).not.toHaveProperty('strayUsers')
    }
    expect([writesIn(await nextResync(world)), world.db.writes]).toEqual([[], []])
  })

  test('is locked again after somebody has unlocked it', async () => {
    const { world, canLogIn } = await afterBobHasLeft()
    world.db.users.set('bob', { ...(world.db.users.get('bob') as FoundUser), isLocked: false })
    await world.reconcile()
    expect(canLogIn()).toBe(false)
  })

  test('keeps its Secret until the status records it', async () => {
    const world = await readyTeam()
    world.edit({ accounts: [{ name: 'bob' }] })
    await world.settle()
    world.edit({ accounts: [] })
    world.hooks.beforeCall = (call) => {
      if (call === 'write status') throw new Error('the operator is killed')
    }
    await world.reconcile()
    expect(world.secret('bob')).toBeDefined()
  })

  test('makes the AccountSet unready while the operator cannot lock it again', async () => {
    const { world, restore } = await afterBobHasLeft()
    restore()
    world.db.overrides.change = () => Promise.reject(new Rejection('Failed', 'Permission denied.'))
    await world.startTeamProcess().reconcile()
    expect(world.ready()).toMatchObject({
      reason: 'UserFailed',
      message: expect.stringMatching(/^user "bob": .* its password still works. Permission denied.$/),
    })
    expect(reasonsOf(world)).not.toContain('UserLockedAgain')
  })

  test('is forgotten when its entry comes back', async () => {
    const { world } = await afterBobHasLeft()
    world.edit({ accounts: [{ name: 'other', username: 'bob' }] })
    await world.settle()
    expect(world.set().status?.removed?.users).toBeUndefined()
  })

  test('is left to another cluster that has minted it since', async () => {
    const { world, canLogIn } = await afterBobHasLeft()
    const { marker } = world.db.users.get('bob') as FoundUser
    world.db.users.set('bob', openUser({ ...marker, passwordId: 'of the other cluster' }))
    await world.reconcile()
    world.db.users.set('bob', openUser({ revokeId: 'of the other cluster' }))
    await world.reconcile()
    expect([canLogIn(), world.set().status?.strayUsers?.length]).toEqual([true, 1])
  })

  test('is not locked by an operator whose watch has missed the return of its entry', async () => {
    const { world, restore, canLogIn } = await afterBobHasLeft()
    const stale = world.watched()
    world.edit({ accounts: [{ name: 'bob' }] })
    restore()
    await world.startTeamProcess().reconcile(stale)
    expect(canLogIn()).toBe(true)
  })
})

test('the members of the last team are locked again after a restore', async () => {
  const { world, jane, joe } = await withJaneAndJoe()
  const restore = dump(world)
  removeTeam(world)
  await world.settle()
  restore()
  jane.openSession()
  await world.startTeamProcess().settle()
  expect([accessOf(jane), accessOf(joe)]).toEqual([OUT, OUT])
})

test("a removed entry that named somebody else's user causes no warning", async () => {
  const world = await readyTeam()
  world.db.users.set('app', { ...openUser({}), marker: undefined })
  for (const accounts of [[{ name: 'app' }], []]) {
    world.edit({ accounts })
    await world.settle()
  }
  await nextResync(world)
  const { strayUsers, otherUsers } = world.set().status ?? {}
  expect([strayUsers, otherUsers?.names]).toEqual([undefined, ['app', 'postgres']])
})

test('a person without a Secret is locked again after somebody has unlocked them', async () => {
  const { world, jane } = await withJaneAndJoe()
  jane.revoke()
  await world.settle()
  world.clock.aheadMs += 31 * DAY_MS
  await world.settle()
  world.db.users.set(jane.username, { ...(jane.user() as FoundUser), isLocked: false })
  await nextResync(world)
  expect([jane.secret(), jane.canLogIn()]).toEqual([undefined, false])
})

describe('a user that the AccountSet has no record of', () => {
  test('gets a warning, an Event and a metric, and the remedy resolves it', async () => {
    const world = await readyTeam()
    world.db.users.set('bob', openUser({}))
    world.db.users.set('of-another-set', openUser({ owner: 'db/billing' }))
    await nextResync(world)
    expect([world.db.writes, reasonsOf(world)]).toEqual([[], ['UserWarning']])
    expect(world.set().status?.strayUsers).toEqual([
      { username: 'bob', message: expect.stringContaining('add an entry with username: "bob"') },
    ])
    expect(world.ready()).toMatchObject({ status: 'True', message: expect.stringContaining('user "bob"') })
    const monitor = createMetricsApp({ sets: () => [world.set()], isReady: () => true })
    expect(await (await monitor.request('/metrics')).text()).toContain(
      'mintonce_accountset_stray_users{namespace="db",accountset="orders"} 1',
    )
    expect(writesIn(await nextResync(world))).toEqual([])

    for (const accounts of [[{ name: 'stray', username: 'bob' }], []]) {
      world.edit({ accounts })
      await world.settle()
    }
    expect([world.db.users.get('bob')?.isLocked, world.set().status?.strayUsers]).toEqual([true, undefined])
  })

  test('stays in the status while the server is down', async () => {
    const world = await readyTeam()
    world.db.users.set('bob', openUser({}))
    await world.reconcile()
    world.db.isDown = true
    await world.reconcile()
    expect(world.set().status?.strayUsers).toHaveLength(1)
  })

  test('is locked when the expiry time in its ownership marker has passed', async () => {
    const world = await readyTeam()
    world.db.users.set('bob', openUser({ expiresAt: toTimestamp(Date.now() + DAY_MS) }))
    await world.reconcile()
    expect(world.db.users.get('bob')?.isLocked).toBe(false)
    world.clock.aheadMs += 2 * DAY_MS
    await world.reconcile()
    expect(world.db.users.get('bob')?.isLocked).toBe(true)
  })

  test('is reported with its team if it belongs to a member, and listing that team resolves it', async () => {
    const { world, jane } = await withJaneAndJoe()
    const [user, { teams }] = [jane.user() as FoundUser, world.set().spec]
    expect(user.marker?.expiresAt).toBeDefined()
    const empty = await readyTeam()
    empty.edit({ teams: [] })
    await empty.settle()
    await empty.services.cluster.setStatus(empty.set(), { observedGeneration: -1 })
    empty.db.users.set(jane.username, user)
    await empty.reconcile()
    expect(empty.set().status?.strayUsers?.[0]?.message).toContain('list its team analysts again')
    empty.edit({ teams })
    await empty.settle()
    expect(empty.db.users.get(jane.username)?.isLocked).toBe(true)
  })
})

test('no Event reports that a team is locked while one of its users is not', async () => {
  const { world, jane } = await withJaneAndJoe()
  world.db.users.set(jane.username, { ...(jane.user() as FoundUser), marker: undefined })
  removeTeam(world)
  await world.settle()
  expect(jane.canLogIn()).toBe(true)
  expect(world.events.map(({ note }) => note)).toEqual(
    expect.arrayContaining([
      expect.stringMatching(new RegExp(`${jane.username}.* left it as it is`)),
      expect.stringContaining('see the warnings about some of their users'),
    ]),
  )
  expect(JSON.stringify(world.events)).not.toContain('are locked')
})

test("a member's revocation appears in the status while the server is down", async () => {
  const { world, jane } = await withJaneAndJoe()
  world.db.isDown = true
  jane.revoke()
  await world.reconcile()
  expect(world.team()?.unapplied).toMatchObject([
    { credential: jane.credential, state: 'Pending', message: 'The server is down.' },
  ])
})
