/** The schema behind `spec.server.poolerAuth`. test/control-plane/pgbouncer.test.ts adds a real PgBouncer. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import type { AccountSpec } from '../../../src/k8s/crds/account-set.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { asAdministrator, createLookupUser } from '../../support/databases/pgbouncer.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import { accepts } from '../../support/passwords/verify.ts'
import { IS_SOAK } from '../../support/soak.ts'
import { may, superuserOf } from './access-kit.ts'
import { createKit, sqlIn } from './kit.ts'
import { createSet } from './whole-reconciliation.ts'

const SERVERS = [
  ['PostgreSQL 18 in an imitation of RDS', () => startPostgresql('conda-forge', { imitatesRds: true })],
  ['PostgreSQL 15', () => startPostgresql('debian')],
] as const
const TABLE = 'mintonce_pooler.verifiers'

let server: DatabaseServer
let pgbouncer: Login
let roles = 0
const kit = createKit('postgresql', () => server)
const { asAdmin } = kit

const logIn = ({ username, password }: Login, database = 'postgres') =>
  kit.connect(username, password, { database })
const runPrinted = (message: string | undefined) => asAdministrator(server, sqlIn(message, 'SET'))
const listRows = async () =>
  (await asAdmin(`SELECT username FROM ${TABLE} ORDER BY 1`)).map(({ username }) => username)

async function createUser(options = '', username = `role${++roles}`): Promise<Login> {
  const password = newPassword()
  await asAdmin(`CREATE USER "${username.replaceAll('"', '""')}" PASSWORD '${password}' ${options}`)
  return { username, password }
}

/** Whether PgBouncer would accept the password. */
async function isAccepted(username: string, password: string, lookupUser = pgbouncer, database?: string) {
  const client = await logIn(lookupUser, database)
  const rows = await client.query(`SELECT verifier FROM mintonce_pooler.lookup($$${username}$$)`)
  client.close()
  return rows.some(({ verifier }) => accepts(String(verifier), password))
}

/** An AccountSet that does not have the field yet. */
async function createPlainSet(changes: Partial<Endpoint> = {}, account: Partial<AccountSpec> = {}) {
  const endpoint = { ...changes }
  const set = await createSet(kit, { endpoint, account })
  async function setLookupUser(user: string | undefined): Promise<void> {
    const poolerAuth = user === undefined ? undefined : { user }
    Object.assign(endpoint, { poolerAuth })
    set.edit({ server: { ...set.set().spec.server, poolerAuth } })
    await set.reconcile()
  }
  return { ...set, setLookupUser, problem: () => set.status().poolerAuth?.message }
}

async function createPooledSet(...args: Parameters<typeof createPlainSet>) {
  const set = await createPlainSet(...args)
  await set.setLookupUser('pgbouncer')
  expect(set.ready()).toMatchObject({ reason: 'Applied' })
  return set
}

describe.each(IS_SOAK ? SERVERS : SERVERS.slice(0, 1))('%s', (_, start) => {
  beforeAll(async () => {
    server = await start()
    pgbouncer = await createLookupUser(server)
  })
  afterAll(() => server?.stop())

  describe('without the schema', () => {
    beforeEach(dropSchema)
    testSetup()
  })
  describe('with the schema', () => {
    beforeEach(async () => {
      await dropSchema()
      await asAdministrator(server, codeOf('#pgbouncer-schema'))
    })
    testPasswords()
    testFailures()
    testSharing()
    testAccess()
  })
})

const dropSchema = async () =>
  void (await asAdmin(
    'DROP SCHEMA IF EXISTS mintonce_pooler CASCADE; DROP ROLE IF EXISTS mintonce_pooler_admin',
  ))

