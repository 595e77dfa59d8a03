/** The operator reports each write that undoes somebody else's change, and no other. */
import { describe, expect, test, vi } from 'vitest'
import { isAlive } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { allowedOf, createShop, superuserOf } from './access-kit.ts'
import { type Kit, OWNER, poolWith } from './kit.ts'
import { createSet, outsideChanges, printedSql } from './whole-reconciliation.ts'

export function testRepairs(kit: Kit): void {
  describe('repairs', () => {
    testReports(kit)
    testRenames(kit)
    testOutdatedSpec(kit)
    if (kit.isPostgresql) testHiddenVerifiers(kit)
    else testDualPasswords(kit)
  })
}

function testReports(kit: Kit): void {
  const { asAdmin, isPostgresql } = kit
  const { setPassword, eraseMarker } = outsideChanges(kit)

  test('reports each change to an account once, also after a restart', async () => {
    const set = await createSet(kit)
    const user = set.username
    const credentials = await set.mint()
    const ofEngine = isPostgresql
      ? [
          [`ALTER ROLE ${user} VALID UNTIL '2001-01-01'`, 'Expiry'],
          [`REVOKE app FROM ${user} GRANTED BY mintonce`, 'Privileges'],
          [`ALTER ROLE ${user} RESET role`, 'Role'],
        ]
      : [
          [setPassword(user, 'Replaced-1'), 'Password'],
          [`ALTER USER ${user} PASSWORD EXPIRE`, 'Expiry'],
          [`REVOKE SELECT ON \`my\\_app\`.* FROM ${user}`, 'Privileges'],
        ]
    for (const [sql = '', change] of [
      [kit.lock(user), 'Locked'],
      ...ofEngine,
      [`DROP USER ${user}`, 'Dropped'],
    ]) {
      await asAdmin(sql)
      expect(await set.resync(set.startTeamProcess()), sql).toEqual([`${user} ${change}`])
      expect(await credentials.works(), sql).toBe(true)
    }
    expect(await set.resync()).toEqual([])
  })

  test('reports a revoked password that was restored, and removes it again', async () => {
    const set = await createSet(kit)
    const [credentials, jane] = [await set.mint(), await set.mintPerson('jane')]
    jane.revoke()
    await set.revoke()
    expect(set.takeRepairs()).toEqual([])

    set.events.length = 0
    await asAdmin(
      `${setPassword(set.username, credentials.password)}; ${setPassword(jane.username, jane.password)}`,
    )
    const session = await credentials.connect()
    expect(await set.resync()).toEqual([`${set.username} Unlocked`, `${jane.username} Unlocked`])
    expect(set.events.filter(({ reason }) => reason === 'UserRepaired')).toMatchObject([
      { type: 'Warning', note: expect.stringContaining(set.username) },
      { type: 'Warning', note: expect.stringContaining(jane.username) },
    ])
    await asAdmin(kit.unlock(set.username))
    expect([await credentials.works(), await jane.works(), await isAlive(session)]).toEqual([
      false,
      false,
      false,
    ])
  })

  test('does not let a clone of the cluster restore a revoked password', async () => {
    const first = await createSet(kit)
    const credentials = await first.mint()
    const second = await createSet(kit, { name: first.name })
    second.store(first.secret('app'))
    await first.revoke()
    await second.resync()
    expect([await credentials.works(), second.user('app').hasStalePassword]).toEqual([false, true])
  })

  test('sets a condition when a clone of the cluster keeps restoring a replaced password', async () => {
    const first = await createSet(kit)
    await first.mint()
    const second = await createSet(kit, { name: first.name })
    second.store(first.secret('app'))
    await first.mint()
    for (const _ of [1, 2, 3]) for (const set of [second, first]) await set.resync()
    expect(first.status().conditions).toMatchObject([
      { type: 'Ready', status: 'True' },
      { type: 'RepeatedRepairs', status: 'True', message: expect.stringContaining('second writer') },
    ])
  })

  test('prints the SQL that locks a revoked user whose ownership marker was erased', async () => {
    const set = await createSet(kit)
    const [credentials, jane] = [await set.mint(), await set.mintPerson('jane')]
    await asAdmin(`${eraseMarker(set.username)}; ${eraseMarker(jane.username)}`)
    jane.revoke()
    await set.revoke()
    const rows = [set.user('app'), set.team()?.unapplied?.[0]]
    expect(rows).toMatchObject([{ state: 'Failed' }, { state: 'Failed' }])
    expect([await credentials.works(), await jane.works()]).toEqual([true, true])
    expect(set.ready().message).toContain(`${jane.credential} has failed`)
    for (const row of rows) await asAdmin(printedSql(row.message))
    expect([await credentials.works(), await jane.works()]).toEqual([false, false])
  })
}

