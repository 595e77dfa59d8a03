import { expect, test } from 'vitest'
import { createAuthorize } from '../../../../src/auth/access-review.ts'
import type { Caller } from '../../../../src/auth/authenticator.ts'
import type { Access, KubeFailure } from '../../../../src/core/failure.ts'
import { fail, ok, type Result } from '../../../../src/core/result.ts'
import type { Kube } from '../../../../src/k8s/kube.ts'

const caller: Caller = {
  username: 'jane',
  uid: '42',
  groups: ['db-admins', 'system:authenticated'],
  extra: { 'example.org/scope': ['mint', 'read'] },
}
const access: Access = {
  verb: 'create',
  group: 'core.cozystack.io',
  resource: 'credentials',
  subresource: 'mint',
  namespace: 'tenant-acme',
  name: 'postgres-orders.web',
}

/** An API server that decides by this rule, and what it was asked. */
function authorizerOf(rule: (...asked: Parameters<Kube['reviewAccess']>) => Result<boolean>) {
  const asked: Parameters<Kube['reviewAccess']>[] = []
  const authorize = createAuthorize({
    kube: {
      reviewAccess: async (...question) => {
        asked.push(question)
        return rule(...question)
      },
    },
  })
  return { authorize, asked }
}

test('the review carries user, uid, every group and extra, and is never cached', async () => {
  const { authorize, asked } = authorizerOf(() => ok(true))
  const { signal } = new AbortController()
  expect(await authorize(caller, access, { signal })).toEqual({ ok: true, value: undefined })
  expect(await authorize(caller, access, { signal })).toEqual({ ok: true, value: undefined })
  expect(asked).toEqual([
    [caller, access, { signal }],
    [caller, access, { signal }],
  ])
})

test.each([false, undefined, null, 'true', 1])('the response %j does not grant access', async (answer) => {
  const { authorize } = authorizerOf(() => ok(answer as boolean))
  expect(await authorize(caller, access)).toMatchObject({ ok: false, failure: { reason: 'forbidden' } })
})

test.each<KubeFailure>([
  { reason: 'kube_timeout', call: 'create subjectaccessreviews' },
  { reason: 'kube_forbidden', call: 'create subjectaccessreviews' },
  { reason: 'kube_error', call: 'create subjectaccessreviews', code: 500 },
])('$reason is propagated, and is not a denial', async (failure) => {
  expect(await authorizerOf(() => fail(failure)).authorize(caller, access)).toEqual({ ok: false, failure })
})

test('system:masters from the front proxy counts only if kube-apiserver has authorized the request', async () => {
  const groups = ['system:masters', 'system:authenticated']
  const masters = async (of: Partial<Caller>, options?: { isAskedUpstream: boolean }) => {
    const { authorize, asked } = authorizerOf(() => ok(true))
    await authorize({ ...caller, groups, ...of }, access, options)
    return asked[0]?.[0].groups
  }
  const proxied = { vouchedBy: 'front-proxy' } as const
  expect(await masters(proxied)).toEqual(['system:authenticated'])
  expect(await masters(proxied, { isAskedUpstream: false })).toEqual(['system:authenticated'])
  expect(await masters(proxied, { isAskedUpstream: true })).toEqual(groups)
  expect(await masters({})).toEqual(groups)
})

test("only the subject's fields go into the review", async () => {
  const { authorize, asked } = authorizerOf(() => ok(true))
  await authorize({ ...caller, impersonator: 'bob', vouchedBy: 'front-proxy' }, access)
  expect(asked).toEqual([[caller, access, {}]])
})
