/**
 * Reads dotted paths from the `spec.values` of a HelmRelease for the account sources, and describes values of the wrong
 * type. "The schema" is the `openAPISchema` of the ApplicationDefinition, which describes those values.
 */
import type { Cause } from '../core/failure.ts'
import { at, isObject, type Json, own, textsOf } from '../core/json.ts'

/** Whether the value is a dotted path (`users`, `auth.users`), without quoting or indexes. */
export const isPath = (value: unknown): value is string =>
  typeof value === 'string' && /^[A-Za-z_][\w-]*(\.[A-Za-z_][\w-]*)*$/.test(value)

/** The value at a path, or the cause if one of its parents is not a map. */
type Reading = { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly cause: Cause }

/**
 * Reads a dotted path from a release's values. Returns undefined if it is missing, and null if it or a parent
 * is null, which makes Helm drop the chart's default. Fails if a parent is not a map, so that this is never
 * mistaken for a missing value.
 *
 * With a schema, a missing value takes its `default`, or else its value in a parent's default.
 */
export function readPath(values: Json, path: string, schema?: Json): Reading {
  let value: unknown = values
  let node: unknown = schema
  let fallback: unknown = own(schema, 'default')
  const parents: string[] = []
  for (const name of path.split('.')) {
    if (value === null) return { ok: true, value }
    if (value !== undefined && !isObject(value)) return wrongType(parents.join('.'), 'a map', value)
    node = at(node, 'properties', name)
    fallback = own(node, 'default') ?? own(fallback, name) ?? undefined
    const given = own(value, name)
    value = given === undefined ? fallback : given
    parents.push(name)
  }
  return { ok: true, value }
}

export const schemaAt = (schema: unknown, path: string): unknown =>
  path.split('.').reduce((parent, name) => at(parent, 'properties', name), schema)

export const requiresPassword = (schema: unknown): boolean =>
  textsOf(own(schema, 'required')).includes('password')

/** The failure for a value of the wrong type. */
export const wrongType = (path: string, wanted: string, found: unknown) =>
  ({ ok: false, cause: typeCause(path, wanted, found) }) as const

export const typeCause = (path: string, wanted: string, found: unknown): Cause => ({
  reason: 'FieldValueTypeInvalid',
  field: path === '' ? 'spec.values' : `spec.values.${path}`,
  message: `must be ${wanted}, and is ${typeName(found)}`,
})

/** Names a value's type without showing the value. */
function typeName(value: unknown): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'a list'
  if (isObject(value)) return 'a map'
  return `a ${typeof value}`
}
