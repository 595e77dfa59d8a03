/** The access levels that earlier releases have left on PostgreSQL. What an administrator has hidden must stay hidden. */
import { expect, onTestFinished, test } from 'vitest'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { pathOf, superuser } from '../../support/samples/stored-grants.ts'
import { dumpOf } from '../../support/samples/stored-teams.ts'
import { allowedOf, createShop, type Shop } from './access-kit.ts'
import { existingShop } from './access-postgresql.ts'
import { createKit, type Kit } from './kit.ts'

async function startWith(dump?: string): Promise<Kit> {
  const server = await startPostgresql('conda-forge')
  onTestFinished(server.stop)
  if (dump) await server.restore(dump)
  return createKit('postgresql', () => server)
}

/** Adds an account with `read`, and returns those of the tables that it can read. */
async function listReadable(shop: Shop, tables: readonly string[]): Promise<readonly string[]> {
  const user = await shop.add({ access: 'read' })
  await shop.apply()
  const reads = tables.map((table) => `TABLE ${table}`)
  return (await allowedOf(await shop.enter(user), reads)).map((sql) => sql.replace('TABLE ', ''))
}

const FORMAT_5 = dumpOf({ engine: 'postgresql' })

/** The privileges in the database `shop`, and the markers of its roles. */
const GRANTS = `
  SELECT relacl::text AS value FROM pg_class WHERE relnamespace = 'public'::regnamespace
  UNION ALL SELECT nspacl::text FROM pg_namespace WHERE nspname = 'public'
  UNION ALL SELECT defaclacl::text FROM pg_default_acl
  UNION ALL SELECT shobj_description(oid, 'pg_authid') FROM pg_roles WHERE starts_with(rolname, 'shop_')
  ORDER BY 1`

test('0.4.0: a hidden table stays hidden and is reported, and no grant or marker changes', async () => {
  const shop = await createShop(await startWith(FORMAT_5), { database: 'shop' })
  const before = await shop.asAdmin(GRANTS)
  expect(await listReadable(shop, ['orders', 'salaries'])).toEqual(['orders'])
  expect(await shop.warnings()).toEqual([expect.stringMatching(/cannot read 1 table.*public\.salaries/)])
  expect(await shop.asAdmin(GRANTS)).toEqual(before)
})

test('0.4.0: a hidden schema stays hidden when it has a table of a new role in owners', async () => {
  const kit = await startWith(FORMAT_5)
  const shop = await createShop(kit, { database: 'shop', owners: ['shop_owner', 'jobs'] })
  await shop.asAdmin(`CREATE ROLE jobs; GRANT jobs TO mintonce WITH INHERIT FALSE, SET TRUE;
    GRANT CREATE ON SCHEMA public TO jobs;
    SET ROLE shop_owner; CREATE SCHEMA hr; CREATE TABLE hr.reviews ();
    REVOKE ALL ON SCHEMA hr FROM shop_read; GRANT ALL ON SCHEMA hr TO jobs;
    SET ROLE jobs; CREATE TABLE hr.queue (); CREATE TABLE queue ()`)
  expect(await listReadable(shop, ['queue', 'hr.reviews'])).toEqual(['queue'])
})

test("0.4.0: the access levels keep working if the name of the marker role is someone else's", async () => {
  const shop = await createShop(await startWith(FORMAT_5), { database: 'shop' })
  await shop.asAdmin('COMMENT ON ROLE shop_mintonce IS NULL')
  expect(await listReadable(shop, ['orders', 'salaries'])).toEqual(['orders'])
  expect((await shop.warnings()).join()).not.toContain('shop_mintonce')
})

test('0.5.0: a table that has lost its marker grant too stays hidden, although no marker lists its source', async () => {
  const kit = await startWith(pathOf('postgresql.sql'))
  const store = await createShop(kit, { database: 'store' })
  await store.asAdmin('REVOKE ALL ON margins FROM store_write, store_mintonce')
  expect(await listReadable(store, ['products', 'margins'])).toEqual(['products'])

  const ledger = await createShop(kit, { ...superuser, database: 'ledger', owners: ['dba', 'ledger_app'] })
  await ledger.asAdmin('REVOKE ALL ON payroll FROM ledger_mintonce')
  expect(await listReadable(ledger, ['invoices', 'payroll'])).toEqual(['invoices'])
})

test("after a rollback to 0.4.0, a master user's default privileges on types do not count as grants", async () => {
  const { shop, asApp } = await existingShop(await startWith(), {}, 'CREATEROLE')
  await asApp('CREATE TABLE earlier ()')
  expect(await listReadable(shop, ['earlier'])).toEqual(['earlier'])

  // The former procedure for that rollback had this statement.
  await asApp(`ALTER DEFAULT PRIVILEGES GRANT USAGE ON TYPES TO ${shop.name}_read, ${shop.name}_write`)
  await asApp('CREATE TABLE later ()')
  expect(await listReadable(shop, ['earlier', 'later'])).toEqual(['earlier', 'later'])
})
