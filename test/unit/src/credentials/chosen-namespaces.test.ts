import { expect, onTestFinished, test, vi } from 'vitest'
import { fail } from '../../../../src/core/result.ts'
import { visibleSecrets } from '../../../../src/credentials/chosen-namespaces.ts'
import type { Kube } from '../../../../src/k8s/kube.ts'

async function firstEvent(signal: AbortSignal) {
  const kube = { watchSecrets: async () => fail({ reason: 'kube_forbidden', call: 'watch Secrets' }) }
  const events = await visibleSecrets(kube as unknown as Kube).watchSecrets(undefined, {
    resourceVersion: '1',
    signal,
  })
  return events.ok && (await events.value.next()).value
}

test('an idle watch expires before an informer ends it, so that the informer lists again', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const event = firstEvent(new AbortController().signal)
  await vi.advanceTimersByTimeAsync(5 * 60_000 - 1)
  expect(await event).toEqual({ type: 'ERROR', failure: { reason: 'kube_expired' } })
})

test('a shorter watch ends without an error', async () => {
  expect(await firstEvent(AbortSignal.timeout(1))).toBeUndefined()
})
