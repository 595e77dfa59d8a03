import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { LoginCluster } from '../../../../controllers/logins/cluster.ts'
import { createLargeObjectLimiter } from '../../../../controllers/logins/reconcile/large-objects.ts'
import { sleep } from '../../../../src/core/time-limit.ts'
import { times } from './paged-api.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const READS = ['getLogin', 'getSecret', 'findConsumers'] as const

/** Each pass reads something of the given size, and holds it for a second. */
function start(read: (typeof READS)[number]) {
  const whenThereIsRoom = createLargeObjectLimiter({
    [read]: async ({ name }: { name: string }) => ['x'.repeat(Number(name))],
  } as unknown as LoginCluster)
  const holding: string[] = []
  const pass = (namespace: string, bytes: number) =>
    whenThereIsRoom(namespace, async (cluster) => {
      expect(await cluster[read]({ namespace, name: String(bytes) })).toHaveLength(1)
      holding.push(namespace)
      await sleep(1000)
      holding.splice(holding.indexOf(namespace), 1)
    })
  return { whenThereIsRoom, pass, holding }
}

test.each(READS)(
  'at most two reconciliations hold a large result of %s, and small ones do not wait',
  async (read) => {
    const { pass, holding } = start(read)
    const passes = ['a', 'a', 'a', 'b', 'c', 'd'].map((namespace) => pass(namespace, 500_000))
    passes.push(...times(2, () => pass('a', 5000)))
    await vi.advanceTimersByTimeAsync(500)
    expect(holding.toSorted()).toEqual(['a', 'a', 'a', 'b'])
    await vi.advanceTimersByTimeAsync(1000)
    expect(holding).toEqual(['c', 'd'])
    await vi.runAllTimersAsync()
    await Promise.all(passes)
  },
)

test('throttles a namespace after a large reconciliation, and releases the slot of one that throws', async () => {
  const { whenThereIsRoom, pass, holding } = start('getSecret')
  const failing = (cluster: LoginCluster) =>
    cluster.getSecret({ namespace: 'a', name: '1000000' }).then(() => Promise.reject(new Error('bug')))
  for (const namespace of ['a', 'b']) await expect(whenThereIsRoom(namespace, failing)).rejects.toThrow('bug')
  void pass('a', 500_000)
  await vi.advanceTimersByTimeAsync(150)
  expect(holding).toEqual([])
  await vi.advanceTimersByTimeAsync(100)
  expect(holding).toEqual(['a'])
})

test('a queued reconciliation accepts only lists that its first call would have accepted', async () => {
  const oldestAccepted: number[] = []
  const whenThereIsRoom = createLargeObjectLimiter({
    async findConsumers(_secret: unknown, maxAgeMs: number) {
      oldestAccepted.push(performance.now() - maxAgeMs)
      await sleep(700)
      return ['x'.repeat(500_000)]
    },
  } as unknown as LoginCluster)
  const askedAt = performance.now()
  void whenThereIsRoom('a', (cluster) => cluster.findConsumers({ namespace: 'a', name: 'b' }))
  await vi.runAllTimersAsync()
  expect(oldestAccepted).toEqual([askedAt, askedAt])
})
