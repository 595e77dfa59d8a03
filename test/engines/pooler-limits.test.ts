/** What a pooler in `server.host` must not cost: a second connection, further round trips, or a rotation's next password. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { withConnection } from '../../cli/import/connect.ts'
import { openPostgresql } from '../../cli/import/postgresql/server.ts'
import { Rejection } from '../../controllers/databases/errors.ts'
import { undatedRevocation } from '../../controllers/operator/kubernetes/history.ts'
import { isAlive } from '../support/databases/logins.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import {
  type Client,
  type DatabaseServer,
  type Login,
  newPassword,
  runOnce,
} from '../support/databases/server.ts'
import { startStatementProxy } from '../support/databases/statement-proxy.ts'
import type { Anything } from '../support/kube.ts'
import { superuserOf } from './account-sets/access-kit.ts'
import { type Account, createKit, OWNER, poolWith } from './account-sets/kit.ts'
import { startProxy } from './account-sets/proxy.ts'
import { createPlace } from './rotate-admin/place.ts'
import { startRotatingPooler } from './rotating-pooler.ts'

let server: DatabaseServer
let lookupUser: Login
const kit = createKit('postgresql', () => server)
const { asAdmin } = kit

beforeAll(async () => {
  server = await startPostgresql('conda-forge')
  lookupUser = await superuserOf(kit)
})
afterAll(() => server?.stop())

const startPooler = (lines: readonly string[]) => startRotatingPooler(server, lookupUser, lines)
const listLocks = () => asAdmin("SELECT pid FROM pg_locks WHERE locktype = 'advisory'")

let functions = 0

/** Gives the user a function, so that its revocation needs a connection to that database. */
async function createFunction(user: Account, { database = 'my_app', security = 'INVOKER' } = {}) {
  const name = `public.f${++functions}()`
  await runOnce(
    await kit.connect(lookupUser.username, lookupUser.password, { database }),
    `CREATE FUNCTION ${name} RETURNS int SECURITY ${security} RETURN 1; ALTER FUNCTION ${name} OWNER TO ${user.sql}`,
  )
  return name
}

/** Revokes the user's password, and expects one reconciliation to apply that. */
async function expectRevoked(user: Account, password: string) {
  const session = await user.connect(password)
  user.revoke()
  expect(await user.reconcile()).toMatchObject({ state: 'Applied' })
  expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])
}

describe.each(['transaction', 'statement'])('in %s mode, one connection is enough', (mode) => {
  // The admin user is in auth_file. For a user from auth_query, PgBouncer does not close an idle connection to another database.
  const startSmallPooler = () => startPooler([`pool_mode = ${mode}`, 'max_user_connections = 1'])
  async function setUp() {
    const port = await startSmallPooler()
    const user = kit.account({}, kit.open({ ...lookupUser, port }))
    return { user, password: await user.live() }
  }

  test('to revoke a password', async () => {
    const { user, password } = await setUp()
    await expectRevoked(user, password)
  })

  test.each(['my_app', 'postgres'])(
    'to revoke a user that owns a function in %s, and to mint again',
    async (database) => {
      const { user, password } = await setUp()
      await createFunction(user, { database })
      await expectRevoked(user, password)
      expect(await user.admits(await user.live())).toBe(true)
      expect(await listLocks()).toEqual([])
    },
  )

  test('to find a SECURITY DEFINER function', async () => {
    const { user } = await setUp()
    const name = await createFunction(user, { security: 'DEFINER' })
    user.revoke()
    expect(await user.reconcile()).toMatchObject({ state: 'Failed', message: expect.stringContaining(name) })
  })

  test('if a name in replicas leads to the same pooler', async () => {
    const port = await startSmallPooler()
    const alias = { host: server.endpoint.host, port: (await startProxy(port)).port }
    const changes = { ...lookupUser, port, replicas: [alias] }
    const user = kit.account({}, kit.open(changes))
    const password = await user.live()
    const session = await user.connect(password)
    user.revoke()
    // A new operator sweeps only once, so no second sweep can make up for a skipped replica.
    const pool = poolWith(({ change }) => ({
      change(username, step) {
        expect(step).not.toHaveProperty('marker.unchecked.replicas')
        return change(username, step)
      },
    }))
    expect(await user.reconcile(kit.open(changes, { pool }))).toMatchObject({ state: 'Applied' })
    expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])
  })

  test('for rotate-admin', async () => {
    const place = await createPlace(kit, { port: await startSmallPooler() })
    expect(await place.rotate()).toMatchObject({ code: 0 })
    await place.expectFinished()
  })

  test('for import', async () => {
    const changes = { ...lookupUser, port: await startSmallPooler() }
    const endpoint = { ...server.endpoint, ...changes }
    const opened = await openPostgresql({ endpoint, host: endpoint }, ['my_app', 'postgres'])
    expect(await opened.canLogIn(changes.username)).toBe(true)
  })
})

