/** Types for third-party objects. Manifests are not validated, so any field may contain any value. */
import { isObject, type Json, own } from './json.ts'

/** Describes the fields to read: `{ name: String, roles: [{ login: Boolean }] }`. `Object` is a map with any keys. */
type Shape = Leaf | readonly Shape[] | { readonly [field: string]: Shape }
type Leaf = StringConstructor | BooleanConstructor | NumberConstructor | ObjectConstructor

export type Shaped<S> = S extends StringConstructor
  ? string
  : S extends BooleanConstructor | NumberConstructor
    ? ReturnType<S> | undefined
    : S extends ObjectConstructor
      ? Json
      : { readonly [Field in keyof S]: Shaped<S[Field]> }

/**
 * Reads a value in the given shape, and never throws. As in Go, a missing string, list or object is empty; so is one of
 * the wrong type.
 */
export const read = <S extends Shape>(shape: S, value: unknown) => conform(shape, value) as Shaped<S>

function conform(shape: Shape, value: unknown): unknown {
  if (shape === String) return typeof value === 'string' ? value : ''
  if (shape === Boolean) return typeof value === 'boolean' ? value : undefined
  if (shape === Number) return typeof value === 'number' ? value : undefined
  if (shape === Object) return isObject(value) ? value : {}
  if (Array.isArray(shape)) return Array.isArray(value) ? value.map((item) => conform(shape[0], item)) : []
  // A loop is several times faster than `Object.fromEntries`, and every change of an AccountSet comes through here.
  const fields: Record<string, unknown> = {}
  for (const [key, part] of Object.entries(shape)) fields[key] = conform(part, own(value, key))
  return fields
}

/**
 * Caches the result of `compute` for each object. All Credentials in a namespace use the same objects, which are then
 * read only once.
 */
export function oncePerObject<T, Key extends object = Json>(compute: (object: Key) => T): (object: Key) => T {
  const known = new WeakMap<Key, T>()
  return (object) => {
    if (!known.has(object)) known.set(object, compute(object))
    return known.get(object) as T
  }
}

/** Caches the result for the last text. The accounts of a list mostly have the same address, CA and TTL. */
export function rememberLast<T>(compute: (text: string) => T): (text: string) => T {
  let last: { readonly text: string; readonly result: T } | undefined
  return (text) => {
    if (last?.text !== text) last = { text, result: compute(text) }
    return last.result
  }
}

const EMPTY: readonly Json[] = []

/** Caches the result of `compute` for each list, so that it is indexed only once. All empty lists count as one. */
export function oncePerList<T>(compute: (objects: readonly Json[]) => T): (objects: readonly Json[]) => T {
  const once = oncePerObject(compute)
  return (objects) => once(objects.length > 0 ? objects : EMPTY)
}

export const NAMED = { name: String }
export const SECRET_KEY = { name: String, key: String }
