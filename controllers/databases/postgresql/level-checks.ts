/** Finds what an access level cannot do in one database, and suggests a fix. */

import type { Bypasses } from './bypasses/bypasses.ts'
import { identifier } from './client.ts'
import { type DatabaseContext, type Level, type Source, whereIs, whereToRun } from './database-context.ts'
import { WHY_UNSAFE } from './escalations.ts'
import {
  countObjects,
  findObjects,
  type Group,
  isApplications,
  LASTING_WARNINGS,
  ownedBy,
} from './findings.ts'
import { type Granted, jobForNew } from './level-grants.ts'
import { grantsForNew, isWithheld } from './level-privileges.ts'
import { isOurUser, RELATIONS, roleId, SCHEMAS } from './objects.ts'
import { printSql } from './printed-sql.ts'
import { toGrantSql, toJobScript } from './scripts.ts'
import { mayActAs } from './set-role.ts'
import { isNew } from './source-progress.ts'
import { isOutOfReach } from './sources.ts'
import { IS_HARMLESS, isGrantableOf, isGrantableSchema, mayWriteTablesOf } from './unsafe-grants.ts'

/**
 * A condition on the relation `c`: the access level lacks a privilege on it, or on its schema. A write that the operator
 * has withheld does not count, because `escalations.ts` reports it.
 */
export function lacksPrivilege(context: DatabaseContext, level: Level): string {
  const role = roleId(context.catalog.roles[level].name)
  const mayRead = `has_schema_privilege(${role}, n.oid, 'USAGE') AND has_table_privilege(${role}, c.oid, 'SELECT')`
  if (level === 'read') return `NOT (${mayRead})`
  return `NOT (${mayRead} AND CASE WHEN relkind = 'S' THEN has_sequence_privilege(${role}, c.oid, 'USAGE')
    ELSE has_table_privilege(${role}, c.oid, 'INSERT') OR ${isWithheld(context)} END)`
}

/** Like `lacksPrivilege`, but without the relations that would be a bypass: see `Bypasses.staysClosed`. */
const missesPrivilege = (context: DatabaseContext, level: Level, { staysClosed }: Bypasses): string =>
  [lacksPrivilege(context, level), ...staysClosed.map((condition) => `NOT (${condition})`)].join(' AND ')

/**
 * Describes what the access level cannot read or write, for its own users. The text omits the cause and the fix, which
 * could show them how to escalate their privileges.
 */
export async function describeMissingPrivileges(
  context: DatabaseContext,
  level: Level,
  granted: Granted,
  bypasses: Bypasses,
): Promise<readonly string[]> {
  // A source counts even if it is a user that mintonce manages.
  const isRelevant = (group: Group) =>
    isApplications(context, group) || granted.sources.some(({ name }) => name === group.owner)
  const denied = (await findObjects(context, missesPrivilege(context, level, bypasses))).filter(isRelevant)
  const withheld = level === 'write' ? await findObjects(context, isWithheld(context)) : []
  return [
    ...(denied.length > 0 ? [`This user cannot ${level} ${countObjects(denied)}${whereIs(context)}.`] : []),
    ...(withheld.length > 0 ? [`This user can only read ${countObjects(withheld)}${whereIs(context)}.`] : []),
  ]
}

/** Warns about the objects of sources on which the access level lacks privileges. For other owners, see `other-owners.ts`. */
export async function warnOfMissingPrivileges(
  context: DatabaseContext,
  level: Level,
  granted: Granted,
  bypasses: Bypasses,
): Promise<readonly string[]> {
  const lacks = missesPrivilege(context, level, bypasses)
  const groups = await findObjects(context, lacks)
  const sourceOf = ({ owner }: Group) => granted.sources.find(({ name }) => name === owner)
  const role = identifier(context.catalog.roles[level].name)
  const cannotUse = (found: readonly Group[]) =>
    `The role ${role} cannot ${level} ${countObjects(found)}${whereIs(context)}.`
  const warnings: string[] = []

  // While some objects are locked (`busy`), the grants are unfinished. The remaining objects would be mistaken for
  // *hidden* ones, whose privileges somebody has revoked on purpose.
  if (granted.busy.length > 0 || groups.every((group) => !sourceOf(group))) return warnings
  for (const source of granted.sources.filter(({ name }) => groups.some(({ owner }) => owner === name))) {
    for (const { condition, advice } of listCauses(context, level, source, granted)) {
      const all = `${ownedBy([source.name])} AND ${lacks} AND ${condition}`
      // `escalations.ts` explains the relations in a schema that the policy withholds.
      const found = await findObjects(context, `${all} AND ${isGrantableSchema(context)}`)
      const remedy = found.length > 0 && (await advice(all, found))
      if (remedy) warnings.push(`${cannotUse(found)} ${remedy}`)
    }
  }
  return warnings
}

/** Why an access level can lack a privilege on an object of a source. No object has two causes. */
interface Cause {
  readonly condition: string
  /** Returns the remedy for a message, or undefined if the objects have disappeared since they were found. */
  readonly advice: (condition: string, found: readonly Group[]) => Promise<string | undefined> | string
}

