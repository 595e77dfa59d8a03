/** A user's own settings, such as `search_path`. Any session can change them, and they outlast its revoke. */
import { shortDigest } from '../../credentials/secret/value-location.ts'
import type { FoundUser, Setting } from '../servers/connection.ts'
import { SERVERS } from '../servers/index.ts'
import type { Target } from './rights.ts'

const idOf = ({ name, value, database }: Setting): string =>
  shortDigest('setting', JSON.stringify([database, name, value]))

export const listSettingIds = (settings: readonly Setting[] = []): readonly string[] | undefined =>
  settings.length > 0 ? settings.map(idOf) : undefined

/** A message has room for the SQL of this many. */
const NAMED_SETTINGS = 5

/** After a revoke: the settings that neither the operator nor one of the user's roles accounts for. */
export function warnOfForeignSettings(
  { engine }: Target,
  username: string,
  found: FoundUser,
): readonly string[] {
  const { resetSetting } = SERVERS[engine]
  const { note, settings = [], settingsOfRoles } = found
  if (resetSetting === undefined || note?.revokeId === undefined || settings.length === 0) return []
  const ofRoles = [...(settingsOfRoles?.values() ?? [])].flat()
  const known = new Set([...(note.settings ?? []), ...ofRoles.map(idOf)])
  const foreign = settings.filter((setting) => !known.has(idOf(setting))).slice(0, NAMED_SETTINGS)
  if (foreign.length === 0) return []

  const names = [...new Set(foreign.map(({ name }) => name))].join(', ')
  const sql = foreign.map((setting) => resetSetting(username, setting)).join(' ')
  return [
    `The user has settings that the operator did not make, and that outlast a revoke: ${names}. An earlier session may have made them. If they are yours, give one of the user's roles the same. Otherwise run as an administrator: ${sql}`,
  ]
}
