import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { certificatesIn } from '../../../../src/core/pem.ts'
import { sharedCertificates } from '../../../support/network/loopback.ts'

test('returns the DER of each certificate, and ignores the text around them', async () => {
  const { ca, server } = await sharedCertificates()
  expect(certificatesIn(`# first\n${ca}\n# second\r\n${server.cert.replaceAll('\n', '\r\n')}`)).toEqual(
    [ca, server.cert].map((pem) => new X509Certificate(pem).raw.toString('base64')),
  )
})

test('rejects the whole text if any block is not a certificate', async () => {
  const { cert, key } = (await sharedCertificates()).server
  const unfinished = `${cert}-----BEGIN CERTIFICATE-----\nMIIB`
  const notDer = '-----BEGIN CERTIFICATE-----\naGVsbG8=\n-----END CERTIFICATE-----\n'
  for (const text of ['', 'no PEM', key, cert + key, unfinished, cert.replace('\nM', '\n*'), notDer])
    expect(certificatesIn(text)).toBeUndefined()
})
