/** Which cluster holds the users. test/control-plane/second-cluster.test.ts follows the manual with two real API servers. */
import { describe, expect, test } from 'vitest'
import { openSession } from '../../../cli/rotate-admin/servers/index.ts'
import type { Connection } from '../../../controllers/databases/connection.ts'
import type { Database } from '../../../controllers/databases/database.ts'
import { toTimestamp } from '../../../src/core/text.ts'
import { TAKE_OVER } from '../../../src/k8s/crds/account-set.ts'
import { admits, isAlive } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { RESYNC_MS, secretWith } from '../../support/in-memory/operator-world.ts'
import { startRotation } from '../../support/in-memory/rotate-admin.ts'
import { DAY_MS, HOUR_MS } from '../../support/in-memory/team-world.ts'
import type { Anything } from '../../support/kube.ts'
import { type Kit, poolWith } from './kit.ts'
import { createSet } from './whole-reconciliation.ts'

type Site = Awaited<ReturnType<typeof createSet>>

export function testSecondCluster(kit: Kit): void {
  describe('a second cluster', () => {
    testTakeOver(kit)
    testExpiry(kit)
    testUpgrade(kit)
    testWithoutId(kit)
    testCost(kit)
  })
}

function toolsFor(kit: Kit) {
  async function readMarkers({ name }: Site): Promise<ReadonlyMap<string, Anything>> {
    const all = kit.isPostgresql
      ? "SELECT rolname AS username, shobj_description(oid, 'pg_authid') AS note FROM pg_roles"
      : 'SELECT CONVERT(username USING utf8mb4) AS username, note FROM mintonce.users'
    const rows = await kit.asAdmin(`SELECT * FROM (${all}) markers WHERE note LIKE '%"owner":"db/${name}"%'`)
    return new Map(rows.map(({ username, note }: Anything) => [username, JSON.parse(note).mintonce]))
  }

  /** Without `clusters`, it leaves the markers as 0.11.0 writes them. */
  async function setClusters(site: Site, clusters?: readonly string[], only?: string): Promise<void> {
    for (const [username, marker] of await readMarkers(site)) {
      const note = JSON.stringify({ mintonce: { ...marker, clusters } })
      if (only !== undefined && username !== only) continue
      await kit.asAdmin(
        kit.isPostgresql
          ? `COMMENT ON ROLE "${username}" IS '${note}'`
          : `UPDATE mintonce.users SET note = '${note}' WHERE username = '${username}'`,
      )
    }
  }

  return {
    readMarkers,
    setClusters,
    /** The distinct lists in the markers. */
    listHolders: async (site: Site) => [
      ...new Set([...(await readMarkers(site)).values()].map(({ clusters = [] }) => clusters.join())),
    ],
    copyOf: ({ name }: Site, clusterId: string | undefined) => createSet(kit, { name, copy: { clusterId } }),
  }
}

/** As 0.11.0 writes the status, and as its CRD stores it. */
const dropClusterStatus = (site: Site) => Reflect.deleteProperty(site.status(), 'cluster')

async function check(site: Site): Promise<string> {
  site.clock.aheadMs += RESYNC_MS
  await site.reconcile()
  return site.ready().reason
}

async function takeOver(site: Site): Promise<void> {
  site.annotate({ [TAKE_OVER]: site.status().cluster?.takeOver })
  await site.settle()
}

