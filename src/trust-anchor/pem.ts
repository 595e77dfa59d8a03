import { fromBase64, toBase64 } from '../core/text.ts'
import { SOMETHING_BEHIND, whyNoBase64, whyNoBegin, whyNoEnd } from './pem-advice.ts'

/** The DER of each block in order, or a description of the first problem. */
export type Blocks =
  | { readonly ok: true; readonly ders: readonly Uint8Array[] }
  | { readonly ok: false; readonly why: string }

const wrong = (why: string): Blocks => ({ ok: false, why })

const BEGIN = '-----BEGIN CERTIFICATE-----'
const END = '-----END CERTIFICATE-----'
const COLUMNS = /.{1,64}/g

/** Writes strict PEM (RFC 7468, section 5): lines of 64 characters, ended by LF. */
export const toPem = (ders: readonly Uint8Array[]): string =>
  ders.map((der) => [BEGIN, ...(toBase64(der).match(COLUMNS) ?? []), END, ''].join('\n')).join('')

/**
 * A line that is meant as a marker, even a malformed one. It may start with white space or the UTF-8 of an
 * invisible character: U+0080 to U+00A0, U+00AD, U+200B to U+200F, U+2028 to U+202F, U+2060 to U+206F, U+3000
 * or U+FEFF.
 */
const MARKER =
  /^(?:[ \t\v\f\x7f]|\xc2[\x80-\xa0\xad]|\xe2(?:\x80[\x8b-\x8f\xa8-\xaf]|\x81[\xa0-\xaf])|\xe3\x80\x80|\xef\xbb\xbf)*-{4,}[ \t]*(BEGIN|END)(?![a-z])/i
const isBlank = (text: string): boolean => /^[ \t\v\f]*$/.test(text)
const isExactly = (line: string, marker: string): boolean =>
  line.startsWith(marker) && isBlank(line.slice(marker.length))
/** Concatenated files can have one at the start of any line. */
const BYTE_ORDER_MARK = /^\u00ef\u00bb\u00bf/

/**
 * Splits `byteText` into PEM blocks. Stricter than RFC 7468, so that no certificate is silently lost: one bad
 * block rejects them all. Text before and between blocks is ignored, including commented-out markers. Text
 * after the last block is rejected, because it is often a truncated block.
 */
export function blocksIn(text: string): Blocks {
  const lines = text.split(/\r\n|\r|\n/).map((line) => line.replace(BYTE_ORDER_MARK, ''))
  const ders: Uint8Array[] = []
  let behind = 0
  for (let at = nextMarker(lines, 0); at < lines.length; at = nextMarker(lines, behind)) {
    const which = `block ${ders.length + 1}`
    const begin = lines[at] ?? ''
    if (!isExactly(begin, BEGIN)) return wrong(`${which} ${whyNoBegin(begin)}`)
    const end = nextDashes(lines, at + 1)
    if (!isExactly(lines[end] ?? '', END)) return wrong(`${which} ${whyNoEnd(lines[end])}`)
    const body = lines.slice(at + 1, end)
    const der = decoded(body)
    if (der === undefined) return wrong(`${which} ${whyNoBase64(body)}`)
    ders.push(der)
    behind = end + 1
  }
  if (ders.length > 0 && !lines.slice(behind).every(isBlank)) return wrong(SOMETHING_BEHIND)
  return { ok: true, ders }
}

const nextMarker = (lines: readonly string[], from: number): number =>
  indexFrom(lines, from, (line) => MARKER.test(line))

const nextDashes = (lines: readonly string[], from: number): number =>
  indexFrom(lines, from, (line) => line.includes('----'))

function indexFrom(lines: readonly string[], from: number, is: (line: string) => boolean): number {
  for (let at = from; at < lines.length; at += 1) if (is(lines[at] ?? '')) return at
  return lines.length
}

/** Ignores white space, but requires canonical base64 (RFC 4648, section 3.5). */
function decoded(body: readonly string[]): Uint8Array | undefined {
  const base64 = body.join('').replace(/[ \t\v\f]+/g, '')
  const bytes = base64 === '' ? undefined : fromBase64(base64)
  return bytes !== undefined && toBase64(bytes) === base64 ? bytes : undefined
}
