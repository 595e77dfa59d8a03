import { beforeEach, describe, expect, test } from 'vitest'
import { decodeData } from '../../../../../../src/core/text.ts'
import { WAITS_MS } from '../../../../../../src/platform/sync/admission/removals.ts'
import { statusBody } from '../../../../../support/in-memory/faults.ts'
import { scriptedApp } from '../../../../../support/in-memory/scripted-app.ts'
import {
  breakRules,
  cluster,
  failCalls,
  MARKED,
  resetCluster,
} from '../../../../../support/in-memory/sync-fixture.ts'
import { users } from '../../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../../support/kube.ts'
import {
  admissionAppOf,
  createOf,
  newRelease,
  updateOf,
  wireOf,
} from '../../../../../support/samples/admission.ts'
import { skipPauses } from '../../../../../support/vitest/timers.ts'

const VALIDATE = '/admission/validate'
const MUTATE = '/admission/mutate'

let app: Awaited<ReturnType<typeof admissionAppOf>>
beforeEach(async () => {
  await resetCluster()
  app = await admissionAppOf(cluster)
})

const post = (path: string, body: string | Uint8Array<ArrayBuffer>, contentType = 'application/json') =>
  app.call(path, { method: 'POST', headers: { 'Content-Type': contentType }, body })

/** The answer to a review, which is 200 whatever it says. */
async function ask(path: string, review: ReturnType<typeof wireOf>) {
  const answer = await post(path, JSON.stringify(review))
  expect(answer.status).toBe(200)
  expect(answer.headers.get('content-type')).toBe('application/json')
  const { apiVersion, kind, response } = (await answer.json()) as Anything
  expect({ apiVersion, kind }).toEqual({ apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview' })
  expect(response.uid).toBe((review as { readonly request: { readonly uid: string } }).request.uid)
  return response
}

const orders = (users: unknown = { web: {} }) => newRelease('Postgres', 'orders', { users })

describe('an AdmissionReview', () => {
  test('is allowed with its uid, and nothing else', async () => {
    const response = await ask(VALIDATE, wireOf(createOf(orders())))
    expect(response).toEqual({ uid: response.uid, allowed: true })
    expect(await cluster.secret('web')).toBeDefined()
    expect(app.counted).toEqual([{ verb: 'admission', code: 200, kind: '' }])
  })

  test('is rejected with a Status that names the fields of the application', async () => {
    const cause = {
      reason: 'FieldValueInvalid',
      field: 'spec.users[""]',
      message: 'the username "" is empty',
    }
    expect((await ask(VALIDATE, wireOf(createOf(orders({ '': {} }))))).status).toEqual({
      code: 422,
      reason: 'Invalid',
      message: `Postgres.apps.cozystack.io "orders" is invalid: ${cause.field}: ${cause.message}`,
      details: { group: 'apps.cozystack.io', kind: 'Postgres', name: 'orders', causes: [cause] },
    })
  })

  const terminating = { details: { causes: [{ reason: 'NamespaceTerminating' }] } }
  test.each([
    [409, 'try again', statusBody(409, 'AlreadyExists', 'already exists')],
    [
      403,
      'resource quota "few"',
      statusBody(403, 'Forbidden', 'is forbidden: exceeded quota: few, requested'),
    ],
    [403, 'is being terminated', { ...statusBody(403, 'Forbidden', 'no'), ...terminating }],
  ])(
    'whose seed fails is rejected with %i and %j, because clients retry a conflict',
    async (code, text, body) => {
      failCalls(/^POST/, { answer: code, body })
      const { status } = await ask(VALIDATE, wireOf(createOf(orders())))
      expect(status).toMatchObject({ code, message: expect.stringContaining(text) })
    },
  )

  test('reports the errors in a definition', async () => {
    await breakRules()
    const { allowed, status } = await ask(VALIDATE, wireOf(createOf(orders())))
    expect({ allowed, code: status?.code }).toEqual({ allowed: false, code: 500 })
    expect(status?.message).toMatch(
      /ApplicationDefinition "postgres" is wrong: spec.credentials.format.name: /,
    )
  })

  test('returns a patch when a change is needed', async () => {
    const { patchType, patch, warnings } = await ask(
      MUTATE,
      wireOf(createOf(orders({ web: { password: 'hunter2' } }))),
    )
    expect(patchType).toBe('JSONPatch')
    expect(JSON.parse(decodeData(patch) ?? '')).toEqual([
      { op: 'remove', path: '/spec/values/users/web/password' },
    ])
    expect(warnings).toEqual(['spec.users["web"].password is ignored: mint a password instead'])
    expect(JSON.stringify(cluster.logged)).not.toContain('hunter2')
    const none = await ask(MUTATE, wireOf(createOf(orders())))
    expect(none).toEqual({ uid: none.uid, allowed: true })
  })

  test('limits the number and length of warnings', async () => {
    const users = Object.fromEntries(
      Array.from({ length: 40 }, (_, index) => [`${index}${'ü'.repeat(150)}`, { password: 'hunter2' }]),
    )
    const { warnings = [], patch } = await ask(MUTATE, wireOf(createOf(orders(users))))
    expect(JSON.parse(decodeData(patch) ?? '')).toHaveLength(40)
    expect(warnings.length).toBe(10)
    expect(warnings.at(-1)).toBe('and 31 more like these')
    for (const warning of warnings) expect(Buffer.byteLength(warning)).toBeLessThanOrEqual(256)
  })

  test('with many long errors gets a short response', async () => {
    const users = Object.fromEntries(
      Array.from({ length: 100 }, (_, index) => [`-${'x'.repeat(3000)}${index}`, {}]),
    )
    const { status } = await ask(VALIDATE, wireOf(createOf(orders(users))))
    expect(JSON.stringify(status).length).toBeLessThan(16_384)
  })

  test.each([
    ['another resource', { resource: { group: 'apps', version: 'v1', resource: 'deployments' } }],
    ['a subresource', { subResource: 'status' }],
    ['a connection', { operation: 'CONNECT' }],
  ])('about %s is allowed, and nothing is done', async (_, change) => {
    const review = wireOf(createOf(orders()))
    const { allowed } = await ask(VALIDATE, {
      ...review,
      request: { ...(review.request as object), ...change },
    })
    expect(allowed).toBe(true)
    expect(cluster.writes()).toEqual([])
  })

  test('is followed by adoption, whose failure is only logged', async () => {
    const review = wireOf(updateOf(await cluster.orders(users('web')), { suspend: true }))
    await cluster.put('web', { owner: null })
    failCalls(/helmreleases/, { answer: 500 }, 1)
    for (const writes of [0, 1]) {
      expect(await ask(VALIDATE, review)).toMatchObject({ allowed: true })
      expect(cluster.writes()).toEqual([])
      await app.afterwards()
      expect(cluster.writes()).toHaveLength(writes)
    }
    expect(JSON.stringify(cluster.logged)).toContain('adoption_failed')
  })

  test.each([
    [500, true],
    [409, false],
  ])(
    'is followed by adoption, whose write with status %i is logged as a failure: %s',
    async (answer, isLogged) => {
      const review = wireOf(updateOf(await cluster.orders(users('web')), { suspend: true }))
      await cluster.put('web', { owner: null })
      failCalls(/^PUT .*secrets/, { answer })
      await ask(VALIDATE, review)
      await app.afterwards()
      expect(JSON.stringify(cluster.logged).includes('adoption_failed')).toBe(isLogged)
    },
  )
})

describe('an invalid review', () => {
  const review = () => wireOf(updateOf(newRelease('Postgres', 'orders', {}), { values: { users: {} } }))
  const withRequest = (change: object) => ({
    ...review(),
    request: { ...(review().request as object), ...change },
  })
  const release = (metadata: object) => ({ ...orders(), metadata: { ...orders().metadata, ...metadata } })

  test.each<[string, unknown]>([
    ['a list', []],
    ['another kind', { ...review(), kind: 'TokenReview' }],
    ['another version', { ...review(), apiVersion: 'admission.k8s.io/v1beta1' }],
    ['one without a request', { ...review(), request: null }],
    ['one without a uid', withRequest({ uid: '' })],
    ['one with an invalid uid', withRequest({ uid: '<script>' })],
    ['one without a namespace', withRequest({ namespace: '' })],
    ['one whose namespace is a path', withRequest({ namespace: '../kube-system' })],
    ['one whose name is a path', withRequest({ name: '../../secrets', object: null, operation: 'DELETE' })],
    ['one with two names', withRequest({ name: 'postgres-billing' })],
    ['one without a user', withRequest({ userInfo: {} })],
    ['one without its object', withRequest({ object: null })],
    ['one without its old object', withRequest({ oldObject: null })],
    ['one whose object is in another namespace', withRequest({ object: release({ namespace: 'tenant-b' }) })],
    ['one whose object has no metadata', withRequest({ object: { spec: {} } })],
    ['one whose object has an invalid uid', withRequest({ object: release({ uid: 'a b' }) })],
    ['one whose object has no spec', withRequest({ object: { ...orders(), spec: 'x' } })],
  ])('%s is 400', async (_, body) => {
    for (const path of [VALIDATE, MUTATE]) {
      const answer = await post(path, JSON.stringify(body))
      expect(answer.status).toBe(400)
      expect(await answer.json()).toMatchObject({ kind: 'Status', reason: 'BadRequest' })
    }
    expect(cluster.writes()).toEqual([])
  })

  // `k8s.io/apiserver/pkg/registry/generic/registry/store.go`, `create`: the name is generated before validation only.
  test('a create without a name passes only the mutating webhook', async () => {
    const { request } = wireOf(
      createOf(release({ name: undefined, generateName: 'postgres-' }), { name: '' }),
    )
    const unnamed = JSON.stringify({ ...review(), request })
    expect((await post(VALIDATE, unnamed)).status).toBe(400)
    expect((await post(MUTATE, unnamed)).status).toBe(200)
    expect(JSON.stringify(cluster.logged)).not.toContain('crashed')
    // The API server leaves `request.name` empty then, and the object has its name.
    const generated = { ...(request as object), object: release({ generateName: 'postgres-' }) }
    expect(await ask(VALIDATE, { ...review(), request: generated })).toMatchObject({ allowed: true })
  })

  test('invalid or deeply nested JSON is 400', async () => {
    const deep = `${'['.repeat(100_000)}${']'.repeat(100_000)}`
    const unclosed = `"${'\\"'.repeat(2_000_000)}`
    for (const body of ['', 'x', '{', '\ufeff{}', new Uint8Array([0xff]), deep, unclosed]) {
      expect((await post(VALIDATE, body)).status).toBe(400)
    }
    const values = JSON.parse(`${'{"a":'.repeat(1000)}1${'}'.repeat(1000)}`)
    const nested = wireOf(createOf(newRelease('Postgres', 'orders', values)))
    expect((await post(VALIDATE, JSON.stringify(nested))).status).toBe(400)
  })

  test('another media type, another method or an oversized body is rejected', async () => {
    expect((await post(VALIDATE, '{}', 'text/plain')).status).toBe(415)
    expect((await app.call(VALIDATE)).status).toBe(405)
    expect((await post(VALIDATE, ' '.repeat(8 * 1024 * 1024 + 1))).status).toBe(413)
    const large = createOf(newRelease('Kafka', 'large', { text: 'x'.repeat(3 * 1024 * 1024) }))
    await ask(VALIDATE, wireOf(large))
  })
})

test('the main app has no admission routes', async () => {
  const { call, called } = scriptedApp()
  for (const path of [VALIDATE, MUTATE]) {
    const answer = await call(path, { method: 'POST', body: JSON.stringify(wireOf(createOf(orders()))) })
    expect(answer.status, path).toBe(404)
  }
  expect(called()).toEqual([])
})

test('the admission app has no other routes', async () => {
  for (const path of ['/', '/livez', '/readyz', '/apis', '/admission', `${VALIDATE}/more`, '/metrics']) {
    expect((await app.call(path)).status, path).toBe(404)
  }
  expect((await app.call(`${VALIDATE}/..%2fmutate`)).status).toBe(400)
})

test.each(['CREATE', 'UPDATE', 'DELETE'] as const)('a forged %s changes no Secret', async (operation) => {
  skipPauses(...WAITS_MS)
  const stored = await cluster.orders(users('web', 'report'))
  await cluster.put('web')
  await cluster.put('old', MARKED)
  const { labels } = newRelease('MariaDB', 'orders', {}).metadata
  for (const change of [{}, { uid: 'forged' }, { labels }]) {
    for (const values of [{}, { ...users('web', 'report'), size: 2 }]) {
      const review = updateOf(
        { ...stored, metadata: { ...stored.metadata, ...change } },
        { values },
        { operation },
      )
      for (const path of [VALIDATE, MUTATE]) await ask(path, wireOf(review))
    }
  }
  await app.afterwards()
  expect(cluster.writes()).toEqual([])
})

describe('a review that removes a user with a minted password', () => {
  const values = users('web')
  const store = () => cluster.changeRelease(({ spec }) => Object.assign(spec, { values }))

  async function review(change = {}) {
    const stored = await cluster.orders(users('web', 'old'))
    await cluster.put('web')
    await cluster.put('old')
    await ask(VALIDATE, wireOf(updateOf(stored, { values }, change)))
  }

  async function events() {
    await app.afterwards()
    return (await cluster.admin.get('/apis/events.k8s.io/v1/namespaces/tenant-acme/events')).items
  }

  test('creates an Event on the application once the release is stored', async () => {
    await review()
    await store()
    expect(await events()).toMatchObject([
      {
        reason: 'UserRemoved',
        regarding: { kind: 'Postgres', name: 'orders' },
        note: expect.stringContaining('kubectl revoke postgres-orders.old'),
      },
    ])
  })

  test('creates the same Event as the next sync, so that it is stored once', async () => {
    await review()
    await store()
    await cluster.deployed()
    await cluster.sync()
    for (const event of cluster.events) await cluster.services.kube.createEvent(event, 0)
    expect([cluster.reasons(), (await events()).length]).toEqual([['UserRemoved'], 1])
  })

  test('creates no Event if the release is never stored', async () => {
    skipPauses(...WAITS_MS)
    await review()
    expect(await events()).toEqual([])
  })

  test('creates no Event in a dry run', async () => {
    await review({ dryRun: true })
    await store()
    expect(await events()).toEqual([])
  })
})
