import { X509Certificate } from 'node:crypto'
import { rootCertificates } from 'node:tls'
import { afterAll, describe, expect, test } from 'vitest'
import { type Published, publishable } from '../../../src/platform/trust-anchor/certificates.ts'
import { makeCertificates } from '../../support/trust-anchor/made.ts'
import { certificateOf, derOf, expectJudged, valuesOf } from '../../support/trust-anchor/values.ts'

const made = await makeCertificates()
afterAll(made.remove)
const { openssl } = made
const [rsa, ec] = [certificateOf(made, 'rsa'), certificateOf(made, 'ec')]

const judged = (value: string | Uint8Array): Promise<Published> =>
  publishable(typeof value === 'string' ? Buffer.from(value) : value)
const refusing = (why: RegExp) => ({ ok: false, failure: { is: 'invalid', why: expect.stringMatching(why) } })
const PRIVATE_KEY = { ok: false, failure: { is: 'private-key' } }

async function pemOf(value: string): Promise<string> {
  const published = await judged(value)
  return published.ok ? published.value.pem : `refused: ${JSON.stringify(published.failure)}`
}

/** What OpenSSL finds in a file: a line for each certificate, key or whatever else, and their number. */
async function found(pem: string): Promise<string> {
  await made.write('found.pem', pem)
  return openssl(['storeutl', '-noout', 'found.pem'])
}

