/** What an AccountSet may take from an earlier scan, and what it must read again. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Database } from '../../../controllers/databases/database.ts'
import { SERVERS } from '../../../controllers/databases/index.ts'
import type { Scans } from '../../../controllers/databases/scans.ts'
import { createPool } from '../../../controllers/operator/connections/pool.ts'
import { newPassword } from '../../support/databases/server.ts'
import { type Kit, OWNER } from './kit.ts'

export function testScans(kit: Kit): void {
  describe('reused scans', () => {
    testOtherUsers(kit)
    if (!kit.isPostgresql) testDefiners(kit)
  })
}

/** No result expires because the machine is busy. */
function stopClocks(): void {
  vi.useFakeTimers({ toFake: ['performance', 'Date'] })
  onTestFinished(() => void vi.useRealTimers())
}

/** Two AccountSets with one pool, and the names of the scans that have reached the server. */
function openNeighbors({ open }: Kit) {
  const scanned: string[] = []
  const record = (scans: Scans): Scans => ({
    ...scans,
    shared: (name, scan, mayReuse) =>
      scans.shared(name, () => scan().finally(() => scanned.push(name)), mayReuse),
    own: (name, scan, mayReuse) =>
      scans.own(name, (last) => scan(last).finally(() => scanned.push(name)), mayReuse),
  })
  const pool = createPool(async (endpoint, host) => {
    const client = await SERVERS[endpoint.engine].connect(endpoint, host)
    return { ...client, bind: (binding) => client.bind({ ...binding, scans: record(binding.scans) }) }
  })
  return { ours: open({}, { pool }), theirs: open({}, { pool }), scanned }
}

const NEIGHBOR = 'db/neighbor'

async function check(database: Database, owner = OWNER) {
  const directory = { removed: [], isListed: () => false, managesServer: () => true }
  const answer = await database.converge(owner, [], [], {
    searchScope: 'all',
    countsOtherUsers: true,
    directory,
  })
  if ('problem' in answer) throw new Error(answer.problem.message)
  return { others: Number(answer.otherUsers?.count), open: answer.openUsers?.map(({ username }) => username) }
}

function testOtherUsers(kit: Kit): void {
  const { account, asAdmin } = kit

  async function createUnmanaged() {
    const user = account({ adopt: true })
    await kit.forThisTest(kit.createUser(user.sql, newPassword()), `DROP USER IF EXISTS ${user.sql}`)
    if (!kit.isPostgresql) await asAdmin(`GRANT SELECT ON \`my\\_app\`.* TO ${user.sql}`)
    return user
  }

  test('scans the users once for two AccountSets, and reports a new one in the next round', async () => {
    stopClocks()
    const { ours, theirs, scanned } = openNeighbors(kit)
    const { others } = await check(theirs, NEIGHBOR)
    await createUnmanaged()
    expect([(await check(ours)).others, scanned.length]).toEqual([others, 1])
    expect([await check(ours), await check(theirs, NEIGHBOR)]).toMatchObject([
      { others: others + 1 },
      { others: others + 1 },
    ])
    expect(scanned).toHaveLength(2)
  })

  test('does not report users that were locked, dropped or adopted after the scan', async () => {
    const { ours, theirs, scanned } = openNeighbors(kit)
    const [locked, dropped, adopted] = [
      await createUnmanaged(),
      await createUnmanaged(),
      await createUnmanaged(),
    ]
    if (kit.isPostgresql) await asAdmin(`GRANT ${adopted.sql} TO mintonce WITH ADMIN OPTION`)
    stopClocks()
    const { others } = await check(theirs, NEIGHBOR)
    await asAdmin(`${kit.lock(locked.sql)}; DROP USER ${dropped.sql}`)
    await adopted.mint()
    expect(await adopted.settle(theirs, NEIGHBOR)).toMatchObject({ state: 'Applied' })
    expect([(await check(ours)).others, scanned.length]).toEqual([others - 3, 1])
  })

  test('finds its own user that was unlocked after the scan', async () => {
    const { ours, theirs } = openNeighbors(kit)
    const user = account({ username: 'Zoë-名' }, ours)
    await user.live()
    user.revoke()
    await user.apply()
    expect((await check(ours)).open).not.toContain(user.username)
    for (let round = 0; round < 2; round++) await check(theirs, NEIGHBOR)
    await kit.forThisTest(kit.unlock(user.sql), kit.lock(user.sql))
    expect((await check(ours)).open).toContain(user.username)
  })
}

function testDefiners(kit: Kit): void {
  /** Its user creates a view after both operators have searched. */
  async function createDefiner() {
    stopClocks()
    const neighbors = openNeighbors(kit)
    const user = kit.account({ privileges: ['ALL'], rotates: 'twoUsers' }, neighbors.ours)
    const session = await user.connect(await user.live(), { database: 'my_app' })
    await user.apply(neighbors.theirs)
    await session.query('CREATE VIEW late AS SELECT 1 AS one')
    onTestFinished(async () => void (await kit.asAdmin('DROP VIEW IF EXISTS my_app.late')))
    neighbors.scanned.length = 0
    return { ...neighbors, user }
  }

  test('warns about new stored code after ten minutes, and stops a minute after it is dropped', async () => {
    const { user } = await createDefiner()
    async function warningsAfter(minutes: number) {
      vi.advanceTimersByTime(minutes * 60_000)
      return String((await user.apply()).warnings)
    }
    expect(await warningsAfter(0)).not.toContain('definer')
    // The server gives up on a search that takes two seconds.
    await expect.poll(() => warningsAfter(10)).toContain('definer of the view `late`')
    await kit.asAdmin('DROP VIEW my_app.late')
    expect(await warningsAfter(1)).not.toContain('definer')
  })

  test('searches for definers at a revocation, also in the operator that has not applied it', async () => {
    const { user, theirs, scanned } = await createDefiner()
    await user.live()
    expect(scanned).toEqual([])
    user.revoke()
    await user.apply()
    expect(scanned.splice(0)).toContain('definers')
    await user.apply(theirs)
    expect(scanned).toEqual(['definers'])
  })

  test('searches for definers at a revocation that a new password has already followed', async () => {
    const { user, scanned } = await createDefiner()
    user.revoke()
    await user.live()
    expect(scanned).toContain('definers')
  })
}
