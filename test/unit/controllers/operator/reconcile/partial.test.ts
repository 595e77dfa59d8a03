/** Which accounts a reconciliation sweeps after a new password or a revocation. */
import { describe, expect, test } from 'vitest'
import { toTimestamp } from '../../../../../src/core/text.ts'
import { RESYNC_MS, readyWorld, WEB, type World } from '../../../../support/in-memory/operator-world.ts'
import { createTeamPlace, readyTeam, TEAM_SECRET } from './teams/place.ts'

const VERIFIER = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`
const ACCOUNTS = ['first', 'jane', 'joe'].map((name) => ({ name }))
const ALL = ['first', 'jane', 'joe']

async function sweptBy(world: World): Promise<readonly string[]> {
  await world.reconcile()
  return world.server.asked.map(({ username }) => username)
}

describe('the cost', () => {
  async function costAmong(size: number) {
    const world = createTeamPlace()
    const { db } = world
    db.overrides.findUsers = async (names) => {
      db.calls.push(`read ${names}`)
      return new Map([...db.users].filter(([name]) => names.includes(name)))
    }
    world.edit({ teams: [], accounts: Array.from({ length: size }, (_, index) => ({ name: `u${index}` })) })
    await world.settle()
    const costs: string[][] = []
    for (const act of [() => world.mint('u1', {}, VERIFIER), () => world.revoke('u1')]) {
      db.calls.length = 0
      act()
      costs.push([...(await world.reconcile()), ...db.calls])
      const { resourceVersion } = world.secret('u1').metadata
      expect(world.user('u1')).toMatchObject({ state: 'Applied', secretVersion: resourceVersion })
    }
    expect(world.set().status?.users).toHaveLength(size)
    return costs
  }

  test('of minting or revoking is the same with 100 accounts as with 2', async () => {
    expect(await costAmong(100)).toEqual(await costAmong(2))
  })

  test('of revoking 250 members is three status writes, and no read of the team Secret', async () => {
    const world = await readyTeam()
    const people = world.crowd(250)
    await world.settle()
    for (const person of people) person.revoke()
    const { aheadMs } = world.clock
    const calls = await world.settle()
    expect(people.filter((person) => person.canLogIn() || !person.isApplied())).toEqual([])
    expect(calls.filter((call) => call === 'write status')).toHaveLength(3)
    expect(calls).not.toContain(`get ${TEAM_SECRET}`)
    expect(world.clock.aheadMs, 'no pause between the batches').toBe(aheadMs)
  })
})

describe('a partial reconciliation', () => {
  test('sweeps the changed account and the first one, and writes the status that a full one would', async () => {
    const world = await readyWorld(ACCOUNTS)
    world.server.remarks.set('joe', { warnings: ['Look at this.'] })
    await world.reconcile()
    world.mint('jane')
    expect(await sweptBy(world)).toEqual(['first', 'jane'])
    const { status } = world.set()
    expect(await sweptBy(world)).toEqual(ALL)
    expect(world.set().status).toBe(status)
  })

  test('sweeps both users of an entry, and counts their sessions until the overlap has ended', async () => {
    const world = await readyWorld([...ACCOUNTS, WEB])
    world.mint('web-a')
    expect(await sweptBy(world)).toEqual(['first', 'web-a', 'web-b'])
    world.mint('web-b')
    await world.reconcile()
    world.mint('jane')
    expect(await sweptBy(world)).toEqual(['first', 'jane', 'web-a', 'web-b'])
    world.retire('web-a')
    await world.reconcile()
    expect(world.user('web-b').sessions).toBeUndefined()
  })

  test('tries a failed account again', async () => {
    const world = await readyWorld([...ACCOUNTS, { name: 'last' }])
    world.server.remarks.set('joe', { state: 'Failed', message: 'No.' })
    await world.reconcile()
    world.mint('jane')
    expect(await sweptBy(world)).toEqual(ALL)
  })

  test('revokes an account whose end date has passed meanwhile', async () => {
    const ending = { name: 'guest', notAfter: toTimestamp(Date.now() + 3600_000) }
    const world = await readyWorld([...ACCOUNTS, ending])
    world.mint('guest')
    world.clock.aheadMs = Date.parse(ending.notAfter) - Date.now() - RESYNC_MS / 2
    await world.reconcile()
    world.clock.aheadMs += RESYNC_MS / 2 + 1000
    world.mint('jane')
    await world.reconcile()
    expect(world.held().guest).toBe('revoked')
  })

  test('prepares the access levels of the accounts that it skips', async () => {
    const world = createTeamPlace()
    const asked: unknown[] = []
    world.db.overrides.findAccess = async ({ levels }) => {
      asked.push(levels)
      const level = { isReady: true, privileges: {} }
      return { hasSeenDatabase: true, levels: { owner: level, read: level, write: level } }
    }
    world.db.overrides.prepare = async () => ({})
    world.edit({ teams: [], accounts: [...ACCOUNTS, { name: 'app', access: 'owner' }] })
    await world.settle()
    asked.length = 0
    world.mint('jane', {}, VERIFIER)
    await world.reconcile()
    expect(asked).toEqual([['owner']])
  })
})

describe('every account is swept', () => {
  async function afterMint(world: World): Promise<void> {
    world.mint('jane')
    await world.reconcile()
  }

  test.for<[string, (world: World) => unknown]>([
    ['the resync is due', (world) => Object.assign(world.clock, { aheadMs: RESYNC_MS })],
    ['the spec has changed', (world) => world.edit({})],
    ['a Secret is missing', (world) => world.remove(world.secret('first'))],
    [
      'the server was down',
      async (world) => {
        world.server.problem = { reason: 'Unreachable', message: 'down' }
        await afterMint(world)
        world.server.problem = undefined
      },
    ],
    [
      'a user cannot be revoked, while a failure hides that',
      async (world) => {
        world.server.cannotRevoke = 'Grant this.'
        world.server.remarks.set('jane', { state: 'Failed', message: 'No.' })
        await world.reconcile()
      },
    ],
    [
      'a partial reconciliation has found a new warning',
      async (world) => {
        world.server.remarks.set('first', { warnings: ['A replica is down.'] })
        await afterMint(world)
      },
    ],
    [
      'a partial reconciliation has made a repair',
      async (world) => {
        const repair = { username: 'first', change: 'Dropped' } as const
        world.server.beforeConverge = async () => world.server.options?.observer?.onRepair(repair)
        await afterMint(world)
      },
    ],
    [
      'a partial reconciliation has found another server',
      async (world) => {
        world.server.beforeConverge = async () => world.server.options?.observer?.onServer('promoted')
        await afterMint(world)
      },
    ],
  ])('if %s', async ([, arrange]) => {
    const world = await readyWorld(ACCOUNTS)
    await arrange(world)
    world.mint('jane')
    expect(await sweptBy(world)).toEqual(ALL)
  })

  test('after a restart', async () => {
    const world = await readyWorld(ACCOUNTS)
    world.mint('jane')
    await world.startProcess()()
    expect(world.server.asked).toHaveLength(ALL.length)
  })
})
