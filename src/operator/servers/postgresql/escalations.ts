/** Warns of the paths to a more privileged role that exist now, and explains what `grant-policy.ts` has withheld. */

import { identifier } from './client.ts'
import { type Level, levelsOf, runThere, type Site, whereIs } from './database-context.ts'
import { countObjects, findObjects, ownedBy, RECOMMEND_HANDOVER } from './findings.ts'
import {
  type Creator,
  callableBy,
  findCreators,
  findWritableAdminTables,
  IS_HARMLESS,
  type WriteRisk,
} from './grant-policy.ts'
import { isWithheld } from './grant-statements.ts'
import { type Granted, jobForWithheld } from './level-grants.ts'
import { isGranted, roleId } from './objects.ts'
import { printSql } from './printed-sql.ts'
import { openFunctionsFor } from './privileged-code.ts'
import { toClose, toJobScript, toRevokeOnRelations } from './scripts.ts'
import { mayActAs } from './set-role.ts'

const DATABASE_OWNER = 'SELECT datdba FROM pg_database WHERE datname = current_database()'
const PUBLIC_OWNER = `SELECT CASE nspowner WHEN 'pg_database_owner'::regrole THEN (${DATABASE_OWNER}) ELSE nspowner END FROM pg_namespace WHERE nspname = 'public'`

function closeTemp(site: Site): string {
  const sql = toClose(site, `TEMP ON DATABASE ${identifier(site.catalog.databaseName)}`, DATABASE_OWNER)
  return `run this ${runThere(site)}. It takes temporary tables away from read, write and later roles only: ${sql}`
}

/** What the role $1 may do in this database, and whether every user may create objects in `public`. */
export const DOORS = `
  SELECT has_database_privilege($1, current_database(), 'TEMP') AS "hasTemp",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND has_schema_privilege('public', oid, 'CREATE')) AS "isPublicOpen"`

export async function warnOfEscalations(
  site: Site,
  level: Level,
  granted: Granted,
): Promise<readonly string[]> {
  const [doors] = await site.query<{ isPublicOpen: boolean }>(DOORS, [site.catalog.roles[level].name])
  return [
    ...(doors?.isPublicOpen ? [warnOfPublicSchema(site)] : []),
    ...(level === 'write' ? await warnOfWritableAdminTables(site, granted) : []),
    ...(level === 'write' ? await warnOfWithheldTables(site, granted) : []),
    ...(await warnOfAdminViews(site, level)),
    ...(await warnOfPrivilegedFunctions(site, level, granted)),
    ...(await warnOfSearchPath(site, level)),
  ]
}

function warnOfPublicSchema(site: Site): string {
  const danger = `Every user may create objects in the schema public${whereIs(site)}, so this one can leave a function there that a user with more rights will run.`
  const sql = toClose(site, 'CREATE ON SCHEMA public', PUBLIC_OWNER)
  return `${danger} Run this ${runThere(site, 'a superuser')}. It takes that right away from read, write and later roles only: ${sql}`
}

/** The next migration can add a trigger, and anybody can grant TEMP again. The operator would notice only afterwards. */
async function warnOfWritableAdminTables(site: Site, { policy }: Granted): Promise<readonly string[]> {
  const writable = await findWritableAdminTables(site)
  if (writable.length === 0) return []
  const role = identifier(site.catalog.roles.write.name)
  const fact = `The role ${role} can modify ${countObjects(writable)}${whereIs(site)}. A write to an admin's table can run triggers as that admin, and the operator cannot guarantee that this is safe. ${RECOMMEND_HANDOVER}`
  if (policy.writeRisks.length === 0) return [fact]
  const remedy = describeRemedies(site, policy.writeRisks)
  return [`${fact} A session may already be able to run its own code that way. To prevent that, ${remedy}`]
}

async function warnOfWithheldTables(site: Site, { sources, policy }: Granted): Promise<readonly string[]> {
  const admins = sources.filter((source) => source.isAdministrative)
  if (admins.length === 0) return []
  const withheld = await findObjects(
    site,
    `${ownedBy(admins.map(({ name }) => name))} AND ${isWithheld(site)}`,
  )
  if (withheld.length === 0) return []
  const role = identifier(site.catalog.roles.write.name)
  const harm = `The role ${role} can only read ${countObjects(withheld)}${whereIs(site)}.`

  if (policy.writeRisks.length > 0) {
    const danger = "Otherwise a session could make an admin's trigger run its own code."
    return [`${harm} ${danger} To let it write, ${describeRemedies(site, policy.writeRisks)}`]
  }
  return admins
    .filter((source) => !mayActAs(site.login, source) && withheld.some(({ owner }) => owner === source.name))
    .map((source) => {
      const sql = toJobScript(site, jobForWithheld(site, source))
      return `${harm} The operator's login cannot grant on them. Run ${runThere(site, identifier(source.name))}: ${sql}`
    })
}

/** The end of a sentence. Only the last risk can have SQL. */
const describeRemedies = (site: Site, risks: readonly WriteRisk[]): string =>
  risks.map((risk) => describeRemedy(site, risk)).join(' Also, ')

