import { describe, expect, test } from 'vitest'
import type { Authenticator } from '../../../../src/auth/authenticator.ts'
import type { KubeFailure } from '../../../../src/core/failure.ts'
import { fail, ok, type Result } from '../../../../src/core/result.ts'
import {
  CREDENTIALS,
  MINT,
  messageOf,
  passwordOf,
  REVOKE,
  SYNC,
  scriptedApp,
  TOKEN,
} from '../../../support/in-memory/scripted-app.ts'
import { accountSecret, CREDENTIAL, release } from '../../../support/samples/orders.ts'

const POST = { method: 'POST' } as const
const bearer = { Authorization: `Bearer ${TOKEN}` }

test('logs one line without the password for each mint and revoke request', async () => {
  const { call, logged } = scriptedApp()
  const auditId = '7d1a9a3c-6b1c-4b5e-9a53-d6b1b4f2d6f1'
  const minted = await call(MINT, { ...POST, headers: { ...bearer, 'Audit-ID': auditId } })
  await call(REVOKE, POST)
  await call(`${CREDENTIALS}/postgres-orders.nobody/mint`, POST)
  expect(logged.filter(({ event }) => event === 'credential').map(({ fields }) => fields)).toMatchObject([
    {
      operation: 'Mint',
      namespace: 'tenant-acme',
      credential: 'postgres-orders.web',
      user: 'jane@example.org',
      uid: 'u-1',
      auditId,
      code: 201,
      durationMs: 0,
    },
    { operation: 'Revoke', code: 201 },
    { operation: 'Mint', code: 404 },
  ])
  const password = await passwordOf(minted)
  expect(password).toMatch(/^[A-Za-z0-9]{32}$/)
  expect(JSON.stringify(logged)).not.toContain(password)
})

test.each(['a b', '<script>', 'x'.repeat(65)])('an invalid audit id (%s) is not logged', async (id) => {
  const { call, logged } = scriptedApp()
  await call(MINT, { ...POST, headers: { ...bearer, 'Audit-ID': id } })
  expect(JSON.stringify(logged)).not.toContain(id)
})

test('a forbidden mint reveals nothing that was read, and writes nothing', async () => {
  const broken: Parameters<typeof scriptedApp>[0] = {
    getHelmRelease: async () =>
      fail({ reason: 'kube_not_served', groupVersion: 'helm.toolkit.fluxcd.io/v2' }),
  }
  for (const script of [{}, broken, { getSecret: async () => ok(undefined) }]) {
    const { call, writes } = scriptedApp({ ...script, reviewAccess: async () => ok(false) })
    const bodies = [undefined, '{', '{"spec":{"preconditions":{"uid":"other"}}}'].map((body) => ({
      ...POST,
      ...(body && { body, headers: { ...bearer, 'Content-Type': 'application/json' } }),
    }))
    const answers = await Promise.all(bodies.map(async (init) => (await call(MINT, init)).text()))
    expect(new Set(answers).size).toBe(1)
    expect(JSON.parse(answers[0] ?? '')).toMatchObject({ code: 403, reason: 'Forbidden' })
    expect(writes()).toBe(0)
  }
})

test('minting reads during the access review, and then writes while it reads the legacy Secret', async () => {
  const review = Promise.withResolvers<Result<boolean>>()
  const reads = Promise.withResolvers<void>()
  const { call, called } = scriptedApp({
    reviewAccess: () => review.promise,
    getHelmRelease: () => reads.promise.then(() => ok(release)),
    getSecret: () => reads.promise.then(() => ok(accountSecret())),
  })
  const answer = call(MINT, POST)
  await expect.poll(() => called().toSorted()).toEqual(['getHelmRelease', 'getSecret', 'reviewAccess'])
  reads.resolve()
  review.resolve(ok(true))
  expect((await answer).status).toBe(201)
  // The Event does not hold up the answer.
  expect(
    called()
      .filter((method) => method !== 'createEvent')
      .slice(3),
  ).toEqual(['getSecret', 'updateSecret'])
})

test('the access review names the credential and the subresource', async () => {
  const { call, argumentsOf } = scriptedApp()
  await call(MINT, POST)
  await call(REVOKE, POST)
  const about = {
    verb: 'create',
    group: 'core.cozystack.io',
    resource: 'credentials',
    namespace: 'tenant-acme',
    name: 'postgres-orders.web',
  }
  expect(argumentsOf('reviewAccess').map(([, access]) => access)).toEqual([
    { ...about, subresource: 'mint' },
    { ...about, subresource: 'revoke' },
  ])
})

