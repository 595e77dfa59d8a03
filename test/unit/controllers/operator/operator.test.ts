/** When the operator makes passes, and what its metrics say. The clock is not real. */
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { WrongPassword } from '../../../../controllers/databases/errors.ts'
import { openDatabase } from '../../../../controllers/operator/connections/open-database.ts'
import type { OperatorCluster } from '../../../../controllers/operator/kubernetes/cluster.ts'
import { createMetricsApp } from '../../../../controllers/operator/metrics.ts'
import { startOperator } from '../../../../controllers/operator/operator.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import {
  createWorld,
  JANE,
  RESYNC_MS,
  secretWith,
  WEB,
  type World,
} from '../../../support/in-memory/operator-world.ts'
import { createTeamWorld } from '../../../support/in-memory/team-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { createTeamPlace } from './reconcile/teams/place.ts'
import { poolOf, serverInMemory } from './server.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }))
afterEach(() => void vi.useRealTimers())

const wait = (milliseconds = 10) => vi.advanceTimersByTimeAsync(milliseconds)

/** Serves the world's AccountSet, and beside it those of `others`, which share its database. */
async function start(world: World, { others = [] as readonly World[], canWatchSecrets = true } = {}) {
  const worlds = [world, ...others]
  const watches = new Map<boolean, ReadableStreamDefaultController>()
  const isWatched = (object: Anything) => object.metadata.name !== 'admin'
  function send(type: string, object: Anything): void {
    if (isWatched(object))
      watches.get(object.kind === 'Secret')?.enqueue(Buffer.from(`${JSON.stringify({ type, object })}\n`))
  }
  for (const { hooks } of worlds) hooks.onChange = send

  async function fetch({ url }: Request): Promise<Response> {
    const isSecrets = url.includes('/secrets?')
    if (isSecrets && !canWatchSecrets) return Response.json({}, { status: 403 })
    if (url.includes('watch='))
      return new Response(new ReadableStream({ start: (stream) => void watches.set(isSecrets, stream) }))
    const items = worlds.flatMap(({ secrets, set }) => (isSecrets ? [...secrets.values()] : [set()]))
    return Response.json({ metadata: {}, items: items.filter(isWatched) })
  }
  /** Each world answers the calls that have its AccountSet's name. */
  const route =
    (method: keyof OperatorCluster) =>
    (...args: Anything[]) => {
      const owner = others.find((other) =>
        JSON.stringify(args[0] ?? '').includes(`"${other.set().metadata.name}`),
      )
      return Reflect.apply((owner ?? world).services.cluster[method], undefined, args)
    }
  const cluster: Anything = new Proxy({}, { get: (_, method: keyof OperatorCluster) => route(method) })

  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const reconciles: number[] = []
  const { beforeConverge } = world.server
  world.server.beforeConverge = (endpoint) => {
    reconciles.push(Date.now())
    return beforeConverge(endpoint)
  }
  const operator = startOperator({ ...world.services, cluster, fetch, namespaces: [], signal: stop.signal })
  await wait()
  async function countPasses(milliseconds: number): Promise<number> {
    reconciles.length = 0
    await wait(milliseconds)
    return reconciles.length
  }
  return { operator, send, countPasses }
}

test('applies new passwords and edits without a resync, and corrects drift on the next resync', async () => {
  const world = createWorld([JANE])
  const { countPasses } = await start(world)
  world.calls.length = 0
  world.mint('jane')
  await wait()
  expect(world.calls).toEqual(['get orders.jane.account', 'write status'])
  world.edit({ accounts: [JANE, { name: 'new' }] })
  await wait()
  expect(world.held()).toEqual({ jane: 'live', new: 'notIssued' })
  world.server.passwords.clear()
  expect(await countPasses(RESYNC_MS)).toBe(1)
  expect(world.held().jane).toBe('live')
})

test('minting triggers one reconciliation, although the watch reports the old Secret and the new one', async () => {
  const world = createWorld([JANE])
  const { countPasses } = await start(world)
  world.mint('jane')
  expect(await countPasses(1000)).toBe(1)
  expect(world.held()).toEqual({ jane: 'live' })
})

test('a steady stream of new passwords is not throttled, and does not postpone the resync', async () => {
  const world = createWorld([JANE, { name: 'joe' }])
  await start(world)
  world.server.passwords.delete('joe')
  for (let count = 0; count < 100; count++) {
    world.mint('jane')
    await wait(20)
    expect(world.user('jane').secretVersion).toBe(world.secret('jane').metadata.resourceVersion)
  }
  expect(world.held().joe).toBeUndefined()
  await wait(RESYNC_MS - 2000)
  expect(world.held().joe).toBe('notIssued')
})

