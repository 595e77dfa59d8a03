/** When the search for definers runs. test/engines/account-sets/scans.ts runs it on real servers. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Rejection } from '../../../../controllers/databases/errors.ts'
import { findDefiners } from '../../../../controllers/databases/mysql/definers.ts'
import type { Server } from '../../../../controllers/databases/mysql/server.ts'
import { createScans } from '../../../../controllers/databases/scans.ts'
import type { DefinerRequest } from '../../../../controllers/databases/survey.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance', 'Date'], now: 0 }))
afterEach(() => void vi.useRealTimers())

function startOperator() {
  const query = vi.fn(async () => [
    { definer: 'web@%', canSetPassword: 0, example: 'VIEW:totals', place: 'shop' },
  ])
  const server = {
    query,
    scans: createScans()(new Map()),
    endpoint: { database: 'shop' },
    dialect: { limitTime: (sql: string) => sql },
  } as unknown as Server

  /** Resolves to whether it has searched. */
  async function check(request: Partial<DefinerRequest> = {}, serverId = 'blue'): Promise<boolean> {
    query.mockClear()
    await findDefiners({ ...server, serverId }, 'shop', {
      revocations: [],
      causesWarning: () => false,
      ...request,
    })
    return query.mock.calls.length > 0
  }
  return { query, check }
}

/** The results of one check every 30 seconds. */
async function resync<T>(times: number, check: () => Promise<T>): Promise<readonly T[]> {
  const results = []
  while (results.length < times) {
    vi.advanceTimersByTime(30_000)
    results.push(await check())
  }
  return results
}

test('searches every ten minutes, at the same time in replicas that have started at different times', async () => {
  const [first, second] = [startOperator(), startOperator()]
  await resync(7, first.check)
  await second.check()
  const searches = await resync(60, async () => Number(await first.check()) + Number(await second.check()))
  expect(searches.filter((count) => count > 0)).toEqual([2, 2, 2])
})

test('searches every minute while there is a warning', async () => {
  const { check } = startOperator()
  expect(await resync(4, () => check({ causesWarning: () => true }))).toEqual([true, false, true, false])
})

test('repeats a failed search after a minute', async () => {
  const { query, check } = startOperator()
  query.mockRejectedValueOnce(new Rejection('Failed', 'Query execution was interrupted.'))
  expect(await resync(5, check)).toEqual([true, false, true, false, false])
})

test('searches once for each revocation', async () => {
  const { check } = startOperator()
  await check()
  const searches = []
  for (const id of ['a', 'a', 'b', 'a']) searches.push(await check({ revocations: [id] }))
  expect(searches).toEqual([true, false, true, false])
})

test('searches again on another server', async () => {
  const { check } = startOperator()
  await check()
  expect(await check({}, 'green')).toBe(true)
})