function testRenames(kit: Kit): void {
  const { rename } = outsideChanges(kit)

  test.for(['a revoke', 'a resync and a revoke', 'its removal'])(
    'locks a renamed user at %s',
    async (when) => {
      const set = await createSet(kit)
      const [credentials, newName] = [await set.mint(), `${set.name}_new`]
      await kit.asAdmin(rename(set.username, newName))
      const session = await credentials.connect(newName)
      if (when === 'a resync and a revoke') {
        await set.resync()
        expect([set.status().strayUsers?.[0]?.username, await credentials.works(newName)]).toEqual([
          newName,
          true,
        ])
      }
      await (when === 'its removal' ? set.remove() : set.revoke())
      expect([await credentials.works(newName), await isAlive(session)]).toEqual([false, false])
      expect(set.takeRepairs()).toContain(`${newName} Renamed`)
      expect([set.ready().status, set.status().strayUsers]).toEqual(['True', undefined])
    },
  )

  test.for(['jané_%', 'a"b\\'])(
    'locks the renamed team member %s before their revocation is applied',
    async (person) => {
      const set = await createSet(kit)
      const [jane, newName] = [await set.mintPerson(person), `${set.name}_new`]
      await kit.asAdmin(rename(jane.username, newName))
      jane.revoke()
      await set.reconcile()
      expect([jane.isApplied(), await jane.works(newName)]).toEqual([true, false])
    },
  )

  test('locks a renamed team member who has minted again since their revocation', async () => {
    const set = await createSet(kit)
    const [jane, newName] = [await set.mintPerson('jane'), `${set.name}_new`]
    await kit.asAdmin(rename(jane.username, newName))
    jane.revoke()
    jane.mint(await kit.verifierOf(newPassword()))
    await set.reconcile()
    expect([jane.isApplied(), await jane.works(newName)]).toEqual([true, false])
  })

  test.for(kit.isPostgresql ? ['app'] : ['app', 'app-a'])(
    'locks the renamed user of %s before reporting a revocation that the watch had not delivered',
    async (account) => {
      const set = await createSet(kit, { account: account === 'app' ? {} : { dualPassword: true } })
      const [credentials, newName] = [await set.mint(account), `${set.name}_new`]
      await kit.asAdmin(rename(set.username, newName))
      const session = await credentials.connect(newName)
      const outdated = set.watched()
      set.storeRevoke(account)
      const secretVersion = set.secret(account).metadata.resourceVersion

      // The sweep rereads the Secret before it creates the missing user.
      await set.reconcile(outdated)
      expect(set.user(account)).toMatchObject({ state: 'Pending', secretVersion })
      await set.reconcile()
      expect(set.user(account)).toMatchObject({ state: 'Applied', secretVersion })
      expect([await credentials.works(newName), await isAlive(session)]).toEqual([false, false])
    },
  )

  test('finds a user that is renamed after the sweep has first read it', async () => {
    const user = kit.account({ username: 'renamed_late' })
    await user.live()
    user.revoke()
    let renaming: Promise<unknown> | undefined
    const pool = poolWith(({ findUsers }) => ({
      async findUsers(usernames) {
        const users = await findUsers(usernames)
        renaming ??= kit.asAdmin(rename('renamed_late', 'renamed_late_new'))
        await renaming
        return users
      },
    }))
    const answer = await kit.open({}, { pool }).converge(OWNER, [user.desired()], [], { searchScope: 'all' })
    expect(answer).toMatchObject({
      openUsers: expect.arrayContaining([expect.objectContaining({ username: 'renamed_late_new' })]),
    })
  })
}

