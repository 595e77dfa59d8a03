/** Grants `read` and `write` their privileges in one of the application's databases, as far as `unsafe-grants.ts` allows. */
import { sleep } from '../../../src/core/time-limit.ts'
import { Blocked } from '../errors.ts'
import { type DatabaseObject, grantInBatches, IS_LOCKABLE, type Ungranted } from './batches.ts'
import { identifier } from './client.ts'
import { type DatabaseContext, levelsOf, type Source, whereIs } from './database-context.ts'
import { grantsForNew, grantsForWithheld, isMarked, isWithheld, type Job } from './level-privileges.ts'
import { runInTransaction } from './level-roles.ts'
import { RELATION_NAME, RELATIONS, SCHEMAS } from './objects.ts'
import { findPromotedRoles, type PromotedRole } from './promoted-roles.ts'
import { findActors, mayActAs, runAs } from './set-role.ts'
import { isNew, isStripped, recordBegun, recordFinished } from './source-progress.ts'
import { findMissingSet, findSources, setDefaults } from './sources.ts'
import { isServiceRoleId } from './supabase.ts'
import {
  decidePolicy,
  findTempRisk,
  type GrantPolicy,
  isGrantableOf,
  isGrantableSchema,
  mayWriteTablesOf,
} from './unsafe-grants.ts'

/** The pauses before each retry of failed grants. They are short, because most migrations lock a table only for a moment. */
const RETRY_PAUSES_MS = [50, 150, 400]

/** The result of `grantLevels` in one database, from which the checks build their warnings. */
export interface Granted {
  /** The sources, as they were before the grants. */
  readonly sources: readonly Source[]
  readonly policy: GrantPolicy
  /**
   * The application's roles that have become admins: see `promoted-roles.ts`. The warning about such a role replaces some
   * of the advice about its tables.
   */
  readonly promotedRoles: readonly PromotedRole[]
  /** The objects that were skipped because another transaction held a lock on them. */
  readonly busy: readonly Ungranted[]
  /** The objects whose grants the server has rejected. */
  readonly failed: readonly Ungranted[]
  /** A sentence that explains why this run withheld TEMP from `write`, if it did. */
  readonly withheldTemp: string | undefined
  /** What the admin user may not grant, and what to do. */
  readonly problem?: string | undefined
}

/** Whether the role is one of the application's own, and counts as an admin only through a membership or an attribute. */
export const isPromoted = ({ promotedRoles }: Granted, role: string): boolean =>
  promotedRoles.some(({ name }) => name === role)

export const isBusy = ({ rejection }: Ungranted): boolean => rejection instanceof Blocked

/**
 * Lets new access levels connect. For each source that the admin user may act as, it then sets default privileges and grants
 * `read` and `write` the objects that are due, but not hidden ones. Writes nothing if all of that is in place.
 */
export async function grantLevels(context: DatabaseContext): Promise<Granted> {
  const { adminUser, catalog } = context
  const sources = await findSources(context)
  const withheldTemp = await admitLevels(context, sources)
  // The policy depends on the privileges on the database, so it comes after them.
  const policy = await decidePolicy(context)
  const promotedRoles = await findPromotedRoles(context)

  // If someone else's role has the marker role's name, no object is granted. Only legacy sources work without marker
  // grants.
  const { rejection } = catalog.roles.markerRole
  if (rejection !== undefined) {
    const needsMarkerRole = sources.some(({ kind }) => kind !== 'legacy')
    return {
      sources,
      policy,
      promotedRoles,
      withheldTemp,
      busy: [],
      failed: [],
      problem: needsMarkerRole ? rejection : undefined,
    }
  }

  // The sources whose objects get a marker grant.
  const marking = sources.filter((source) => source.kind !== 'legacy' && mayActAs(adminUser, source))
  await recordBegun(context, marking)
  // Default privileges come before the grants. Otherwise, a table that is created in between would get neither.
  await setDefaults(context, sources)
  let ungranted = await grantObjects(context, sources, marking, policy)
  for (const [index, pause] of RETRY_PAUSES_MS.entries()) {
    // Any failure gets one retry, because the object may have been dropped or renamed since it was listed.
    const isWorthRetrying = index === 0 ? ungranted.length > 0 : ungranted.some(isBusy)
    if (!isWorthRetrying) break
    await sleep(pause)
    ungranted = await grantObjects(context, sources, marking, policy)
  }
  if (ungranted.length === 0) await recordFinished(context, marking)
  const busy = ungranted.filter(isBusy)
  const failed = ungranted.filter((object) => !isBusy(object))
  return {
    sources,
    policy,
    promotedRoles,
    withheldTemp,
    busy,
    failed,
    problem: findMissingSet(context, sources),
  }
}

