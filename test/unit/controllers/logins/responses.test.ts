import { expect, onTestFinished, test, vi } from 'vitest'
import { readList } from '../../../../controllers/k8s/lists.ts'
import { readObject } from '../../../../controllers/k8s/responses.ts'
import { createCluster } from '../../../../controllers/logins/cluster.ts'
import { nextTurn } from '../../../../src/core/time-limit.ts'
import { createPagedApi, streamed, times } from './paged-api.ts'

const MB = 1_000_000

async function list(sizes: readonly number[]) {
  const { fetch, calls } = createPagedApi({
    'shop/things': sizes.map((size, id) => ({ id, text: 'x'.repeat(size) })),
  })
  const ids: number[] = []
  await readList<{ id: number }>(fetch, {
    what: 'things',
    path: '/shop/things',
    onItem: ({ id }) => ids.push(id),
  })
  expect(ids).toEqual(sizes.map((_, id) => id))
  return calls.map(({ bytes }) => bytes)
}

test.each([
  ['large objects', times(20, () => MB)],
  ['large objects after many small ones', [...times(900, () => 10), ...times(12, () => MB), 10]],
  ['large objects among small ones', times(300, (index) => (index % 30 < 27 ? 10 : MB / 2))],
])('a list of %s is complete, in small responses, and wastes little', async (_what, sizes) => {
  const responses = await list(sizes)
  const sum = (all: readonly number[]) => all.reduce((a, b) => a + b)
  expect(Math.max(...responses)).toBeLessThan(2.2 * MB)
  expect(sum(responses)).toBeLessThan(3 * sum(sizes))
})

test('small objects come in few calls, also after a large page', async () => {
  expect((await list([3 * MB, ...times(5000, () => 100)])).length).toBeLessThan(20)
})

test('an object that no ordinary etcd could store fails the list with a remedy', async () => {
  await expect(list([11 * MB])).rejects.toThrow(
    'could not list things: an object has more than 10 MiB: make it smaller',
  )
})

test('of many large responses, only two are read at a time', async () => {
  const read = times(20, () => 0)
  let mostAtOnce = 0
  const responses = read.map((_, index) =>
    streamed('x'.repeat(MB), (bytes) => {
      read[index] = (read[index] ?? 0) + bytes
      mostAtOnce = Math.max(mostAtOnce, read.filter((sum) => sum > MB / 4 && sum < MB).length)
    }),
  )
  await Promise.all(responses.map(readObject))
  expect(mostAtOnce).toBe(2)
})

test('interrupted large responses release their slots', async () => {
  const breaking = () => {
    let chunks = 0
    return streamed('x'.repeat(MB), () => {
      if (++chunks > 5) throw new Error('reset')
    })
  }
  for (const response of times(3, breaking)) await expect(readObject(response)).rejects.toThrow('reset')
  await nextTurn()
  expect(await readObject(streamed('x'.repeat(MB), () => undefined))).toHaveLength(MB)
})

test('the response to a restart is read to its end, and neither kept nor parsed', async () => {
  let read = 0
  const cluster = createCluster(async () =>
    streamed('x'.repeat(11 * MB), (bytes) => {
      read += bytes
    }),
  )
  const uses = { variables: [], files: [], fixedFiles: [] }
  await cluster.annotatePods(
    'shop',
    { kind: 'daemonset', name: 'a', createdAt: 0, annotations: {}, uses },
    {},
  )
  expect(read).toBe(11 * MB)
})

test('a write of the status returns the new version of the Login', async () => {
  const metadata = { namespace: 'shop', name: 'orders', uid: 'uid', generation: 1, resourceVersion: '1' }
  const login = { metadata, spec: { credentials: { names: ['a'] } } }
  const written = { ...login, metadata: { ...metadata, resourceVersion: '2' } }
  const cluster = createCluster(async () => Response.json(written))
  expect(await cluster.setStatus(login, { observedGeneration: 1 })).toEqual(written)
})

test('restarts of large workloads are spread over time, and those of ordinary ones are not', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const patched: string[] = []
  const cluster = createCluster(async ({ url }) => {
    const [, name = ''] = /daemonsets\/(\w+)/.exec(url) ?? []
    patched.push(name)
    return new Response('x'.repeat(name === 'large' ? MB : 10_000))
  })
  const uses = { variables: [], files: [], fixedFiles: [] }
  async function restartOften(name: string): Promise<void> {
    const workload = { kind: 'daemonset', name, createdAt: 0, annotations: {}, uses }
    for (const _ of times(20, String)) await cluster.annotatePods('shop', workload, {})
  }
  for (const name of ['large', 'large', 'small']) void restartOften(name)
  await vi.advanceTimersByTimeAsync(3500)
  const count = (wanted: string) => patched.filter((name) => name === wanted).length
  expect([count('large'), count('small')]).toEqual([6, 20])
})
