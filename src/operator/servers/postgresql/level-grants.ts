/** Gives `read` and `write` their rights within one of the application's databases. */
import { sleep } from '../../../core/time-limit.ts'
import { type Actor, findActors, mayActAs, runAs } from './acting.ts'
import { type DatabaseObject, grantInBatches } from './batches.ts'
import { identifier } from './client.ts'
import { type Grant, grantsForNew, grantsForWithheld, isMarked, isWithheld } from './grant-statements.ts'
import { runTogether } from './level-roles.ts'
import { IS_HARMLESS, RELATION_NAME, RELATIONS, roleId, SCHEMAS } from './objects.ts'
import { levelsOf, type Site } from './site.ts'
import { findMissingSet, findSources, type Source, setDefaults } from './sources.ts'

/** Most migrations hold a table only for a moment. */
const RETRY_PAUSES_MS = [50, 150, 400]

export interface Granted {
  readonly sources: readonly Source[]
  /** Whether `write` may change an administrator's tables. */
  readonly trustsWrite: boolean
  /** The objects that another transaction has held. */
  readonly busy: readonly DatabaseObject[]
  /** What the login may not grant, and what to do. */
  readonly problem?: string | undefined
}

/** Writes nothing if every object of a source has its mark. */
export async function grantLevels(site: Site): Promise<Granted> {
  const { query, catalog } = site
  const found = await findSources(site)
  const trustsWrite = await mayTrustWrite(site)
  await runTogether(query, await toAdmit(site))

  const { refusal } = catalog.roles.notes
  if (refusal !== undefined) {
    const needsMark = found.some(({ kind }) => kind !== 'released')
    return { sources: found, trustsWrite, busy: [], problem: needsMark ? refusal : undefined }
  }

  // In the other order, a table that is created in between would get neither.
  await setDefaults(site, found)
  let busy = await grantObjects(site, found, trustsWrite)
  for (const pause of RETRY_PAUSES_MS) {
    if (busy.length === 0) break
    await sleep(pause)
    busy = await grantObjects(site, found, trustsWrite)
  }
  return { sources: found, trustsWrite, busy, problem: findMissingSet(site, found) }
}

const CAN_LEAVE_CODE = `
  SELECT WHERE has_database_privilege($1, current_database(), 'TEMP')
    OR EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND has_schema_privilege($1, oid, 'CREATE'))`

/** A cascading foreign key runs triggers as the table's owner, and those can meet a temporary table of the session. */
async function mayTrustWrite({ query, catalog }: Site): Promise<boolean> {
  const { name, note } = catalog.roles.write
  return note === undefined || (await query(CAN_LEAVE_CODE, [name])).length === 0
}

async function grantObjects(site: Site, sources: readonly Source[], trustsWrite: boolean) {
  const busy = [...(await grantSchemas(site, sources))]
  for (const source of sources.filter((each) => mayActAs(site.login, each))) {
    for (const job of listJobs(site, source, trustsWrite)) {
      const objects = await site.query<DatabaseObject>(
        `SELECT ${RELATION_NAME} AS name, relkind FROM ${RELATIONS} AND ${job.condition} ORDER BY c.oid`,
      )
      const isSequence = ({ relkind }: DatabaseObject) => relkind === 'S'
      const tables = objects.filter((object) => !isSequence(object))
      busy.push(...(await grantInBatches(site.query, source, tables, job.onTables)))
      busy.push(...(await grantInBatches(site.query, source, objects.filter(isSequence), job.onSequences)))
    }
  }
  return busy
}

/** Grants that are due on the relations that meet a condition. */
export interface Job {
  readonly condition: string
  readonly onTables: readonly Grant[]
  readonly onSequences: readonly Grant[]
}

