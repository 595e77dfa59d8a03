/**
 * Copies and checks a PostgreSQL user's own settings, such as `search_path`. A session does not get the settings of the
 * role that it acts as, so a user that the operator creates gets a copy, and another one if its role changes. Any session
 * can change both the role's and the user's settings, so the operator only warns of other differences.
 */
import { shortDigest } from '../../../src/credentials/secret/value-location.ts'
import type { Change } from '../../databases/change.ts'
import type { LevelPrivileges } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { SERVERS } from '../../databases/index.ts'
import type { OwnershipMarker } from '../../databases/ownership-marker.ts'
import type { Setting } from '../../databases/setting.ts'
import type { Target } from './privileges.ts'

export const idOf = ({ name, value, database }: Setting): string =>
  shortDigest('setting', JSON.stringify([database, name, value]))

export const listSettingIds = (settings: readonly Setting[] = []): readonly string[] | undefined =>
  settings.length > 0 ? settings.map(idOf).sort() : undefined

const without = (settings: readonly Setting[], ids: readonly string[] = []): readonly Setting[] =>
  settings.filter((setting) => !ids.includes(idOf(setting)))

const PRELOADED_LIBRARIES = ['local_preload_libraries', 'session_preload_libraries']
/** The shortest timeouts that a session can work with, in milliseconds. */
const SHORTEST_TIMEOUTS: ReadonlyMap<string, number> = new Map([
  ['idle_session_timeout', 1000],
  ['transaction_timeout', 1000],
  ['statement_timeout', 100],
])

/** Parses a PostgreSQL duration such as `5s`. Returns NaN for the rarer notations. */
function toMilliseconds(value: string): number {
  const [, amount, unit = 'ms'] = /^\s*([1-9]\d*|\d+\.\d+|0)\s*(ms|s|min|h|d)?\s*$/.exec(value) ?? []
  return Number(amount) * ({ ms: 1, s: 1000, min: 60_000, h: 3_600_000, d: 86_400_000 }[unit] ?? Number.NaN)
}

/**
 * Whether the setting can keep clients out. The server rejects a login if it cannot load a library, and a very short
 * timeout makes a session useless. A timeout that cannot be parsed counts as too short.
 */
export function canBlockLogin({ name, value }: Setting): boolean {
  if (PRELOADED_LIBRARIES.includes(name)) return value !== '' && value !== '""'
  const shortest = SHORTEST_TIMEOUTS.get(name)
  if (shortest === undefined) return false
  const milliseconds = toMilliseconds(value)
  return !(milliseconds === 0 || milliseconds >= shortest)
}

/**
 * Returns the role whose settings the user should have: its level role (`settingsOf`), or else the role that it acts as.
 * Settings that could block a login are returned separately and not copied, because any member can have made them.
 */
function findSource({ role, settingsOf = role }: LevelPrivileges, found: FoundUser) {
  const all = settingsOf === undefined ? [] : (found.settingsOfRoles?.get(settingsOf) ?? [])
  return {
    role: settingsOf,
    settings: all.filter((setting) => !canBlockLogin(setting)),
    blocking: all.filter(canBlockLogin),
  }
}

export const listSourceSettings = (privileges: LevelPrivileges, found: FoundUser): readonly Setting[] =>
  findSource(privileges, found).settings

/** The settings of a role and of the databases that it owns. See `shared-settings.ts`. */
export const listSharedSettings = (role: string, found: FoundUser) => ({
  ofRole: found.settingsOfRoles?.get(role) ?? [],
  ofDatabases: found.settingsOfDatabases?.get(role) ?? [],
})

/**
 * Adds the ids of the current shared settings to the marker. They are stored with the next password, so that its
 * revocation can tell which of them have changed.
 */
