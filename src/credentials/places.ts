/**
 * Where a Secret holds an account's value: in a whole key, or in one line of an htpasswd file. Files are handled as
 * strings of bytes, so that other users' lines survive in any encoding.
 */
import { sha256 } from '#digests'
import { textAt } from '../core/json.ts'
import { decodeData, encodeData, toHex, utf8 } from '../core/text.ts'
import type { Secret } from '../k8s/objects.ts'

export interface Place {
  readonly key: string
  readonly username: string
  readonly isHtpasswd?: boolean | undefined
}

/** `username` is empty for a value that fills its key or line. */
export interface Value extends Place {
  readonly text: string
  readonly line: number
}

type Data = NonNullable<Secret['data']>

/** A valid key of a Secret, other than the one that holds the username. */
export const isDataKey = (key: string): boolean => /^(?!\.$|\.\.|username$)[-.\w]{1,253}$/.test(key)

/** Store or show this only for a generated password: the digest of a chosen one would let a viewer test guesses. */
export const valueId = (stored: string): string => shortDigest('stored value', stored)

export const shortDigest = (domain: string, text: string): string =>
  toHex(sha256(utf8(`mintonce ${domain}\0${text}`)).subarray(0, 8))

/** `user:hash`, and perhaps `:comment`. Traefik ignores white space around a line. */
const ENTRY = /^[ \t]*(?![ \t])([^:]*):([^:\s]*)/
/** No built-in format stores a shorter value. */
const MIN_LENGTH = 32

const lines = (data: Secret['data'], key: string): string[] => atob(textAt(data, key) ?? '').split('\n')

/** The entries of an htpasswd file, including those that are commented out. */
export const fileEntries = (data: Secret['data'], key: string): readonly Value[] =>
  lines(data, key).flatMap((each, line) => {
    const [, name, text = ''] = ENTRY.exec(each) ?? []
    if (name === undefined) return []
    return { key, line, text, username: decodeData(btoa(name)) ?? name, isHtpasswd: true }
  })

/** A file can list a user twice, and servers disagree on which line counts. */
export function valuesAt(data: Secret['data'], { key, username, isHtpasswd }: Place): readonly Value[] {
  if (isHtpasswd) return fileEntries(data, key).filter((entry) => entry.username === username)
  const encoded = textAt(data, key)
  return encoded ? [{ key, line: 0, username: '', text: decodeData(encoded) ?? atob(encoded) }] : []
}

/** Everything in the Secret that could be a stored value. */
export const allValues = (data: Secret['data']): readonly Value[] =>
  Object.keys(data ?? {})
    .flatMap((key) => [
      ...lines(data, key).map((text, line) => ({ key, line, username: '', text: text.trim() })),
      ...fileEntries(data, key),
    ])
    .filter(({ text }) => text.length >= MIN_LENGTH)

export const isSamePlace = (a: Place, b: Place): boolean =>
  a.key === b.key && !a.isHtpasswd === !b.isHtpasswd && (!a.isHtpasswd || a.username === b.username)

/** Replaces the line of an old value, or removes it if `next` is undefined. */
type Replacement = Value & { readonly next?: string | undefined }

/** Stores a value in its place. Every other line and key stays as it is. */
export function withValue(data: Secret['data'], place: Place, stored: string): Data {
  const { key, username, isHtpasswd } = place
  if (!isHtpasswd) return { ...data, [key]: encodeData(stored) }
  const entry = atob(encodeData(`${username}:${stored}`))
  const [first, ...repeated] = valuesAt(data, place)
  const changed = replaceLines(data, first ? [{ ...first, next: entry }, ...repeated] : [])
  const file = atob(textAt(changed, key) ?? '').replace(/[^\n]$/, '$&\n')
  return { ...changed, [key]: btoa(first ? file : `${file}${entry}\n`) }
}

export function replaceLines(data: Secret['data'], replacements: readonly Replacement[]): Data {
  const files = [...Map.groupBy(replacements, ({ key }) => key)].map(([key, inFile]) => {
    const file: (string | undefined)[] = lines(data, key)
    for (const { line, next } of inFile) file[line] = next
    return [key, btoa(file.filter((line) => line !== undefined).join('\n'))]
  })
  return { ...data, ...Object.fromEntries(files) }
}
