import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createQueue } from '../../../../controllers/runtime/queue.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function queueOf(work: (key: string) => Promise<number | undefined>) {
  const started: string[] = []
  const stop = new AbortController()
  const queue = createQueue((key) => {
    started.push(key)
    return work(key)
  }, stop.signal)
  return { ...queue, started, stop }
}
const after = (milliseconds: number) =>
  new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), milliseconds))

test('work that hangs gives up its slot, and urgent work goes first', async () => {
  const { add, started } = queueOf(() => new Promise(() => undefined))
  for (let number = 0; number < 20; number += 1) add(`hangs-${number}/a`)
  add('ordinary')
  expect(started).toHaveLength(8)
  for (const key of ['first', 'second', 'third']) add(key, true)
  expect(started.slice(8)).toEqual(['first', 'second'])
  await vi.advanceTimersByTimeAsync(4000)
  expect([started[10], started.at(-1)]).toEqual(['third', 'ordinary'])
})

test('a key that is added while it runs, runs once more afterwards', async () => {
  const { add, started } = queueOf(() => after(5000))
  for (const _ of [1, 2, 3]) add('a')
  await vi.advanceTimersByTimeAsync(4999)
  expect(started).toEqual(['a'])
  await vi.runAllTimersAsync()
  expect(started).toEqual(['a', 'a'])
})

test('a run replaces the previous timer, and stopping cancels it', async () => {
  const { add, started, stop } = queueOf(async () => 1000)
  add('a')
  await vi.advanceTimersByTimeAsync(500)
  add('a')
  await vi.advanceTimersByTimeAsync(1400)
  expect(started).toHaveLength(3)
  stop.abort()
  expect(vi.getTimerCount()).toBe(0)
})

const hangs = () => new Promise<undefined>(() => undefined)
const addMany = (add: (key: string) => void, namespace: string, count: number) => {
  for (let number = 0; number < count; number += 1) add(`${namespace}/${number}`)
}

test('two busy namespaces leave slots for others', () => {
  const { add, started } = queueOf(hangs)
  addMany(add, 'a', 100)
  expect(started).toHaveLength(4)
  addMany(add, 'b', 100)
  for (const key of ['c/0', 'd/0']) add(key)
  expect(started.slice(4)).toEqual(['b/0', 'b/1', 'c/0', 'd/0'])
})

test('urgent work starts at once during a resync, but one namespace cannot take both extra slots', () => {
  const { add, started } = queueOf(hangs)
  for (const namespace of ['a', 'b']) addMany(add, namespace, 100)
  for (const key of ['a/urgent', 'a/also-urgent', 'b/urgent']) add(key, true)
  expect(started.slice(6)).toEqual(['a/urgent', 'b/urgent'])
})

test('urgent work that hangs keeps an extra slot only briefly', async () => {
  const { add, started } = queueOf(hangs)
  for (let number = 0; number < 20; number += 1) add(`hangs-${number}/a`, true)
  add('last', true)
  await vi.advanceTimersByTimeAsync(1500)
  expect(started.at(-1)).toBe('last')
})

test('urgent work has a few starts left after a resync has used up the rate of its namespace', async () => {
  const { add, started } = queueOf(async () => undefined)
  addMany(add, 'a', 200)
  await vi.advanceTimersByTimeAsync(100)
  for (let number = 0; number < 20; number += 1) add(`a/urgent-${number}`, true)
  await vi.advanceTimersByTimeAsync(100)
  expect(started.filter((key) => key.includes('urgent'))).toHaveLength(10)
})

test('slow work accumulates only to a limit, and a new namespace still gets a slot', async () => {
  const { add, started } = queueOf(hangs)
  addMany(add, 'a', 100)
  await vi.advanceTimersByTimeAsync(100_000)
  expect(started).toHaveLength(32)
  for (const namespace of ['b', 'c', 'd']) addMany(add, namespace, 100)
  await vi.advanceTimersByTimeAsync(100_000)
  expect(started).toHaveLength(64)
  add('e/0')
  expect(started.at(-1)).toBe('e/0')
})

test('urgent work starts although slow work has reached its limit', async () => {
  const { add, started } = queueOf(hangs)
  for (const namespace of ['a', 'b']) addMany(add, namespace, 100)
  await vi.advanceTimersByTimeAsync(100_000)
  add('a/urgent', true)
  expect(started.slice(64)).toEqual(['a/urgent'])
})

test('namespaces take turns', async () => {
  const { add, started } = queueOf(() => after(100))
  for (let number = 0; number < 20; number += 1) addMany(add, `busy-${number}`, 10)
  add('late/0')
  await vi.advanceTimersByTimeAsync(1000)
  expect(started.slice(0, 30)).toContain('late/0')
})

test('a namespace starts at most 20 runs a second, and every key gets its run', async () => {
  const { add, started } = queueOf(async () => undefined)
  addMany(add, 'a', 200)
  await vi.advanceTimersByTimeAsync(3000)
  expect(started).toHaveLength(80)
  await vi.runAllTimersAsync()
  expect(new Set(started).size).toBe(200)
})

test.each([
  [1, 160],
  [5, 40],
])('with %i busy keys, cheap work gets %i starts in two seconds', async (keys, expected) => {
  const queue = queueOf(async (key) => {
    await after(1)
    queue.discountStart(key)
    queue.add(key)
    return undefined
  })
  addMany(queue.add, 'a', keys)
  await vi.advanceTimersByTimeAsync(1999)
  expect(queue.started).toHaveLength(expected)
  queue.stop.abort()
})