function testTakeOver(kit: Kit): void {
  const { readMarkers, setClusters, listHolders, copyOf } = toolsFor(kit)

  test('does not lock the members of an AccountSet that has only a team', async () => {
    const blue = await createSet(kit)
    await blue.remove()
    const jane = await blue.mintPerson('jane')
    const before = await readMarkers(blue)
    const green = await copyOf(blue, 'green')
    green.edit({ accounts: [] })
    green.secrets.delete(`${green.name}.app.account`)
    green.member('joe').mint(await kit.verifierOf('Joe-1'))
    expect(await check(green)).toBe('OtherCluster')
    expect([await readMarkers(blue), await jane.works()]).toEqual([before, true])
  })

  test('takes over the markers of removed users too, and an old value does not take them back', async () => {
    const blue = await createSet(kit)
    const jane = await blue.mintPerson('jane')
    await blue.remove()
    const green = await copyOf(blue, 'green')
    green.edit({ accounts: [] })
    green.secrets.delete(`${green.name}.app.account`)
    await takeOver(green)
    expect([await listHolders(blue), await jane.works()]).toEqual([['green,blue'], false])

    expect(await check(blue)).toBe('OtherCluster')
    await takeOver(blue)
    expect([await check(green), await check(green)]).toEqual(['OtherCluster', 'OtherCluster'])
    expect(await listHolders(blue)).toEqual(['blue,green,blue'])
  })

  test('continues an interrupted take-over, which has already stopped the former holder', async () => {
    const blue = await createSet(kit)
    const jane = await blue.mintPerson('jane')
    const green = await copyOf(blue, 'green')
    await setClusters(blue, ['green', 'blue'], jane.username)
    expect(await check(blue)).toBe('OtherCluster')
    blue.storeRevoke('app')
    await blue.reconcile()
    expect(blue.user('app').state).toBe('Pending')
    await green.settle()
    expect(await listHolders(blue)).toEqual(['green,blue'])
  })

  test('stops the former holder in the middle of a sweep', async () => {
    let afterRead: (() => Promise<void>) | undefined
    const pool = poolWith((connection) => ({
      async findUsers(usernames) {
        const users = await connection.findUsers(usernames)
        await afterRead?.()
        return users
      },
    }))
    const blue = await createSet(kit, { open: () => kit.open({}, { pool }) })
    const login = await blue.mint()
    afterRead = () => setClusters(blue, ['green', 'blue'])
    blue.storeRevoke('app')
    expect([await check(blue), await login.works()]).toEqual(['OtherCluster', true])
  })

  test('settles on one holder if two clusters have started together', async () => {
    const blue = await createSet(kit)
    const jane = await blue.mintPerson('jane')
    const green = await copyOf(blue, 'green')
    await setClusters(blue, ['green'], jane.username)
    for (const _ of [1, 2]) for (const site of [green, blue]) await check(site)
    expect([await check(blue), await check(green)]).toEqual(['Applied', 'OtherCluster'])
    expect(await listHolders(blue)).toEqual(['blue'])
  })

  test('does not inherit the clusters of the AccountSet from which it adopts a user', async () => {
    const former = await createSet(kit)
    await setClusters(former, ['green', 'red'])
    const set = await createSet(kit)
    set.identity.clusterId = undefined
    set.edit({ accounts: [set.entry, { ...former.entry, name: 'adopted', adopt: true }] })
    await set.settle()
    set.identity.clusterId = 'blue'
    expect([await check(set), await listHolders(set)]).toEqual(['Applied', ['blue']])
  })

  test("rotate-admin refuses with the status's id if it may not read the cluster's", async () => {
    const blue = await createSet(kit)
    await blue.mint()
    const green = await copyOf(blue, 'green')
    await takeOver(green)
    const { engine, host, port, username, password = '', tls } = kit.server().endpoint
    blue.store(secretWith('admin', { username, password, 'ca.crt': tls.ca ?? '' }))
    blue.edit({ server: { engine, host, port, adminSecret: 'admin', database: 'my_app' } })
    const cluster = { getId: async () => undefined, updateSecret: () => Promise.reject(new Error('written')) }
    const { code, output } = await startRotation(blue as Anything, openSession, { cluster }).finished
    expect([code, output]).toEqual([1, expect.stringContaining(`${TAKE_OVER}=green.2`)])
  })
}

