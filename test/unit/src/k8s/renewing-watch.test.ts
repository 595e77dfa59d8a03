import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { fail } from '../../../../src/core/result.ts'
import { watchRenewing } from '../../../../src/k8s/renewing-watch.ts'
import { accountOf, watchedKube } from '../../../support/in-memory/watched-kube.ts'
import type { Anything } from '../../../support/kube.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

async function open() {
  const { secretWatches } = watchedKube([], [])
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const start: Anything = vi.fn(secretWatches.start)
  const opened: Anything = await watchRenewing(start, { resourceVersion: '1', signal: stop.signal }, Date.now)
  return { ...secretWatches, start, events: opened.value }
}

test('a slow reader is not mistaken for a dead connection, and loses no event', async () => {
  const { send, events, requests } = await open()
  send('ADDED', accountOf(4))
  send('ADDED', accountOf(5))
  const seen = []
  for (let index = 0; index < 3; index += 1) {
    seen.push((await events.next()).value)
    await vi.advanceTimersByTimeAsync(60_000)
  }
  expect(seen.map(({ type, object }) => `${type} ${object.metadata.resourceVersion}`)).toEqual([
    'ADDED 5',
    'ADDED 6',
    'BOOKMARK 6',
  ])
  expect(requests.map(({ resourceVersion }) => resourceVersion)).toEqual(['1', '6'])
})

test('ends without a bookmark if the watch cannot be renewed', async () => {
  const { start, events } = await open()
  start.mockResolvedValue(fail({ reason: 'kube_timeout', call: 'watch' }))
  const next = events.next()
  await vi.advanceTimersByTimeAsync(20_000)
  expect([await next, start.mock.calls.length]).toEqual([{ done: true, value: undefined }, 2])
})
