/** Helpers for composing messages. */

import { firstFew, shortList } from '../../src/core/lists.ts'
import { visible } from '../../src/core/text.ts'

const NAMED = 4

/** Joins the names as "a, b and c". A long list shows the first few and how many more there are. */
export function listOf(names: readonly string[]): string {
  if (names.length > NAMED + 1) return shortList(names, NAMED)
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

export const distinct = <T>(values: readonly T[]): readonly T[] => [...new Set(values)]

/** The last value with each key, in the order in which the keys first appear. */
export function distinctBy<T>(values: readonly T[], keyOf: (value: T) => string): readonly T[] {
  return [...new Map(values.map((value) => [keyOf(value), value])).values()]
}

/** Returns the text in a form that cannot end a line or move the cursor, in a terminal or in a file's comment. */
export const oneLine = (text: string): string =>
  visible(text).replace(/[\u2028\u2029\ufeff\ufffe\uffff]/g, '\ufffd')

const SUMMARIZED = 3

/** The first few of some clauses, and how many more there are. */
export const summarize = (clauses: readonly string[]): string => firstFew(clauses, SUMMARIZED).join('; ')