function testSetup(): void {
  test('prints SQL that creates the schema, and then adds the existing passwords', async () => {
    const set = await createPlainSet()
    const [account, member] = [await set.mint(), await set.mintPerson('ann')]
    await set.setLookupUser('pgbouncer')
    expect(set.problem()).toContain('The admin user cannot create a schema.')
    expect(set.user('app')).toMatchObject({ state: 'Failed', message: set.problem() })

    await runPrinted(set.problem())
    await set.resync()
    expect([set.ready().reason, set.problem()]).toEqual(['Applied', undefined])
    expect(await isAccepted(set.username, account.password)).toBe(true)
    expect(await isAccepted(member.username, member.password)).toBe(true)
  })

  test('is not ready before the first mint either', async () => {
    const set = await createPlainSet()
    await set.setLookupUser('pgbouncer')
    expect(set.ready()).toMatchObject({ reason: 'NotPrepared', message: set.problem() })
  })

  test('an admin user that can create the schema needs no SQL', async () => {
    await kit.forThisTest(
      'GRANT CREATE ON DATABASE postgres TO mintonce',
      'REVOKE CREATE ON DATABASE postgres FROM mintonce',
    )
    const set = await createPooledSet()
    expect(await isAccepted(set.username, (await set.mint()).password)).toBe(true)
  })

  test('writes nothing to a schema that another role has created under the same name', async () => {
    const set = await createPooledSet(await superuserOf(kit))
    await set.mint()
    // The operator's connection has already seen the real schema.
    await asAdmin(`DROP SCHEMA mintonce_pooler CASCADE; CREATE SCHEMA mintonce_pooler AUTHORIZATION app;
      CREATE TABLE ${TABLE} (username name, password_id text, verifier text, account_set text, PRIMARY KEY (username, password_id))`)
    const password = await mintWithoutWaiting(set)
    expect(await listRows()).toEqual([])
    expect(set.problem()).toContain('SCHEMA mintonce_pooler belongs to "app"')

    await asAdmin(sqlIn(set.problem(), 'SET'))
    await set.resync()
    expect(await isAccepted(set.username, password)).toBe(true)
  })
}

async function mintWithoutWaiting(set: Awaited<ReturnType<typeof createPlainSet>>): Promise<string> {
  const password = newPassword()
  set.storeMint('app', {}, await kit.verifierOf(password))
  await set.reconcile()
  return password
}

function testPasswords(): void {
  test('stays in sync through two minted passwords, a revocation and a removal', async () => {
    const set = await createPooledSet({}, { username: `O'Neil "\\ é ${++roles}` })
    const { username } = set.entry
    const [first, second] = [await set.mint(), await set.mint()]
    expect([await isAccepted(username, first.password), await isAccepted(username, second.password)]).toEqual(
      [false, true],
    )
    expect(await listRows()).toEqual([username])
    // A superuser can see which transaction has written each row.
    expect(
      await asAdmin(`SELECT FROM ${TABLE} v JOIN pg_authid r ON rolname = username AND r.xmin = v.xmin`),
    ).toHaveLength(1)

    await set.revoke()
    expect(await listRows()).toEqual([])
    await set.mint()
    await set.remove()
    expect(await listRows()).toEqual([])
  })

  test('follows a team member, and ignores an expired password before anything has revoked it', async () => {
    const set = await createPooledSet()
    const member = await set.mintPerson('ann')
    expect(await isAccepted(member.username, member.password)).toBe(true)
    await asAdmin(`ALTER ROLE "${member.username}" VALID UNTIL '2020-01-01'`)
    expect(await isAccepted(member.username, member.password)).toBe(false)

    set.edit({ teams: [] })
    await set.settle()
    expect(await listRows()).toEqual([])
  })

  test('repairs changed rows and objects, and writes nothing otherwise', async () => {
    const set = await createPooledSet()
    const [account, member] = [await set.mint(), await set.mintPerson('ann')]
    for (const sql of [
      `DELETE FROM ${TABLE}`,
      `UPDATE ${TABLE} SET verifier = 'other'`,
      `UPDATE mintonce_pooler.lookup_users SET lookup_user = 'app'`,
      `DROP TABLE ${TABLE}`,
      'DROP FUNCTION mintonce_pooler.lookup',
      'ALTER FUNCTION mintonce_pooler.lookup SECURITY INVOKER',
      'REVOKE USAGE ON SCHEMA mintonce_pooler FROM pgbouncer',
    ]) {
      await asAdmin(sql)
      await set.resync()
      expect(await isAccepted(set.username, account.password), sql).toBe(true)
      expect(await isAccepted(member.username, member.password), sql).toBe(true)
    }
    const readNextTransaction = () => asAdmin('SELECT pg_snapshot_xmax(pg_current_snapshot())::text')
    const before = await readNextTransaction()
    await set.resync()
    expect(await readNextTransaction()).toEqual(before)
  })

  test('after a restore, only the current passwords are accepted', async () => {
    const set = await createPooledSet()
    const [old, member] = [await set.mint(), await set.mintPerson('ann')]
    const dump = await server.dump()
    member.revoke()
    const current = await set.mint()
    await asAdmin('DROP SCHEMA mintonce_pooler CASCADE')
    await server.restore(dump)
    expect(await isAccepted(set.username, old.password)).toBe(true)

    await set.resync()
    expect(await isAccepted(set.username, current.password)).toBe(true)
    expect(await listRows()).toEqual([set.username])
  })
}

