/**
 * A strict parser for PEM certificate bundles, used by `certificates.ts` before a CA is published. Much of the file
 * diagnoses invalid input, so that the message can tell an administrator how to fix it.
 */
import { fromBase64 } from '../../core/text.ts'

/** The DER of each block in order, or a description of the first problem. */
export type Blocks =
  { readonly ok: true; readonly ders: readonly Uint8Array[] } | { readonly ok: false; readonly why: string }

const wrong = (why: string): Blocks => ({ ok: false, why })

const BEGIN = '-----BEGIN CERTIFICATE-----'
const END = '-----END CERTIFICATE-----'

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
/** Matches a UTF-8 byte order mark. Concatenated files can have one at the start of any line. */
const BYTE_ORDER_MARK = /^\u00ef\u00bb\u00bf/

/**
 * Splits `byteText` into PEM blocks. Stricter than RFC 7468, so that no certificate is silently lost: one bad
 * block rejects them all. Text before and between blocks is ignored, including commented-out markers. Text
 * after the last block is rejected, because it is often a truncated block.
 */
export function blocksIn(text: string): Blocks {
  const lines = text.split(/\r\n|\r|\n/).map((line) => line.replace(BYTE_ORDER_MARK, ''))
  const ders: Uint8Array[] = []
  let next = 0
  for (let at = nextMarker(lines, 0); at < lines.length; at = nextMarker(lines, next)) {
    const which = `block ${ders.length + 1}`
    const begin = lines[at] ?? ''
    if (!isExactly(begin, BEGIN)) return wrong(`${which} ${whyNoBegin(begin)}`)
    const end = nextDashes(lines, at + 1)
    if (!isExactly(lines[end] ?? '', END)) return wrong(`${which} ${whyNoEnd(lines[end])}`)
    const body = lines.slice(at + 1, end)
    const der = decoded(body)
    if (der === undefined) return wrong(`${which} ${whyNoBase64(body)}`)
    ders.push(der)
    next = end + 1
  }
  if (ders.length > 0 && !lines.slice(next).every(isBlank)) return wrong(TRAILING_TEXT)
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

/**
 * Decodes the body of a block, or returns undefined if it is invalid. Ignores white space, but requires canonical
 * base64 (RFC 4648, section 3.5).
 */
function decoded(body: readonly string[]): Uint8Array | undefined {
  const base64 = body.join('').replace(/[ \t\v\f]+/g, '')
  const bytes = base64 === '' ? undefined : fromBase64(base64)
  return bytes !== undefined && bytes.toBase64() === base64 ? bytes : undefined
}

const TRAILING_TEXT = 'something follows the last certificate: remove it, or move it before the certificates'

/** Other PEM labels, each with its advice. Advice goes into Events, so it never quotes the value. */
const OTHER_LABELS: readonly (readonly [label: string, advice: string])[] = [
  ['TRUSTED CERTIFICATE', "is in OpenSSL's own form: write it with `openssl x509 -in FILE`"],
  ['X509 CERTIFICATE', 'has an old label: write it with `openssl x509 -in FILE`'],
  ['CERTIFICATE REQUEST', 'is a request, not a certificate: use the certificate that the CA issued'],
  ['NEW CERTIFICATE REQUEST', 'is a request, not a certificate: use the certificate that the CA issued'],
  ['PKCS7', 'is PKCS #7: write the certificates with `openssl pkcs7 -print_certs -in FILE`'],
  ['CMS', 'is CMS: write the certificates with `openssl pkcs7 -print_certs -in FILE`'],
  ['X509 CRL', 'is a revocation list: leave only certificates'],
  ['PUBLIC KEY', 'is a public key, not a certificate: leave only certificates'],
  ['RSA PUBLIC KEY', 'is a public key, not a certificate: leave only certificates'],
  ['EC PARAMETERS', 'is EC PARAMETERS, which belong to a key: leave only certificates'],
  ['DH PARAMETERS', 'is DH PARAMETERS, which belong to a server: leave only certificates'],
]

const LABEL = /^-----BEGIN ([A-Z0-9]+(?: [A-Z0-9]+)*)-----[ \t]*$/
const SPELLING =
  'the line must be exactly -----BEGIN CERTIFICATE-----, and the one after it -----END CERTIFICATE-----'

function whyNoBegin(line: string): string {
  if (/^[ \t]/.test(line)) return 'is indented: markers must be at the start of a line'
  if (!line.startsWith('-')) return 'has something invisible before its first dash: retype that line'
  if (/^-+[ \t]*end/i.test(line)) return 'has an end and no beginning, or its BEGIN line contains other text'
  const label = LABEL.exec(line)?.[1]
  const known = OTHER_LABELS.find(([other]) => other === label)
  if (known) return known[1]
  return label === undefined
    ? `has a malformed BEGIN line: ${SPELLING}`
    : 'is not a CERTIFICATE: leave only certificates'
}

/** Explains why a block has no valid END line. `line` is the next line with dashes, if there is one. */
function whyNoEnd(line: string | undefined): string {
  if (line === undefined) return 'has no end: it may have been cut off'
  if (/^[ \t]*-+[ \t]*begin/i.test(line)) return 'has no end before the next one begins'
  if (/^-----END CERTIFICATE-----/.test(line)) return 'has extra text on its END line'
  if (/^[ \t]*-+[ \t]*end/i.test(line)) return 'does not end with -----END CERTIFICATE-----'
  return 'is not valid base64'
}

const whyNoBase64 = (body: readonly string[]): string =>
  body.some((line) => line.includes(':'))
    ? 'has headers in it, which certificates do not have: leave only base64 between the markers'
    : 'has invalid or incomplete base64: copy the certificate again'

const DER = 'it is binary (DER), not PEM: convert it with `openssl x509 -inform der -in FILE`'

/** The first field of a PKCS #12 file: version 3 (RFC 7292, section 4). */
const PKCS12_VERSION = '\x02\x01\x03'
/** The encoded OID 1.2.840.113549.1.7.2, signedData: RFC 2315, section 14. */
const PKCS7_SIGNED_DATA = '\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02'
const JAVA_KEYSTORE = '\xfe\xed\xfe\xed'
const BYTE_ORDER_MARKS: readonly string[] = ['\xff\xfe', '\xfe\xff']
/** A leading dash in UTF-16 without a byte order mark. */
const DASHES: readonly string[] = ['-\0', '\0-']

/** Recognises a binary format by its first bytes. */
function whyBinary(text: string): string | undefined {
  const two = text.slice(0, 2)
  if (BYTE_ORDER_MARKS.includes(two) || DASHES.includes(two)) return 'it is UTF-16: save it as plain text'
  if (text.startsWith(JAVA_KEYSTORE))
    return 'it is a Java keystore: write the certificates with `keytool -exportcert -rfc -keystore FILE`'
  // A SEQUENCE of more than 127 bytes, or (BER) without a length.
  if (!/^0[\u0080-\u0084]/.test(text)) return undefined
  const afterLength = text.slice(2 + (text.charCodeAt(1) - 0x80))
  if (afterLength.startsWith(PKCS12_VERSION))
    return 'it is PKCS #12: write the certificates with `openssl pkcs12 -nokeys -in FILE`'
  if (afterLength.startsWith(PKCS7_SIGNED_DATA))
    return 'it is PKCS #7: write the certificates with `openssl pkcs7 -inform der -print_certs -in FILE`'
  return DER
}

/** Explains a value that has no PEM block. */
export function whyNoPem(text: string): string {
  const binary = whyBinary(text)
  if (binary !== undefined) return binary
  const inner = fromBase64Text(text)
  if (inner?.includes('-----BEGIN')) return 'it is base64 of PEM: it was encoded once too often'
  const innerBinary = whyBinary(inner ?? '')
  if (innerBinary !== undefined)
    return innerBinary === DER
      ? 'it is a certificate without -----BEGIN CERTIFICATE----- around it'
      : innerBinary
  if (/-----BEGIN [A-Z0-9 ]+-----\\[rn]/.test(text))
    return 'its line ends are written as \\n: it was quoted once too often'
  return 'it holds no line -----BEGIN CERTIFICATE-----'
}

/** Decodes a text that is entirely base64, to one character per byte. */
function fromBase64Text(text: string): string | undefined {
  const bytes = fromBase64(text)
  return bytes && byteText(bytes)
}

/** The number of bytes to convert at a time, which stays below the limit on a call's arguments. */
const CHUNK = 4096

/** Converts bytes to a string with one character per byte, so that a regular expression can search binary data. */
export function byteText(bytes: Uint8Array): string {
  let text = ''
  // TextDecoder's latin1 is really windows-1252, which changes some bytes.
  for (let at = 0; at < bytes.length; at += CHUNK) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK))
  }
  return text
}
