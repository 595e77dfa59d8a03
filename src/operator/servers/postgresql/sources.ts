/** The roles from whose objects `read` and `write` get their rights. */
import { type Actor, adviseSet, mayActAs, runAs } from './acting.ts'
import { identifier } from './client.ts'
import { KINDS, MARK, PRIVILEGES } from './grant-statements.ts'
import { runTogether } from './level-roles.ts'
import { LEVELS, levelsOf, type Site } from './site.ts'

export interface Source extends Actor {
  /**
   * `released`: version 0.4.0 has granted all its objects in one transaction, and marked none. A table that lacks a grant
   * is hidden. `administrator`: it gets no default privileges, because they would reach a later view of the catalog.
   */
  readonly kind: 'ordinary' | 'released' | 'administrator'
  /** The roles that its default privileges name. */
  readonly defaultsFor: readonly string[]
}

const DEFAULTS = `
  SELECT DISTINCT pg_get_userbyid(defaclrole) AS source, pg_get_userbyid(grantee) AS role
  FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclnamespace = 0`

export async function findSources(site: Site): Promise<readonly Source[]> {
  const { query, wish, catalog } = site
  const defaults = await query<{ source: string; role: string }>(DEFAULTS)
  const levelRoles = LEVELS.map((level) => catalog.roles[level].name)

  return site.actors.flatMap((actor): readonly Source[] => {
    if (levelRoles.includes(actor.name) || actor.name.startsWith('pg_')) return []
    const defaultsFor = defaults.filter(({ source }) => source === actor.name).map(({ role }) => role)
    const hasLevel = defaultsFor.some((role) => levelRoles.includes(role))
    const isReleased = hasLevel && !defaultsFor.includes(catalog.roles.notes.name)
    if (actor.isAdministrative && !hasLevel && wish.owners.includes(actor.name))
      return [{ ...actor, kind: 'administrator', defaultsFor }]
    // An AccountSet that lists its owners gets no administrator as a source unless it asks for one.
    const isLeftOut = actor.isSuperuser || (actor.isAdministrative && !hasLevel && wish.owners.length > 0)
    return isLeftOut ? [] : [{ ...actor, kind: isReleased ? 'released' : 'ordinary', defaultsFor }]
  })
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
  }
}

/** Nobody should give the login an administrator's role, so this leaves those out. */
export function findMissingSet({ login, handedOut }: Site, sources: readonly Source[]): string | undefined {
  const source = sources.find(
    (each) => each.kind === 'ordinary' && !each.isAdministrative && !mayActAs(login, each),
  )
  if (source === undefined) return undefined
  const advice = adviseSet(login, source.name, handedOut.includes(source.name))
  return `The operator's login may not act as ${identifier(source.name)}, so it cannot give access to the tables of that role. ${advice}`
}
