import { describe, expect, test } from 'vitest'
import type { KubeFailure } from '../../../../../../src/core/failure.ts'
import { fail, ok } from '../../../../../../src/core/result.ts'
import type { Kube } from '../../../../../../src/k8s/kube.ts'
import { GROUP, messageOf, SYNC, scriptedApp, TOKEN } from '../../../../../support/in-memory/scripted-app.ts'
import { release, rules } from '../../../../../support/samples/orders.ts'

const POST = { method: 'POST' } as const
const bearer = { Authorization: `Bearer ${TOKEN}` }
/** Never deployed, and no account Secret yet. */
const NEW: Partial<Kube> = {
  listSecrets: async () => ok({ items: [], resourceVersion: '12' }),
  getSecret: async () => ok(undefined),
}

test.each(['Idempotency-Key', 'X-Idempotency-Key'])(
  'a sync reports its counts, even with %s',
  async (header) => {
    const answer = await scriptedApp(NEW).call(SYNC, { ...POST, headers: { ...bearer, [header]: '1' } })
    const counts = { Created: '1', Adopted: '0', Marked: '0', Deleted: '0', Warnings: '0' }
    const causes = Object.entries(counts).map(([reason, message]) => ({ reason, message }))
    expect(answer.headers.get('cache-control')).toBe('no-store')
    expect(await answer.json()).toMatchObject({ apiVersion: 'v1', code: 200, details: { causes } })
  },
)

test('impersonation is recorded with both names', async () => {
  const { call, argumentsOf, logged } = scriptedApp(NEW)
  const headers = { ...bearer, 'Impersonate-User': 'bob@example.org' }
  expect((await call(SYNC, { ...POST, headers })).status).toBe(200)
  const [[secret] = []] = argumentsOf('createSecret')
  const history = secret?.metadata.annotations?.['credentials.cozystack.io/history'] ?? ''
  expect(JSON.parse(history)).toMatchObject([
    { operation: 'Create', by: 'bob@example.org', impersonator: 'jane@example.org' },
  ])
  expect(logged.find(({ event }) => event === 'sync')?.fields).toMatchObject({
    user: 'bob@example.org',
    impersonator: 'jane@example.org',
  })
})

test('each sync is logged and counted once', async () => {
  const { call, logged, counted } = scriptedApp(NEW)
  await call(SYNC, { ...POST, headers: { ...bearer, 'Audit-ID': 'a-1' } })
  await call(SYNC.replace('postgres-orders', 'nothing'), POST)
  const request = { operation: 'Sync', namespace: 'tenant-acme', user: 'jane@example.org', auditId: 'a-1' }
  expect(logged.filter(({ event }) => event === 'sync')).toMatchObject([
    { level: 'info', fields: { ...request, release: 'postgres-orders', code: 200, created: 1, warnings: 0 } },
    { level: 'info', fields: { release: 'nothing', code: 404 } },
  ])
  expect(counted).toEqual([
    { verb: 'sync', code: 200, kind: 'Postgres' },
    { verb: 'sync', code: 404, kind: '' },
  ])
})