describe('an event', () => {
  test('that fails is tried once and logged, and the mint succeeds', async () => {
    const failure: KubeFailure = { reason: 'kube_overloaded', retryAfterSeconds: 5 }
    const { call, called, logged, afterwards } = scriptedApp({ createEvent: async () => fail(failure) })
    const answer = await call(MINT, POST)
    expect(answer.status).toBe(201)
    expect(await passwordOf(answer)).toMatch(/^[A-Za-z0-9]{32}$/)
    await afterwards()
    expect(called().filter((method) => method === 'createEvent')).toHaveLength(1)
    expect(logged.filter(({ level }) => level === 'warn')).toEqual([
      { level: 'warn', event: 'event_lost', fields: { lost: 'CredentialIssued', reason: failure.reason } },
    ])
  })

  test('that gets no response does not block minting', async () => {
    const { call } = scriptedApp({ createEvent: () => new Promise<never>(() => undefined) })
    expect((await call(MINT, POST)).status).toBe(201)
  })
})

test('a write whose response is lost is not retried, returns no password, and does not suggest a retry', async () => {
  const lost = fail({ reason: 'kube_timeout', call: 'update Secret' })
  const { call, called, writes } = scriptedApp({ updateSecret: async () => lost })
  const answer = await call(MINT, POST)
  expect([answer.status, answer.headers.has('retry-after'), writes()]).toEqual([500, false, 1])
  expect(await answer.json()).toMatchObject({
    status: 'Failure',
    message: expect.stringContaining('mint again'),
  })
  expect(called()).not.toContain('createEvent')
})

test.each<[failure: KubeFailure, code: number, reason: string]>([
  [{ reason: 'kube_conflict' }, 409, 'Conflict'],
  [{ reason: 'kube_forbidden', call: 'update Secret' }, 500, 'InternalError'],
  [{ reason: 'kube_overloaded', retryAfterSeconds: 9 }, 429, 'TooManyRequests'],
])('a write that is rejected with %j returns a %d Status with a reason', async (failure, code, reason) => {
  const { call, logged } = scriptedApp({ updateSecret: async () => fail(failure) })
  const answer = await call(MINT, POST)
  expect(answer.status).toBe(code)
  expect(answer.headers.has('retry-after')).toBe(false)
  expect(await answer.json()).toMatchObject({ kind: 'Status', code, reason })
  expect(logged.find(({ event }) => event === 'credential')).toMatchObject({
    level: code < 500 ? 'info' : 'error',
  })
})

test.each<[failure: KubeFailure, code: number, retryAfter: string | null]>([
  [{ reason: 'kube_overloaded', retryAfterSeconds: 9 }, 429, '9'],
  [{ reason: 'kube_timeout', call: 'get Secret' }, 504, null],
  [{ reason: 'kube_unreachable', call: 'get Secret', why: 'ECONNREFUSED', sent: false }, 503, null],
])('returns the failure %j before the write as %d', async (failure, code, retryAfter) => {
  const refusing = async (): Promise<Result<never>> => fail(failure)
  for (const script of [{ getSecret: refusing }, { getHelmRelease: refusing }, { reviewAccess: refusing }]) {
    const { call, writes } = scriptedApp(script)
    const answer = await call(MINT, POST)
    expect(answer.status).toBe(code)
    expect(answer.headers.get('retry-after')).toBe(retryAfter)
    expect(writes()).toBe(0)
  }
})