test('a new warning reaches the skipped accounts without a resync', async () => {
  const world = createWorld([JANE, { name: 'joe' }])
  await start(world)
  for (const name of ['jane', 'joe']) world.server.remarks.set(name, { warnings: ['A replica is down.'] })
  world.mint('jane')
  await wait()
  expect(world.user('joe').warnings).toEqual(['A replica is down.'])
})

test.each(['during', 'after'])(
  'a status that the watch reports %s the next reconciliation causes no conflict',
  async (when) => {
    const world = createWorld([JANE])
    const { send } = await start(world)
    world.hooks.onChange = (type, object) => object.kind === 'Secret' && send(type, object)
    async function mint(): Promise<void> {
      world.mint('jane')
      await wait()
    }
    await mint()
    const late = world.set()
    if (when === 'during') {
      world.server.beforeConverge = () =>
        new Promise((resolve) => setTimeout(resolve, 5, send('MODIFIED', late)))
    }
    await mint()
    world.server.beforeConverge = async () => undefined
    if (when === 'after') send('MODIFIED', late)
    world.calls.length = 0
    await mint()
    expect(world.calls).toEqual(['get orders.jane.account', 'write status'])
    expect(world.user('jane').secretVersion).toBe(world.secret('jane').metadata.resourceVersion)
  },
)

test('a revocation cuts short the waits of the current and the next reconciliation only', async () => {
  const world = createWorld([JANE])
  const { countPasses } = await start(world)
  const hurried: unknown[] = []
  world.server.beforeConverge = async () => {
    const { stopWaiting } = world.server.options ?? {}
    hurried.push(stopWaiting?.aborted)
    if (hurried.length === 1) await new Promise((resolve) => stopWaiting?.addEventListener('abort', resolve))
  }
  await countPasses(RESYNC_MS)
  world.revoke('jane')
  await wait()
  expect(world.held()).toEqual({ jane: 'revoked' })
  await countPasses(RESYNC_MS)
  expect(hurried).toEqual([false, true, false])
})

test.each<[string, (world: World) => unknown, boolean]>([
  ['a new password', (world) => world.mint('jane'), false],
  ['a new account', (world) => world.edit({ accounts: [JANE, WEB] }), false],
  ['a revocation', (world) => world.revoke('jane'), true],
  ['a revocation and a new password', (world) => [world.revoke('jane'), world.mint('jane')], true],
  ['the removal of an account', (world) => world.edit({ accounts: [WEB] }), true],
])('a running reconciliation learns whether the next one must lock a user: %s', async (_, change, locks) => {
  const world = createWorld([JANE])
  await start(world)
  world.revoke('jane', { by: 'joe' })
  world.mint('jane')
  await wait()
  world.server.beforeConverge = () => new Promise(() => undefined)
  await wait(RESYNC_MS)
  change(world)
  await wait()
  const { outdated, revocationWaiting } = world.server.options ?? {}
  expect([outdated?.aborted, revocationWaiting?.aborted]).toEqual([true, locks])
})

test('after a restart, the pool learns from the status that the admin password was rejected', async () => {
  const world = createWorld([JANE])
  world.server.problem = { reason: 'LoginRefused', message: 'wrong password' }
  await world.reconcile()
  await start(world)
  world.edit({ server: { ...world.set().spec.server, host: 'other' } })
  await wait()
  expect(world.server.opened.map(({ wasRejected }) => wasRejected)).toEqual([false, true, false])
})

test('the database connection is notified of each change of the AccountSet, which is not ready without its database', async () => {
  const world = createWorld([])
  await start(world)
  world.server.lacksDatabase = 'Run this.'
  const { metadata } = world.edit({})
  await wait()
  expect(world.server.options?.generation).toBe(metadata.generation)
  expect(world.ready()).toMatchObject({
    status: 'False',
    reason: 'NotPrepared',
    message: expect.stringMatching(/still applied\. Run this\.$/),
  })
})

test('sessions are counted every two seconds at first, and later less often', async () => {
  const world = createWorld([WEB])
  const { countPasses } = await start(world)
  world.mint('web-a')
  world.mint('web-b')
  await wait()
  expect(await countPasses(20_000)).toBe(10)
  await wait(40_000)
  expect(await countPasses(20_000)).toBe(3)
})

test('a server that is down is retried quickly, and then every ten seconds', async () => {
  const world = createWorld([JANE])
  await world.reconcile()
  world.server.problem = { reason: 'Unreachable', message: 'down' }
  const { countPasses } = await start(world)
  expect(await countPasses(2000)).toBeGreaterThan(0)
  await wait(30_000)
  expect(await countPasses(30_000)).toBe(3)
})

test('a revocation does not wait for the read of the AccountSet with which a retry begins', async () => {
  const world = createWorld([JANE])
  await start(world)
  world.mint('jane')
  await wait()
  world.server.problem = { reason: 'Unreachable', message: 'down' }
  await wait(2 * RESYNC_MS)
  world.server.problem = undefined
  vi.spyOn(world.services.cluster, 'getSet').mockReturnValue(new Promise(() => undefined))
  world.revoke('jane')
  await wait()
  expect(world.held()).toEqual({ jane: 'revoked' })
})

