/** The operator's SQL with real replication, while the replica is unreachable, behind or promoted. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Database } from '../../controllers/databases/database.ts'
import type { DesiredUser } from '../../controllers/databases/desired-user.ts'
import { resultFor } from '../../controllers/operator/reconcile/status.ts'
import { isAlive } from '../support/databases/logins.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPartition } from '../support/databases/partition.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, newPassword, type Replica } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { type Account, createKit, OWNER, poolWith } from './account-sets/kit.ts'

const untilChecked = (user: Account, database?: Database) =>
  eventually('no replica is unchecked', async () => {
    const { state, uncheckedReplicas } = await user.reconcile(database)
    return state === 'Applied' && uncheckedReplicas === undefined
  })

describe.each([
  ['postgresql', () => startPostgresql('debian')],
  ['mariadb', () => startMariadb()],
] as const)('%s', (engine, start) => {
  let server: DatabaseServer
  let replica: Replica
  beforeAll(async () => {
    server = await start()
    replica = await server.startReplica()
  })
  afterAll(() => Promise.all([replica?.stop(), server?.stop()]))
  const { account, forThisTest, open, isPostgresql } = createKit(engine, () => server)
  const setOwnPassword = (password: string) =>
    isPostgresql ? `ALTER ROLE session_user PASSWORD '${password}'` : `SET PASSWORD = PASSWORD('${password}')`

  /** A user with a session on the replica, which the operator has seen and reaches through `link`. */
  async function withSession(resolve?: () => Promise<readonly string[]>) {
    const link = await startPartition(replica.port)
    const restart = () => open({ replicas: [{ host: link.host, port: link.port }] }, resolve && { resolve })
    const database = restart()
    const user = account({}, database)
    const old = await user.live()
    const there = { port: replica.port }
    const untilReplicated = (password: string) =>
      eventually('the replica has the password', () => user.admits(password, there))
    await untilReplicated(old)
    await eventually('the operator sees the replica', async () => !(await user.apply()).warnings)
    const survivor = await user.connect(old, there)
    const uncheckedReplicas = [`${link.host}:${link.port}`]
    return { link, restart, database, user, old, there, untilReplicated, survivor, uncheckedReplicas }
  }

  test.each(['resets', 'drops'] as const)(
    'applies new passwords while the network %s, and later terminates only the sessions on the replica, once',
    async (failure) => {
      const { link, restart, user, old, there, survivor, uncheckedReplicas } = await withSession()
      link.set(failure)
      user.revoke()
      expect(await user.reconcile()).toMatchObject({ state: 'Pending', uncheckedReplicas })
      expect(await user.admits(old)).toBe(false)
      await user.live()

      const restarted = restart()
      user.revoke()
      const password = await user.mint()
      expect(await user.apply(restarted)).toMatchObject({ uncheckedReplicas })
      const onPrimary = await user.connect(password)
      await expect(survivor.query(setOwnPassword(newPassword()))).rejects.toThrow(/read.only/)

      link.set('forwards')
      await untilChecked(user, restarted)
      const later = await user.connect(password, there)
      await user.apply()
      expect(await Promise.all([survivor, onPrimary, later].map(isAlive))).toEqual([false, true, true])
    },
  )

  test('a replica that is behind stays unchecked until it has the new password', async () => {
    const { user, old, there, uncheckedReplicas } = await withSession()
    await replica.pause()
    onTestFinished(replica.resume)
    user.revoke()
    expect(await user.admits(await user.live())).toBe(true)
    expect(await user.apply()).toMatchObject({ uncheckedReplicas })
    const late = await user.connect(old, there)

    await replica.resume()
    await untilChecked(user)
    expect([await isAlive(late), await user.admits(old, there)]).toEqual([false, false])
  })

  test('skips a replica whose name no longer resolves, and forgets it when it is removed from the list', async () => {
    let isGone = false
    const { user, uncheckedReplicas } = await withSession(async () => {
      if (isGone) throw Object.assign(new Error('not found'), { code: 'ENOTFOUND' })
      return [server.endpoint.host]
    })
    isGone = true
    user.revoke()
    const onPrimary = await user.connect(await user.live())
    expect(await user.apply()).toMatchObject({ uncheckedReplicas })
    expect(await user.apply(open())).not.toHaveProperty('uncheckedReplicas')
    expect(await isAlive(onPrimary)).toBe(true)
  })

  test('the removal of a user stays pending until the replica is checked', async () => {
    const { link, database, user, survivor } = await withSession()
    link.set('resets')
    user.spec = { isRemoved: true }
    user.revoke()
    await user.reconcile()
    expect(await database.converge(OWNER, [user.desired()], [], { searchScope: 'all' })).toMatchObject({
      results: [{ state: 'Pending' }],
      openUsers: expect.arrayContaining([expect.objectContaining({ username: user.username })]),
    })
    link.set('forwards')
    await user.apply()
    expect(await isAlive(survivor)).toBe(false)
  })

  if (!isPostgresql) {
    test('keeps the user locked if the replica was writable or was never seen, until it is removed', async () => {
      await replica.asAdmin('SET GLOBAL read_only = 0')
      onTestFinished(async () => void (await replica.asAdmin('SET GLOBAL read_only = 1')))
      const { link, restart, database, user } = await withSession()
      link.set('resets')
      user.revoke()
      const password = await user.mint()
      for (const operator of [database, restart()])
        expect((await user.reconcile(operator)).message).toContain('not known to be read_only')
      expect(await user.admits(password)).toBe(false)
      await user.apply(open())
      expect(await user.admits(password)).toBe(true)
    })

    test('with semi-synchronous replication, a revocation completes after the timeout of the server', async () => {
      const user = account()
      const old = await user.live()
      await forThisTest(
        'SET GLOBAL rpl_semi_sync_master_enabled = 1',
        'SET GLOBAL rpl_semi_sync_master_enabled = 0',
      )
      user.revoke()
      await user.apply()
      expect(await user.admits(old)).toBe(false)
      expect(await server.asAdmin("SHOW STATUS LIKE 'Rpl_semi_sync_master_no_times'")).toMatchObject([
        { Value: '1' },
      ])
      expect(await server.asAdmin('SELECT @@rpl_semi_sync_master_timeout AS ms')).toEqual([{ ms: 10_000 }])
    })

    test('with dualPassword, the other password works while the revocation is pending', async () => {
      const { link, database, user, old, survivor, uncheckedReplicas } = await withSession()
      const other = account()
      const kept = await other.mint()
      async function reconcile() {
        const accounts = Object.entries({ a: user, b: other }).map(([credential, { secret }]) => {
          const { password, secretVersion } = secret.read()
          const fullRevokeId = password.is === 'revoked' ? password.id : undefined
          return { credential, password, secretVersion, fullRevokeId }
        })
        const secrets = { password: { is: 'dual', accounts }, secretVersion: '' } as const
        const desired: DesiredUser = { ...user.desired(), ...secrets, reread: async () => secrets }
        const answer = await database.converge(OWNER, [desired])
        if ('problem' in answer) throw new Error(answer.problem.message)
        return answer.results.flatMap((result) => [resultFor('a', result), resultFor('b', result)])
      }
      await reconcile()
      link.set('resets')
      user.revoke()
      expect(await reconcile()).toMatchObject([
        { state: 'Pending', uncheckedReplicas },
        { state: 'Applied', uncheckedReplicas },
      ])
      expect([await user.admits(old), await user.admits(kept)]).toEqual([false, true])

      link.set('forwards')
      await expect.poll(reconcile).toMatchObject([{ state: 'Applied', afterRevoke: 'SessionsEnded' }, {}])
      expect(await isAlive(survivor)).toBe(false)
    })
  }

  // This ends the replication, so it comes last.
  test('after a promotion, locks out a surviving client that keeps setting its own password', async () => {
    const { link, user, there, untilReplicated, survivor } = await withSession()
    link.set('resets')
    user.revoke()
    const password = await user.live()
    await untilReplicated(password)
    await replica.asAdmin(isPostgresql ? 'SELECT pg_promote()' : 'STOP REPLICA; SET GLOBAL read_only = 0')
    const stolen = newPassword()
    await survivor.query(setOwnPassword(stolen))

    // The worst timing: before each termination, the client sets its password and logs in again.
    const sessions = [survivor]
    async function intrude(): Promise<void> {
      for (const session of sessions) await session.query(setOwnPassword(stolen)).catch(() => undefined)
      await user.connect(stolen, there).then(
        (session) => sessions.push(session),
        () => undefined,
      )
    }
    const pool = poolWith((connection) => ({
      terminateSessions: (ids) => intrude().then(() => connection.terminateSessions(ids)),
    }))

    await untilChecked(user, open(there, { pool }))
    expect(await Promise.all(sessions.map(isAlive))).not.toContain(true)
    expect([await user.admits(stolen, there), await user.admits(password, there)]).toEqual([false, true])
  })
})

