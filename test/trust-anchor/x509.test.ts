import { X509Certificate } from 'node:crypto'
import { afterAll, describe, expect, test } from 'vitest'
import { readCertificate as read } from '../../src/trust-anchor/x509.ts'
import { makeCertificates } from './made.ts'
import { certificateOf, derOf } from './values.ts'

const made = await makeCertificates()
afterAll(made.remove)

describe('of a certificate', () => {
  test.each([...made.certificates])('%s, the facts are those that OpenSSL tells', async (_name, pem) => {
    const args = ['x509', '-noout', '-dates', '-dateopt', 'iso_8601', '-purpose']
    const told = await made.openssl(args, pem)
    const timeOf = (name: string) => Date.parse(new RegExp(`${name}=(.*)`).exec(told)?.[1] ?? '')
    expect(await read(derOf(pem))).toEqual({
      notBeforeMs: timeOf('notBefore'),
      notAfterMs: timeOf('notAfter'),
      isAuthority: /^CRL signing CA : Yes/m.test(told),
    })
  })
})

const rsa = derOf(certificateOf(made, 'rsa'))
const dated = (time: string): Buffer =>
  Buffer.from(rsa.toString('latin1').replace('200101000000Z', time), 'latin1')

test.each<readonly [string, Uint8Array]>([
  ['a trailing byte', Buffer.concat([rsa, Buffer.from([0])])],
  ['a second certificate', Buffer.concat([rsa, rsa])],
  [
    'an indefinite length (BER)',
    Buffer.concat([Buffer.from([0x30, 0x80]), rsa.subarray(4), Buffer.alloc(2)]),
  ],
  ['a padded length (BER)', Buffer.concat([Buffer.from([0x30, 0x83, 0]), rsa.subarray(2)])],
  ['month 13', dated('201301000000Z')],
  ['31 November', dated('201131000000Z')],
])('refuses %s, which X509Certificate alone accepts', async (_name, der) => {
  expect(new X509Certificate(der).subject).toBe('CN=rsa')
  expect(await read(der)).toBeUndefined()
})
