/** Validates a value against a part of a CRD's schema. Its messages name the field, and never quote a value. */

import { fieldAt, type Message, message } from '../../../../controllers/core/message.ts'
import { at, isObject, type Json, own } from '../../../../src/core/json.ts'
import type { Sentence } from '../../../../src/engines/engine.ts'
import { Unknown } from '../placeholder.ts'
import { quote } from '../sentences.ts'
import { explainPattern } from './patterns.ts'
import { findBrokenRules, type Rule } from './rules.ts'

/** The keywords that our CRDs use. A test fails if a CRD gets another one. */
export interface Schema {
  readonly type?: 'object' | 'array' | 'string' | 'integer' | 'boolean'
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly additionalProperties?: Schema
  readonly maxProperties?: number
  readonly items?: Schema
  readonly minItems?: number
  readonly maxItems?: number
  readonly enum?: readonly string[]
  readonly pattern?: string
  readonly minLength?: number
  readonly maxLength?: number
  readonly minimum?: number
  readonly maximum?: number
  readonly 'x-kubernetes-int-or-string'?: boolean
  readonly 'x-kubernetes-list-type'?: 'set' | 'map'
  readonly 'x-kubernetes-list-map-keys'?: readonly string[]
  readonly 'x-kubernetes-validations'?: readonly Rule[]
}

/** Whether a field is present. The API server drops a field that is null. */
const isSet = (value: unknown): boolean => value !== undefined && value !== null

const join = (path: string, field: string): string => (path ? `${path}.${field}` : field)

const problemAt = (path: string, problem: Message): Message => message`${fieldAt(path)}: ${problem}`

/** Validates a value's form, and then its CEL rules. `path` is empty for a whole object. */
export function findProblems(schema: Schema, value: unknown, path: string): readonly Message[] {
  if (value instanceof Unknown) return []
  const problems = findProblemsOfForm(schema, value, path)
  // A rule relies on the types and the limits of all that is below it.
  if (problems.length > 0) return problems
  const broken = findBrokenRules(schema['x-kubernetes-validations'] ?? [], value)
  // Several rules can have the same message.
  const distinct = new Map(broken.map((rule) => [`${rule.fieldPath}: ${rule.message}`, rule]))
  return [...distinct.values()].map((rule) => describeBrokenRule(rule, schema, path))
}

/**
 * Converts the text of a broken rule to a message with its fields marked. The text names a field by its full path, or
 * starts with the name of the field that it is about.
 */
function describeBrokenRule(
  { fieldPath = '', message: text }: Rule,
  { properties = {} }: Schema,
  path: string,
): Message {
  if (path === '') return text
  const [subject = ''] = text.split(' ')
  if (fieldPath === '' && Object.hasOwn(properties, subject)) {
    const start = { inStatus: `${path}: ${subject}`, inCommand: fieldAt(join(path, subject)) }
    return [start, findFields(text.slice(subject.length))]
  }
  return problemAt(`${path}${fieldPath}`, findFields(text))
}

const findFields = (text: string): Message =>
  text.split(/\b(spec(?:\.\w+)+)/).map((part, index) => (index % 2 === 1 ? fieldAt(part) : part))

function findProblemsOfForm(schema: Schema, value: unknown, path: string): readonly Message[] {
  if (schema.type === 'object') return checkObject(schema, value, path)
  if (schema.type === 'array') return checkList(schema, value, path)
  const problem = checkScalar(schema, value, path)
  return problem ? [problemAt(path, findProblemAsText(schema, value, path) ?? problem)] : []
}

/** Explains why a number would be wrong as a string too, so that the message does not advise quotes for `maxTTL: 8`. */
function findProblemAsText(schema: Schema, value: unknown, path: string): string | undefined {
  if (schema.type !== 'string' || typeof value !== 'number') return undefined
  const text = String(value)
  const rules = schema['x-kubernetes-validations'] ?? []
  return checkText(schema, text, path) || findBrokenRules(rules, text)[0]?.message
}