/**
 * Lists the possible causes for one source: an admin's object is unsafe to grant, the admin user cannot grant it, or it is
 * hidden. Without marker grants, as for a legacy source, a new object cannot be told from a hidden one.
 */
function listCauses(
  context: DatabaseContext,
  level: Level,
  source: Source,
  { policy }: Granted,
): readonly Cause[] {
  const isGrantable = isGrantableOf(source)
  const hidden = (condition: string): Cause => ({
    condition: `${isGrantable} AND ${condition}`,
    async advice(all, [group]) {
      const withholdsWrite = level === 'write' && !mayWriteTablesOf(policy, source)
      const job = {
        condition: all,
        onTables: grantsForNew(context, 'TABLE', withholdsWrite, [level]),
        onSequences: grantsForNew(context, 'SEQUENCE', false, [level]),
      }
      const sql = await toGrantSql(context, level, job, group?.count ?? 0)
      return sql && `Unless that is intended, run ${whereToRun(context)}: ${sql}`
    },
  })
  const unsafe: Cause = {
    condition: `NOT (${IS_HARMLESS})`,
    advice: () => `${WHY_UNSAFE} The operator leaves them out.`,
  }
  const common = source.isAdministrative ? [unsafe] : []
  if (source.kind === 'legacy' || context.catalog.roles.markerRole.marker === undefined)
    return [...common, hidden('TRUE')]

  // An object that the source has acquired since the grants is not hidden: the next preparation grants it.
  const due = jobForNew(context, source, policy)
  const isUngranted = `has_schema_privilege(relowner, n.oid, 'USAGE') AND ${isNew(context, source)}`
  if (mayActAs(context.adminUser, source)) return [...common, hidden(`NOT (${isUngranted})`)]
  // If the operator could not set up this source at all (`isOutOfReach`), `Granted.problem` already explains the fix.
  if (!source.isAdministrative) return isOutOfReach(context.adminUser, source) ? [] : [hidden('TRUE')]

  const ungranted: Cause = {
    condition: `${isGrantable} AND ${isUngranted}`,
    advice: () =>
      `The admin user cannot grant privileges on them. ${LASTING_WARNINGS} Run ${whereToRun(context, identifier(source.name))}: ${toJobScript(context, due)}`,
  }
  return [unsafe, ungranted, hidden(`NOT (${isUngranted})`)]
}

const LACKS_CONNECT = "SELECT WHERE NOT has_database_privilege($1, current_database(), 'CONNECT')"

/**
 * Warns if the level role cannot connect to an additional database. The survey checks each user's access to
 * `server.database`.
 */
export async function warnOfMissingConnect(
  context: DatabaseContext,
  level: Level,
): Promise<readonly string[]> {
  const { name } = context.catalog.roles[level]
  if ((await context.query(LACKS_CONNECT, [name])).length === 0) return []
  const database = identifier(context.catalog.databaseName)
  const sql = printSql([`GRANT CONNECT ON DATABASE ${database} TO ${identifier(name)}`])
  return [`The role ${identifier(name)} cannot connect to the database ${database}. Run as its owner: ${sql}`]
}

/**
 * A query for the operator's users that own an object in this database, or have a direct privilege on one. pg_shdepend
 * has a row for each owner and each role in an ACL, in all databases. The rows of those users are selected first, because
 * the server would otherwise examine the object of every row.
 */
const BEYOND_LEVEL = `
  WITH held AS MATERIALIZED (
    SELECT refobjid, classid, objid, objsubid, deptype
    FROM pg_shdepend JOIN pg_database d ON d.oid = dbid AND datname = current_database()
    WHERE deptype IN ('o', 'a') AND refclassid = 'pg_authid'::regclass
      AND refobjid = ANY(ARRAY(SELECT oid FROM pg_roles r WHERE ${isOurUser('r.oid')})))
  SELECT pg_get_userbyid(refobjid) AS username, min(pg_describe_object(classid, objid, objsubid)) AS example FROM held
  WHERE (classid = 'pg_class'::regclass AND EXISTS (SELECT FROM ${RELATIONS} AND c.oid = objid))
    OR (classid = 'pg_namespace'::regclass AND EXISTS (SELECT FROM ${SCHEMAS} AND n.oid = objid))
    OR (classid = 'pg_proc'::regclass AND deptype = 'a')
  GROUP BY refobjid`

/**
 * Warns, by username, about the objects and privileges that users have apart from their access level. A user that had
 * `owner` may have given itself a table or a privilege, and a lower access level does not undo that.
 */
export async function warnOfPrivilegesBeyondLevel(
  context: DatabaseContext,
): Promise<ReadonlyMap<string, string>> {
  const rows = await context.query<{ username: string; example: string }>(BEYOND_LEVEL)
  const warn = (example: string) =>
    `Apart from its access level, the user owns or has a privilege on the ${example}${whereIs(context)}. Give that object another owner, or revoke the privilege. If the user needs it, first grant it to a role in memberOf.`
  return new Map(rows.map(({ username, example }) => [username, warn(example)]))
}