describe('access', () => {
  test('is reviewed for the call and for an update of the application', async () => {
    const { call, argumentsOf } = scriptedApp(NEW)
    await call(SYNC, POST)
    const namespace = 'tenant-acme'
    expect(argumentsOf('reviewAccess').map(([, access]) => access)).toMatchObject([
      { verb: 'create', resource: 'helmreleases', subresource: 'sync', namespace, name: 'postgres-orders' },
      { verb: 'update', group: 'apps.cozystack.io', resource: 'postgreses', namespace, name: 'orders' },
    ])
  })

  test('to the application is reviewed without system:masters behind the front proxy', async () => {
    const master = { username: 'root', uid: undefined, groups: ['system:masters', 'dev'], extra: {} }
    const vouched = {
      name: 'proxy',
      authenticate: async () => ok({ ...master, vouchedBy: 'front-proxy' as const }),
    }
    const { call, argumentsOf } = scriptedApp(NEW, { authenticators: [vouched] })
    await call(SYNC, POST)
    expect(argumentsOf('reviewAccess').map(([{ groups }]) => groups)).toEqual([
      ['system:masters', 'dev'],
      ['dev'],
    ])
  })

  test('that is denied reveals nothing about the release', async () => {
    const unserved = { ...release, metadata: { ...release.metadata, labels: {} } }
    const scripts: readonly Partial<Kube>[] = [
      {},
      { getHelmRelease: async () => ok(undefined) },
      { getHelmRelease: async () => ok(unserved) },
      { getHelmRelease: async () => fail({ reason: 'kube_timeout', call: 'get HelmRelease' }) },
    ]
    const answers = await Promise.all(
      scripts.flatMap((script) => {
        const { call, writes } = scriptedApp({ ...script, reviewAccess: async () => ok(false) })
        return [SYNC, `${SYNC}?dryRun=All`].map(async (path) => {
          const text = await (await call(path, POST)).text()
          expect(writes()).toBe(0)
          return text
        })
      }),
    )
    expect(new Set(answers).size).toBe(1)
    expect(JSON.parse(answers[0] ?? '')).toMatchObject({
      code: 403,
      message: `helmreleases.${GROUP} "postgres-orders" is forbidden: User "jane@example.org" cannot create resource "helmreleases/sync" in API group "${GROUP}" in the namespace "tenant-acme"`,
    })
  })

  test('needs credentials', async () => {
    const { call, called } = scriptedApp()
    const answer = await call(SYNC, { ...POST, headers: {} })
    expect([answer.status, called()]).toEqual([401, []])
  })
})

test.each([undefined, 'no plural', '../secrets'])(
  'a definition with the plural %j is a 500',
  async (plural) => {
    const { call, writes } = scriptedApp(NEW, { web: { ...rules, plural } })
    const answer = await call(SYNC, POST)
    expect(answer.status).toBe(500)
    expect(await messageOf(answer)).toContain('"postgres" is wrong: spec.application.plural')
    expect(writes()).toBe(0)
  },
)

test.each<[what: string, path: string, init: RequestInit, code: number]>([
  ['half a dry run', `${SYNC}?dryRun`, {}, 400],
  ['a body that is not an object', SYNC, { body: '[]' }, 400],
  ['a body that is too large', SYNC, { body: `{"a":"${'x'.repeat(65_536)}"}` }, 413],
  ['a form', SYNC, { body: 'a=b', headers: { 'Content-Type': 'application/x-www-form-urlencoded' } }, 415],
  ['an invalid release', SYNC.replace('postgres-orders', 'Postgres'), {}, 400],
  ['an invalid namespace', SYNC.replace('tenant-acme', 'tenant.acme'), {}, 400],
  ['a segment too many', `${SYNC}/again`, {}, 400],
])('%s is rejected', async (_, path, init, code) => {
  const { call, writes } = scriptedApp(NEW)
  const type = init.body === undefined ? {} : { 'Content-Type': 'application/json' }
  const answer = await call(path, { ...POST, ...init, headers: { ...bearer, ...type, ...init.headers } })
  expect([answer.status, writes()]).toEqual([code, 0])
})

test.each<[failure: KubeFailure, code: number, says: RegExp]>([
  [{ reason: 'kube_conflict' }, 409, /sync again/],
  [{ reason: 'kube_quota_exceeded', quota: 'few' }, 409, /resource quota "few"/],
  [{ reason: 'kube_namespace_terminating', namespace: 'tenant-acme' }, 409, /being terminated/],
  [{ reason: 'kube_forbidden', call: 'create Secret' }, 500, /create Secret/],
  [{ reason: 'kube_overloaded', retryAfterSeconds: 9 }, 429, /overloaded/],
  [{ reason: 'kube_timeout', call: 'create Secret' }, 504, /did not answer in time/],
])('a write that fails with %j returns %d', async (failure, code, says) => {
  const { call } = scriptedApp({ ...NEW, createSecret: async () => fail(failure) })
  const answer = await call(SYNC, POST)
  expect(answer.status).toBe(code)
  expect(await messageOf(answer)).toMatch(says)
})

test.each([
  ['is deleted', undefined],
  ['loses its labels', { ...release, metadata: { ...release.metadata, labels: {} } }],
])('a release that %s after the access review is 404', async (_, changed) => {
  const versions = [release, changed]
  const { call } = scriptedApp({ getHelmRelease: async () => ok(versions.shift()) })
  expect((await call(SYNC, POST)).status).toBe(404)
})
