import { afterAll, expect, test } from 'vitest'
import { readCertificate } from '../../../src/platform/trust-anchor/x509.ts'
import { element } from '../../support/trust-anchor/element.ts'
import { makeCertificates } from '../../support/trust-anchor/made.ts'
import { certificateOf, derOf } from '../../support/trust-anchor/values.ts'

const made = await makeCertificates()
afterAll(made.remove)

test.each([...made.certificates])('%s: the parsed fields agree with OpenSSL', async (_name, pem) => {
  const args = ['x509', '-noout', '-dates', '-dateopt', 'iso_8601', '-purpose']
  const printed = await made.openssl(args, pem)
  const timeOf = (name: string) => Date.parse(new RegExp(`${name}=(.*)`).exec(printed)?.[1] ?? '')
  expect(await readCertificate(derOf(pem))).toEqual({
    notBeforeMs: timeOf('notBefore'),
    notAfterMs: timeOf('notAfter'),
    isAuthority: /^CRL signing CA : Yes/m.test(printed),
  })
})

const rsa = derOf(certificateOf(made, 'rsa'))
/** The certificate with bytes overwritten at an offset. */
const changed = (at: number, ...bytes: readonly number[]): Buffer => {
  const copy = Buffer.from(rsa)
  copy.set(bytes, at)
  return copy
}
/** The certificate and its signed part each have a header of four bytes. */
const toBeSigned = rsa.subarray(4, 8 + rsa.readUInt16BE(6))
const algorithm = rsa.subarray(4 + toBeSigned.length, 4 + toBeSigned.length + 15)
const signature = rsa.subarray(4 + toBeSigned.length + 15)
/** Finds these bytes, skipping `after` matches, and adds `offset`. */
const offsetOf = (hex: string, offset: number, after = 0): number => {
  const bytes = Buffer.from(hex, 'hex')
  let at = rsa.indexOf(bytes)
  for (let times = after; times > 0; times -= 1) at = rsa.indexOf(bytes, at + 1)
  if (at < 0) throw new Error(`no ${hex}`)
  return at + offset
}
const COMMON_NAME = '310c300a0603550403'
const dated = (from: string, to: string): Buffer =>
  Buffer.from(rsa.toString('latin1').replace(from, to), 'latin1')
const VALIDITY = rsa.subarray(offsetOf('301e170d', 0), offsetOf('301e170d', 32))
const EXTENSIONS = rsa.subarray(offsetOf('a3423040', 0), offsetOf('a3423040', 68))
/** Replaces a piece of the signed part. */
const replaced = (piece: Buffer, other: Buffer): Buffer => {
  const at = toBeSigned.indexOf(piece)
  return withSigned(toBeSigned.subarray(4, at), other, toBeSigned.subarray(at + piece.length))
}
const BITS = Buffer.from([0, 1])
/** Without version and extensions, which are the first and last fields of the signed part. */
const firstVersion = (...more: readonly Buffer[]): Buffer =>
  withSigned(toBeSigned.subarray(9, -EXTENSIONS.length), ...more)
const signedBy = (bytes: Uint8Array): Buffer =>
  element(0x30, toBeSigned, algorithm, element(3, Buffer.from([0]), bytes))
const END_OF_CONTENTS = Buffer.from([0, 0])

const withSigned = (...fields: readonly Uint8Array[]): Buffer =>
  element(0x30, element(0x30, ...fields), algorithm, signature)
const hex = (digits: string): Buffer => Buffer.from(digits, 'hex')
const validFrom = (tag: number, time: string): Buffer =>
  replaced(VALIDITY, element(0x30, element(tag, Buffer.from(time)), VALIDITY.subarray(17)))
const withExtensions = (count: number): Buffer =>
  replaced(EXTENSIONS, element(0xa3, element(0x30, hex('300506012a0400'.repeat(count)))))

