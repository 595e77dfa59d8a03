/** The operator, `import` and `rotate-admin`, when `server.host` is a real PgBouncer that drops their settings. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { asAdmin as inspect, logIn } from '../../cli/import/postgresql/connection.ts'
import { readSessionProfile } from '../../cli/import/postgresql/profile.ts'
import { openPostgresql } from '../../cli/import/postgresql/server.ts'
import { TRY_LOCK, UNLOCK } from '../../controllers/databases/postgresql/advisory-locks.ts'
import { type ClientOptions, openClient, type Query } from '../../controllers/databases/postgresql/client.ts'
import { sessionCalls } from '../../controllers/databases/postgresql/sessions.ts'
import { isAlive } from '../support/databases/logins.ts'
import { LOOK_ALIKES } from '../support/databases/look-alikes.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword, runOnce } from '../support/databases/server.ts'
import { allowedOf, createShop, superuserOf } from './account-sets/access-kit.ts'
import { createKit } from './account-sets/kit.ts'
import { createPlace } from './rotate-admin/place.ts'
import { POOL_SIZE, startRotatingPooler } from './rotating-pooler.ts'

let server: DatabaseServer
let lookupUser: Login
let databases = 0
const kit = createKit('postgresql', () => server)
const { asAdmin } = kit

beforeAll(async () => {
  server = await startPostgresql('conda-forge')
  lookupUser = await superuserOf(kit)
})
afterAll(() => server?.stop())

/** What a client could have left in its session. PgBouncer sets the application's name for each client. */
const SESSION_STATE = `
  SELECT current_user, (SELECT pg_catalog.count(*) FROM pg_catalog.pg_prepared_statements) AS statements,
    (SELECT pg_catalog.json_object_agg(name, setting) FROM pg_catalog.pg_settings
      WHERE name OPERATOR(pg_catalog.<>) 'application_name') AS settings`

const listLocks = () => asAdmin("SELECT pid FROM pg_locks WHERE locktype = 'advisory'")

async function startPooler(lines: readonly string[]) {
  const port = await startRotatingPooler(server, lookupUser, lines)

  /**
   * Occupies every session of a pool at once, as the pooler's other clients. That also fills the pool. Statement mode allows
   * no open transaction, so the clients wait for a lock instead.
   */
  async function readSessions({ username, password }: Login, database: string) {
    const gate = await kit.connect(lookupUser.username, lookupUser.password, { database })
    await gate.query('SELECT pg_catalog.pg_advisory_lock(0)')
    const states = Array.from({ length: POOL_SIZE }, async () => {
      const client = await kit.connect(username, password, { port, database })
      const sql = `${SESSION_STATE} FROM pg_catalog.pg_advisory_xact_lock_shared(0)`
      return client.query(sql).finally(() => client.close())
    })
    await expect.poll(listLocks, { timeout: 30_000 }).toHaveLength(POOL_SIZE + 1)
    await runOnce(gate, 'SELECT pg_catalog.pg_advisory_unlock(0)')
    return Promise.all(states)
  }
  return { port, readSessions }
}

