/**
 * The types that kubectl and Helm give to unquoted YAML. They follow neither version of the standard: `yes` and `010` are
 * read as in YAML 1.1, `0o10` and `3:30` as in YAML 1.2, and numbers have the limits of Go.
 */
import type { ScalarTag, SchemaOptions } from 'yaml'

/**
 * The value of an unquoted scalar. An integer is a bigint, because it is spelled differently from a float when it
 * becomes a key.
 */
type Plain = null | boolean | bigint | number | string

const meaning = (value: Plain, words: string) => words.split(' ').map((word) => [word, value] as const)

const WORDS: ReadonlyMap<string, Plain> = new Map([
  ['', null],
  ...meaning(null, '~ null Null NULL'),
  ...meaning(true, 'y Y yes Yes YES true True TRUE on On ON'),
  ...meaning(false, 'n N no No NO false False FALSE off Off OFF'),
  ...meaning(Infinity, '.inf .Inf .INF +.inf +.Inf +.INF'),
  ...meaning(-Infinity, '-.inf -.Inf -.INF'),
  ...meaning(NaN, '.nan .NaN .NAN'),
])

const INTEGER = /^([-+]?)(0x[\da-f]+|0o?[0-7]+|0b[01]+|0|[1-9]\d*)$/i
const FLOAT = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i
const INT64_LIMIT = 2n ** 63n

function readPlain(text: string): Plain {
  const word = WORDS.get(text)
  if (word !== undefined) return word
  // After a leading dot, an underscore must be between digits. In other numbers it can be anywhere.
  if (!/^[-+.\d]/.test(text) || (text.startsWith('.') && /\D_|_(?!\d)/.test(text))) return text
  const digits = text.replaceAll('_', '')
  const isFloat = FLOAT.test(digits) && Number.isFinite(Number(digits))
  return readInteger(digits) ?? (isFloat ? Number(digits) : text)
}

/**
 * Parses an integer. Returns undefined for other text, or if it does not fit into 64 bits. As in kubectl, a sign may
 * follow `0b`.
 */
function readInteger(digits: string): bigint | undefined {
  const [, sign, magnitude] = INTEGER.exec(digits.replace(/^0b([-+])/, '$10b')) ?? []
  if (magnitude === undefined) return undefined
  const literal = magnitude.replace(/^0(?=\d)/, '0o')
  // Converting millions of digits to a bigint would take seconds.
  if (Number(literal) > 2 ** 64) return undefined
  const value = sign === '-' ? -BigInt(literal) : BigInt(literal)
  return value >= -INT64_LIMIT && value < (sign ? INT64_LIMIT : 2n * INT64_LIMIT) ? value : undefined
}

/** The error message for a scalar that JSON cannot represent. The parser reports it as `TAG_RESOLVE_FAILED`. */
const NOT_JSON = 'cannot be converted to JSON'

function toValue(text: string): unknown {
  const plain = readPlain(text)
  if (typeof plain !== 'number' && typeof plain !== 'bigint') return plain
  if (!Number.isFinite(Number(plain))) throw new Error(NOT_JSON)
  // kubectl drops the sign of -0.
  return Number(plain) || 0
}

function toKey(text: string): string {
  const plain = readPlain(text)
  if (plain === null || (typeof plain === 'bigint' && plain >= INT64_LIMIT)) throw new Error(NOT_JSON)
  return typeof plain === 'number' ? formatFloat32(Math.fround(plain)) : String(plain)
}

/** The shortest text that identifies the number, as Go writes it. */
function formatFloat32(value: number): string {
  if (Number.isNaN(value)) return '.nan'
  if (!Number.isFinite(value)) return value > 0 ? '.inf' : '-.inf'
  if (Object.is(value, -0)) return '-0'
  let decimals = 0
  while (Math.fround(Number(value.toExponential(decimals))) !== value) decimals++
  const shortest = value.toExponential(decimals)
  const exponent = Number(shortest.split('e')[1])
  return exponent >= -4 && exponent < 6 ? String(Number(shortest)) : shortest.replace(/(?<=e.)\d$/, '0$&')
}

/** Matches the unquoted scalars that may be something other than a string. It leaves the merge key `<<` to the parser. */
const MAY_HAVE_TYPE = /^([-+.\d~fnoty]|$)/i

const TAGS: ScalarTag[] = [
  { tag: '?key', default: 'key', test: MAY_HAVE_TYPE, resolve: toKey },
  { tag: '?value', default: true, test: MAY_HAVE_TYPE, resolve: toValue },
  ...['null', 'bool', 'int', 'float'].map((name) => ({ tag: `tag:yaml.org,2002:${name}`, resolve: toValue })),
  { tag: 'tag:yaml.org,2002:binary', resolve: (text) => Buffer.from(text, 'base64').toString() },
]

/**
 * The schema that reads scalars as kubectl does. It ignores tags that are not in `TAGS`, such as `!!set`, so that the
 * result is always JSON.
 */
export const KUBECTL_SCHEMA: SchemaOptions = {
  schema: 'failsafe',
  customTags: TAGS,
  resolveKnownTags: false,
  merge: true,
}
