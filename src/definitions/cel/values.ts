/**
 * Converts the JSON input of a CEL expression to CEL values and its result back to JSON, and limits the size of both.
 */
import { type CelInput, type CelMap, type CelValue, isCelList, isCelMap } from '@bufbuild/cel'
import { isObject, type Json } from '../../core/json.ts'

const MAX_DEPTH = 100

/** The most keys in a map of the input. The library scans a whole map to find a numeric key. */
const MAX_KEYS = 500

/** Returns the problem if the input nests too deeply or has too large a map. `allowed` is the remaining depth. */
export function sizeProblem(value: unknown, allowed = MAX_DEPTH): string | undefined {
  if (allowed < 0) return 'is given values that nest too deep'
  const parts = typeof value === 'object' && value !== null ? Object.values(value) : []
  if (isObject(value) && parts.length > MAX_KEYS) return `is given a map of more than ${MAX_KEYS} keys`
  for (const part of parts) {
    const problem = sizeProblem(part, allowed - 1)
    if (problem !== undefined) return problem
  }
  return undefined
}

/**
 * Converts JSON to CEL values. Objects become Maps, which hides inherited properties, and whole numbers
 * become integers.
 */
export function toInput(value: unknown): CelInput {
  if (Array.isArray(value)) return value.map(toInput)
  if (isObject(value)) return new Map(Object.entries(value).map(([key, item]) => [key, toInput(item)]))
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : value
  return typeof value === 'string' || typeof value === 'boolean' ? value : null
}

/** A list entry: a string or a small map of strings. `false` stands for anything else. */
type Plain = string | null | false | Json

const MAX_ENTRIES = 1000
const MAX_FIELDS = 10

/** Converts an expression's result, which must be a list. Returns the problem otherwise. */
export function listIn(value: CelValue): readonly Plain[] | string {
  if (!isCelList(value)) return 'does not return a list'
  if (value.size > MAX_ENTRIES) return `returns more than ${MAX_ENTRIES} entries`
  return Array.from(value, (item) => (isCelMap(item) ? objectOf(item) : textOf(item)))
}

const textOf = (value: CelValue) => (typeof value === 'string' || value === null ? value : false)

const objectOf = (map: CelMap): Json | false =>
  map.size <= MAX_FIELDS &&
  Object.fromEntries(Array.from(map.entries(), ([key, value]) => [String(key), textOf(value)]))