function testExpiry(kit: Kit): void {
  const { readMarkers, listHolders, copyOf } = toolsFor(kit)

  /** Stores a password, which is not applied yet. */
  async function store(site: Site, account: string, ttlMs?: number) {
    const password = newPassword()
    const expiry = ttlMs && { expiresAt: toTimestamp(site.services.now() + ttlMs) }
    site.storeMint(account, { ...expiry }, await kit.verifierOf(password))
    return { works: () => admits(kit.server(), site.username, password) }
  }

  async function checkAfter(milliseconds: number, green: Site): Promise<void> {
    green.clock.aheadMs += milliseconds
    expect(await check(green)).toBe('OtherCluster')
  }

  test('ends the expired passwords and their sessions before a take-over, and no others', async () => {
    const blue = await createSet(kit)
    const [app, jane] = [await blue.mint(), await blue.mintPerson('jane')]
    const session = await jane.connect()
    const green = await copyOf(blue, 'green')
    await checkAfter(7 * HOUR_MS, green)
    expect(await jane.works()).toBe(true)

    await checkAfter(HOUR_MS, green)
    expect([await app.works(), await jane.works(), await isAlive(session)]).toEqual([true, false, false])
    const markers = await readMarkers(blue)
    await checkAfter(0, green)
    expect([await readMarkers(blue), await listHolders(blue)]).toEqual([markers, ['blue']])
  })

  test('does not create a database while it ends a password', async () => {
    const blue = await createSet(kit)
    const jane = await blue.mintPerson('jane')
    const endpoint = { database: 'unwanted', createDatabase: true }
    await checkAfter(
      DAY_MS,
      await createSet(kit, { name: blue.name, copy: { clusterId: 'green' }, endpoint }),
    )
    const databases = await kit.asAdmin(
      kit.isPostgresql ? 'SELECT datname FROM pg_database' : 'SHOW DATABASES',
    )
    expect([await jane.works(), JSON.stringify(databases)]).toEqual([
      false,
      expect.not.stringContaining('unwanted'),
    ])
  })

  test('ends a password that the holder then neither restores nor reports as a repair', async () => {
    const blue = await createSet(kit)
    const login = await store(blue, 'app', HOUR_MS)
    await blue.settle()
    await checkAfter(HOUR_MS, await copyOf(blue, 'green'))
    blue.clock.aheadMs += HOUR_MS
    expect([await blue.resync(), await blue.resync(), await login.works()]).toEqual([[], [], false])
    expect(await (await blue.mint()).works()).toBe(true)
  })

  test('does not make a password stale that the holder has yet to apply', async () => {
    const blue = await createSet(kit)
    const expired = await store(blue, 'app', HOUR_MS)
    await blue.settle()
    const waiting = await store(blue, 'app', DAY_MS)
    await checkAfter(HOUR_MS, await copyOf(blue, 'green'))
    expect(await expired.works()).toBe(false)
    blue.clock.aheadMs += HOUR_MS
    expect([await blue.resync(), await waiting.works()]).toEqual([[], true])
  })

  test('spares a password that the holder sets after the markers were searched', async () => {
    const blue = await createSet(kit)
    await store(blue, 'app', HOUR_MS)
    await blue.settle()
    let afterSearch: (() => Promise<unknown>) | undefined
    const pool = poolWith((connection) => ({
      async findOpenMarkers(...search) {
        const rows = await connection.findOpenMarkers(...search)
        await afterSearch?.()
        return rows
      },
    }))
    const open = () => kit.open({}, { pool })
    const green = await createSet(kit, { name: blue.name, copy: { clusterId: 'green' }, open })
    const newer = await store(blue, 'app', DAY_MS)
    afterSearch = blue.settle
    await checkAfter(HOUR_MS, green)
    expect(await newer.works()).toBe(true)
  })

  test('continues an interrupted revocation of an expired password', async () => {
    const blue = await createSet(kit)
    const session = await (await blue.mintPerson('jane')).connect()
    let isBroken = true
    const pool = poolWith((connection) => ({
      terminateSessions: (ids) =>
        isBroken ? Promise.reject(new Error('crash')) : connection.terminateSessions(ids),
    }))
    const open = () => kit.open({}, { pool })
    const green = await createSet(kit, { name: blue.name, copy: { clusterId: 'green' }, open })
    green.clock.aheadMs += DAY_MS
    await green.reconcile()
    expect(await isAlive(session)).toBe(true)
    isBroken = false
    await checkAfter(0, green)
    expect(await isAlive(session)).toBe(false)
  })

  test.skipIf(kit.isPostgresql)('ends a dual password once both of its passwords have expired', async () => {
    const blue = await createSet(kit, { account: { dualPassword: true } })
    const logins = [await store(blue, 'app-a', HOUR_MS), await store(blue, 'app-b', DAY_MS)]
    await blue.settle()
    const work = () => Promise.all(logins.map(({ works }) => works()))
    const green = await copyOf(blue, 'green')
    await checkAfter(HOUR_MS, green)
    expect((await work())[1]).toBe(true)
    await checkAfter(DAY_MS, green)
    expect(await work()).toEqual([false, false])

    blue.clock.aheadMs = green.clock.aheadMs
    expect([await blue.resync(), await work()]).toEqual([[], [false, false]])
    blue.clock.aheadMs += 1000
    logins.push(await store(blue, 'app-a'))
    expect([await blue.resync(), await work()]).toEqual([[], [false, false, true]])
  })

  test.skipIf(kit.isPostgresql)(
    'as the holder, ends a dual password that a restored Secret lacks',
    async () => {
      const set = await createSet(kit, { account: { dualPassword: true } })
      await set.mint('app-a')
      const backup = set.secret('app-a')
      await set.revoke('app-a')
      const newer = await store(set, 'app-a', HOUR_MS)
      await set.settle()
      set.store(backup)
      await set.reconcile()
      expect(await newer.works()).toBe(true)
      set.clock.aheadMs += HOUR_MS
      await check(set)
      expect(await newer.works()).toBe(false)
    },
  )
}

