import { describe, expect, test } from 'vitest'
import { parseRules } from '../../../../src/definitions/parse.ts'
import { formats } from '../../../../src/formats/index.ts'
import { definitionWith, rulesOf } from '../../../support/samples/definition.ts'
import { postgres, served, wrong } from '../../../support/samples/definition-blocks.ts'
import { CALLED } from '../../../support/samples/definition-blocks-webhook.ts'

const ANNOTATION = 'credentials.cozystack.io/definition'

const wrongAt = (field: string) => ({
  ok: false,
  failure: { reason: 'definition_wrong', definition: 'postgres', field },
})

describe('a block', () => {
  test('is parsed completely', () => {
    expect(
      rulesOf({ ...postgres, valuesPath: '_accounts' }, { openAPISchema: '{"title":"t"}' }),
    ).toMatchObject({
      definition: 'postgres',
      format: formats.get('scram-sha-256'),
      secretLabels: { 'cnpg.io/reload': 'true' },
      valuesPath: '_accounts',
      sources: [{ kind: 'ValuesMap' }, { kind: 'Static' }],
      schema: { title: 't' },
    })
  })

  test.each(served)('is accepted: %s', (_, block) => {
    expect(parseRules(definitionWith(block), CALLED)).toMatchObject({
      ok: true,
      value: { definition: 'postgres' },
    })
  })

  test.each(wrong)('is rejected when it $why', ({ block, field }) => {
    expect(parseRules(definitionWith(block), CALLED)).toMatchObject(wrongAt(`spec.credentials${field}`))
  })
})

describe('the annotation', () => {
  test.each([
    ['says something else', JSON.stringify({ ...postgres, format: { name: 'sha256' } })],
    [
      'has the sources in another order',
      JSON.stringify({ ...postgres, accounts: postgres.accounts.toReversed() }),
    ],
    ['is not JSON', '{format: sha256}'],
    ['is not an object', '[]'],
    ['is null', 'null'],
    ['is empty', ''],
  ])('is rejected next to the field when it %s', (_, text) => {
    expect(parseRules(definitionWith(postgres, { annotations: { [ANNOTATION]: text } }))).toMatchObject(
      wrongAt(`metadata.annotations[${ANNOTATION}]`),
    )
  })

  test('is rejected when it has a duplicate field', () => {
    const text = JSON.stringify(postgres).replace('{', '{"accounts":[{"kind":"Static","name":"app"}],')
    expect(parseRules(definitionWith(undefined, { annotations: { [ANNOTATION]: text } }))).toMatchObject({
      failure: { field: `metadata.annotations[${ANNOTATION}]`, problem: 'gives accounts twice' },
    })
  })
})

test('a definition without a block may select any Secret', () => {
  expect(parseRules(definitionWith(undefined, { secrets: { include: [{}] } }))).toEqual({
    ok: true,
    value: undefined,
  })
})

test.each([
  [65, { kind: 'Static', name: 'a' }, 'must have at most 64 items'],
  [5, { kind: 'Expression', expression: "['a']" }, 'must have at most 4 expressions'],
])('%d sources like %j are too many', (count, source, problem) => {
  const accounts = Array(count).fill(source)
  expect(parseRules(definitionWith({ ...postgres, accounts }))).toMatchObject({ failure: { problem } })
})

test.each([
  [undefined, 'r-credentials', '$&'],
  [null, 'r-credentials', '$&'],
  [{ secretName: '{release}.{release}', key: 'password' }, 'r.r', 'password'],
  [{ secretName: `{release}-${'x'.repeat(189)}` }, `r-${'x'.repeat(189)}`, '$&'],
])('legacy locates the old password: %j', (block, name, key) => {
  const { legacy } = rulesOf({ ...postgres, legacy: block })
  expect([legacy.secretName('r'), legacy.key('$&')]).toEqual([name, key])
})

test('the error for an unknown placeholder in `legacy.secretName` lists the valid ones', () => {
  const block = { ...postgres, legacy: { secretName: '{release}-{username}' } }
  expect(parseRules(definitionWith(block), CALLED)).toMatchObject({
    failure: { problem: expect.stringContaining('{release} and one {user}') },
  })
})
