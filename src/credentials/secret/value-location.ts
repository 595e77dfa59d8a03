/**
 * Locates the value of an account in a Secret: a whole key, one line of an htpasswd file, or part of a template. Files
 * are handled as byte strings, which preserves the lines of other users in any encoding.
 */
import { sha256Hex } from '#digests'
import { textAt } from '../../core/json.ts'
import { decodeData, encodeData } from '../../core/text.ts'
import type { Format } from '../../formats/format.ts'
import { formats } from '../../formats/index.ts'
import type { Secret } from '../../k8s/objects.ts'
import { looksGenerated } from '../password.ts'
import { findCandidates, renderTemplate } from './template.ts'

export interface ValueLocation {
  readonly key: string
  readonly username: string
  readonly isHtpasswd?: boolean | undefined
  /**
   * Whether other text surrounds the value. That text may hold other users' hashes, so the value is found by its `id`.
   */
  readonly isTemplated?: boolean | undefined
  readonly id?: string | undefined
  /** The template of the text to write. The record does not keep it. */
  readonly template?: string | undefined
}

/** A value that was found in a Secret. `username` is empty unless the value is part of an htpasswd entry. */
export interface Value extends ValueLocation {
  readonly text: string
  readonly line: number
}

type Data = NonNullable<Secret['data']>

/** Whether this is a valid key of a Secret, other than the one that holds the username. */
export const isPasswordKey = (key: string): boolean => /^(?!\.$|\.\.|username$)[-.\w]{1,253}$/.test(key)

/**
 * Returns a short digest that identifies a stored value. Store or show it only for a generated password: the digest of
 * a chosen one would let a viewer test guesses.
 */
export const valueId = (stored: string): string => shortDigest('stored value', stored)

export const shortDigest = (domain: string, text: string): string =>
  sha256Hex(`mintonce ${domain}\0${text}`).slice(0, 16)

const FORMATS = [...formats.values()]

/** The built-in format that could have generated this value. */
export const guessFormat = (text: string): Format | undefined =>
  FORMATS.find(({ storesPlaintext, canonical }) =>
    storesPlaintext ? looksGenerated(text) : canonical.test(text),
  )

/** Matches an htpasswd entry: `user:hash`, which `:comment` may follow. Traefik ignores white space around a line. */
const ENTRY = /^[ \t]*(?![ \t])([^:]*):([^:\s]*)/
/** The length of the shortest value that a built-in format generates. */
const MIN_LENGTH = 32
/**
 * The maximum number of values to inspect. Every read of a Credential inspects its values, and a Secret has room for
 * 30,000.
 */
export const MAX_VALUES = 1000

const toBytes = (text: string): string => atob(encodeData(text))

/** The lines of a key that have at least this length. Lazy, because there can be a million. */
function* lines(data: Secret['data'], key: string, minLength: number) {
  const file = `${atob(textAt(data, key) ?? '')}\n`
  for (let line = 0, start = 0; start < file.length; line += 1) {
    const end = file.indexOf('\n', start)
    if (end - start >= minLength) yield { line, content: file.slice(start, end) }
    start = end + 1
  }
}

/**
 * Returns the values at a location. There can be several, because a file can list a user twice, and servers disagree on
 * which line counts. The search stops above `limit`.
 */
export function valuesAt(
  data: Secret['data'],
  { key, username, isHtpasswd, isTemplated, id }: ValueLocation,
  limit = MAX_VALUES,
): readonly Value[] {
  const encoded = textAt(data, key)
  if (!encoded) return []
  const embedded = isTemplated ? embeddedValues(data, [key], [id]) : []
  if (embedded.length > 0) return embedded
  if (!isHtpasswd) return [{ key, line: 0, username: '', text: decodeData(encoded) ?? atob(encoded) }]
  const wanted = toBytes(username)
  const found: Value[] = []
  for (const { line, content } of lines(data, key, wanted.length + 1)) {
    if (!content.includes(wanted)) continue
    const [, name, text = ''] = ENTRY.exec(content) ?? []
    if (name !== wanted) continue
    found.push({ key, line, username, text, isHtpasswd })
    if (found.length > limit) break
  }
  return found
}

/**
 * How much of a Secret is searched for values inside other text, on every read of a Credential. A template with 1,600
 * long usernames stays below it.
 */
const SEARCHED_BYTES = 128 * 1024