function testUpgrade(kit: Kit): void {
  const { setClusters, listHolders, copyOf } = toolsFor(kit)

  /** An AccountSet with a password, as 0.11.0 leaves it. */
  async function createOldSet() {
    const set = await createSet(kit)
    const login = await set.mint()
    await setClusters(set)
    dropClusterStatus(set)
    return { set, login }
  }

  test('does not claim markers without a cluster until it has one of their passwords', async () => {
    const { set: blue, login } = await createOldSet()
    const green = await copyOf(blue, 'green')
    expect([await check(green), await listHolders(blue)]).toEqual(['OtherCluster', ['']])
    green.store(blue.secret('app'))
    await green.settle()
    expect([await listHolders(blue), await login.works()]).toEqual([['green'], true])
  })

  test('revokes after an upgrade, even if no row is applied and the Secret no longer has the password', async () => {
    const { set, login } = await createOldSet()
    set.storeRevoke('app')
    Reflect.deleteProperty(set.set(), 'status')
    await set.startTeamProcess().reconcile()
    expect(await login.works()).toBe(false)
  })

  test('leaves the other markers for later while a revocation is under way', async () => {
    const set = await createSet(kit)
    const jane = await set.mintPerson('jane')
    await setClusters(set)
    dropClusterStatus(set)
    jane.revoke()
    const upgraded = set.startTeamProcess()
    await upgraded.reconcile()
    expect([await jane.works(), (await listHolders(set)).toSorted()]).toEqual([false, ['', 'blue']])
    await set.resync(upgraded)
    expect(await listHolders(set)).toEqual(['blue'])
  })

  test('goes on beside a copy that has upgraded first, until one of them takes over', async () => {
    const { set: blue, login } = await createOldSet()
    await setClusters(blue, ['green'])
    await blue.revoke()
    expect([await login.works(), await listHolders(blue)]).toEqual([false, ['green']])
    expect(blue.status().cluster).toEqual({ id: 'blue', isShared: true, takeOver: 'green.1' })
    expect(blue.ready()).toMatchObject({ status: 'True', message: expect.stringMatching(/^Another cluster/) })
    await blue.mint()
    await takeOver(blue)
    expect([await listHolders(blue), blue.status().cluster?.isShared]).toEqual([['blue,green'], undefined])
  })

  test('stops a former holder although its CRD drops the field of the status', async () => {
    const { set: blue, login } = await createOldSet()
    await setClusters(blue, ['green', 'blue'])
    blue.storeRevoke('app')
    expect([await check(blue), await login.works()]).toEqual(['OtherCluster', true])
  })

  test("does not take another cluster's first marker for a restore", async () => {
    const blue = await createSet(kit, { isEmpty: true })
    expect(blue.status().cluster).toEqual({ id: 'blue' })
    await (await copyOf(blue, 'green')).mint()
    expect(await check(blue)).toBe('OtherCluster')
  })
}

