/**
 * Detects private keys in the data of a Secret, so that publishing a CA never exposes one to tenants. The checks are
 * heuristics that prefer a false alarm to a missed key.
 */
import { fromBase64 } from '../../core/text.ts'
import { type DerElement, fieldsAt, INTEGER, isInteger, OCTET_STRING, SEQUENCE } from './der.ts'
import { byteText } from './pem.ts'

/**
 * Matches the BEGIN line of a private key, once `hasKeyMarker` has normalized it. Allows for the remains of an escaped
 * space (`%20`, `&nbsp;`) between the last two words.
 */
const MARKER = /---BEGIN[A-Z0-9]*?PRIVATE[ABCNPSUX0-9]{0,9}KEY/i

/** Finds the BEGIN line of a private key, even if an editor or an encoding has mangled it. */
export const hasKeyMarker = (bytes: Uint8Array): boolean =>
  MARKER.test(
    new TextDecoder()
      .decode(bytes)
      .normalize('NFKC')
      .replace(/[\u2013-\u2015]/g, '--')
      .replace(/[\p{Pd}\u2212]/gu, '-')
      .replace(/[^A-Za-z0-9-]+/g, ''),
  )

/** The most layers of base64 to decode. More deeply nested base64 has no legitimate use, and is treated as a key. */
const MAX_DEPTH = 10

/** Finds a key marker or an unencrypted DER key at any offset, including inside base64. */
export function containsKey(bytes: Uint8Array, depth = 0): boolean {
  if (depth > MAX_DEPTH || hasKeyMarker(bytes)) return true
  if (bytes.some((byte, at) => byte === SEQUENCE && isKey(fieldsAt(bytes, at)))) return true
  const runs =
    byteText(bytes)
      .replace(/\s+/g, '')
      .match(/[A-Za-z0-9+/]{24,}/g) ?? []
  // The bytes before the real base64 may look like base64 too, so try each alignment.
  return runs.some((run) => [0, 1, 2, 3].some((skip) => containsKey(decoded(run.slice(skip)), depth + 1)))
}

const decoded = (run: string): Uint8Array =>
  fromBase64(run.length % 4 === 1 ? run.slice(0, -1) : run) ?? new Uint8Array()

/** The length of the shortest private key, in bytes. secp112r1 has the shortest key of any named curve. */
const SHORTEST_KEY = 14

/**
 * Whether the first fields of a SEQUENCE are those of a PKCS #8, RSA, DSA or SEC 1 private key. Keys start with version
 * 0 or 1. So do some parts of a certificate, but their next fields differ.
 */
function isKey([version, second, third]: readonly DerElement[]): boolean {
  if (!isInteger(version, 0) && !isInteger(version, 1)) return false
  const isLong = (second?.content.length ?? 0) >= SHORTEST_KEY
  const isPkcs8 = second?.tag === SEQUENCE && third?.tag === OCTET_STRING
  const isRsaOrDsa = second?.tag === INTEGER && third?.tag === INTEGER && isLong
  const isSec1 = second?.tag === OCTET_STRING && isLong
  return isPkcs8 || isRsaOrDsa || isSec1
}

/** Whether the value, or its base64, is an encrypted key or a keystore, which usually contains a key. */
export const isLockedKey = (value: Uint8Array): boolean =>
  [value, fromBase64(byteText(value)) ?? value].some((bytes) => {
    const [first, second] = fieldsAt(bytes, 0)
    const isJavaKeystore = /^(\xfe\xed\xfe\xed|\xce{4})/.test(byteText(bytes.subarray(0, 4)))
    const isPkcs12 = isInteger(first, 3)
    const isEncryptedPkcs8 = first?.tag === SEQUENCE && second?.tag === OCTET_STRING
    return isJavaKeystore || isPkcs12 || isEncryptedPkcs8
  })
