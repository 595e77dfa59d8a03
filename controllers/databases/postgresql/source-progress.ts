/**
 * Records whether the operator has finished granting a source's objects in a database. Until then, every object without a
 * marker grant is due. Afterward, the source is *settled*, and such an object may be one whose grants somebody has revoked
 * on purpose, including the marker grant.
 */
import { shortDigest } from '../../../src/credentials/secret/value-location.ts'
import { type DatabaseContext, levelsOf, type Source } from './database-context.ts'
import { isMarked } from './level-privileges.ts'
import { readCatalog, runInTransaction, toEnsureRole } from './level-roles.ts'
import { roleId } from './objects.ts'
import type { Actor } from './set-role.ts'

const BEGUN = 'begun'

/** The key of a source in `DatabaseMarker.sources`. */
export const toSourceKey = (database: string, source: string): string =>
  shortDigest('source', JSON.stringify([database, source]))

const keyOf = ({ catalog }: DatabaseContext, { name }: Actor): string =>
  toSourceKey(catalog.databaseName, name)

/**
 * The source's progress in the marker role's comment: `BEGUN`, or the id of the database in which its grants have
 * finished.
 */
const progressOf = (context: DatabaseContext, source: Actor): string | undefined =>
  context.catalog.roles.markerRole.marker?.sources?.[keyOf(context, source)]

/** Whether the operator has finished granting the source's existing objects in this database. */
export async function isSettled(
  context: DatabaseContext,
  source: Omit<Source, 'isSettled'>,
): Promise<boolean> {
  const { query, catalog } = context
  const { markerRole } = catalog.roles
  const progress = progressOf(context, source)
  if (markerRole.marker === undefined || progress === BEGUN) return false
  // A non-admin is not settled until its default privileges give new objects the marker grant.
  if (source.kind !== 'administrator' && !source.defaultsFor.includes(markerRole.name)) return false
  if (progress === catalog.database?.id) return true

  // No record matches after a restore, after an upgrade from 0.5.0, or if an admin has run the printed SQL. Once the first
  // grants of the levels are over, a non-admin counts as settled, and an admin does if one of its relations is marked.
  if (levelsOf(context).some((level) => catalog.roles[level].marker?.grants === 'begun')) return false
  if (source.kind !== 'administrator') return true
  const marked = `SELECT FROM pg_class WHERE relowner = ${roleId(source.name)} AND ${isMarked(context, 'relacl')} LIMIT 1`
  return (await query(marked)).length > 0
}

/** Records that the grants for the unsettled sources have begun. Call this before the first grant. */
export async function recordBegun(context: DatabaseContext, sources: readonly Source[]): Promise<void> {
  const unrecorded = sources.filter((source) => !source.isSettled && progressOf(context, source) !== BEGUN)
  await record(context, unrecorded, BEGUN)
}

/**
 * Records that the grants for the sources are finished. The record is the id of the database, so that it does not apply
 * to a new database with the same name.
 */
export async function recordFinished(context: DatabaseContext, sources: readonly Source[]): Promise<void> {
  const id = context.catalog.database?.id ?? ''
  // A settled admin needs a record too. Without one, it stays settled only while one of its relations is marked.
  const needsRecord = (source: Source) =>
    !source.isSettled || (source.kind === 'administrator' && progressOf(context, source) !== id)
  await record(context, sources.filter(needsRecord), id)
}

async function record(context: DatabaseContext, sources: readonly Source[], progress: string): Promise<void> {
  if (sources.length === 0) return
  // Another AccountSet may share the role, so this starts from its current comment.
  const catalog = await readCatalog(context.query, context.catalog.name)
  const changed = Object.fromEntries(sources.map((source) => [keyOf(context, source), progress]))
  const all = { ...catalog.roles.markerRole.marker?.sources, ...changed }
  await runInTransaction(context.query, toEnsureRole(catalog, 'markerRole', { sources: all }))
}

/** A condition on an ACL: a REVOKE has left only the entry of the object's owner. A new object has no ACL at all. */
export const isStripped = (acl: string, owner: string): string =>
  `(${acl} IS NOT NULL AND NOT EXISTS (SELECT FROM aclexplode(${acl}) WHERE grantee <> ${owner}))`

/** A condition on the source's relation `c`: the access levels have never had it. */
export function isNew(context: DatabaseContext, source: Source): string {
  const isUnmarked = `NOT ${isMarked(context, 'relacl')}`
  if (!source.isSettled) return isUnmarked
  // An admin's new table gets no marker from default privileges, and may have grants for other roles.
  if (source.kind === 'administrator') return `${isUnmarked} AND NOT ${isStripped('relacl', 'relowner')}`
  // Default privileges mark this source's new tables. Of the others, only one that has never had any grant counts as new.
  return 'relacl IS NULL'
}
