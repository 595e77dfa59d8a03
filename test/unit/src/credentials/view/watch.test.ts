/** A watch on more Credentials than it keeps in memory. The contract covers small ones. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { noMetrics } from '../../../../../src/core/deps.ts'
import { fail } from '../../../../../src/core/result.ts'
import { visibleSecrets } from '../../../../../src/credentials/chosen-namespaces.ts'
import { watchCredentials } from '../../../../../src/credentials/view/watch.ts'
import { createEngines } from '../../../../../src/engines/applied.ts'
import { accountOf, accountSetOf, HISTORY, watchedKube } from '../../../../support/in-memory/watched-kube.ts'
import type { Anything } from '../../../../support/kube.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const COUNT = 1200
const FAILED = { state: 'Failed', message: 'the disk is full' }

async function startWatch({
  count = COUNT,
  maxBytes = Number.POSITIVE_INFINITY,
  after = '',
  isForbidden = false,
} = {}) {
  const secrets = Array.from({ length: count }, (_, index) => accountOf(index))
  const api = watchedKube(secrets, [accountSetOf(secrets)])
  const { kube } = api
  const watchSecrets = async () => fail({ reason: 'kube_forbidden', call: 'watch Secrets' })
  const engines = createEngines({
    kube,
    now: Date.now,
    metrics: noMetrics,
    timeoutMs: 5000,
    canShareWatches: true,
  })
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const held = { bytes: 0 }
  const watched: Anything = await watchCredentials(
    { kube: isForbidden ? visibleSecrets({ ...kube, watchSecrets } as Anything) : kube, engines },
    {
      namespace: 'shop',
      after: after || undefined,
      sendsInitialEvents: !after,
      isQuiet: false,
      allowsBookmarks: true,
      reserve(bytes) {
        held.bytes += bytes
        return held.bytes <= maxBytes
      },
      signal: stop.signal,
    },
  )
  const events: Anything[] = []
  void (async () => {
    for await (const event of watched.value) events.push(event)
  })()
  await vi.advanceTimersByTimeAsync(100)
  return { ...api, secrets, held, events, initial: events.splice(0) }
}

const withViews = (events: readonly Anything[]) => events.filter(({ view }) => view)
const withVersion = (secret: Anything, resourceVersion: string, more = {}) => ({
  ...secret,
  metadata: { ...secret.metadata, resourceVersion, ...more },
})

test('sends every page of the initial list, and marks the end only once', async () => {
  const { initial, reads } = await startWatch()
  expect(new Set(withViews(initial).map(({ view }) => view.metadata.name)).size).toBe(COUNT)
  expect(initial.slice(0, COUNT).every(({ type }) => type === 'ADDED')).toBe(true)
  expect(initial.slice(COUNT)).toEqual([
    { type: 'BOOKMARK', resourceVersion: '100000', endsInitialEvents: true },
  ])
  expect(reads.secrets).toBe(0)
})

test('a resumed watch resends each Credential that the caller has seen, and ends with its position', async () => {
  const { initial } = await startWatch({ after: '1100' })
  expect(withViews(initial)).toHaveLength(1100)
  expect(initial.at(-1)).toEqual({ type: 'BOOKMARK', resourceVersion: '1100' })
})

test('each additional Credential holds less than 512 bytes, and a deleted one holds none', async () => {
  const [small, large] = [await startWatch({ count: 600 }), await startWatch()]
  expect((large.held.bytes - small.held.bytes) / 600).toBeLessThan(512)
  for (const secret of small.secrets) small.secretWatches.send('DELETED', withVersion(secret, '100001'))
  await vi.advanceTimersByTimeAsync(100)
  expect(small.held.bytes).toBe(0)
})

test('ends with an error if a later page does not fit into the quota', async () => {
  const { held } = await startWatch({ count: 500 })
  const { initial } = await startWatch({ maxBytes: held.bytes * 1.5 })
  expect([initial.length, initial.at(-1)]).toEqual([
    501,
    { type: 'ERROR', failure: { reason: 'overloaded' } },
  ])
})

test.each([
  [false, ['MODIFIED', 'BOOKMARK']],
  [true, []],
])('if watching Secrets is forbidden (%s), a changed condition sends %j', async (isForbidden, types) => {
  const { secrets, setWatches, events } = await startWatch({ count: 2, isForbidden })
  setWatches.send('MODIFIED', accountSetOf(secrets.slice(1)))
  await vi.advanceTimersByTimeAsync(15_000)
  expect(events.map(({ type }) => type)).toEqual(types)
})

test('sends the whole Credential when only its condition changes', async () => {
  const { secrets, setWatches, events, reads } = await startWatch()
  const set = accountSetOf(secrets)
  Object.assign(set.status.users[0], FAILED)
  setWatches.send('MODIFIED', set)
  await vi.advanceTimersByTimeAsync(15_000)
  expect(events).toMatchObject([
    {
      type: 'MODIFIED',
      view: {
        metadata: { name: 'orders.user-0' },
        status: { history: HISTORY, conditions: [{ reason: 'Failed' }] },
      },
    },
    { type: 'BOOKMARK', resourceVersion: '100000' },
  ])
  expect(reads.secrets).toBe(1)
})

test('retries a Credential whose Secret could not be read', async () => {
  const { kube, secrets, setWatches, events } = await startWatch()
  vi.spyOn(kube, 'getSecret').mockResolvedValueOnce(
    fail({ reason: 'kube_timeout', call: 'get Secret' }) as Anything,
  )
  const set = accountSetOf(secrets)
  Object.assign(set.status.users[0], FAILED)
  setWatches.send('MODIFIED', set)
  await vi.advanceTimersByTimeAsync(15_000)
  expect(events).toEqual([])
  await vi.advanceTimersByTimeAsync(1000)
  expect(withViews(events)).toHaveLength(1)
})

test('when every condition changes, a changed Secret does not wait for the others, and each is sent once', async () => {
  const { secrets, secretWatches, setWatches, events, reads } = await startWatch()
  setWatches.send('MODIFIED', accountSetOf(secrets, FAILED))
  await vi.advanceTimersByTimeAsync(15_000)
  secretWatches.send('MODIFIED', withVersion(secrets[600], '100001'))
  await vi.advanceTimersByTimeAsync(10)
  expect([reads.secrets, events.at(-1).view.metadata.name]).toEqual([50, 'orders.user-600'])
  await vi.advanceTimersByTimeAsync(20_000)
  const names = withViews(events).map(({ view }) => view.metadata.name)
  expect([names.length, new Set(names).size]).toEqual([COUNT, COUNT])
})

test('reports a deletion when an old Secret stops declaring an account', async () => {
  const { secrets, secretWatches, events } = await startWatch()
  secretWatches.send('MODIFIED', withVersion(secrets[0], '100001', { annotations: {} }))
  await vi.advanceTimersByTimeAsync(10)
  const metadata = { namespace: 'shop', name: 'orders.user-0', uid: 'uid-0', resourceVersion: '100001' }
  expect(events).toMatchObject([{ type: 'DELETED', view: { metadata } }])
})
