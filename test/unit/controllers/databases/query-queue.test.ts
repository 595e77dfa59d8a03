import { expect, onTestFinished, test, vi } from 'vitest'
import { QUERY_MS } from '../../../../controllers/databases/driver.ts'
import { Outage, Rejection } from '../../../../controllers/databases/errors.ts'
import { type Answers, createQueryQueue } from '../../../../controllers/databases/query-queue.ts'
import { sleep } from '../../../../src/core/time-limit.ts'

const HOST = { host: 'db', port: 5432 }

/** Answers each query with its own text, and stops at "bad" or "lost". It never answers "hangs". */
async function answer(batch: readonly string[]): Promise<Answers> {
  if (batch.includes('hangs')) return new Promise(() => undefined)
  const end = batch.findIndex((query) => query === 'bad' || query === 'lost')
  const results = batch.slice(0, end < 0 ? undefined : end).map((query) => [query])
  return { results, error: batch[end] }
}

function explain(error: unknown): Outage | Rejection {
  if (error instanceof Outage) return error
  return error === 'lost' ? new Outage('Unreachable', 'is lost') : new Rejection('Failed', 'is rejected')
}

function open() {
  const batches: (readonly string[])[] = []
  function send(batch: readonly string[]): Promise<Answers> {
    batches.push(batch)
    return answer(batch)
  }
  const mayFollow = (previous: string, next: string) => previous !== 'alone' && next !== 'alone'
  const queue = createQueryQueue(HOST, { send, mayFollow }, explain)
  const runAll = (...queries: string[]) =>
    Promise.all(queries.map((query) => queue.run(query).then(String, ({ message }) => message)))
  return { ...queue, batches, runAll }
}

test('sends overlapping queries together, in their order', async () => {
  const { runAll, batches } = open()
  expect(await runAll('a', 'b', 'alone', 'c', 'd')).toEqual(['a', 'b', 'alone', 'c', 'd'])
  expect(batches).toEqual([['a', 'b'], ['alone'], ['c', 'd']])
})

test('callers that have been answered together share their next batch', async () => {
  const { run, batches } = open()
  await Promise.all(['a', 'b'].map((query) => run(query).then(() => run(`${query}2`))))
  expect(batches.map(String)).toEqual(['a,b', 'a2,b2'])
})

test('limits the size of a batch', async () => {
  const { runAll, batches } = open()
  await runAll(...Array.from({ length: 60 }, (_, index) => `${index}`))
  expect(batches.map(({ length }) => length)).toEqual([25, 25, 10])
})

test('a rejection fails only its query, and only those that have not run are sent again', async () => {
  const { runAll, batches } = open()
  expect(await runAll('a', 'bad', 'b', 'bad', 'c')).toEqual(['a', 'is rejected', 'b', 'is rejected', 'c'])
  expect(batches.map(String)).toEqual(['a,bad,b,bad,c', 'b,bad,c', 'c'])
})

test('after a lost connection, nothing is sent again', async () => {
  const { runAll, batches } = open()
  expect(await runAll('lost', 'a', 'alone')).toEqual(['is lost', 'is lost', 'is lost'])
  expect(await runAll('b')).toEqual(['is lost'])
  expect(batches).toHaveLength(1)
})

test('a batch without an answer fails the waiting queries after one timeout', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const { run, batches } = open()
  const outcomes = Promise.allSettled([run('hangs'), run('alone')])
  await vi.waitFor(() => expect(batches).toHaveLength(1))
  await vi.advanceTimersByTimeAsync(QUERY_MS)
  const failed = { status: 'rejected', reason: expect.any(Outage) }
  expect([await outcomes, batches]).toEqual([[failed, failed], [['hangs']]])
})

test.each([
  ['waits for as long as each answer arrives in time', 3, 'fulfilled'],
  ['fails one timeout after its last answer', 2, 'rejected'],
])('a slow batch %s', async (_, answered, status) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const sent = Promise.withResolvers<void>()
  async function send(batch: readonly string[], onAnswer: () => void): Promise<Answers> {
    sent.resolve()
    for (let count = 0; count < answered; count++) await sleep(QUERY_MS - 1).then(onAnswer)
    return answer(answered < batch.length ? ['hangs'] : batch)
  }
  const { run } = createQueryQueue(HOST, { send, mayFollow: () => true }, explain)
  const onSettled = vi.fn()
  void Promise.allSettled(['a', 'b', 'c'].map(run)).then(onSettled)
  await sent.promise
  await vi.advanceTimersByTimeAsync(2 * (QUERY_MS - 1) + QUERY_MS)
  expect(onSettled.mock.lastCall).toMatchObject([[{ status }, { status }, { status }]])
})

test('preempted work gives up its waiting queries at the first rejection', async () => {
  const { runAll, giveWayOn, batches } = open()
  giveWayOn(AbortSignal.abort(new Error('is preempted')))
  expect(await runAll('a', 'bad', 'b')).toEqual(['a', 'is rejected', 'is preempted'])
  expect(await runAll('release')).toEqual(['release'])
  expect(batches.map(String)).toEqual(['a,bad,b', 'release'])
})
