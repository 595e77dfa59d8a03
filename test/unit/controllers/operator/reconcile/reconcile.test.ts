import { describe, expect, test } from 'vitest'
import { CallError } from '../../../../../controllers/k8s/call-error.ts'
import { encodeData } from '../../../../../src/core/text.ts'
import { readDeclaration } from '../../../../../src/credentials/find/declared-by-secret.ts'
import {
  createWorld,
  JANE,
  RESYNC_MS,
  readyWorld,
  secretWith,
  WEB,
  type World,
} from '../../../../support/in-memory/operator-world.ts'
import type { Anything } from '../../../../support/kube.ts'

const PREFIX = 'credentials.cozystack.io'
const DOWN = { reason: 'Unreachable', message: 'cannot connect' } as const
const writesIn = (calls: readonly string[]) => calls.filter((call) => /^(write|delete)/.test(call))
const reasonsOf = ({ events }: World) => events.map(({ reason }) => reason)
const counted = ({ server }: World) =>
  server.asked.filter((user) => user.countsSessions).map((user) => user.username)

function reject(world: World, rejected: string, status = 403): void {
  world.hooks.beforeCall = (call) => {
    if (call.startsWith(rejected)) throw new CallError(`could not ${call}`, status)
  }
}

describe('account Secrets', () => {
  test('each user gets an ordinary one, without a password, an owner or the labels of the AccountSet', async () => {
    const world = await readyWorld([WEB, JANE, { ...WEB, name: 'harbor', username: 'Harbor', users: 1 }])
    expect(world.held()).toEqual({
      'web-a': 'notIssued',
      'web-b': 'notIssued',
      jane: 'notIssued',
      Harbor: 'notIssued',
    })
    const { metadata, data } = world.secret('jane')
    expect(data).toEqual({ username: encodeData('jane') })
    expect(metadata.ownerReferences).toBeUndefined()
    expect(metadata.labels).toEqual({
      [`${PREFIX}/account`]: 'true',
      [`delivery.${PREFIX}/account-set`]: 'orders',
    })
    expect(metadata.annotations).toEqual({
      [`${PREFIX}/format`]: 'scram-sha-256',
      [`${PREFIX}/max-ttl`]: '1h',
      [`delivery.${PREFIX}/access`]: 'role readers',
      [`${PREFIX}/tls-mode`]: 'verify-full',
      [`${PREFIX}/address`]: 'postgresql://pg.db.svc:5432/app',
    })
    expect(readDeclaration(world.secret('jane')).ok).toBe(true)
    expect(world.secret('web-b').metadata.annotations[`${PREFIX}/deliver-to`]).toBe('shop/orders')
    expect(world.server.asked).toMatchObject([
      { role: 'app' },
      { role: 'app' },
      { memberOf: ['readers'] },
      {},
    ])
    expect(world.server.owner).toBe('db/orders')
    expect(world.set().status).toMatchObject({
      observedGeneration: 1,
      conditions: [{ status: 'True', reason: 'Applied' }],
    })
  })

  test('the access level is noted once it is applied, in a version that the status reports', async () => {
    const world = await readyWorld([JANE])
    const readNote = () => world.secret('jane').metadata.annotations[`delivery.${PREFIX}/access`]
    world.edit({ accounts: [{ ...JANE, memberOf: ['writers'] }] })
    world.server.problem = { reason: 'Unreachable', message: 'no route' }
    await world.reconcile()
    expect(readNote()).toBe('role readers')
    world.server.problem = undefined
    await world.reconcile()
    expect(readNote()).toBe('role writers')
    expect(world.set().status?.users).toMatchObject([
      { state: 'Applied', secretVersion: world.secret('jane').metadata.resourceVersion },
    ])
  })

  test('a change of the account keeps the password and its record', async () => {
    const world = await readyWorld([JANE])
    world.mint('jane')
    const before = world.secret('jane')
    world.edit({ accounts: [{ name: 'jane', users: 1, deliverTo: 'shop/jane' }] })
    await world.reconcile()
    const {
      [`${PREFIX}/max-ttl`]: _ttl,
      [`delivery.${PREFIX}/access`]: _access,
      ...kept
    } = before.metadata.annotations
    expect(world.secret('jane').metadata.annotations).toEqual({
      ...kept,
      [`${PREFIX}/deliver-to`]: 'shop/jane',
    })
    expect(world.secret('jane').data).toEqual(before.data)
    expect(world.user('jane').secretVersion).toBe(world.secret('jane').metadata.resourceVersion)
  })

  test('does not suggest adopting a Secret that another object owns', async () => {
    const world = createWorld([JANE])
    const foreign = secretWith('orders.jane.account', { username: 'jane', password: 'theirs' })
    const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'other', uid: '1', controller: false }
    world.store({ ...foreign, metadata: { ...foreign.metadata, ownerReferences: [owner] } })
    await world.reconcile()
    expect(world.user('jane').message).toMatch(/another object owns it, so rename the account$/)
  })

  test('an unmanaged Secret of the same name is unchanged until it gets the label', async () => {
    const world = createWorld([JANE, WEB])
    const foreign = world.store(secretWith('orders.jane.account', { username: 'jane', password: 'theirs' }))
    await world.reconcile()
    expect(world.secret('jane')).toBe(foreign)
    expect(world.user('jane')).toEqual({
      credential: 'orders.jane',
      username: 'jane',
      state: 'Failed',
      message: expect.stringContaining('did not create it'),
    })
    expect(Object.keys(world.held())).toEqual(['web-a', 'web-b'])
    expect(world.set().status?.conditions).toMatchObject([{ reason: 'UserFailed' }, { type: 'Stalled' }])
    expect(writesIn(await world.reconcile())).toEqual([])
    expect(reasonsOf(world)).toEqual(['UserFailed'])

    world.store({
      ...foreign,
      metadata: { ...foreign.metadata, labels: { [`delivery.${PREFIX}/account-set`]: 'orders' } },
    })
    await world.reconcile()
    expect(world.server.passwords.get('jane')).toMatchObject({ is: 'live', verifier: 'theirs' })
    expect(world.set().status?.conditions).toMatchObject([{ reason: 'Applied' }])
  })

  test.each([
    ['a name that the server rejects', [{ name: 'x', username: 'pg_x' }], '"pg_x" is reserved'],
    [
      'the user of another account',
      [WEB, { name: 'x', username: 'web-a' }],
      'belongs to Credential "orders.web-a"',
    ],
  ])('%s gets none', async (_what, accounts, message) => {
    const world = await readyWorld(accounts)
    expect(world.secret('x')).toBeUndefined()
    expect(world.user('x')).toMatchObject({ state: 'Failed', message: expect.stringContaining(message) })
  })

  test('a deleted Secret is recreated without changing the password', async () => {
    const world = await readyWorld([JANE])
    world.mint('jane')
    await world.reconcile()
    world.secrets.delete('orders.jane.account')
    await world.reconcile()
    expect(world.server.asked).toMatchObject([{ password: { is: 'notIssued' } }])
  })

  test('rejected writes do not block a revocation', async () => {
    const world = await readyWorld([JANE])
    world.revoke('jane')
    world.edit({ accounts: [{ name: 'new' }, { ...JANE, maxTTL: '2h' }] })
    reject(world, 'write orders.')
    await world.reconcile()
    expect(world.held()).toEqual({ jane: 'revoked' })
    expect(world.user('new')).toMatchObject({
      state: 'Pending',
      message: 'could not write orders.new.account',
    })
    expect(world.ready()).toMatchObject({ status: 'False', reason: 'CallFailed' })
  })
})

