import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Blocked, Denied, Outage } from '../../../../controllers/databases/errors.ts'
import { createProbe, type Probe } from '../../../../controllers/databases/probe.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

const RESYNC_MS = 30_000
const never = () => new Promise<number>(() => undefined)

/** The result after the query has had a resync in which to run. */
async function afterResync(probe: Probe<number>, query: () => Promise<number>) {
  await vi.advanceTimersByTimeAsync(RESYNC_MS)
  await probe(query)
  await vi.advanceTimersByTimeAsync(1)
  return probe(query)
}

test('returns the first result at once, and runs the query once for each resync', async () => {
  const probe = createProbe<number>()
  const query = vi.fn(async () => 1)
  expect([await probe(query), await probe(query)]).toEqual([1, 1])
  expect(query).toHaveBeenCalledTimes(1)
  expect(await afterResync(probe, async () => 2)).toBe(2)
})

test('waits a quarter of a second for a first query that hangs, and neither waits again nor starts another', async () => {
  const probe = createProbe<number>()
  const query = vi.fn(never)
  const first = probe(query)
  await vi.advanceTimersByTimeAsync(250)
  expect(await first).toBeUndefined()
  expect(await afterResync(probe, query)).toBeUndefined()
  expect(query).toHaveBeenCalledTimes(1)
})

test.each([
  ['a query that hangs', never, 1],
  ['an outage', () => Promise.reject(new Outage('Unreachable', 'It is full.')), 1],
  ['a canceled statement', () => Promise.reject(new Blocked('Pending', 'It is slow.')), 1],
  ['a missing privilege', () => Promise.reject(new Denied('Failed', 'It is denied.')), undefined],
])('decides whether to keep the earlier result after %s', async (_, query, result) => {
  const probe = createProbe<number>()
  await probe(async () => 1)
  expect(await afterResync(probe, query)).toBe(result)
})

test('repeats a query that the server has not answered only after an hour', async () => {
  const probe = createProbe<number>()
  await probe(() => Promise.reject(new Outage('TimedOut', 'No answer.')))
  expect(await afterResync(probe, async () => 1)).toBeUndefined()
  await vi.advanceTimersByTimeAsync(60 * 60_000)
  expect(await afterResync(probe, async () => 1)).toBe(1)
})
