/** Creating, adopting and repairing users, on every kind of server. */
import { expect, test } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { eventually } from '../../support/eventually.ts'
import { type Kit, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

export function testUsers(kit: Kit): void {
  testPasswords(kit)
  testOwners(kit)
  testRepairs(kit)
  testReconciles(kit)
}

function testPasswords({ account, asAdmin, unlock, isPostgresql, engine, open }: Kit): void {
  test('a new user is locked, and cannot log in even if it is unlocked manually', async () => {
    const user = account()
    expect(await user.apply()).toEqual({ username: user.username, secretVersion: '1', state: 'Applied' })
    await asAdmin(unlock(user.sql))
    expect(await user.admits('any')).toBe(false)
    if (!isPostgresql) expect(await user.admits('')).toBe(false)
    expect(await user.apply()).toMatchObject({ hasOtherPassword: true })
  })

  test('minting replaces the password and keeps open sessions', async () => {
    const user = account()
    const first = await user.live()
    const session = await user.connect(first)
    const second = await user.live()
    expect([await user.admits(first), await user.admits(second)]).toEqual([false, true])
    expect(await isAlive(session)).toBe(true)
  })

  test('a lost Secret locks nobody out', async () => {
    const user = account()
    const password = await user.live()
    user.secret.write({ is: 'notIssued' })
    expect(await user.apply()).toMatchObject({ hasOtherPassword: true, warnings: [expect.any(String)] })
    expect(await user.admits(password)).toBe(true)
  })

  test('a malformed verifier is rejected, and does not become the password', async () => {
    const user = account()
    const password = await user.live()
    user.secret.mint('not-a-verifier')
    const result = await user.settle()
    expect(result).toMatchObject({ state: 'Failed', message: expect.stringContaining('well-formed') })
    expect([await user.admits('not-a-verifier'), await user.admits(password)]).toEqual([false, true])
  })

  const longest = { postgresql: `${'é'.repeat(31)}x`, mysql: 'é'.repeat(32), mariadb: 'é'.repeat(128) }[
    engine
  ]
  test.each([`o'b"r\`i\\e?n; -- $1`, 'a%_@b', 'Jürgen 名', longest])(
    'escapes the username %s',
    async (username) => {
      const user = account({ username, ...(isPostgresql ? { role: 'app' } : { privileges: ['SELECT'] }) })
      const session = await user.connect(await user.live(), { database: 'my_app' })
      user.revoke()
      await user.apply()
      expect(await isAlive(session)).toBe(false)
    },
  )

  test('rejects a username that is too long', async () => {
    const result = await account({ username: `${longest}x` }).settle()
    expect(result).toMatchObject({ state: 'Failed', message: expect.stringContaining('is longer than') })
  })

  test('a name that the server cannot read does not block other users', async () => {
    const users = [account({ username: 'a\0😀' }), account({ memberOf: ['a\0😀'] }), account()]
    const desired = users.map((user) => user.desired())
    const results = [{ state: 'Failed' }, { state: 'Failed' }, { state: 'Applied' }]
    expect(await open().converge(OWNER, desired)).toMatchObject({ results })
  })

  test('locks but keeps the user of a removed account, and does not create a missing one', async () => {
    const [user, never] = [account(), account({ isRemoved: true })]
    const password = await user.live()
    const session = await user.connect(password)
    user.spec = { isRemoved: true }
    for (const each of [user, never]) {
      each.revoke()
      await each.apply()
    }
    expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])
    await asAdmin(`DROP USER ${user.sql}`)
    await expect(asAdmin(`DROP USER ${never.sql}`)).rejects.toThrow()
  })
}

function testOwners({ account, asAdmin, createUser, isPostgresql, open, server }: Kit): void {
  test('an existing user is rejected, and adopt keeps its password until the first mint', async () => {
    const user = account()
    await asAdmin(createUser(user.sql, 'earlier'))
    user.secret.write({ is: 'revoked', id: 'refused' })
    expect(await user.settle()).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('adopt: true'),
    })

    user.secret.write({ is: 'notIssued' })
    user.spec = { adopt: true }
    // Newer versions of PostgreSQL need a GRANT first.
    const grant = /GRANT .*;/.exec((await user.settle()).message ?? '')?.[0]
    if (grant !== undefined) await asAdmin(grant)
    expect(await user.apply()).toMatchObject({ hasOtherPassword: true })
    const session = await user.connect('earlier')

    const password = await user.live()
    expect([await user.admits('earlier'), await user.admits(password)]).toEqual([false, true])
    expect(await isAlive(session)).toBe(true)
  })

  test('two AccountSets share a server, but not a user', async () => {
    const user = account()
    const password = await user.live()
    user.revoke()
    expect((await user.settle(open(), 'db/other')).message).toContain(`belongs to the AccountSet ${OWNER}`)
    expect(await user.admits(password)).toBe(true)

    user.spec = { adopt: true }
    expect(await user.settle(open(), 'db/other')).toMatchObject({ state: 'Applied' })
    expect((await user.settle()).message).toContain('was adopted by the AccountSet db/other')
  })

  test('a superuser and the admin user are never adopted', async () => {
    const [superuser, member] = [account({ adopt: true }), account({ adopt: true })]
    await asAdmin(
      `${createUser(superuser.sql, 'earlier')}; ${createUser(member.sql, 'earlier')}; CREATE ROLE boss`,
    )
    for (const name of [superuser.sql, 'boss']) {
      await asAdmin(isPostgresql ? `ALTER ROLE ${name} SUPERUSER` : `GRANT SUPER ON *.* TO ${name}`)
    }
    await asAdmin(`GRANT boss TO ${member.sql}`)
    const own = account({ username: server().endpoint.username, adopt: true })
    for (const user of [superuser, member, own]) user.revoke()

    expect((await superuser.settle()).message).toContain('can administer the server')
    expect((await member.settle()).message).toContain('can administer the server')
    expect((await own.settle()).message).toContain('is the admin user')
    expect(await superuser.admits('earlier')).toBe(true)
  })
}

