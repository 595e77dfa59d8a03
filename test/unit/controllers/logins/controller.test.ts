/** When the helper makes passes, and what they cost. A stand-in plays the pass. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import {
  isLoginReady,
  type LoginControllerOptions,
  runOnce,
  startLoginController,
} from '../../../../controllers/logins/controller.ts'
import * as reconciler from '../../../../controllers/logins/reconcile/reconcile.ts'
import type { Memory } from '../../../../controllers/logins/reconcile/services.ts'
import type { State } from '../../../../controllers/logins/status.ts'
import { sleep } from '../../../../src/core/time-limit.ts'
import { createPagedApi, times } from './paged-api.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers().restoreAllMocks())

const DELIVERED: State = { reason: 'Delivered', message: '' }
const login = (index: number, more = {}) => ({
  metadata: {
    namespace: 'shop',
    name: `app-${index}`,
    uid: `${index}`,
    generation: 1,
    resourceVersion: '1',
    ...more,
  },
  spec: { credentials: { names: ['a'] } },
})

function setUp(logins: readonly object[], pass: typeof reconciler.reconcileLogin) {
  vi.spyOn(reconciler, 'reconcileLogin').mockImplementation(pass)
  const api = createPagedApi({ 'shop/logins': logins })
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const logged: unknown[] = []
  const options = {
    async fetch(request: Request) {
      if (request.url.includes('watch=')) return new Response(new ReadableStream())
      const index = /\/logins\/app-(\d+)$/.exec(request.url)?.[1]
      return index ? Response.json(logins[Number(index)]) : api.fetch(request)
    },
    namespaces: ['shop'],
    resyncMs: 600_000,
    signal: stop.signal,
    now: Date.now,
    log: (...line: unknown[]) => logged.push(line),
  } as unknown as LoginControllerOptions
  return { options, calls: api.calls, logged }
}

const WAYS = { 'the Login controller': startLoginController, '--once': runOnce }

test.each(Object.entries(WAYS))('%s: 30 idle Logins need one round of lists', async (_way, run) => {
  const { options, calls } = setUp(times(30, login), async ({ cluster }, { metadata }) => {
    await sleep(10)
    return cluster.findConsumers(metadata, 3000).then(() => DELIVERED)
  })
  void run(options)
  await vi.advanceTimersByTimeAsync(2000)
  expect(reconciler.reconcileLogin).toHaveBeenCalledTimes(30)
  expect(calls.filter(({ list }) => list === 'shop/pods')).toHaveLength(1)
})

test.each(Object.entries(WAYS))(
  '%s: large Logins are kept as summaries, and read one at a time',
  async (_way, run) => {
    const logins = times(6, (index) => login(index, { annotations: { large: 'x'.repeat(200_000) } }))
    const [keptSizes, atOnce]: [number[], number[]] = [[], []]
    let holding = 0
    const { options } = setUp(logins, async ({ cluster }, cached) => {
      keptSizes.push(JSON.stringify(cached).length)
      await cluster.getLogin(cached.metadata)
      atOnce.push(++holding)
      await sleep(3000)
      holding -= 1
      return DELIVERED
    })
    void run(options)
    await vi.advanceTimersByTimeAsync(30_000)
    expect(atOnce).toEqual([1, 1, 1, 1, 1, 1])
    expect(Math.max(...keptSizes)).toBeLessThan(1000)
  },
)

test('serves 2,000 Logins in one namespace, and logs the limit once', async () => {
  const { options, logged } = setUp(times(2005, login), async () => DELIVERED)
  const controller = startLoginController(options)
  await vi.advanceTimersByTimeAsync(100)
  expect(controller.logins()).toHaveLength(2000)
  expect(logged).toEqual([
    ['warn', 'pass_failed', { login: 'shop/app-2000', error: expect.stringContaining('only 2000 Logins') }],
  ])
})

test.each([true, false])(
  '--once stops waiting for an overlap only if the Login is ready: %s',
  async (isReady) => {
    const until = Date.now() + 5000
    const { options } = setUp([login(0)], async () =>
      Date.now() < until ? { reason: 'Overlapping', message: '', until, isReady } : DELIVERED,
    )
    const states = runOnce(options)
    await vi.advanceTimersByTimeAsync(6000)
    const state = (await states).get('shop/app-0')
    expect([state?.reason, isLoginReady(state)]).toEqual([isReady ? 'Overlapping' : 'Delivered', true])
  },
)

test.each(['SecretUnusable', 'RotationBlocked'])('a Login with the reason %s is polled', async (reason) => {
  const { options } = setUp([login(0)], async () => ({ reason, message: '' }) as State)
  startLoginController(options)
  await vi.advanceTimersByTimeAsync(3500)
  expect(reconciler.reconcileLogin).toHaveBeenCalledTimes(4)
})

test('between reconciliations, a namespace keeps a limited number of workloads in memory', async () => {
  const memories: Memory[] = []
  const { options } = setUp(times(5, login), async (_services, { metadata }, memory) => {
    await sleep(10 * Number(metadata.uid))
    const names = new Set(times(4000, String))
    memories.push(Object.assign(memory, { restartable: names, restarted: { id: 'id', names } }))
    return DELIVERED
  })
  startLoginController(options)
  await vi.advanceTimersByTimeAsync(1000)
  expect(memories.filter(({ restartable }) => restartable)).toHaveLength(2)
  expect(memories.filter(({ restarted }) => restarted)).toEqual([])
})

/** A controller with 200 Logins that also watches their Credentials. */
async function withCredentials() {
  const order: string[] = []
  const { options } = setUp(times(200, login), async (_services, { metadata }) => {
    order.push(metadata.name)
    return DELIVERED
  })
  const credential = {
    metadata: { namespace: 'shop', name: 'a' },
    spec: { deliverTo: 'shop/app-199' },
    status: { password: {} },
  }
  const api = createPagedApi({ 'shop/credentials': [credential] })
  const urls: string[] = []
  const controller = startLoginController({
    ...options,
    watchedGroup: 'credentials.example.org',
    fetch(request) {
      if (!request.url.includes('/credentials?')) return options.fetch(request)
      urls.push(request.url)
      return api.fetch(request)
    },
    resyncMs: 20_000,
  })
  await vi.advanceTimersByTimeAsync(15_000)
  return { controller, order, credential, urls, watch: () => api.watches.get('shop/credentials') }
}

