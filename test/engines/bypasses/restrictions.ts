/** Crosses each restriction with each route around it and each access level. Real queries decide whether a route is open. */
import { expect, test } from 'vitest'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import type { Client } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Kit } from '../account-sets/kit.ts'
import { paste } from '../account-sets/printed-sql.ts'
import { createCompany } from './company.ts'

const LEVELS = ['read', 'write', 'owner'] as const
type Level = (typeof LEVELS)[number]

const SALARIES = `CREATE TABLE salaries (tenant text, amount int) PARTITION BY LIST (tenant);
  CREATE TABLE part PARTITION OF salaries DEFAULT; INSERT INTO salaries VALUES ('a', 1), ('b', 42);
  CREATE TABLE prices AS SELECT 1 AS amount; CREATE SCHEMA reports;
  CREATE SCHEMA staging; REVOKE ALL ON SCHEMA staging FROM $DB_read, $DB_write`

const HIDE = 'REVOKE ALL ON salaries FROM $DB_read, $DB_write'

/** Each keeps the amount 42 from `read` and `write`. */
const RESTRICTIONS = {
  'a hidden table': () => HIDE,
  'a hidden column': () => `${HIDE}; GRANT SELECT (tenant) ON salaries TO $DB_read, $DB_write`,
  'a hidden schema': () => codeOf('#access-hide-table').replaceAll('app_', '$$DB_'),
  'row-level security': () =>
    "ALTER TABLE salaries ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON salaries USING (tenant = 'a')",
}

const INVOKER = 'WITH (security_invoker)'
const RETURNS = 'RETURNS TABLE (amount int)'
const DEFINER = `${RETURNS} SECURITY DEFINER SET search_path = public, pg_temp`

/**
 * The name under which the status must report a route, and the SQL that creates it. `$NAME` stands for that name, and `$TABLE`
 * for the restricted table. The routes to `prices` and to the column `tenant` are harmless.
 */
// biome-ignore format: a table
const ROUTES: Readonly<Record<string, string>> = {
  'public.part': '',
  'public.direct': 'CREATE VIEW $NAME AS TABLE $TABLE',
  'reports.nested': 'CREATE VIEW staging.inner_view AS TABLE $TABLE; CREATE VIEW $NAME AS TABLE staging.inner_view',
  'public.invoker': `CREATE VIEW $NAME ${INVOKER} AS TABLE $TABLE`,
  'public.above_invoker': 'CREATE VIEW $NAME AS TABLE invoker',
  'public.invoker_above': `CREATE VIEW $NAME ${INVOKER} AS TABLE staging.inner_view`,
  'public.of_part': 'CREATE VIEW $NAME AS TABLE part',
  'public.of_prices': 'CREATE VIEW $NAME AS TABLE prices',
  'public.stored': 'CREATE MATERIALIZED VIEW $NAME AS TABLE $TABLE',
  'public.stored_invoker': 'CREATE MATERIALIZED VIEW $NAME AS TABLE invoker',
  'public.above_stored': 'CREATE VIEW $NAME AS TABLE stored',
  'public.plain()': `CREATE FUNCTION $NAME ${RETURNS} LANGUAGE sql AS 'SELECT amount FROM $TABLE'`,
  'public.stored_call': 'CREATE MATERIALIZED VIEW $NAME AS SELECT * FROM plain()',
  'public.bound()': `CREATE FUNCTION $NAME ${RETURNS} BEGIN ATOMIC SELECT amount FROM $TABLE; END`,
  'public.selects()': `CREATE FUNCTION $NAME ${DEFINER} LANGUAGE sql AS 'SELECT amount FROM $TABLE'`,
  'public.updates()': `CREATE FUNCTION $NAME ${DEFINER} LANGUAGE sql AS 'UPDATE $TABLE SET amount = amount RETURNING amount'`,
  'public.through_view()': `CREATE FUNCTION $NAME ${DEFINER} STABLE BEGIN ATOMIC SELECT amount FROM invoker; END`,
  'public.wraps()': `CREATE FUNCTION $NAME ${DEFINER} LANGUAGE sql AS 'SELECT * FROM plain()'`,
  'public.dynamic()': `CREATE FUNCTION $NAME ${DEFINER} LANGUAGE plpgsql AS $$ BEGIN RETURN QUERY EXECUTE 'SELECT amount FROM ' || reverse('$REVERSED'); END $$`,
  'staging.in_view()': `CREATE FUNCTION $NAME ${DEFINER} LANGUAGE sql AS 'SELECT amount FROM $TABLE'; CREATE VIEW calls AS SELECT * FROM $NAME`,
  'public.prices()': `CREATE FUNCTION $NAME ${DEFINER} LANGUAGE sql AS 'SELECT amount FROM prices'; GRANT EXECUTE ON FUNCTION $NAME TO $DB_read`,
}
const NAMES = Object.keys(ROUTES)