function withSharedSettings(
  { role }: LevelPrivileges,
  found: FoundUser,
  marker: OwnershipMarker,
): OwnershipMarker {
  if (role === undefined || found.settingsOfRoles === undefined) return marker
  const { ofRole, ofDatabases } = listSharedSettings(role, found)
  return { ...marker, sharedSettings: listSettingIds([...ofRole, ...ofDatabases]) ?? [] }
}

/**
 * Plans copying the role's settings to the user, which must already have its privileges. If no step is needed, the next
 * write should store the returned `marker`.
 */
export function planSettings(
  privileges: LevelPrivileges,
  found: FoundUser,
  marker: OwnershipMarker,
): { readonly steps: readonly Change[]; readonly marker: OwnershipMarker } {
  const source = findSource(privileges, found)
  const hasBeenUsed = marker.passwordId !== undefined || marker.revokeId !== undefined
  // If the entry has replaced `access` with the same level role in `memberOf`, the user keeps the settings copied from it.
  const keepsFormerRole = source.role === undefined && found.settingsOfRoles?.has(marker.settingsOf ?? '')
  const isSettled = hasBeenUsed && (marker.settingsOf === source.role || keepsFormerRole)
  // Only a user that the operator has created has `copiesSettings`. Once used, it gets a new copy only if its role changes.
  if (!marker.copiesSettings || isSettled)
    return { steps: [], marker: withSharedSettings(privileges, found, marker) }

  const next = { ...marker, settingsOf: source.role, settings: listSettingIds(source.settings) }
  const copied = (found.settings ?? []).filter((setting) => marker.settings?.includes(idOf(setting)))
  const [reset, set] = [without(copied, next.settings), without(source.settings, marker.settings)]
  const needsWrite = hasBeenUsed || reset.length > 0 || set.length > 0
  const steps: readonly Change[] = needsWrite ? [{ do: 'copySettings', reset, set, marker: next }] : []
  return { steps, marker: withSharedSettings(privileges, found, next) }
}

/**
 * The settings that the server has rejected when the operator copied them, and that the admin user has been granted since.
 * The marker must have recorded the same value, so that no later change to the role reaches the user. A user that has its
 * own value keeps it.
 */
export function listRejectedSettings(found: FoundUser): readonly Setting[] {
  const { marker, settings = [], settingsOfRoles, grantedSettings = [] } = found
  if (!marker?.copiesSettings || marker.settingsOf === undefined) return []
  return (settingsOfRoles?.get(marker.settingsOf) ?? []).filter(
    (setting) =>
      grantedSettings.includes(setting.name) &&
      marker.settings?.includes(idOf(setting)) &&
      !canBlockLogin(setting) &&
      !settings.some(({ name, database }) => name === setting.name && database === setting.database),
  )
}

/** The most settings of one list for which a warning prints SQL. `warnOfBlockingSettings` has no limit. */
export const NAMED_SETTINGS = 8

export const namesOf = (settings: readonly Setting[]): string =>
  [...new Set(settings.map(({ name }) => name))].join(', ')

/** Builds a statement for each user and setting. A remedy for only one of two partners would make them unequal. */
const forEachUser = (
  usernames: readonly string[],
  settings: readonly Setting[],
  toSql: (username: string, setting: Setting) => string,
): readonly string[] => usernames.flatMap((username) => settings.map((setting) => toSql(username, setting)))