test.each<readonly [string, Uint8Array]>([
  ['nothing', new Uint8Array()],
  ['one byte', Buffer.from([0x30])],
  ['a trailing byte', Buffer.concat([rsa, END_OF_CONTENTS.subarray(1)])],
  ['a missing byte', rsa.subarray(0, -1)],
  ['a second certificate', Buffer.concat([rsa, rsa])],
  ['one inside another', element(0x30, rsa)],
  ['a SET', changed(0, 0x31)],
  [
    'an indefinite length (BER)',
    Buffer.concat([Buffer.from([0x30, 0x80]), rsa.subarray(4), END_OF_CONTENTS]),
  ],
  ['a padded length (BER)', Buffer.concat([Buffer.from([0x30, 0x83, 0]), rsa.subarray(2)])],
  ['a length in five octets', Buffer.concat([Buffer.from([0x30, 0x85, 0, 0, 0]), rsa.subarray(2)])],
  ['a length over the end', changed(2, 0x7f)],
  ['an extra field', element(0x30, toBeSigned, algorithm, signature, Buffer.from([5, 0]))],
  ['no signature', element(0x30, toBeSigned, algorithm)],
  ['a signature that is too long', signedBy(Buffer.alloc(49_857))],
  ['a signature that is not a BIT STRING', element(0x30, toBeSigned, algorithm, Buffer.from([4, 1, 0]))],
  [
    'two different algorithms',
    element(0x30, toBeSigned, element(0x30, Buffer.from([6, 3, 0x2b, 0x65, 0x70])), signature),
  ],
  ['an extra field in the signed part', withSigned(toBeSigned.subarray(4), Buffer.from([5, 0]))],
  ['bytes left over in the signed part', withSigned(toBeSigned.subarray(4), Buffer.from([0x30]))],
  ['a month 13', dated('200101000000Z', '201301000000Z')],
  ['a 31st of November', dated('200101000000Z', '201131000000Z')],
  ['a 29th of February in a common year', dated('490101000000Z', '490229000000Z')],
  ['an hour 24', dated('200101000000Z', '200101240000Z')],
  ['a malformed time', dated('200101000000Z', '2001010000+0Z')],
  ['an explicit version 1', changed(offsetOf('a003020102', 4), 0)],
  ['extensions in the second version', changed(offsetOf('a003020102', 4), 1)],
  ['a serial number that is not an INTEGER', changed(offsetOf('a003020102', 5), 4)],
  ...['issuer', 'subject'].flatMap((whose, at): readonly (readonly [string, Uint8Array])[] => [
    [`the ${whose} with a SEQUENCE for a SET`, changed(offsetOf(COMMON_NAME, 0, at), 0x30)],
    [`the ${whose} with what only looks like a SET`, changed(offsetOf(COMMON_NAME, 0, at), 0x11)],
    [`the ${whose} in a VisibleString`, changed(offsetOf(COMMON_NAME, 9, at), 0x1a)],
    [`the ${whose} that is not text`, changed(offsetOf(COMMON_NAME, 9, at), 8)],
    [`an attribute of the ${whose} without a type`, changed(offsetOf(COMMON_NAME, 4, at), 0x0c)],
    [`an empty attribute of the ${whose}`, changed(offsetOf(COMMON_NAME, 0, at), 0x31, 0, 0x31, 10, 0x31, 8)],
  ]),
  ['three times', replaced(VALIDITY, element(0x30, VALIDITY.subarray(2), VALIDITY.subarray(2, 17)))],
  ['one time', replaced(VALIDITY, element(0x30, VALIDITY.subarray(2, 17)))],
  ['no extensions where they are said to be', replaced(EXTENSIONS, element(0xa3))],
  ['an empty list of extensions', replaced(EXTENSIONS, element(0xa3, element(0x30)))],
  [
    'a unique identifier with bits left over',
    replaced(EXTENSIONS, Buffer.concat([element(0x81, Buffer.from([3, 1])), EXTENSIONS])),
  ],
  ['extensions twice', replaced(EXTENSIONS, Buffer.concat([EXTENSIONS, EXTENSIONS]))],
  ['unique identifiers in the first version', firstVersion(element(0x81, BITS))],
  [
    'two lists of extensions',
    replaced(EXTENSIONS, element(0xa3, EXTENSIONS.subarray(2), EXTENSIONS.subarray(2))),
  ],
  ['an identifier after the extensions', replaced(EXTENSIONS, Buffer.concat([EXTENSIONS, element(0x81)]))],
  [
    'identifiers in another order',
    replaced(EXTENSIONS, Buffer.concat([element(0x82), element(0x81), EXTENSIONS])),
  ],
  ['a key that is not a BIT STRING', changed(offsetOf('0382010f00', 0), 4)],
  ['a key that does not end with an octet', changed(offsetOf('0382010f00', 4), 1)],
  ['a key with parameters of another kind', changed(offsetOf('2a864886f70d0101010500', 9), 0x0c)],
  ['an extension in a string of strings', changed(offsetOf('0101ff04', 3), 0x24)],
  ['an extension without an OCTET STRING', changed(offsetOf('0101ff04', 3), 3)],
  ['unique identifiers in place of the extensions', changed(offsetOf('a3423040', 0), 0xa1)],
  ['a fourth version', changed(offsetOf('a003020102', 4), 3)],
  ['nothing but elements in elements', Buffer.alloc(4000).fill(Buffer.from([0x30, 0x80]))],
  ['a serial number with an octet too many', changed(offsetOf('a003020102', 7), 0, 1)],
  ['a name that is not UTF-8', changed(offsetOf(COMMON_NAME, 11), 0xff)],
  [
    'a padded length in the signed part',
    replaced(VALIDITY, Buffer.concat([hex('3081'), VALIDITY.subarray(1)])),
  ],
  ['a time without seconds', validFrom(0x17, '2001010000Z')],
  ['1001 extensions', withExtensions(1001)],
])('rejects %s', async (_, der) => {
  expect(await readCertificate(der)).toBeUndefined()
})

test.each<readonly [string, Uint8Array]>([
  ['of the first version', firstVersion()],
  // SLH-DSA-SHA2-256f: FIPS 205, table 2.
  ['with the longest signature', signedBy(Buffer.alloc(49_856))],
  ['without extensions', replaced(EXTENSIONS, Buffer.alloc(0))],
  [
    'with unique identifiers',
    replaced(EXTENSIONS, Buffer.concat([element(0x81, BITS), element(0x82, BITS), EXTENSIONS])),
  ],
  ['of the second version', withSigned(hex('a003020101'), toBeSigned.subarray(9, -EXTENSIONS.length))],
  ['that spells out CA:FALSE', changed(offsetOf('30030101ff', 4), 0)],
  ["that is valid from Go's zero time", validFrom(0x18, '00010101000000Z')],
  ['that is valid from 1999', validFrom(0x17, '991231000000Z')],
  ['with 1000 extensions', withExtensions(1000)],
])('accepts a certificate %s', async (_, der) => {
  expect(await readCertificate(der)).toBeDefined()
})

test('OpenSSL treats a leaf certificate as described in docs/platform/publishing-ca-certificates.md', async () => {
  const verify = (anchor: string, server: string) =>
    made.openssl(['verify', '-purpose', 'sslserver', '-CAfile', `${anchor}.crt`, `${server}.crt`])
  expect(await verify('self-signed leaf', 'self-signed leaf')).toContain('OK')
  expect(await verify('ec', 'leaf')).toContain('OK')
  await expect(verify('leaf', 'leaf')).rejects.toThrow('unable to get local issuer certificate')
})
