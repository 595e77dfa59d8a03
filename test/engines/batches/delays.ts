/** Revocations of many users on a server that answers slowly, because of its disk or of another transaction. */
import { expect, onTestFinished, test } from 'vitest'
import type { Database, ReconcileOptions } from '../../../controllers/databases/database.ts'
import { QUERY_MS } from '../../../controllers/databases/driver.ts'
import { isAlive } from '../../support/databases/logins.ts'
import type { SlowDisk } from '../../support/databases/slow-disk.ts'
import { type RoundTrip, startStatementProxy } from '../../support/databases/statement-proxy.ts'
import { superuserOf } from '../account-sets/access-kit.ts'
import { type Account, type Kit, OWNER } from '../account-sets/kit.ts'

type FindPort = () => Promise<number>

async function sweep(database: Database, users: readonly Account[], options?: ReconcileOptions) {
  const desired = users.map((user) => user.desired())
  const answer = await database.converge(OWNER, desired, [], options)
  if ('problem' in answer) throw new Error(answer.problem.message)
  return answer.results
}

/** Users with a password and a session each. */
async function createUsers(kit: Kit, database: Database, length: number) {
  const users = Array.from({ length }, () => kit.account({}, database))
  const passwords = await Promise.all(users.map(({ mint }) => mint()))
  await sweep(database, users)
  const sessions = await Promise.all(users.map((user, index) => user.connect(passwords[index] ?? '')))
  return {
    users,
    hasSessions: async () => (await Promise.all(sessions.map(isAlive))).includes(true),
    admitsAny: async () =>
      (await Promise.all(users.map((user, index) => user.admits(passwords[index] ?? '')))).includes(true),
  }
}

export function testSlowCommits(kit: Kit, findPort: FindPort, disk: () => SlowDisk): void {
  const COMMIT_MS = 2000

  test('one sweep revokes all users, although their commits together take longer than a query may', async () => {
    const database = kit.open({ port: await findPort(), tls: { mode: 'disable' } })
    const { users, hasSessions, admitsAny } = await createUsers(kit, database, QUERY_MS / COMMIT_MS + 3)
    for (const user of users) user.revoke()
    await disk().setDelay(COMMIT_MS)
    onTestFinished(() => disk().setDelay(0))

    // One slow batch is enough.
    const endDelay = setTimeout(() => disk().setDelay(0), QUERY_MS + 5 * COMMIT_MS)
    onTestFinished(() => clearTimeout(endDelay))
    expect(await sweep(database, users)).toMatchObject(users.map(() => ({ state: 'Applied' })))
    expect([await admitsAny(), await hasSessions()]).toEqual([false, false])
  })

  test('a sweep terminates every session, and then gives way to a newer revocation', async () => {
    const database = kit.open({ port: await findPort(), tls: { mode: 'disable' } })
    const { users, hasSessions, admitsAny } = await createUsers(kit, database, 6)
    for (const user of users) user.revoke()
    await disk().setDelay(COMMIT_MS)
    onTestFinished(() => disk().setDelay(0))

    const results = await sweep(database, users, { revocationWaiting: AbortSignal.abort() })
    const postponed = { state: 'Pending', message: expect.stringContaining('a newer revocation goes first') }
    expect(results).toMatchObject(users.map(() => postponed))
    expect(await admitsAny()).toBe(false)
    await expect.poll(hasSessions).toBe(false)

    await disk().setDelay(0)
    expect(await sweep(database, users)).toMatchObject(users.map(() => ({ state: 'Applied' })))
  })

  if (kit.isPostgresql) return
  test('one commit locks the users that are revoked together', async () => {
    const proxy = await startStatementProxy({ engine: kit.engine, port: await findPort() })
    onTestFinished(proxy.stop)
    const database = kit.open({ port: proxy.port, tls: { mode: 'disable' } })
    const { users, admitsAny } = await createUsers(kit, database, 3)
    for (const user of users) user.revoke()
    let afterFirstLocks: object | undefined
    proxy.hooks.beforeAnswers = async ({ statements }) => {
      const locks = statements.join().match(/ACCOUNT LOCK/g)
      if (locks) afterFirstLocks ??= { commits: locks.length, admitsAny: await admitsAny() }
    }
    await sweep(database, users)
    expect(afterFirstLocks).toEqual({ commits: 1, admitsAny: false })
  })
}

