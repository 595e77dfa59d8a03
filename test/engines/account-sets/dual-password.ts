/** One user with two passwords, on MySQL and MariaDB. */
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Database } from '../../../controllers/databases/database.ts'
import type { DesiredUser, DualAccount } from '../../../controllers/databases/desired-user.ts'
import { resultFor } from '../../../controllers/operator/reconcile/status.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { type Client, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { IS_SOAK } from '../../support/soak.ts'
import { createSecret, type Kit, OWNER, sqlIn } from './kit.ts'
import { startProxy } from './proxy.ts'

let pairs = 0

function createAccount({ verifierOf }: Kit, credential: string) {
  let secret = createSecret()
  let fullRevokeId: string | undefined
  const self = {
    credential,
    isRemoved: false,
    read: (): DualAccount => ({ credential, ...secret.read(), fullRevokeId, isRemoved: self.isRemoved }),
    async mint(): Promise<string> {
      const password = newPassword()
      secret.mint(await verifierOf(password))
      return password
    },
    /** As a Login does. */
    retire: () => secret.write({ is: 'revoked', id: newPassword() }),
    revoke() {
      fullRevokeId = newPassword()
      secret.write({ is: 'revoked', id: fullRevokeId })
    },
    loseSecret() {
      secret = createSecret()
      fullRevokeId = undefined
    },
  }
  return self
}

/** A user with the accounts `a` and `b`. Their methods change only their Secrets. */
function createPair(kit: Kit, spec: Partial<DesiredUser> = {}) {
  const database = kit.open()
  const single = kit.account({ username: `pair-${++pairs}`, ...spec }, database)
  const [a, b] = [createAccount(kit, 'a'), createAccount(kit, 'b')]
  const accounts = [a, b]
  const read = () =>
    ({ password: { is: 'dual', accounts: accounts.map((each) => each.read()) }, secretVersion: '' }) as const
  const desired = (): DesiredUser => ({ ...single.desired(), ...read(), reread: async () => read() })

  async function reconcile(other: Database = database) {
    const answer = await other.converge(OWNER, [desired()])
    if ('problem' in answer) throw new Error(answer.problem.message)
    const [result] = answer.results
    if (!result) throw new Error('no result')
    return Object.fromEntries(accounts.map(({ credential }) => [credential, resultFor(credential, result)]))
  }
  async function settle() {
    let results = await reconcile()
    const isSettled = () => Object.values(results).every(({ state }) => state !== 'Pending')
    await eventually('no account is Pending', async () => {
      if (!isSettled()) results = await reconcile()
      return isSettled()
    })
    return results
  }
  async function apply() {
    const results = await settle()
    for (const { credential, read } of accounts) {
      expect(results[credential]?.message).toBeUndefined()
      expect(results[credential]).toMatchObject({ state: 'Applied', secretVersion: read().secretVersion })
    }
    return results
  }
  async function admits(...passwords: string[]): Promise<boolean[]> {
    const answers: boolean[] = []
    for (const password of passwords) answers.push(await single.admits(password))
    return answers
  }
  /** Both accounts get a password. */
  async function live(): Promise<[string, string]> {
    const passwords: [string, string] = [await a.mint(), await b.mint()]
    await apply()
    return passwords
  }
  const { sql, connect } = single
  return {
    a,
    b,
    accounts,
    single,
    sql,
    connect,
    desired,
    reconcile,
    settle,
    apply,
    admits,
    live,
    close: database.close,
  }
}
type Pair = ReturnType<typeof createPair>

/** Logs in again and again, with whichever password the application has. `stop` returns the answers. */
function keepLoggingIn(user: Pair, first: string) {
  let password = first
  let isRunning = true
  const answers: boolean[] = []
  const running = (async () => {
    while (isRunning) answers.push(await user.single.admits(password))
  })()
  async function stop() {
    isRunning = false
    await running
    return answers
  }
  onTestFinished(async () => void (await stop()))
  async function use(next: string) {
    password = next
    const count = answers.length
    await eventually(
      'the application has logged in with its password',
      async () => answers.length > count + 1,
    )
  }
  return { use, stop }
}