test('a synchronous standby that is down delays no revocation, password or grant', async () => {
  const server = await startPostgresql('debian')
  onTestFinished(server.stop)
  const standby = await server.startReplica()
  onTestFinished(standby.stop)
  const { account, open, asAdmin } = createKit('postgresql', () => server)
  const untilRows = (sql: string) => eventually(sql, async () => (await asAdmin(sql)).length > 0)
  await asAdmin('ALTER ROLE mintonce CREATEDB')
  await asAdmin("ALTER SYSTEM SET synchronous_standby_names = '*'")
  await asAdmin('SELECT pg_reload_conf()')
  await untilRows("SELECT FROM pg_stat_replication WHERE sync_state = 'sync'")
  const user = account()
  const old = await user.live()
  const session = await user.connect(old, { options: '-c synchronous_commit=on' })
  await asAdmin('ALTER ROLE mintonce SET synchronous_commit = on')

  await standby.stop()
  // This commit waits for the standby, and holds the lock on the user's row meanwhile.
  const waiting = session.query(`ALTER ROLE session_user PASSWORD '${old}'`).catch(() => undefined)
  await untilRows("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
  user.revoke()
  await user.apply(open())
  await waiting
  expect([await user.admits(old), await isAlive(session)]).toEqual([false, false])

  const reader = account({ access: 'read' }, open({ database: 'fresh', createDatabase: true }))
  expect(await reader.admits(await reader.live(), { database: 'fresh' })).toBe(true)
})