function checkObject(schema: Schema, value: unknown, path: string): readonly Message[] {
  if (!isObject(value)) return [problemAt(path, 'must be a map')]
  const { properties, additionalProperties, maxProperties = Number.POSITIVE_INFINITY } = schema
  if (properties) return checkFields(properties, schema.required ?? [], value, path)
  if (!additionalProperties) return []
  const entries = Object.entries(value).filter(([, part]) => isSet(part))
  if (entries.length > maxProperties) return [problemAt(path, `must have at most ${maxProperties} keys`)]
  return entries.flatMap(([key, part]) => findProblems(additionalProperties, part, `${path}[${quote(key)}]`))
}

function checkFields(
  properties: NonNullable<Schema['properties']>,
  required: readonly string[],
  value: Json,
  path: string,
): readonly Message[] {
  const ofPresent = Object.entries(value).flatMap(([key, part]) => {
    const schema = Object.hasOwn(properties, key) ? properties[key] : undefined
    // The API server may drop an unknown field without an error, and a misspelt `maxTTL` would limit nothing.
    if (!schema)
      return [
        problemAt(
          join(path, quote(key).slice(1, -1)),
          `unknown field; use one of ${Object.keys(properties).join(', ')}`,
        ),
      ]
    return isSet(part) ? findProblems(schema, part, join(path, key)) : []
  })
  const missing = required.filter((key) => !isSet(own(value, key)))
  return [...ofPresent, ...missing.map((key) => problemAt(join(path, key), describeMissing(properties[key])))]
}

const describeMissing = (schema: Schema | undefined): string =>
  schema?.enum ? `required; use one of ${schema.enum.join(', ')}` : 'required'

function checkList(schema: Schema, value: unknown, path: string): readonly Message[] {
  const { items = {}, minItems = 0, maxItems = Number.POSITIVE_INFINITY } = schema
  if (!Array.isArray(value)) return [problemAt(path, 'must be a list')]
  if (value.length < minItems || value.length > maxItems)
    return [problemAt(path, `must have ${minItems > 0 ? `${minItems} to` : 'at most'} ${maxItems} items`)]
  const problems = value.flatMap((item, index) => findProblems(items, item, `${path}[${index}]`))
  return problems.length > 0 ? problems : findRepeatedItems(schema, value, path)
}

function findRepeatedItems(schema: Schema, items: readonly unknown[], path: string): readonly Message[] {
  if (!schema['x-kubernetes-list-type']) return []
  const keys = schema['x-kubernetes-list-map-keys']
  const identities = items.map((item) => JSON.stringify(keys?.map((key) => at(item, key)) ?? item))
  const problem = keys ? `has the same ${keys.join(' and ')} as` : 'is the same as'
  return identities.flatMap((identity, index) => {
    const first = identities.indexOf(identity)
    return first < index
      ? [problemAt(`${path}[${index}]`, message`${problem} ${fieldAt(`${path}[${first}]`)}`)]
      : []
  })
}

function checkScalar(schema: Schema, value: unknown, path: string): Sentence {
  if (schema.type === 'boolean') return typeof value !== 'boolean' && 'must be true or false, without quotes'
  if (schema.type === 'integer') return checkInteger(schema, value)
  if (schema['x-kubernetes-int-or-string'] && isInt64(value)) return undefined
  return checkText(schema, value, path)
}

const isInt64 = (value: unknown): boolean => Number.isInteger(value) && Math.abs(Number(value)) <= 2 ** 63

/** Checks that a value is a whole number within the limits. Each integer in our CRDs has both. */
function checkInteger({ minimum = 0, maximum = 0 }: Schema, value: unknown): Sentence {
  const fits = typeof value === 'number' && Number.isInteger(value) && value >= minimum && value <= maximum
  const isQuoted = typeof value === 'string' && /^\d+$/.test(value)
  return !fits && `must be a whole number from ${minimum} to ${maximum}${isQuoted ? ', without quotes' : ''}`
}

function checkText(schema: Schema, value: unknown, path: string): Sentence {
  const { pattern, minLength = 0, maxLength = Number.POSITIVE_INFINITY } = schema
  if (schema.enum)
    return !schema.enum.some((each) => each === value) && `must be one of ${schema.enum.join(', ')}`
  if (typeof value !== 'string') return value === null ? 'must be a string' : 'must be a string: quote it'
  const { length } = [...value]
  if (length < minLength) return 'must not be empty'
  if (length > maxLength) return `must have at most ${maxLength} characters`
  if (pattern === undefined || new RegExp(pattern).test(value)) return undefined
  return explainPattern(path) ?? `must match ${pattern}`
}
