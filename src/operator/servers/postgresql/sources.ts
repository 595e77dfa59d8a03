/** The roles from whose objects `read` and `write` get their rights. */

import type { Login } from './admin-user.ts'
import { identifier } from './client.ts'
import { LEVELS, type Level, levelsOf, type Site } from './database-context.ts'
import { KINDS, MARK, PRIVILEGES } from './grant-statements.ts'
import { runTogether } from './level-roles.ts'
import { type Actor, adviseSet, mayActAs, runAs } from './set-role.ts'
import { isSettled } from './source-progress.ts'

export interface Source extends Actor {
  /**
   * `released`: version 0.4.0 has granted all its objects in one transaction, and marked none. A table that lacks a grant
   * is hidden. `administrator`: it gets no default privileges, because they would reach a later view of the catalog.
   */
  readonly kind: 'ordinary' | 'released' | 'administrator'
  /** Those of the operator's roles that its default privileges name. */
  readonly defaultsFor: readonly string[]
  /** Those that they name for tables. */
  readonly tableDefaultsFor: readonly string[]
  /** The operator has finished granting its objects: see `source-progress.ts`. */
  readonly isSettled: boolean
}

/** The rollback to 0.4.0 adds a default privilege on types, which grants nothing: see docs/upgrading.md. */
const DEFAULTS = `
  SELECT pg_get_userbyid(defaclrole) AS source, pg_get_userbyid(grantee) AS role, bool_or(defaclobjtype = 'r') AS "hasTables"
  FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclnamespace = 0 AND defaclobjtype IN ('n', 'r', 'S') GROUP BY 1, 2`

export async function findSources(site: Site): Promise<readonly Source[]> {
  const { query, catalog } = site
  const defaults = await query<{ source: string; role: string; hasTables: boolean }>(DEFAULTS)
  const ourRoles = [...LEVELS.map((level) => catalog.roles[level].name), catalog.roles.notes.name]

  const sources: Source[] = []
  for (const actor of site.actors) {
    const own = defaults.filter(({ source, role }) => source === actor.name && ourRoles.includes(role))
    const defaultsFor = own.map(({ role }) => role)
    const tableDefaultsFor = own.filter(({ hasTables }) => hasTables).map(({ role }) => role)
    const kind = kindOf(site, actor, defaultsFor)
    if (kind === undefined) continue
    const source = { ...actor, kind, defaultsFor, tableDefaultsFor }
    sources.push({ ...source, isSettled: await isSettled(site, source) })
  }
  return sources
}

/** Undefined if the role is not a source. A role that leaves `server.owners` never makes another one a source. */
function kindOf(
  { wish, catalog }: Site,
  actor: Actor,
  defaultsFor: readonly string[],
): Source['kind'] | undefined {
  const { notes } = catalog.roles
  const levelRoles = LEVELS.map((level) => catalog.roles[level].name)
  if (levelRoles.includes(actor.name) || actor.name.startsWith('pg_')) return undefined
  const hasLevel = defaultsFor.some((role) => levelRoles.includes(role))
  // An admin that has default privileges for a level got them from an earlier version, and stays what it was.
  if (actor.isAdministrative && !hasLevel) {
    const isChosen = wish.owners.includes(actor.name) || notes.note?.adminSource === actor.name
    return isChosen ? 'administrator' : undefined
  }
  if (actor.isSuperuser) return undefined
  return hasLevel && !defaultsFor.includes(notes.name) ? 'released' : 'ordinary'
}

/** Anybody who can act as a level's role can remove its default privileges, with DROP OWNED. */
export function hasLostDefaults({ catalog }: Site, source: Source, level: Level): boolean {
  const { name, note } = catalog.roles[level]
  const hasHadThem =
    note?.grants !== 'begun' && source.kind !== 'administrator' && source.defaultsFor.length > 0
  return hasHadThem && !source.tableDefaultsFor.includes(name)
}

/** Makes each source's later objects start with the levels' rights, and with the mark. */
export async function setDefaults(site: Site, sources: readonly Source[]): Promise<void> {
  const { query, login, catalog } = site
  for (const source of sources.filter((each) => each.kind !== 'administrator' && mayActAs(login, each))) {
    const ofLevels = levelsOf(site).map((level) => ({
      role: catalog.roles[level].name,
      privileges: PRIVILEGES[level],
    }))
    const mark = source.kind === 'ordinary' ? [{ role: catalog.roles.notes.name, privileges: MARK }] : []
    const missing = [...ofLevels, ...mark].filter(({ role }) => !source.defaultsFor.includes(role))
    const statements = missing.flatMap(({ role, privileges }) =>
      KINDS.map(
        (kind) => `ALTER DEFAULT PRIVILEGES GRANT ${privileges[kind]} ON ${kind}S TO ${identifier(role)}`,
      ),
    )
    await runTogether(query, runAs(source, statements))
    for (const level of levelsOf(site).filter((each) => hasLostDefaults(site, source, each))) {
      const { name } = catalog.roles[level]
      if (missing.some(({ role }) => role === name)) site.onRepair({ username: name, change: 'Privileges' })
    }
  }
}

/** The operator has granted nothing of this source, and may not. */
export const isOutOfReach = (login: Login, source: Source): boolean =>
  source.kind === 'ordinary' && source.defaultsFor.length === 0 && !mayActAs(login, source)

/** Nobody should give the login an administrator's role, so this leaves those out. */
export function findMissingSet({ login, handedOut }: Site, sources: readonly Source[]): string | undefined {
  const source = sources.find((each) => isOutOfReach(login, each) && !each.isAdministrative)
  if (source === undefined) return undefined
  const advice = adviseSet(login, source, handedOut.includes(source.name))
  return `The operator's login may not act as ${identifier(source.name)}, so it cannot give access to the tables of that role. ${advice}`
}
