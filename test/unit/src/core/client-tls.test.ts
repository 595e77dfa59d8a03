import { generateKeyPairSync } from 'node:crypto'
import { rootCertificates } from 'node:tls'
import { expect, test } from 'vitest'
import { type TlsMode, toClientTls, toPublicCa } from '../../../../src/core/client-tls.ts'
import { certificatesAmong, toPem } from '../../../../src/core/pem.ts'
import { addressTemplates } from '../../../../src/core/server-address.ts'
import { AUTHORITIES } from '../../../support/samples/authorities.ts'

const { first, second } = AUTHORITIES
const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const KEY = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
const KEY_DER = privateKey.export({ type: 'pkcs8', format: 'der' })
const FIRST_DER = Buffer.from(certificatesAmong(first)[0] ?? '', 'base64')

test('a public CA contains only the certificates', () => {
  const text = `a comment\n${first.replaceAll('\n', '\r\n')}${KEY}${second}hunter2`
  expect(toPublicCa(text)).toEqual({ pem: first + second })
})

test("each of Node's root certificates counts as one", () => {
  expect(rootCertificates.filter((pem) => toPublicCa(pem).problem)).toEqual([])
})

test.each([
  ['nothing', ''],
  ['a key', KEY],
  ['a key that is labelled as a certificate', first + toPem([KEY_DER])],
  ["a key inside a certificate's block", toPem([Buffer.concat([FIRST_DER, KEY_DER])])],
])('%s is not a CA', (_, text) => {
  expect(toPublicCa(text)).toEqual({ problem: 'must hold certificates in PEM' })
})

test('a CA has at most 16 KiB', () => {
  const most = first.repeat(Math.floor(16_384 / first.length))
  expect(toPublicCa(most)).toEqual({ pem: most })
  expect(toPublicCa(most + first)).toEqual({ problem: expect.stringContaining('more than 16 KiB') })
})

test.each([
  [undefined, undefined],
  [
    { mode: 'verify-ca', ca: 'A' },
    { mode: 'verify-ca', ca: 'A' },
  ],
  [{ mode: 'verify-ca' }, { mode: 'verify-full' }],
  [
    { mode: 'prefer', ca: 'A' },
    { mode: 'verify-full', ca: 'A' },
  ],
  [{ mode: 'require', ca: 'A' }, { mode: 'require' }],
])('%j counts as %j', (given, expected) => {
  expect(toClientTls(given)).toEqual(expected)
})

// biome-ignore format: one row on each line
test.each<[string, TlsMode, string | undefined, string, string]>([
  ['postgresql://db/app', 'verify-full', '/ca', 'db/app?sslmode=verify-full&sslrootcert=/ca', 'db/app?sslmode=verify-full&sslrootcert=/ca&'],
  ['postgres://db', 'verify-ca', undefined, 'db?sslmode=verify-ca', 'db/?sslmode=verify-ca&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory&'],
  ['postgresql://db/app', 'require', '/ca', 'db/app?sslmode=require', 'db/app?sslmode=require&'],
  ['postgresql://db/app?a=1&sslmode=verify-ca', 'verify-full', '/ca', 'db/app?a=1&sslmode=verify-ca&sslrootcert=/ca', 'db/app?a=1&sslmode=verify-ca&sslrootcert=/ca&'],
  ['mysql://db/app', 'verify-full', '/ca', 'db/app?ssl=%7B%22verifyIdentity%22%3Atrue%7D', 'db/app?sslMode=VERIFY_IDENTITY&'],
  ['mysql://db/app', 'disable', '/ca', 'db/app', 'db/app?sslMode=DISABLED&allowPublicKeyRetrieval=true&'],
  ['mariadb://db/app', 'verify-ca', '/ca', 'db/app?ssl=%7B%22rejectUnauthorized%22%3Atrue%7D', 'db/app?sslMode=verify-ca&serverSslCert=/ca&'],
  ['mariadb://db/app', 'require', '/ca', 'db/app?ssl=%7B%22rejectUnauthorized%22%3Afalse%7D', 'db/app?sslMode=trust&'],
])('builds the URIs of %s with %s and the file %s', (address, mode, caFile, uri, jdbc) => {
  const templates = addressTemplates(address, { mode, caFile })
  expect(templates.uri?.split('@')[1]).toBe(uri)
  expect(templates['jdbc-uri']?.split('://')[1]).toBe(`${jdbc}password={password}&user={username}`)
})

test("another engine's URI is unchanged", () => {
  expect(addressTemplates('rediss://cache', { mode: 'verify-full' })).toEqual(
    addressTemplates('rediss://cache'),
  )
})
