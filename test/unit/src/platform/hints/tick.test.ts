import { expect, test } from 'vitest'
import type { Failure } from '../../../../../src/core/failure.ts'
import { fail, ok, type Result } from '../../../../../src/core/result.ts'
import type { PlatformServices } from '../../../../../src/platform/services.ts'
import { EVENTS_KEY, type ScriptedApp, scriptedApp } from '../../../../support/in-memory/scripted-app.ts'
import { binary, structured } from '../../../../support/samples/cloud-events.ts'
import { NOW } from '../../../../support/samples/orders.ts'
import { stopTimers } from '../../../../support/vitest/stop-timers.ts'

const key = { Authorization: `Bearer ${EVENTS_KEY}` }
const tick = ({ call }: ScriptedApp, headers: Readonly<Record<string, string>> = key, body = '') =>
  call('/tick', { method: 'POST', headers, body })
const codeOf = async (answer: Promise<Response>) => (await answer).status

/** An app with a clock that stands still, and full syncs that are counted. */
function ticking(syncAll: () => Promise<Result<unknown>> = async () => ok(undefined), deadlineMs = 20_000) {
  const clock = { now: NOW }
  const syncs: Parameters<PlatformServices['syncAll']>[1][] = []
  const app = scriptedApp(
    {},
    {
      deadlineMs,
      now: () => clock.now,
      syncAll: (_services, options) => {
        syncs.push(options)
        return syncAll()
      },
    },
  )
  return { app, clock, syncs }
}

const notStarted = ({ logged }: ScriptedApp) => logged.filter(({ event }) => event === 'sweep_not_started')

/** A full sync that ends when it is told to. */
function held() {
  const { promise: hasBegun, resolve: begin } = Promise.withResolvers<void>()
  const { promise, resolve: end } = Promise.withResolvers<Result<unknown>>()
  const syncAll = () => {
    begin()
    return promise
  }
  return { syncAll, hasBegun, end: () => end(ok(undefined)) }
}

test('a tick runs a full sync as the mint service, and responds when the full sync has finished', async () => {
  const { app, syncs } = ticking()
  const answer = await tick(app)
  expect([answer.status, await answer.text()]).toEqual([204, ''])
  expect(syncs).toMatchObject([{ by: 'system:serviceaccount:mintonce:mintonce' }])
  expect(app.counted).toEqual([{ verb: 'tick', code: 204, kind: '' }])
})

test('a tick during a full sync starts no other', async () => {
  const { syncAll, hasBegun, end } = held()
  const { app, syncs } = ticking(syncAll)
  const first = tick(app)
  await hasBegun
  expect(await Promise.all([codeOf(tick(app)), codeOf(tick(app))])).toEqual([202, 202])
  end()
  expect((await first).status).toBe(204)
  expect(syncs).toHaveLength(1)
  expect(notStarted(app)).toMatchObject(Array(2).fill({ fields: { why: 'a sweep is running' } }))
})

test('a tick within ten seconds of a full sync starts no other', async () => {
  const { app, clock, syncs } = ticking()
  await tick(app)
  clock.now += 9999
  expect(await codeOf(tick(app))).toBe(204)
  expect(syncs).toHaveLength(1)
  clock.now += 1
  expect(await codeOf(tick(app))).toBe(204)
  expect(syncs).toHaveLength(2)
  expect(notStarted(app)).toMatchObject([{ level: 'info', fields: { retryAfterSeconds: 1 } }])
  // A clock that is set back stops no full sync.
  clock.now -= 60_000
  await tick(app)
  expect(syncs).toHaveLength(3)
})

test('a hung full sync is answered with 202, and blocks others for only ten minutes', async () => {
  // The same deadline limits the reading of the request. Stop that timer: only the wait for the full sync may run out.
  stopTimers()
  const { syncAll } = held()
  const { app, clock, syncs } = ticking(syncAll, 1)
  expect(await codeOf(tick(app))).toBe(202)
  clock.now += 600_000
  expect(await codeOf(tick(app))).toBe(202)
  expect(syncs).toHaveLength(2)
})

test.each<[failure: Failure, code: number]>([
  [{ reason: 'kube_timeout', call: 'list Secrets' }, 503],
  [{ reason: 'kube_overloaded', retryAfterSeconds: 1 }, 503],
  [{ reason: 'kube_expired' }, 503],
  [{ reason: 'kube_forbidden', call: 'list Secrets' }, 500],
])('a full sync that fails with %j is %d, also for the next tick', async (failure, code) => {
  const { app, syncs } = ticking(async () => fail(failure))
  expect(await codeOf(tick(app))).toBe(code)
  expect(await codeOf(tick(app))).toBe(code)
  expect(syncs).toHaveLength(1)
})

test('a full sync that throws is 500, and does not block the next', async () => {
  const { app, syncs } = ticking(() => Promise.reject(new TypeError('broken')))
  expect(await codeOf(tick(app))).toBe(500)
  expect(await codeOf(tick(app))).toBe(500)
  expect(syncs).toHaveLength(2)
  await expect(app.afterwards()).rejects.toThrow('broken')
})

test.each(['/tick', '/events'])('a PingSource can tick at %s, in either mode', async (path) => {
  const type = 'dev.knative.sources.ping'
  const body = JSON.stringify(structured(type, { mintoncekey: EVENTS_KEY }))
  const modes = [{ ...key, ...binary({ type }).headers }, { 'content-type': 'application/cloudevents+json' }]
  for (const headers of modes) {
    const { app, syncs } = ticking()
    expect((await app.call(path, { method: 'POST', headers, body })).status).toBe(204)
    expect(syncs).toHaveLength(1)
  }
})

test.each<[what: string, headers: Readonly<Record<string, string>>, body: string, code: number]>([
  ["a user's token", { Authorization: 'Bearer token-of-jane' }, '', 401],
  ['a structured event without a key', { 'content-type': 'application/cloudevents+json' }, '{}', 401],
  ['a body that is too large', key, 'x'.repeat(65_537), 413],
])('%s does not tick', async (_, headers, body, code) => {
  const { app, syncs } = ticking()
  expect(await codeOf(tick(app, headers, body))).toBe(code)
  expect(syncs).toEqual([])
})