async function grantObjects(
  context: DatabaseContext,
  sources: readonly Source[],
  marking: readonly Source[],
  policy: GrantPolicy,
) {
  const ungranted: Ungranted[] = []
  for (const source of sources.filter((each) => mayActAs(context.adminUser, each))) {
    const jobs = [
      ...(source.kind === 'legacy' ? [] : [jobForNew(context, source, policy)]),
      // A table with a withheld grant may have changed owner since, so every source is searched for such tables.
      ...(mayWriteTablesOf(policy, source) ? [jobForWithheld(context, source)] : []),
    ]
    for (const job of jobs) ungranted.push(...(await runJob(context, source, job)))
  }
  // Schemas come last, because some are granted only if they contain a granted relation.
  return [...ungranted, ...(await grantSchemas(context, sources, marking))]
}

async function runJob(context: DatabaseContext, source: Source, job: Job): Promise<readonly Ungranted[]> {
  const objects = await context.query<DatabaseObject>(
    `SELECT ${RELATION_NAME} AS name, relkind, ${IS_LOCKABLE} FROM ${RELATIONS} AND ${job.condition} ORDER BY c.oid`,
  )
  const tables = objects.filter(({ relkind }) => relkind !== 'S')
  const sequences = objects.filter(({ relkind }) => relkind === 'S')
  return [
    ...(await grantInBatches(context, source, tables, job.onTables)),
    ...(await grantInBatches(context, source, sequences, job.onSequences)),
  ]
}

/**
 * A condition on the relation `c`: it is the source's and safe to grant, and the source can use its schema, as a GRANT
 * requires.
 */
const isReachable = (source: Source): string =>
  `${isGrantableOf(source)} AND has_schema_privilege(relowner, n.oid, 'USAGE')`

/** The job that grants the source's relations that the access levels have never had. */
export const jobForNew = (context: DatabaseContext, source: Source, policy: GrantPolicy): Job => ({
  condition: `${isReachable(source)} AND ${isNew(context, source)}`,
  onTables: grantsForNew(context, 'TABLE', !mayWriteTablesOf(policy, source)),
  onSequences: grantsForNew(context, 'SEQUENCE', false),
})

/** The job that makes the grants that were withheld from `write`. Use it only if `mayWriteTablesOf` allows this source. */
export const jobForWithheld = (context: DatabaseContext, source: Source): Job => ({
  condition: `${isReachable(source)} AND ${isWithheld(context)}`,
  onTables: grantsForWithheld(context),
  onSequences: [],
})

/**
 * A query for the grantable schemas without a marker grant. $2 lists the sources that get marker grants, and $1 the
 * non-admins among them, whose schemas are all due. Any other schema is due only if it has a marked relation of $2, and
 * either belongs to $2 or is closed to PUBLIC. A schema of pg_database_owner, such as `public`, belongs to the database's
 * owner, $3. The schemas of Supabase's services are never due.
 */
