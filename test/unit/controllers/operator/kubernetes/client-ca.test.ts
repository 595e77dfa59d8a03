/** `spec.server.clientTLS` reaches the account Secrets, and from there the Credentials. */
import { describe, expect, test } from 'vitest'
import { readCredential } from '../../../../../src/credentials/view/view.ts'
import {
  createWorld,
  JANE,
  RESYNC_MS,
  secretWith,
  type World,
} from '../../../../support/in-memory/operator-world.ts'
import { AUTHORITIES } from '../../../../support/samples/authorities.ts'

const { first, second } = AUTHORITIES
const KEY = '-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBg==\n-----END PRIVATE KEY-----\n'
const ADMIN = { username: 'admin', password: 'admin-password' }
const VERIFY = { clientTLS: { mode: 'verify-full' } }
const OF_POOLER = { clientTLS: { mode: 'verify-full', caSecret: 'pooler' } }

/** `cas` has the key ca.crt of each Secret. */
async function worldWith(server: object, cas: Readonly<Record<string, string>>): Promise<World> {
  const world = createWorld([JANE])
  for (const [name, ca] of Object.entries(cas)) world.store(secretWith(name, { ...ADMIN, 'ca.crt': ca }))
  world.edit({ server: { ...world.set().spec.server, ...server } })
  await world.reconcile()
  return world
}

const tlsOf = (world: World) => readCredential(world.secret('jane'))?.view.spec.tls

// biome-ignore format: one row on each line
test.each([
  [{}, { admin: KEY + first }, { mode: 'verify-full', ca: first }],
  [VERIFY, {}, { mode: 'verify-full' }],
  [VERIFY, { admin: KEY + first }, { mode: 'verify-full', ca: first }],
  [{ ...VERIFY, tls: { caSecret: 'ca' } }, { admin: first, ca: second }, { mode: 'verify-full', ca: second }],
  [{ ...OF_POOLER, tls: { caSecret: 'ca' } }, { ca: first, pooler: second }, { mode: 'verify-full', ca: second }],
  [{ clientTLS: { mode: 'verify-ca' }, tls: { mode: 'disable' } }, { admin: first }, { mode: 'verify-ca', ca: first }],
  [{ clientTLS: { mode: 'require' } }, { admin: 'not PEM' }, { mode: 'require' }],
])('the Credential has the expected TLS settings for a server with %j', async (server, cas, expected) => {
  const world = await worldWith(server, cas)
  expect([world.ready().reason, tlsOf(world)]).toEqual(['Applied', expected])
  expect(JSON.stringify(world.secret('jane'))).not.toContain('PRIVATE')
  expect(await world.reconcile()).toEqual([])
})

test('a CA that changes only at its end is written again, and the password stays', async () => {
  const world = await worldWith(OF_POOLER, { pooler: first.repeat(5) })
  const verifier = world.mint('jane')
  world.store(secretWith('pooler', { 'ca.crt': first.repeat(5) + second }))
  world.clock.aheadMs = RESYNC_MS
  await world.reconcile()
  expect(tlsOf(world)?.ca).toBe(first.repeat(5) + second)
  expect(world.server.passwords.get('jane')).toMatchObject({ verifier })
})

test('with the mode unspecified, both annotations are removed', async () => {
  const world = await worldWith(VERIFY, { admin: first })
  world.edit({ server: { ...world.set().spec.server, clientTLS: { mode: 'unspecified' } } })
  await world.reconcile()
  expect(tlsOf(world)).toBeUndefined()
})

test.each([
  [OF_POOLER, {}, 'Secret "pooler" does not exist'],
  [OF_POOLER, { pooler: '' }, 'Secret "pooler" has no key ca.crt'],
  [{ clientTLS: { mode: 'verify-ca' } }, {}, 'Secret "admin" has no key ca.crt'],
  [OF_POOLER, { pooler: KEY }, 'ca.crt in Secret "pooler" must hold certificates'],
  [VERIFY, { admin: first.repeat(100) }, 'more than 16 KiB'],
])(
  '%j without a usable CA still verifies the server, and reports the problem',
  async (server, cas, message) => {
    const world = await worldWith(server, cas)
    expect(world.ready()).toMatchObject({ status: 'False', message: expect.stringContaining(message) })
    expect(tlsOf(world)).toEqual({ mode: 'verify-full' })
  },
)

test("while the CA's Secret is missing, clients keep their CA, and revocation works", async () => {
  const world = await worldWith(OF_POOLER, { pooler: first })
  world.secrets.delete('pooler')
  world.clock.aheadMs = RESYNC_MS
  world.revoke('jane')
  await world.reconcile()
  expect([world.ready().reason, world.held(), tlsOf(world)?.ca]).toEqual([
    'AdminSecretUnusable',
    { jane: 'revoked' },
    first,
  ])
})

describe('a CA that is replaced before the server reloads', () => {
  const REJECTED = { reason: 'CertificateRefused', message: 'The certificate is not trusted.' } as const
  const TUNNEL = { tunnel: { service: 'pg', port: 5432 }, clientTLS: { mode: 'unspecified' } }

  async function replaceCa(world: World, secret = 'admin'): Promise<void> {
    world.store(secretWith(secret, { ...ADMIN, 'ca.crt': second }))
    world.clock.aheadMs += RESYNC_MS
    await world.reconcile()
  }
  const casIn = (world: World, name: string): readonly unknown[] =>
    Object.entries(world.secret(name).metadata.annotations).flatMap(([key, value]) =>
      key.endsWith('tls-ca') ? [value] : [],
    )

  test.each([{}, VERIFY, TUNNEL])('waits until the operator can connect, with %j', async (server) => {
    const world = await worldWith(server, { admin: first })
    world.edit({ teams: [{ name: 'analysts', maxTTL: '8h', memberOf: ['readers'] }] })
    world.mint('jane')
    await world.reconcile()

    world.server.problem = REJECTED
    await replaceCa(world)
    expect([casIn(world, 'jane'), casIn(world, 'analysts')]).toEqual([[first], [first]])
    expect(world.ready()).toMatchObject({
      reason: 'CertificateRefused',
      message: expect.stringContaining('orders.jane and 1 more keep the previous CA'),
    })

    world.server.problem = undefined
    await world.reconcile()
    expect([casIn(world, 'jane'), casIn(world, 'analysts')]).toEqual([[second], [second]])
    expect(world.ready().reason).toBe('Applied')
    expect(world.user('jane').secretVersion).toBe(world.secret('jane').metadata.resourceVersion)
  })

  test('does not wait for a failed account or a missing database', async () => {
    const world = await worldWith(VERIFY, { admin: first })
    world.mint('jane')
    world.server.remarks.set('jane', { state: 'Failed', message: 'The role does not exist.' })
    world.server.databaseState = 'missing'
    await replaceCa(world)
    expect(tlsOf(world)?.ca).toBe(second)
  })

  test.each([
    [OF_POOLER, 'pooler'],
    [{ ...VERIFY, tls: { mode: 'require' } }, 'admin'],
  ])(
    'is published immediately if the operator does not verify with it, as with %j',
    async (server, secret) => {
      const world = await worldWith(server, { admin: first, pooler: first })
      world.server.problem = { reason: 'Unreachable', message: 'The server does not answer.' }
      await replaceCa(world, secret)
      expect(tlsOf(world)?.ca).toBe(second)
    },
  )
})
