/**
 * Warns about existing ways for an access level to gain a more privileged role's privileges, and explains the grants that
 * `unsafe-grants.ts` has withheld.
 */

import { withOthers } from '../../../src/core/lists.ts'
import { identifier } from './client.ts'
import { type DatabaseContext, type Level, levelsOf, whereIs, whereToRun } from './database-context.ts'
import { countObjects, findObjects, LASTING_WARNINGS, ownedBy, RECOMMEND_HANDOVER } from './findings.ts'
import { type Granted, isPromoted, jobForWithheld } from './level-grants.ts'
import { isWithheld } from './level-privileges.ts'
import { isGranted, roleId } from './objects.ts'
import { printSql } from './printed-sql.ts'
import { openFunctionsFor } from './privileged-code.ts'
import { toJobScript, toRevokeFromPublic, toRevokeOnRelations } from './scripts.ts'
import { mayActAs } from './set-role.ts'
import { isServiceRoleId } from './supabase.ts'
import {
  type Creator,
  callableBy,
  findCreators,
  findWritableAdminTables,
  IS_HARMLESS,
  type WriteRisk,
} from './unsafe-grants.ts'

const DATABASE_OWNER = 'SELECT datdba FROM pg_database WHERE datname = current_database()'
const PUBLIC_OWNER = `SELECT CASE nspowner WHEN 'pg_database_owner'::regrole THEN (${DATABASE_OWNER}) ELSE nspowner END FROM pg_namespace WHERE nspname = 'public'`

/** How to revoke TEMP from PUBLIC and the access levels, as the end of a sentence. */
function closeTemp(context: DatabaseContext): string {
  const sql = toRevokeFromPublic(
    context,
    `TEMP ON DATABASE ${identifier(context.catalog.databaseName)}`,
    DATABASE_OWNER,
  )
  return `run this ${whereToRun(context)}. It takes temporary tables away from read, write and later roles only: ${sql}`
}

/** Whether the role $1 may create temporary tables in this database, and whether PUBLIC may create objects in `public`. */
export const PUBLIC_PRIVILEGES = `
  SELECT has_database_privilege($1, current_database(), 'TEMP') AS "hasTemp",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND has_schema_privilege('public', oid, 'CREATE')) AS "isPublicOpen"`

export async function warnOfEscalations(
  context: DatabaseContext,
  level: Level,
  granted: Granted,
): Promise<readonly string[]> {
  const [publicPrivileges] = await context.query<{ isPublicOpen: boolean }>(PUBLIC_PRIVILEGES, [
    context.catalog.roles[level].name,
  ])
  return [
    ...(publicPrivileges?.isPublicOpen ? [warnOfPublicSchema(context)] : []),
    ...(level === 'write' ? await warnOfWritableAdminTables(context, granted) : []),
    ...(level === 'write' ? await warnOfWithheldTables(context, granted) : []),
    ...(await warnOfAdminViews(context, level)),
    ...(await warnOfPrivilegedFunctions(context, level, granted)),
    ...(await warnOfSearchPath(context, level)),
  ]
}

function warnOfPublicSchema(context: DatabaseContext): string {
  const danger = `Every user may create objects in the schema public${whereIs(context)}, so this one can leave a function there that a more privileged user will run.`
  const sql = toRevokeFromPublic(context, 'CREATE ON SCHEMA public', PUBLIC_OWNER)
  return `${danger} Run this ${whereToRun(context)}. It revokes that privilege from read, write and later roles only: ${sql}`
}

/**
 * Warns that `write` can modify an admin's tables, even if no risk is known. The next migration can add a trigger, or
 * someone can grant TEMP again, and the operator would notice only afterward.
 */
async function warnOfWritableAdminTables(
  context: DatabaseContext,
  granted: Granted,
): Promise<readonly string[]> {
  const { policy } = granted
  const writable = await findWritableAdminTables(context)
  // A promoted role (an application role that is an admin only through a membership or attribute) gets its own warning.
  // The tables of any other admin need a handover, which gives them an ordinary owner.
  const needsHandover = writable.some(({ owner }) => !isPromoted(granted, owner))
  if (writable.length === 0 || (!needsHandover && policy.writeRisks.length === 0)) return []
  const role = identifier(context.catalog.roles.write.name)
  const fact = `The role ${role} can modify ${countObjects(writable)}${whereIs(context)}. A write to an admin's table can run triggers as that admin, and the operator cannot guarantee that this is safe.${needsHandover ? ` ${RECOMMEND_HANDOVER}` : ''}`
  if (policy.writeRisks.length === 0) return [fact]
  const remedy = describeRemedies(context, policy.writeRisks)
  return [`${fact} A session may already be able to run its own code that way. To prevent that, ${remedy}`]
}

