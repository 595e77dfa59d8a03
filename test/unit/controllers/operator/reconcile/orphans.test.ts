/** When the password of an application ends. test/engines/orphans.test.ts logs in to real servers. */
import { describe, expect, test } from 'vitest'
import { CallError } from '../../../../../controllers/k8s/call-error.ts'
import { LOGIN_SEEN } from '../../../../../controllers/operator/kubernetes/account-secret.ts'
import { createCluster } from '../../../../../controllers/operator/kubernetes/cluster.ts'
import { JANE, RESYNC_MS, readyWorld, WEB, type World } from '../../../../support/in-memory/operator-world.ts'

const MINUTE_MS = 60_000
const LOGIN = 'shop/orders'
const READ = `get Login ${LOGIN}`
const DOWN = { reason: 'Unreachable', message: 'down' } as const

async function running(login: readonly string[] | 'elsewhere' = ['web-a', 'web-b']): Promise<World> {
  const world = await readyWorld([WEB, JANE])
  if (login !== 'elsewhere') world.logins.set(LOGIN, login)
  world.mint('web-a')
  await world.reconcile()
  return world
}

/** Lets the time pass, and runs a reconciliation and the one that may follow it at once. */
async function wait(world: World, minutes: number, reconcile = world.reconcile): Promise<void> {
  world.clock.aheadMs += minutes * MINUTE_MS
  await reconcile()
  await reconcile()
}

async function removeBoth(world: World): Promise<World> {
  world.logins.clear()
  world.edit({ accounts: [JANE] })
  await wait(world, 0)
  return world
}

const noteOf = (world: World) => world.secret('web-a').metadata.annotations[LOGIN_SEEN]

function failCall(world: World, failing: string, error: Error): () => void {
  world.hooks.beforeCall = (call) => {
    if (call === failing) throw error
  }
  return () => Object.assign(world.hooks, { beforeCall: () => undefined })
}

describe('the note', () => {
  test('is written with the password, which is reported as applied for the new Secret', async () => {
    const world = await running()
    expect(noteOf(world)).toMatch(/^shop\/orders blue \w+$/)
    const secretVersion = world.secret('web-a').metadata.resourceVersion
    expect(world.user('web-a')).toMatchObject({ state: 'Applied', secretVersion })
  })

  test.each([
    ['is in this cluster', ['web-a']],
    ['is in another cluster', 'elsewhere'],
  ] as const)('costs no request in an idle resync if the Login %s', async (_, login) => {
    const world = await running(login)
    world.clock.aheadMs += RESYNC_MS
    expect((await world.reconcile()).filter((call) => call !== 'get admin')).toEqual([])
  })

  test('follows within ten minutes if the Login appears later', async () => {
    const world = await running('elsewhere')
    world.logins.set(LOGIN, ['web-a'])
    await wait(world, 10)
    expect(noteOf(world)).toBeDefined()
  })

  test('does not delay the report of a revocation', async () => {
    const world = await running()
    world.mint('web-b')
    world.revoke('jane')
    expect(await world.reconcile()).not.toContain(READ)
    expect(await world.reconcile()).toContain(READ)
  })

  test.each([READ, 'write orders.web-b.account'])(
    'does not hold up a password if "%s" fails',
    async (call) => {
      const world = await running()
      failCall(world, call, new CallError('forbidden', 403))
      world.mint('web-b')
      await world.reconcile()
      expect(world.ready()).toMatchObject({ status: 'True' })
    },
  )
})

