/**
 * PostgreSQL: warns about the settings that a user shares with others: those of the role that it acts as, and those of that
 * role's databases. Any session of the user can change them, and revoking its password does not undo that.
 */

import { type DesiredUser, isRevoked } from '../../databases/desired-user.ts'
import type { FoundRole, FoundUser } from '../../databases/found-user.ts'
import { SERVERS } from '../../databases/index.ts'
import type { Setting } from '../../databases/setting.ts'
import type { Target } from './privileges.ts'
import { canBlockLogin, idOf, listSharedSettings, NAMED_SETTINGS, namesOf } from './settings.ts'

/**
 * Whether the setting makes transactions read-only. The server stores a Boolean as it was written, such as `on`, `true` or
 * `1`.
 */
const isReadOnly = ({ name, value }: Setting): boolean =>
  name === 'default_transaction_read_only' && /^(on|t|y|1)/i.test(value)

/**
 * After a revocation, warns of shared settings that can stop the application. While the user stays revoked, it also warns
 * of those that have changed since the revoked password was set.
 */
export function warnOfSharedSettings(
  { engine }: Target,
  desired: DesiredUser,
  found: FoundUser,
  actsAs: FoundRole | undefined,
): readonly string[] {
  const { settingSql } = SERVERS[engine]
  const { marker } = found
  if (settingSql === undefined || actsAs === undefined || marker?.revokeId === undefined) return []

  // The ids of the shared settings when the revoked password was set. Without them, no setting counts as changed.
  const knownIds = isRevoked(desired) ? marker.sharedSettings : undefined
  const isKnown = (setting: Setting) => knownIds === undefined || knownIds.includes(idOf(setting))
  // Read-only is suspect only if the role owns a database or a table. Any other role may well be meant for reading.
  const isSuspect = (setting: Setting) =>
    canBlockLogin(setting) || (isReadOnly(setting) && actsAs.isOwner) || !isKnown(setting)
  const { ofRole, ofDatabases } = listSharedSettings(actsAs.name, found)
  const onRole = ofRole.filter(isSuspect).slice(0, NAMED_SETTINGS)
  const onDatabases = ofDatabases
    .filter((setting) => isSuspect(setting) && !settingSql.isSetByExtension(setting, isKnown))
    .slice(0, NAMED_SETTINGS)
  if (onRole.length === 0 && onDatabases.length === 0) return []

  const places = [...Map.groupBy(onDatabases, ({ database }) => database)].map(
    ([database, settings]) => `${namesOf(settings)} on the database ${JSON.stringify(database)}`,
  )
  if (onRole.length > 0) places.push(`${namesOf(onRole)} on the role ${JSON.stringify(actsAs.name)}`)
  const sql = settingSql.print([
    ...onDatabases.map(settingSql.resetOnDatabase),
    ...onRole.map((setting) => settingSql.reset(actsAs.name, setting)),
  ])
  return [
    `A session of this user may have changed settings that outlast its revoked password: ${places.join('; ')}. Unless they are yours, run as an administrator, from the database postgres: ${sql}`,
  ]
}
