import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { isObject, type Json, own } from '../../../../src/core/json.ts'
import { sourceKinds } from '../../../../src/definitions/sources/index.ts'

// Which blocks it accepts is tested on a real API server: test/control-plane/definition-schema.test.ts.

const FOLDER = join(import.meta.dirname, '../../../../deploy/crd')
const read = async (file: string) => parse(await readFile(join(FOLDER, file), 'utf8'))

const { patches } = await read('kustomization.yaml')
const [guard, add] = await read(patches[0].path)
const schemas = schemasIn(add.value, 'spec.credentials')

test('the patch adds one field to the version that it was written for', () => {
  expect(guard).toEqual({ op: 'test', path: '/spec/versions/0/name', value: 'v1alpha1' })
  expect(add).toMatchObject({
    op: 'add',
    path: '/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/credentials',
  })
  expect(patches[0].target.name).toBe('applicationdefinitions.cozystack.io')
})

describe('its schema', () => {
  test('keeps unknown fields, so that the parser can reject them', () => {
    const pruning = schemas
      .filter(({ schema }) => own(schema, 'properties') !== undefined)
      .filter(({ schema }) => own(schema, 'x-kubernetes-preserve-unknown-fields') !== true)
    expect(pruning.map(({ path }) => path)).toEqual([])
  })

  test('sets no default, which would make the field differ from the annotation', () => {
    expect(schemas.filter(({ schema }) => own(schema, 'default') !== undefined)).toEqual([])
  })

  test('declares every source and its fields', () => {
    const { properties } = add.value.properties.accounts.items
    expect(properties.kind.enum).toEqual(expect.arrayContaining([...sourceKinds.keys()]))
    for (const { fields } of sourceKinds.values()) {
      expect(Object.keys(properties)).toEqual(expect.arrayContaining([...fields]))
    }
  })
})

/** A schema and all schemas in it, with where they are. */
function schemasIn(
  schema: unknown,
  path: string,
): readonly { readonly path: string; readonly schema: Json }[] {
  if (!isObject(schema)) return []
  const properties = own(schema, 'properties')
  return [
    { path, schema },
    ...Object.entries(isObject(properties) ? properties : {}).flatMap(([name, inner]) =>
      schemasIn(inner, `${path}.${name}`),
    ),
    ...schemasIn(own(schema, 'items'), `${path}[]`),
  ]
}
