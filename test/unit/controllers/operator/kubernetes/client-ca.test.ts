/** `spec.server.clientTLS` reaches the account Secrets, and from there the Credentials. */
import { expect, test } from 'vitest'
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
  [{}, { admin: first }, undefined],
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

test('without clientTLS, both annotations are removed', async () => {
  const world = await worldWith(VERIFY, { admin: first })
  world.edit({ server: { ...world.set().spec.server, clientTLS: undefined } })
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
