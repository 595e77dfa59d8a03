import { describe, expect, test } from 'vitest'
import { decideOutcome } from '../../../../src/client/advice.ts'
import { createClient } from '../../../../src/client/client.ts'

const ADDRESS = { namespace: 'tenant-acme', name: 'postgres-orders.web' }
const NEVER = { outcome: 'unchanged', retry: { advice: 'never' } }
const READ_AGAIN = { outcome: 'unchanged', retry: { advice: 'read-again' } }
const later = (seconds: number) => ({ outcome: 'unchanged', retry: { advice: 'after', seconds } })
const again = (verb: string) => ({ outcome: 'unknown', retry: { advice: `${verb}-again` } })

const refusal = (code: number, message = 'no') => ({ kind: 'status', code, reason: 'Any', message }) as const
const foreign = (code: number) => ({ kind: 'foreign', code, reason: 'NotUnderstood', message: 'x' }) as const
const silence = (more: object) => ({ kind: 'silence', reason: 'NoAnswer', message: 'x', ...more }) as const
const unsent = (code?: string) => silence({ neverSent: true, ...(code === undefined ? {} : { code }) })

describe('a failed mint request', () => {
  test.each([
    ['RBAC', refusal(403), NEVER],
    ['somebody was faster', refusal(409), READ_AGAIN],
    ['no consent', { ...refusal(409), failureCode: 'DeliveryMismatch' as const }, NEVER],
    ['out of time before the write', refusal(408), later(5)],
    ['overloaded', refusal(429), later(5)],
    ['the Kubernetes API is away', refusal(503), later(5)],
    ['a timeout of the mint service', { ...refusal(504), failureCode: 'KubeTimeout' as const }, later(5)],
    // k8s.io/apiserver/pkg/server/filters/timeout.go: the function goes on.
    ['a timeout of kube-apiserver', refusal(504, 'request did not complete within 60s'), again('mint')],
    // k8s.io/apimachinery/pkg/api/errors: `NewInternalError`.
    ['a bug', refusal(500, 'Internal error occurred: x'), again('mint')],
    ['an error without a known word', refusal(500), again('mint')],
    ['a code from a newer server', { ...refusal(503), failureCode: 'New' as never }, again('mint')],
    ['a proxy that lost the response', refusal(503, 'error trying to reach service: EOF'), again('mint')],
    ['a proxy that did not connect', refusal(503, 'error trying to reach service: dial tcp'), later(5)],
    ['a Status of a proxy', refusal(502), again('mint')],
    ['a Status with 200', refusal(200), again('mint')],
    ['a page of a proxy', foreign(502), again('mint')],
    ['an error page from a proxy', foreign(403), NEVER],
    ['a redirect that a browser hides', foreign(0), NEVER],
    ['a broken connection', silence({ code: 'ECONNRESET' }), again('mint')],
    ['a network error in a browser', silence({}), again('mint')],
    ['nobody there', unsent('ECONNREFUSED'), later(5)],
    ['a certificate that is not trusted', unsent('CERT_HAS_EXPIRED'), NEVER],
    ['no token', unsent('NO_CREDENTIALS'), NEVER],
    ['a port that may not be called', unsent('BAD_PORT'), NEVER],
  ])('%s', (_what, failure, outcome) => {
    expect(decideOutcome(failure, { verb: 'mint' })).toStrictEqual(outcome)
  })
})

test.each([refusal(500), foreign(502), silence({})])(
  'after %j, the outcome is unknown for a revocation and unchanged for a read',
  (failure) => {
    expect(decideOutcome(failure, { verb: 'revoke' })).toStrictEqual(again('revoke'))
    expect(decideOutcome(failure, { verb: 'read' })).toMatchObject({ outcome: 'unchanged' })
  },
)

test('a list with an expired continue token must be restarted', () => {
  expect(decideOutcome(refusal(410), { verb: 'read' })).toStrictEqual(READ_AGAIN)
})

// RFC 9110, section 10.2.3.
test.each([
  ['7', 7],
  ['0', 0],
  ['86400', 300],
  ['Fri, 31 Dec 1999 23:59:59 GMT', 5],
  ['-1', 5],
  ['', 5],
])('Retry-After: %s', async (header, seconds) => {
  const status = { apiVersion: 'v1', kind: 'Status', code: 429, reason: 'TooManyRequests', message: 'wait' }
  const fetch = async () => Response.json(status, { status: 429, headers: { 'Retry-After': header } })
  const answer = await createClient({ baseUrl: 'https://mintonce.test', fetch }).mint(ADDRESS)
  expect(answer).toMatchObject({ ok: false, failure: later(seconds) })
})

test('a dry run never has an unknown outcome', async () => {
  const fetch = () => Promise.reject(Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' }))
  const client = createClient({ baseUrl: 'https://mintonce.test', fetch })
  expect(await client.mint(ADDRESS, { dryRun: true })).toMatchObject({ ok: false, failure: later(5) })
  expect(await client.mint(ADDRESS)).toMatchObject({ ok: false, failure: again('mint') })
})
