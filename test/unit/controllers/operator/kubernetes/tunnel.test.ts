/** `spec.server.tunnel` reaches the Secrets of accounts and teams, and from there the Credentials. */
import { expect, test } from 'vitest'
import { readCredential } from '../../../../../src/credentials/view/view.ts'
import { createWorld, JANE, secretWith, type World } from '../../../../support/in-memory/operator-world.ts'
import { checkObjects } from '../../../../support/processes/check.ts'
import { AUTHORITIES } from '../../../../support/samples/authorities.ts'

const { first: SERVER_CA, second: POOLER_CA } = AUTHORITIES
const KEY = '-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBg==\n-----END PRIVATE KEY-----\n'
const RELAY = { service: 'relay', port: 6000 }
const SERVER = {
  engine: 'postgresql',
  adminSecret: 'admin',
  host: 'db.example.org',
  database: 'app',
  tunnel: RELAY,
} as const
const POOLER = { clientHost: 'pooler:6432', clientTLS: { mode: 'verify-ca', caSecret: 'pooler' } }
const ADDRESS = 'postgresql://db.example.org:5432/app'
const VERIFIED = { mode: 'verify-full', ca: SERVER_CA }

async function worldWith(server: object, ca = KEY + SERVER_CA): Promise<World> {
  const world = createWorld([JANE])
  world.store(secretWith('admin', { username: 'admin', password: 'admin-password', 'ca.crt': ca }))
  world.store(secretWith('pooler', { 'ca.crt': POOLER_CA }))
  world.edit({ server: { ...SERVER, ...server } })
  await world.reconcile()
  return world
}

const tunnelOf = (world: World, name = 'jane') => readCredential(world.secret(name))?.view.spec.tunnel

test.each([
  [{ tunnel: undefined }, undefined],
  [{}, { ...RELAY, tls: VERIFIED }],
  [{ tls: { mode: 'require' } }, { ...RELAY, tls: { mode: 'require' } }],
  [{ tls: { mode: 'require' }, clientTLS: { mode: 'verify-full' } }, RELAY],
  [POOLER, { ...RELAY, address: ADDRESS, tls: VERIFIED }],
  [
    { ...POOLER, tls: { mode: 'disable' } },
    { ...RELAY, address: ADDRESS, tls: { mode: 'disable' } },
  ],
])('publishes the expected tunnel for a server with %j', async (server, expected) => {
  const world = await worldWith(server)
  expect([world.ready().reason, tunnelOf(world)]).toEqual(['Applied', expected])
  expect(JSON.stringify(world.secret('jane'))).not.toContain('PRIVATE')
  expect(await world.reconcile()).toEqual([])
})

test('a team has the same tunnel as an account', async () => {
  const world = await worldWith(POOLER)
  world.edit({ teams: [{ name: 'analysts', maxTTL: '8h' }] })
  await world.reconcile()
  expect(tunnelOf(world, 'analysts')).toEqual({ ...RELAY, address: ADDRESS, tls: VERIFIED })
})

test('check and doctor recognize the annotations', async () => {
  const { stdout } = await checkObjects([(await worldWith(POOLER)).secret('jane')])
  expect(stdout).toContain('ok: credential orders.jane')
  expect(stdout).not.toContain('tunnel')
})

test('removing the field removes all its annotations', async () => {
  const world = await worldWith(POOLER)
  world.edit({ server: { ...world.set().spec.server, tunnel: undefined } })
  await world.reconcile()
  expect(Object.keys(world.secret('jane').metadata.annotations).join()).not.toContain('tunnel')
})

test('a CA that is too large is reported, and clients still verify the server', async () => {
  const world = await worldWith({ clientTLS: { mode: 'unspecified' } }, SERVER_CA.repeat(100))
  expect(tunnelOf(world)?.tls).toEqual({ mode: 'verify-full' })
  expect(world.ready().message).toContain(
    'for spec.server.tunnel, ca.crt in Secret "admin" has more than 16 KiB',
  )
})