export function listJobs(site: Site, source: Source, trustsWrite: boolean): readonly Job[] {
  const isAdministrator = source.kind === 'administrator'
  const withholdsWrite = isAdministrator && !trustsWrite
  const isOwn = `relowner = ${roleId(source.name)} AND has_schema_privilege(relowner, n.oid, 'USAGE')`
  const ofSource = isAdministrator ? `${isOwn} AND ${IS_HARMLESS}` : isOwn

  const forNew = {
    condition: `${ofSource} AND NOT ${isMarked(site, 'relacl')}`,
    onTables: grantsForNew(site, 'TABLE', withholdsWrite),
    onSequences: grantsForNew(site, 'SEQUENCE', withholdsWrite),
  }
  // Such a table may have got another owner since, so each source looks for them.
  const forWithheld = {
    condition: `${ofSource} AND ${isWithheld(site)}`,
    onTables: grantsForWithheld(site),
    onSequences: [],
  }
  return [...(source.kind === 'released' ? [] : [forNew]), ...(withholdsWrite ? [] : [forWithheld])]
}

/** A source's own schemas, and those of another owner that have its tables. `public` may belong to the database's owner. */
const unmarkedSchemas = (site: Site): string => `
  SELECT name, owner FROM (
    SELECT n.oid, quote_ident(nspname) AS name,
      CASE nspowner WHEN 'pg_database_owner'::regrole THEN $2::name ELSE pg_get_userbyid(nspowner) END AS owner
    FROM ${SCHEMAS} AND NOT ${isMarked(site, 'nspacl')}) unmarked
  WHERE owner = ANY($1::name[]) OR (NOT has_schema_privilege('public', oid, 'USAGE') AND oid IN (
    SELECT relnamespace FROM pg_class WHERE relowner IN (SELECT oid FROM pg_roles WHERE rolname = ANY($1::name[]))))`

async function grantSchemas(site: Site, sources: readonly Source[]): Promise<readonly DatabaseObject[]> {
  const { query, login, databaseOwner } = site
  const namesOf = (actors: readonly Actor[]) => actors.map(({ name }) => name)
  const released = sources.filter(({ kind }) => kind === 'released')
  const others = sources.filter((source) => !released.includes(source) && mayActAs(login, source))
  if (others.length === 0) return []
  const schemas = await query<{ name: string; owner: string }>(unmarkedSchemas(site), [
    namesOf(others),
    databaseOwner.name,
  ])

  const byOwner = Map.groupBy(schemas, ({ owner }) => owner)
  // A released source has granted its schemas already, so one that lacks the grant is hidden.
  for (const name of namesOf(released)) byOwner.delete(name)
  const busy: DatabaseObject[] = []
  for (const owner of byOwner.size > 0 ? await findActors(query, login, [...byOwner.keys()]) : []) {
    const owned = mayActAs(login, owner) ? (byOwner.get(owner.name) ?? []) : []
    busy.push(...(await grantInBatches(query, owner, owned, grantsForNew(site, 'SCHEMA', false))))
  }
  return busy
}

const CONNECTING = `
  SELECT pg_get_userbyid(grantee) AS role FROM pg_database, aclexplode(datacl)
  WHERE datname = current_database() AND privilege_type = 'CONNECT'`

/** Lets new levels connect, also if the database is closed to PUBLIC. If the login may not, the survey warns. */
async function toAdmit(site: Site): Promise<readonly string[]> {
  const { query, login, catalog, databaseOwner } = site
  const newLevels = levelsOf(site).filter((level) => !catalog.roles[level].hasDefaults)
  if (newLevels.length === 0 || !mayActAs(login, databaseOwner)) return []
  const admitted = (await query<{ role: string }>(CONNECTING)).map((row) => row.role)
  const isOperators =
    databaseOwner.name === catalog.roles.owner.name && catalog.roles.owner.note !== undefined

  const statements: string[] = []
  for (const level of newLevels) {
    const { name } = catalog.roles[level]
    if (admitted.includes(name)) continue
    const privileges = level === 'write' && isOperators ? 'CONNECT, TEMP' : 'CONNECT'
    statements.push(
      `GRANT ${privileges} ON DATABASE ${identifier(catalog.databaseName)} TO ${identifier(name)}`,
    )
  }
  return runAs(databaseOwner, statements)
}