function testFailures(): void {
  test('a locked table prevents neither a revocation nor a new password, and its stale rows are ignored', async () => {
    const set = await createPooledSet()
    const [old, member] = [await set.mint(), await set.mintPerson('ann')]
    const session = await member.connect()
    const locker = await logIn(await superuserOf(kit))
    await locker.query(`BEGIN; LOCK ${TABLE} IN SHARE MODE`)

    member.revoke()
    const password = await mintWithoutWaiting(set)
    expect([member.isApplied(), await member.works(), await isAlive(session)]).toEqual([true, false, false])
    expect(set.user('app')).toMatchObject({
      state: 'Pending',
      message: expect.stringContaining('holds a lock'),
    })
    expect(await listRows()).toHaveLength(2)
    expect(await isAccepted(member.username, member.password)).toBe(false)
    expect([await old.works(), await isAccepted(set.username, old.password)]).toEqual([false, false])

    await locker.query('COMMIT')
    await set.resync()
    expect(await isAccepted(set.username, password)).toBe(true)
    expect(await listRows()).toEqual([set.username])
  })

  test('explains an unsuitable lookup user, and keeps the previous one working', async () => {
    const set = await createPooledSet()
    const { password } = await set.mint()
    await set.setLookupUser('mintonce')
    expect(set.problem()).toContain('is the admin user')
    await set.setLookupUser(set.username)
    expect(set.problem()).toContain('is managed by the AccountSet')
    await set.setLookupUser('missing')
    expect(set.problem()).toContain('"missing" in poolerAuth.user does not exist')
    expect(await isAccepted(set.username, password)).toBe(true)

    const other = await createUser('NOLOGIN', `it's "${++roles}"`)
    await kit.forThisTest(
      'REVOKE CONNECT ON DATABASE postgres FROM PUBLIC; GRANT CONNECT ON DATABASE postgres TO mintonce',
      'GRANT CONNECT ON DATABASE postgres TO PUBLIC',
    )
    await set.setLookupUser(other.username)
    for (const problem of ['cannot log in', 'cannot connect']) {
      expect(set.problem()).toContain(problem)
      await asAdmin(sqlIn(set.problem(), 'SET'))
      await set.resync()
    }
    expect(await isAccepted(set.username, password, other)).toBe(true)
    expect(
      await asAdmin("SELECT WHERE has_schema_privilege('pgbouncer', 'mintonce_pooler', 'USAGE')"),
    ).toEqual([])
  })
}

function testSharing(): void {
  test("a lookup user sees only its AccountSets, and removing the field deletes only that AccountSet's rows", async () => {
    const other = await createUser()
    const [first, second, third] = [await createPooledSet(), await createPooledSet(), await createPooledSet()]
    await third.setLookupUser(other.username)
    const [, ofSecond, ofThird] = [await first.mint(), await second.mint(), await third.mint()]
    expect(await isAccepted(third.username, ofThird.password)).toBe(false)
    expect(await isAccepted(third.username, ofThird.password, other)).toBe(true)

    await first.setLookupUser(undefined)
    expect(first.status()).not.toHaveProperty('poolerAuth')
    expect(await listRows()).toEqual([second.username, third.username].toSorted())
    expect(await isAccepted(second.username, ofSecond.password)).toBe(true)

    await (await logIn(server.endpoint as Login)).query(codeOf('#pgbouncer-drop'))
  })

  test.each(['CREATEROLE IN ROLE pg_signal_backend, pg_monitor', 'SUPERUSER'])(
    'a second admin user with %s shares the table after the printed GRANT',
    async (options) => {
      const first = await createPooledSet()
      const admin = await createUser(options)
      await asAdmin(`GRANT app TO ${admin.username} WITH ADMIN OPTION`)
      const second = await createPlainSet(admin)
      await second.setLookupUser('pgbouncer')
      expect(second.problem()).toContain('is not a member of mintonce_pooler_admin')
      await runPrinted(second.problem())
      await second.resync()
      for (const set of [first, second])
        expect(await isAccepted(set.username, (await set.mint()).password)).toBe(true)
    },
  )
}

