/** Evaluates the rules of `x-kubernetes-validations`, as the API server does for a new object. */
import { type CelInput, CelScalar, celEnv, celMethod, isCelMap, parse, plan } from '@bufbuild/cel'
import { strings } from '@bufbuild/cel/ext'
import { isObject } from '../../../../src/core/json.ts'
import { Unknown } from '../placeholder.ts'

export interface Rule {
  readonly rule: string
  readonly message: string
  /** The field to blame, below the one that has the rule, such as `.server.database`. */
  readonly fieldPath?: string
}

const { DYN, STRING } = CelScalar

/**
 * Rewrites `a.?b` as `a.optional('b')`, because the library lacks CEL's optional fields. Null stands for an absent
 * field.
 */
const rewriteOptionalFields = (source: string): string => source.replaceAll(/\.\?(\w+)/g, ".optional('$1')")
const OPTIONAL_FIELDS = [
  celMethod('optional', DYN, [STRING], DYN, function (name) {
    return (isCelMap(this) ? this.get(name) : null) ?? null
  }),
  celMethod('orValue', DYN, [DYN], DYN, function (fallback) {
    return this ?? fallback
  }),
]

/** Removes the condition with which a costly rule skips an unchanged value. It is false for a new object. */
const withoutShortcut = (source: string): string =>
  source.replace('oldSelf.hasValue() && self == oldSelf.value() ||', '')

const env = celEnv({ funcs: [...strings, ...OPTIONAL_FIELDS] })
const programs = new Map<string, ReturnType<typeof plan>>()

function compile(source: string): ReturnType<typeof plan> {
  return programs.getOrInsertComputed(source, () => plan(env, parse(rewriteOptionalFields(source))))
}

/**
 * Converts a value for CEL. It drops null fields, as the API server does. Numbers become integers, the only kind in our
 * schemas.
 */
function toCel(value: unknown): CelInput {
  if (value instanceof Unknown) return value.toJSON()
  if (typeof value === 'number') return BigInt(value)
  if (Array.isArray(value)) return value.map(toCel)
  if (!isObject(value)) return value as CelInput
  const present = Object.entries(value).filter(([, part]) => part !== null && part !== undefined)
  return new Map(present.map(([key, part]) => [key, toCel(part)]))
}

/** The fields that follow a dot in a rule. A name before "(" is a function. */
export function listNamedFields(rule: string): readonly string[] {
  const withoutTexts = rule.replaceAll(/'[^']*'/g, '')
  return Array.from(withoutTexts.matchAll(/\.\??(\w+)\b(?!\()/g), ([, name = '']) => name)
}

/** The fields whose values a rule reads. `has(a.b)` does not need the value of `b`. */
const listReadFields = (rule: string): readonly string[] =>
  listNamedFields(rule.replaceAll(/\bhas\([^()]*\)/g, ''))

/** The names of the fields, at any depth, whose value is unknown. */
function listUnknownFields(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap(listUnknownFields)
  if (!isObject(value)) return []
  const isUnknown = (part: unknown) => [part].flat().some((item) => item instanceof Unknown)
  return Object.entries(value).flatMap(([key, part]) => (isUnknown(part) ? key : listUnknownFields(part)))
}

/**
 * Returns the rules that `value` breaks, including those that cannot be evaluated. `value` must have the types that its
 * schema demands.
 */
export function findBrokenRules(rules: readonly Rule[], value: unknown): readonly Rule[] {
  // Any other use of oldSelf makes a rule apply only to changes.
  const forNewObjects = rules.filter(({ rule }) => !/\boldSelf\b/.test(withoutShortcut(rule)))
  if (forNewObjects.length === 0) return []
  const self = toCel(value)
  const broken = forNewObjects.filter(({ rule }) => compile(withoutShortcut(rule))({ self }) !== true)
  // A rule that reads a placeholder may hold for the real value.
  const unknown = listUnknownFields(value)
  return broken.filter(({ rule }) => !listReadFields(rule).some((name) => unknown.includes(name)))
}
