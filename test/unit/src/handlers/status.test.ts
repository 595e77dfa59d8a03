import { expect, test } from 'vitest'
import { toStatus } from '../../../../src/handlers/status.ts'
import { GROUP, kubeTable, NAME, table } from '../../../support/samples/status-rows.ts'

const about = { name: NAME, group: GROUP, kind: 'credentials' }

/** What clients read besides the code and the message. */
const FIELDS: Record<string, object> = {
  overloaded: { reason: 'TooManyRequests', headers: { 'Retry-After': '1' } },
  kube_overloaded: { details: { retryAfterSeconds: 7 }, headers: { 'Retry-After': '7' } },
  kube_unreachable: { reason: 'ServiceUnavailable' },
  kube_expired: { reason: 'Expired' },
  request_malformed: { reason: 'BadRequest' },
  media_type_unsupported: { reason: 'UnsupportedMediaType' },
  body_too_large: { reason: 'RequestEntityTooLarge', headers: { Connection: 'close' } },
  unauthenticated: { headers: { 'WWW-Authenticate': 'Bearer' } },
  request_invalid: {
    reason: 'Invalid',
    details: { kind: 'CredentialRequest', causes: [{ field: 'spec.x' }] },
  },
  credential_not_found: { details: about },
  credential_changed: { details: { ...about, causes: [{ field: 'spec.preconditions.uid' }] } },
  sync_refused: { reason: 'Conflict', details: { name: 'postgres-orders', kind: 'helmreleases' } },
  outcome_unknown: { reason: 'InternalError', details: about },
}

test.each([...kubeTable, ...table])('$failure.reason is a $code', ({ failure, code, says }) => {
  const status = toStatus(failure, GROUP)
  expect(status).toMatchObject({ code, ...FIELDS[failure.reason] })
  expect(status.message).toMatch(says)
})

/** Where a refused write differs from a failed read. */
const WRITES: Record<string, [number, string | RegExp]> = {
  kube_conflict: [409, 'read it again'],
  kube_exists: [409, 'read it again'],
  kube_absent: [409, 'no longer exists'],
  kube_quota_exceeded: [409, 'quota "few"'],
  kube_namespace_terminating: [409, '"acme" is being terminated'],
  kube_immutable: [409, 'immutable: delete it'],
  kube_invalid: [500, /policy.*nothing was stored/],
  kube_expired: [500, 'nothing was stored'],
  kube_overloaded: [429, 'nothing was stored'],
}

test.each(kubeTable)('a write rejected with $failure.reason never suggests a retry', (read) => {
  const [code, says] = WRITES[read.failure.reason] ?? [read.code, read.says]
  const status = toStatus(
    { reason: 'write_refused', name: NAME, cause: read.failure, leftoverDeleted: false },
    GROUP,
  )
  expect([status.code, status.headers, status.details?.retryAfterSeconds]).toEqual([
    code,
    undefined,
    undefined,
  ])
  expect(status.message).toMatch(says)
  expect(status.message).not.toContain('had already deleted')
})

// As in `errors_test.go` of k8s.io/apiserver/pkg/endpoints/handlers/responsewriters: no dot, and no group in details.
test('a 403 about the core group names it without a group', () => {
  const users = { verb: 'impersonate', group: '', resource: 'users', name: 'jane' }
  expect(toStatus({ reason: 'forbidden', user: 'bob', access: users }, GROUP)).toEqual({
    code: 403,
    reason: 'Forbidden',
    failureCode: 'Forbidden',
    message:
      'users "jane" is forbidden: User "bob" cannot impersonate resource "users" in API group "" at the cluster scope',
    details: { name: 'jane', kind: 'users' },
  })
})