describe('a caller who disconnects is not logged as a server error:', () => {
  const lost = fail({ reason: 'kube_timeout', call: 'create TokenReview' })

  test.each([
    [MINT, POST],
    [`${CREDENTIALS}/${CREDENTIAL}`, {}],
    [CREDENTIALS, {}],
    [SYNC, POST],
  ])('%s', async (path, init) => {
    for (const asked of ['token', 'impersonation', 'access'] as const) {
      const caller = new AbortController()
      const hangUp = async () => {
        caller.abort()
        return lost
      }
      const unknown: Authenticator = { name: 'hangs up', authenticate: hangUp }
      const script = asked === 'token' ? {} : { reviewAccess: hangUp }
      const { call, logged } = scriptedApp(script, { authenticators: asked === 'token' ? [unknown] : [] })
      const headers = asked === 'impersonation' ? { ...bearer, 'Impersonate-User': 'joe' } : bearer
      expect((await call(path, { ...init, headers, signal: caller.signal })).status).toBe(504)
      expect(logged).toMatchObject([{ level: 'info', fields: { failure: { reason: 'caller_gone' } } }])
    }
  })

  test.each([`${CREDENTIALS}/${CREDENTIAL}`, CREDENTIALS])('during the read of %s', async (path) => {
    const caller = new AbortController()
    const hangUp = async () => {
      caller.abort()
      return lost
    }
    const { call, logged } = scriptedApp({ getSecret: hangUp, listSecrets: hangUp })
    await call(path, { signal: caller.signal })
    expect(logged).toMatchObject([{ level: 'info', fields: { failure: { reason: 'caller_gone' } } }])
  })
})

test('a caller who disconnects during the reads gets no new password', async () => {
  const caller = new AbortController()
  const { call, writes } = scriptedApp({
    reviewAccess: async () => {
      caller.abort()
      return ok(true)
    },
  })
  expect((await call(MINT, { ...POST, signal: caller.signal })).status).toBe(504)
  expect(writes()).toBe(0)
})

test('a caller who disconnects during the write does not interrupt it', async () => {
  const caller = new AbortController()
  const { call, called, logged, afterwards } = scriptedApp({
    async updateSecret(secret, options) {
      caller.abort()
      return options?.signal?.aborted ? fail({ reason: 'kube_timeout', call: 'update Secret' }) : ok(secret)
    },
  })
  await call(MINT, { ...POST, signal: caller.signal })
  await afterwards()
  expect(logged).toMatchObject([{ event: 'credential', fields: { code: 201 } }])
  expect(called()).toContain('createEvent')
})

test('a write does not start if it might not finish in time', async () => {
  const { call, writes } = scriptedApp(
    {
      reviewAccess: async () => {
        await new Promise((resolve) => setTimeout(resolve, 60))
        return ok(true)
      },
    },
    { writeByMs: 20 },
  )
  const answer = await call(MINT, POST)
  expect(answer.status).toBe(504)
  expect(await answer.json()).toMatchObject({
    reason: 'Timeout',
    message: expect.stringContaining('nothing was written'),
  })
  expect(writes()).toBe(0)
})

test('an endless body times out, and nothing is written', async () => {
  const { call, writes } = scriptedApp({}, { writeByMs: 30 })
  const body = new ReadableStream({
    start: (controller) => controller.enqueue(new TextEncoder().encode('{')),
  })
  const answer = await call(MINT, { ...POST, body, duplex: 'half' } as RequestInit)
  expect(answer.status).toBe(504)
  // Nobody is blamed who was not slow.
  expect(await messageOf(answer)).toContain('timed out: nothing was written')
  expect(writes()).toBe(0)
})

test.each([
  ['TypeError', new TypeError('could not read eyJhbGciOi')],
  ['Error', 'could not read eyJhbGciOi'],
  ['Error', { token: 'eyJhbGciOi' }],
])('a crash is a plain 500, and the log has only the name %s for %o', async (error, thrown) => {
  const { call, logged } = scriptedApp({
    getSecret: async () => {
      throw thrown
    },
  })
  const answer = await call(MINT, POST)
  expect(answer.status).toBe(500)
  expect(await answer.json()).toMatchObject({ kind: 'Status', message: 'internal error' })
  expect(logged.find(({ event }) => event === 'crashed')).toMatchObject({
    level: 'error',
    fields: { error },
  })
  expect(JSON.stringify(logged)).not.toContain('eyJhbGciOi')
})

test('a forbidden mint calls no account source', async () => {
  let asked = 0
  const source = {
    kind: 'Webhook',
    resolve: async () => {
      asked += 1
      return { ok: true, value: { accounts: [{ username: 'web', owner: 'tenant' }], malformed: [] } } as const
    },
  }
  const reviewed = async (allowed: boolean) => {
    const app = scriptedApp({ reviewAccess: async () => ok(allowed) }, { source })
    return (await app.call(MINT, { method: 'POST' })).status
  }
  expect(await reviewed(false)).toBe(403)
  expect(asked).toBe(0)
  expect(await reviewed(true)).toBe(201)
  expect(asked).toBe(1)
})
