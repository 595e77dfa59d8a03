/** Whether clients inherit the operator's TLS mode. `test/engines/account-sets/client-tls.ts` has the ownership markers. */
import { describe, expect, test } from 'vitest'
import { TLS_MODE } from '../../../../../src/credentials/secret/tls.ts'
import { readCredential } from '../../../../../src/credentials/view/view.ts'
import { createWorld, JANE, secretWith, type World } from '../../../../support/in-memory/operator-world.ts'
import { AUTHORITIES } from '../../../../support/samples/authorities.ts'

const CA = AUTHORITIES.first
const VERIFIED = { mode: 'verify-full', ca: CA }
const UNSPECIFIED = { clientTLS: { mode: 'unspecified' } }
const DOWN = { reason: 'Unreachable', message: 'no route' } as const

const tlsOf = (world: World, account = 'jane') => readCredential(world.secret(account))?.view.spec.tls
const editServer = (world: World, fields: object) =>
  world.edit({ server: { ...world.set().spec.server, ...fields } })

function createWithCa(server: object = {}): World {
  const world = createWorld([JANE])
  world.store(secretWith('admin', { username: 'admin', password: 'admin-password', 'ca.crt': CA }))
  editServer(world, server)
  return world
}

/** An AccountSet whose account has an applied password. */
async function serving(server: object = {}): Promise<World> {
  const world = createWithCa(server)
  await world.reconcile()
  world.mint('jane')
  await world.reconcile()
  return world
}

/** An AccountSet as 0.11.0 has left it: without `clientTLS`, and with neither a mode nor a record of one. */
async function servingInPlaintext(): Promise<World> {
  const world = await serving(UNSPECIFIED)
  editServer(world, { clientTLS: undefined })
  world.server.inheritsTls = false
  return world
}

function loseSecretsAndStatus(world: World): void {
  world.remove(world.secret('jane'))
  Object.assign(world.set(), { status: undefined })
}

// biome-ignore format: one row on each line
test.each([
  [{}, VERIFIED, 'verify-full'],
  [{ tls: { mode: 'verify-ca' } }, { mode: 'verify-ca', ca: CA }, 'verify-ca'],
  [{ tls: { mode: 'require' } }, { mode: 'require' }, 'require'],
  [{ host: '127.0.0.1' }, VERIFIED, 'verify-full'],
  [{ clientHost: 'pooler' }, VERIFIED, 'verify-full'],
  [{ clientHost: 'localhost.example.org' }, VERIFIED, 'verify-full'],
  [{ clientHost: '127.0.0.1:5432' }, undefined, undefined],
  [{ clientHost: 'localhost' }, undefined, undefined],
  [{ clientHost: '[::1]:5432' }, undefined, undefined],
  [{ tls: { mode: 'disable' } }, undefined, undefined],
  [UNSPECIFIED, undefined, undefined],
  [{ clientTLS: { mode: 'require' } }, { mode: 'require' }, undefined],
])('the clients of a new AccountSet with %j get %j', async (server, tls, inherited) => {
  const world = await serving(server)
  expect(tlsOf(world)).toEqual(tls)
  expect(world.secret('jane').metadata.annotations[TLS_MODE]).toBe(tls?.mode)
  const { inheritedClientTLS, needsClientTLS } = world.set().status ?? {}
  expect([world.ready().reason, inheritedClientTLS, needsClientTLS]).toEqual(['Applied', inherited, undefined])
  expect(await world.reconcile()).toEqual([])
})

test('the status says that an inherited mode has not been verified at clientHost', async () => {
  const NOTICE = 'has not verified their address pooler:6432'
  const world = await serving({ clientHost: 'pooler:6432' })
  expect(world.ready().message).toContain(NOTICE)
  editServer(world, { clientTLS: { mode: 'verify-full' } })
  await world.reconcile()
  expect(world.ready().message).not.toContain(NOTICE)
})

test('clients keep TLS when a redundant clientTLS is removed, although no marker records it', async () => {
  const world = await serving({ clientTLS: { mode: 'verify-full' } })
  world.server.inheritsTls = false
  editServer(world, { clientTLS: undefined })
  await world.reconcile()
  expect([tlsOf(world), world.set().status?.inheritedClientTLS]).toEqual([VERIFIED, 'verify-full'])
})

test('a password that is minted before the server first answers comes with TLS, and keeps it', async () => {
  const world = createWithCa()
  world.server.problem = DOWN
  await world.reconcile()
  world.mint('jane')
  await world.reconcile()
  expect([world.ready().reason, tlsOf(world)]).toEqual(['Unreachable', VERIFIED])
  expect(world.set().status).not.toHaveProperty('inheritedClientTLS')
  world.server.problem = undefined
  await world.reconcile()
  expect([world.ready().reason, tlsOf(world)]).toEqual(['Applied', VERIFIED])
})