export function testDualPassword(kit: Kit): void {
  describe('dualPassword', () => {
    testRotation(kit)
    testRevokes(kit)
    testOtherPasswords(kit)
    testInterruptions(kit)
  })
  testSilentReplica(kit)
  testDefiners(kit)
}

function testRotation(kit: Kit): void {
  const { asAdmin, engine, forThisTest } = kit

  test('a rotation keeps the sessions, and the stored code can still be altered', async () => {
    const user = createPair(kit, { privileges: ['ALL'] })
    const first = await user.a.mint()
    await user.apply()
    const old = await user.connect(first, { database: 'my_app' })
    await old.query('CREATE VIEW of_pair AS SELECT 1 AS one; CREATE PROCEDURE of_pair() CALL later()')
    onTestFinished(
      async () => void (await asAdmin('DROP VIEW my_app.of_pair; DROP PROCEDURE my_app.of_pair')),
    )

    const second = await user.b.mint()
    await user.apply()
    expect(await user.admits(first, second, 'other')).toEqual([true, true, false])
    user.a.retire()
    expect((await user.apply()).a?.afterRevoke).toBe('SessionsKept')
    expect(await user.admits(first, second)).toEqual([false, true])
    expect(await isAlive(old)).toBe(true)
    const session = await user.connect(second, { database: 'my_app' })
    await session.query('ALTER VIEW of_pair AS SELECT 2 AS two; SHOW CREATE PROCEDURE of_pair')
  })

  test('minting replaces only the password of that account, even if the other account has none', async () => {
    if (engine === 'mysql')
      await forThisTest('SET GLOBAL password_history = 5', 'SET GLOBAL password_history = 0')
    const user = createPair(kit)
    const first = await user.a.mint()
    await user.apply()
    const second = await user.a.mint()
    expect((await user.apply()).b?.hasOtherPassword).toBeUndefined()
    expect(await user.admits(first, second)).toEqual([false, true])
    const [third, other] = await user.live()
    const fourth = await user.a.mint()
    await user.apply()
    expect(await user.admits(second, third, fourth, other)).toEqual([false, false, true, true])
  })

  test('reverts manual changes to a user, and sends no writes when nothing has changed', async () => {
    const user = createPair(kit)
    const passwords = await user.live()
    for (const edit of ["IDENTIFIED BY 'own'", 'ACCOUNT LOCK', 'PASSWORD EXPIRE']) {
      await asAdmin(`ALTER USER ${user.sql} ${edit}`)
      await user.apply()
      expect(await user.admits(...passwords, 'own'), edit).toEqual([true, true, false])
      await (await user.connect(passwords[0])).query('SELECT 1')
    }
    const proxy = await startProxy(kit.server().endpoint.port)
    let sent = ''
    proxy.edit = (data) => {
      sent += data.toString('latin1')
      return data
    }
    const idle = kit.open({ port: proxy.port, tls: { mode: 'disable' } })
    await idle.converge(OWNER, [])
    sent = ''
    await user.reconcile(idle)
    expect(sent).toContain('SELECT')
    expect(sent).not.toMatch(/ALTER USER|GET_LOCK|(?<!EXPLAIN )INSERT INTO/)
  })
}