/** After a revocation, warns of the user's settings, except those that were copied or adopted, or that its roles have. */
export function warnOfForeignSettings(
  { engine }: Target,
  usernames: readonly string[],
  found: FoundUser,
): readonly string[] {
  const { settingSql } = SERVERS[engine]
  const { marker, settings = [], settingsOfRoles } = found
  if (settingSql === undefined || marker?.revokeId === undefined || settings.length === 0) return []
  const ofRoles = [...(settingsOfRoles?.values() ?? [])].flat()
  const foreign = without(settings, [...(marker.settings ?? []), ...ofRoles.map(idOf)]).slice(
    0,
    NAMED_SETTINGS,
  )
  if (foreign.length === 0) return []

  // RESET would also remove the value that the operator had copied, such as the application's search_path.
  const copied = ofRoles.filter((setting) => marker.settings?.includes(idOf(setting)) && !isCustom(setting))
  const undo = (username: string, setting: Setting) => {
    const original = copied.find(
      ({ name, database }) => name === setting.name && database === setting.database,
    )
    return original ? settingSql.set(username, original) : settingSql.reset(username, setting)
  }
  const sql = settingSql.print(forEachUser(usernames, foreign, undo))
  return [
    `The user has settings that the operator did not make and that persist after revocation: ${namesOf(foreign)}. An earlier session may have made them. If they are yours, add the same settings to one of the user's roles. Otherwise run as an administrator: ${sql}`,
  ]
}

/**
 * Whether messages must omit the setting's value. A setting with a dot in its name belongs to an extension or an
 * application, and may hold a key. A non-ASCII value could break out of its quotes in a client encoding that the
 * database's owner has chosen.
 */
export const isCustom = ({ name, value }: Setting): boolean => name.includes('.') || /[^ -~]/.test(value)

/** Warns of settings that the user's role has and the user lacks, except those that can block a login. */
export function warnOfMissingSettings(
  { engine }: Target,
  user: LevelPrivileges,
  found: FoundUser,
  usernames: readonly string[],
): readonly string[] {
  const { settingSql } = SERVERS[engine]
  const source = findSource(user, found)
  const missing = without(source.settings, listSettingIds(found.settings))
  if (settingSql === undefined || missing.length === 0) return []

  const custom = missing.filter(isCustom)
  const others = missing.filter((setting) => !isCustom(setting)).slice(0, NAMED_SETTINGS)
  const sql = settingSql.print(forEachUser(usernames, others, settingSql.set))
  const sentences = [
    `The role ${JSON.stringify(source.role)} has settings that the user's sessions do not get: ${namesOf(missing)}.`,
    ...(custom.length > 0
      ? [`Copy ${namesOf(custom)} ${usernames.length > 1 ? 'to both users ' : ''}with ALTER ROLE … SET.`]
      : []),
    ...(others.length > 0
      ? [
          `Any of the role's sessions can have made them, so reset them on the role after a leak. If you trust them, run as an administrator: ${sql}`,
        ]
      : []),
  ]
  return [sentences.join(' ')]
}

/**
 * Warns of settings that can block a login: the role's, which the operator does not copy, and any that an earlier version
 * of mintonce has copied to the user.
 */
export function warnOfBlockingSettings(
  { engine }: Target,
  user: LevelPrivileges,
  found: FoundUser,
  usernames: readonly string[],
): readonly string[] {
  const { settingSql } = SERVERS[engine]
  const { role = '', blocking } = findSource(user, found)
  const { settings = [], marker } = found
  const skipped = without(blocking, listSettingIds(settings))
  const copied = settings.filter(
    (setting) => marker?.copiesSettings && canBlockLogin(setting) && marker.settings?.includes(idOf(setting)),
  )
  if (settingSql === undefined) return []

  const warnings: string[] = []
  if (skipped.length > 0) {
    const sql = settingSql.print(skipped.map((setting) => settingSql.reset(role, setting)))
    warnings.push(
      `The role ${JSON.stringify(role)} has settings that can block a login, and the operator does not copy them: ${namesOf(skipped)}. Any of its members can have made them. If they are yours, set them on ${usernames.length > 1 ? 'both users' : 'the user'}. Otherwise run as an administrator: ${sql}`,
    )
  }
  if (copied.length > 0) {
    const sql = settingSql.print(forEachUser(usernames, copied, settingSql.reset))
    warnings.push(
      `The user has settings from its role that can block a login: ${namesOf(copied)}. If it cannot log in, run as an administrator: ${sql}`,
    )
  }
  return warnings
}
