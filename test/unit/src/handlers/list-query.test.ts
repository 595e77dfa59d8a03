import { describe, expect, test } from 'vitest'
import { parseListQuery } from '../../../../src/handlers/list-query.ts'

const read = (query: string | Record<string, string>) => parseListQuery(new URLSearchParams(query))
const NAME = 'apps.cozystack.io/application.name'
const MALFORMED = { failure: { reason: 'request_malformed' } }

test.each([
  'limit=0',
  'limit=&continue=&labelSelector=+',
  'resourceVersion=5&resourceVersionMatch=NotOlderThan',
  'unknown=1',
  'watch=0',
  'watch=FALSE',
])('?%s is a plain list', (query) => {
  expect(read(query)).toEqual({ ok: true, value: { labelSelector: '' } })
})

test.each(['watch', 'watch=TRUE', 'watch=f', 'watch=no'])('?%s is a watch, as in kube-apiserver', (query) => {
  expect(read(query)).toMatchObject({ value: { watch: { sendsInitialEvents: true } } })
})

test.each([
  'limit=1e3',
  'limit=99999999999',
  'continue=a&continue=a',
  'fieldSelector&fieldSelector',
  'watch=0&watch=1',
  'watch&resourceVersion=x',
])('?%s is rejected', (query) => {
  expect(read(query)).toMatchObject(MALFORMED)
})

test.each([' = orders', '=', '>1', ` in ( a , b ),${NAME}!=c`])(
  'the label selector NAME%s is forwarded',
  (rest) => {
    expect(read({ labelSelector: NAME + rest })).toEqual({ ok: true, value: { labelSelector: NAME + rest } })
  },
)

test.each(['team', 'team=x', 'team == ', 'team in (x,y)', 'team>1'])(
  '%s matches no Credential',
  (foreign) => {
    expect(read({ labelSelector: foreign })).toMatchObject({
      value: { labelSelector: '!credentials.cozystack.io/account' },
    })
  },
)

test.each(['!team', 'team!=x', 'team notin (x,y)'])('%s matches every Credential', (foreign) => {
  expect(read({ labelSelector: `${foreign},${NAME}` })).toMatchObject({ value: { labelSelector: NAME } })
})

test.each([
  ['a missing comma', '=a team=b', '=a\nteam=b', ' in (a),team in (b'],
  ['a bad value', '=-x', `=${'x'.repeat(64)}`, '=a=b', '=a&limit=1', '=a%2Cb'],
  ['bad syntax', '=a,', ' in a', ' in (a', ' in a)', ' in ((a))', '>a'],
])('a label selector with %s is rejected', (_, ...endings) => {
  for (const rest of endings) expect(read({ labelSelector: NAME + rest }), rest).toMatchObject(MALFORMED)
})

test.each([
  ['metadata.name == a.b', 'metadata.name==a.b.account', 'a.b'],
  ['metadata.namespace=a,metadata.name!=a.c', 'metadata.namespace=a,metadata.name!=a.c.account', undefined],
  ['metadata.name=', 'metadata.name=.account', undefined],
])('the field selector %j becomes %j', (given, fieldSelector, exactName) => {
  expect(read({ fieldSelector: given })).toEqual({
    ok: true,
    value: { labelSelector: '', fieldSelector, exactName },
  })
})

test.each(['', '>a', '=A', '=a b', '=a\\,type=x', '=a,type=x', '=a,xmetadata.name=a'])(
  'the field selector metadata.name%s is rejected',
  (rest) => {
    expect(read({ fieldSelector: `metadata.name${rest}` })).toMatchObject(MALFORMED)
  },
)

test('a field selector may have 4,096 characters', () => {
  expect(read({ fieldSelector: ','.repeat(4096) })).not.toMatchObject(MALFORMED)
  expect(read({ fieldSelector: ','.repeat(4097) })).toMatchObject(MALFORMED)
})

test('limits a label selector to 4,096 characters', () => {
  expect(read({ labelSelector: NAME.padEnd(4096) })).not.toMatchObject(MALFORMED)
  expect(read({ labelSelector: NAME.padEnd(4097) })).toMatchObject(MALFORMED)
})

describe.each(['labelSelector', 'fieldSelector'])('a %s that provokes backtracking', (name) => {
  const selectorsOf = (length: number) => [
    'x'.padEnd(length, ','),
    ...[' ', 'a,', ', ', ' a , ,'].map((filler) => `${NAME} in (`.padEnd(length, filler)),
  ]

  // An exponential match would not finish.
  test('is rejected at the maximum length', () => {
    for (const selector of selectorsOf(4096)) expect(read({ [name]: selector })).toMatchObject(MALFORMED)
  })

  // Parsing can take quadratic time, which only the length limit bounds.
  test('is rejected for its length before it is parsed', () => {
    const failure = { message: `${name} is longer than 4096 characters` }
    for (const selector of selectorsOf(1_000_000))
      expect(read({ [name]: selector })).toMatchObject({ failure })
  })
})
