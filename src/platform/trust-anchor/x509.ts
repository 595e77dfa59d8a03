/**
 * Checks that a DER value is a well-formed X.509 certificate before it is published, and reads its validity period and
 * whether it is a CA. It verifies no signatures. A `Shape` is a predicate for one element of the ASN.1 grammar.
 */
import { parseTimestamp, toTimestamp } from '../../core/text.ts'
import {
  childrenOf,
  type DerElement,
  fieldAt,
  INTEGER,
  isDer,
  isInteger,
  OCTET_STRING,
  SEQUENCE,
} from './der.ts'
import { byteText } from './pem.ts'

/** What Events report about a certificate. Excludes its names, which are untrusted text. */
export interface CertificateFacts {
  readonly notBeforeMs: number
  readonly notAfterMs: number
  readonly isAuthority: boolean
}

/**
 * Parses a certificate. Returns undefined unless the bytes are exactly one well-formed certificate. The runtime's TLS
 * library parses it, but OpenSSL tolerates mistakes that stricter clients reject, so the structure is checked first.
 */
export async function readCertificate(der: Uint8Array): Promise<CertificateFacts | undefined> {
  const certificate = fieldAt(der, 0)
  if (certificate.end !== der.length || !isDer(der) || !CERTIFICATE(certificate)) return undefined
  const [signed, algorithm] = childrenOf(certificate)
  const fields = childrenOf(signed)
  const isVersion1 = fields[0]?.tag === INTEGER
  const [, signedAlgorithm, issuer, validity, subject] = isVersion1 ? fields : fields.slice(1)
  const [notBeforeMs, notAfterMs] = childrenOf(validity).map(timeOf)
  if (notBeforeMs === undefined || notAfterMs === undefined) return undefined
  if (!isSame(algorithm, signedAlgorithm)) return undefined
  // Imported on demand, so that a worker without `nodejs_compat` can still start and mint.
  const { X509Certificate } = await import('node:crypto')
  try {
    const { raw, ca } = new X509Certificate(der)
    // The parser prefers any PEM that it finds inside the certificate.
    if (byteText(raw) !== byteText(der)) return undefined
    // X.509 v1 has no CA flag: a self-signed certificate counts as a CA. Node's `ca` misses that.
    return { notBeforeMs, notAfterMs, isAuthority: isVersion1 ? isSame(issuer, subject) : ca }
  } catch {
    return undefined
  }
}

const isSame = (a?: DerElement, b?: DerElement): boolean =>
  a !== undefined && b !== undefined && byteText(a.content) === byteText(b.content)

/**
 * Parses a validity time into epoch milliseconds. It must be in UTC, to the second, and two-digit years start at 1950
 * (RFC 5280, section 4.1.2.5).
 */
function timeOf({ tag, content }: DerElement): number | undefined {
  const text = byteText(content)
  const digits = tag === UTC_TIME ? `${text < '50' ? '20' : '19'}${text}` : text
  if (!/^\d{14}Z$/.test(digits)) return undefined
  const timestamp = digits.replace(/(....)(..)(..)(..)(..)/, '$1-$2-$3T$4:$5:')
  const time = parseTimestamp(timestamp)
  // 31 November would be read as 1 December.
  return time !== undefined && toTimestamp(time) === timestamp ? time : undefined
}

type Shape = (field: DerElement) => boolean
type ExpectedField = Shape | { readonly optional: Shape }

function hasMembers(field: DerElement, members: readonly ExpectedField[]): boolean {
  const left = childrenOf(field)
  for (const member of members) {
    const fits = 'optional' in member ? member.optional : member
    if (left[0] !== undefined && fits(left[0])) left.shift()
    else if (!('optional' in member)) return false
  }
  return left.length === 0
}

const tagged =
  (...tags: readonly DerElement['tag'][]): Shape =>
  ({ tag }) =>
    tags.includes(tag)
const struct =
  (tag: number, ...members: readonly ExpectedField[]): Shape =>
  (field) =>
    field.tag === tag && hasMembers(field, members)
/** A BIT STRING of whole bytes. */
const bits =
  (tag: number): Shape =>
  (field) =>
    field.tag === tag && field.content[0] === 0

function listOf(tag: number, item: Shape, minimum = 1): Shape {
  return (field) => {
    const items = childrenOf(field)
    const isComplete = (items.at(-1)?.end ?? 0) === field.content.length
    return field.tag === tag && isComplete && items.length >= minimum && items.every(item)
  }
}

const [BOOLEAN, BIT_STRING, NULL, OID, UTC_TIME, GENERALIZED_TIME, SET] = [1, 3, 5, 6, 0x17, 0x18, 0x31]
/** The length of the longest signature, that of SLH-DSA-256f (FIPS 205, table 2). */
const MAX_SIGNATURE_BYTES = 49_856

// The grammar of RFC 5280, section 4.1.
const ALGORITHM = struct(SEQUENCE, tagged(OID), { optional: tagged(NULL, OID, SEQUENCE) })
/**
 * The string types allowed in a name: DirectoryString, NumericString and IA5String. OpenSSL and BoringSSL disagree
 * about other types.
 */
const TEXT = tagged(0x0c, 0x12, 0x13, 0x14, 0x16, 0x1c, 0x1e)
const NAME = listOf(SEQUENCE, listOf(SET, struct(SEQUENCE, tagged(OID), TEXT)), 0)
const TIME = tagged(UTC_TIME, GENERALIZED_TIME)
const PUBLIC_KEY = struct(SEQUENCE, ALGORITHM, bits(BIT_STRING))
const BASIC_FIELDS = [tagged(INTEGER), ALGORITHM, NAME, struct(SEQUENCE, TIME, TIME), NAME, PUBLIC_KEY]
const UNIQUE_IDS = [{ optional: bits(0x81) }, { optional: bits(0x82) }]
const EXTENSION = struct(SEQUENCE, tagged(OID), { optional: tagged(BOOLEAN) }, tagged(OCTET_STRING))
const EXTENSIONS = struct(0xa3, listOf(SEQUENCE, EXTENSION))
const version = (number: number): Shape => struct(0xa0, (field) => isInteger(field, number - 1))
const VERSIONS = [
  struct(SEQUENCE, ...BASIC_FIELDS),
  struct(SEQUENCE, version(2), ...BASIC_FIELDS, ...UNIQUE_IDS),
  struct(SEQUENCE, version(3), ...BASIC_FIELDS, ...UNIQUE_IDS, { optional: EXTENSIONS }),
]
const SIGNATURE: Shape = (field) => bits(BIT_STRING)(field) && field.content.length <= 1 + MAX_SIGNATURE_BYTES
const CERTIFICATE = struct(SEQUENCE, (field) => VERSIONS.some((fits) => fits(field)), ALGORITHM, SIGNATURE)
