import { expect, test } from 'vitest'
import { CallError } from '../../../../../controllers/k8s/call-error.ts'
import { ADDRESS } from '../../../../../src/credentials/secret/address.ts'
import { TLS_MODE } from '../../../../../src/credentials/secret/tls.ts'
import { TUNNEL, TUNNEL_ADDRESS } from '../../../../../src/credentials/secret/tunnel.ts'
import { createWorld, JANE, WEB } from '../../../../support/in-memory/operator-world.ts'

const OLD = 'postgresql://pg.db.svc:5432/app'
const NEW = 'postgresql://new.db.svc:5432/app'
const NAMES = ['web-a', 'web-b', 'jane', 'analysts']
const UNREACHABLE = { reason: 'Unreachable', message: 'No such host.' } as const
const forAll = (value: unknown) => NAMES.map(() => value)

/** web-a and jane have passwords, web-b is idle, and analysts is a team. */
async function start(server = {}) {
  const world = createWorld([WEB, JANE])
  const editServer = (changes: object) => {
    world.edit({ server: { ...world.set().spec.server, ...changes } })
    return world.reconcile()
  }
  world.edit({ teams: [{ name: 'analysts', memberOf: ['readers'], maxTTL: '1h' }] })
  await editServer(server)
  world.mint('web-a')
  world.mint('jane')
  await world.reconcile()
  const published = (key = ADDRESS) => NAMES.map((name) => world.secret(name).metadata.annotations[key])
  return { ...world, editServer, published }
}

test('keeps every address, with its TLS and tunnel settings, until the new server responds', async () => {
  const world = await start()
  world.server.problem = UNREACHABLE
  await world.editServer({
    host: 'new',
    clientTLS: { mode: 'require' },
    tunnel: { service: 'relay', port: 1 },
  })
  await world.startProcess()()
  expect([ADDRESS, TLS_MODE, TUNNEL].map(world.published)).toEqual(
    [OLD, 'verify-full', undefined].map(forAll),
  )
  expect(world.ready()).toMatchObject({
    reason: 'Unreachable',
    message: expect.stringMatching(/pg\.db\.svc:5432\/app.*No such host/),
  })

  world.server.problem = undefined
  await world.reconcile()
  expect([ADDRESS, TLS_MODE, TUNNEL].map(world.published)).toEqual([NEW, 'require', 'relay:1'].map(forAll))
  expect(world.ready().status).toBe('True')
  expect(world.user('web-a').secretVersion).toBe(world.secret('web-a').metadata.resourceVersion)
  expect(await world.reconcile()).toEqual([])
})

test('keeps the address of a Secret that the watch has not reported yet', async () => {
  const world = await start()
  world.server.problem = UNREACHABLE
  await world.editServer({ host: 'new' })
  const { status: _status, ...recreated } = world.set()
  await world.startProcess()({ set: recreated, secrets: [] })
  expect(world.published()).toEqual(forAll(OLD))
})

test('keeps the tunnel address when a pooler hides the change of host', async () => {
  const world = await start({ clientHost: 'pooler:6432', tunnel: { service: 'relay', port: 1 } })
  world.server.problem = UNREACHABLE
  await world.editServer({ host: 'new' })
  expect(world.published(TUNNEL_ADDRESS)).toEqual(forAll(OLD))
})

test('keeps the TLS settings while the admin Secret is unusable', async () => {
  const world = await start()
  await world.editServer({ host: 'new', adminSecret: 'missing', clientTLS: { mode: 'require' } })
  expect(world.published(TLS_MODE)).toEqual(forAll('verify-full'))
})

test('publishes a TLS change for the same address even if the server is unreachable', async () => {
  const world = await start()
  world.server.problem = UNREACHABLE
  await world.editServer({ clientTLS: { mode: 'require' } })
  expect(world.published(TLS_MODE)).toEqual(forAll('require'))
})

test('writes other settings and new Secrets while an address is kept', async () => {
  const world = await start()
  world.server.problem = UNREACHABLE
  world.edit({ accounts: [WEB, { ...JANE, maxTTL: '5m' }, { name: 'joe' }] })
  await world.editServer({ host: 'new' })
  expect(Object.values(world.secret('jane').metadata.annotations)).toEqual(
    expect.arrayContaining([OLD, '5m']),
  )
  expect(world.secret('joe').metadata.annotations[ADDRESS]).toBe(NEW)
})

