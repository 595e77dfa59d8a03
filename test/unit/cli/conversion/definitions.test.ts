import { expect, test } from 'vitest'
import { type FileDefinition, kindsToConvert } from '../../../../cli/conversion/definitions.ts'
import { resolveDeclared } from '../../../../src/definitions/resolve.ts'
import { FILES, merged } from '../../../support/in-memory/conversion-cluster.ts'

const BLOCK = FILES[0]?.definition.spec.credentials as object
const IN_FILE = 'postgres in postgres.yaml'

const postgres = (spec: object = {}, metadata: object = {}): FileDefinition =>
  merged(FILES[0], { definition: { spec, metadata } })

/** The definitions whose rules apply, or the failure. */
function read(files: readonly FileDefinition[], inCluster: readonly FileDefinition[] = []) {
  const kinds = kindsToConvert(
    files,
    inCluster.map(({ definition }) => definition),
    [],
  )
  return kinds.ok ? kinds.value.map(({ rules }) => rules.definition) : kinds.failure
}

test('a file may hold the block in an annotation', () => {
  const annotations = { 'credentials.cozystack.io/definition': JSON.stringify(BLOCK) }
  expect(read([postgres({ credentials: null }, { annotations })])).toEqual([IN_FILE])
})

test.each([
  ['spec.credentials', { credentials: null }],
  ['spec.application.kind', { application: null }],
  ['spec.credentials.format.name', { credentials: { format: { name: 'rot13' } } }],
])('an error in %s names the file and the field', (field, spec) => {
  expect(read([postgres(spec)])).toMatchObject({ reason: 'definition_wrong', definition: IN_FILE, field })
})

test('two definitions of a kind are ambiguous, in the files or in the cluster', () => {
  const both = [postgres(), postgres({}, { name: 'other' })]
  const ambiguous = { reason: 'definitions_ambiguous', kind: 'Postgres' }
  expect(read(both)).toEqual({ ...ambiguous, definitions: [IN_FILE, 'other in postgres.yaml'] })
  expect(read([postgres()], both)).toEqual({ ...ambiguous, definitions: ['postgres', 'other'] })
})

test.each([
  [
    'is used if it matches',
    { credentials: Object.fromEntries(Object.entries(BLOCK).reverse()) },
    ['postgres'],
  ],
  ['may set chartNamesSecrets', { credentials: { ...BLOCK, chartNamesSecrets: true } }, ['postgres']],
  ['is ignored without a block', {}, [IN_FILE]],
  ['is ignored for another kind', { application: { kind: 'Kafka' }, credentials: 'x' }, [IN_FILE]],
  ['must match the file', { credentials: {} }, { problem: `differs from that of ${IN_FILE}` }],
  ['must be readable', { credentials: 'x' }, { definition: 'postgres in the cluster' }],
])('a definition in the cluster %s', (_, spec, expected) => {
  const inCluster = merged(postgres({ credentials: null }), { definition: { spec } })
  expect(read([postgres()], [inCluster])).toMatchObject(expected)
})

const withStatic = (name: string, owner: string) =>
  postgres({
    credentials: {
      accounts: [
        { kind: 'ValuesMap', path: 'users' },
        { kind: 'Static', name, owner },
      ],
    },
  })

test("a name is reserved if the file or the cluster reserves it, and Secrets get the cluster's digest", async () => {
  const inCluster = withStatic('b', 'platform')
  function rules(file: FileDefinition) {
    const kinds = kindsToConvert([file], [inCluster.definition], [])
    return (kinds.ok && kinds.value[0]?.rules) || expect.unreachable()
  }
  const both = rules(withStatic('a', 'platform'))
  const release = { metadata: { name: 'db', uid: '' }, spec: { values: { users: { a: {}, b: {}, c: {} } } } }
  expect((await resolveDeclared(both, release)).reserved).toEqual(['a', 'b'])
  expect(both.declaredBy).toBe(rules(inCluster).declaredBy)
})

test('an additional tenant account counts as a difference', () => {
  expect(read([postgres()], [withStatic('a', 'tenant')])).toMatchObject({ reason: 'definition_wrong' })
})