/** The values with these ids inside the text of the keys, which are searched in order. */
function embeddedValues(data: Secret['data'], keys: Iterable<string>, ids: readonly unknown[]) {
  const found: Value[] = []
  let left = SEARCHED_BYTES
  for (const key of keys) {
    if (left <= 0) break
    const file = atob(textAt(data, key) ?? '').slice(0, left)
    left -= Math.max(file.length, MIN_LENGTH)
    for (const text of findCandidates(file))
      if (ids.includes(valueId(text))) found.push({ key, line: 0, username: '', text, isTemplated: true })
  }
  return found
}

export function hasOtherUsers(data: Secret['data'], { key, username }: ValueLocation): boolean {
  const wanted = toBytes(username)
  for (const { content } of lines(data, key, 2)) {
    const [, name] = ENTRY.exec(content) ?? []
    if (name && name !== wanted && !name.startsWith('#')) return true
  }
  return false
}

/**
 * The keys, lines and htpasswd entries that look generated, even if commented out. What `history` wrote with a template
 * is also found inside other text. Stops above `MAX_VALUES`.
 */
export function allValues(data: Secret['data'], history: readonly { readonly wrote?: ValueLocation }[] = []) {
  const templated = history.flatMap(({ wrote }) => (wrote?.isTemplated ? wrote : []))
  const keys = Object.keys(data ?? {})
  const recordedFirst = new Set(templated.length > 0 ? [...templated.map(({ key }) => key), ...keys] : [])
  const found = embeddedValues(
    data,
    recordedFirst,
    templated.map(({ id }) => id),
  )
  const embedded = new Set(found.map(({ key, text }) => `${key} ${text}`))
  for (const key of keys) {
    for (const { line, content } of lines(data, key, MIN_LENGTH)) {
      const value = lineValue(key, line, content)
      if (value && !embedded.has(`${key} ${value.text}`)) found.push(value)
      if (found.length > MAX_VALUES) return found
    }
  }
  return found
}

function lineValue(key: string, line: number, content: string): Value | undefined {
  if (guessFormat(content.trim())) return { key, line, username: '', text: content.trim() }
  const [, name = '', text = ''] = ENTRY.exec(content) ?? []
  return guessFormat(text) && { key, line, text, username: decodeData(btoa(name)) ?? name, isHtpasswd: true }
}

export const isSameLocation = (a: ValueLocation, b: ValueLocation): boolean =>
  a.key === b.key &&
  !a.isTemplated === !b.isTemplated &&
  !a.isHtpasswd === !b.isHtpasswd &&
  (!a.isHtpasswd || a.username === b.username)

/** Replaces the line of an old value, or removes it if `next` is undefined. In a template's text, only the value changes. */
type Replacement = Value & { readonly next?: string | undefined }

/** Stores a value in its location. Every other line and key stays as it is. */
export function withValue(data: Secret['data'], location: ValueLocation, stored: string): Data {
  const { key, username, isHtpasswd, isTemplated, template } = location
  if (template) return { ...data, [key]: encodeData(renderTemplate(template, username, stored)) }
  if (isTemplated) {
    const replacements = valuesAt(data, location).map((old) => ({ ...old, next: stored }))
    return replaceLines(data, replacements)
  }
  return isHtpasswd ? withHtpasswdEntry(data, location, stored) : { ...data, [key]: encodeData(stored) }
}

/** Replaces the user's first line and removes the others, or appends a line. The file ends with a newline. */
function withHtpasswdEntry(data: Secret['data'], location: ValueLocation, stored: string): Data {
  const { key, username } = location
  const entry = toBytes(`${username}:${stored}`)
  const [first, ...repeated] = valuesAt(data, location, Number.POSITIVE_INFINITY)
  const changed = replaceLines(data, first ? [{ ...first, next: entry }, ...repeated] : [])
  const file = atob(textAt(changed, key) ?? '').replace(/[^\n]$/, '$&\n')
  return { ...changed, [key]: btoa(first ? file : `${file}${entry}\n`) }
}

export function replaceLines(data: Secret['data'], replacements: readonly Replacement[]): Data {
  const files = [...Map.groupBy(replacements, ({ key }) => key)].map(([key, inFile]) => {
    const file: (string | undefined)[] = atob(textAt(data, key) ?? '').split('\n')
    for (const { line, next, isTemplated } of inFile) if (!isTemplated) file[line] = next
    let changed = file.filter((line) => line !== undefined).join('\n')
    for (const { text, next, isTemplated } of inFile)
      if (isTemplated && next) changed = changed.replaceAll(text, () => next)
    return [key, btoa(changed)]
  })
  return { ...data, ...Object.fromEntries(files) }
}
