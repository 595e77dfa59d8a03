/**
 * The settings of the admin user's PostgreSQL sessions, which a database's owner or a pooler could change. Here a proxy drops
 * them. ../behind-pooler.test.ts has a real PgBouncer.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { asAdmin as inspect } from '../../../cli/import/postgresql/connection.ts'
import { type AdminUser, READ_ADMIN_USER } from '../../../controllers/databases/postgresql/admin-user.ts'
import { literal, openClient } from '../../../controllers/databases/postgresql/client.ts'
import { overrideOwnerSettings } from '../../../controllers/databases/postgresql/owner-settings.ts'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { isAlive } from '../../support/databases/logins.ts'
import { LOOK_ALIKES } from '../../support/databases/look-alikes.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { DatabaseServer } from '../../support/databases/server.ts'
import { allowedOf, createShop, superuserOf } from './access-kit.ts'
import { createKit } from './kit.ts'
import { startProxy } from './proxy.ts'

let server: DatabaseServer
const kit = createKit('postgresql', () => server)
const { asAdmin, forThisTest, problemOf } = kit

const SOURCES = IS_USUAL_RUN ? (['conda-forge'] as const) : (['conda-forge', 'debian'] as const)

describe.each(SOURCES)('PostgreSQL from %s', (source) => {
  beforeAll(async () => {
    server = await startPostgresql(source)
  })
  afterAll(() => server?.stop())

  describe("a database's owner", testOwnerSettings)
  describe('a proxy that drops settings', testDroppedSettings)
  describe('the inspection of import', testImport)
})

/** For each setting that any user may change: the opposite, the smallest positive value, or the last choice. */
const UNUSUAL_VALUES = `
  SELECT name, CASE vartype WHEN 'bool' THEN (NOT setting::boolean)::text
    WHEN 'enum' THEN (array_remove(enumvals, setting))[cardinality(enumvals) - 1]
    ELSE CASE min_val WHEN '0' THEN '1' ELSE min_val END END AS value
  FROM pg_settings WHERE context = 'user' AND vartype <> 'string' AND enumvals IS DISTINCT FROM ARRAY[setting]
    AND name NOT IN ('transaction_isolation', 'transaction_read_only', 'transaction_deferrable', 'vacuum_buffer_usage_limit')
  UNION ALL VALUES ('local_preload_libraries', 'missing'), ('restrict_nonsystem_relation_kind', 'view')`