function testRevokes(kit: Kit): void {
  test('a revocation outside a rotation terminates every session, and revoking both accounts locks the user', async () => {
    const user = createPair(kit)
    const [first, second] = await user.live()
    const sessions = [await user.connect(first), await user.connect(second)]
    user.a.revoke()
    expect((await user.apply()).a?.afterRevoke).toBe('SessionsEnded')
    expect(await Promise.all(sessions.map(isAlive))).toEqual([false, false])
    expect(await user.admits(first, second)).toEqual([false, true])

    const later = await user.connect(second)
    await user.apply()
    expect(await isAlive(later)).toBe(true)
    user.b.retire()
    expect((await user.apply()).b?.afterRevoke).toBeUndefined()
    expect([await isAlive(later), await user.admits(second)]).toEqual([false, [false]])
    await kit.asAdmin(kit.unlock(user.sql))
    expect(await user.admits(first, second, '')).toEqual([false, false, false])
  })

  test.each(['mint', 'retire'] as const)(
    'applies a revocation even if a %s follows it immediately',
    async (next) => {
      const user = createPair(kit)
      const [first, second] = await user.live()
      const session = await user.connect(first)
      user.a.revoke()
      await user.a[next]()
      await user.apply()
      expect([await isAlive(session), await user.admits(first, second)]).toEqual([false, [false, true]])
    },
  )

  test('does not mistake a password that a session has set for the password of the unminted account', async () => {
    const user = createPair(kit)
    const password = await user.a.mint()
    await user.apply()
    const session = await user.connect(password)
    const isMysql = kit.engine === 'mysql'
    await session.query(
      isMysql ? `SET PASSWORD = 'own' REPLACE '${password}'` : "SET PASSWORD = PASSWORD('own')",
    )
    expect(await user.admits('own')).toEqual([true])
    await user.apply()
    expect(await user.admits('own', password)).toEqual([false, true])
  })

  if (kit.engine !== 'mariadb') return
  test('stored code that could set a password blocks a revocation, and the user stays locked', async () => {
    const user = createPair(kit, { privileges: ['ALL'] })
    const [first, second] = await user.live()
    await (await user.connect(first, { database: 'my_app' })).query('CREATE PROCEDURE planted() CALL later()')
    user.a.revoke()
    const { a } = await user.settle()
    expect(a).toMatchObject({ state: 'Failed', message: expect.stringContaining('`planted`') })
    expect(await user.admits(first, second)).toEqual([false, false])
    await kit.asAdmin(sqlIn(a?.message, 'DROP'))
    await user.apply()
    expect(await user.admits(first, second)).toEqual([false, true])
  })
}

