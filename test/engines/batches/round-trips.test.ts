/**
 * The round trips between a revocation and its confirmation, which decide how long it takes on a distant server. The count
 * includes the login of the connection that confirms it, but no TLS handshake.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { SERVERS, startSmallPooler } from '../../support/databases/large-servers.ts'
import { admits, isAlive } from '../../support/databases/logins.ts'
import { type DatabaseServer, newPassword } from '../../support/databases/server.ts'
import {
  describeRoundTrips,
  type RoundTrip,
  startStatementProxy,
} from '../../support/databases/statement-proxy.ts'
import { eventually } from '../../support/eventually.ts'
import { createTeamWorld } from '../../support/in-memory/team-world.ts'
import { createKit, type Kit } from '../account-sets/kit.ts'

const BUDGETS = [
  { members: 1, limit: 20 },
  { members: 300, limit: 1200 },
]

/** Two round trips detect the pool mode, and one returns the connection to the pool between two phases of the sweep. */
const FOR_POOLER = 3

let sets = 0

/** Waits until the sessions that a round trip has terminated are gone, as they are before a distant client can ask. */
async function awaitExits({ asAdmin, isPostgresql }: Kit, { statements }: RoundTrip): Promise<void> {
  const ids = statements
    .filter((sql) => /pg_terminate_backend|\bKILL\b/.test(sql))
    .flatMap((sql) => sql.match(/(?<=KILL |[{,])\d+/g) ?? [])
  if (ids.length === 0) return
  const sessions = isPostgresql
    ? `SELECT FROM pg_stat_activity WHERE pid IN (${ids})`
    : `SELECT 1 FROM information_schema.PROCESSLIST WHERE ID IN (${ids})`
  await eventually('the sessions have exited', async () => (await asAdmin(sessions)).length === 0)
}

/** Revokes the passwords of a new team whose members have one session each. The operator connects to `port`. */
async function revokeTeam(kit: Kit, port: number, size: number): Promise<readonly RoundTrip[]> {
  // With the real clock, a slow machine would add resyncs.
  vi.setSystemTime(Date.now())
  onTestFinished(() => void vi.useRealTimers())
  const proxy = await startStatementProxy({ engine: kit.engine, port })
  onTestFinished(proxy.stop)
  proxy.hooks.beforeAnswers = (roundTrip) => awaitExits(kit, roundTrip)
  const world = createTeamWorld({
    name: `team${++sets}`,
    engine: kit.engine,
    privileges: kit.isPostgresql ? { role: 'app' } : { privileges: ['SELECT'] },
    openDatabase: () => kit.open({ port: proxy.port, tls: { mode: 'disable' } }),
  })
  await world.settle()

  const password = newPassword()
  const verifier = await kit.verifierOf(password)
  const members = Array.from({ length: size }, (_, index) => world.member(`person-${index}`))
  for (const member of members) member.mint(verifier)
  await world.settle()
  const sessions = []
  for (const { username } of members) sessions.push(await kit.connect(username, password))

  for (const member of members) member.revoke()
  const roundTrips = await proxy.record(async () => {
    for (let count = 0; count < size && !members.every(({ isApplied }) => isApplied()); count++)
      await world.reconcile()
  })

  expect(members.filter(({ isApplied }) => !isApplied()).map(({ person }) => person)).toEqual([])
  expect(await Promise.all(sessions.map(isAlive))).not.toContain(true)
  for (const { username } of members) expect(await admits(kit.server(), username, password)).toBe(false)
  return roundTrips
}

describe.each(SERVERS)('$engine', ({ engine, start }) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  function testBudgets(findPort: () => Promise<number>, more = 0): void {
    const budgets = BUDGETS.map(({ members, limit }) => ({ members, limit: limit + more }))
    test.each(budgets)('a team of $members takes at most $limit round trips', async ({ members, limit }) => {
      const roundTrips = await revokeTeam(kit, await findPort(), members)
      expect(roundTrips.length, describeRoundTrips(roundTrips)).toBeLessThanOrEqual(limit)
    })
  }

  describe('directly', () => testBudgets(async () => server.endpoint.port))

  if (engine === 'postgresql')
    describe('behind PgBouncer with one server connection', () =>
      testBudgets(() => startSmallPooler(server), FOR_POOLER))
})
