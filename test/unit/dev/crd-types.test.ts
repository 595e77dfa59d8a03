import { globSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { generateFiles } from '../../../dev/crd-types/generate.ts'
import { TYPED_KINDS, type TypedKind } from '../../../dev/crd-types/kinds.ts'
import { generateShapes } from '../../../dev/crd-types/shapes.ts'
import { generateTypes } from '../../../dev/crd-types/types.ts'
import { fieldsOf } from '../../../dev/reference/fields.ts'
import type { Schema } from '../../../dev/reference/schemas.ts'
import { ROOT } from '../../support/root.ts'

const withSpecField = (added: Schema): TypedKind => ({
  ...TYPED_KINDS.Login,
  schema: { properties: { spec: { type: 'object', properties: { added } } } },
})

test('the generated types and shapes match the CRDs', async () => {
  const files = await generateFiles()
  expect(globSync('{src,controllers,cli}/**/generated/*', { cwd: ROOT }).toSorted()).toEqual(
    [...files.keys()].toSorted(),
  )
  for (const [name, text] of files)
    expect(await readFile(join(ROOT, name), 'utf8'), `${name} is stale: run "npm run generate"`).toBe(text)
})

test.each(Object.entries(TYPED_KINDS))('every path that refines %s exists in its CRD', (_name, kind) => {
  const paths = fieldsOf(kind.schema).map(({ path, schema }) => (schema.items ? `${path}[]` : path))
  const refined = [...Object.keys(kind.names), ...Object.keys(kind.values), ...kind.alwaysSet]
  expect(refined.filter((path) => !paths.includes(path))).toEqual([])
})

test.each<[string, string, Schema]>([
  ['number', 'Number', { type: 'integer' }],
  ["'on' | 'off'", 'String', { type: 'string', enum: ['on', 'off'] }],
  ['readonly string[]', '[String]', { type: 'array', maxItems: 2, items: { type: 'string' } }],
])('a new field gets the type %s and the shape %s', async (type, shape, schema) => {
  expect(await generateTypes(withSpecField(schema))).toContain(`readonly added?: ${type}\n`)
  expect(generateShapes(withSpecField(schema))).toContain(`added: ${shape},`)
})

test('rejects a field with an invalid type', () => {
  expect(() => generateShapes(withSpecField({ type: 'int' }))).toThrow('deploy/logins/crd.yaml: spec.added')
})