const unmarkedSchemas = (context: DatabaseContext): string => `
  SELECT name, owner, "isStripped" FROM (
    SELECT n.oid, quote_ident(nspname) AS name, ${isStripped('nspacl', 'nspowner')} AS "isStripped",
      CASE nspowner WHEN 'pg_database_owner'::regrole THEN $3::name ELSE pg_get_userbyid(nspowner) END AS owner
    FROM ${SCHEMAS} AND NOT ${isMarked(context, 'nspacl')} AND ${isGrantableSchema(context)}
      AND NOT ${isServiceRoleId('nspowner', context.desiredAccess.owners)}) unmarked
  WHERE owner = ANY($1::name[]) OR ((owner = ANY($2::name[]) OR NOT has_schema_privilege('public', oid, 'USAGE')) AND oid IN (
    SELECT relnamespace FROM pg_class
    WHERE relowner IN (SELECT oid FROM pg_roles WHERE rolname = ANY($2::name[])) AND ${isMarked(context, 'relacl')}))`

async function grantSchemas(
  context: DatabaseContext,
  sources: readonly Source[],
  marking: readonly Source[],
): Promise<readonly Ungranted[]> {
  const { query, adminUser, databaseOwner } = context
  if (marking.length === 0) return []
  const schemas = await query<{ name: string; owner: string; isStripped: boolean }>(
    unmarkedSchemas(context),
    [
      marking.filter((source) => !source.isAdministrative).map(({ name }) => name),
      marking.map(({ name }) => name),
      databaseOwner.name,
    ],
  )
  // Skip the schemas that were hidden on purpose: those of a legacy source, which were all granted already, and those that
  // have lost every grant (`isStripped`) after their source's grants had finished (`isSettled`).
  const due = schemas.filter(({ owner, isStripped }) => {
    const source = sources.find(({ name }) => name === owner)
    return source?.kind !== 'legacy' && !(source?.isSettled && isStripped)
  })

  const byOwner = Map.groupBy(due, ({ owner }) => owner)
  const ungranted: Ungranted[] = []
  for (const owner of byOwner.size > 0 ? await findActors(query, adminUser, [...byOwner.keys()]) : []) {
    const owned = mayActAs(adminUser, owner) ? (byOwner.get(owner.name) ?? []) : []
    ungranted.push(...(await grantInBatches(context, owner, owned, grantsForNew(context, 'SCHEMA', false))))
  }
  return ungranted
}

const HAS_TEMP = "SELECT WHERE has_database_privilege($1, current_database(), 'TEMP')"

const CONNECTING = `
  SELECT pg_get_userbyid(grantee) AS role FROM pg_database, aclexplode(datacl)
  WHERE datname = current_database() AND privilege_type = 'CONNECT'`

/**
 * Lets new access levels, which have no default privileges here yet, connect even if the database is closed to PUBLIC. If
 * the admin user may not grant that, the status has a warning. If the operator's role DATABASE_owner owns the database,
 * `write` gets TEMP too. Resolves to a warning if TEMP was withheld as unsafe.
 */
async function admitLevels(
  context: DatabaseContext,
  sources: readonly Source[],
): Promise<string | undefined> {
  const { query, adminUser, catalog, databaseOwner } = context
  const newLevels = levelsOf(context).filter((level) => !catalog.roles[level].hasDefaults)
  if (newLevels.length === 0 || !mayActAs(adminUser, databaseOwner)) return undefined
  const admitted = (await query<{ role: string }>(CONNECTING)).map((row) => row.role)
  const due = newLevels.filter((level) => !admitted.includes(catalog.roles[level].name))
  const isOperators =
    databaseOwner.name === catalog.roles.owner.name && catalog.roles.owner.marker !== undefined
  const isTempDue = isOperators && due.includes('write')
  const risk = isTempDue ? await findTempRisk(context, sources) : undefined

  const statements = due.map((level) => {
    const privileges = level === 'write' && isTempDue && risk === undefined ? 'CONNECT, TEMP' : 'CONNECT'
    return `GRANT ${privileges} ON DATABASE ${identifier(catalog.databaseName)} TO ${identifier(catalog.roles[level].name)}`
  })
  await runInTransaction(query, runAs(adminUser, databaseOwner, statements))
  const { name } = catalog.roles.write
  // No warning is needed if `write` has TEMP through PUBLIC, as it may after a restore.
  if (risk === undefined || (await query(HAS_TEMP, [name])).length > 0) return undefined
  return `The role ${identifier(name)} cannot create temporary tables${whereIs(context)}, because ${risk}.`
}
