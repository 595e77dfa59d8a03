/** Finds the sources, on whose objects `read` and `write` get their privileges, and sets their default privileges. */

import type { AdminUser } from './admin-user.ts'
import { identifier } from './client.ts'
import { type DatabaseContext, LEVELS, type Level, levelsOf, type Source } from './database-context.ts'
import { KINDS, MARKER_GRANT, PRIVILEGES } from './level-privileges.ts'
import { runInTransaction } from './level-roles.ts'
import { type Actor, adviseSet, mayActAs, runAs } from './set-role.ts'
import { isSettled } from './source-progress.ts'

/**
 * A query for the grantees of each role's database-wide default privileges. It omits default privileges on types: they
 * grant nothing, and a former procedure for rolling back to 0.4.0 added one.
 */
const DEFAULTS = `
  SELECT pg_get_userbyid(defaclrole) AS source, pg_get_userbyid(grantee) AS role, bool_or(defaclobjtype = 'r') AS "hasTables"
  FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclnamespace = 0 AND defaclobjtype IN ('n', 'r', 'S') GROUP BY 1, 2`

export async function findSources(context: DatabaseContext): Promise<readonly Source[]> {
  const { query, catalog } = context
  const defaults = await query<{ source: string; role: string; hasTables: boolean }>(DEFAULTS)
  const ourRoles = [...LEVELS.map((level) => catalog.roles[level].name), catalog.roles.markerRole.name]

  const sources: Source[] = []
  for (const actor of context.actors) {
    const own = defaults.filter(({ source, role }) => source === actor.name && ourRoles.includes(role))
    const defaultsFor = own.map(({ role }) => role)
    const tableDefaultsFor = own.filter(({ hasTables }) => hasTables).map(({ role }) => role)
    const kind = kindOf(context, actor, defaultsFor)
    if (kind === undefined) continue
    const source = { ...actor, kind, defaultsFor, tableDefaultsFor }
    sources.push({ ...source, isSettled: await isSettled(context, source) })
  }
  return sources
}

/**
 * Returns the actor's kind of source, or undefined if it is not a source. An admin becomes a source through
 * `server.owners` or `adminSource`. The latter is fixed when the levels are created, so emptying `server.owners` adds no
 * source.
 */
function kindOf(
  { desiredAccess, catalog }: DatabaseContext,
  actor: Actor,
  defaultsFor: readonly string[],
): Source['kind'] | undefined {
  const { markerRole } = catalog.roles
  const levelRoles = LEVELS.map((level) => catalog.roles[level].name)
  if (levelRoles.includes(actor.name) || actor.name.startsWith('pg_')) return undefined
  const hasLevel = defaultsFor.some((role) => levelRoles.includes(role))
  // An admin with default privileges for an access level (`hasLevel`) got them from an earlier version, or before it
  // became an admin. Unless it is a superuser, it remains an ordinary or legacy source.
  if (actor.isAdministrative && !hasLevel) {
    const isChosen =
      desiredAccess.owners.includes(actor.name) || markerRole.marker?.adminSource === actor.name
    return isChosen ? 'administrator' : undefined
  }
  if (actor.isSuperuser) return undefined
  return hasLevel && !defaultsFor.includes(markerRole.name) ? 'legacy' : 'ordinary'
}

/**
 * Whether the level role has lost its default privileges on the source's tables. Anybody who can act as that role can
 * remove them with DROP OWNED.
 */
export function hasLostDefaults({ catalog }: DatabaseContext, source: Source, level: Level): boolean {
  const { name, marker } = catalog.roles[level]
  const hasHadThem =
    marker?.grants !== 'begun' && source.kind !== 'administrator' && source.defaultsFor.length > 0
  return hasHadThem && !source.tableDefaultsFor.includes(name)
}

/**
 * Sets the missing default privileges of the access levels for each source, and the marker grant for an `ordinary` one. It
 * skips sources of the kind `administrator`, and those that the admin user may not act as.
 */
export async function setDefaults(context: DatabaseContext, sources: readonly Source[]): Promise<void> {
  const { query, adminUser, catalog } = context
  for (const source of sources.filter((each) => each.kind !== 'administrator' && mayActAs(adminUser, each))) {
    const ofLevels = levelsOf(context).map((level) => ({
      role: catalog.roles[level].name,
      privileges: PRIVILEGES[level],
    }))
    const markerGrant =
      source.kind === 'ordinary' ? [{ role: catalog.roles.markerRole.name, privileges: MARKER_GRANT }] : []
    const missing = [...ofLevels, ...markerGrant].filter(({ role }) => !source.defaultsFor.includes(role))
    const statements = missing.flatMap(({ role, privileges }) =>
      KINDS.map(
        (kind) => `ALTER DEFAULT PRIVILEGES GRANT ${privileges[kind]} ON ${kind}S TO ${identifier(role)}`,
      ),
    )
    await runInTransaction(query, runAs(adminUser, source, statements))
    for (const level of levelsOf(context).filter((each) => hasLostDefaults(context, source, each))) {
      const { name } = catalog.roles[level]
      if (missing.some(({ role }) => role === name))
        context.onRepair({ username: name, change: 'Privileges' })
    }
  }
}

/** Whether the operator has not set up this source, and cannot do so because the admin user may not act as it. */
export const isOutOfReach = (adminUser: AdminUser, source: Source): boolean =>
  source.kind === 'ordinary' && source.defaultsFor.length === 0 && !mayActAs(adminUser, source)

/**
 * Describes the first source that is out of reach, with the GRANTs for all of them. It skips admins, because nobody should
 * grant such a role to the admin user.
 */
export function findMissingSet(
  { adminUser, assignedRoles }: DatabaseContext,
  sources: readonly Source[],
): string | undefined {
  const outOfReach = sources.filter((each) => isOutOfReach(adminUser, each) && !each.isAdministrative)
  const [source] = outOfReach
  if (source === undefined) return undefined
  const advice = adviseSet(adminUser, outOfReach, assignedRoles)
  return `The admin user is not allowed to act as ${identifier(source.name)}, so it cannot give access to the tables of that role. ${advice}`
}
