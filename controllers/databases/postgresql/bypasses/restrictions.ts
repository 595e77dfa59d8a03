/** SQL that finds the *restrictions* of an access level, which are hidden relations and row-level security, and the views above them. */
import type { DatabaseContext, Level, Source } from '../database-context.ts'
import { isMarked } from '../level-privileges.ts'
import { RELATIONS, roleId } from '../objects.ts'
import { isNew } from '../source-progress.ts'
import { NAMED_RELATIONS } from './bodies.ts'
import { isAccepted } from './finding.ts'

/**
 * A condition on the relation `c`: somebody has taken it or its schema away from the access level. A table that is still due,
 * or whose owner the levels do not cover, was never granted.
 */
export function isHidden(context: DatabaseContext, level: Level, sources: readonly Source[]): string {
  const role = roleId(context.catalog.roles[level].name)
  const wasGranted = [
    isMarked(context, 'relacl'),
    ...sources.map(
      (source) =>
        `relowner = ${roleId(source.name)}${source.kind === 'legacy' ? '' : ` AND NOT (${isNew(context, source)})`}`,
    ),
  ]
  return `(NOT has_table_privilege(${role}, c.oid, 'SELECT') AND (${wasGranted.join(' OR ')})
    OR NOT has_schema_privilege(${role}, n.oid, 'USAGE') AND ${isMarked(context, 'nspacl')})`
}

/** A condition on the policy `p`: it applies to the role with this oid. The oid 0 is PUBLIC. */
export const appliesTo = (id: string): string =>
  `EXISTS (SELECT FROM unnest(polroles) role WHERE CASE role WHEN 0 THEN TRUE ELSE pg_has_role(${id}, role, 'USAGE') END)`

/** The commands of each access level, as `pg_policy.polcmd` abbreviates them. */
const COMMANDS = { read: ['r'], write: ['r', 'a', 'w', 'd'] } as const

/** A condition on a policy: it applies to one of the commands of the access level. */
export const coversCommandOf = (level: Level): string => `polcmd = ANY('{*,${COMMANDS[level]}}')`

/** pg_get_expr gets no relation, which it would lock. */
const isTrue = (expression: string): string =>
  `CASE WHEN starts_with(${expression}::text, '{CONST') THEN pg_get_expr(${expression}, 0) = 'true' END`

/**
 * A condition on the table `c`: row-level security may keep the access level from some rows, because no policy that is
 * always true gives it all of them. Only the commands of the level `commandsOf` count.
 */
export function restrictsRows({ catalog }: DatabaseContext, level: Level, commandsOf = level): string {
  const ofLevel = `pg_policy p WHERE polrelid = c.oid AND ${appliesTo(roleId(catalog.roles[level].name))}`
  return `(relrowsecurity AND (EXISTS (SELECT FROM ${ofLevel} AND NOT polpermissive AND ${coversCommandOf(commandsOf)})
    OR EXISTS (SELECT FROM unnest('{${COMMANDS[commandsOf]}}'::"char"[]) command WHERE NOT EXISTS (
      SELECT FROM ${ofLevel} AND polpermissive AND polcmd IN ('*', command)
        AND (command = 'a' OR ${isTrue('polqual')}) AND (command IN ('r', 'd') OR ${isTrue('coalesce(polwithcheck, polqual)')})))))`
}

/** A condition on a row of `reached`: the role with the oid `owner` gets rows of its table that the access level does not. */
export function getsMoreRows({ catalog }: DatabaseContext, level: Level, owner: string): string {
  const role = roleId(catalog.roles[level].name)
  return `(secured IS NULL OR EXISTS (SELECT FROM pg_roles WHERE oid = ${owner} AND (rolsuper OR rolbypassrls))
    OR EXISTS (SELECT FROM pg_class t WHERE t.oid = secured AND NOT t.relforcerowsecurity AND pg_has_role(${owner}, t.relowner, 'USAGE'))
    OR EXISTS (SELECT FROM pg_policy p WHERE polrelid = secured AND ${coversCommandOf(level)}
      AND ${appliesTo(owner)} = polpermissive AND ${appliesTo(role)} <> polpermissive))`
}

/** A condition on the view `c`: it checks privileges and policies as its caller, even within another view. */
const IS_INVOKER = `EXISTS (SELECT FROM pg_options_to_table(c.reloptions)
  WHERE CASE option_name WHEN 'security_invoker' THEN option_value::boolean END)`

/** The privileges with which an access level gets at existing rows. */
export const ROW_PRIVILEGES = { read: 'SELECT', write: 'SELECT, UPDATE, DELETE' } as const

/**
 * The children of the relation `id`. Like every step of a recursion here, this is an index lookup. A join would leave the
 * choice to the planner, which misjudges recursive queries and can take quadratic time.
 */
const CHILDREN = 'unnest(ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = id))'

const hasRowSecurity = (id: string): string => `(SELECT relrowsecurity FROM pg_class WHERE oid = ${id})`

/** The views `c` that name the object, each with the numbers of the `columns` that it uses. */
const viewsNaming = (catalog: string, id: string): string => `LATERAL (
    SELECT objid, array_agg(refobjsubid::smallint) AS columns FROM pg_depend
    WHERE (refclassid, refobjid, classid) = ('${catalog}'::regclass, ${id}, 'pg_rewrite'::regclass) AND deptype = 'n' GROUP BY objid) used,
  LATERAL (SELECT c.*, ev_action FROM pg_rewrite w JOIN pg_class c ON c.oid = ev_class
    WHERE w.oid = used.objid AND ev_type = '1' AND ev_class <> ${id} OFFSET 0) c`

