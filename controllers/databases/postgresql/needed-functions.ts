/**
 * Finds the functions without which an access level cannot use a relation that it has. The levels get EXECUTE only through
 * PUBLIC, which a hardened database revokes. The operator does not grant it, because that may be intended.
 */
import { nameFirst } from './bypasses/finding.ts'
import { appliesTo, coversCommandOf } from './bypasses/restrictions.ts'
import { identifier } from './client.ts'
import { type DatabaseContext, type Level, whereIs, whereToRun } from './database-context.ts'
import { isGranted, RELATION_NAME, RELATIONS, roleId } from './objects.ts'
import { printSql, toPrintable } from './printed-sql.ts'
import { IS_PRIVILEGED } from './privileged-code.ts'

const isCaller = (alias: string): string => `(d.classid, d.objid) = (${alias}.tableoid, ${alias}.oid)`

const tablesWithType = (type: string): string => `SELECT objid FROM pg_depend
  WHERE (refclassid, refobjid, classid) = ('pg_type'::regclass, ${type}, 'pg_class'::regclass) AND objsubid > 0`

/**
 * A query for the tables on which a write evaluates the object of the dependency `d`: a default, a generated column, a
 * constraint, an index, a domain or the condition of a trigger. The function of a trigger needs no privilege.
 */
const EVALUATED_BY_WRITES = `SELECT adrelid FROM pg_attrdef a WHERE ${isCaller('a')}
  UNION ALL SELECT conrelid FROM pg_constraint k WHERE ${isCaller('k')}
  UNION ALL SELECT indrelid FROM pg_index WHERE (d.classid, d.objid) = ('pg_class'::regclass, indexrelid)
  UNION ALL SELECT tgrelid FROM pg_trigger g WHERE ${isCaller('g')} AND tgfoid <> p.oid AND tgenabled <> 'D'
  UNION ALL SELECT d.objid WHERE d.classid = 'pg_class'::regclass
  UNION ALL ${tablesWithType(`CASE d.classid WHEN 'pg_type'::regclass THEN d.objid ELSE (SELECT contypid FROM pg_constraint k WHERE ${isCaller('k')}) END`)}`

/**
 * A query for the functions that the access level needs and lacks. It omits an admin's privileged functions, which no
 * message advises granting, and a view's need for a routine that is closed on purpose (see `bypasses/routines.ts`).
 */
function neededBy({ catalog: { roles } }: DatabaseContext, level: Level): string {
  const role = roleId(roles[level].name)
  const callers = `SELECT ev_class AS id, 'v' AS kinds, 'SELECT' AS privileges FROM pg_rewrite w
    WHERE ${isCaller('w')} AND NOT ${isGranted('proacl', roles.markerRole.name)}
    UNION ALL SELECT polrelid, 'rp', 'SELECT' FROM pg_policy y JOIN pg_class t ON t.oid = polrelid
    WHERE ${isCaller('y')} AND t.relrowsecurity AND ${coversCommandOf(level)} AND ${appliesTo(role)}
    ${level === 'write' ? `UNION ALL SELECT *, 'rpv', 'INSERT, UPDATE' FROM (${EVALUATED_BY_WRITES}) written` : ''}`
  return `SELECT p.oid::regprocedure::text AS name, prosecdef AS "isDefiner", relation FROM pg_proc p, LATERAL (
      SELECT min((SELECT ${RELATION_NAME} FROM ${RELATIONS} AND c.oid = id AND strpos(kinds, relkind::text) > 0
        AND has_schema_privilege(${role}, n.oid, 'USAGE') AND has_table_privilege(${role}, c.oid, privileges))) AS relation
      FROM pg_depend d, LATERAL (${callers} OFFSET 0) caller WHERE (d.refclassid, d.refobjid) = (p.tableoid, p.oid)) needed
    WHERE p.oid >= 16384 AND NOT has_function_privilege(${role}, p.oid, 'EXECUTE') AND NOT (${IS_PRIVILEGED})
      AND relation IS NOT NULL ORDER BY name`
}

export async function warnOfNeededFunctions(
  context: DatabaseContext,
  level: Level,
): Promise<readonly string[]> {
  const functions = await context.query<{ name: string; isDefiner: boolean; relation: string }>(
    neededBy(context, level),
  )
  const [first] = functions
  if (first === undefined) return []
  const { text, sql, aboutOthers } = nameFirst(functions)
  const role = identifier(context.catalog.roles[level].name)
  const harm = `The role ${role} cannot call functions that its tables or views need${whereIs(context)}, namely ${text}. Statements on ${toPrintable(first.relation)}, for example, can fail with "permission denied for function".${aboutOthers}`
  const caution = functions.some(({ isDefiner }) => isDefiner)
    ? " Review those that are SECURITY DEFINER, because they run with their owner's privileges."
    : ''
  const grant = printSql([`GRANT EXECUTE ON ROUTINE ${sql} TO ${role}`])
  return [`${harm}${caution} To grant them, run ${whereToRun(context, 'their owner')}: ${grant}`]
}
