/** What each kind of user can and cannot do under the access levels. */
import { expect, test } from 'vitest'
import { addLevels, createShop, may, type Shop, superuserOf } from './access-kit.ts'
import { existingShop } from './access-postgresql.ts'
import type { Kit } from './kit.ts'

const LEVELS = ['read', 'write', 'owner'] as const

/** For each statement, the levels that can run it. */
async function findAllowed(
  shop: Shop,
  users: Awaited<ReturnType<typeof addLevels>>,
  statements: readonly string[],
) {
  const allowed = new Map<string, string[]>(statements.map((sql) => [sql, []]))
  for (const level of LEVELS) {
    const session = await shop.enter(users[level])
    for (const sql of statements) {
      await session.query('BEGIN')
      const isAllowed = await may(session, sql).catch((error: unknown) => {
        if (/must be superuser|must have admin option/.test(String(error))) return false
        throw error
      })
      if (isAllowed) allowed.get(sql)?.push(level)
      await session.query('ROLLBACK')
    }
  }
  return Object.fromEntries([...allowed].map(([sql, levels]) => [sql, levels.join(' ')]))
}

const NOBODY = {
  'TABLE pg_authid': '',
  'CREATE ROLE planted': '',
  'SET ROLE postgres': '',
  "SELECT pg_read_file('PG_VERSION')": '',
  "COPY (SELECT 1) TO PROGRAM 'true'": '',
}

export function testThreatModel(kit: Kit): void {
  test('in a database that the operator has created, each access level can do what the security page lists', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const users = await addLevels(shop)
    await shop.apply()
    await (await shop.enter(users.owner)).query(`CREATE TABLE orders (a INT);
      CREATE FUNCTION empty() RETURNS void SECURITY DEFINER SET search_path = public, pg_temp LANGUAGE sql AS 'DELETE FROM orders'`)
    const expected = {
      'TABLE orders': 'read write owner',
      'DELETE FROM orders': 'write owner',
      'CREATE TEMP TABLE planted ()': 'write owner',
      'CREATE TABLE planted ()': 'owner',
      'DROP TABLE orders': 'owner',
      [`ALTER DATABASE ${shop.sql} SET work_mem = '1MB'`]: 'owner',
      'SELECT empty()': 'read write owner',
      [`SET ROLE ${shop.name}_owner`]: 'owner',
      [`ALTER ROLE "${users.read.username}" PASSWORD 'changed'`]: 'read',
      ...NOBODY,
    }
    expect(await findAllowed(shop, users, Object.keys(expected))).toEqual(expected)

    const other = await existingShop(kit)
    await other.asApp('CREATE TABLE foreign_orders (a INT)')
    for (const level of LEVELS)
      expect(await may(await shop.enter(users[level], other.shop.name), 'TABLE foreign_orders')).toBe(false)
  })

  test('in a database that an admin owns, each access level can do what the security page lists', async () => {
    const shop = await createShop(kit, { ...(await superuserOf(kit)), owners: ['postgres'] })
    await kit.asAdmin(`CREATE DATABASE ${shop.sql}`)
    await shop.asAdmin('SET ROLE postgres; CREATE TABLE orders (a INT); CREATE VIEW roles AS TABLE pg_authid')
    const users = await addLevels(shop)
    await shop.apply()
    await shop.asAdmin(
      'SET ROLE postgres; CREATE FUNCTION whoami() RETURNS name SECURITY DEFINER RETURN current_user',
    )
    const expected = {
      'TABLE orders': 'read write',
      'DELETE FROM orders': '',
      'TABLE roles': '',
      'CREATE TEMP TABLE planted ()': 'read write owner',
      'CREATE TABLE planted ()': 'owner',
      'DROP TABLE orders': '',
      [`ALTER DATABASE ${shop.sql} SET work_mem = '1MB'`]: '',
      'SELECT whoami()': 'read write owner',
      ...NOBODY,
    }
    expect(await findAllowed(shop, users, Object.keys(expected))).toEqual(expected)

    await kit.asAdmin(`REVOKE TEMP ON DATABASE ${shop.sql} FROM PUBLIC`)
    expect((await shop.warnings()).join()).toContain('can call public.whoami()')
    expect(await findAllowed(shop, users, ['DELETE FROM orders'])).toEqual({ 'DELETE FROM orders': 'write' })
  })
}
