/**
 * MySQL and MariaDB: handles a revoked user whose name can log in at a host other than '%'. A new revocation locks the
 * name there too, since the user may have been renamed. An account that appears after the revocation probably belongs to
 * somebody else, and is left alone.
 */

import { isRevoked, passwordsOf } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { SERVERS } from '../../databases/index.ts'
import { type OwnershipMarker, withoutPassword } from '../../databases/ownership-marker.ts'
import { findNewRevoke } from './dual-password.ts'
import type { Plan, PlanInput } from './plan-types.ts'

function isRevokeFinished({ desired }: PlanInput, found: FoundUser, marker: OwnershipMarker): boolean {
  const { password, wasRevoked } = desired
  // The user has no Secret, and an earlier reconciliation has finished revoking it.
  if (wasRevoked) return true
  if (password.is !== 'dual') return password.is === 'revoked' && marker.revokeId === password.id
  return (
    isRevoked(desired) && !marker.unfinishedRevokeId && findNewRevoke(password.accounts, found) === undefined
  )
}

/**
 * Plans for a user whose revocation has finished, but whose name is unlocked at another host. Undefined for any other
 * user. Sessions are ignored, because the server does not show which host's account they belong to.
 */
export function planAroundOtherHosts(
  input: PlanInput,
  found: FoundUser,
  marker: OwnershipMarker,
): Plan | undefined {
  const { server, desired } = input
  const { openHosts = [] } = found
  const others = openHosts.filter((host) => host !== '%')
  if (others.length === 0 || !isRevokeFinished(input, found, marker)) return undefined

  // `openHosts` are the hosts at which the name is unlocked. The account at '%' is the operator's own, and stays revoked.
  if (openHosts.includes('%')) return { steps: [{ do: 'lock', sparesOtherHosts: true }] }
  if (found.verifiers?.length || marker.passwordId !== undefined) {
    const [password] = passwordsOf(desired)
    const revokeId = desired.wasRevoked && password?.is === 'revoked' ? password.id : marker.revokeId
    return { steps: [{ do: 'removePassword', marker: { ...withoutPassword(marker), revokeId } }] }
  }
  const where = `The name ${JSON.stringify(desired.username)} can log in at another host than '%'.`
  const why =
    'That account was created or unlocked after the revocation, so the operator leaves it and its sessions alone.'
  const sql = SERVERS[server.engine].lockSql(desired.username, others)
  return {
    steps: [],
    warnings: [
      `${where} ${why} The operator sets no password until you drop or rename that account. To keep it out until then, lock it as an administrator: ${sql}`,
    ],
    sparesSessions: true,
  }
}