describe('real-world inputs', () => {
  test('drops the text that tools write around certificates, and keeps every certificate', async () => {
    const text = await openssl(['x509', '-text', '-nameopt', 'RFC2253'], rsa)
    expect(text).toContain('Signature Algorithm')
    await made.write('rsa.pem', rsa)
    await made.write('ec.pem', ec)
    const bag = ['pkcs12', '-export', '-nokeys', '-in', 'rsa.pem', '-certfile', 'ec.pem', '-caname', 'old']
    await openssl([...bag, '-passout', 'pass:', '-out', 'bag.p12'])
    const attributes = await openssl(['pkcs12', '-in', 'bag.p12', '-nokeys', '-passin', 'pass:'])
    expect(attributes).toContain('Bag Attributes')
    const comment = '# CA with ----BEGIN CERTIFICATE----?\n#-----BEGIN CERTIFICATE-----\n'
    const both = await pemOf(comment + text + attributes)
    expect(both.match(/BEGIN/g)).toHaveLength(3)
    expect(await pemOf(text + comment + ec)).toBe(rsa + ec)
    expect(await found(both)).toMatch(/Certificate\n1: Certificate\n2: Certificate\nTotal found: 3\n$/)
  })

  test('rejects OpenSSL trusted certificates, and prints the command that converts them', async () => {
    const trusted = await openssl(['x509', '-trustout', '-addtrust', 'serverAuth'], rsa)
    expect(trusted).toContain('BEGIN TRUSTED CERTIFICATE')
    expect(await judged(trusted)).toEqual(
      refusing(/OpenSSL's own form: write it with `openssl x509 -in FILE`/),
    )
    expect(await judged(ec + trusted)).toEqual(refusing(/block 2/))
    await made.write('FILE', trusted)
    expect(await pemOf(await openssl(['x509', '-in', 'FILE']))).toBe(rsa)
    // Under the plain label it has bytes behind the certificate.
    expect(await judged(trusted.replaceAll('TRUSTED ', ''))).toEqual(refusing(/not exactly one certificate/))
  })

  test('rejects EC PARAMETERS, and reports a private key if one follows', async () => {
    const parameters = await openssl(['ecparam', '-name', 'prime256v1'])
    expect(parameters).toContain('BEGIN EC PARAMETERS')
    expect(await judged(parameters + ec)).toEqual(refusing(/block 1 is EC PARAMETERS/))
    const both = await openssl(['ecparam', '-name', 'prime256v1', '-genkey'])
    expect(both).toMatch(/BEGIN EC PARAMETERS.*BEGIN EC PRIVATE KEY/s)
    expect(await judged(both + ec)).toEqual(PRIVATE_KEY)
  })

  test('publishes 140 certificates with comments, but rejects 2 MB and states the limit', async () => {
    const commented = `# ${'An authority that signs for everybody. '.repeat(20)}\n${rsa}`
    const bundle = commented.repeat(140)
    expect(bundle.length).toBeGreaterThan(200_000)
    const pem = await pemOf(bundle)
    expect(pem).toBe(rsa.repeat(140))
    expect(await found(pem)).toContain('Total found: 140\n')
    expect(await judged(bundle.repeat(8))).toEqual(refusing(/longer than the 1 MiB that a Secret holds/))
  })
})

test("publishes all of Node's root certificates as one bundle", async () => {
  const roots = rootCertificates.map((pem) => new X509Certificate(pem).toString())
  expect(roots.length).toBeGreaterThan(100)
  expect(await pemOf(roots.join(''))).toBe(roots.join(''))
})

describe('other formats are rejected with advice', () => {
  /** Writes FILE, and returns the advice for it and the output of the advised command. */
  async function advised(write: readonly string[]): Promise<{ readonly why: string; readonly pem: string }> {
    await made.write('rsa.pem', rsa)
    await openssl([...write, '-out', 'FILE'])
    const published = await judged(await made.read('FILE'))
    const why = !published.ok && published.failure.is === 'invalid' ? published.failure.why : ''
    const [, command = ''] = /`openssl (.*)`/.exec(why) ?? []
    const passing = command.startsWith('pkcs12') ? ['-passin', 'pass:secret'] : []
    return { why, pem: await pemOf(await openssl([...command.split(' '), ...passing])) }
  }
  const pkcs12 = ['pkcs12', '-export', '-in', 'rsa.pem', '-inkey', 'rsa.key', '-passout', 'pass:secret']
  const pkcs7 = ['crl2pkcs7', '-nocrl', '-certfile', 'rsa.pem']
  const plain = ['x509', '-in', 'rsa.pem']

  test.each<readonly [string, readonly string[], RegExp]>([
    ['PKCS #12, with its key', pkcs12, /it is PKCS #12/],
    ['PKCS #12 of certificates', [...pkcs12.slice(0, 4), '-nokeys', ...pkcs12.slice(6)], /it is PKCS #12/],
    ['PKCS #7 in PEM', pkcs7, /block 1 is PKCS #7/],
    ['PKCS #7', [...pkcs7, '-outform', 'der'], /it is PKCS #7/],
    ['DER', [...plain, '-outform', 'der'], /it is binary \(DER\)/],
    ["OpenSSL's own form", [...plain, '-trustout', '-addtrust', 'serverAuth'], /OpenSSL's own form/],
  ])('%s', async (_name, write, expected) => {
    const { why, pem } = await advised(write)
    expect(why).toMatch(expected)
    expect(pem).toBe(rsa)
  })

  test.each<readonly [string, readonly string[], RegExp]>([
    [
      'a request',
      ['req', '-new', '-config', 'openssl.cnf', '-key', 'ec.key', '-subj', '/CN=x'],
      /is a request, not a certificate/,
    ],
    ['a public key', ['pkey', '-in', 'ec.key', '-pubout'], /is a public key, not a certificate/],
    ['a public key of PKCS #1', ['rsa', '-in', 'rsa.key', '-RSAPublicKey_out'], /is a public key/],
    [
      'a revocation list',
      ['ca', '-gencrl', '-config', 'openssl.cnf', '-cert', 'rsa.crt', '-keyfile', 'rsa.key', '-crldays', '9'],
      /is a revocation list/,
    ],
  ])('%s cannot be converted', async (_name, write, expected) => {
    await openssl([...write, '-out', 'FILE'])
    expect(await judged(await made.read('FILE'))).toEqual(refusing(expected))
    expect(await judged(rsa + (await made.read('FILE')))).toEqual(refusing(/^block 2 /))
  })

  test('a Java keystore', async () => {
    // Magic, version 2, one entry: the format has no other writer than keytool.
    const keystore = Buffer.from('feedfeed0000000200000001', 'hex')
    expect(await judged(keystore)).toEqual(refusing(/keytool -exportcert -rfc/))
  })
})

describe('a value', () => {
  const fill = (bytes: number): string => `${'x'.repeat(bytes - rsa.length - 1)}\n${rsa}`

  test('may have exactly 1 MiB', async () => {
    expect(await pemOf(fill(2 ** 20))).toBe(rsa)
    expect(await judged(fill(2 ** 20 + 1))).toEqual(refusing(/1 MiB/))
  })

  test('is rejected if wrapping its lines would exceed 1 MiB', async () => {
    const line = rsa.replace(/([^-])\n(?!-)/g, '$1')
    const times = Math.floor(2 ** 20 / line.length)
    expect(rsa.length * times).toBeGreaterThan(2 ** 20)
    expect(await judged(line.repeat(times))).toEqual(refusing(/1 MiB/))
  })
})

test('rejects a certificate that embeds the PEM of another, which OpenSSL would read instead', async () => {
  const inner = Buffer.from(`\n${ec}`).toString('hex')
  const sections = '[req]\ndistinguished_name = n\nprompt = no\nx509_extensions = x\n[n]\nCN = outer\n[x]\n'
  await made.write('outer.cnf', `${sections}1.2.3.4 = DER:${inner}\n`)
  const outer = await openssl(['req', '-x509', '-config', 'outer.cnf', '-key', 'ec.key', '-days', '1'])
  expect(new X509Certificate(derOf(outer)).subject).toBe('CN=ec')
  expect(await judged(outer)).toEqual(refusing(/not exactly one certificate/))
})

describe('test vectors', () => {
  test.each(valuesOf(made).map((value) => [value.name, value] as const))('%s', async (_name, value) => {
    expectJudged(made, value, await publishable(value.value))
  })
})