function testRepairs({ account, asAdmin, lock, unlock, open }: Kit): void {
  test('restores a user that was locked or dropped manually', async () => {
    const user = account()
    const password = await user.live()
    for (const edit of [lock(user.sql), `DROP USER ${user.sql}`]) {
      await asAdmin(edit)
      expect(await user.admits(password)).toBe(false)
      await user.apply()
      expect(await user.admits(password)).toBe(true)
    }
  })

  test('a revoked user that was unlocked manually does not get its password back, and is locked again', async () => {
    const user = account()
    const password = await user.live()
    user.revoke()
    await user.apply()
    await asAdmin(unlock(user.sql))
    expect(await user.admits(password)).toBe(false)
    await user.apply()
    user.secret.write({ is: 'notIssued' })
    expect(await user.apply()).not.toHaveProperty('hasOtherPassword')
  })

  test('after a restore of the database or of the Secret, the Secret wins', async () => {
    const user = account()
    const first = await user.live()
    const backup = user.secret.read().password
    const second = await user.live()
    const newest = user.secret.read().password

    user.secret.write(backup)
    await user.apply()
    expect([await user.admits(first), await user.admits(second)]).toEqual([true, false])
    // The database is now as its backup was, and a new operator has seen neither state.
    user.secret.write(newest)
    await user.apply(open())
    expect([await user.admits(first), await user.admits(second)]).toEqual([false, true])
  })

  test('an operator with a stale cache writes the current Secret', async () => {
    const user = account()
    const password = await user.live()
    const stale = user.desired()
    user.revoke()
    await user.apply()
    const answer = await open().converge(OWNER, [stale])
    expect(answer).toMatchObject({ results: [{ secretVersion: user.secret.read().secretVersion }] })
    expect(await user.admits(password)).toBe(false)
  })

  test('a second operator does not read or write while the first has the lock', async () => {
    const user = account()
    const password = await user.mint()
    const [hasRead, mayWrite] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const reread = async () => {
      const secret = user.secret.read()
      hasRead.resolve()
      await mayWrite.promise
      return secret
    }
    const first = open().converge(OWNER, [{ ...user.desired(), reread }])
    await hasRead.promise
    user.revoke()
    expect((await user.reconcile()).message).toContain('Another operator')
    mayWrite.resolve()
    await first
    await user.apply()
    expect(await user.admits(password)).toBe(false)
  })
}

function testReconciles({ account, asAdmin, open, server, isPostgresql, verifierOf }: Kit): void {
  const WRITES = isPostgresql
    ? 'SELECT pg_snapshot_xmax(pg_current_snapshot())::text'
    : "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^Com_(insert|update|alter|create|grant|revoke|kill)'"

  test('an idle reconciliation writes nothing, and needs a few queries on one connection for 30 users', async () => {
    const proxy = await startProxy(server().endpoint.port)
    const database = open({ port: proxy.port, tls: { mode: 'disable' } })
    const privileges = isPostgresql ? { role: 'app' } : { privileges: ['ALL'] }
    const users = Array.from({ length: 30 }, () => account({ ...privileges, countsSessions: true }, database))
    const verifier = await verifierOf('password')
    for (const user of users.slice(0, 10)) user.secret.mint(verifier, '2100-01-01T00:00:00Z')
    for (const user of users.slice(10, 20)) user.revoke()
    const isApplied = async (more = {}) => {
      const answer = await database.converge(
        OWNER,
        users.map((user) => ({ ...user.desired(), ...more })),
      )
      return 'results' in answer && answer.results.every((result) => result.state === 'Applied')
    }
    await eventually('all users are applied', isApplied)

    const [writes, messages] = [await asAdmin(WRITES), proxy.messages]
    expect(await isApplied({ reread: () => Promise.reject(new Error('not needed')) })).toBe(true)
    expect(await asAdmin(WRITES)).toEqual(writes)
    expect(proxy.messages - messages).toBeLessThanOrEqual(8)
    expect(proxy.connections).toBe(1)
  })

  test('a misspelled privilege is still reported after a revocation', async () => {
    const user = account({ privileges: ['SELCT'] })
    user.revoke()
    expect((await user.apply()).warnings).toEqual([expect.stringContaining('"SELCT"')])
  })

  test('a database that does not exist yet gets a warning', async () => {
    if (!isPostgresql) await asAdmin("GRANT SELECT ON later.* TO mintonce@'%'")
    const user = account({}, open({ database: 'later' }))
    expect((await user.apply()).warnings).toEqual([expect.stringContaining('"later" does not exist')])
    await asAdmin('CREATE DATABASE later')
    expect(await user.apply()).not.toHaveProperty('warnings')
  })

  test('sessions are counted, with their addresses', async () => {
    const [user, other] = [
      account({ username: 'counted', countsSessions: true }),
      account({ username: 'COUNTED' }),
    ]
    await other.connect(await other.live())
    const password = await user.live()
    await Promise.all([user.connect(password), user.connect(password)])
    const checkedAt = expect.stringMatching(/^\d{4}-.*\.\d{3}Z$/)
    expect((await user.apply()).sessions).toEqual({ count: 2, addresses: ['127.0.0.1'], checkedAt })
  })
}
