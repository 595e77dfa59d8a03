/** One sweep changes several users together. A failure of one of them must neither fail nor delay the others. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Database } from '../../../controllers/databases/database.ts'
import type { UserResult } from '../../../controllers/databases/results.ts'
import { fingerprint } from '../../../src/core/text.ts'
import { SERVERS, startSmallPooler } from '../../support/databases/large-servers.ts'
import { isAlive } from '../../support/databases/logins.ts'
import type { Client, DatabaseServer, Replica } from '../../support/databases/server.ts'
import { createSlowDisk, type SlowDisk } from '../../support/databases/slow-disk.ts'
import {
  describeRoundTrips,
  type RoundTrip,
  startStatementProxy,
} from '../../support/databases/statement-proxy.ts'
import { eventually } from '../../support/eventually.ts'
import { type Account, createKit, type Kit, OWNER } from '../account-sets/kit.ts'
import { testBlockedUsers, testSlowCommits } from './delays.ts'
import { FAULTS, type Fault } from './faults.ts'

/** The round trips until the other users have their last write. Waiting for one user first would add about 45. */
const MAX_ROUND_TRIPS = 40

/** How the operator reaches the server, and where the users have their sessions. */
interface Route {
  readonly port: number
  readonly replica?: Replica | undefined
}

async function converge(database: Database, users: readonly Account[]): Promise<readonly UserResult[]> {
  const answer = await database.converge(
    OWNER,
    users.map(({ desired }) => desired()),
  )
  if ('problem' in answer) throw new Error(answer.problem.message)
  return answer.results
}

/** Repeats the sweep until every user is applied, as the operator does. */
async function applyAll(database: Database, users: readonly Account[]): Promise<void> {
  const findUnapplied = async () =>
    (await converge(database, users)).filter(({ state }) => state !== 'Applied')
  await expect.poll(findUnapplied).toEqual([])
}

/** A user for each kind of change, each with a session. Their Secrets have changed, and the server has not. */
async function createBatch(kit: Kit, database: Database, replica?: Replica) {
  const changes = ['revoke', 'revoke and mint', 'revoke', 'mint', 'none', 'revoke'] as const
  const users = changes.map(() => kit.account({}, database))
  const passwords = await Promise.all(users.map(({ mint }) => mint()))
  await applyAll(database, users)
  const where = replica && { port: replica.port }

  const checks: (() => Promise<void>)[] = []
  for (const [index, user] of users.entries()) {
    const [change = '', old = ''] = [changes[index], passwords[index]]
    await eventually('the password works', () => user.admits(old, where))
    const session = await user.connect(old, where)
    const isRevoked = change.includes('revoke')
    if (isRevoked) user.revoke()
    const next = change.includes('mint') ? await user.mint() : undefined
    checks.push(async () => {
      expect(await isAlive(session), `the session after "${change}"`).toBe(!isRevoked)
      expect(await user.admits(old), `the old password after "${change}"`).toBe(change === 'none')
      if (isRevoked && where) expect(await user.admits(old, where), 'on the replica').toBe(false)
      if (next) expect(await user.admits(next), `the new password after "${change}"`).toBe(true)
    })
  }
  return {
    users,
    async expectApplied(): Promise<void> {
      for (const check of checks) await check()
    },
  }
}

/** The round trips up to the last one that writes to one of the users. */
function untilLastWrite(roundTrips: readonly RoundTrip[], users: readonly Account[]): readonly RoundTrip[] {
  const names = users.map(({ username }) => username).join('|')
  const write = new RegExp(`(ALTER USER|ALTER ROLE|COMMENT ON ROLE|INSERT INTO) [^;]*\\b(${names})\\b`)
  const last = roundTrips.findLastIndex(({ statements }) => statements.some((sql) => write.test(sql)))
  expect(last, 'the proxy has seen a write').toBeGreaterThan(0)
  return roundTrips.slice(0, last + 1)
}

async function expectNoMutex({ asAdmin, isPostgresql }: Kit, users: readonly Account[]): Promise<void> {
  const keys = users.map(({ username }) => `IS_USED_LOCK('mintonce.${fingerprint(username)}')`)
  const held = isPostgresql
    ? "SELECT FROM pg_locks WHERE locktype = 'advisory'"
    : `SELECT 1 FROM DUAL WHERE COALESCE(${keys}) IS NOT NULL`
  expect(await asAdmin(held), 'the mutexes that are still held').toEqual([])
}