function testAccess(): void {
  test('pg_read_all_data and pg_write_all_data can neither read nor forge rows', async () => {
    const set = await createPooledSet()
    const { password } = await set.mint()
    const user = await createUser('IN ROLE pg_read_all_data, pg_write_all_data, pgbouncer')
    const client = await logIn(user)
    expect(await client.query(`TABLE ${TABLE}`)).toEqual([])
    expect(await client.query(`UPDATE ${TABLE} SET verifier = 'x' RETURNING 1`)).toEqual([])
    await expect(client.query(`INSERT INTO ${TABLE} VALUES ('a', 'b', 'c', 'd')`)).rejects.toThrow(
      'row-level',
    )
    await client.query('SET ROLE pgbouncer')
    const [row] = await client.query(`SELECT verifier FROM mintonce_pooler.lookup('${set.username}')`)
    expect(accepts(String(row?.verifier), password)).toBe(false)
  })

  test('revokes privileges that others have granted', async () => {
    const set = await createPooledSet()
    await asAdmin(`GRANT ALL ON ALL TABLES IN SCHEMA mintonce_pooler TO PUBLIC, pgbouncer;
      GRANT ALL ON SCHEMA mintonce_pooler TO app, pgbouncer; ALTER TABLE ${TABLE} DISABLE ROW LEVEL SECURITY`)
    await set.resync()
    const client = await logIn(pgbouncer)
    for (const sql of [`TABLE ${TABLE}`, `TRUNCATE ${TABLE}`, 'CREATE TABLE mintonce_pooler.other ()'])
      expect(await may(client, sql), sql).toBe(false)
    expect(
      await asAdmin(`SELECT FROM pg_class WHERE oid = '${TABLE}'::regclass AND relrowsecurity`),
    ).toHaveLength(1)
  })

  test.each([
    [{ memberOf: ['mintonce_pooler_admin'] }, "PgBouncer's table of verifiers"],
    [{ role: 'pgbouncer' }, "PgBouncer's table of verifiers"],
    [{ username: 'mintonce_pooler_admin', adopt: true }, 'a role that the operator keeps'],
  ])('rejects an account with %j', async (fields, message) => {
    const set = await createPooledSet(await grantedSuperuser())
    set.edit({ accounts: [{ name: 'other', username: `role${++roles}`, ...fields }] })
    await set.reconcile()
    expect(set.user('other')).toMatchObject({ state: 'Failed', message: expect.stringContaining(message) })
  })

  test("no access level opens the schema in the application's database, whatever owners lists", async () => {
    const database = `shop${++roles}`
    const admin = await grantedSuperuser()
    await asAdmin(`CREATE DATABASE ${database} OWNER app`)
    const owners = ['app', admin.username, 'mintonce_pooler_admin']
    const set = await createPlainSet({ ...admin, database, adminDatabase: database, owners })
    const levels = ['read', 'write', 'owner'] as const
    set.edit({
      accounts: levels.map((access) => ({ name: access, username: `${database}_${access}r`, access })),
    })
    await set.settle()
    // The default privileges of the access levels now apply to the objects that the operator is about to create.
    await set.setLookupUser('pgbouncer')
    await set.settle()
    expect(JSON.stringify(set.status().users)).not.toContain('mintonce_pooler.')

    for (const access of levels) {
      const login = { username: `${database}_${access}r`, password: (await set.mint(access)).password }
      expect(await isAccepted(login.username, login.password, pgbouncer, database)).toBe(true)
      const client = await logIn(login, database)
      for (const sql of [
        `TABLE ${TABLE}`,
        `DELETE FROM ${TABLE}`,
        "SELECT mintonce_pooler.lookup('x')",
        'DROP SCHEMA mintonce_pooler CASCADE',
      ])
        expect(await may(client, sql), `${access}: ${sql}`).toBe(false)
    }
    await asAdmin(`DROP DATABASE ${database} WITH (FORCE)`)
  })
}

/** A superuser that may use the schema. */
async function grantedSuperuser(): Promise<Login> {
  const admin = await superuserOf(kit)
  await asAdmin(`GRANT mintonce_pooler_admin TO ${admin.username}`)
  return admin
}