describe('a password whose entry and Login are gone', () => {
  test('ends after ten minutes, and not before', async () => {
    const world = await removeBoth(await running())
    expect(world.user('web-a').warnings).toEqual([expect.stringContaining('no longer exists')])
    await wait(world, 9.9)
    expect(world.held()['web-a']).toBe('live')
    await wait(world, 0.1)
    expect([world.held()['web-a'], world.secret('web-a')]).toEqual(['revoked', undefined])
    expect(world.set().status?.removed?.users).toContainEqual(expect.objectContaining({ username: 'web-a' }))
    expect(world.events.at(-1)).toMatchObject({
      reason: 'AccountRemoved',
      note: expect.stringContaining('its Login is gone'),
    })
  })

  test('costs one read and no write in each resync', async () => {
    const world = await removeBoth(await running())
    world.clock.aheadMs += 1000
    expect(await world.reconcile()).toEqual(['list', 'get set', READ])
  })

  const withRemark = (sessions: object | undefined) => (world: World) => {
    world.server.remarks.set('web-a', { sessions } as object)
    return () => world.server.remarks.clear()
  }
  const withLogin = (accounts: readonly string[]) => (world: World) => {
    world.logins.set(LOGIN, accounts)
    return () => world.logins.clear()
  }
  test.each<[string, (world: World) => () => unknown]>([
    ['a session', withRemark({ count: 1, addresses: [], checkedAt: 'now' })],
    ['a replica whose sessions are unknown', withRemark(undefined)],
    ['the return of the Login', withLogin(['web-a'])],
    ['a Login of that name with other accounts', withLogin(['other'])],
    ['a forbidden read', (world) => failCall(world, READ, new CallError('forbidden', 403))],
    ['a missing CRD', (world) => failCall(world, READ, new CallError('not found', 404))],
    ['a failed reconciliation', (world) => failCall(world, 'list', new CallError('unavailable', 503))],
    [
      'an outage of the server',
      ({ server }) => {
        server.problem = DOWN
        return () => Object.assign(server, { problem: undefined })
      },
    ],
    [
      'the return of the entry',
      (world) => {
        world.edit({ accounts: [WEB, JANE] })
        return () => world.edit({ accounts: [JANE] })
      },
    ],
  ])('gets another ten minutes after %s', async (_, interrupt) => {
    const world = await removeBoth(await running())
    await wait(world, 9)
    const undo = interrupt(world)
    await wait(world, 1)
    undo()
    await wait(world, 0)
    await wait(world, 9.9)
    expect(world.held()['web-a']).toBe('live')
    await wait(world, 0.1)
    expect(world.held()['web-a']).toBe('revoked')
  })

  test('gets another ten minutes after a restart', async () => {
    const world = await removeBoth(await running())
    const restarted = world.startProcess()
    await wait(world, 10, restarted)
    await wait(world, 9.9, restarted)
    expect(world.held()['web-a']).toBe('live')
    await wait(world, 0.1, restarted)
    expect(world.held()['web-a']).toBe('revoked')
  })

  test('does not end without a fresh read, which a revocation postpones', async () => {
    const world = await removeBoth(await running())
    world.logins.set(LOGIN, ['web-a'])
    world.revoke('jane')
    await wait(world, 10)
    expect(world.held()).toMatchObject({ 'web-a': 'live', jane: 'revoked' })
  })

  test('is not confused with one that is minted at the last moment', async () => {
    const world = await removeBoth(await running())
    world.clock.aheadMs += 10 * MINUTE_MS
    await world.reconcile()
    world.server.beforeConverge = async () => world.mint('web-a')
    await world.reconcile()
    expect([world.held()['web-a'], world.secret('web-a')]).toEqual(['live', expect.anything()])
  })
})

test.each<[string, () => Promise<World>]>([
  ['the Login was never in this cluster', () => running('elsewhere')],
  ['the Login of that name uses other accounts', () => running(['other'])],
  [
    'the Login has moved to another cluster, and has minted from there',
    async () => {
      const world = await running()
      world.logins.clear()
      world.mint('web-a')
      await world.reconcile()
      return world
    },
  ],
  [
    'the Secret was restored into another cluster',
    async () => {
      const world = await running()
      world.identity.clusterId = 'green'
      return world
    },
  ],
])('a removed account keeps its password and a warning if %s', async (_, arrange) => {
  const world = await removeBoth(await arrange())
  await wait(world, 60)
  expect(world.held()['web-a']).toBe('live')
  expect(world.user('web-a').warnings).toEqual([expect.stringContaining('may still use its password')])
  expect(world.calls).not.toContain(READ)
})

test("a Secret that is deleted during an outage does not cost a removed account its Login's password", async () => {
  const world = await running()
  world.server.problem = DOWN
  world.remove(world.secret('web-a'))
  await wait(world, 0)
  expect(world.user('web-a')).toMatchObject({ state: 'Pending', hasOtherPassword: true })
  world.edit({ accounts: [] })
  world.server.problem = undefined
  await world.reconcile()
  expect(world.held()['web-a']).toBe('live')
})

test('only a 404 that names the Login shows that it is gone', async () => {
  const read = (response: Response) =>
    createCluster(async () => response).getLoginAccounts({ namespace: 'shop', name: 'orders' })
  const notFound = (details: object) => Response.json({ reason: 'NotFound', details }, { status: 404 })
  expect(await read(notFound({ name: 'orders', kind: 'logins' }))).toBeUndefined()
  await expect(read(notFound({}))).rejects.toMatchObject({ status: 404 })
  await expect(read(new Response('404 page not found', { status: 404 }))).rejects.toMatchObject({
    status: 404,
  })
})