/**
 * Explains why `write` can only read some of an admin's tables. Either a write would be unsafe (`writeRisks`), or it has
 * become safe but the admin user cannot act as the owner to make the withheld grants.
 */
async function warnOfWithheldTables(
  context: DatabaseContext,
  { sources, policy }: Granted,
): Promise<readonly string[]> {
  const admins = sources.filter((source) => source.isAdministrative)
  if (admins.length === 0) return []
  const withheld = await findObjects(
    context,
    `${ownedBy(admins.map(({ name }) => name))} AND ${isWithheld(context)}`,
  )
  if (withheld.length === 0) return []
  const role = identifier(context.catalog.roles.write.name)
  const harm = `The role ${role} can only read ${countObjects(withheld)}${whereIs(context)}.`

  if (policy.writeRisks.length > 0) {
    const danger = "Otherwise a session could make an admin's trigger run its own code."
    return [
      `${harm} ${danger} ${LASTING_WARNINGS} To let it write anyway, ${describeRemedies(context, policy.writeRisks)}`,
    ]
  }
  return admins
    .filter(
      (source) => !mayActAs(context.adminUser, source) && withheld.some(({ owner }) => owner === source.name),
    )
    .map((source) => {
      const sql = toJobScript(context, jobForWithheld(context, source))
      return `${harm} The admin user cannot grant privileges on them. ${LASTING_WARNINGS} To let it write anyway, run ${whereToRun(context, identifier(source.name))}: ${sql}`
    })
}

/** The remedies for the risks, as the end of a sentence. Only the last remedy can include SQL. */
const describeRemedies = (context: DatabaseContext, risks: readonly WriteRisk[]): string =>
  risks.map((risk) => describeRemedy(context, risk)).join(' Also, ')

function describeRemedy(context: DatabaseContext, risk: WriteRisk): string {
  switch (risk.is) {
    case 'functions':
      return `give the function${risk.names.length > 1 ? 's' : ''} ${risk.names.join(', ')} a search_path that ends with pg_temp and lists only schemas in which nobody but an admin can create objects.`
    case 'creator':
      return describeClosing(context, 'write', risk.creator)
    case 'temporaryObjects':
      return `terminate the sessions of ${identifier(risk.owner)} that still have temporary objects.`
  }
}

/** How to keep the sessions of the access level from creating objects, as the end of a sentence. */
function describeClosing(context: DatabaseContext, level: Level, { name, hasTemp, schema }: Creator): string {
  const isLevelRole = name === context.catalog.roles[level].name
  if (isLevelRole && hasTemp) return closeTemp(context)
  const onDatabase = hasTemp ? 'TEMP on the database' : 'CREATE on the database'
  const privilege = schema !== null && !hasTemp ? `CREATE on the schema ${schema}` : onDatabase
  const alternative = isLevelRole ? '' : `, or stop combining that role with access: ${level}`
  return `revoke ${privilege} from ${identifier(name)}${alternative}.`
}

/**
 * Warns that the access level can use an admin's relation that is unsafe to grant, such as a view of the catalog. An
 * earlier version or an admin's default privileges may have granted it, or a view may have been replaced after its grant.
 */
async function warnOfAdminViews(context: DatabaseContext, level: Level): Promise<readonly string[]> {
  const { name } = context.catalog.roles[level]
  const isGrantedView = `(relkind IN ('v', 'm', 'f') OR relhassubclass) AND ${isGranted('relacl', name)}`
  const admins = (await findObjects(context, isGrantedView)).filter((group) => group.isAdministrative)
  if (admins.length === 0) return []
  const condition = `${ownedBy(admins.map(({ owner }) => owner))} AND ${isGrantedView} AND NOT (${IS_HARMLESS})`
  const unsafe = await findObjects(context, condition)
  if (unsafe.length === 0) return []
  const danger = `The role ${identifier(name)} can use ${countObjects(unsafe)}${whereIs(context)}. ${WHY_UNSAFE}`
  return [
    `${danger} Unless that is intended, revoke the privileges. The status then reports that the role cannot use these objects, until you drop them or move them to another database. Run ${whereToRun(context)}: ${toRevokeOnRelations(name, "'ALL'", condition)}`,
  ]
}

export const WHY_UNSAFE =
  "Such objects reach the catalog, an extension, a foreign table, a table with row security or a function that could return anything, with an admin's privileges."