/** Whether the session can read or update the restricted row through the route. */
async function isOpen(session: Client, route: string): Promise<boolean> {
  const target = route === 'staging.in_view()' ? 'calls' : route
  const attempts = [`SELECT FROM ${target} WHERE amount = 42`]
  if (!/\(|stored|calls/.test(target))
    attempts.push(`UPDATE ${target} SET amount = 42 WHERE amount = 42 RETURNING 1`)
  // A session keeps the names that a function has resolved within a definer routine.
  await session.query('DISCARD PLANS')
  for (const sql of attempts) {
    const rows = await session.query(sql).catch((error: unknown) => {
      if (!String(error).includes('permission denied')) throw error
      return []
    })
    if (rows.length > 0) return true
  }
  return false
}

const isAboutBypass = (warning: string): boolean => warning.includes('To close them')

const CASES = Object.entries(RESTRICTIONS).flatMap(([restriction, restrict]) =>
  ['a team', 'an entry'].map((reader) => [restriction, reader, restrict] as const),
)

export function testRestrictions(kit: Kit): void {
  test.each(CASES)(
    'with %s and read for %s, the status names exactly the open routes, and its SQL closes them',
    async (restriction, reader, restrict) => {
      const { shop, owner, migrate, inspect, logIn } = await createCompany(kit)
      const member = await logIn()
      const write = await shop.add({ access: 'write' })
      const read = reader === 'an entry' ? await shop.add({ access: 'read' }) : undefined
      await shop.apply()
      const sessions = { owner, write: await shop.enter(write), read: read ? await shop.enter(read) : member }

      const table = restriction === 'a hidden schema' ? 'private.salaries' : 'public.salaries'
      await migrate(`${SALARIES}; ${restrict()}`)
      for (const [name, sql] of Object.entries(ROUTES))
        await migrate(
          sql
            .replaceAll('$NAME', name)
            .replaceAll('$TABLE', table)
            .replace('$REVERSED', [...table].reverse().join('')),
        )

      async function findOpen(level: Level): Promise<readonly string[]> {
        const open: string[] = []
        for (const route of [table, ...NAMES]) if (await isOpen(sessions[level], route)) open.push(route)
        return open
      }
      const ofLevel = (warnings: readonly string[], level: Level) =>
        warnings.filter((warning) => warning.startsWith(`The role "${shop.name}_${level}"`))
      /** Checks every cell, and resolves to the warnings about bypasses. */
      async function checkCells(): Promise<readonly string[]> {
        const warnings = [...new Set([...(await inspect()).warnings, ...(await shop.warnings())])].filter(
          isAboutBypass,
        )
        for (const level of ['read', 'write'] as const) {
          const named = ofLevel(warnings, level)
            .join()
            .split(/[ ,;]+/)
          expect(
            NAMES.filter((name) => named.includes(name)),
            level,
          ).toEqual(await findOpen(level))
        }
        // No restriction applies to the owner of the table.
        expect(await findOpen('owner')).toEqual([table, ...NAMES.filter((name) => !name.includes('prices'))])
        return warnings
      }

      const findOpenToEntries = async () => [await findOpen('write'), read && (await findOpen('read'))]
      const before = await findOpenToEntries()
      const warnings = await checkCells()
      expect(await findOpenToEntries(), 'the operator takes nothing from an application').toEqual(before)

      // In this order, a script for `read` could undo one for `write`.
      expect(warnings).not.toEqual([])
      for (const level of ['write', 'read'] as const) {
        for (const warning of ofLevel(warnings, level))
          await paste(kit, shop.name, `: ${scriptsIn(warning)[0]}`)
        await checkCells()
      }
      expect([await findOpen('read'), await findOpen('write')]).toEqual([[], []])

      // The remaining SQL grants what the levels lack. Unless it lifts the restriction itself, it must not reopen a route.
      if (restriction !== 'row-level security') return
      for (const script of (await shop.warnings()).flatMap(scriptsIn))
        await paste(kit, shop.name, `: ${script}`)
      await checkCells()
    },
  )

  test("a table in the manual's hidden schema stays hidden when it is created again", async () => {
    const { migrate, inspect, logIn } = await createCompany(kit)
    const jane = await logIn()
    await migrate(`${SALARIES}; ${RESTRICTIONS['a hidden schema']()}`)
    await migrate('DROP TABLE private.salaries; CREATE TABLE private.salaries AS SELECT 42 AS amount')
    expect(await isOpen(jane, 'private.salaries')).toBe(false)
    await inspect()
    expect(await isOpen(jane, 'private.salaries')).toBe(false)
  })
}