function testWithoutId(kit: Kit): void {
  const { listHolders, copyOf } = toolsFor(kit)

  test('changes nothing if it may not read its id, while the first one keeps revoking without its own', async () => {
    const blue = await createSet(kit)
    const login = await blue.mint()
    const green = await copyOf(blue, undefined)
    green.storeRevoke('app')
    expect([await check(green), await login.works()]).toEqual(['OtherCluster', true])
    expect(green.ready().message).toContain('mintonce:cluster-id')

    blue.identity.clusterId = undefined
    await blue.revoke()
    expect([await login.works(), await listHolders(blue)]).toEqual([false, ['blue']])
  })

  test('keeps a former holder stopped when it loses the permission to read its id', async () => {
    const blue = await createSet(kit)
    await blue.mint()
    await takeOver(await copyOf(blue, 'green'))
    await check(blue)
    blue.identity.clusterId = undefined
    expect(await check(blue)).toBe('OtherCluster')
  })
}

function testCost(kit: Kit): void {
  const sizeOf = (result: Anything): number => result?.length ?? result?.size ?? 0
  /** These calls also return the server's unrelated users and connections. */
  const SHARED = ['findOtherUsers', 'findPeers', 'findAccounts']

  /** Lists each call to the database with its number of rows, and each call to Kubernetes. */
  async function measure(shape: string, hasClaim: boolean) {
    const calls: string[] = []
    const record = (connection: Connection) =>
      Object.entries(connection).flatMap(([name, call]) => {
        if (typeof call !== 'function') return []
        async function recorded(...args: unknown[]) {
          const result = await call(...args)
          calls.push(`${name} ${SHARED.includes(name) ? '' : sizeOf(result)}`)
          return result
        }
        return [[name, recorded]]
      })
    function open(): Database {
      const database = kit.open(
        {},
        { pool: poolWith((connection) => Object.fromEntries(record(connection))) },
      )
      const withoutClaim: Database['converge'] = (owner, users, teams, { claim: _, ...options } = {}) =>
        database.converge(owner, users, teams, options)
      return hasClaim ? database : { ...database, converge: withoutClaim }
    }
    const set = await createSet(kit, { open, isEmpty: shape === 'no user' || shape === 'only members' })
    if (shape === 'no id') set.identity.clusterId = undefined
    const people = shape === 'no user' ? [] : [await set.mintPerson('jane'), await set.mintPerson('joe')]
    await set.resync()

    async function count(): Promise<readonly string[]> {
      calls.length = 0
      const requests = await set.reconcile()
      return [...calls, ...requests.map((request) => request.split(' ')[0] ?? '')].toSorted()
    }
    set.clock.aheadMs += RESYNC_MS
    const routine = await count()
    people[0]?.revoke()
    const revocation = await count()
    set.member('newcomer').mint(await kit.verifierOf('Newcomer-1'))
    return { steady: { routine, revocation }, firstMint: await count() }
  }

  test("reads one more marker for a member's first password, however many members there are", async () => {
    const expected = [...(await measure('only members', false)).firstMint, 'findAccounts ']
    expect((await measure('only members', true)).firstMint).toEqual(expected.toSorted())
  })

  test.each(['an account and members', 'only members', 'no user', 'no id'])(
    'adds no call and no row to a routine check or a revocation, with %s',
    async (shape) => {
      const expected = (await measure(shape, false)).steady
      expect(expected.routine).toContain('requireWritable 0')
      expect((await measure(shape, true)).steady).toEqual(expected)
    },
  )
}
