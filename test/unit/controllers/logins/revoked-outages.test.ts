/** Which changes to the consumers of a revoked Login trigger a reconciliation. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import type { Consumer } from '../../../../controllers/logins/consumers/consumers.ts'
import { pollRevokedOutages } from '../../../../controllers/logins/health/revoked-outages.ts'
import type { Anything } from '../../../support/kube.ts'
import { consumer, observedFor, statusOf } from './planner.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const WEB = consumer('deployment', 'a1', { desiredPods: 1 })
const POD = consumer('pod', 'a1', { isTerminating: false })

function start(ready = 'Revoked', degraded = 'PodsLockedOut') {
  const conditions: Anything = [
    { type: 'Ready', reason: ready },
    { type: 'Degraded', reason: degraded },
  ]
  const { login } = observedFor({ status: statusOf('a1', 1, { conditions }) })
  const findConsumers = vi.fn(async (): Promise<readonly Consumer[]> => [WEB, POD])
  const woken: string[] = []
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  pollRevokedOutages({
    cluster: { findConsumers },
    logins: () => [login],
    wake: (key) => void woken.push(key),
    signal: stop.signal,
  })
  /** Returns the Logins that the next poll wakes. */
  async function poll(): Promise<readonly string[]> {
    await vi.advanceTimersByTimeAsync(20_000)
    return woken.splice(0)
  }
  return { findConsumers, poll, stop }
}

test.for<[string, readonly Consumer[], readonly string[]]>([
  ['nothing changes', [WEB, POD], []],
  ['a pod crashes', [WEB, { ...POD, unreadySince: 1, podFailure: { reason: 'CrashLoopBackOff' } }], []],
  ['the workload is scaled to zero', [{ ...WEB, desiredPods: 0 }, POD], ['shop/orders']],
  ['a pod is terminating', [WEB, { ...POD, isTerminating: true }], ['shop/orders']],
  ['a container finishes', [WEB, { ...POD, hasFinishedContainer: true }], ['shop/orders']],
  ['the workload is deleted', [], ['shop/orders']],
])('after the first poll, %s', async ([, consumers, woken]) => {
  const { findConsumers, poll } = start()
  expect(await poll()).toEqual(['shop/orders'])
  findConsumers.mockResolvedValue(consumers)
  expect([await poll(), await poll()]).toEqual([woken, []])
})

test.for([
  ['Delivered', 'PodsLockedOut'],
  ['Revoked', 'PodsMayBeLockedOut'],
])('lists nothing for a Login with the reasons %s and %s', async ([ready, degraded]) => {
  const { findConsumers, poll } = start(ready, degraded)
  await poll()
  expect(findConsumers).not.toHaveBeenCalled()
})

test('continues after a list has failed, and stops with the controller', async () => {
  const { findConsumers, poll, stop } = start()
  findConsumers.mockRejectedValueOnce(new Error('timed out'))
  expect([await poll(), await poll()]).toEqual([[], ['shop/orders']])
  stop.abort()
  expect(vi.getTimerCount()).toBe(0)
})
