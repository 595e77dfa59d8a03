/**
 * The phase of a sweep that updates the table behind `spec.server.poolerAuth`, in which PgBouncer looks up passwords. It
 * applies only to PostgreSQL, and runs after the sweep's revocations.
 */

import type { PoolerAuthStatus } from '../../../src/k8s/crds/account-set.ts'
import type { PoolerRow } from '../../databases/connection.ts'
import { Blocked, Rejection, rejectionOf } from '../../databases/errors.ts'
import { printPoolerSettings } from '../../databases/postgresql/pooler/settings.ts'
import type { SweepInput } from './context.ts'
import type { SweptUser } from './user.ts'

interface Synced {
  readonly users: readonly SweptUser[]
  readonly poolerAuth?: PoolerAuthStatus
}

/**
 * Updates the table. If that fails, each user that needs a row gets a rejection, so that no Login delivers a password that
 * PgBouncer would reject. Revoked users are unaffected.
 */
export async function syncPoolerAuth(input: SweepInput, users: readonly SweptUser[]): Promise<Synced> {
  const { primary, owner, endpoint, countsOtherUsers = false } = input
  if (primary.syncPoolerAuth === undefined) return { users }
  const failure = await rejectionOf(
    primary.syncPoolerAuth({
      owner,
      usernames: users.flatMap(({ desired, found }) => (found ? desired.username : [])),
      rows: users.flatMap((user) => toRow(owner, user) ?? []),
      // Only a thorough search also deletes obsolete rows of other users, so that a new password need not wait.
      isThorough: countsOtherUsers,
    }),
  )
  // Without `poolerAuth`, the call only removes leftover rows, and its failure is ignored.
  if (endpoint.poolerAuth === undefined) return { users }

  const settings = printPoolerSettings(endpoint, endpoint.poolerAuth.user)
  if (failure === undefined) return { users, poolerAuth: { settings } }
  const cause = failure instanceof Blocked ? 'Another transaction holds a lock on it.' : failure.message
  const message = `PgBouncer cannot look up passwords, because the table for poolerAuth is not ready. ${cause}`
  const rejection = new Rejection(failure.state, message)
  return {
    users: users.map((user) => (user.rejection || !toRow(owner, user) ? user : { ...user, rejection })),
    poolerAuth: { settings, message },
  }
}

/** Returns the user's row for the table, or undefined unless the server has the user's desired password. */
function toRow(owner: string, { desired: { username, password }, found }: SweptUser): PoolerRow | undefined {
  if (password.is !== 'live' || found === undefined || found.isLocked) return undefined
  const isSet = found.marker?.owner === owner && found.marker.passwordId === password.id
  return isSet ? { username, passwordId: password.id, verifier: password.verifier } : undefined
}