function describeRemedy(site: Site, risk: WriteRisk): string {
  switch (risk.is) {
    case 'functions':
      return `give the function${risk.names.length > 1 ? 's' : ''} ${risk.names.join(', ')} a search_path that ends with pg_temp and lists only schemas in which nobody but an admin can create objects.`
    case 'creator':
      return describeClosing(site, 'write', risk.creator)
    case 'temporaryObjects':
      return `terminate the sessions of ${identifier(risk.owner)} that still have temporary objects.`
  }
}

/** How to keep the level's sessions from creating objects, as the end of a sentence. */
function describeClosing(site: Site, level: Level, { name, hasTemp, schema }: Creator): string {
  const isLevelRole = name === site.catalog.roles[level].name
  if (isLevelRole && hasTemp) return closeTemp(site)
  const onDatabase = hasTemp ? 'TEMP on the database' : 'CREATE on the database'
  const privilege = schema !== null && !hasTemp ? `CREATE on the schema ${schema}` : onDatabase
  const alternative = isLevelRole ? '' : `, or stop combining that role with access: ${level}`
  return `revoke ${privilege} from ${identifier(name)}${alternative}.`
}

/** An earlier version or an admin's default privileges may have granted such a view, or it was replaced after its grant. */
async function warnOfAdminViews(site: Site, level: Level): Promise<readonly string[]> {
  const { name } = site.catalog.roles[level]
  const isGrantedView = `(relkind IN ('v', 'm', 'f') OR relhassubclass) AND ${isGranted('relacl', name)}`
  const admins = (await findObjects(site, isGrantedView)).filter((group) => group.isAdministrative)
  if (admins.length === 0) return []
  const condition = `${ownedBy(admins.map(({ owner }) => owner))} AND ${isGrantedView} AND NOT (${IS_HARMLESS})`
  const unsafe = await findObjects(site, condition)
  if (unsafe.length === 0) return []
  const danger = `The role ${identifier(name)} can use ${countObjects(unsafe)}${whereIs(site)}. ${WHY_UNSAFE}`
  return [
    `${danger} Unless that is intended, run ${runThere(site)}: ${toRevokeOnRelations(name, "'ALL'", condition)}`,
  ]
}

export const WHY_UNSAFE =
  "Such objects reach the catalog, an extension, a foreign table, a table with row security or a function that could return anything, with an admin's privileges."

interface PrivilegedFunctions {
  readonly schema: string
  readonly owner: string
  readonly names: readonly string[]
  readonly count: number
  readonly hasUsage: boolean
  /** The levels need the schema for its relations, or would keep USAGE through PUBLIC. */
  readonly isSchemaNeeded: boolean
}

const NAMED_FUNCTIONS = 10
const NAMED_SCHEMAS = 3

async function warnOfPrivilegedFunctions(
  site: Site,
  level: Level,
  { sources }: Granted,
): Promise<readonly string[]> {
  const { name } = site.catalog.roles[level]
  const ofSources = sources.length > 0 ? ownedBy(sources.map((source) => source.name)) : 'FALSE'
  const isForLevel = `${isGranted('relacl', name)} OR (${ofSources} AND relkind IN ('r', 'p', 'v', 'm', 'S'))`
  const found = await site.query<PrivilegedFunctions>(`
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
  return found.map((functions) => describePrivilegedFunctions(site, name, functions))
}

function describePrivilegedFunctions(site: Site, role: string, found: PrivilegedFunctions): string {
  const { schema, owner, names, count, hasUsage, isSchemaNeeded } = found
  const which = `${names[0]}${count > 1 ? ` (and ${count - 1} more)` : ''}, which runs with an admin's privileges`
  const danger = hasUsage
    ? `The role ${identifier(role)} can call ${which}${whereIs(site)}. Unless that is intended,`
    : `The operator withholds the schema ${schema}${whereIs(site)} from ${identifier(role)}, because that role could then call ${which}. To grant the schema,`
  if (!isSchemaNeeded) {
    const levels = levelsOf(site).map((level) => identifier(site.catalog.roles[level].name))
    return `${danger} run ${runThere(site)}: ${printSql([`REVOKE USAGE ON SCHEMA ${schema} FROM ${levels.join(', ')}`])}`
  }
  const sql = toClose(site, `EXECUTE ON ROUTINE ${names.join(', ')}`, `SELECT ${roleId(owner)}`)
  return `${danger} run this ${runThere(site)}. It revokes EXECUTE from read, write and later roles only: ${sql}`
}

async function warnOfSearchPath(site: Site, level: Level): Promise<readonly string[]> {
  const [found] = await site.query<{ name: string; count: number }>(`
    SELECT p.oid::regprocedure::text AS name, count(*) OVER ()::int AS count FROM ${openFunctionsFor(level)} ORDER BY 1 LIMIT 1`)
  if (found === undefined) return []
  const [creator] = await findCreators(site, level)
  if (creator === undefined) return []
  const which = `${found.name}${found.count > 1 ? ` (and ${found.count - 1} more)` : ''}${whereIs(site)}`
  const danger = `The function ${which} can run with an owner's privileges, and a user with access: ${level} can make it use that user's own table in place of the real one.`
  return [
    `${danger} End the function's search_path with pg_temp, or ${describeClosing(site, level, creator)}`,
  ]
}