describe('passwords', () => {
  test('a new password takes one read and one write, and an idle reconciliation takes none', async () => {
    const world = await readyWorld([WEB, JANE])
    const verifier = world.mint('jane', { expiresAt: '2030-01-01T01:00:00Z' })
    expect(await world.reconcile()).toEqual(['get orders.jane.account', 'write status'])
    expect(world.server.passwords.get('jane')).toMatchObject({
      is: 'live',
      verifier,
      expiresAt: '2030-01-01T01:00:00Z',
    })
    expect(await world.reconcile()).toEqual([])
    expect(writesIn(await world.startProcess()())).toEqual([])
    expect(JSON.stringify([world.set(), world.events, world.logged])).not.toMatch(/verifier-|admin-password/)
  })

  test('a password that is minted after a revocation refers to it by its original ID', async () => {
    const world = await readyWorld([JANE])
    world.revoke('jane')
    await world.reconcile()
    const revoked: Anything = world.server.passwords.get('jane')
    world.mint('jane')
    world.mint('jane')
    await world.reconcile()
    expect(world.server.passwords.get('jane')).toMatchObject({ is: 'live', lastRevokeId: revoked.id })
    world.revoke('jane')
    world.mint('jane')
    await world.reconcile()
    expect(world.server.passwords.get('jane')).not.toMatchObject({ lastRevokeId: revoked.id })
  })

  test('an externally written value is live even after a revocation, and its ID depends only on the value', async () => {
    const world = await readyWorld([JANE])
    world.revoke('jane')
    const passwords: Anything[] = []
    for (const value of ['one', 'one', 'two']) {
      const secret = world.secret('jane')
      world.store({ ...secret, data: { ...secret.data, password: encodeData(value) } })
      await world.reconcile()
      passwords.push(world.server.passwords.get('jane'))
    }
    expect(passwords[0]).toMatchObject({ is: 'live', verifier: 'one' })
    expect(passwords[1].id).toBe(passwords[0].id)
    expect(passwords[2].id).not.toBe(passwords[0].id)
  })

  test("a current or restored Secret takes precedence over another operator's cached copy", async () => {
    const world = await readyWorld([JANE])
    const verifier = world.mint('jane')
    const [stale, backup] = [world.watched(), world.secret('jane')]
    world.revoke('jane')
    await world.reconcile()
    await world.startProcess()(stale)
    expect(world.held()).toEqual({ jane: 'revoked' })
    expect(world.user('jane').secretVersion).toBe(world.secret('jane').metadata.resourceVersion)
    world.store({ ...backup, metadata: { ...backup.metadata, uid: 'restored' } })
    await world.reconcile()
    expect(world.server.passwords.get('jane')).toMatchObject({ verifier })
  })

  test.each<[string, (secret: Anything) => Anything]>([
    ['another user', (secret) => ({ ...secret, data: { ...secret.data, username: encodeData('john') } })],
    ['another AccountSet', (secret) => JSON.parse(JSON.stringify(secret).replaceAll('"orders"', '"other"'))],
  ])('a Secret that has become that of %s gives the user no password', async (_, change) => {
    const world = await readyWorld([JANE])
    world.mint('jane')
    const stale = world.watched()
    world.store(change(world.secret('jane')))
    await world.reconcile(stale)
    expect(world.held()).toEqual({ jane: 'notIssued' })
  })

  test('a warning gets one Event, and the AccountSet stays ready', async () => {
    const world = await readyWorld([JANE])
    world.server.remarks.set('jane', { warnings: ['role app can log in'] })
    await world.reconcile()
    world.mint('jane')
    await world.reconcile()
    expect(world.events).toMatchObject([{ type: 'Warning', note: 'orders.jane: role app can log in' }])
    expect(world.ready()).toMatchObject({
      status: 'True',
      message: expect.stringContaining('role app can log in'),
    })
  })
})

