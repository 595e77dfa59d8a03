/** Asks the server what a level cannot do in one database, and says what to do about it. */

import { identifier } from './client.ts'
import { type Level, runThere, type Site, whereIs } from './database-context.ts'
import { WHY_UNSAFE } from './escalations.ts'
import { countObjects, findObjects, type Group, ownedBy } from './findings.ts'
import { IS_HARMLESS, isGrantableOf, isGrantableSchema, mayWriteTablesOf } from './grant-policy.ts'
import { grantsForNew, isWithheld } from './grant-statements.ts'
import { type Granted, jobForNew } from './level-grants.ts'
import { isOurUser, RELATIONS, roleId, SCHEMAS } from './objects.ts'
import { adviseOwners } from './other-databases.ts'
import { printSql } from './printed-sql.ts'
import { toJobScript, toShow } from './scripts.ts'
import { mayActAs } from './set-role.ts'
import { isNew } from './source-progress.ts'
import { isOutOfReach, type Source } from './sources.ts'

/** A condition on the relation `c`: the level lacks a right on it, or on its schema. */
function lacksRight(site: Site, level: Level): string {
  const role = roleId(site.catalog.roles[level].name)
  const mayRead = `has_schema_privilege(${role}, n.oid, 'USAGE') AND has_table_privilege(${role}, c.oid, 'SELECT')`
  if (level === 'read') return `NOT (${mayRead})`
  return `NOT (${mayRead} AND CASE WHEN relkind = 'S' THEN has_sequence_privilege(${role}, c.oid, 'USAGE')
    ELSE has_table_privilege(${role}, c.oid, 'INSERT') OR ${isWithheld(site)} END)`
}

/** For the level's own users. It has no cause and no remedy, because those could show them a way to a higher level. */
export async function describeMissingRights(
  site: Site,
  level: Level,
  granted: Granted,
): Promise<readonly string[]> {
  // Another person's own tables are not the application's.
  const isRelevant = ({ owner, isOfOurUser }: Group) =>
    !isOfOurUser || granted.sources.some(({ name }) => name === owner)
  const denied = (await findObjects(site, lacksRight(site, level))).filter(isRelevant)
  const withheld = level === 'write' ? await findObjects(site, isWithheld(site)) : []
  return [
    ...(denied.length > 0 ? [`This user cannot ${level} ${countObjects(denied)}${whereIs(site)}.`] : []),
    ...(withheld.length > 0 ? [`This user can only read ${countObjects(withheld)}${whereIs(site)}.`] : []),
  ]
}

export async function warnOfMissingRights(
  site: Site,
  level: Level,
  granted: Granted,
): Promise<readonly string[]> {
  const lacks = lacksRight(site, level)
  const groups = await findObjects(site, lacks)
  const sourceOf = ({ owner }: Group) => granted.sources.find(({ name }) => name === owner)
  const role = identifier(site.catalog.roles[level].name)
  const cannotUse = (found: readonly Group[]) =>
    `The role ${role} cannot ${level} ${countObjects(found)}${whereIs(site)}.`
  const warnings: string[] = []

  // What one of our users has left in an open schema is not the application's.
  const strangers = groups.filter((group) => !sourceOf(group) && !group.isOfOurUser)
  if (strangers.length > 0)
    warnings.push(
      `${cannotUse(strangers)} Ignore this if they are not the application's. ${await adviseOwners(site, strangers)}`,
    )

  // Until the operator has finished, the rest would look hidden.
  if (granted.busy.length > 0 || groups.every((group) => !sourceOf(group))) return warnings
  for (const source of granted.sources.filter(({ name }) => groups.some(({ owner }) => owner === name))) {
    for (const { condition, advice } of listCauses(site, level, source, granted)) {
      const all = `${ownedBy([source.name])} AND ${lacks} AND ${condition}`
      // `escalations.ts` explains the relations in a schema that the policy withholds.
      const found = await findObjects(site, `${all} AND ${isGrantableSchema(site)}`)
      const remedy = found.length > 0 && (await advice(all, found))
      if (remedy) warnings.push(`${cannotUse(found)} ${remedy}`)
    }
  }
  return warnings
}

