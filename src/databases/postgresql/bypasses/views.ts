/**
 * Reports the views through which `read` bypasses row-level security. A view reads as its owner, who is usually exempt from
 * the table's policies. The operator never closes one, because that is often the purpose of the view.
 */
import { identifier } from '../client.ts'
import { type DatabaseContext, whereIs, whereToRun } from '../database-context.ts'
import { isAdministrative, isGranted, RELATION_NAME, RELATIONS, roleId } from '../objects.ts'
import { printSql } from '../printed-sql.ts'
import { isServiceRoleId } from '../supabase.ts'
import {
  adviseOnPublic,
  appliesTo,
  type Inspected,
  IS_PUBLIC,
  isAccepted,
  nameFirst,
  restrictsRows,
  toAccept,
  toOids,
} from './finding.ts'

interface View {
  readonly id: string
  readonly name: string
  readonly isReadable: boolean
  readonly isPublic: boolean
  readonly isAccepted: boolean
}

/** A condition on a view: it reads as its caller, even within another view. */
const isInvoker = (view: string): string => `EXISTS (SELECT FROM pg_options_to_table(${view}.reloptions)
  WHERE CASE option_name WHEN 'security_invoker' THEN option_value::boolean END)`

/** A condition on the view `v` and the table `t`: the view's owner sees rows that the role `read` may not. */
const ownerSeesMore = (read: string): string => `(NOT t.relrowsecurity
  OR EXISTS (SELECT FROM pg_roles WHERE oid = v.relowner AND (rolsuper OR rolbypassrls))
  OR NOT t.relforcerowsecurity AND pg_has_role(v.relowner, t.relowner, 'USAGE')
  OR EXISTS (SELECT FROM pg_policy p WHERE polrelid = t.oid AND polpermissive AND polcmd IN ('*', 'r')
    AND ${appliesTo('v.relowner')} AND NOT ${appliesTo(read)}))`

/**
 * Finds the views that bypass row-level security, whether or not `read` has them.
 *
 * `secured` has the restricted tables, and their children that lack row-level security. `reached` leads from each such `base`
 * up through the views above it. The view that names the table decides whose policies apply, unless a materialized view has
 * stored what its own owner saw. `escalations.ts` reports an admin's view of a table that itself has row-level security.
 */
function findBypassing(context: DatabaseContext) {
  const { name } = context.catalog.roles.read
  const role = roleId(name)
  return context.query<View>(`
    WITH RECURSIVE secured (id) AS (
      SELECT c.oid FROM pg_class c WHERE ${restrictsRows(context, 'read')}
      UNION SELECT inhrelid FROM pg_inherits JOIN secured ON inhparent = id
        WHERE NOT (SELECT relrowsecurity FROM pg_class WHERE oid = inhrelid)
    ), reached (id, base, bypasses) AS (
      SELECT id, id, FALSE FROM secured
      UNION SELECT v.oid, base, bypasses OR (id = base OR v.relkind = 'm') AND NOT ${isInvoker('v')} AND ${ownerSeesMore(role)}
      FROM reached JOIN pg_depend d ON (d.classid, d.refclassid, d.refobjid) = ('pg_rewrite'::regclass, 'pg_class'::regclass, id)
        JOIN pg_rewrite w ON w.oid = d.objid AND ev_type = '1' AND ev_class <> id
        JOIN pg_class v ON v.oid = ev_class JOIN pg_class t ON t.oid = base
    )
    SELECT c.oid::text AS id, ${RELATION_NAME} AS name, ${IS_PUBLIC} AS "isPublic", ${isAccepted(context, 'read')} AS "isAccepted",
      (${isGranted('relacl', name, 'SELECT')} OR ${IS_PUBLIC}) AND has_schema_privilege(${role}, n.oid, 'USAGE') AS "isReadable"
    FROM ${RELATIONS} AND NOT ${isInvoker('c')} AND NOT ${isServiceRoleId('relowner', context.desiredAccess.owners)}
      AND c.oid IN (SELECT id FROM reached WHERE bypasses)
      AND NOT (${isAdministrative('relowner')} AND c.oid IN (SELECT id FROM reached JOIN pg_class t ON t.oid = base WHERE t.relrowsecurity))
    ORDER BY name`)
}

export async function inspectViews(context: DatabaseContext): Promise<Inspected> {
  const views = await findBypassing(context)
  const closed = views.filter(({ isReadable }) => !isReadable)
  const open = views.filter(({ isReadable, isAccepted }) => isReadable && !isAccepted)
  return {
    finding: describe(context, open),
    staysClosed: closed.length > 0 ? `c.oid = ANY(${toOids(closed)})` : undefined,
  }
}

function describe(context: DatabaseContext, open: readonly View[]): Inspected['finding'] {
  if (open.length === 0) return undefined
  const { text, sql, aboutOthers } = nameFirst(open)
  const role = identifier(context.catalog.roles.read.name)
  const harm = `The role ${role} can bypass row-level security${whereIs(context)} through views that read as their owner, namely ${text}.${aboutOthers}`
  const close = printSql([`REVOKE SELECT ON ${sql} FROM ${role}`])
  return {
    reason: 'View',
    message: `${harm}${adviseOnPublic(open)} To close them for every user with that role, run ${whereToRun(context, 'their owner')}: ${close} To accept them, run: ${printSql([toAccept(context, 'read', sql)])}`,
  }
}