describe('an account that is removed from the list', () => {
  async function withoutJane(): Promise<World> {
    const world = await readyWorld([JANE])
    world.mint('jane')
    await world.reconcile()
    world.edit({ accounts: [] })
    return world
  }

  test('is locked, and then its Secret is deleted', async () => {
    const world = await withoutJane()
    await world.reconcile()
    expect(world.server.asked).toMatchObject([{ isRemoved: true, password: { is: 'revoked' } }])
    expect([world.secret('jane'), world.user('jane')]).toEqual([undefined, undefined])
    expect(reasonsOf(world)).toEqual(['AccountRemoved'])
  })

  test.each<[string, (world: World) => unknown]>([
    ['the server is down', ({ server }) => Object.assign(server, { problem: DOWN })],
    ['its sessions have not ended', ({ server }) => server.remarks.set('jane', { state: 'Pending' })],
    ['the deletion is rejected', (world) => reject(world, 'delete')],
    [
      'it is minted meanwhile',
      (world) => Object.assign(world.server, { beforeConverge: async () => world.mint('jane') }),
    ],
  ])('keeps its Secret, and is not Applied, if %s', async (_why, arrange) => {
    const world = await withoutJane()
    arrange(world)
    await world.reconcile()
    expect(world.secret('jane')).toBeDefined()
    expect(world.user('jane').state).toBe('Pending')
  })

  test("stays until it is revoked, if it has a Login's live password", async () => {
    const world = await readyWorld([WEB])
    world.mint('web-a')
    world.edit({ accounts: [{ ...WEB, name: 'api' }] })
    await world.reconcile()
    world.mint('api-a')
    await world.reconcile()
    expect(world.held()).toEqual({
      'web-a': 'live',
      'web-b': 'revoked',
      'api-a': 'live',
      'api-b': 'notIssued',
    })
    expect(world.user('web-a')).toMatchObject({
      state: 'Applied',
      warnings: [expect.stringContaining('Login "shop/orders"')],
    })
    expect(counted(world)).toEqual(['api-a', 'web-a'])
    world.revoke('web-a')
    await world.reconcile()
    expect([world.held()['web-a'], world.secret('web-a')]).toEqual(['revoked', undefined])
  })

  test("is kept if it is a Login's adopted user with an externally set password", async () => {
    const world = createWorld([{ ...WEB, users: 1, adopt: true }])
    world.server.remarks.set('web', { hasOtherPassword: true })
    await world.reconcile()
    world.edit({ accounts: [] })
    for (const problem of [DOWN, undefined, undefined]) {
      world.server.problem = problem
      await world.reconcile()
    }
    expect(world.held()).toEqual({ web: 'notIssued' })
  })

  test.each([
    ['another account takes its user', { name: 'x', username: 'jane' }, { jane: 'revoked' }],
    ['it comes back with another user', { name: 'jane', username: 'x' }, { jane: 'revoked', x: 'notIssued' }],
  ])('is locked first, if %s', async (_how, account, held) => {
    const world = await withoutJane()
    world.edit({ accounts: [account] })
    await world.reconcile()
    await world.reconcile()
    expect(world.held()).toEqual(held)
    expect(world.secret(account.name).data).toEqual({ username: encodeData(account.username) })
    expect(world.set().status?.users).toMatchObject([{ state: 'Applied' }])
  })

  test('an operator with a stale AccountSet neither removes a new account nor brings an old one back', async () => {
    const world = await readyWorld([JANE])
    const { set } = world.watched()
    world.edit({ accounts: [{ name: 'new' }] })
    await world.reconcile()
    expect(writesIn(await world.startProcess()({ ...world.watched(), set }))).toEqual([])
    expect(world.held()).toEqual({ jane: 'revoked', new: 'notIssued' })
  })
})

