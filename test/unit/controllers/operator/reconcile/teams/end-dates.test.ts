/** `notAfter` with the operator's real planner. test/control-plane/end-date.test.ts checks it by logging in. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createEndDateTimers } from '../../../../../../controllers/operator/reconcile/end-date-timers.ts'
import { trackQuiet } from '../../../../../../controllers/operator/reconcile/quiet.ts'
import { toTimestamp } from '../../../../../../src/core/text.ts'
import { readEndDate } from '../../../../../../src/credentials/secret/end-date.ts'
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

/** A team of more than two batches, whose past date the operator has just begun to apply. */
async function beginEnding(beforeCall = (_call: string, _abort: () => void): unknown => undefined) {
  const world = await readyTeam()
  const people = world.crowd(230)
  await world.settle()
  for (const person of people) person.openSession()
  const waiting = new AbortController()
  world.db.beforeCall = (call) => beforeCall(call, () => waiting.abort())
  endIn(world, -HOUR_MS)
  await world.reconcile({ ...world.watched(), revocationWaiting: waiting.signal })
  const countOpen = () => people.filter((person) => person.canLogIn() || person.hasSession()).length
  const countExpired = () => world.team()?.expired?.flatMap(({ versions }) => versions.split(' ')).length
  return { world, people, countOpen, countExpired }
}

const dateIn = (world: TeamPlace) => readEndDate(world.secret('analysts'))

test('the first reconciliation locks a whole large team, reports one batch, and no later one locks again', async () => {
  const { world, countOpen, countExpired } = await beginEnding()
  expect([countOpen(), countExpired()]).toEqual([0, 100])
  world.db.calls.length = 0
  await world.reconcile()
  expect(world.db.calls.filter((call) => call.startsWith('tryMutex'))).toHaveLength(100)
  await world.settle()
  expect([countExpired(), world.set().status?.repairs]).toEqual([230, undefined])
})

test('the locks behind the batch give way to a newer revocation, and the next reconciliation continues them', async () => {
  const { world, countOpen } = await beginEnding((call, abort) => call.startsWith('change') && abort())
  expect(countOpen()).toBe(130)
  await world.reconcile()
  expect(countOpen()).toBe(0)
})

test.each([
  ['removed', undefined, false],
  ['moved later', DAY_MS, false],
  ['removed during a restart', undefined, true],
])('a passed date that is %s before the last batch restores no password', async (_, later, restarts) => {
  const { world, people, countOpen, countExpired } = await beginEnding()
  const passed = dateIn(world)
  endIn(world, later)
  const operator = restarts ? world.startTeamProcess() : world
  await operator.reconcile()
  expect([countOpen(), dateIn(world)]).toEqual([0, passed])
  expect(world.team()).toMatchObject({ state: 'Pending', message: expect.stringContaining(`${passed}`) })

  await operator.settle()
  expect([countOpen(), countExpired(), world.ready().status]).toEqual([0, 230, 'True'])
  expect(dateIn(world)).toBe(world.set().spec.teams?.[0]?.notAfter)
  world.clock.aheadMs += 60_000
  people[0]?.mint()
  await operator.settle()
  expect([countOpen(), people[0]?.canLogIn()]).toEqual([1, true])
})

test('a member who cannot be revoked does not keep the former date in place', async () => {
  const { world, people } = await beginEnding()
  for (const { username, user } of people.slice(0, 3)) {
    const found = user()
    if (found) world.db.users.set(username, { ...found, marker: { owner: 'other/set' } })
  }
  endIn(world, undefined)
  await world.settle()
  expect([dateIn(world), world.team()?.unapplied?.length]).toEqual([undefined, 3])
})

test('an operator that still sees the former date spares a password that was minted after it', async () => {
  const { world, jane } = await withJaneAndJoe()
  const [behind, before] = [world.startTeamProcess(), world.watched()]
  endIn(world, -HOUR_MS)
  await world.settle()
  endIn(world, undefined)
  const { spec, metadata } = world.set()
  const seen = { ...world.watched(), set: { ...before.set, spec, metadata } }
  await world.settle()
  world.clock.aheadMs += 60_000
  jane.mint()
  await world.settle()

  await behind.reconcile(seen)
  expect([jane.canLogIn(), dateIn(world)]).toEqual([true, undefined])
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
