/** Accessors for untrusted values. They read only own properties, which makes `__proto__` an ordinary key. */

export type Json = { readonly [key: string]: unknown }

export const isObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Returns an own property, or undefined if `value` is not an object or has no such property. */
export const own = (value: unknown, key: string): unknown =>
  isObject(value) && Object.hasOwn(value, key) ? value[key] : undefined

/** Follows own properties: `at(release, 'spec', 'values')`. */
export function at(value: unknown, ...path: readonly string[]): unknown {
  let found = value
  for (const key of path) found = own(found, key)
  return found
}

export const textAt = (value: unknown, ...path: readonly string[]): string | undefined => {
  const found = at(value, ...path)
  return typeof found === 'string' ? found : undefined
}

/** Returns the string at a path, or undefined if there is none or it is empty. */
export const filledAt = (value: unknown, ...path: readonly string[]): string | undefined =>
  textAt(value, ...path) || undefined

/** Returns the array at a path, or an empty list if the value is not an array. */
export function listAt(value: unknown, ...path: readonly string[]): readonly unknown[] {
  const list = at(value, ...path)
  return Array.isArray(list) ? list : []
}

/** The strings of an array; an empty list for anything else. */
export const textsOf = (value: unknown): readonly string[] =>
  Array.isArray(value) ? value.filter((item) => typeof item === 'string') : []

/** Parses JSON, or returns undefined if it is invalid. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/**
 * Measures JSON without parsing it: its depth, and an upper bound on its keys and values. The result is meaningless for invalid JSON.
 */
export function shapeOf(bytes: Uint8Array): { readonly depth: number; readonly values: number } {
  let [depth, deepest, values] = [0, 0, 0]
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at]
    if (byte === QUOTE) at = endOfString(bytes, at)
    else if (byte === COMMA || byte === COLON) values += 1
    else if (byte === BRACKET || byte === BRACE) {
      values += 1
      depth += 1
      deepest = Math.max(deepest, depth)
    } else if (byte === BRACKET + 2 || byte === BRACE + 2) depth -= 1
  }
  return { depth: deepest, values }
}

const [QUOTE, BACKSLASH, COMMA, COLON, BRACKET, BRACE] = [0x22, 0x5c, 0x2c, 0x3a, 0x5b, 0x7b] as const

/** Finds the closing quote: the first one that follows an even number of backslashes. */
function endOfString(bytes: Uint8Array, start: number): number {
  for (let end = bytes.indexOf(QUOTE, start + 1); end > 0; end = bytes.indexOf(QUOTE, end + 1)) {
    let other = end - 1
    while (bytes[other] === BACKSLASH) other -= 1
    if ((end - other) % 2 === 1) return end
  }
  return bytes.length
}

/** JSON with sorted keys, so that equal values give equal text. */
export const canonicalJson = (value: unknown): string | undefined =>
  JSON.stringify(value, (_key, part: unknown) =>
    isObject(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  )

/** Whether two values are the same JSON, whatever the order of their keys. */
export const isSameJson = (a: unknown, b: unknown): boolean => canonicalJson(a) === canonicalJson(b)

/** One step of a JSON patch (RFC 6902). Paths are JSON pointers (RFC 6901). */
export type JsonPatchOperation =
  | { readonly op: 'add' | 'replace'; readonly path: string; readonly value: unknown }
  | { readonly op: 'remove'; readonly path: string }

/** Builds a JSON pointer (RFC 6901, section 3). */
export const pointerTo = (...path: readonly string[]): string =>
  path.map((name) => `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`).join('')