const BLOCKED_USERS = 15

/** Revokes users whose rows one transaction holds. `others` has one more user, which is not revoked yet. */
async function blockRevokedUsers(kit: Kit, findPort: FindPort) {
  const proxy = await startStatementProxy({ engine: kit.engine, port: await findPort() })
  onTestFinished(proxy.stop)
  const database = kit.open({ port: proxy.port, tls: { mode: 'disable' } })
  const [blocked, others] = [
    await createUsers(kit, database, BLOCKED_USERS),
    await createUsers(kit, database, 1),
  ]
  const { username, password } = await superuserOf(kit)
  const transaction = await kit.connect(username, password)
  const toHold = (user: Account) =>
    kit.isPostgresql
      ? `ALTER ROLE ${user.sql} CONNECTION LIMIT 5`
      : `SELECT 1 FROM mintonce.users WHERE username = '${user.username}' FOR UPDATE`
  await transaction.query(['BEGIN', ...blocked.users.map(toHold)].join('; '))
  for (const user of blocked.users) user.revoke()

  const names = blocked.users.map((user) => user.username).join('|')
  const write = new RegExp(`(?<=(?:ALTER ROLE|INSERT INTO) [^;]*\\b)(?:${names})\\b`)
  /** The blocked user for whom each round trip has waited. The server skips the rest of such a batch. */
  const listWaits = (roundTrips: readonly RoundTrip[]) =>
    roundTrips.flatMap(({ statements }) => write.exec(statements.join(';'))?.[0] ?? [])
  const all = [...blocked.users, ...others.users]
  return {
    ...{ blocked, others, write, hooks: proxy.hooks },
    release: () => transaction.query('ROLLBACK'),
    /** Sweeps all users. */
    async run(options?: ReconcileOptions) {
      let results: Awaited<ReturnType<typeof sweep>> = []
      const roundTrips = await proxy.record(async () => {
        results = await sweep(database, all, options)
      })
      return { results, waitedFor: listWaits(roundTrips) }
    },
  }
}

export function testBlockedUsers(kit: Kit, findPort: FindPort): void {
  const pending = { state: 'Pending', message: expect.stringMatching(/Another (transaction|session)/) }
  const applied = { state: 'Applied' }

  test('a new revocation waits for only a few of many blocked users, which still take turns', async () => {
    const { blocked, others, write, hooks, run, release } = await blockRevokedUsers(kit, findPort)
    // The revocation arrives while the operator tries those users for the first time.
    const waiting = new AbortController()
    hooks.beforeStatement = (sql) => {
      if (waiting.signal.aborted || !write.test(sql)) return
      for (const user of others.users) user.revoke()
      waiting.abort()
    }
    const first = await run({ outdated: waiting.signal, revocationWaiting: waiting.signal })
    // PostgreSQL tries each lock twice, which takes a tenth of a second.
    const locks = kit.isPostgresql ? 2 * BLOCKED_USERS : 0
    expect(first.waitedFor.length).toBeLessThanOrEqual(locks + 5)

    const { results, waitedFor } = await run()
    expect(results).toMatchObject([...blocked.users.map(() => pending), applied])
    expect([await others.admitsAny(), await others.hasSessions()]).toEqual([false, false])
    // One for each phase, also in the sweep that confirms the revocation, and never the same one.
    expect(waitedFor).toEqual([...new Set(waitedFor)])
    expect(waitedFor).toHaveLength(kit.isPostgresql ? 4 : 2)

    await release()
    expect((await run({ outdated: AbortSignal.abort() })).results).toMatchObject(results.map(() => applied))
    expect([await blocked.admitsAny(), await blocked.hasSessions()]).toEqual([false, false])
  })
}