describe('sessions', () => {
  test('are counted only while both users of a Login can log in', async () => {
    const world = await readyWorld([WEB, { name: 'pair', users: 2 }])
    for (const account of ['web-a', 'pair-a', 'pair-b']) world.mint(account)
    await world.reconcile()
    expect(counted(world)).toEqual([])
    world.mint('web-b')
    await world.reconcile()
    expect(counted(world)).toEqual(['web-a', 'web-b'])
    expect(world.user('web-a').sessions).toMatchObject({ count: 0 })
    world.revoke('web-a')
    await world.reconcile()
    expect(world.user('web-b').sessions).toBeUndefined()
  })

  test('an externally set password counts as live', async () => {
    const world = createWorld([{ ...WEB, adopt: true }])
    world.server.remarks.set('web-a', { hasOtherPassword: true })
    await world.reconcile()
    world.mint('web-b')
    await world.reconcile()
    expect(counted(world)).toEqual(['web-a', 'web-b'])
  })
})

describe('failures', () => {
  test('while the server is down, only a changed user is Pending, and no sessions are known', async () => {
    const world = await readyWorld([WEB, JANE])
    world.mint('web-a')
    world.mint('web-b')
    await world.reconcile()
    world.server.problem = DOWN
    world.revoke('jane')
    await world.reconcile()
    expect(world.user('jane')).toMatchObject({ state: 'Pending', message: DOWN.message })
    expect(world.user('web-a').state).toBe('Applied')
    expect(world.user('web-a').sessions).toBeUndefined()
    expect(world.ready()).toMatchObject({ status: 'False', ...DOWN })
    expect(writesIn(await world.reconcile())).toEqual([])
    world.server.problem = undefined
    await world.reconcile()
    expect(world.user('jane').state).toBe('Applied')
    expect(reasonsOf(world)).toEqual(['Unreachable', 'Applied'])
  })

  test('a missing privilege for revocation clears Ready before any password is revoked', async () => {
    const world = await readyWorld([JANE])
    world.server.cannotRevoke = 'The login cannot lock jane.'
    await world.reconcile()
    expect(world.user('jane').state).toBe('Applied')
    expect(world.ready()).toMatchObject({ status: 'False', message: 'The login cannot lock jane.' })
    world.server.cannotRevoke = undefined
    await world.reconcile()
    expect(reasonsOf(world)).toEqual(['NotPrepared', 'Applied'])
  })

  test('without the admin Secret, the Credentials report the problem and keep their address', async () => {
    const world = await readyWorld([JANE])
    const before = world.secret('jane')
    world.secrets.delete('admin')
    world.edit({ accounts: [JANE, { name: 'new' }] })
    world.clock.aheadMs += RESYNC_MS
    await world.reconcile()
    expect(world.ready().reason).toBe('AdminSecretUnusable')
    expect(world.user('new')).toMatchObject({
      state: 'Pending',
      secretVersion: expect.any(String),
      message: expect.stringContaining('Secret "admin" does not exist'),
    })
    expect(world.secret('jane')).toBe(before)
    expect(world.server.closed).toBe(1)
  })

  test('the connection survives a new admin password, and is replaced for a new admin user', async () => {
    const world = await readyWorld([JANE])
    world.clock.aheadMs += RESYNC_MS
    expect(await world.reconcile()).toEqual(['get admin'])
    world.store(secretWith('admin', { username: 'admin', password: 'second' }))
    world.clock.aheadMs += RESYNC_MS
    await world.reconcile()
    expect(world.server.opened[0]?.passwordSource?.current().password).toBe('second')
    world.store(secretWith('admin', { username: 'other', password: 'third' }))
    world.server.problem = { reason: 'LoginRefused', message: 'no' }
    await world.reconcile()
    await world.reconcile()
    expect(world.server.opened.map(({ password }) => password)).toEqual(['admin-password', 'third'])
    expect(world.server.closed).toBe(1)
  })

  test('a failed call shows in the status only if it persists', async () => {
    const world = await readyWorld([JANE])
    world.clock.aheadMs += RESYNC_MS
    reject(world, 'get admin', 500)
    await world.reconcile()
    expect(world.ready().reason).toBe('Applied')
    for (let reconcile = 0; reconcile < 4; reconcile += 1) await world.reconcile()
    expect(world.ready()).toMatchObject({ reason: 'CallFailed', message: 'could not get admin' })
  })

  test('after a kill between any two calls, the next operator finishes the work', async () => {
    async function change(): Promise<World> {
      const world = await readyWorld([JANE, { name: 'old' }])
      world.mint('old')
      await world.reconcile()
      world.mint('jane')
      world.edit({ accounts: [{ ...JANE, maxTTL: '2h' }, WEB] })
      return world
    }
    const { length } = await (await change()).reconcile()
    expect(length).toBeGreaterThan(10)
    for (let allowed = 0; allowed < length; allowed += 1) {
      const world = await change()
      world.hooks.beforeCall = () => {
        if (world.calls.length > allowed) throw new Error('killed')
      }
      await world.reconcile()
      if (!world.secret('old')) expect(world.held().old).toBe('revoked')
      world.hooks.beforeCall = () => undefined
      await world.startProcess()()
      expect(world.held()).toEqual({
        jane: 'live',
        old: 'revoked',
        'web-a': 'notIssued',
        'web-b': 'notIssued',
      })
      expect([world.secret('old'), world.ready().reason]).toEqual([undefined, 'Applied'])
    }
  })
})