test('unresponsive servers do not block other AccountSets', async () => {
  const world = createWorld([JANE])
  const others = Array.from({ length: 10 }, (_, index) => createWorld([JANE], `slow-${index}`))
  for (const other of others) other.edit({ server: { ...other.set().spec.server, host: 'slow.test' } })
  world.server.beforeConverge = async ({ host }) => host === 'slow.test' && new Promise(() => undefined)
  await start(world, { others })
  await wait(10_000)
  expect(world.server.opened).toHaveLength(11)
  world.mint('jane')
  await wait()
  expect(world.held()).toEqual({ jane: 'live' })
})

test('a reconciliation that is stuck in the queue of its server gives up its slot', async () => {
  const worlds = Array.from({ length: 6 }, (_, index) => createWorld([JANE], `set${index}`))
  const [world = createWorld([]), ...others] = worlds
  world.server.beforeConverge = () => new Promise(() => undefined)
  await start(world, { others })
  const before = world.server.opened.length
  world.server.opened[0]?.onQueued?.()
  await wait()
  expect([before < worlds.length, world.server.opened.length]).toEqual([true, before + 1])
})

test('without its watch on Secrets it is not ready, and a revocation is applied on the resync', async () => {
  const world = createWorld([JANE])
  const { operator } = await start(world, { canWatchSecrets: false })
  world.revoke('jane')
  await wait(RESYNC_MS)
  expect(world.held()).toEqual({ jane: 'revoked' })

  const monitor = createMetricsApp(operator)
  expect((await monitor.request('/readyz')).status).toBe(503)
  const metrics = await (await monitor.request('/metrics')).text()
  expect(metrics).toContain('mintonce_accountset_operator_ready 0')
  expect(metrics).toContain(
    'mintonce_accountset_ready{namespace="db",accountset="orders",reason="Applied"} 1',
  )
  expect(metrics).toContain('mintonce_accountset_users{namespace="db",accountset="orders",state="Applied"} 1')
})

test('without its watch on Secrets, AccountSets list one at a time, but none waits long for a list that hangs', async () => {
  const world = createWorld([JANE])
  const others = Array.from({ length: 3 }, (_, index) => createWorld([JANE], `other-${index}`))
  const startedAt: number[] = []
  for (const { services } of [world, ...others]) {
    const { listSecrets } = services.cluster
    vi.spyOn(services.cluster, 'listSecrets').mockImplementation(async (set) => {
      const isSecond = startedAt.push(Date.now()) === 2
      await new Promise((resolve) => isSecond || setTimeout(resolve, 100))
      return listSecrets(set)
    })
  }
  await start(world, { others, canWatchSecrets: false })
  await wait(3000)
  expect(startedAt.slice(0, 4).map((time) => time - Number(startedAt[0]))).toEqual([0, 100, 2100, 2200])
})

test('applies the passwords and privileges of team members without a resync, and corrects drift on the next resync', async () => {
  const world = createTeamPlace()
  await start(world)
  const people = world.crowd(150)
  const countWith = (role: string) =>
    people.filter((person) => person.canLogIn() && JSON.stringify(person.user()?.privileges).includes(role))
      .length
  await wait(2000)
  expect(countWith('readers')).toBe(150)
  world.setTeam({ memberOf: ['writers'] })
  await wait(2000)
  expect([countWith('readers'), countWith('writers')]).toEqual([0, 150])
  world.db.users.clear()
  await wait(RESYNC_MS)
  expect(countWith('writers')).toBe(150)
})

test('the metrics count each repair, and show when they repeat', async () => {
  const world = createTeamPlace()
  world.edit({ accounts: [{ name: 'bob' }] })
  const monitor = createMetricsApp((await start(world)).operator)
  async function readMetrics() {
    const text = await (await monitor.request('/metrics')).text()
    return [...text.matchAll(/^mintonce_accountset_\w*repairs\w*\{.*\} (\d+)$/gm)].map(([, value]) =>
      Number(value),
    )
  }
  for (const expected of [
    [0, 0],
    [1, 0],
    [2, 0],
    [3, 1],
  ]) {
    expect(await readMetrics()).toEqual(expected)
    world.db.users.clear()
    await wait(RESYNC_MS)
  }
})

