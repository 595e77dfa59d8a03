/** Reads the values of a release. They can hold passwords, so only their paths may be shown. */

import { at, isObject, type Json } from '../../../src/core/json.ts'
import type { ValuePath } from '../../shared/charts/chart.ts'
import { containsPassword } from '../evidence/escapes.ts'
import { OTHER_SERVICE_NAME } from '../evidence/parameters.ts'
import { hasPasswordValue, isCommonPassword } from '../evidence/text.ts'
import type { FullRelease } from './releases.ts'

export interface Leaf {
  /** The keys that lead to the value, with a number for an item of a list. */
  readonly path: readonly (string | number)[]
  readonly value: unknown
}

export function leavesOf(value: unknown, path: Leaf['path'] = []): readonly Leaf[] {
  if (Array.isArray(value)) return value.flatMap((each, index) => leavesOf(each, [...path, index]))
  if (!isObject(value)) return [{ path, value }]
  return Object.entries(value).flatMap(([key, each]) => leavesOf(each, [...path, key]))
}

/** Returns the user's value at this path, or else the chart's default. As in Helm, the user's null removes a default. */
export function effectiveValue({ values, defaults }: FullRelease, path: ValuePath): unknown {
  const supplied = at(values, ...path.split('.'))
  return supplied === undefined ? at(defaults, ...path.split('.')) : supplied
}

/** The user's values, and the defaults that they do not override. */
export const effectiveLeaves = ({ values, defaults }: FullRelease): readonly Leaf[] => [
  ...leavesOf(values),
  ...leavesOf(defaults).filter(({ path }) => at(values, ...path.map(String)) === undefined),
]

/** Values that set each of these paths, none of which leads through a list. */
export function toValues(paths: readonly Leaf['path'][], value: string): Json {
  const entries = [...Map.groupBy(paths, ([key]) => key)].map(([key, own]) => {
    const nested = own.map((path) => path.slice(1)).filter((path) => path.length > 0)
    return [key, nested.length > 0 ? toValues(nested, value) : value]
  })
  return Object.fromEntries(entries)
}

export const isEmpty = (value: unknown): boolean =>
  !value || (typeof value === 'object' && Object.keys(value).length === 0)

/** Whether this version of the chart, from this publisher, has the value. An empty map accepts any key. */
export function hasValue({ defaults, source }: FullRelease, path: Leaf['path']): boolean {
  const firstItem = path.findIndex((key) => typeof key === 'number')
  const keys = path.slice(0, firstItem < 0 ? undefined : firstItem).map(String)
  const isInOpenMap = keys.some((_, length) => {
    const parent = at(defaults, ...keys.slice(0, length))
    return length > 0 && isObject(parent) && isEmpty(parent)
  })
  const inTemplate = new RegExp(`\\.Values\\.${RegExp.escape(keys.join('.'))}\\b`)
  return at(defaults, ...keys) !== undefined || isInOpenMap || inTemplate.test(source)
}

/** Formats the path in the syntax of `helm --set`. */
export const formatPath = (path: Leaf['path']): string =>
  path
    .map((key) => (typeof key === 'number' ? `[${key}]` : `.${key.replaceAll('.', '\\.')}`))
    .join('')
    .slice(1)

/**
 * Whether the path of a value suggests another service or an admin account. People reuse a password for such accounts,
 * where it stays valid.
 */
const isForOtherAccount = (path: string): boolean =>
  OTHER_SERVICE_NAME.test(path.toUpperCase()) ||
  /(admin|root|superuser|replication)[._]?pass|auth\.postgresPassword/i.test(path)

/** The paths of the user's values that have one of these passwords. */
export function findValuesWith(
  { values }: FullRelease,
  username: string,
  passwords: readonly string[],
): readonly string[] {
  function holds({ path, value }: Leaf, password: string): boolean {
    const text = String(value)
    if (!isCommonPassword(password, username)) return containsPassword(text, password)
    const isPasswordKey = /pass|pwd/i.test(String(path.at(-1)))
    return (isPasswordKey && text === password) || hasPasswordValue(text, password)
  }
  return leavesOf(values)
    .filter((leaf) => passwords.some((password) => holds(leaf, password)))
    .map(({ path }) => formatPath(path))
    .filter((path) => !isForOtherAccount(path))
}
