/**
 * Recognizes a password that a rotation has retired and a restore has brought back. Unlike a stale password, it is applied,
 * so that the application can start. Its Login then rotates once.
 */
import type { DesiredPassword } from '../../databases/desired-user.ts'
import type { OwnershipMarker } from '../../databases/ownership-marker.ts'

/** How many passwords a marker remembers. With a schedule, an older backup is overdue for a rotation anyway. */
const MAX_RETIRED = 10

/** Adds the ids of passwords that are about to be removed from the server. */
export function withRetired(marker: OwnershipMarker, ids: readonly string[]): OwnershipMarker {
  if (ids.length === 0) return marker
  return { ...marker, retiredIds: [...new Set([...ids, ...(marker.retiredIds ?? [])])].slice(0, MAX_RETIRED) }
}

export const reportRetired = (password: DesiredPassword, marker: OwnershipMarker | undefined) =>
  password.is === 'live' && marker?.retiredIds?.includes(password.id) ? { hasRetiredPassword: true } : {}