test("another AccountSet's user is among the other users only while that AccountSet is gone", async () => {
  const [world, billing] = [createTeamPlace(), createWorld([{ name: 'bill' }], 'billing')]
  const open = (owner: string) => ({ isLocked: false, marker: { owner }, actsAs: [], privileges: [] })
  world.db.users.set('bill', open('db/billing'))
  world.db.users.set('remote', open('elsewhere/db/billing'))
  const { send } = await start(world, { others: [billing] })
  await wait(RESYNC_MS)
  expect(world.set().status?.otherUsers?.names).toEqual(['postgres', 'remote'])

  send('DELETED', billing.set())
  await wait(RESYNC_MS)
  expect(world.set().status?.otherUsers).toEqual({
    count: 3,
    names: ['bill', 'postgres', 'remote'],
    orphaned: [
      { name: 'bill', accountSet: 'db/billing' },
      { name: 'remote', accountSet: 'elsewhere/db/billing' },
    ],
  })
})

describe('after the server has rejected the admin password', () => {
  const MINUTE_MS = 60_000
  const VERIFIER = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`

  /** Returns just after a failed login, when the pause has reached its limit. Jane and Mia have passwords. */
  async function startLockedOut(expiresInMs = 600 * MINUTE_MS) {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] })
    const server = serverInMemory()
    server.overrides.checkAdminUser = async () => ({ canTerminateSessions: true, isSuperuser: false })
    const admin = { password: 'admin-password', logins: [] as number[] }
    let restarted = Promise.withResolvers<void>()
    const pool = poolOf(({ password }) => {
      admin.logins.push(Date.now())
      if (password !== admin.password) throw new WrongPassword('LoginRefused', 'wrong password')
      return { ...server.connect(), closed: restarted.promise }
    })
    const world = createTeamWorld({ privileges: {}, openDatabase: (each) => openDatabase(each, { pool }) })
    world.edit({ accounts: [{ name: 'jane' }, { name: 'unused' }] })
    await start(world)
    world.mint('jane', { expiresAt: toTimestamp(Date.now() + expiresInMs) }, VERIFIER)
    world.member('mia').mint()
    await wait(5000)
    expect(world.user('jane').state).toBe('Applied')

    admin.password = 'changed'
    admin.logins.length = 0
    restarted.resolve()
    restarted = Promise.withResolvers()
    await wait(30 * MINUTE_MS)
    const { length } = admin.logins
    for (let seconds = 0; seconds < 610 && admin.logins.length === length; seconds++) await wait(1000)
    expect(world.ready().reason).toBe('LoginRefused')
    const pauses = admin.logins.slice(1).map((at, index) => at - (admin.logins[index] ?? 0))
    admin.logins.length = 0
    return { world, admin, pauses }
  }

  test('the pause doubles up to ten minutes, and the operator recovers by itself', async () => {
    const { world, admin, pauses } = await startLockedOut()
    expect(pauses.map((pause) => Math.floor(pause / MINUTE_MS))).toEqual([0, 0, 1, 2, 4, 8, 10, 10])
    admin.password = 'admin-password'
    await wait(9 * MINUTE_MS)
    expect(admin.logins).toEqual([])
    await wait(MINUTE_MS + 10_000)
    expect(world.ready().status).toBe('True')
  })

  type Change = (world: ReturnType<typeof createTeamWorld>) => unknown

  test.for<[string, Change]>([
    ['a revocation', (world) => world.revoke('jane')],
    ['a new password', (world) => world.mint('unused', {}, VERIFIER)],
    ['a removed account', (world) => world.edit({ accounts: [{ name: 'unused' }] })],
    ["a member's revocation", (world) => world.member('mia').revoke()],
    ["a member's deleted Secret", (world) => world.remove(world.member('mia').secret())],
    ['a removed team', (world) => world.edit({ teams: [] })],
  ])('it keeps trying every 15 seconds while %s is pending', async ([, change]) => {
    const { world, admin } = await startLockedOut()
    change(world)
    await wait(2 * MINUTE_MS)
    expect(admin.logins.length).toBeGreaterThanOrEqual(7)
  })

  test('it keeps trying once a password has expired', async () => {
    const { admin } = await startLockedOut(40 * MINUTE_MS)
    await wait(2 * MINUTE_MS)
    expect(admin.logins).toEqual([])
    await wait(5 * MINUTE_MS)
    expect(admin.logins.length).toBeGreaterThanOrEqual(7)
  })

  test.for<[string, Change]>([
    ['a Secret with the same password', (world) => world.store(world.secrets.get('admin'))],
    ['a new spec', (world) => world.edit({})],
  ])('%s causes one attempt', async ([, change]) => {
    const { world, admin } = await startLockedOut()
    await wait(MINUTE_MS)
    change(world)
    await wait(10_000)
    expect(admin.logins).toHaveLength(1)
    await wait(5 * MINUTE_MS)
    expect(admin.logins).toHaveLength(1)
  })

  test('a corrected Secret works as soon as it is read', async () => {
    const { world } = await startLockedOut()
    world.store(secretWith('admin', { username: 'admin', password: 'changed' }))
    await wait(10_000)
    expect(world.ready().status).toBe('True')
  })
})