async function playFault(kit: Kit, { port, replica }: Route, { create, result }: Fault): Promise<void> {
  const proxy = await startStatementProxy({ engine: kit.engine, port })
  onTestFinished(proxy.stop)
  const replicas = replica ? [{ host: kit.server().endpoint.host, port: replica.port }] : []
  const database = kit.open({ port: proxy.port, tls: { mode: 'disable' }, replicas })
  const user = kit.account({}, database)
  const password = await user.live()
  const others = await createBatch(kit, database, replica)
  const sessions: Client[] = []
  async function connect(): Promise<Client> {
    const session = await user.connect(password)
    sessions.push(session)
    return session
  }
  const remove = await create({ kit, user, connect, hooks: proxy.hooks })
  user.revoke()

  // A rejection may undo the statements before it, or skip those after it.
  const all = others.users.toSpliced(1, 0, user)
  let results: readonly UserResult[] = []
  const roundTrips = await proxy.record(async () => {
    results = await converge(database, all)
  })
  expect(results.toSpliced(1, 1)).toMatchObject(others.users.map(() => ({ state: 'Applied' })))
  await others.expectApplied()
  if (result)
    expect(results[1]).toMatchObject({ state: result.state, message: expect.stringMatching(result.message) })
  const awaited = untilLastWrite(roundTrips, others.users)
  // The operator polls a replica for as long as it lags.
  if (!replica) expect(awaited.length, describeRoundTrips(awaited)).toBeLessThanOrEqual(MAX_ROUND_TRIPS)

  await remove()
  await applyAll(database, all)
  expect(await user.admits(password)).toBe(false)
  expect(await Promise.all(sessions.map(isAlive))).not.toContain(true)
  await others.expectApplied()
  await expectNoMutex(kit, all)
}

function testRoute(kit: Kit, findRoute: () => Promise<Route>): void {
  const faults = FAULTS.filter(({ engines }) => engines?.includes(kit.engine) ?? true)
  test.each(faults.map((fault) => [fault.name, fault] as const))(
    'a user %s does not hold up the others',
    async (_, fault) => playFault(kit, await findRoute(), fault),
  )

  test('two operators apply the same batch at once, in opposite orders', async () => {
    const { port, replica } = await findRoute()
    const replicas = replica ? [{ host: kit.server().endpoint.host, port: replica.port }] : []
    const [first, second] = [kit.open({ port, replicas }), kit.open({ port, replicas })]
    for (let round = 0; round < 3; round++) {
      const { users, expectApplied } = await createBatch(kit, first, replica)
      await converge(second, [])
      const orders = [
        [first, users],
        [second, users.toReversed()],
      ] as const
      // What either operator confirms must be true already, and stay true while the other one continues.
      await Promise.all(orders.map(([database, order]) => applyAll(database, order).then(expectApplied)))
      await expectApplied()
      await expectNoMutex(kit, users)
    }
  })
}

describe.each(SERVERS)('$engine', ({ engine, start }) => {
  let server: DatabaseServer
  let disk: SlowDisk
  beforeAll(async () => {
    disk = await createSlowDisk()
    server = await start(disk)
  })
  afterAll(async () => {
    await disk?.stop()
    await server?.stop()
  })
  const kit = createKit(engine, () => server)

  function testOnPrimary(findPort: () => Promise<number>): void {
    testRoute(kit, async () => ({ port: await findPort() }))
    testSlowCommits(kit, findPort, () => disk)
    testBlockedUsers(kit, findPort)
  }

  describe('directly', () => testOnPrimary(async () => server.endpoint.port))

  if (engine === 'postgresql')
    describe('behind PgBouncer with one server connection', () =>
      testOnPrimary(() => startSmallPooler(server)))

  // MySQL and MariaDB share the code for replicas.
  if (engine !== 'mysql')
    describe('with a replica', () => {
      let replica: Replica
      beforeAll(async () => {
        replica = await server.startReplica()
      })
      afterAll(() => replica?.stop())
      testRoute(kit, async () => ({ port: server.endpoint.port, replica }))
    })
})
