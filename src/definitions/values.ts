import type { Cause } from '../core/failure.ts'
import { isObject, type Json, own } from '../core/json.ts'

/** A dotted name (`users`, `auth.users`): no quoting, no indexes. */
export const PATH_PATTERN = /^[A-Za-z_][A-Za-z0-9_-]*(\.[A-Za-z_][A-Za-z0-9_-]*)*$/

/** The value at a path, or the cause if one of its parents is not a map. */
export type Reading =
  | { readonly ok: true; readonly value: unknown }
  | { readonly ok: false; readonly cause: Cause }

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
  let standard: unknown = own(schema, 'default')
  const passed: string[] = []
  for (const name of path.split('.')) {
    if (value === null) return { ok: true, value }
    if (value !== undefined && !isObject(value)) return misshapen(passed.join('.'), 'a map', value)
    node = own(own(node, 'properties'), name)
    standard = own(node, 'default') ?? own(standard, name) ?? undefined
    const given = own(value, name)
    value = given === undefined ? standard : given
    passed.push(name)
  }
  return { ok: true, value }
}

/** The failure for a value of the wrong type. */
export const misshapen = (path: string, wanted: string, found: unknown) =>
  ({ ok: false, cause: shapeCause(path, wanted, found) }) as const

export const shapeCause = (path: string, wanted: string, found: unknown): Cause => ({
  reason: 'FieldValueTypeInvalid',
  field: path === '' ? 'spec.values' : `spec.values.${path}`,
  message: `must be ${wanted}, and is ${shapeOf(found)}`,
})

/** Names a value's type without showing the value. */
function shapeOf(value: unknown): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'a list'
  if (isObject(value)) return 'a map'
  return typeof value === 'string' ? 'a string' : `a ${typeof value}`
}
