/** Flux decrypts a file and fills in its variables before the API server sees it. So neither is a mistake in an AccountSet. */
import { isObject, type Json, own } from '../../../core/json.ts'

/** `${NAME}`, or with a default, `${NAME:=VALUE}`. */
const VARIABLE = /\$\{(\w+)[^${}]*\}/g

/** Valid values for the fields that a name would not fit. */
const STAND_INS: Json = {
  port: 5432,
  users: 1,
  maxTTL: '1h',
  adopt: false,
  createDatabase: false,
  allowOpenSessions: false,
  requireReason: false,
}

/** `check` compares these fields of the spec with other objects, so it needs their real values. */
const NEEDED = ['name', 'deliverTo']

/** No field of an AccountSet lies deeper than `spec.accounts[0].memberOf[0]`. */
const MAX_DEPTH = 4

/** Returns the AccountSet without the block of SOPS, and with a valid value in the place of each variable. */
export function asApplied({ sops: _, ...object }: Json): Json {
  return {
    ...object,
    metadata: mapTexts(object.metadata, fillInNames),
    spec: mapTexts(object.spec, fillInSpec),
  }
}

const fillInNames = (text: string): string =>
  text.replaceAll(VARIABLE, (_, name: string) => name.toLowerCase().replaceAll('_', ''))

function fillInSpec(text: string, field: string): unknown {
  const filled = fillInNames(text)
  if (filled === text || NEEDED.includes(field)) return text
  return own(STAND_INS, field) ?? filled
}

function mapTexts(
  value: unknown,
  change: (text: string, field: string) => unknown,
  field = '',
  depth = 0,
): unknown {
  if (typeof value === 'string') return change(value, field)
  if (depth === MAX_DEPTH) return value
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, change, field, depth + 1))
  if (!isObject(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, part]) => [key, mapTexts(part, change, key, depth + 1)]),
  )
}
