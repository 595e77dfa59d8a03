/** What a revoke promises, on every kind of server. */
import { expect, test } from 'vitest'
import { fingerprint } from '../../../src/core/text.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { eventually } from '../../support/eventually.ts'
import { type Kit, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testRevokes(kit: Kit): void {
  testSessions(kit)
  testBlockers(kit)
}

function testSessions({ account, asAdmin, isPostgresql, engine }: Kit): void {
  const setOwnPassword = (current: string) =>
    ({
      postgresql: "ALTER ROLE SESSION_USER PASSWORD 'own'",
      mysql: `SET PASSWORD = 'own' REPLACE '${current}'`,
      mariadb: "SET PASSWORD = PASSWORD('own')",
    })[engine]

  test('revoking terminates the idle and busy sessions of that user only', async () => {
    const [user, other] = [account({ username: 'revoked' }), account({ username: 'REVOKED' })]
    const password = await user.live()
    const [idle, busy] = [await user.connect(password), await user.connect(password)]
    const bystander = await other.connect(await other.live())
    const sleeping = busy
      .query(isPostgresql ? 'SELECT pg_sleep(900)' : 'SELECT SLEEP(900)')
      .catch(() => undefined)
    user.revoke()
    await user.apply()
    await sleeping
    expect([await isAlive(idle), await isAlive(busy), await isAlive(bystander)]).toEqual([false, false, true])
    expect(await user.admits(password)).toBe(false)
  })

  test.each([
    ['is missing', false],
    ['has been created again', true],
  ])('revoking terminates the session of a dropped user that %s', async (_, isRecreated) => {
    const [user, other] = [account(), account()]
    const session = await user.connect(await user.live())
    const bystander = await other.connect(await other.live())
    await asAdmin(`DROP USER ${user.sql}`)
    if (isRecreated) await user.apply()
    expect(await isAlive(session)).toBe(true)
    user.revoke()
    await user.apply()
    expect([await isAlive(session), await isAlive(bystander)]).toEqual([false, true])
  })

  test('a password that a session has set does not work after revoking or minting again', async () => {
    const user = account()
    const password = await user.live()
    await (await user.connect(password)).query(setOwnPassword(password))
    expect(await user.admits('own')).toBe(true)
    user.revoke()
    await user.apply()
    expect(await user.admits('own')).toBe(false)
    await user.live()
    expect(await user.admits('own')).toBe(false)
  })

  test('revoking and immediately minting terminates earlier sessions, even one that keeps setting its password', async () => {
    const user = account()
    let password = await user.live()
    // Without the login's role, MySQL deadlocks in about every second round.
    for (let round = 0; round < 8; round++) {
      const session = await user.connect(password)
      await session.query(setOwnPassword(password))
      const insisting = (async () => {
        while (await isAlive(session)) await session.query(setOwnPassword('own')).catch(() => undefined)
      })()
      user.revoke()
      password = await user.live()
      expect(await isAlive(session)).toBe(false)
      await insisting
      expect(await user.admits('own')).toBe(false)
    }

    const later = await user.connect(password)
    await user.live()
    expect(await isAlive(later), 'the same revoke ends no later session').toBe(true)
  })
}

function testBlockers({ account, isPostgresql, open, server }: Kit): void {
  test('a login that stalls halfway cannot finish after the revocation', async () => {
    const user = account()
    const password = await user.live()
    const proxy = await startProxy(server().endpoint.port)
    // PostgreSQL has read the old verifier by the client's third message.
    proxy.holdsFrom = isPostgresql ? 3 : 1
    const login = user.connect(password, { port: proxy.port }).catch(() => undefined)
    await eventually('the login stalls', async () => proxy.isHolding())
    user.revoke()
    await user.mint()

    if (isPostgresql) {
      expect((await user.reconcile()).message).toContain('is still logging in')
    } else {
      await user.apply()
      await eventually('the server has ended the login', async () => !proxy.isConnected())
    }
    proxy.release()
    expect(await login).toBeUndefined()
    await user.apply()
  })

  test("a session that takes the operator's lock does not block its own revocation", async () => {
    const user = account()
    const session = await user.connect(await user.live(), isPostgresql ? { database: 'postgres' } : {})
    const key = fingerprint(user.username)
    await session.query(
      isPostgresql
        ? `SELECT pg_advisory_lock(${0x6d696e74}, ${Number.parseInt(key.slice(-7), 16)})`
        : `SELECT GET_LOCK('mintonce.${key}', 0)`,
    )
    user.revoke()
    await user.apply()
    expect(await isAlive(session)).toBe(false)
  })

  test('a revocation waits for a replica that is down, but terminates the sessions on the primary', async () => {
    const user = account({ countsSessions: true })
    const session = await user.connect(await user.live())
    const replica = await startProxy(server().endpoint.port)
    replica.cutsFrom = 1
    const database = open({ replicas: [{ host: server().endpoint.host, port: replica.port }] })
    expect(await user.apply(database)).not.toHaveProperty('sessions')

    user.revoke()
    await eventually('the replica is named', async () => {
      const { state, message } = await user.reconcile(database)
      expect(state).toBe('Pending')
      return message?.includes(`:${replica.port}`) === true
    })
    expect(await isAlive(session)).toBe(false)
    replica.cutsFrom = Number.POSITIVE_INFINITY
    expect((await user.apply(database)).sessions).toMatchObject({ count: 0 })
  })

  test('an operator that is killed after any statement leaves a state that the next one finishes', async () => {
    const user = account()
    const proxy = await startProxy(server().endpoint.port)
    let password = await user.live()
    for (let sent = 0, hasFinished = false; !hasFinished; sent++) {
      proxy.cutsFrom = Number.POSITIVE_INFINITY
      const killed = open({ port: proxy.port, tls: { mode: 'disable' } })
      await killed.converge(OWNER, [])
      const session = await user.connect(password)
      user.revoke()
      password = await user.mint()
      proxy.cutsFrom = proxy.messages + 1 + sent
      await killed.converge(OWNER, [user.desired()])
      await killed.close()
      // The new password is the last write. All that follows only reads.
      hasFinished = await user.admits(password)

      await user.apply()
      expect(await isAlive(session), `killed after ${sent} statements`).toBe(false)
    }
    expect(await user.admits(password)).toBe(true)
  })
}