test('does not let a failed user hold back the other addresses', async () => {
  const world = await start()
  world.server.remarks.set('jane', { state: 'Failed', message: 'The user exists.' })
  await world.editServer({ host: 'new' })
  expect(world.published()).toEqual([NEW, NEW, OLD, NEW])
  expect(world.ready()).toMatchObject({
    reason: 'UserFailed',
    message: expect.stringMatching(/^orders\.jane keeps/),
  })
})

test('confirms neither a password nor a revocation on a new server that lacks the database', async () => {
  const world = await start()
  world.server.databaseState = 'missing'
  world.mint('web-b')
  world.revoke('jane')
  await world.editServer({ host: 'new' })
  expect(world.published()).toEqual(forAll(OLD))
  expect([world.user('web-b').state, world.user('jane').state]).toEqual(['Pending', 'Pending'])
  // The new name may lead to the same server.
  expect(world.held().jane).toBe('revoked')
})

test.for(['missing', 'hidden'] as const)(
  'delays a rotation, but not the recovery from a leak, while a new database is %s',
  async (state) => {
    const world = await start()
    world.server.databaseState = state
    await world.editServer({ database: 'ap' })
    expect(world.ready()).toMatchObject({ status: 'False', reason: 'AddressPending' })
    world.mint('web-b')
    await world.reconcile()
    expect(world.user('web-b').state).toBe('Pending')
    world.revoke('web-a')
    await world.reconcile()
    expect([world.user('web-a').state, world.user('web-b').state]).toEqual(['Applied', 'Applied'])
    expect(world.published()).toEqual(forAll(OLD))
  },
)

test.for(['missing', 'hidden'] as const)(
  'moves only the users that have a grant on a new database that is %s',
  async (databaseState) => {
    const world = await start()
    Object.assign(world.server, { databaseState, usersWithGrant: ['web-a', 'web-b'] })
    await world.editServer({ database: 'sales' })
    const moved = expect.stringMatching(/\/sales$/)
    expect(world.published()).toEqual([moved, moved, OLD, OLD])
    expect(world.ready()).toMatchObject({
      reason: 'AddressPending',
      message: expect.stringContaining('grant the user "jane"'),
    })
  },
)

test.for([
  ['the same database', {}, ['web-a', 'web-b', 'jane']],
  ['a new database that only some users may use', { database: 'sales' }, ['web-a', 'web-b']],
] as const)(
  'stays away from a new server that has grants, but lacks %s',
  async ([, edit, usersWithGrant]) => {
    const world = await start()
    Object.assign(world.server, { databaseState: 'missing', usersWithGrant })
    await world.editServer({ host: 'new', ...edit })
    expect(world.published()).toEqual(forAll(OLD))
    expect(world.ready()).toMatchObject({ reason: 'NotPrepared' })
  },
)

test('moves to a new server if the admin user cannot see a database whose name is unchanged', async () => {
  const world = await start()
  world.server.databaseState = 'hidden'
  await world.editServer({ host: 'new' })
  expect(world.published()).toEqual(forAll(NEW))
})

test('does not publish the address together with a password that the new server lacks', async () => {
  const world = await start()
  world.server.beforeConverge = async () => world.mint('jane')
  await world.editServer({ host: 'new' })
  expect(world.published()).toEqual([NEW, NEW, OLD, NEW])
  expect(world.user('jane').state).toBe('Pending')
})

test('confirms a revocation, but not a password, if the new address cannot be written', async () => {
  const world = await start()
  world.hooks.beforeCall = (call) => {
    if (/^write .*\.account/.test(call)) throw new CallError('denied by a webhook', 403)
  }
  world.revoke('jane')
  await world.editServer({ host: 'new' })
  expect([world.user('jane').state, world.user('web-a').state]).toEqual(['Applied', 'Pending'])
  expect(world.ready().message).toContain('denied by a webhook')
})
