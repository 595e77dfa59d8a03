/** What the status says about a team, and what its people cost. The clock moves only when a test moves it. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { Rejection } from '../../../../../../controllers/databases/errors.ts'
import { createMetricsApp } from '../../../../../../controllers/operator/metrics.ts'
import { toStoredPerson } from '../../../../../../src/core/person-names.ts'
import { RESYNC_MS } from '../../../../../support/in-memory/operator-world.ts'
import { accessOf, createTeamPlace, OUT, readyTeam, reasonsOf, withJaneAndJoe } from './place.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

describe('the status', () => {
  test('counts a person once, however many slots they have', async () => {
    const world = await readyTeam()
    const accounts = [undefined, 1, 32].map((slot) => world.member(toStoredPerson('ci', slot)))
    for (const account of accounts) account.mint()
    await world.settle()
    expect(accounts.map((account) => account.canLogIn())).toEqual([true, true, true])
    expect(world.team()?.people).toBe(1)
  })

  test('stays ready when members fail, and lists and counts only 20 of them', async () => {
    const world = createTeamPlace()
    world.db.overrides.change = () => Promise.reject(new Rejection('Failed', 'The server refuses.'))
    await world.settle()
    const { lastTransitionTime } = world.ready()
    world.crowd(30)
    await world.settle()
    expect(world.set().status?.conditions).toMatchObject([{ status: 'True', lastTransitionTime }])
    expect(world.team()).toMatchObject({ state: 'Applied', people: 30 })
    expect(world.team()?.unapplied?.map(({ message }) => message)).toEqual(
      Array(20).fill('The server refuses.'),
    )
    const monitor = createMetricsApp({ sets: () => [world.set()], isReady: () => true })
    expect(await (await monitor.request('/metrics')).text()).toContain(
      'mintonce_accountset_unapplied_people{namespace="db",accountset="orders",team="analysts"} 20',
    )
  })

  test.each([
    ['Failed', 'has failed'],
    ['Pending', 'is pending'],
  ] as const)('names a member whose revocation is %s, until it is applied', async (state, outcome) => {
    const { world, jane } = await withJaneAndJoe()
    world.db.beforeCall = (call) => {
      if (call.startsWith('change')) throw new Rejection(state, 'Not now.')
    }
    jane.revoke()
    await world.reconcile()
    const message = expect.stringContaining(`${jane.credential} ${outcome}`)
    expect(world.ready()).toMatchObject({ status: 'True', message })

    world.edit({ accounts: [{ name: 'bob' }] })
    for (const _ of ['checks the members', 'reports them']) await world.reconcile()
    expect(world.ready()).toMatchObject({ status: 'False', message })

    world.db.beforeCall = () => undefined
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    expect([jane.canLogIn(), world.ready().message.includes(jane.credential)]).toEqual([false, false])
  })

  test.each([
    [
      'the server',
      { survey: async () => ({ databaseState: 'missing' as const, otherServers: 0, warnings: [] }) },
    ],
    ['a trust rule', { warnOfTeams: async () => ['pg_hba.conf trusts everybody.'] }],
  ])('has one warning about %s, however many members there are', async (_, overrides) => {
    const world = createTeamPlace()
    Object.assign(world.db.overrides, overrides)
    await world.settle()
    world.crowd(30)
    await world.settle()
    expect(world.team()?.warnings).toHaveLength(1)
    expect(world.ready()).toMatchObject({ status: 'True', message: expect.stringContaining('Warning for') })
    expect(reasonsOf(world)).toEqual(['Applied', 'UserWarning'])
  })

  /** Each person has a role that somebody has granted by hand. */
  async function withWarnedPeople() {
    const world = await readyTeam()
    world.crowd(50)
    await world.settle()
    for (const [name, user] of world.db.users)
      world.db.users.set(name, { ...user, privileges: [...user.privileges, { memberOf: 'admins' }] })
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    return world
  }

  test('combines the warnings about individual members into one', async () => {
    const world = await withWarnedPeople()
    expect(world.team()?.warnings).toEqual([
      expect.stringMatching(/^orders\.analysts\.\S+ \(and 49 more\): The user also has the role "admins"/),
    ])
    expect(reasonsOf(world)).toEqual(['UserWarning'])
  })

  test('does not announce that warning again after a restart', async () => {
    const world = await withWarnedPeople()
    const { warnings } = world.team() ?? {}
    await world.startTeamProcess().settle()
    expect([world.team()?.warnings, reasonsOf(world)]).toEqual([warnings, ['UserWarning']])
  })

  test('warns of a trust rule only if there is a team', async () => {
    const world = createTeamPlace()
    world.db.overrides.warnOfTeams = async () => ['pg_hba.conf trusts everybody.']
    world.edit({ teams: [], accounts: [{ name: 'web' }] })
    await world.settle()
    expect(JSON.stringify(world.set().status)).not.toContain('pg_hba.conf')
  })
})

describe('the cost', () => {
  /** The calls to Kubernetes and to the database for a first mint, a later mint and a revoke. */
  async function costAmong(size: number) {
    const world = await readyTeam()
    world.crowd(size)
    await world.settle()
    const jane = world.member('jane')
    const costs: string[][] = []
    for (const act of [jane.mint, jane.mint, jane.revoke]) {
      // The routine check of everybody is due, and must give way.
      world.clock.aheadMs += RESYNC_MS
      world.db.calls.length = 0
      act()
      costs.push([...(await world.reconcile()), ...world.db.calls])
      expect(jane.isApplied()).toBe(true)
      await world.settle()
    }
    return costs
  }

  test('of minting or revoking is the same with 150 other members as with one', async () => {
    const costs = await costAmong(150)
    expect(costs).toEqual(await costAmong(1))
    expect(costs.flat().filter((call) => /^list|person/.test(call))).toEqual([])
  })

  test('of idle operators is no write, also after a restart', async () => {
    const world = await readyTeam()
    const people = world.crowd(150)
    await world.settle()
    for (const person of people.slice(0, 10)) person.revoke()
    await world.settle()
    world.db.writes.length = 0
    const other = world.startTeamProcess()
    for (const operator of [other, world, other, world]) {
      world.clock.aheadMs += RESYNC_MS
      expect(await operator.settle()).toEqual(['get admin'])
    }
    expect(world.db.writes).toEqual([])
  })

  test.each([
    ['does not work', { secrets: undefined }],
    ['keeps too few Secrets', { secrets: [], lacksPeople: true }],
  ])('of a watch that %s is a list, and a revocation is still applied', async (_, watched) => {
    const { world, jane } = await withJaneAndJoe()
    jane.revoke()
    expect(await world.reconcile({ set: world.set(), ...watched })).toContain('list teams')
    expect(accessOf(jane)).toEqual(OUT)
  })
})