test('Secrets that are lost while the server is down return with the inherited mode', async () => {
  const world = await serving()
  world.edit({ accounts: [{ ...JANE, adopt: true }, { name: 'mia' }] })
  await world.reconcile()
  Object.assign(world.server, { inheritsTls: true, problem: DOWN })
  world.remove(world.secret('jane'))
  for (const _ of ['recreates the Secret', 'finds its row pending']) {
    await world.reconcile()
    expect(tlsOf(world)).toEqual(VERIFIED)
  }
})

test('the markers restore a mode that was removed from the Secret', async () => {
  const world = await serving()
  world.server.inheritsTls = true
  const secret = world.secret('jane')
  const { [TLS_MODE]: _mode, ...annotations } = secret.metadata.annotations
  world.store({ ...secret, metadata: { ...secret.metadata, annotations } })
  await world.reconcile()
  expect(world.secret('jane').metadata.annotations[TLS_MODE]).toBe('verify-full')
})

test('an override that is reverted while the server is down ends when the server returns', async () => {
  const world = await serving()
  editServer(world, UNSPECIFIED)
  await world.reconcile()
  editServer(world, { clientTLS: undefined })
  Object.assign(world.server, { inheritsTls: true, problem: DOWN })
  await world.reconcile()
  expect([tlsOf(world), world.set().status?.needsClientTLS]).toEqual([undefined, undefined])
  world.server.problem = undefined
  await world.reconcile()
  expect(tlsOf(world)).toEqual(VERIFIED)
})

describe('an AccountSet whose users have passwords without TLS', () => {
  test('keeps its Secrets, stays ready, and asks for clientTLS', async () => {
    const world = await servingInPlaintext()
    const before = world.secret('jane')
    await world.reconcile()
    expect(world.secret('jane')).toEqual(before)
    expect(world.set().status?.needsClientTLS).toBe(true)
    expect(world.ready()).toMatchObject({
      status: 'True',
      message: expect.stringContaining('Set spec.server.clientTLS'),
    })
    expect(await world.reconcile()).toEqual([])
  })

  test.each([
    [UNSPECIFIED, undefined],
    [{ clientTLS: { mode: 'verify-full' } }, VERIFIED],
  ])('stops asking after %j', async (server, tls) => {
    const world = await servingInPlaintext()
    await world.reconcile()
    editServer(world, server)
    await world.reconcile()
    expect(tlsOf(world)).toEqual(tls)
    expect(JSON.stringify(world.set().status)).not.toMatch(/clientTLS/i)
  })

  test('gives no mode to a new entry, also while every password is revoked', async () => {
    const world = await servingInPlaintext()
    world.server.inheritsTls = undefined
    world.revoke('jane')
    world.edit({ accounts: [JANE, { name: 'mia' }] })
    await world.reconcile()
    expect([tlsOf(world), tlsOf(world, 'mia'), world.held().jane]).toEqual([undefined, undefined, 'revoked'])
  })

  test('gets no mode after losing its Secrets and its status', async () => {
    const world = await servingInPlaintext()
    loseSecretsAndStatus(world)
    await world.startProcess()()
    expect([tlsOf(world), world.set().status?.needsClientTLS]).toEqual([undefined, true])
  })

  test('applies no password after that loss until the markers have been read', async () => {
    const world = await servingInPlaintext()
    loseSecretsAndStatus(world)
    world.server.problem = DOWN
    await world.reconcile()
    const verifier = world.mint('jane')
    // The server returns between the question about the markers and a sweep.
    world.server.beforeConverge = async () => Object.assign(world.server, { problem: undefined })
    await world.reconcile()
    expect(world.server.passwords.get('jane')).not.toMatchObject({ verifier })

    world.server.problem = undefined
    await world.reconcile()
    expect([world.user('jane').state, tlsOf(world)]).toEqual(['Applied', undefined])
  })

  test('gets no mode if it loses the Secrets with a password while the server is down', async () => {
    const world = await serving(UNSPECIFIED)
    world.edit({ accounts: [JANE, { name: 'mia' }] })
    await world.reconcile()
    editServer(world, { clientTLS: undefined })
    Object.assign(world.server, { inheritsTls: false, problem: DOWN })
    world.remove(world.secret('jane'))
    await world.reconcile()
    world.mint('jane')
    await world.reconcile()
    expect([world.user('mia').state, tlsOf(world)]).toEqual(['Applied', undefined])

    world.server.problem = undefined
    await world.reconcile()
    expect([world.user('jane').state, tlsOf(world)]).toEqual(['Applied', undefined])
  })

  test('gets no mode if its Secrets are restored after a new cluster has found an empty server', async () => {
    const backup = (await servingInPlaintext()).secret('jane')
    const world = createWithCa()
    await world.reconcile()
    expect(tlsOf(world)).toEqual(VERIFIED)
    world.store(backup)
    await world.reconcile()
    expect([tlsOf(world), world.set().status?.needsClientTLS]).toEqual([undefined, true])
  })
})