/** Why a level can lack a right on an object of a source. No object has two causes. */
interface Cause {
  readonly condition: string
  /** Undefined if the objects have gone since. */
  readonly advice: (condition: string, found: readonly Group[]) => Promise<string | undefined> | string
}

function listCauses(site: Site, level: Level, source: Source, { policy }: Granted): readonly Cause[] {
  const isGrantable = isGrantableOf(source)
  const hidden = (condition: string): Cause => ({
    condition: `${isGrantable} AND ${condition}`,
    async advice(all, [group]) {
      const withholdsWrite = level === 'write' && !mayWriteTablesOf(policy, source)
      const job = {
        condition: all,
        onTables: grantsForNew(site, 'TABLE', withholdsWrite, [level]),
        onSequences: grantsForNew(site, 'SEQUENCE', false, [level]),
      }
      const sql = await toShow(site, level, job, group?.count ?? 0)
      return sql && `Unless that is intended, run ${runThere(site)}: ${sql}`
    },
  })
  const unsafe: Cause = {
    condition: `NOT (${IS_HARMLESS})`,
    advice: () => `${WHY_UNSAFE} The operator leaves them out.`,
  }
  const common = source.isAdministrative ? [unsafe] : []
  if (source.kind === 'released' || site.catalog.roles.notes.note === undefined)
    return [...common, hidden('TRUE')]

  // An object that the source has got since the grants is not hidden: the next look grants it.
  const due = jobForNew(site, source, policy)
  const isUngranted = `has_schema_privilege(relowner, n.oid, 'USAGE') AND ${isNew(site, source)}`
  if (mayActAs(site.login, source)) return [...common, hidden(`NOT (${isUngranted})`)]
  // The level's problem already says which right the login lacks.
  if (!source.isAdministrative) return isOutOfReach(site.login, source) ? [] : [hidden('TRUE')]

  const ungranted: Cause = {
    condition: `${isGrantable} AND ${isUngranted}`,
    advice: () =>
      `The operator's login cannot grant on them. Run ${runThere(site, identifier(source.name))}: ${toJobScript(site, due)}`,
  }
  return [unsafe, ungranted, hidden(`NOT (${isUngranted})`)]
}

const LACKS_CONNECT = "SELECT WHERE NOT has_database_privilege($1, current_database(), 'CONNECT')"

/** For an additional database. The survey checks each user's access to `server.database`. */
export async function warnOfMissingConnect(site: Site, level: Level): Promise<readonly string[]> {
  const { name } = site.catalog.roles[level]
  if ((await site.query(LACKS_CONNECT, [name])).length === 0) return []
  const database = identifier(site.catalog.databaseName)
  const sql = printSql([`GRANT CONNECT ON DATABASE ${database} TO ${identifier(name)}`])
  return [`The role ${identifier(name)} cannot connect to the database ${database}. Run as its owner: ${sql}`]
}

/**
 * All databases share pg_shdepend. It has a row for each owner, and for each role in an object's list of rights.
 * Our users' rows are picked first, or the server would examine the object of every row.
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

/** A user that was `owner` may have given itself a table, or a right on one. A lower level does not take that away. */
export async function warnOfRightsBeyondLevel(site: Site): Promise<ReadonlyMap<string, string>> {
  const rows = await site.query<{ username: string; example: string }>(BEYOND_LEVEL)
  const warn = (example: string) =>
    `Apart from its level, the user owns or has a right on the ${example}${whereIs(site)}. Unless that is intended, give that object another owner, or revoke the right.`
  return new Map(rows.map(({ username, example }) => [username, warn(example)]))
}