/** The functions of one owner in one schema that run with an admin's privileges, and on which a level role has EXECUTE. */
interface PrivilegedFunctions {
  readonly schema: string
  readonly owner: string
  readonly names: readonly string[]
  readonly count: number
  readonly hasUsage: boolean
  /** The access levels need the schema for its relations, or would keep USAGE through PUBLIC. */
  readonly isSchemaNeeded: boolean
}

const NAMED_FUNCTIONS = 10
const NAMED_SCHEMAS = 3

/** Warns about a few privileged functions that the level role can call, or because of which their schema is withheld. */
async function warnOfPrivilegedFunctions(
  context: DatabaseContext,
  level: Level,
  { sources }: Granted,
): Promise<readonly string[]> {
  const { name } = context.catalog.roles[level]
  const ofSources = sources.length > 0 ? ownedBy(sources.map((source) => source.name)) : 'FALSE'
  const isForLevel = `${isGranted('relacl', name)} OR (${ofSources} AND relkind IN ('r', 'p', 'v', 'm', 'S'))`
  const found = await context.query<PrivilegedFunctions>(`
    SELECT * FROM (
      SELECT quote_ident(nspname) AS schema, pg_get_userbyid(proowner) AS owner, names[1:${NAMED_FUNCTIONS}] AS names,
        cardinality(names) AS count, has_schema_privilege(${roleId(name)}, n.oid, 'USAGE') AS "hasUsage",
        has_schema_privilege('public', n.oid, 'USAGE')
          OR EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND (${isForLevel})) AS "isSchemaNeeded"
      FROM pg_namespace n JOIN (
        SELECT pronamespace, proowner, array_agg(p.oid::regprocedure::text ORDER BY p.oid) AS names
        FROM ${callableBy([name])} GROUP BY 1, 2) callable ON pronamespace = n.oid
      WHERE nspname !~ '^pg_temp_') found
    WHERE "hasUsage" OR "isSchemaNeeded" ORDER BY NOT "hasUsage", schema, owner LIMIT ${NAMED_SCHEMAS}`)
  return found.map((functions) => describePrivilegedFunctions(context, name, functions))
}

function describePrivilegedFunctions(
  context: DatabaseContext,
  role: string,
  found: PrivilegedFunctions,
): string {
  const { schema, owner, names, count, hasUsage, isSchemaNeeded } = found
  const which = `${withOthers(names[0] ?? '', count - 1)}, which runs with an admin's privileges`
  const danger = hasUsage
    ? `The role ${identifier(role)} can call ${which}${whereIs(context)}. Unless that is intended,`
    : `The operator withholds the schema ${schema}${whereIs(context)} from ${identifier(role)}, because that role could then call ${which}. To grant the schema,`
  if (!isSchemaNeeded) {
    const levels = levelsOf(context).map((level) => identifier(context.catalog.roles[level].name))
    return `${danger} run ${whereToRun(context)}: ${printSql([`REVOKE USAGE ON SCHEMA ${schema} FROM ${levels.join(', ')}`])}`
  }
  const sql = toRevokeFromPublic(context, `EXECUTE ON ROUTINE ${names.join(', ')}`, `SELECT ${roleId(owner)}`)
  return `${danger} run this ${whereToRun(context)}. It revokes EXECUTE from read, write and later roles only, so a warning remains if owner can still make that call: ${sql}`
}

/**
 * Warns about a function that the access level could trick into using its own objects. The function runs with its owner's
 * privileges, or with a table owner's through a cascading foreign key.
 */
async function warnOfSearchPath(context: DatabaseContext, level: Level): Promise<readonly string[]> {
  const [found] = await context.query<{ name: string; count: number; hasServiceCode: boolean }>(`
    SELECT p.oid::regprocedure::text AS name, count(*) OVER ()::int AS count,
      bool_or(${isServiceRoleId('proowner', context.desiredAccess.owners)}) OVER () AS "hasServiceCode"
    FROM ${openFunctionsFor(level)} ORDER BY 1 LIMIT 1`)
  if (found === undefined) return []
  const [creator] = await findCreators(context, level)
  if (creator === undefined) return []
  const which = `${withOthers(found.name, found.count - 1)}${whereIs(context)}`
  const danger = `The function ${which} can run with an owner's privileges, and a user with access: ${level} can make it use that user's own table in place of the real one.`
  const choice = found.hasServiceCode
    ? "You cannot change Supabase's functions, so"
    : "End the function's search_path with pg_temp, or"
  return [`${danger} ${choice} ${describeClosing(context, level, creator)}`]
}
