/** Nothing that has gone wrong keeps a revoked user unlocked. */
import { expect, test } from 'vitest'
import { ABANDONED_SECONDS } from '../../../controllers/operator/converge/mutex.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { eventually } from '../../support/eventually.ts'
import { type Kit, OWNER, poolWith } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testLockFirst(kit: Kit): void {
  testChangedUsers(kit)
  testMissingPrivilege(kit)
  testSilence(kit)
}

const failed = (text: string) => ({ state: 'Failed', message: expect.stringContaining(text) })

function testChangedUsers({ account, asAdmin, engine, isPostgresql }: Kit): void {
  test('a managed user that has become an administrator is locked, and gets no new password', async () => {
    const user = account()
    const password = await user.live()
    const session = await user.connect(password)
    if (isPostgresql) await asAdmin('CREATE ROLE chief SUPERUSER')
    const privilege = isPostgresql ? 'chief' : 'CREATE USER ON *.*'
    await asAdmin(`GRANT ${privilege} TO ${user.sql}`)
    expect(await user.settle(), 'before it matters').toMatchObject(failed('can administer the server'))

    user.revoke()
    expect(await user.settle()).toMatchObject(failed('is locked, but it can administer the server'))
    expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])
    const next = await user.mint()
    await user.settle()
    expect(await user.admits(next)).toBe(false)
    await asAdmin(`REVOKE ${privilege} FROM ${user.sql}`)
    await user.apply()
    expect(await user.admits(next)).toBe(true)
  })

  test('a managed user with all privileges is reported, and locked if the admin user is able to', async () => {
    const user = account()
    const password = await user.live()
    await asAdmin(isPostgresql ? `ALTER ROLE ${user.sql} SUPERUSER` : `GRANT ALL ON *.* TO ${user.sql}`)
    user.revoke()
    const said = { postgresql: 'Only a superuser', mysql: 'lock it manually', mariadb: 'is locked' }[engine]
    const result = await user.settle()
    expect(result).toMatchObject(failed(said))
    expect(result.message?.includes('its password still works')).toBe(engine !== 'mariadb')
    expect(await user.admits(password)).toBe(engine !== 'mariadb')
  })
}

function testMissingPrivilege({ account, engine, forThisTest, isPostgresql, open }: Kit): void {
  // In the imitation of RDS, the login ends sessions with a procedure, which the operator uses only after a full check.
  if (engine === 'mysql') return
  test('terminates the sessions of a revoked user even if the admin user lacks an unrelated privilege', async () => {
    const user = account()
    const password = await user.live()
    const session = await user.connect(password)
    user.revoke()
    if (isPostgresql)
      await forThisTest('REVOKE pg_read_all_stats FROM pg_monitor', 'GRANT pg_read_all_stats TO pg_monitor')
    else
      await forThisTest(
        'REVOKE UPDATE ON mintonce.users FROM mintonce',
        'GRANT UPDATE ON mintonce.users TO mintonce',
      )
    expect(await open().converge(OWNER, [user.desired()])).toMatchObject({
      problem: { reason: 'NotPrepared' },
    })
    expect(await user.admits(password)).toBe(false)
    await eventually('the session has ended', async () => !(await isAlive(session)))
  })
}

function testSilence({ account, isPostgresql, open, server }: Kit): void {
  test('an unresponsive replica does not delay the lock', async () => {
    const user = account()
    const password = await user.live()
    const session = await user.connect(password)
    const replica = await startProxy(server().endpoint.port)
    replica.holdsFrom = 1
    user.revoke()
    const database = open({ replicas: [{ host: server().endpoint.host, port: replica.port }] })
    const answer = database.converge(OWNER, [user.desired()])

    await eventually('the operator calls the replica', async () => replica.isHolding())
    expect(await user.admits(password)).toBe(false)
    await eventually('the session has ended', async () => !(await isAlive(session)))
    replica.release()
    await answer
  })

  /** To this driver, every holder of a lock seems to have been silent for longer. */
  const later = poolWith((connection) => ({
    async tryMutex(name) {
      const answer = await connection.tryMutex(name)
      if (answer.is !== 'held' || !answer.by) return answer
      return {
        ...answer,
        by: { ...answer.by, silentSeconds: answer.by.silentSeconds + ABANDONED_SECONDS - 1 },
      }
    },
  }))

  test('the operator terminates its own stale connection that still holds the lock', async () => {
    const user = account()
    const password = await user.mint()
    const proxy = await startProxy(server().endpoint.port)
    const reread = async () => {
      proxy.holdsFrom = 0
      return user.secret.read()
    }
    const silent = open({ port: proxy.port }).converge(OWNER, [{ ...user.desired(), reread }])
    await eventually('the connection is silent', async () => proxy.isHolding())

    await user.apply(open({}, { pool: later }))
    expect(await user.admits(password)).toBe(true)
    await eventually('the silent connection has ended', async () => !proxy.isConnected())
    await silent
  })

  if (isPostgresql) return
  test('applies passwords and revocations on a server that rejects GET_LOCK, such as Percona XtraDB Cluster', async () => {
    const proxy = await startProxy(server().endpoint.port)
    let rejected = 0
    proxy.edit = (data) => {
      if (data.includes('GET_LOCK')) rejected++
      return Buffer.from(data.toString('latin1').replace('GET_LOCK', 'NO_LOCKS'), 'latin1')
    }
    const user = account({}, open({ port: proxy.port, tls: { mode: 'disable' } }))
    const session = await user.connect(await user.live())
    user.revoke()
    await user.apply()
    expect([await isAlive(session), rejected > 0]).toEqual([false, true])
  })
}
