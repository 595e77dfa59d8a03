/** Recognizes a password in the escaped forms of URIs, connection strings, shells and configuration files, and in base64. */
import { percentEncode } from '../../../src/core/template.ts'
import { percentDecode } from './connection-strings.ts'

const XML_ENTITIES: Readonly<Record<string, string>> = {
  '&': 'amp',
  '<': 'lt',
  '>': 'gt',
  '"': 'quot',
  "'": 'apos',
}

/**
 * What some formats write in place of these characters. A shell ends its quotes for a single quote, and starts them
 * again.
 */
const REPLACEMENTS: Readonly<Record<string, readonly string[]>> = {
  ' ': ['+'],
  "'": ["''", String.raw`'\''`, `'"'"'`],
  '"': ['""'],
  $: ['$$'],
  '%': ['%%'],
  '{': ['{{'],
  '}': ['}}'],
}

/** The percent sign of a URI's escape. A format around the URI may escape it again, as Python's INI files and other URIs do. */
const PERCENT = String.raw`(?:%|%%|%25|\\%)`

const inAnyCase = (text: string): string =>
  text.replace(/[a-f]/gi, (letter) => `[${letter.toLowerCase()}${letter.toUpperCase()}]`)

/** A pattern for one character that is neither a letter nor a digit. Two nested formats need up to three backslashes. */
function formsOf(character: string): string {
  const units = character.split('').map((unit) => inAnyCase(unit.charCodeAt(0).toString(16).padStart(4, '0')))
  const entity = XML_ENTITIES[character]
  const forms = [
    ...(REPLACEMENTS[character] ?? []).map((text) => RegExp.escape(text)),
    inAnyCase(
      percentEncode(character).replace(/^[-._~]$/, (mark) => `%${mark.charCodeAt(0).toString(16)}`),
    ).replaceAll('%', PERCENT),
    units.map((unit) => String.raw`\\u${unit}`).join(''),
    `&#${character.codePointAt(0)};`,
    ...(entity ? [`&${entity};`] : []),
    String.raw`\\{0,3}${RegExp.escape(character)}`,
  ]
  return `(?:${forms.join('|')})`
}

/**
 * The compiled patterns by password. They are cached, because a search looks for the same few in every value of the
 * cluster.
 */
const patterns = new Map<string, { readonly anywhere: RegExp; readonly whole: RegExp }>()

function patternsOf(password: string) {
  const known = patterns.get(password)
  if (known) return known
  // A run of backslashes gets one pattern, because theirs would overlap and make the match exponential.
  const source = password.replace(/\\+|[^a-z0-9]/giu, (part) =>
    part.startsWith('\\')
      ? String.raw`(?:\\|${PERCENT}5[cC]){${part.length},${part.length * 4}}`
      : formsOf(part),
  )
  const compiled = { anywhere: new RegExp(source), whole: new RegExp(`^${source}$`) }
  patterns.set(password, compiled)
  return compiled
}

/** Matches base64 of at least 12 bytes. The `base64` command wraps its output after 76 characters, and OpenSSL after 64. */
const BASE64 = /(?:[\w+/-]{76}\n|[\w+/-]{64}\n)+[\w+/-]*|[\w+/-]{16,}/g

export const decodeBase64Parts = (text: string): readonly string[] =>
  (text.match(BASE64) ?? []).map((part) => Buffer.from(part, 'base64').toString())

export function containsPassword(text: string, password: string): boolean {
  const { anywhere } = patternsOf(password)
  const isIn = (part: string) =>
    anywhere.test(part) || (part.includes('%') && percentDecode(part).includes(password))
  return isIn(text) || decodeBase64Parts(text).some(isIn)
}

/** Whether the whole value is the password, with or without escapes. */
export const isPassword = (value: string, password: string): boolean => patternsOf(password).whole.test(value)

/**
 * Whether the value has a character that could be part of an escape. Only the application knows what it then stands
 * for.
 */
export const mayBeEscaped = (value: string): boolean => /[\\%+&'"$]/.test(value)

/** The value without the most common escapes. */
export const unescaped = (value: string): string => value.replace(/\\(.)|'(')/g, '$1$2')
