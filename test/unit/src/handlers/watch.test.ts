/** The Login controller's informer and the mint service together, on fake timers. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { startInformer } from '../../../../controllers/runtime/informer.ts'
import { fail } from '../../../../src/core/result.ts'
import { CREDENTIALS, scriptedApp, TOKEN } from '../../../support/in-memory/scripted-app.ts'
import { accountOf, accountSetOf, watchedKube } from '../../../support/in-memory/watched-kube.ts'
import type { Anything } from '../../../support/kube.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const MINUTE = 60_000

/** `ignoresHeartbeat` plays an older mint service. */
async function follow({ ignoresHeartbeat = false, script = {} } = {}) {
  const secrets = [accountOf(0)]
  const api = watchedKube(secrets, [accountSetOf(secrets)])
  const { call } = scriptedApp({ ...api.kube, ...script }, { now: Date.now })
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const network = { isDead: false }
  async function fetch({ url, signal }: Request): Promise<Response> {
    const address = ignoresHeartbeat ? url.replace('heartbeat=', 'unknown=') : url
    const response = await call(address, { signal, headers: { Authorization: `Bearer ${TOKEN}` } })
    const transform = (chunk: unknown, next: Anything) => network.isDead || next.enqueue(chunk)
    return new Response(response.body?.pipeThrough(new TransformStream({ transform }), { signal }), response)
  }
  const [versions, logged]: [string[], unknown[]] = [[], []]
  const { isConnected } = startInformer(
    // An unreachable Request would stop forwarding the abort.
    { fetch: vi.fn(fetch), log: (...line) => logged.push(line), signal: stop.signal },
    {
      path: CREDENTIALS,
      wantsHeartbeat: true,
      keep: ({ metadata }: Anything) => metadata.resourceVersion,
      maxPerNamespace: 10,
      onChange: (version) => versions.push(version),
      onExcess: () => undefined,
    },
  )
  await vi.advanceTimersByTimeAsync(100)
  const changed = { ...secrets[0], metadata: { ...secrets[0].metadata, resourceVersion: '100001' } }
  return { ...api, secrets, changed, network, versions, logged, isConnected }
}

test('an idle watch lists the Secrets only once in 30 minutes, and still delivers a change', async () => {
  const { reads, secretWatches, changed, versions, logged, isConnected } = await follow()
  const atStart = reads.secretLists
  await vi.advanceTimersByTimeAsync(29 * MINUTE)
  expect([reads.secretLists - atStart, logged, isConnected()]).toEqual([0, [], true])
  secretWatches.send('MODIFIED', changed)
  await vi.advanceTimersByTimeAsync(30_000)
  expect([versions.at(-1), secretWatches.requests.at(-1).resourceVersion]).toEqual(['100001', '100001'])
  await vi.advanceTimersByTimeAsync(MINUTE)
  expect([reads.secretLists - atStart, logged, secretWatches.count()]).toEqual([1, [], 1])
})

test.each<[string, (watch: Anything) => unknown]>([
  ['the API server', ({ secretWatches }) => secretWatches.dieSilently()],
  ['the controller', ({ network }) => Object.assign(network, { isDead: true })],
])('a dead connection between the mint service and %s is noticed within 35 seconds', async (_peer, kill) => {
  const watch = await follow()
  await vi.advanceTimersByTimeAsync(MINUTE)
  kill(watch)
  watch.secrets[0] = watch.changed
  await vi.advanceTimersByTimeAsync(35_000)
  expect(watch.logged).toMatchObject([['warn', 'watch_failed', {}]])
  watch.network.isDead = false
  await vi.advanceTimersByTimeAsync(1000)
  expect(watch.versions.at(-1)).toBe('100001')
})

test('an interrupted watch on Secrets is not renewed, so the controller starts a new one', async () => {
  const { reads, secretWatches, logged } = await follow()
  const atStart = reads.secretLists
  secretWatches.interrupt()
  await vi.advanceTimersByTimeAsync(2000)
  expect([reads.secretLists - atStart, logged, secretWatches.count()]).toEqual([1, [], 1])
})

test('a mint service without heartbeats closes the watch in time, so the controller stays connected', async () => {
  const { reads, logged, isConnected } = await follow({ ignoresHeartbeat: true })
  const atStart = reads.secretLists
  await vi.advanceTimersByTimeAsync(MINUTE)
  expect([reads.secretLists - atStart, logged, isConnected()]).toEqual([2, [], true])
})

test('where the mint service may not watch, the heartbeat continues until the watch expires', async () => {
  const watchSecrets = async () => fail({ reason: 'kube_forbidden', call: 'watch Secrets' })
  const { secrets, changed, versions, logged } = await follow({ script: { watchSecrets } })
  secrets[0] = changed
  await vi.advanceTimersByTimeAsync(4 * MINUTE + 2000)
  expect([versions.at(-1), logged]).toEqual(['100001', []])
})

test.each(['', '&timeoutSeconds=86400', '&timeoutSeconds=60&heartbeat=true&allowWatchBookmarks=true'])(
  'a watch ends after 30 minutes, so that permissions are checked again: ?watch%s',
  async (query) => {
    const { kube, secretWatches } = watchedKube([], [])
    const response = await scriptedApp(kube, { now: Date.now }).call(`${CREDENTIALS}?watch${query}`)
    const onEnd = vi.fn()
    void response.text().then(onEnd)
    await vi.advanceTimersByTimeAsync(30 * MINUTE - 1)
    expect(onEnd).not.toHaveBeenCalled()
    await vi.advanceTimersByTimeAsync(1)
    expect([onEnd.mock.calls.length, secretWatches.count()]).toEqual([1, 0])
  },
)

test('a watch of metadata sends its events and bookmarks as PartialObjectMetadata', async () => {
  const { call } = scriptedApp(watchedKube([accountOf(0)], []).kube, { now: Date.now })
  const Accept = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json'
  const response = await call(`${CREDENTIALS}?watch&allowWatchBookmarks=true&timeoutSeconds=1`, {
    headers: { Authorization: `Bearer ${TOKEN}`, Accept },
  })
  const [text] = await Promise.all([response.text(), vi.advanceTimersByTimeAsync(1000)])
  const object = { apiVersion: 'meta.k8s.io/v1', kind: 'PartialObjectMetadata', metadata: expect.any(Object) }
  expect(
    text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toEqual([
    { type: 'ADDED', object },
    { type: 'BOOKMARK', object },
  ])
})
