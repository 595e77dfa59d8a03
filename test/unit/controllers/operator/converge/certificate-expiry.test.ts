import { expect, test } from 'vitest'
import type { ClientTrust } from '../../../../../controllers/databases/database.ts'
import type { Endpoint } from '../../../../../controllers/databases/endpoint.ts'
import { createCertificateCheck } from '../../../../../controllers/operator/converge/certificate-expiry.ts'
import { certificatesAmong } from '../../../../../src/core/pem.ts'
import { DAY_MS, issueDated } from '../../../../support/databases/dated-certificates.ts'
import { temporaryFolder } from '../../../../support/network/loopback.ts'

type Request = Parameters<typeof issueDated>[1]
const issue = async (request: Request) => issueDated(await temporaryFolder(), request)

/** Returns the warnings after a number of days, for a server that sends the certificates in `sent`. */
function checkOf(sent: string, tls: Endpoint['tls'], clients?: ClientTrust) {
  const check = createCertificateCheck({
    engine: 'postgresql',
    host: 'db',
    port: 5432,
    username: 'admin',
    replicas: [],
    tls,
  })
  return (days = 0) =>
    check({ primary: certificatesAmong(sent), replicas: [], clients, now: Date.now() + days * DAY_MS })
}

test.each([
  [1, 0.94, 0.96],
  [90, 85.4, 85.6],
  [3650, 3619.9, 3620.1],
])(
  'a certificate for %d days has no warning on day %d, and one on day %d',
  async (lifetime, before, after) => {
    const { pem } = await issue({ days: [0, lifetime] })
    const warningsAfter = checkOf(pem, { mode: 'verify-ca', ca: pem })
    expect([warningsAfter(before).length, warningsAfter(after).length]).toEqual([0, 1])
    expect(warningsAfter(after + 0.01)).toEqual(warningsAfter(after))
  },
)

test('an intermediate CA counts, unless the bundle has its renewal', async () => {
  const root = await issue({ days: [-100, 3000], caName: 'root' })
  const middle = await issue({ days: [-100, 1], caName: 'middle', signer: root })
  const renewed = await issue({ days: [-1, 1000], caName: 'middle', signer: root, renews: middle })
  const sent = (await issue({ days: [-1, 89], signer: middle })).pem + middle.pem
  expect(checkOf(sent, { mode: 'verify-full', ca: root.pem })()).toEqual([
    expect.stringContaining('"CN=middle"'),
  ])
  expect(checkOf(sent, { mode: 'verify-full', ca: root.pem + renewed.pem })()).toEqual([])
})

test('a cross-signed root that the server sends does not count', async () => {
  const old = await issue({ days: [-3000, 1], caName: 'old' })
  const root = await issue({ days: [-100, 3000], caName: 'root' })
  const crossSigned = await issue({ days: [-100, 1], caName: 'root', signer: old, renews: root })
  const sent = (await issue({ days: [-1, 89], signer: root })).pem + crossSigned.pem
  expect(checkOf(sent, { mode: 'verify-full', ca: old.pem + root.pem })()).toEqual([])
  expect(checkOf(sent, { mode: 'verify-full' })()).toEqual([])
})

test("the clients' own copy of the CA counts", async () => {
  const old = await issue({ days: [-3000, 1], caName: 'root' })
  const renewed = await issue({ days: [-1, 3000], caName: 'root', renews: old })
  const { pem } = await issue({ days: [-1, 89], signer: renewed })
  expect(checkOf(pem, { mode: 'verify-full', ca: renewed.pem }, { ca: old.pem })()).toEqual([
    expect.stringMatching(/"CN=root" .* clients that verify/),
  ])
})

test.each([
  ['require', undefined, 0],
  ['require', {}, 1],
  ['require', { host: 'db.example.org' }, 1],
  ['require', { host: '127.0.0.1' }, 1],
  ['require', { host: 'pooler.example.org' }, 0],
  ['verify-full', {}, 1],
] as const)(
  'with the mode %s and the clients %j, the number of warnings is %d',
  async (mode, clients, count) => {
    const { pem } = await issue({ days: [-89, 1] })
    expect(checkOf(pem, { mode }, clients)()).toHaveLength(count)
  },
)

test.each([
  [{ commonName: 'db' }, { checksHost: true }, 1],
  [{ commonName: 'db', altNames: 'IP:10.0.0.1' }, { checksHost: true }, 1],
  [{ commonName: 'db.example.org' }, { checksHost: true, host: 'db.example.org' }, 1],
  [{ commonName: 'db' }, { checksHost: true, host: 'pooler' }, 0],
  [{ commonName: 'db' }, { checksHost: false }, 0],
  [{ commonName: 'db' }, undefined, 0],
  [{ commonName: 'db', altNames: 'DNS:db' }, { checksHost: true }, 0],
  [{ altNames: 'DNS:*.example.org' }, { checksHost: true, host: 'db.example.org' }, 0],
  [{}, { checksHost: true, host: '127.0.0.1' }, 0],
])(
  'a certificate with %j and the clients %j have %d warnings about a Common Name',
  async (names, clients, count) => {
    const { pem } = await issue({ days: [-1, 89], ...names })
    expect(checkOf(pem, { mode: 'verify-ca', ca: pem }, clients)()).toEqual(
      Array(count).fill(expect.stringContaining('only as its Common Name')),
    )
  },
)
