import { expect, test } from 'vitest'
import { redactedReason } from '../../../../src/k8s/redact.ts'
import { callOver } from '../../../support/in-memory/app-over.ts'
import { encode, RELEASE, syncPlace, users } from '../../../support/in-memory/sync-place.ts'
import { accountSecret } from '../../../support/samples/orders.ts'

const VALUE = 'correct-horse-Xq7vB2'
const DENIED = 'admission webhook "validate.kyverno.svc" denied the request: label team is missing'
const secrets = [accountSecret({ data: { username: encode('team'), password: encode(VALUE) } })]

test.each([
  ['in full', VALUE],
  ['in part', 'orse'],
  ['in base64', encode(VALUE)],
  ['in shifted base64', encode(`x${VALUE}`)],
  ['in hex', Buffer.from(VALUE).toString('hex')],
  ['as bytes', Buffer.from(VALUE).join(' ')],
  ['in an object', '{"stringData":{"password":"older"}}'],
  ['in a Go map', 'map[password:older]'],
])('a value that is quoted %s is redacted', (_, quote) => {
  expect(redactedReason({ message: `${DENIED}: ${quote}` }, secrets)).toBe(`${DENIED}: …`)
})

test.each(['ab\ncd\tef', '!"#"$"%'])('the value %j is hidden in a JSON string', (value) => {
  const message = `${DENIED}: ${JSON.stringify(value).slice(1, -1)}`
  expect(redactedReason({ message }, [{ data: { password: encode(value) } }])).toBe(`${DENIED}: …`)
})

test('causes are included', () => {
  const details = { causes: [{ field: 'metadata.labels', message: 'Required value' }] }
  expect(redactedReason({ message: 'invalid', details }, secrets)).toBe(
    'invalid; metadata.labels: Required value',
  )
})

test('only the policy is named if the values are unknown', () => {
  expect(redactedReason({ message: DENIED }, undefined)).toBe('admission webhook "validate.kyverno.svc"')
  const message =
    'Internal error occurred: failed calling webhook "a.example.org": failed to call webhook: EOF'
  expect(redactedReason({ message }, undefined)).toBe('failed calling webhook "a.example.org"')
})

test.each([
  ['a rejected write', 'PUT /api/v1', 403, { message: `no way: ${VALUE}` }, 'no way: …'],
  [
    'a failed authorizer',
    'POST /apis/authorization',
    201,
    { kind: 'SubjectAccessReview', status: { evaluationError: 'role not found' } },
    'role not found',
  ],
])('the reason for %s goes to the log, without the old password', async (_, call, answer, body, reason) => {
  const place = await syncPlace()
  await place.orders(users('web'))
  await place.put('web', { value: VALUE })
  place.way.add({ when: ({ method, path }) => `${method} ${path}`.startsWith(call), fault: { answer, body } })
  const minted = await callOver(place, 'POST', `credentials/${RELEASE}.web/mint`)
  expect(JSON.stringify(place.logged)).toContain(reason)
  expect(JSON.stringify(place.logged)).not.toContain('horse')
  expect(minted.body.message).not.toContain(reason)
})