function testOutdatedSpec(kit: Kit): void {
  const TRIES = ['SELECT * FROM orders', 'DELETE FROM orders']

  /** An account and a team member, who have this access level. */
  async function createSetWith(first: 'read' | 'write') {
    const shop = await createShop(kit, { createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    await (await shop.enter(owner)).query('CREATE TABLE orders (total INT)')
    const set = await createSet(kit, { isEmpty: true, open: () => shop.open() })
    function setAccess(access: typeof first): void {
      set.edit({
        accounts: [{ name: 'app', username: set.username, access }],
        teams: [{ name: 'analysts', maxTTL: '8h', access }],
      })
    }
    setAccess(first)
    await set.settle()
    const [app, jane] = [await set.mint(), await set.mintPerson('jane')]
    const enter = (username: string, password: string) =>
      kit.connect(username, password, { database: shop.name })
    const listAllowed = async () => [
      await allowedOf(await enter(set.username, app.password), TRIES),
      await allowedOf(await enter(jane.username, jane.password), TRIES),
    ]
    return { set, setAccess, listAllowed }
  }

  test('an operator that is behind neither grants write nor takes read away', async () => {
    const { set, setAccess, listAllowed } = await createSetWith('read')
    const behind = set.startTeamProcess()
    await behind.settle()
    setAccess('write')
    const outdated = set.watched()
    await set.settle()
    expect(await listAllowed()).toEqual([TRIES, TRIES])
    setAccess('read')
    await set.settle()

    await behind.reconcile(outdated)
    expect(await listAllowed()).toEqual([[TRIES[0]], [TRIES[0]]])
  })

  test.runIf(kit.engine === 'postgresql')(
    'an entry keeps its role until the replacement may be granted',
    async () => {
      const shop = await createShop(kit, { createDatabase: true })
      const owner = await shop.add({ access: 'owner' })
      await shop.apply()
      const set = await createSet(kit, { isEmpty: true, open: () => shop.open() })
      const [before, after] = [`${set.name}_before`, `${set.name}_after`]
      await kit.asAdmin(
        `CREATE ROLE ${before}; CREATE ROLE ${after}; GRANT ${before}, ${after} TO mintonce WITH ADMIN OPTION`,
      )
      await (
        await shop.enter(owner)
      ).query(`CREATE TABLE orders (total INT); GRANT SELECT ON orders TO ${before}, ${after};
      GRANT CONNECT ON DATABASE ${shop.name} TO ${before}, ${after}; GRANT DELETE ON orders TO ${after}`)
      const entry = { name: 'app', username: set.username }
      set.edit({ accounts: [{ ...entry, memberOf: [before] }] })
      await set.settle()
      const { password } = await set.mint()
      const listAllowed = async () =>
        allowedOf(await kit.connect(set.username, password, { database: shop.name }), TRIES)

      set.edit({ accounts: [{ ...entry, memberOf: [after] }] })
      const outdated = set.watched()
      set.edit({ teams: [{ name: 'analysts', maxTTL: '8h', access: 'read' }] })
      await set.reconcile(outdated)
      expect(await listAllowed()).toEqual([TRIES[0]])
      await set.settle()
      expect(await listAllowed()).toEqual(TRIES)
    },
  )

  test('a revocation does not wait for a reread that hangs, and nothing is granted without it', async () => {
    const { set, setAccess, listAllowed } = await createSetWith('read')
    const revocation = new AbortController()
    const hanging = vi.spyOn(set.services.cluster, 'getSet').mockImplementation(() => {
      revocation.abort()
      return new Promise(() => undefined)
    })
    setAccess('write')
    await set.reconcile({ ...set.watched(), revocationWaiting: revocation.signal })
    // After the time limit, the message would blame the Kubernetes API.
    expect(set.user('app').message).toContain('has just changed')
    expect(await listAllowed()).toEqual([[TRIES[0]], [TRIES[0]]])

    hanging.mockRestore()
    await set.settle()
    expect(await listAllowed()).toEqual([TRIES, TRIES])
  })

  test('going from write to read does not reread the AccountSet', async () => {
    const { set, setAccess, listAllowed } = await createSetWith('write')
    setAccess('read')
    expect(await set.reconcile()).not.toContain('get set')
    expect(await listAllowed()).toEqual([[TRIES[0]], [TRIES[0]]])
  })
}

function testHiddenVerifiers(kit: Kit): void {
  const { setPassword } = outsideChanges(kit)

  test('undoes a replaced password only if the admin user could read the verifier when it set it', async () => {
    // Other tests give the usual admin user pg_read_all_data, which includes pg_authid.
    const endpoint = { username: 'least_admin', password: newPassword() }
    await kit.asAdmin(`CREATE USER least_admin CREATEROLE PASSWORD '${endpoint.password}';
      GRANT pg_signal_backend, pg_read_all_stats TO least_admin`)
    const set = await createSet(kit, { endpoint, account: { role: '' } })
    const first = await set.mint()
    await kit.asAdmin(setPassword(set.username, 'replaced'))
    expect([await set.resync(), set.user('app').warnings]).toEqual([[], undefined])

    Object.assign(endpoint, await superuserOf(kit))
    const asSuperuser = set.startTeamProcess()
    expect([await set.resync(asSuperuser), await first.works()]).toEqual([[], false])
    expect(set.user('app').warnings).toEqual([expect.stringContaining('differs from the minted one')])

    const other = await createSet(kit, { endpoint })
    const [old, current] = [await other.mint(), await other.mint()]
    await kit.asAdmin(setPassword(other.username, old.password))
    expect(await other.resync()).toEqual([`${other.username} Password`])
    expect([await old.works(), await current.works()]).toEqual([false, true])
  })
}

function testDualPasswords(kit: Kit): void {
  const { setPassword, rename } = outsideChanges(kit)

  test('reports changes to a user with two passwords, but not its rotations', async () => {
    const set = await createSet(kit, { account: { dualPassword: true } })
    const user = set.username
    const [a, b] = [await set.mint('app-a'), await set.mint('app-b')]
    await set.revoke('app-a')
    expect(await set.resync()).toEqual([])

    await kit.asAdmin(setPassword(user, a.password))
    expect(await set.resync(set.startTeamProcess())).toEqual([`${user} Password`])
    expect([await a.works(), await b.works()]).toEqual([false, true])
    await kit.asAdmin(kit.lock(user))
    expect(await set.resync()).toEqual([`${user} Locked`])

    await kit.asAdmin(rename(user, `${set.name}_new`))
    await set.revoke('app-b')
    expect([set.takeRepairs(), await b.works(`${set.name}_new`)]).toEqual([
      [`${user} Dropped`, `${set.name}_new Renamed`],
      false,
    ])
    await kit.asAdmin(kit.unlock(user))
    expect(await set.resync()).toEqual([`${user} Unlocked`])
  })
}
