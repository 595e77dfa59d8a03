/**
 * A phase of the planner: if an administrator revokes the active account, it stays revoked until `rotation.request`
 * changes.
 */

import { fullName, type Login } from '../../../k8s/crds/login.ts'
import { hasLivePassword, holds, isStale, type LoginAccount } from '../accounts.ts'
import { hasNewRequest } from '../schedule.ts'
import { findUnrecorded } from '../secret/record.ts'
import { type Delivery, readClaim } from '../secret/secret.ts'
import { hasOlderSecret, listStillRetiring, predatesDelivery } from './restored-password.ts'
import { type LoginStep, type ObservedState, rest } from './step.ts'

export function respectRevoke(observed: ObservedState, last: Delivery): LoginStep | undefined {
  const { login, accounts } = observed
  const active = accounts.get(fullName(last))
  const isRevoked = active?.origin === 'Revoked' && active.consents
  if (!isRevoked) return undefined
  const isRequested = hasNewRequest(login, requestBeforeRevoke(login, last))
  const isRestored = isControllersOwnRevoke(observed, last, active) || isEarlierRevoke(observed, last, active)
  if (isRequested || isRestored) return undefined
  return rest('Revoked', describeRevoke(observed, last, active))
}

/** The request that was in force while the active password still worked. Only a later change restores a revoked account. */
export function requestBeforeRevoke({ status }: Login, last: Delivery): string {
  const isStatusCurrent = status?.active?.id === last.id
  return isStatusCurrent ? (status.observedRequest ?? '') : last.request
}

/**
 * A restored Secret and status can name an account that the Login controller itself has retired since the backup. That
 * must not be mistaken for a revocation by an administrator. The evidence is that the same user minted the account,
 * revoked it, and minted another account that the backup does not know about. If the status shows that the controller
 * was delivering that other password, it does not matter who minted the revoked one.
 */
function isControllersOwnRevoke(observed: ObservedState, last: Delivery, active: LoginAccount): boolean {
  const { login, secret, accounts } = observed
  const [revoke, mint] = active.history
  const hasRevokedOwnMint = revoke?.by === mint?.by
  return [...accounts.values()].some((other) => {
    const isMintedBySameUser = other.origin === 'Minted' && other.history[0]?.by === revoke?.by
    // A claim on a restored Secret belongs to its repair.
    const isBeingDelivered = other.name === readClaim(secret)?.name && !hasOlderSecret(observed, last)
    const isRetiring = listStillRetiring(observed, last).some((old) => holds(other, old))
    const isUnrecorded = findUnrecorded(login, last).some((password) => holds(other, password))
    return (hasRevokedOwnMint || isUnrecorded) && isMintedBySameUser && !isBeingDelivered && !isRetiring
  })
}

/**
 * A restore can also bring back an administrator's revocation of an earlier password. Clocks differ, so its time counts
 * only together with other evidence of a restore.
 */
function isEarlierRevoke(observed: ObservedState, last: Delivery, active: LoginAccount): boolean {
  return (
    predatesDelivery(active, last) &&
    (hasOlderSecret(observed, last) || [...observed.accounts.values()].some(isStale))
  )
}

function describeRevoke({ accounts }: ObservedState, last: Delivery, active: LoginAccount): string {
  const { by = 'somebody', at = '' } = active.history[0] ?? {}
  const other = [...accounts.values()].find((account) => account.consents && hasLivePassword(account))
  const warning = other ? `. ${fullName(other)} still has a password` : ''
  const hint = predatesDelivery(active, last)
    ? ', before the last delivery, so its account Secret was probably restored from a backup'
    : ''
  return `${by} revoked ${fullName(active)} at ${at}${hint}: change spec.rotation.request to deliver a new password${warning}`
}
