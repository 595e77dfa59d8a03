/** Writes the two X.509 certificates (RFC 5280) that an installation needs. `node:crypto` makes the keys and signs. */
import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import { toTimestamp } from '../core/text.ts'

/** The validity period of a certificate, in milliseconds since the epoch. */
interface Validity {
  readonly from: number
  readonly to: number
}

export const newKey = (): KeyObject => generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey

export const pemOf = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }).toString()

/** A self-signed CA. All CA certificates for one key verify the same serving certificates. */
export const caCertificate = (key: KeyObject, validity: Validity): X509Certificate =>
  certificate({ subject: CA_NAME, key, caKey: key, validity }, [
    critical(OID.basicConstraints, sequence(TRUE, integer(0))),
    critical(OID.keyUsage, KEY_CERT_SIGN),
    extension(OID.subjectKeyIdentifier, der(TAG.octetString, keyId(key))),
  ])

export const servingCertificate = (
  key: KeyObject,
  caKey: KeyObject,
  dnsNames: readonly string[],
  validity: Validity,
): X509Certificate =>
  certificate({ subject: 'mintonce', key, caKey, validity }, [
    critical(OID.keyUsage, DIGITAL_SIGNATURE),
    extension(OID.extendedKeyUsage, sequence(OID.serverAuth)),
    extension(OID.subjectAltName, sequence(...dnsNames.map((each) => der(TAG.dnsName, Buffer.from(each))))),
    extension(OID.authorityKeyIdentifier, sequence(der(TAG.keyIdentifier, keyId(caKey)))),
  ])

interface Contents {
  readonly subject: string
  readonly key: KeyObject
  readonly caKey: KeyObject
  readonly validity: Validity
}

function certificate(
  { subject, key, caKey, validity }: Contents,
  extensions: readonly Buffer[],
): X509Certificate {
  const algorithm = sequence(OID.ecdsaWithSha256)
  // The first byte keeps the number positive and its encoding minimal.
  const serialNumber = integer(1, ...randomBytes(16))
  const signed = sequence(
    der(TAG.version, VERSION_3),
    serialNumber,
    algorithm,
    name(CA_NAME),
    sequence(time(validity.from), time(validity.to)),
    name(subject),
    publicKeyInfo(key),
    der(TAG.extensions, sequence(...extensions)),
  )
  const signature = der(TAG.bitString, Buffer.of(0), sign('sha256', signed, caKey))
  return new X509Certificate(sequence(signed, algorithm, signature))
}

const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  keyIdentifier: 0x80,
  dnsName: 0x82,
  version: 0xa0,
  extensions: 0xa3,
} as const

/** Encodes one DER value as its tag, length and contents (X.690, section 8.1). */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const contents = Buffer.concat(parts)
  const digits: number[] = []
  for (let rest = contents.length; rest > 0; rest >>= 8) digits.unshift(rest & 0xff)
  const length = contents.length < 0x80 ? [contents.length] : [0x80 | digits.length, ...digits]
  return Buffer.concat([Buffer.of(tag, ...length), contents])
}

/** Encodes a time in DER. Dates before 2050 must have a two-digit year (RFC 5280, section 4.1.2.5). */
function time(milliseconds: number): Buffer {
  const text = toTimestamp(milliseconds).replace(/[-:T]/g, '')
  return text < '2050'
    ? der(TAG.utcTime, Buffer.from(text.slice(2)))
    : der(TAG.generalizedTime, Buffer.from(text))
}

const sequence = (...parts: readonly Buffer[]) => der(TAG.sequence, ...parts)
const integer = (...bytes: readonly number[]) => der(TAG.integer, Buffer.from(bytes))
const oid = (hex: string) => der(TAG.oid, Buffer.from(hex, 'hex'))
const name = (text: string) =>
  sequence(der(TAG.set, sequence(OID.commonName, der(TAG.utf8String, Buffer.from(text)))))
const extension = (id: Buffer, value: Buffer) => sequence(id, der(TAG.octetString, value))
const critical = (id: Buffer, value: Buffer) => sequence(id, TRUE, der(TAG.octetString, value))
const publicKeyInfo = (key: KeyObject) => createPublicKey(key).export({ type: 'spki', format: 'der' })
const keyId = (key: KeyObject) => createHash('sha256').update(publicKeyInfo(key)).digest().subarray(0, 20)

export const CA_NAME = 'mintonce-ca'
const VERSION_3 = integer(2)
const TRUE = der(TAG.boolean, Buffer.of(0xff))
// The first byte of a bit string counts the unused bits of the last.
const DIGITAL_SIGNATURE = der(TAG.bitString, Buffer.of(7, 0b1000_0000))
const KEY_CERT_SIGN = der(TAG.bitString, Buffer.of(2, 0b0000_0100))

const OID = {
  commonName: oid('550403'), // 2.5.4.3
  subjectKeyIdentifier: oid('551d0e'), // 2.5.29.14
  keyUsage: oid('551d0f'), // 2.5.29.15
  subjectAltName: oid('551d11'), // 2.5.29.17
  basicConstraints: oid('551d13'), // 2.5.29.19
  authorityKeyIdentifier: oid('551d23'), // 2.5.29.35
  extendedKeyUsage: oid('551d25'), // 2.5.29.37
  serverAuth: oid('2b06010505070301'), // 1.3.6.1.5.5.7.3.1
  ecdsaWithSha256: oid('2a8648ce3d040302'), // 1.2.840.10045.4.3.2
} as const
