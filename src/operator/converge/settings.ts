/**
 * A user's own settings, such as `search_path`. A session does not get those of the role that it acts as, so a new user
 * gets a copy. Any session can change both, so the operator only warns of a later difference.
 */
import { shortDigest } from '../../credentials/secret/value-location.ts'
import type { LevelRights } from '../database.ts'
import type { Change, FoundUser, Note, Setting } from '../servers/connection.ts'
import { SERVERS } from '../servers/index.ts'
import type { Target } from './rights.ts'

const idOf = ({ name, value, database }: Setting): string =>
  shortDigest('setting', JSON.stringify([database, name, value]))

export const listSettingIds = (settings: readonly Setting[] = []): readonly string[] | undefined =>
  settings.length > 0 ? settings.map(idOf).sort() : undefined

const without = (settings: readonly Setting[], ids: readonly string[] = []): readonly Setting[] =>
  settings.filter((setting) => !ids.includes(idOf(setting)))

/** The role whose settings the user should have, and those settings. */
function findSource({ role, settingsOf = role }: LevelRights, found: FoundUser) {
  const settings = settingsOf === undefined ? [] : (found.settingsOfRoles?.get(settingsOf) ?? [])
  return { role: settingsOf, settings }
}

/** The user must have its rights. If no step is needed, the next write should store `note`. */
export function planSettings(
  rights: LevelRights,
  found: FoundUser,
  note: Note,
): { readonly steps: readonly Change[]; readonly note: Note } {
  const source = findSource(rights, found)
  const hasBeenUsed = note.passwordId !== undefined || note.revokeId !== undefined
  // An entry may name its level's role in `memberOf`, in place of `access`.
  const keepsFormerRole = source.role === undefined && found.settingsOfRoles?.has(note.settingsOf ?? '')
  const isSettled = hasBeenUsed && (note.settingsOf === source.role || keepsFormerRole)
  if (!note.copiesSettings || isSettled) return { steps: [], note }

  const next = { ...note, settingsOf: source.role, settings: listSettingIds(source.settings) }
  const copied = (found.settings ?? []).filter((setting) => note.settings?.includes(idOf(setting)))
  const [reset, set] = [without(copied, next.settings), without(source.settings, note.settings)]
  const needsWrite = hasBeenUsed || reset.length > 0 || set.length > 0
  return { steps: needsWrite ? [{ do: 'copySettings', reset, set, note: next }] : [], note: next }
}

/** A message has room for the SQL of this many. */
const NAMED_SETTINGS = 8

const namesOf = (settings: readonly Setting[]): string =>
  [...new Set(settings.map(({ name }) => name))].join(', ')

/** After a revoke: the settings that neither the operator nor one of the user's roles accounts for. */
export function warnOfForeignSettings(
  { engine }: Target,
  username: string,
  found: FoundUser,
): readonly string[] {
  const { settingSql } = SERVERS[engine]
  const { note, settings = [], settingsOfRoles } = found
  if (settingSql === undefined || note?.revokeId === undefined || settings.length === 0) return []
  const ofRoles = [...(settingsOfRoles?.values() ?? [])].flat()
  const foreign = without(settings, [...(note.settings ?? []), ...ofRoles.map(idOf)]).slice(0, NAMED_SETTINGS)
  if (foreign.length === 0) return []

  const sql = foreign.map((setting) => settingSql.reset(username, setting)).join(' ')
  return [
    `The user has settings that the operator did not make, and that outlast a revoke: ${namesOf(foreign)}. An earlier session may have made them. If they are yours, give one of the user's roles the same. Otherwise run as an administrator: ${sql}`,
  ]
}

/** An extension's or an application's own setting has a dot in its name. It may hold a key, so no message has its value. */
const isCustom = ({ name }: Setting): boolean => name.includes('.')

/** The settings of the user's role that the user lacks. */
export function warnOfMissingSettings(
  { engine }: Target,
  user: LevelRights & { readonly username: string },
  found: FoundUser,
): readonly string[] {
  const { settingSql } = SERVERS[engine]
  const source = findSource(user, found)
  const missing = without(source.settings, listSettingIds(found.settings))
  if (settingSql === undefined || missing.length === 0) return []

  const custom = missing.filter(isCustom)
  const others = missing.filter((setting) => !isCustom(setting)).slice(0, NAMED_SETTINGS)
  const sql = others.map((setting) => settingSql.set(user.username, setting)).join(' ')
  const sentences = [
    `The role ${JSON.stringify(source.role)} has settings that the user's sessions do not get: ${namesOf(missing)}.`,
    ...(custom.length > 0 ? [`Copy ${namesOf(custom)} with ALTER ROLE … SET.`] : []),
    ...(others.length > 0 ? [`If you trust them, run as an administrator: ${sql}`] : []),
  ]
  return [sentences.join(' ')]
}