/**
 * A condition on a view of the hidden table `id`: it offers only the columns that were granted to the access level. A reference
 * to the whole row leaves no dependency.
 */
function usesGrantedColumns(role: string, level: Level): string {
  const isOnlyRead = `(c.relkind = 'm' OR NOT has_table_privilege(${role}, c.oid, 'UPDATE, DELETE'))`
  return `has_any_column_privilege(${role}, id, 'SELECT')
    AND has_schema_privilege(${role}, (SELECT relnamespace FROM pg_class WHERE oid = id), 'USAGE')
    AND NOT EXISTS (SELECT FROM unnest(columns) number WHERE number <> 0 AND NOT has_column_privilege(${role}, id, number, 'SELECT'))
    AND ev_action::text !~ ':varattno 0 ' AND ${level === 'read' ? 'TRUE' : isOnlyRead}`
}

/**
 * The WITH clause that defines `reached`: the restricted relations, and the views above them at any depth. Its columns are:
 *
 * - `kind`: `hidden` for a hidden relation, `table` for another restricted one, or `view`.
 * - `is_hidden`: the restriction is a hidden relation, as opposed to row-level security.
 * - `secured`: the table whose policies restrict the rows. Null if the access level should get none of them this way.
 * - `limits_reading`: false if the policies restrict only writes.
 * - `bypasses`: whoever can use the relation gets the restricted rows. The view that names a table decides whose policies
 *   apply, unless a materialized view has stored what its own owner saw. No view checks USAGE on the schema of a table.
 * - `is_offered`: the rows come through a view that the owner has accepted for the access level.
 *
 * The operator closes the children of every table with row-level security, so those do not count as hidden.
 */
export function withReached(context: DatabaseContext, level: Level, sources: readonly Source[]): string {
  const role = roleId(context.catalog.roles[level].name)
  const isOffered = `${isAccepted(context, level)} AND has_schema_privilege(${role}, c.relnamespace, 'USAGE')
    AND has_table_privilege(${role}, c.oid, '${level === 'read' ? 'SELECT' : 'UPDATE'}')`
  const ownerGetsMore = getsMoreRows(context, level, 'c.relowner')
  return `WITH RECURSIVE below_policies (id) AS (
      SELECT inhrelid FROM pg_inherits WHERE ${hasRowSecurity('inhparent')} UNION SELECT ${CHILDREN} FROM below_policies
    ), hidden (id, kind) AS (
      (SELECT c.oid, 'hidden' FROM ${RELATIONS} AND relkind <> 'S' AND ${isHidden(context, level, sources)}
        EXCEPT SELECT id, 'hidden' FROM below_policies)
      UNION SELECT ${CHILDREN}, 'table' FROM hidden
    ), with_policies (id, secured, limits_reading) AS (
      SELECT c.oid, c.oid, ${restrictsRows(context, level, 'read')} FROM pg_class c WHERE ${restrictsRows(context, level)}
      UNION SELECT child, NULL, limits_reading FROM with_policies, ${CHILDREN} child WHERE NOT ${hasRowSecurity('child')}
    ), restricted (id, kind, is_hidden, secured, limits_reading) AS (
      SELECT id, kind, TRUE, NULL, TRUE FROM hidden UNION ALL SELECT id, 'table', FALSE, secured, limits_reading FROM with_policies
    ), in_routines AS (
      SELECT routine, is_hidden, secured FROM (
        SELECT p.oid, unnest(${NAMED_RELATIONS}) FROM pg_proc p
        WHERE CASE WHEN p.oid >= 16384 AND EXISTS (SELECT FROM restricted) AND EXISTS (SELECT FROM pg_class WHERE relkind = 'm')
          THEN EXISTS (SELECT FROM pg_depend WHERE (refclassid, refobjid, classid) = (p.tableoid, p.oid, 'pg_rewrite'::regclass)) END
      ) named (routine, id) JOIN restricted USING (id) WHERE limits_reading
    ), reached (id, kind, is_hidden, secured, limits_reading, bypasses, is_offered) AS (
      SELECT *, secured IS NULL, FALSE FROM restricted
      UNION SELECT c.oid, 'view', is_hidden, secured, TRUE, c.relkind = 'm' AND ${ownerGetsMore}, FALSE
      FROM in_routines, ${viewsNaming('pg_proc', 'routine')}
      UNION SELECT c.oid, 'view', is_hidden, secured, limits_reading,
        CASE WHEN ${IS_INVOKER} THEN bypasses AND has_table_privilege(${role}, id, '${ROW_PRIVILEGES[level]}')
          ELSE bypasses OR (kind <> 'view' OR c.relkind = 'm') AND ${ownerGetsMore} END,
        is_offered AND c.relkind <> 'm' OR ${isOffered}
      FROM reached, ${viewsNaming('pg_class', 'id')}
      WHERE (limits_reading OR c.relkind <> 'm') AND CASE kind WHEN 'hidden' THEN NOT (${usesGrantedColumns(role, level)}) ELSE TRUE END
    )`
}
