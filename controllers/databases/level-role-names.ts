/** The names of the roles that the operator keeps for a PostgreSQL database. */
import { cutBytes, utf8 } from '../../src/core/text.ts'
import { shortDigest } from '../../src/credentials/secret/value-location.ts'
import type { DatabaseMarker } from './ownership-marker.ts'

export const MAX_NAME_BYTES = 63

/**
 * The kinds of role for a database: the three level roles and the marker role. The marker role has no members. Its
 * comment outlives the database, and a grant to it marks an object as processed.
 */
export type Kind = Exclude<DatabaseMarker['is'], 'notes'> | 'markerRole'

/** Returns the name under which a kind is stored in its role's comment. */
export const toStoredKind = (kind: Kind): DatabaseMarker['is'] => (kind === 'markerRole' ? 'notes' : kind)

export const SUFFIXES: Readonly<Record<Kind, string>> = {
  read: '_read',
  write: '_write',
  owner: '_owner',
  markerRole: '_mintonce',
}

/** Returns the name of a database's role. A database name that does not fit is truncated, and a digest keeps it unique. */
export function roleNameOf(database: string, kind: Kind): string {
  const whole = `${database}${SUFFIXES[kind]}`
  if (utf8(whole).length <= MAX_NAME_BYTES) return whole
  const end = `_${shortDigest('database', database)}${SUFFIXES[kind]}`
  return `${cutBytes(database, MAX_NAME_BYTES - end.length)}${end}`
}