describe('in transaction mode', () => {
  async function setUp() {
    const port = await startPooler(['pool_mode = transaction'])
    return { ...(await superuserOf(kit)), port }
  }

  /** A pool that runs `work` at the start of each search for stored code in other databases. */
  const duringSearches = (work: () => Promise<unknown>) =>
    poolWith(({ findStoredCode }) => ({
      findStoredCode: (username, makeRoom) =>
        findStoredCode(username, (search) => makeRoom(() => work().then(search))),
    }))

  test('an operator finishes a removal although another one keeps starting it again', async () => {
    const changes = await setUp()
    const user = kit.account({}, kit.open(lookupUser))
    const password = await user.live()
    await createFunction(user)
    user.secret.write({ is: 'revoked', id: 'removal', revocation: undatedRevocation('removal') })

    const unfinished = new Rejection('Pending', 'interrupted')
    const other = kit.open(lookupUser, {
      pool: poolWith(() => ({ findStoredCode: () => Promise.reject(unfinished) })),
    })
    let now = Date.now()
    function startAgain() {
      now += 10_000
      return other.converge(OWNER, [user.desired()], [], { clusterNow: () => now })
    }
    const operator = kit.open(changes, { pool: duringSearches(startAgain) })
    expect(await user.reconcile(operator)).toMatchObject({ state: 'Applied' })
    expect(await user.admits(password)).toBe(false)
  })

  test('an operator keeps a password that another one sets while it looks for stored code', async () => {
    const changes = await setUp()
    const user = kit.account({}, kit.open(lookupUser))
    await user.live()
    await createFunction(user)
    user.revoke()

    let overtaking: Promise<{ password: string; session: Client }> | undefined
    async function overtake() {
      const password = await user.live()
      return { password, session: await user.connect(password) }
    }
    const pool = duringSearches(() => {
      overtaking ??= overtake()
      return overtaking
    })
    const result = await user.reconcile(kit.open(changes, { pool }))
    expect(result).toMatchObject({ state: 'Applied', secretVersion: user.secret.read().secretVersion })
    const { password = '', session } = (await overtaking) ?? {}
    expect([await user.admits(password), session && (await isAlive(session))]).toEqual([true, true])
  })

  test('an operator that vanishes after sending ALTER ROLE does not keep another from locking the user', async () => {
    const changes = await setUp()
    const proxy = await startProxy(changes.port)
    const user = kit.account({}, kit.open(changes))
    const old = await user.live()
    const vanished = Promise.withResolvers<void>()
    proxy.edit = (data) => {
      if (data.includes('ALTER ROLE')) {
        proxy.dropSilently()
        vanished.resolve()
      }
      return data
    }
    const password = await user.mint()
    const first = kit.open({ ...changes, port: proxy.port, tls: { mode: 'disable' } })
    const unfinished = first.converge(OWNER, [user.desired()])
    await vanished.promise

    user.revoke()
    await user.reconcile()
    const admitted = [await user.admits(old), await user.admits(password)]
    proxy.cutsFrom = 0
    proxy.disconnect()
    await unfinished
    expect(admitted).toEqual([false, false])
  })

  // Two detect the pool mode, and one returns the connection to the pool. A search for stored code releases and takes the mutex.
  test.each([
    ['an ordinary user', false, 3],
    ['the owner of a function', true, 8],
  ])(
    'revoking %s takes only a few more round trips than on a direct connection',
    async (_, ownsFunction, more) => {
      const changes = await setUp()
      async function countRoundTrips(port: number): Promise<number> {
        const proxy = await startStatementProxy({ engine: 'postgresql', port })
        onTestFinished(proxy.stop)
        const user = kit.account({}, kit.open({ ...changes, port: proxy.port, tls: { mode: 'disable' } }))
        await user.live()
        if (ownsFunction) await createFunction(user)
        user.revoke()
        const roundTrips = await proxy.record(async () => {
          expect(await user.reconcile()).toMatchObject({ state: 'Applied' })
        })
        return roundTrips.filter(({ statements }) => statements.length > 0).length
      }
      const direct = await countRoundTrips(server.endpoint.port)
      expect(direct).toBeGreaterThan(5)
      expect(await countRoundTrips(changes.port)).toBeLessThanOrEqual(direct + more)
    },
  )

  test('two runs of rotate-admin can finish the same rotation', async () => {
    const place = await createPlace(kit, { port: (await setUp()).port })
    let second: ReturnType<typeof place.rotate> | undefined
    const first = await place.rotate({
      async onStep() {
        const { next } = place.secret()
        if (!next || !(await place.works(next)) || (await listLocks()).length > 0) return
        second ??= place.rotate()
        await second
      },
    })
    expect([first, await second]).toMatchObject([{ code: 0 }, { code: 0 }])
    await place.expectFinished()
  })
})

describe.each(['scram-sha-256', 'plain'])('after an interrupted rotation, with auth_type = %s', (type) => {
  /** The server and the pooler already have the password in `next`. */
  async function setUp() {
    const place = await createPlace(kit)
    await place.settle()
    const passwords = { password: place.firstPassword, next: newPassword() }
    await asAdmin(`ALTER USER mintonce PASSWORD '${passwords.next}'`)
    const adminUser = { username: 'mintonce', password: passwords.next }
    const port = await startRotatingPooler(server, adminUser, [
      'pool_mode = transaction',
      `auth_type = ${type}`,
    ])
    place.world.edit({ server: { ...place.world.set().spec.server, port } })
    place.storeSecret({ username: 'mintonce', ...passwords })
    return { place, port, ...passwords }
  }

  test('the operator revokes a password', async () => {
    await (await setUp()).place.expectRevokeWorks()
  })

  test('rotate-admin finishes the rotation', async () => {
    const { place, next } = await setUp()
    expect(await place.rotate()).toMatchObject({ code: 0 })
    expect(place.secret().password).toBe(next)
  })

  test('import logs in', async () => {
    const { port, password, next } = await setUp()
    const endpoint = { ...server.endpoint, port, password, otherPasswords: [next] }
    const target: Anything = { endpoint }
    const noTunnel = () => Promise.reject(new Error('unexpected tunnel'))
    expect(await withConnection(target, noTunnel, async (to) => to.endpoint.password)).toBe(next)
  })
})
