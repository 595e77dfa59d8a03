import { afterAll, expect, test } from 'vitest'
import { SECRETS } from '../../support/in-memory/sync-place.ts'
import { makeCertificates } from '../../support/trust-anchor/made.ts'
import {
  CA,
  createTenant,
  ENTRY,
  MARKS,
  PRIVATE_KEY,
  TARGET,
  warning,
} from '../../support/trust-anchor/tenant.ts'

const made = await makeCertificates()
afterAll(made.remove)

const ITSELF = [{ ...ENTRY, sourceSecretName: TARGET }]

/** A tenant whose declared source already has the target's name. */
async function inPlace(secret: object) {
  const acme = await createTenant()
  await acme.secret({ name: TARGET, metadata: { labels: MARKS.labels }, ...secret })
  await acme.projection({ projections: ITSELF })
  return acme
}

async function openssl(command: string): Promise<string> {
  await made.openssl([...command.split(' '), '-out', 'out'])
  return (await made.read('out')).toString('latin1')
}
const PKCS12 = 'pkcs12 -export -in rsa.crt -inkey rsa.key -passout pass:secret'
const PKCS8 = 'pkcs8 -topk8 -in ec.key -outform der -passout pass:secret'

test.each([
  ['a private key', `x${PRIVATE_KEY}`],
  ['PKCS #12', await openssl(PKCS12)],
  ['older PKCS #12', await openssl(`${PKCS12} -certpbe PBE-SHA1-3DES -keypbe PBE-SHA1-3DES -macalg sha1`)],
  ['PKCS #12 in base64', btoa(await openssl(PKCS12))],
  ['an encrypted key', await openssl(`${PKCS8} -v2 aes-256-cbc`)],
  ['a key encrypted with 3DES', await openssl(`${PKCS8} -v1 PBE-SHA1-3DES`)],
  // Magic number, version and number of entries.
  ['a Java keystore', '\xfe\xed\xfe\xed\0\0\0\x02\0\0\0\x01'],
  ['a JCEKS keystore', '\xce\xce\xce\xce\0\0\0\x02\0\0\0\x01'],
])('an in-place source that also holds %s is rejected', async (_, other) => {
  const acme = await inPlace({ data: { 'ca.crt': CA.first, other } })
  await acme.expectUntouched('CanonicalNameOccupied')
  expect(acme.events).toMatchObject([warning('CACertCanonicalNameOccupied', TARGET)])
})

test.each([
  ['a certificate', await openssl('x509 -in rsa.crt -outform der')],
  ['a public key', await openssl('pkey -in ec.key -pubout -outform der')],
  ['a request', await openssl('req -new -key ec.key -subj /CN=x -config openssl.cnf -outform der')],
  ['PKCS #7', await openssl('crl2pkcs7 -nocrl -certfile rsa.crt -outform der')],
  ['text', '0\x02abc'],
  ['an empty value', ''],
])('an in-place source that also holds %s counts as published, with a warning', async (_, other) => {
  const acme = await inPlace({ data: { 'ca.crt': CA.first, other } })
  await acme.expectUntouched('Projected')
  expect(acme.events).toMatchObject([warning('CACertCanonicalNameContract', TARGET)])
})

test('a valid in-place source gets no warning, and a missing one is awaited', async () => {
  const acme = await inPlace({ data: { 'ca.crt': CA.first } })
  await acme.expectUntouched('Projected')
  await acme.admin.remove(`${SECRETS}/${TARGET}`)
  await acme.expectUntouched('SourceNotFound')
  expect(acme.events).toEqual([])
})

test('the Event and the status list every deviation', async () => {
  const acme = await inPlace({
    type: 'kubernetes.io/tls',
    data: { 'tls.crt': CA.leaf, 'tls.key': '' },
    metadata: {},
  })
  await acme.expectUntouched('Projected')
  const deviations = /not Opaque; .* not a valid certificate bundle; .* 2 other keys; .* lacks the label/
  expect(acme.events[0]?.note).toMatch(deviations)
  expect((await acme.ready()).message).toMatch(deviations)
})

test('a copy that becomes its own source reports that nobody renews it', async () => {
  const acme = await createTenant()
  await acme.publish()
  await acme.setEntries(ITSELF)
  await acme.expectUntouched('Projected')
  expect((await acme.ready()).message).toContain('nobody renews it')
})
