import { expect, test } from 'vitest'
import { parseCredentialRequest } from '../../src/handlers/credential-request.ts'

const addressed = {
  apiVersion: 'core.cozystack.io/v1alpha1',
  name: 'postgres-orders.web',
  namespace: 'tenant-acme',
} as const
const valid = { apiVersion: addressed.apiVersion, kind: 'CredentialRequest' } as const

const parse = (text: string, query = '') =>
  parseCredentialRequest(new URLSearchParams(query), new TextEncoder().encode(text), addressed)
const parseJson = (body: unknown, query = '') => parse(JSON.stringify(body), query)

const read = (preconditions: object, warnings: readonly string[] = []) => ({
  ok: true,
  value: { preconditions, dryRun: false, warnings },
})
const malformed = (message: RegExp | string) => ({
  ok: false,
  failure: { reason: 'request_malformed', message: expect.stringMatching(message) },
})

test.each<[body: string, message: RegExp]>([
  ['null', /JSON object/],
  ['[]', /JSON object/],
  ['"mint"', /JSON object/],
  ['1', /JSON object/],
  ['{', /JSON object/],
  ['{}{}', /JSON object/],
  ["{'kind':1}", /JSON object/],
  ['{"kind":"CredentialRequest",}', /JSON object/],
  ['apiVersion: v1', /JSON object/],
  ['dryRun=All', /JSON object/],
  ['\ufeff{}', /JSON object/],
  ['{"kind":"Credential"}', /kind must be CredentialRequest/],
  ['{"kind":1}', /kind must be CredentialRequest/],
  ['{"apiVersion":"v1"}', /apiVersion must be core/],
  ['{"apiVersion":null}', /apiVersion must be core/],
  ['{"metadata":[]}', /metadata must be an object/],
  ['{"metadata":"x"}', /metadata must be an object/],
  ['{"metadata":{"name":"postgres-orders.report"}}', /metadata\.name does not match/],
  ['{"metadata":{"namespace":"tenant-other"}}', /metadata\.namespace does not match/],
  ['{"metadata":{"name":7}}', /metadata\.name does not match/],
  ['{"spec":[]}', /spec must be an object/],
  ['{"spec":"x"}', /spec must be an object/],
  ['{"spec":{"preconditions":[]}}', /spec\.preconditions must be an object/],
  ['{"spec":{"preconditions":{"resourceVersion":10}}}', /resourceVersion must be a string/],
  ['{"spec":{"preconditions":{"uid":{}}}}', /uid must be a string/],
])('the body %s is malformed', (body, message) => {
  expect(parse(body)).toEqual(malformed(message))
})

test('an empty uid is invalid too, and both are named', () => {
  const answer = parseJson({ ...valid, spec: { preconditions: { resourceVersion: '0', uid: '' } } })
  expect(answer).toMatchObject({
    failure: {
      reason: 'request_invalid',
      causes: [{ field: 'spec.preconditions.resourceVersion' }, { field: 'spec.preconditions.uid' }],
    },
  })
})

test('several problems are named in one answer', () => {
  expect(parse('{"a":1,"b":2,"kind":"CredentialRequest","kind":"CredentialRequest"}')).toEqual(
    malformed('^strict decoding error: unknown field "a", unknown field "b", duplicate field "kind"$'),
  )
})

test.each(['Strict', 'Warn'])(
  'thousands of wrong fields, or long ones, make no long answer (%s)',
  (validation) => {
    const many = Object.fromEntries(Array.from({ length: 5000 }, (_, index) => [`f${index}`, 1]))
    const long = { ['x'.repeat(60_000)]: 1 }
    for (const body of [many, long]) {
      expect(JSON.stringify(parseJson(body, `?fieldValidation=${validation}`)).length).toBeLessThan(4096)
    }
  },
)

test('what Object.prototype has is no precondition', () => {
  expect(parse('{"spec":{"preconditions":{}}}')).toEqual(read({}))
  expect(parse('{"spec":{"__proto__":{"preconditions":{"uid":"u"}}}}', '?fieldValidation=Ignore')).toEqual(
    read({}),
  )
})

test('a wrong query is told before the body is looked at', () => {
  expect(parse('{', '?dryRun=Maybe')).toEqual(malformed(/dryRun/))
})