function testOtherPasswords(kit: Kit): void {
  const { asAdmin, createUser, engine } = kit
  async function adopt() {
    const user = createPair(kit, { adopt: true })
    const byHand = newPassword()
    await asAdmin(createUser(user.sql, byHand))
    return { user, byHand }
  }

  test('an application with a manually set password moves to a Login and rotates without downtime', async () => {
    const { user, byHand } = await adopt()
    const application = keepLoggingIn(user, byHand)
    const { a, b } = await user.apply()
    expect([a?.hasOtherPassword, b?.hasOtherPassword]).toEqual([true, undefined])
    let old = byHand
    for (const [next, retired] of [
      [user.b, user.a],
      [user.a, user.b],
    ] as const) {
      const password = await next.mint()
      await user.apply()
      await application.use(old)
      await application.use(password)
      retired.retire()
      await user.apply()
      await application.use(password)
      expect(await user.admits(old)).toEqual([false])
      old = password
    }
    expect(await application.stop()).not.toContain(false)
  })

  test.each(['mint', 'revoke'] as const)(
    'a manually set password is invalidated only by a %s request for its own account',
    async (act) => {
      const { user, byHand } = await adopt()
      await user.apply()
      await user.b[act]()
      await user.apply()
      expect(await user.admits(byHand)).toEqual([true])
      user.b.loseSecret()
      await user.a[act]()
      await user.apply()
      expect(await user.admits(byHand)).toEqual([false])
    },
  )

  test('a lost Secret locks nobody out', async () => {
    const user = createPair(kit)
    const [first, second] = await user.live()
    user.b.loseSecret()
    expect((await user.apply()).b?.hasOtherPassword).toBe(true)
    user.a.loseSecret()
    await user.apply()
    expect(await user.admits(first, second)).toEqual([true, true])
    const third = await user.b.mint()
    await user.apply()
    expect(await user.admits(first, second, third)).toEqual([true, false, true])
  })

  test('keeps a password that cannot coexist with a new one, and prints SQL that resolves the conflict', async () => {
    const user = createPair(kit, { adopt: true })
    const byHand = newPassword()
    const way =
      engine === 'mysql'
        ? `WITH sha256_password BY '${byHand}'`
        : `VIA unix_socket OR mysql_native_password USING PASSWORD('${byHand}')`
    await asAdmin(`CREATE USER ${user.sql} IDENTIFIED ${way}`)
    const definition = () => asAdmin(`SHOW CREATE USER ${user.sql}`)
    const before = await definition()
    expect((await user.apply()).a?.warnings?.join()).toContain('only if the user has the plugin')
    const minted = await user.b.mint()
    const { a, b } = await user.settle()
    expect([a?.state, b?.state]).toEqual(['Applied', 'Failed'])
    expect(await definition()).toEqual(before)
    await asAdmin(sqlIn(b?.message, 'ALTER USER').replace('ITS PRESENT PASSWORD', byHand))
    await user.apply()
    expect(await user.admits(byHand, minted)).toEqual([true, true])
  })

  async function moveFromOneAccount() {
    const user = createPair(kit)
    const earlier = Object.assign(createAccount(kit, 'earlier'), { isRemoved: true })
    const password = await earlier.mint()
    user.single.secret.write(earlier.read().password)
    await user.single.apply()
    user.accounts.push(earlier)
    return { user, earlier, password }
  }

  test('a removed account occupies one of the two password slots until it is revoked', async () => {
    const { user, earlier, password } = await moveFromOneAccount()
    const session = await user.connect(password)
    const second = await user.b.mint()
    await user.apply()
    const first = await user.a.mint()
    const third = await user.b.mint()
    const { a } = await user.reconcile()
    expect(a).toMatchObject({ state: 'Pending', message: expect.stringContaining('b and earlier') })
    expect(await user.admits(password, first, second, third)).toEqual([true, false, false, true])
    earlier.retire()
    await user.apply()
    expect(await user.admits(password, first, third)).toEqual([false, true, true])
    expect(await isAlive(session)).toBe(true)
  })

  test('revokes the password of a removed account even if the new accounts have seen no earlier revocation', async () => {
    const { user, earlier, password } = await moveFromOneAccount()
    earlier.revoke()
    await user.apply()
    expect(await user.admits(password)).toEqual([false])
  })
}

/** Each one prepares a change, and returns the passwords that must work all along, afterwards, and no longer. */
const CHANGES = {
  async 'minting alongside a manually set password'(user: Pair, byHand: string) {
    return { always: [byHand], after: [await user.b.mint()], ended: [] }
  },
  async 'a second mint'(user: Pair) {
    const [first, second] = await user.live()
    return { always: [first], after: [await user.b.mint()], ended: [second] }
  },
  async 'a retirement'(user: Pair) {
    const [first, second] = await user.live()
    user.b.retire()
    return { always: [first], after: [], ended: [second] }
  },
  async 'revoking alongside a manually set password'(user: Pair, byHand: string) {
    const second = await user.b.mint()
    await user.apply()
    const session = await user.connect(second)
    user.b.revoke()
    return { always: [], after: [byHand], ended: [second], session }
  },
}