function testOwnerSettings(): void {
  async function createOwnedShop() {
    const shop = await createShop(kit, { createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    const session = await shop.enter(owner)
    await session.query('CREATE TABLE t (a INT); CREATE VIEW v AS TABLE t')
    return { shop, session }
  }

  test('cannot make a query wait for a serializable transaction', async () => {
    const { shop, session } = await createOwnedShop()
    for (const setting of ['isolation = serializable', 'read_only = on', 'deferrable = on'])
      await session.query(`ALTER DATABASE ${shop.sql} SET default_transaction_${setting}`)
    await session.query('BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO t VALUES (1)')

    await shop.add({ access: 'read' })
    expect((await shop.reconcile()).results).toMatchObject([{ state: 'Applied' }, { state: 'Applied' }])
    // The commands connect in this way.
    const { query, close } = await openClient(
      { ...server.endpoint, adminDatabase: shop.name },
      server.endpoint,
    )
    onTestFinished(close)
    expect(await query('SELECT 1 AS one')).toEqual([{ one: 1 }])
  })

  test('cannot break an inspection with any setting', async () => {
    const { shop, session } = await createOwnedShop()
    const settings = await asAdmin(UNUSUAL_VALUES)
    expect(settings.length).toBeGreaterThan(100)
    for (const { name, value } of settings)
      await session.query(`ALTER DATABASE ${shop.sql} SET ${name} = ${literal(String(value))}`)

    const reader = await shop.add({ access: 'read' })
    const { results } = await shop.reconcile()
    expect(results.map(({ state, message }) => message ?? state)).toEqual(['Applied', 'Applied'])
    expect(JSON.stringify(results)).not.toMatch(/cannot prepare|could not grant/)
    await asAdmin(`ALTER DATABASE ${shop.sql} RESET ALL`)
    expect(await allowedOf(await shop.enter(reader), ['TABLE t', 'TABLE v', 'DELETE FROM t'])).toEqual([
      'TABLE t',
      'TABLE v',
    ])
  })

  test('does not hide that an administrator has made the admin user read-only in that database', async () => {
    const { shop } = await createOwnedShop()
    await asAdmin(`ALTER ROLE mintonce IN DATABASE ${shop.sql} SET default_transaction_read_only = on`)
    await shop.add({ access: 'read' })
    expect((await shop.reconcile()).results[1]?.message).toContain('read-only')
  })

  test('does not hide that the admin database is read-only', async () => {
    await forThisTest(
      'ALTER DATABASE postgres SET default_transaction_read_only = on',
      'ALTER DATABASE postgres RESET ALL',
    )
    expect(await problemOf()).toMatchObject({ reason: 'ReadOnly' })
  })
}

/** Starts a proxy that removes the matching settings from each login. */
async function startDropping(settings: RegExp) {
  const proxy = await startProxy(server.endpoint.port)
  proxy.edit = (data) => {
    // Only the startup message begins with its length.
    if (data[0] !== 0) return data
    const text = data
      .toString('latin1')
      .replace(/-c (\w+)=(\\ |[^ \0])*/g, (option, name) => (settings.test(name) ? '' : option))
    const edited = Buffer.from(text, 'latin1')
    edited.writeInt32BE(edited.length)
    return edited
  }
  return { proxy, endpoint: { port: proxy.port, tls: { mode: 'disable' } } as const }
}

function testDroppedSettings(): void {
  test("does not stop a grant or a revocation, and the owner's functions never run", async () => {
    const { endpoint } = await startDropping(/./)
    const shop = await createShop(kit, { ...endpoint, createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    const session = await shop.enter(owner)
    await session.query(`CREATE TABLE t (a INT); ${LOOK_ALIKES};
      ALTER DATABASE ${shop.sql} SET search_path = public, pg_catalog`)

    const reader = await shop.add({ access: 'read' })
    owner.revoke()
    await shop.apply()
    expect(await isAlive(session)).toBe(false)
    expect(await allowedOf(await shop.enter(reader), ['TABLE t', 'DELETE FROM t'])).toEqual(['TABLE t'])
  })

  test('is noticed if it drops only one', async () => {
    const { endpoint } = await startDropping(/synchronous_commit/)
    const proxied = { ...server.endpoint, ...endpoint }
    const { query, close } = await openClient(proxied, proxied, { commitsLocally: true })
    onTestFinished(close)
    expect(await query('SHOW synchronous_commit')).toEqual([{ synchronous_commit: 'local' }])
  })

  test('costs no round trip if it drops none', async () => {
    const { proxy, endpoint } = await startDropping(/^$/)
    const proxied = { ...server.endpoint, ...endpoint }
    const overrides = overrideOwnerSettings((await asAdmin(READ_ADMIN_USER))[0] as unknown as AdminUser)
    const options = { ...overrides, keepsPlans: true, commitsLocally: true, firstQuery: 'SELECT 1 AS one' }
    const { query, firstRows, close } = await openClient(proxied, proxied, options)
    onTestFinished(close)
    expect(firstRows).toEqual([{ one: 1 }])
    await query('SELECT $1::int', [1])
    // The startup message, two for SCRAM, and one for each of the two queries.
    expect(proxy.messages).toBe(5)
  })
}

function testImport(): void {
  test.each([
    ['a direct connection', /^$/],
    ['dropped settings', /./],
  ])("cannot write, and ignores the owner's settings, with %s", async (_, dropped) => {
    const shop = await createShop(kit)
    await asAdmin(`CREATE DATABASE ${shop.sql}`)
    await asAdmin(`ALTER DATABASE ${shop.sql} SET quote_all_identifiers = on`)
    const proxied = (await startDropping(dropped)).endpoint
    const endpoint = { ...server.endpoint, ...(await superuserOf(kit)), ...proxied }
    const run = (database: string | undefined, sql: string) =>
      inspect({ endpoint, host: endpoint }, database, (query) => query(sql))

    for (const database of [undefined, shop.name])
      await expect(run(database, 'CREATE TABLE written ()')).rejects.toThrow('read-only transaction')
    expect(await run(shop.name, "SELECT quote_ident('a') AS name")).toEqual([{ name: 'a' }])
  })
}