test('a changed Credential is reconciled ahead of a resync', async () => {
  const { order, credential, watch } = await withCredentials()
  await vi.advanceTimersByTimeAsync(5100)
  order.length = 0
  watch()?.send('MODIFIED', credential, '2')
  // The resync has used up the namespace's starts for the next two seconds.
  await vi.advanceTimersByTimeAsync(100)
  expect(new Set(order)).toEqual(new Set(['app-199']))
  await vi.advanceTimersByTimeAsync(10_000)
  expect(new Set(order).size).toBe(160)
})

test('the Credentials of team members are not requested', async () => {
  const { urls } = await withCredentials()
  const selectors = urls.map((url) => new URL(url).searchParams.get('labelSelector'))
  expect(selectors).toEqual(['!credentials.cozystack.io/team', '!credentials.cozystack.io/team'])
})

test('is not ready while the mint service has no room for its watch, and retries slowly', async () => {
  const { controller, urls, watch } = await withCredentials()
  expect(controller.isReady()).toBe(true)
  watch()?.send('ERROR', { code: 429 }, '')
  await vi.advanceTimersByTimeAsync(14_000)
  expect([controller.isReady(), urls.length]).toEqual([false, 2])
  await vi.advanceTimersByTimeAsync(2000)
  expect([controller.isReady(), urls.length]).toEqual([false, 4])
})
