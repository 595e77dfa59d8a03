import { expect, test } from 'vitest'
import { parseCredentialRequest } from '../../../../src/handlers/credential-request.ts'

const addressed = {
  apiVersion: 'core.cozystack.io/v1alpha1',
  name: 'postgres-orders.web',
  namespace: 'tenant-acme',
} as const

const parse = (text: string, query = '') =>
  parseCredentialRequest(new URLSearchParams(query), new TextEncoder().encode(text), addressed)
const parseJson = (body: unknown, query = '') => parse(JSON.stringify(body), query)

const malformed = (message: RegExp | string) => ({
  ok: false,
  failure: { reason: 'request_malformed', message: expect.stringMatching(message) },
})

test.each<[body: string, message: RegExp]>([
  ['{"apiVersion":null}', /apiVersion must be core/],
  ['{"metadata":{"name":7}}', /metadata\.name does not match/],
  ['{"spec":{"preconditions":{"uid":{}}}}', /uid must be a string/],
])('the body %s is malformed', (body, message) => {
  expect(parse(body)).toEqual(malformed(message))
})

test('every precondition that matches anything is reported', () => {
  const answer = parseJson({ spec: { preconditions: { resourceVersion: '0', uid: '' } } })
  expect(answer).toMatchObject({
    failure: {
      reason: 'request_invalid',
      causes: [{ field: 'spec.preconditions.resourceVersion' }, { field: 'spec.preconditions.uid' }],
    },
  })
})

test('reports several problems in one response', () => {
  expect(parse('{"a":1,"b":2,"kind":"CredentialRequest","kind":"CredentialRequest"}')).toEqual(
    malformed(
      '^strict decoding error: unknown field "a", unknown field "b", duplicate field "kind"; a request can set ',
    ),
  )
})

test('the query is checked before the body', () => {
  expect(parse('{', '?dryRun=Maybe')).toEqual(malformed(/dryRun/))
})

test('a long field name is shortened in the message', () => {
  expect(JSON.stringify(parseJson({ ['x'.repeat(60_000)]: 1 })).length).toBeLessThan(4096)
})

test('preconditions under __proto__ are ignored', () => {
  const parsed = parse('{"spec":{"__proto__":{"preconditions":{"uid":"u"}}}}', 'fieldValidation=Ignore')
  expect(parsed).toHaveProperty('value.preconditions', {})
})
