import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { noMetrics } from '../../../../src/core/deps.ts'
import { readCredential } from '../../../../src/credentials/view/view.ts'
import { createEngines } from '../../../../src/engines/applied.ts'
import { accountOf, accountSetOf, watchedKube } from '../../../support/in-memory/watched-kube.ts'
import type { Anything } from '../../../support/kube.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const [ORDERS, BILLING] = [accountOf(0, 'orders'), accountOf(1, 'billing')]
const ELSEWHERE = [...'abc'].map((namespace, index) => accountOf(index + 2, 'orders', namespace))
const ALL = [ORDERS, BILLING, ...ELSEWHERE]

function setUp() {
  const sets = ALL.map((secret) => accountSetOf([secret]))
  const api = watchedKube(ALL, sets)
  const { kube } = api
  const engines = createEngines({
    kube,
    now: Date.now,
    metrics: noMetrics,
    timeoutMs: 5000,
    canShareWatches: true,
  })
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  async function check(secrets: readonly Anything[], maxAgeMs = 0) {
    const checked = await engines.check(secrets.map(readCredential) as Anything[], maxAgeMs)
    return checked.map(({ applied }) => applied.reason)
  }
  const follow = (namespace?: string) => engines.follow(namespace, () => undefined, stop.signal)
  return { ...api, sets, check, follow, stop }
}

test.each([
  ['one account reads only its own AccountSet', [ORDERS], ['shop/orders']],
  ['accounts of two AccountSets share the list of their namespace', [ORDERS, BILLING], ['shop/*']],
  ['accounts in many namespaces share one list', ALL, ['*/*']],
])('%s', async (_title, secrets, lists) => {
  const { check, reads } = setUp()
  expect(await check(secrets)).toEqual(secrets.map(() => 'Applied'))
  expect(reads.setLists).toEqual(lists)
})

test('a waiting request watches only its own AccountSet, until it ends', async () => {
  const { check, follow, stop, reads, setWatches } = setUp()
  follow('shop')
  expect([await check([ORDERS], 500), await check([BILLING], 500)]).toEqual([['Applied'], ['Applied']])
  expect(reads.setLists).toEqual(['shop/orders', 'shop/billing'])
  expect(setWatches.requests[0].fieldSelector).toBe('metadata.name=orders')
  stop.abort()
  expect(setWatches.count()).toBe(0)
})

test('a watched list is not read again, and also serves single accounts', async () => {
  const { check, follow, reads, setWatches } = setUp()
  follow()
  for (let round = 0; round < 60; round += 1) {
    await check(ALL, 500)
    await vi.advanceTimersByTimeAsync(15_000)
  }
  setWatches.send('MODIFIED', accountSetOf([ORDERS], { state: 'Failed' }))
  await vi.advanceTimersByTimeAsync(10)
  expect([await check([ORDERS], 500), reads.setLists]).toEqual([['Failed'], ['*/*']])
})

test('a list is read again within 30 seconds if its watch dies silently', async () => {
  const { check, follow, sets, setWatches } = setUp()
  follow()
  await check(ALL, 500)
  await vi.advanceTimersByTimeAsync(10)
  setWatches.dieSilently()
  sets[0] = accountSetOf([ORDERS], { state: 'Failed' })
  await vi.advanceTimersByTimeAsync(15_000)
  expect(await check([ORDERS], 500)).toEqual(['Applied'])
  await vi.advanceTimersByTimeAsync(15_000)
  expect(await check([ORDERS], 500)).toEqual(['Failed'])
})

test('a watch whose list nobody uses is closed', async () => {
  const { check, follow, setWatches } = setUp()
  follow()
  await check(ALL, 500)
  await vi.advanceTimersByTimeAsync(10)
  expect(setWatches.count()).toBe(1)
  await vi.advanceTimersByTimeAsync(30_000)
  expect(setWatches.count()).toBe(0)
})
