/**
 * Reads HTTP headers in the same form on Node and in a worker. Authentication needs each line separately where the
 * runtime allows it, because a header such as a group may be repeated.
 */
import { fromUtf8 } from './text.ts'

/** A request's headers in order, with lower-case names. On Node, values are bytes read as Latin-1. */
export interface HeaderLines {
  readonly lines: readonly (readonly [name: string, value: string])[]
  /** Whether the runtime has joined repeated headers. A comma may then separate two values or be part of one. */
  readonly areJoined: boolean
}

/** Converts Node's `rawHeaders`, in which names and values alternate. */
export function linesOf(rawHeaders: readonly string[]): HeaderLines {
  const lines: [string, string][] = []
  for (let i = 0; i + 1 < rawHeaders.length; i += 2) {
    lines.push([(rawHeaders[i] ?? '').toLowerCase(), rawHeaders[i + 1] ?? ''])
  }
  return { lines, areJoined: false }
}

/** Converts the headers of the Fetch API, which joins repeated ones. */
export const toHeaderLines = (headers: Headers): HeaderLines => ({ lines: [...headers], areJoined: true })

/** The values of one name, given in lower case. */
export const valuesOf = ({ lines }: HeaderLines, name: string): readonly string[] =>
  lines.filter(([each]) => each === name).map(([, value]) => value)

/** Decodes a header value that was sent as UTF-8, as Go sends usernames, and read as Latin-1. Undefined for invalid UTF-8. */
export function decodeUtf8Value(value: string): string | undefined {
  const bytes = new Uint8Array(value.length)
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i)
    if (code > 0xff) return undefined
    bytes[i] = code
  }
  return fromUtf8(bytes)
}

/**
 * Whether the text can follow "Bearer " in a header. Check first: HTTP clients quote an invalid header value in their
 * errors.
 */
export const isBearerToken = (text: string): boolean => /^[\x21-\x7e]+$/.test(text)
