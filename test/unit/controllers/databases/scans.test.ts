import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createScans, type ScanResults } from '../../../../controllers/databases/scans.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }))
afterEach(() => void vi.useRealTimers())

/** Three AccountSets of one identity. Each scan resolves to its serial number. */
function setUp() {
  const results: ScanResults = new Map()
  const join = () => createScans()(results)
  let runs = 0
  return { a: join(), b: join(), c: join(), scan: async () => ++runs }
}

const always = () => true

test('runs a shared scan once per round, and gives each AccountSet a result only once', async () => {
  const { a, b, c, scan } = setUp()
  const seen = []
  for (const scans of [a, b, c, b, a, c, c]) seen.push(await scans.shared('users', scan))
  expect(seen).toEqual([1, 1, 1, 2, 2, 2, 3])
})

test('does not share between names or identities', async () => {
  const { a, b, scan } = setUp()
  await a.shared('users', scan)
  expect(await b.shared('rules', scan)).toBe(2)
  expect(await createScans()(new Map()).shared('users', scan)).toBe(3)
})

test('shares a result for 30 seconds from the start of its scan', async () => {
  const { a, b, c, scan } = setUp()
  await a.shared('users', () => scan().finally(() => vi.advanceTimersByTime(29_999)))
  expect(await b.shared('users', scan)).toBe(1)
  vi.advanceTimersByTime(1)
  expect(await c.shared('users', scan)).toBe(2)
})

test('scans again if the caller declines the shared result', async () => {
  const { a, b, scan } = setUp()
  await a.shared('users', scan)
  expect(await b.shared('users', scan, (last) => last !== 1)).toBe(2)
})

test('neither waits for a slow scan nor lets it replace a later one', async () => {
  const { a, b, c, scan } = setUp()
  const slow = Promise.withResolvers<number>()
  const running = a.shared('users', () => slow.promise)
  vi.advanceTimersByTime(1)
  expect(await b.shared('users', scan)).toBe(1)
  slow.resolve(0)
  expect([await running, await c.shared('users', scan)]).toEqual([0, 1])
})

test('does not keep an error', async () => {
  const { a, b, scan } = setUp()
  const fail = () => Promise.reject(new Error('lost'))
  await expect(a.shared('users', fail)).rejects.toThrow('lost')
  await expect(a.own('code', fail, always)).rejects.toThrow('lost')
  expect([await b.shared('users', scan), await a.own('code', scan, always)]).toEqual([1, 2])
})

test('keeps the result of one AccountSet from the others, until it is forgotten', async () => {
  const { a, b, scan } = setUp()
  const readBoth = async () => [await a.own('code', scan, always), await b.own('code', scan, always)]
  expect(await readBoth()).toEqual([1, 2])
  a.forget('code')
  expect(await readBoth()).toEqual([3, 2])
})

test('keeps the result of one AccountSet across connections, while the caller accepts its age', async () => {
  const { scan } = setUp()
  const scansWith = createScans()
  const read = () => scansWith(new Map()).own('code', scan, (_, ageMs) => ageMs < 1000)
  expect([await read(), await read()]).toEqual([1, 1])
  vi.advanceTimersByTime(1000)
  expect(await read()).toBe(2)
})
