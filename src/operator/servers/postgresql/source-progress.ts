/**
 * Records whether the operator has finished granting a source's objects in a database. Until then, every object without
 * a marker is due. Afterwards, such an object may have been stripped of all its grants, including the marker.
 */
import { shortDigest } from '../../../credentials/secret/value-location.ts'
import { levelsOf, type Site } from './database-context.ts'
import { isMarked } from './grant-statements.ts'
import { readCatalog, runTogether, toKeepRole } from './level-roles.ts'
import { roleId } from './objects.ts'
import type { Actor } from './set-role.ts'
import type { Source } from './sources.ts'

const BEGUN = 'begun'

const keyOf = ({ catalog }: Site, { name }: Actor): string =>
  shortDigest('source', JSON.stringify([catalog.databaseName, name]))

const progressOf = (site: Site, source: Actor): string | undefined =>
  site.catalog.roles.notes.note?.sources?.[keyOf(site, source)]

export async function isSettled(site: Site, source: Omit<Source, 'isSettled'>): Promise<boolean> {
  const { query, catalog } = site
  const { notes } = catalog.roles
  const progress = progressOf(site, source)
  if (notes.note === undefined || progress === BEGUN) return false
  if (source.kind !== 'administrator' && !source.defaultsFor.includes(notes.name)) return false
  if (progress === catalog.database?.id) return true

  // There is no record after a restore, after an upgrade from 0.5.0, or if an admin has run the printed SQL.
  if (levelsOf(site).some((level) => catalog.roles[level].note?.grants === 'begun')) return false
  if (source.kind !== 'administrator') return true
  const marked = `SELECT FROM pg_class WHERE relowner = ${roleId(source.name)} AND ${isMarked(site, 'relacl')} LIMIT 1`
  return (await query(marked)).length > 0
}

/** Call this before the first grant. */
export async function recordBegun(site: Site, sources: readonly Source[]): Promise<void> {
  const unrecorded = sources.filter((source) => !source.isSettled && progressOf(site, source) !== BEGUN)
  await record(site, unrecorded, BEGUN)
}

/** The record has the id of the database, so that a new database of the same name starts again. */
export async function recordFinished(site: Site, sources: readonly Source[]): Promise<void> {
  const id = site.catalog.database?.id ?? ''
  const needsRecord = (source: Source) =>
    !source.isSettled || (source.kind === 'administrator' && progressOf(site, source) !== id)
  await record(site, sources.filter(needsRecord), id)
}

async function record(site: Site, sources: readonly Source[], progress: string): Promise<void> {
  if (sources.length === 0) return
  // Another AccountSet may share the role, so this starts from its current comment.
  const catalog = await readCatalog(site.query, site.catalog.name)
  const changed = Object.fromEntries(sources.map((source) => [keyOf(site, source), progress]))
  const all = { ...catalog.roles.notes.note?.sources, ...changed }
  await runTogether(site.query, toKeepRole(catalog, 'notes', { sources: all }))
}

/** A condition on an ACL: a REVOKE has left only the entry of the object's owner. A new object has no ACL at all. */
export const isStripped = (acl: string, owner: string): string =>
  `(${acl} IS NOT NULL AND NOT EXISTS (SELECT FROM aclexplode(${acl}) WHERE grantee <> ${owner}))`

/** A condition on the source's relation `c`: the levels have never had it. */
export function isNew(site: Site, source: Source): string {
  const isUnmarked = `NOT ${isMarked(site, 'relacl')}`
  if (!source.isSettled) return isUnmarked
  // An admin's new table gets no marker from default privileges, and may have grants for other roles.
  if (source.kind === 'administrator') return `${isUnmarked} AND NOT ${isStripped('relacl', 'relowner')}`
  return 'relacl IS NULL'
}
