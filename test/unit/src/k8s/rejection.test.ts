import { expect, test } from 'vitest'
import { event, failed, json, pageNotFound, scripted, secret, status } from './scripted-fetch.ts'

// The messages and causes are those of kube-apiserver 1.36.3.

const call = 'update Secret'
const invalid = { reason: 'kube_invalid', call }
const terminating = { reason: 'kube_namespace_terminating', namespace: 'a' }
const notServed = (groupVersion: string) => failed({ reason: 'kube_not_served', groupVersion })
const caused = (code: number, cause: object) => status(code, '', { details: { causes: [cause] } })
const forbidden = (why: string) => status(403, 'Forbidden', { message: `secrets "s" is forbidden: ${why}` })
const notFound = (name?: string, reason = 'NotFound') => status(404, reason, { details: { name } })
const failing = (code: number, message: string) => status(code, 'InternalError', { message })
const overloaded = (wait: string) => status(429, 'TooManyRequests', { headers: { 'retry-after': wait } })

test.each<[object, Response]>([
  [invalid, status(400, 'BadRequest')],
  [invalid, status(413, 'RequestEntityTooLarge')],
  [invalid, caused(422, { message: 'Invalid value: "Opaque": field is immutable' })],
  [{ reason: 'kube_immutable' }, caused(422, { message: 'field is immutable when `immutable` is set' })],
  [{ reason: 'kube_unauthenticated' }, status(401, 'Unauthorized')],
  [{ reason: 'kube_forbidden', call }, forbidden('User "x" cannot update resource "secrets"')],
  // Older servers send only the message.
  [terminating, caused(403, { reason: 'NamespaceTerminating' })],
  [terminating, forbidden('unable to create new content in namespace a because it is being terminated')],
  [
    { reason: 'kube_quota_exceeded', quota: 'few.v1' },
    forbidden('exceeded quota: few.v1, requested: secrets=1'),
  ],
  [{ reason: 'kube_absent' }, notFound('s')],
  [{ reason: 'kube_conflict' }, status(409, 'Conflict')],
  [{ reason: 'kube_exists' }, status(409, 'AlreadyExists')],
  [{ reason: 'kube_expired' }, status(410, 'Expired')],
  [{ reason: 'kube_overloaded', retryAfterSeconds: 0 }, overloaded('0')],
  [{ reason: 'kube_overloaded', retryAfterSeconds: 60 }, overloaded('99999999999999999999')],
  [{ reason: 'kube_overloaded' }, status(429, 'TooManyRequests')],
  ...['-1', '1.5', '', 'Fri, 31 Dec 2027 23:59:59 GMT'].map((wait): [object, Response] => [
    { reason: 'kube_overloaded' },
    overloaded(wait),
  ]),
  [{ reason: 'kube_error', call, code: 503 }, status(503, '', { headers: { 'retry-after': '0' } })],
  [
    { reason: 'kube_error', call, code: 500, webhook: 'a.example.org' },
    failing(
      500,
      'Internal error occurred: failed calling webhook "a.example.org": failed to call webhook: EOF',
    ),
  ],
  [
    { reason: 'kube_error', call, code: 503, webhook: 'a.example.org' },
    failing(503, 'admission webhook "a.example.org" denied the request: no cache'),
  ],
  [
    { reason: 'kube_error', call, code: 500 },
    failing(500, 'etcd failed after admission webhook "a.example.org"'),
  ],
  [{ reason: 'kube_error', call, code: 504 }, new Response('<html>', { status: 504 })],
])('a rejected write is sent once, and fails with %j (row %#)', async (failure, answer) => {
  const { kube, sent } = scripted(answer)
  expect(await kube.updateSecret(secret)).toEqual(failed(failure))
  expect(sent).toHaveLength(1)
})

test('a terminating namespace is also recognised outside the core group', async () => {
  const { kube } = scripted(caused(403, { reason: 'NamespaceTerminating' }))
  expect(await kube.createEvent(event, 0)).toEqual(failed(terminating))
})

test('a 404 about the namespace means "absent" for a write, but not for a read', async () => {
  const { kube } = scripted(notFound('a'), notFound('a'), notFound('a'))
  expect(await kube.createSecret(secret)).toEqual(failed({ reason: 'kube_absent' }))
  expect(await kube.getSecret('a', 's')).toEqual(notServed('v1'))
  expect(await kube.listSecrets('a', {})).toEqual(notServed('v1'))
})

test('a 404 about the object means "absent" for a namespace and for a subresource', async () => {
  const { kube } = scripted(notFound('a'), notFound('s'))
  expect(await kube.getNamespace('a')).toEqual({ ok: true, value: undefined })
  expect(await kube.updateTenantProjectionStatus(secret as never)).toEqual(failed({ reason: 'kube_absent' }))
})

test.each([
  ['another name', () => notFound('other')],
  ['no name', () => notFound()],
  ['another reason', () => notFound('s', 'Unknown')],
  ['plain text', pageNotFound],
  ['JSON that is not a Status', () => json({ error: 'no such route' }, 404)],
])('a 404 with %s means "not served", never "absent" or "empty"', async (_, answer) => {
  const { kube } = scripted(...Array(5).fill(answer))
  expect(await kube.getNamespace('s')).toEqual(notServed('v1'))
  expect(await kube.createSecret(secret)).toEqual(notServed('v1'))
  expect(await kube.deleteSecret('a', 's', secret.metadata)).toEqual(notServed('v1'))
  expect(await kube.getHelmRelease('a', 's')).toEqual(notServed('helm.toolkit.fluxcd.io/v2'))
  expect(await kube.listDefinitions()).toEqual(notServed('cozystack.io/v1alpha1'))
})

test("a failure never contains the server's text, because a policy may quote the object", async () => {
  const message = 'ValidatingAdmissionPolicy denied request: data.password is c3RvcmVkLXZhbHVl'
  const details = { name: 's', causes: [{ reason: 'x', message, field: message }] }
  for (const code of [400, 401, 403, 404, 409, 410, 413, 422, 429, 500, 503]) {
    const result = await scripted(status(code, message, { message, details })).kube.updateSecret(secret)
    expect(result.ok).toBe(false)
    expect(JSON.stringify(result)).not.toContain('c3RvcmVk')
  }
})

test('a 403 makes a CredentialTemplate absent, and marks the namespace of a Secret as closed', async () => {
  const { kube } = scripted(...Array.from({ length: 4 }, () => json({}, 403)))
  expect(await kube.getCredentialTemplate('a', 's')).toEqual({ ok: true, value: undefined })
  expect(await kube.getSecret('a', 's')).toMatchObject(failed({ closedNamespace: 'a' }))
})