function testInterruptions(kit: Kit): void {
  /** A kill before a read leaves the same state as a kill before the next write. */
  const isWorthKilling = (statement: string) => IS_SOAK || /ALTER USER|INSERT INTO|KILL|CALL/.test(statement)

  test.each(Object.entries(CHANGES))(
    'the operator recovers after being killed at any statement of %s',
    async (_, prepare) => {
      const proxy = await startProxy(kit.server().endpoint.port)
      for (let allowed = 0, wasKilled = true; wasKilled; allowed++) {
        const user = createPair(kit, { adopt: true })
        const byHand = newPassword()
        await kit.asAdmin(kit.createUser(user.sql, byHand))
        const change = await prepare(user, byHand)
        const killed = kit.open({ port: proxy.port, tls: { mode: 'disable' } })
        await killed.converge(OWNER, [])

        let sent = 0
        proxy.edit = (data) => {
          if (!isWorthKilling(data.toString('latin1')) || sent++ < allowed) return data
          proxy.cutsFrom = 0
          proxy.disconnect()
          return Buffer.alloc(0)
        }
        await killed.converge(OWNER, [user.desired()])
        await killed.close()
        wasKilled = proxy.cutsFrom === 0
        Object.assign(proxy, { cutsFrom: Number.POSITIVE_INFINITY, edit: (data: Buffer) => data })

        const when = `killed after ${allowed} statements`
        expect(wasKilled || allowed > 1, when).toBe(true)
        expect(await user.admits(...change.always), when).not.toContain(false)
        await user.apply()
        expect(await user.admits(...change.always, ...change.after), when).not.toContain(false)
        expect(await user.admits(...change.ended), when).not.toContain(true)
        if ('session' in change) expect(await isAlive(change.session as Client), when).toBe(false)
        await user.close()
      }
    },
  )
}

function testSilentReplica(kit: Kit): void {
  test('a revocation that waits for a replica reports that the other password is locked out too', async () => {
    const user = createPair(kit)
    const [first, second] = await user.live()
    const replica = await startProxy(kit.server().endpoint.port)
    replica.cutsFrom = 1
    user.a.revoke()
    const { b } = await user.reconcile(
      kit.open({ replicas: [{ host: kit.server().endpoint.host, port: replica.port }] }),
    )
    expect(b).toMatchObject({
      state: 'Pending',
      staysLocked: true,
      message: expect.stringMatching(/application cannot log in.*replica/),
    })
    expect(await user.admits(first, second)).toEqual([false, false])
    await user.apply()
    expect(await user.admits(first, second)).toEqual([false, true])
  })
}

function testDefiners({ account, asAdmin, engine, open }: Kit): void {
  /** The operator reuses its last search, and gives up if the server is slow. */
  const warningsOf = async (user: ReturnType<Kit['account']>) => {
    const database = open()
    const { warnings = [] } = await user.reconcile(database)
    await database.close()
    return warnings.join(' ')
  }

  test.each([
    ['view `a:``b`', 'CREATE VIEW `a:``b` AS SELECT 1 AS one', 'DROP VIEW my_app.`a:``b`'],
    ['procedure `tidy_up`', 'CREATE PROCEDURE tidy_up() DO 0', 'DROP PROCEDURE my_app.tidy_up'],
  ])('warns that an alternating user is the definer of the %s', async (name, create, drop) => {
    const user = account({ privileges: ['ALL'], rotates: 'twoUsers' })
    const session = await user.connect(await user.live(), { database: 'my_app' })
    expect(await warningsOf(user)).not.toContain('definer')
    await session.query(create)
    onTestFinished(async () => void (await asAdmin(drop)))
    await expect.poll(() => warningsOf(user)).toContain(`definer of the ${name}`)
    expect(
      await warningsOf(Object.assign(user, { spec: { ...user.spec, rotates: 'oneUser' } })),
    ).not.toContain('definer')
  })

  if (engine !== 'mariadb') return
  test("reports in advance any stored code that would block the revocation of a Login's user", async () => {
    const user = account({ privileges: ['ALL'], rotates: 'oneUser' })
    const session = await user.connect(await user.live(), { database: 'my_app' })
    await session.query('CREATE PROCEDURE nightly() CALL later()')
    const blockingCode = 'the procedure `my_app`.`nightly`'
    await expect
      .poll(() => user.reconcile(open()))
      .toMatchObject({
        blockingCode,
        warnings: [expect.stringContaining(`${blockingCode}, which could set`)],
      })
  })
}