describe.each([
  ['session mode', ['pool_mode = session']],
  ['transaction mode', ['pool_mode = transaction']],
  [
    'transaction mode, with some settings tracked',
    ['pool_mode = transaction', 'track_extra_parameters = search_path, default_transaction_read_only'],
  ],
  ['statement mode', ['pool_mode = statement']],
])('in %s', (mode, lines) => {
  const hasTransactions = mode !== 'statement mode'

  /** A pooler, and a new superuser with a new admin database, in which `prepare` has run. */
  async function setUp(prepare: (names: { user: string; database: string }) => string = () => '') {
    const adminUser = await superuserOf(kit)
    const database = `admin${++databases}`
    await asAdmin(`CREATE DATABASE ${database}`)
    const direct = await kit.connect(adminUser.username, adminUser.password, { database })
    await direct.query(prepare({ user: adminUser.username, database }))
    const pooler = await startPooler(lines)
    const changes = { ...adminUser, port: pooler.port, adminDatabase: database }
    const endpoint = { ...server.endpoint, ...changes }
    const readSessions = (name = database) => pooler.readSessions(adminUser, name)

    async function open(options?: ClientOptions) {
      const client = await openClient(endpoint, endpoint, options)
      onTestFinished(client.close)
      return client
    }
    return { changes, endpoint, direct, open, readSessions, before: await readSessions() }
  }

  const withLookAlikes = ({ database }: { database: string }) => `GRANT CREATE ON SCHEMA public TO PUBLIC;
    ${LOOK_ALIKES}; ALTER DATABASE ${database} SET search_path = public, pg_catalog`

  describe('the operator', () => {
    test.each([
      ['look-alikes come first in the search path', withLookAlikes],
      [
        'the admin user has its own search path',
        ({ user }: { user: string }) => `ALTER ROLE ${user} SET search_path = pg_catalog, pg_temp`,
      ],
    ])('revokes a password if %s, and leaves nothing behind', async (_, prepare) => {
      const { changes, before, readSessions } = await setUp(prepare)
      const operator = kit.open(changes)
      const user = kit.account({}, operator)
      const password = await user.live()
      const session = await user.connect(password)
      user.revoke()
      await user.apply()
      expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])

      expect(await listLocks()).toEqual([])
      operator.close()
      expect(await readSessions()).toEqual(before)
    })

    test("creates a database and prepares its access levels, despite the owner's functions and settings", async () => {
      const { changes, readSessions } = await setUp()
      const shop = await createShop(kit, { ...changes, createDatabase: true })
      const owner = await shop.add({ access: 'owner' })
      await shop.apply()
      const session = await shop.enter(owner)
      await session.query(`CREATE TABLE t (a INT); CREATE VIEW v AS TABLE t; ${LOOK_ALIKES}`)
      for (const setting of [
        'search_path = public, pg_catalog',
        'default_transaction_read_only = on',
        'restrict_nonsystem_relation_kind = view',
      ])
        await session.query(`ALTER DATABASE ${shop.sql} SET ${setting}`)
      // Only new sessions get those settings.
      await asAdmin(
        `SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = '${shop.name}'`,
      )
      const before = await readSessions(shop.name)

      const reader = await shop.add({ access: 'read' })
      expect(JSON.stringify(await shop.apply())).not.toMatch(/trapped|cannot prepare|could not grant/)
      expect(await readSessions(shop.name)).toEqual(before)
      await asAdmin(`ALTER DATABASE ${shop.sql} RESET ALL`)
      const statements = ['TABLE t', 'TABLE v', 'DELETE FROM t']
      expect(await allowedOf(await shop.enter(reader), statements)).toEqual(['TABLE t', 'TABLE v'])
    })

    test('reports that the admin database is read-only', async () => {
      const { changes } = await setUp(
        ({ database }) => `ALTER DATABASE ${database} SET default_transaction_read_only = on`,
      )
      expect(await kit.problemOf(changes)).toMatchObject({ reason: 'ReadOnly' })
    })
  })

  describe('a client', () => {
    /** For each setting: a hostile default, and the value in the client's transactions. */
    const SETTINGS = {
      search_path: ['public', expect.stringMatching(/^pg_catalog, ?pg_temp$/)],
      role: ['app', 'none'],
      transaction_isolation: ['serializable', 'read committed'],
      jit: ['on', 'off'],
      lock_timeout: ['1h', '2s'],
      statement_timeout: ['1h', '20s'],
      idle_in_transaction_session_timeout: ['1h', '2min'],
      plan_cache_mode: ['force_custom_plan', 'force_generic_plan'],
      synchronous_commit: ['remote_apply', 'local'],
    }
    const READ = `SELECT ${Object.keys(SETTINGS).map((name) => `current_setting('${name}') AS ${name}`)}`
    const EXPECTED = [Object.fromEntries(Object.entries(SETTINGS).map(([name, [, value]]) => [name, value]))]
    const toHostileDefaults = (target: string) =>
      Object.entries(SETTINGS)
        .map(
          ([name, [value]]) =>
            `ALTER ${target} SET ${name.replace(/^transaction/, 'default_$&')} = '${value}'`,
        )
        .join('; ')

    test.each(['database', 'user'] as const)(
      'has every setting in every transaction, despite the defaults of its %s',
      async (kind) => {
        const { open, before, readSessions } = await setUp((names) =>
          toHostileDefaults(`${kind} ${names[kind]}`),
        )
        const { query, firstRows, close } = await open({
          keepsPlans: true,
          commitsLocally: true,
          firstQuery: READ,
        })
        const fail = () => expect(query('SELECT 1 / 0')).rejects.toThrow('division by zero')
        async function expectSettings(): Promise<void> {
          const [plain, , withValues] = await Promise.all([
            query(READ),
            fail(),
            query(`${READ} WHERE $1`, [true]),
          ])
          expect([plain, withValues]).toEqual([EXPECTED, EXPECTED])
        }

        expect(firstRows).toEqual(EXPECTED)
        await expectSettings()
        if (hasTransactions) {
          await query(TRY_LOCK, [1, 1])
          await expectSettings()
          await query(UNLOCK, [1, 1])
          await query('BEGIN READ ONLY')
          expect(await query(READ)).toEqual(EXPECTED)
          await query('COMMIT')
        }
        await expect(query('SELECT 1 / $1', [0])).rejects.toThrow('division by zero')
        await expectSettings()
        close()
        expect(await readSessions()).toEqual(before)
      },
    )

    test("does not wait for another client's serializable transaction", async () => {
      const { open, direct } = await setUp(({ database }) =>
        ['isolation = serializable', 'read_only = on', 'deferrable = on']
          .map((setting) => `ALTER DATABASE ${database} SET default_transaction_${setting}`)
          .join('; '),
      )
      await direct.query('BEGIN ISOLATION LEVEL SERIALIZABLE; CREATE TABLE t ()')
      const { query } = await open()
      expect(await query('SELECT 1 AS one')).toEqual([{ one: 1 }])
      expect(await query('SELECT $1::int AS one', [1])).toEqual([{ one: 1 }])
    })
  })

  describe.runIf(hasTransactions)('a client that reserves its session', () => {
    test('keeps the locks of a transaction that it has begun', async () => {
      const { open, direct } = await setUp(() => 'CREATE TABLE t ()')
      const { query } = await open()
      await query('BEGIN READ ONLY; LOCK TABLE public.t IN ACCESS SHARE MODE')
      await query('SELECT $1::int', [1])
      await expect(direct.query('BEGIN; LOCK TABLE t NOWAIT')).rejects.toThrow('could not obtain lock')
    })

    test('holds an advisory lock alone, commits meanwhile, and releases it', async () => {
      const { open, direct } = await setUp(() => 'CREATE TABLE t (a INT)')
      const [holder, other] = [await open(), await open()]
      const takes = async (query: Query) => (await query(TRY_LOCK, [1, 1])).length > 0
      expect(await takes(holder.query)).toBe(true)
      await holder.query('INSERT INTO public.t VALUES (1)')
      await expect(holder.query('INSERT INTO public.t VALUES (2); SELECT 1 / 0')).rejects.toThrow()
      expect(await direct.query('TABLE t')).toEqual([{ a: 1 }])
      for (let attempt = 0; attempt < POOL_SIZE; attempt++) expect(await takes(other.query)).toBe(false)

      await holder.query(UNLOCK, [1, 1])
      const unfinished = "SELECT FROM pg_stat_activity WHERE state = 'idle in transaction'"
      expect([await listLocks(), await asAdmin(unfinished)]).toEqual([[], []])
      expect(await takes(other.query)).toBe(true)
      other.close()
      await expect.poll(listLocks).toEqual([])
    })

    test('cannot write after the session with its advisory lock was terminated', async () => {
      const { open, direct } = await setUp(() => 'CREATE TABLE t (a INT)')
      const { query } = await open()
      await query(TRY_LOCK, [1, 1])
      await asAdmin("SELECT pg_terminate_backend(pid, 10000) FROM pg_locks WHERE locktype = 'advisory'")
      for (const value of [1, 2])
        await expect(query(`INSERT INTO public.t VALUES (${value})`)).rejects.toThrow()
      expect(await direct.query('TABLE t')).toEqual([])
    })

    test('stops if a commit fails, because the pooler may then give it another session', async () => {
      const { open } = await setUp(() => 'CREATE TABLE t (a INT UNIQUE DEFERRABLE INITIALLY DEFERRED)')
      const { query } = await open()
      await query(TRY_LOCK, [1, 1])
      await expect(query('INSERT INTO public.t VALUES (1), (1)')).rejects.toThrow('duplicate key')
      await expect(query('SELECT 1')).rejects.toThrow()
      await asAdmin("SELECT pg_terminate_backend(pid, 10000) FROM pg_locks WHERE locktype = 'advisory'")
    })

    /** Replaces a function of this database, so that a cancellation arrives at the worst moment. */
    const toCancel = (name: string, before = '') => `
      ALTER FUNCTION pg_catalog.${name}(int, int) RENAME TO original;
      CREATE FUNCTION pg_catalog.${name}(int, int) RETURNS boolean LANGUAGE plpgsql
        AS 'BEGIN ${before} PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(10); END'`

    test('leaves no advisory lock behind if the statement that took it is canceled', async () => {
      const { open } = await setUp(() => toCancel('pg_try_advisory_lock', 'PERFORM original($1, $2);'))
      const { query } = await open()
      await expect(query(TRY_LOCK, [1, 1])).rejects.toThrow('canceling statement')
      await expect.poll(listLocks, { timeout: 10_000 }).toEqual([])
    })

    test('leaves no advisory lock behind if the statement that should release it is canceled', async () => {
      const { open } = await setUp(() => toCancel('pg_advisory_unlock'))
      const { query } = await open()
      await query(TRY_LOCK, [1, 1])
      await expect(query(UNLOCK, [1, 1])).rejects.toThrow('canceling statement')
      await expect.poll(listLocks, { timeout: 10_000 }).toEqual([])
    })
  })

  describe('import', () => {
    test('inspects a database with look-alikes, cannot write, and leaves nothing behind', async () => {
      const { endpoint, before, readSessions } = await setUp(withLookAlikes)
      const database = endpoint.adminDatabase
      // The inspected database is not the admin database at first, and then it is.
      for (const adminDatabase of ['postgres', database]) {
        const connected = { endpoint: { ...endpoint, adminDatabase }, host: endpoint }
        await openPostgresql(connected, [database])
        for (const [sql, values] of [
          ['CREATE TABLE public.written ()', []],
          ['CREATE TABLE public.written AS SELECT $1::int', [1]],
        ] as const) {
          const write = inspect(connected, database, (query) => query(sql, values))
          await expect(write).rejects.toThrow('read-only transaction')
        }
      }
      expect(await readSessions()).toEqual(before)
    })

    test("leaves nothing behind in the application's sessions after a test login", async () => {
      const { endpoint } = await setUp(withLookAlikes)
      const database = endpoint.adminDatabase
      const user = { username: `${database}_app`, password: newPassword() }
      await asAdmin(`CREATE USER ${user.username} PASSWORD '${user.password}'`)
      const { port, readSessions } = await startPooler(lines)
      const before = await readSessions(user, database)

      const attempt = await logIn({ endpoint, host: { ...endpoint, port } }, user, { database })
      if (attempt.failure) throw new Error(attempt.failure.message)
      const profile = await readSessionProfile(attempt.session, []).finally(attempt.session.close)
      expect(profile).toMatchObject({ username: user.username, schemas: ['public', 'pg_catalog'] })
      expect(await readSessions(user, database)).toEqual(before)
    })
  })

  test('rotate-admin changes the password, and leaves nothing behind', async () => {
    const { port, readSessions } = await startPooler(lines)
    const place = await createPlace(kit, { port })
    const readAdminSessions = () =>
      readSessions({ username: 'mintonce', password: place.secret().password ?? '' }, 'postgres')
    const before = await readAdminSessions()

    expect(await place.rotate()).toMatchObject({ code: 0 })
    await place.expectFinished()
    await expect.poll(listLocks).toEqual([])
    expect(await readAdminSessions()).toEqual(before)
  })
})

test('in statement mode, a revocation does not wait for a mutex that was left in a session', async () => {
  const { port } = await startPooler(['pool_mode = statement'])
  const adminUser = await superuserOf(kit)
  const user = kit.account({}, kit.open({ ...adminUser, port }))
  const password = await user.live()
  const session = await user.connect(password)
  const endpoint = { ...server.endpoint, ...adminUser }
  const { query, close } = await openClient(endpoint, endpoint)
  onTestFinished(close)
  expect(await sessionCalls(query, true).tryMutex(user.username)).toEqual({ is: 'taken' })

  user.revoke()
  await user.apply()
  expect([await user.admits(password), await isAlive(session)]).toEqual([false, false])
  // An operator that had waited would have terminated the holder as abandoned.
  expect(await listLocks()).toHaveLength(1)
})
