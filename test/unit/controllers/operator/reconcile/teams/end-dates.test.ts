/** `notAfter` with the operator's real planner. test/control-plane/end-date.test.ts checks it by logging in. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createEndDateTimers } from '../../../../../../src/controllers/operator/reconcile/end-date-timers.ts'
import { trackQuiet } from '../../../../../../src/controllers/operator/reconcile/quiet.ts'
import { toTimestamp } from '../../../../../../src/core/text.ts'
import { JANE, readyWorld } from '../../../../../support/in-memory/operator-world.ts'
import { DAY_MS, HOUR_MS } from '../../../../../support/in-memory/team-world.ts'
import { accessOf, IN, OUT, readyTeam, type TeamPlace, withJaneAndJoe, writesIn } from './place.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

/** Sets the team's end date, relative to now. */
function endIn(world: TeamPlace, milliseconds: number | undefined): void {
  const notAfter = milliseconds && toTimestamp(world.services.now() + milliseconds)
  world.setTeam({ memberOf: ['readers'], ...(notAfter && { notAfter }) })
}

test('the team Secret has the TTL in hours and the end date in UTC', async () => {
  const world = await readyTeam()
  world.setTeam({ maxTTL: '1d12h30m', notAfter: '2999-01-01T01:00:00.75+02:00' })
  await world.settle()
  expect(world.secret('analysts').metadata.annotations).toMatchObject({
    'credentials.cozystack.io/max-ttl': '36h30m',
    'delivery.credentials.cozystack.io/not-after': '2998-12-31T23:00:00Z',
  })
})

test('every member is locked at the date, without waiting for the next round, and none counts as repaired', async () => {
  const world = await readyTeam()
  const people = world.crowd(45)
  endIn(world, 10_000)
  await world.settle()
  expect(people.filter(({ canLogIn }) => canLogIn())).toHaveLength(45)

  world.clock.aheadMs += 10_000
  await world.settle()
  expect(people.filter(({ canLogIn }) => canLogIn())).toEqual([])
  expect(world.team()?.expired?.flatMap(({ versions }) => versions.split(' '))).toHaveLength(45)
  expect([world.ready().status, world.set().status?.repairs]).toEqual(['True', undefined])
})

test.each([
  ['moved later', DAY_MS],
  ['removed', undefined],
])('a date that is %s before it passes ends nothing', async (_, milliseconds) => {
  const { world, jane } = await withJaneAndJoe()
  const { expiresAt } = jane.user()?.marker ?? {}
  endIn(world, 60_000)
  await world.settle()
  expect(jane.user()?.marker?.expiresAt).toBe(world.set().spec.teams?.[0]?.notAfter)
  endIn(world, milliseconds)
  await world.settle()
  world.clock.aheadMs += HOUR_MS
  await world.settle()
  expect([accessOf(jane), jane.user()?.marker?.expiresAt]).toEqual([IN, expiresAt])
})

test.each([
  ['a future date', HOUR_MS],
  ['a past date', -HOUR_MS],
])('with %s, neither a resync nor a restart writes anything', async (_, milliseconds) => {
  const { world } = await withJaneAndJoe()
  endIn(world, milliseconds)
  await world.settle()
  world.db.writes.length = 0
  world.clock.aheadMs += 60_000
  const calls = [...(await world.settle()), ...(await world.startTeamProcess().settle())]
  expect([writesIn(calls), world.db.writes]).toEqual([[], []])
})

test('an operator that has not seen a later date spares the password that was minted under it', async () => {
  const { world, jane, joe } = await withJaneAndJoe()
  endIn(world, -HOUR_MS)
  await world.settle()
  const [behind, seen] = [world.startTeamProcess(), world.watched()]
  world.clock.aheadMs += 60_000
  endIn(world, HOUR_MS)
  await world.settle()
  jane.mint()
  await world.settle()

  await behind.reconcile(seen)
  expect([jane.canLogIn(), accessOf(joe)]).toEqual([true, OUT])
})

test('a pause after a rejected admin password ends at the end date', async () => {
  const world = await readyWorld([{ ...JANE, notAfter: toTimestamp(Date.now() + HOUR_MS) }])
  world.mint('jane')
  await world.reconcile()
  const isQuietSince = trackQuiet(() => ({
    ...world.watched(),
    scheduler: undefined,
    adminSecretVersion: '1',
    now: world.services.now(),
  }))
  expect(isQuietSince(Number.POSITIVE_INFINITY)).toBe(true)
  world.clock.aheadMs += HOUR_MS
  expect(isQuietSince(Number.POSITIVE_INFINITY)).toBe(false)
})

test("the timer fires once at each date by the API server's clock, however distant, until the AccountSet is gone", async () => {
  const world = await readyWorld([])
  vi.useFakeTimers({ now: 0 })
  const fired: number[] = []
  const options = {
    now: Date.now,
    clockOffsetMs: () => 5000,
    resyncMs: DAY_MS,
    signal: new AbortController().signal,
  }
  const setTimer = createEndDateTimers(options, () => fired.push(Date.now()))
  const dates = [-DAY_MS, 60_000, 90 * DAY_MS, 200 * DAY_MS]
  setTimer('db/orders', world.edit({ accounts: dates.map((time) => ({ notAfter: toTimestamp(time) })) }))
  vi.advanceTimersByTime(100 * DAY_MS)
  setTimer('db/orders', undefined)
  expect([fired, vi.getTimerCount()]).toEqual([[55_000, 90 * DAY_MS - 5000], 0])
})
