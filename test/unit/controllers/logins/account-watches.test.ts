/** How a controller with `--server` learns of a change to an account. The reconciliation is stubbed. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import {
  type LoginControllerOptions,
  startLoginController,
} from '../../../../controllers/logins/controller.ts'
import * as reconciler from '../../../../controllers/logins/reconcile/reconcile.ts'
import type { Anything } from '../../../support/kube.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers().restoreAllMocks())

const RESYNC_MS = 600_000
const LOGIN = {
  metadata: { namespace: 'shop', name: 'orders', uid: '1', generation: 1, resourceVersion: '1' },
  spec: { credentials: { namespace: 'db', names: ['orders.web-a', 'orders.web-b'] } },
  status: { active: { namespace: 'db', name: 'orders.former' } },
}

async function start({ mayWatch = true, namespaces = [] as string[] } = {}) {
  const engine = { isBehind: false }
  /** The time of each reconciliation that would call the mint service. */
  const reads: number[] = []
  vi.spyOn(reconciler, 'reconcileLogin').mockImplementation(async (_services, _login, memory, cause) => {
    if (!cause?.isOnlyTimer) reads.push(Date.now())
    memory.hasUnappliedAccount = engine.isBehind
    return { reason: 'Delivered', message: '' }
  })

  const requests: Request[] = []
  const streams = new Map<string, ReadableStreamDefaultController>()
  const send = (name: string, event: object) =>
    streams.get(name)?.enqueue(new TextEncoder().encode(`${JSON.stringify(event)}\n`))
  async function fetch(request: Request): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url)
    const isAccounts = searchParams.get('labelSelector')?.includes('/account=true')
    if (isAccounts) requests.push(request)
    if (isAccounts && !mayWatch) return Response.json({}, { status: 403 })
    if (!searchParams.has('watch'))
      return Response.json({
        metadata: { resourceVersion: '1' },
        items: pathname.endsWith('/logins') ? [LOGIN] : [],
      })
    return new Response(
      new ReadableStream({ start: (stream) => void streams.set(isAccounts ? 'accounts' : pathname, stream) }),
    )
  }

  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const logged: Anything[] = []
  const log = (level: string, event: string, fields: object) => logged.push({ level, event, ...fields })
  const options = {
    fetch,
    namespaces,
    watchedGroup: undefined,
    resyncMs: RESYNC_MS,
    signal: stop.signal,
    now: Date.now,
    log,
  }
  const controller = startLoginController(options as unknown as LoginControllerOptions)
  setInterval(() => {
    for (const name of streams.keys())
      send(name, { type: 'BOOKMARK', object: { metadata: { resourceVersion: '1' } } })
  }, 20_000)

  let version = 1
  const change = (name: string, namespace = 'db', type = 'MODIFIED') =>
    send('accounts', {
      type,
      object: { metadata: { namespace, name: `${name}.account`, resourceVersion: `${++version}` } },
    })
  async function advance(ms: number): Promise<readonly number[]> {
    const from = Date.now()
    await vi.advanceTimersByTimeAsync(ms)
    return reads.splice(0).map((at) => at - from)
  }
  await advance(1000)
  return { controller, engine, requests, logged, change, advance }
}

test('watches only the metadata of account Secrets, and leaves out teams', async () => {
  const { requests } = await start()
  expect(requests).toHaveLength(2)
  for (const { url, headers } of requests) {
    expect(headers.get('Accept')).toContain('as=PartialObjectMetadata')
    expect(new URL(url).searchParams.get('labelSelector')).toBe(
      'credentials.cozystack.io/account=true,!credentials.cozystack.io/team',
    )
  }
})

test.each([
  ['an account in the spec', 'orders.web-b', 'db', 'MODIFIED', 1],
  ['an account that only the status names', 'orders.former', 'db', 'MODIFIED', 1],
  ['a deleted account', 'orders.web-a', 'db', 'DELETED', 1],
  ['another account', 'orders.reports', 'db', 'MODIFIED', 0],
  ['an account in another namespace', 'orders.web-a', 'staging', 'MODIFIED', 0],
])('a change to %s', async (_what, name, namespace, type, count) => {
  const { change, advance } = await start()
  change(name, namespace, type)
  expect(await advance(RESYNC_MS - 2000)).toHaveLength(count)
})

test('reads the Credential again until the engine has applied the change', async () => {
  const { change, advance, engine } = await start()
  engine.isBehind = true
  change('orders.web-a')
  expect((await advance(5000)).length).toBeGreaterThan(2)
  engine.isBehind = false
  expect(await advance(5000)).toHaveLength(1)
  expect(await advance(RESYNC_MS - 20_000)).toEqual([])
})

test('leaves pauses in which the mint service can scale to zero while the engine is down', async () => {
  const { change, advance, engine } = await start()
  engine.isBehind = true
  change('orders.web-a')
  await advance(3600_000)
  expect(await advance(3600_000)).toHaveLength(3600_000 / RESYNC_MS)
})

test('without permission to watch, it logs that once, stays ready and keeps the resync', async () => {
  const { controller, advance, logged, requests } = await start({ mayWatch: false, namespaces: ['shop'] })
  expect(await advance(3 * RESYNC_MS)).toHaveLength(3)
  expect(controller.isReady()).toBe(true)
  expect(logged).toEqual([
    expect.objectContaining({
      level: 'info',
      path: '/api/v1/namespaces/db/secrets',
      error: expect.stringContaining('next resync'),
    }),
  ])
  expect(requests).toHaveLength(4)
})
