/**
 * Reports the views through which an access level bypasses a restriction. A view reads and writes as its owner, who has every
 * table and is usually exempt from its policies. The operator never closes one, because that is often the purpose of the view.
 */
import { identifier } from '../client.ts'
import { type DatabaseContext, type Level, type Source, whereIs, whereToRun } from '../database-context.ts'
import { isAdministrative, RELATION_NAME, RELATIONS, roleId } from '../objects.ts'
import { printSql } from '../printed-sql.ts'
import { isServiceRoleId } from '../supabase.ts'
import {
  adviseOnPublic,
  type Inspected,
  IS_PUBLIC,
  isAccepted,
  nameFirst,
  toAccept,
  toOids,
} from './finding.ts'
import { withReached } from './restrictions.ts'

interface View {
  readonly id: string
  readonly name: string
  readonly isOpen: boolean
  readonly bypassesPolicies: boolean
  readonly isPublic: boolean
  readonly isAccepted: boolean
}

/**
 * Finds the views that bypass a restriction, whether or not the access level has them. `escalations.ts` reports an admin's view
 * of a table that itself has row-level security.
 */
function findBypassing(context: DatabaseContext, level: Level, sources: readonly Source[]) {
  const role = roleId(context.catalog.roles[level].name)
  const mayModify =
    level === 'write' ? `relkind = 'v' AND has_table_privilege(${role}, c.oid, 'UPDATE, DELETE')` : 'FALSE'
  return context.query<View>(`${withReached(context, level, sources)}
    SELECT id::text, "bypassesPolicies", found.* FROM (
      SELECT id, bool_or(secured IS NOT NULL) AS has_policies, bool_or(limits_reading AND bypasses) AS shows_rows,
        bool_and(is_offered OR NOT bypasses) AS is_offered, bool_or(bypasses AND NOT is_hidden) AS "bypassesPolicies"
      FROM reached WHERE kind = 'view' GROUP BY id HAVING bool_or(bypasses)) bypassing,
    LATERAL (
      SELECT ${RELATION_NAME} AS name, ${IS_PUBLIC} AS "isPublic", is_offered OR ${isAccepted(context, level)} AS "isAccepted",
        has_schema_privilege(${role}, n.oid, 'USAGE')
          AND (shows_rows AND has_any_column_privilege(${role}, c.oid, 'SELECT') OR ${mayModify}) AS "isOpen"
      FROM ${RELATIONS} AND c.oid = id AND NOT ${isServiceRoleId('relowner', context.desiredAccess.owners)}
        AND NOT (has_policies AND ${isAdministrative('relowner')}) OFFSET 0) found
    ORDER BY name`)
}

export async function inspectViews(
  context: DatabaseContext,
  level: Level,
  sources: readonly Source[],
): Promise<Inspected> {
  const views = await findBypassing(context, level, sources)
  // A closed view of a table that is only hidden counts as hidden too, so that one GRANT brings back both.
  const closed = views.filter(({ isOpen, bypassesPolicies }) => !isOpen && bypassesPolicies)
  const open = views.filter(({ isOpen, isAccepted }) => isOpen && !isAccepted)
  return {
    finding: describe(context, level, open),
    staysClosed: closed.length > 0 ? `c.oid = ANY(${toOids(closed)})` : undefined,
  }
}

function describe(context: DatabaseContext, level: Level, open: readonly View[]): Inspected['finding'] {
  if (open.length === 0) return undefined
  const { text, sql, aboutOthers } = nameFirst(open)
  const role = identifier(context.catalog.roles[level].name)
  const harm = `The role ${role} can reach hidden tables or bypass row-level security${whereIs(context)} through views, namely ${text}.${aboutOthers}`
  const close = printSql([`REVOKE ALL ON ${sql} FROM ${role}`])
  return {
    reason: 'View',
    message: `${harm}${adviseOnPublic(open)} To close them for every user with that role, including applications, run ${whereToRun(context, 'their owner')}: ${close} To accept them, run: ${printSql([toAccept(context, level, sql)])}`,
  }
}
