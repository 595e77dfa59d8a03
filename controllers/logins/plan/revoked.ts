/**
 * A phase of the planner: if an administrator revokes the active account, it stays revoked until `rotation.request` changes.
 * The claim then records the revocations, so that the delivery no longer depends on the request, and so that a later
 * revocation stops it. A revocation that is recognized as restored from a backup leads to a repair instead.
 */

import { fullName, isSameName, type Login, rotationRequest } from '../../../src/k8s/crds/login.ts'
import { hasLivePassword, holds, isStale, type LoginAccount, toPasswordRef } from '../accounts.ts'
import { hasNewRequest } from '../schedule.ts'
import { findUnrecorded } from '../secret/last-delivery.ts'
import { type ClaimAnswers, type Delivery, readClaim, withClaim } from '../secret/secret.ts'
import { hasOlderSecret, listStillRetiring, predatesDelivery } from './restored-password.ts'
import { type LoginStep, type ObservedState, stopWith } from './step.ts'
import { awaitAccounts } from './waits.ts'

/**
 * Stops the Login, or updates its claim, while the active account is revoked. Returns undefined if that account is not
 * revoked, or if the delivery of a new password may proceed.
 */
export function planAfterRevocation(observed: ObservedState, last: Delivery): LoginStep | undefined {
  const active = observed.accounts.get(fullName(last))
  const isRevoked = active?.origin === 'Revoked' && active.consents
  if (!isRevoked) return undefined
  if (isRequested(observed, last)) return updateClaim(observed, last)

  // The revocations that the claim does not allow its delivery to override. If there are none, a repair may proceed.
  const unanswered = listRevoked(observed).filter((account) => !isOverridden(observed, account))
  const revoked = unanswered.includes(active) ? active : unanswered[0]
  if (!revoked) return undefined
  // A revocation that a restore has brought back was not aimed at the current password, so a repair may proceed.
  const isRestored =
    !isOverridden(observed, active) &&
    (isUnmarkedRetirement(observed, last, active) || isEarlierRevoke(observed, last, active))
  return isRestored
    ? updateClaim(observed, last)
    : stopWith('Revoked', describeRevoke(observed, last, revoked))
}

/**
 * Returns the accounts that somebody may have revoked to lock the application out. The controller's own retirements do not
 * count, even on the active account, where a restore can bring one back. The other accounts are included because, after a
 * restore or during a delivery, the password that an administrator means to revoke is not always the recorded one.
 */
function listRevoked({ accounts }: ObservedState): readonly LoginAccount[] {
  const all = [...accounts.values()]
  // The mint service sets `isRetirement` if the request to revoke has `deliverTo`, which any caller can send. Trust it
  // only if that caller has also minted one of the accounts, as the controller has.
  const hasMinted = (user: string) =>
    all.some(({ history }) => history.some(({ operation, by }) => operation === 'Mint' && by === user))
  return all.filter(({ origin, history: [latest] }) => {
    const isRetired = latest?.isRetirement === true && hasMinted(latest.by)
    return origin === 'Revoked' && !isRetired
  })
}

/** Whether the claim lists the current revocation of this account as one that its delivery may override. */
function isOverridden({ secret }: ObservedState, account: LoginAccount): boolean {
  const answered = readClaim(secret)?.answers?.revocations ?? []
  return answered.some((each) => isSameName(each, account) && each.id === account.id)
}

/**
 * Whether someone has requested a new password since the revocation. A request that the claim has already used does not
 * count, nor does the value to which a GitOps tool would revert it.
 */
function isRequested({ login, secret }: ObservedState, last: Delivery): boolean {
  const { request = '', previousRequest = '' } = readClaim(secret)?.answers ?? {}
  return [requestBeforeRevoke(login, last), request, previousRequest].every((used) =>
    hasNewRequest(login, used),
  )
}

/**
 * The `rotation.request` that was in force while the active password still worked. After a revocation, only a different
 * value leads to a new password.
 */
export function requestBeforeRevoke({ status }: Login, last: Delivery): string {
  const isStatusCurrent = status?.active?.id === last.id
  return isStatusCurrent ? (status.observedRequest ?? '') : last.request
}

/** Returns the revocations and requests to store in the claim of a delivery that `planAfterRevocation` has allowed. */
export function findAnswers(observed: ObservedState, last: Delivery): ClaimAnswers {
  const { login, secret } = observed
  return {
    revocations: listRevoked(observed).map(toPasswordRef),
    request: rotationRequest(login),
    previousRequest: readClaim(secret)?.answers?.previousRequest || requestBeforeRevoke(login, last),
  }
}

/**
 * Stores the current revocations and request in an existing claim, because a delivery in progress does not claim the
 * Secret again. The claim keeps its account and its controller instance. Returns undefined if there is no claim.
 */
function updateClaim(observed: ObservedState, last: Delivery): LoginStep | undefined {
  const { secret } = observed
  const claim = readClaim(secret)
  if (!secret || !claim) return undefined
  const answers = findAnswers(observed, last)
  return awaitAccounts(observed) ?? { do: 'record', secret: withClaim(secret, { ...claim, answers }) }
}

/**
 * Whether the active account's revocation is really a retirement. After a restore, the record may name an account that a
 * later rotation has retired. That rotation leaves a trace: one caller minted the account, revoked it, and minted another
 * account whose password no claim or retirement explains. If `status.delivering` lists that other password, it does not
 * matter who minted the revoked one.
 *
 * The trace is needed only if the history entry lacks `isRetirement`: the account names no Login (`--consent rbac`), its
 * Secret was rebuilt from a template, or the entry predates that field.
 */
function isUnmarkedRetirement(observed: ObservedState, last: Delivery, active: LoginAccount): boolean {
  const { login, secret, accounts } = observed
  const [revoke, mint] = active.history
  const claim = readClaim(secret)
  if (revoke?.isRetirement !== undefined) return false
  const hasRevokedOwnMint = revoke?.by === mint?.by
  return [...accounts.values()].some((other) => {
    const isMintedBySameUser = other.origin === 'Minted' && other.history[0]?.by === revoke?.by
    // A claim explains the other password, except on a restored Secret, where the repair itself has written the claim.
    const isBeingDelivered = claim && isSameName(claim, other) && !hasOlderSecret(observed, last)
    const isRetiring = listStillRetiring(observed, last).some((old) => holds(other, old))
    const isUnrecorded = findUnrecorded(login, last).some((password) => holds(other, password))
    return (hasRevokedOwnMint || isUnrecorded) && isMintedBySameUser && !isBeingDelivered && !isRetiring
  })
}

/**
 * Whether the account shows an administrator's revocation of an earlier password, which a restore has brought back.
 * Clocks differ, so the time of the revocation counts only together with other evidence of a restore.
 */
function isEarlierRevoke(observed: ObservedState, last: Delivery, active: LoginAccount): boolean {
  return (
    predatesDelivery(active, last) &&
    (hasOlderSecret(observed, last) || [...observed.accounts.values()].some(isStale))
  )
}

function describeRevoke({ accounts }: ObservedState, last: Delivery, revoked: LoginAccount): string {
  const { by = 'somebody', at = '' } = revoked.history[0] ?? {}
  const other = [...accounts.values()].find((account) => account.consents && hasLivePassword(account))
  const warning = other ? `. ${fullName(other)} still has a password` : ''
  const hint = predatesDelivery(revoked, last)
    ? ', before the last delivery, so its account Secret was probably restored from a backup'
    : ''
  return `${by} revoked ${fullName(revoked)} at ${at}${hint}: change spec.rotation.request to deliver a new password${warning}`
}
