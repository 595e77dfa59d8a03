/**
 * Finds the pods whose password mintonce has invalidated. Unclear evidence counts as a working password, unless a lockout
 * is already known. In contrast, `consumers/old-pods.ts` must not miss any pod that might have an old password.
 */
import { findCondition, fullName, type Login } from '../../../src/k8s/crds/login.ts'
import { holds, isStale, type LoginAccount } from '../accounts.ts'
import { type Consumer, isPod, isTask, restartAnnotation } from '../consumers/consumers.ts'
import { CLOCK_SKEW_MS } from '../consumers/old-pods.ts'
import type { ObservedState } from '../plan/step.ts'
import { findUnrecorded } from '../secret/last-delivery.ts'
import type { Delivery, PasswordRef } from '../secret/secret.ts'
import { createPasswordFinder, findDeliveryTime } from './pod-password.ts'
import { hasFailed, isServing } from './pods.ts'

/** How far the clock of the mint service may be ahead of the pod's. */
const MINT_SKEW_MS = 5000

/** Whether the database is known to reject this password, because it was replaced, is stale, or its user stays locked. */
export function isInvalidated({ login, accounts }: ObservedState, password: PasswordRef): boolean {
  const account = accounts.get(fullName(password))
  // `hasNewerPassword`: the account Secret was restored, and does not show which password the database accepts.
  if (!account || account.hasNewerPassword) return false
  if (isStale(account) || account.staysLocked) return true
  // Only a revocation or another mint counts as a replacement. After any other change, such as the loss of the account
  // Secret, the database may keep the password.
  const wasReplaced =
    account.origin === 'Revoked' || (account.origin === 'Minted' && account.id !== password.id)
  return wasReplaced && (hasReachedPrimary(account) || precedesLockout(account, login))
}

/**
 * Whether the account's password was invalidated before the lockout that the Login already reports. A restore or the next
 * mint makes `Applied` false again. The old password would then seem to work, which must not end that lockout.
 */
function precedesLockout({ history: [latest, previous] }: LoginAccount, login: Login): boolean {
  const reportedAt = findCondition(login, 'Degraded')?.lastTransitionTime ?? ''
  // If the latest operation follows a revocation, the password has been invalid since that revocation.
  const invalidation = previous?.operation === 'Revoke' ? previous : latest
  return reportsLockout(login) && Date.parse(invalidation?.at ?? '') < Date.parse(reportedAt)
}

export const reportsLockout = (login: Login): boolean =>
  findCondition(login, 'Degraded')?.reason === 'PodsLockedOut'

/**
 * Whether a lockout is reported, or was seen during the grace period. Unclear evidence neither starts nor ends a lockout.
 */
const hasKnownLockout = ({ login, hasSeenLockout = false }: ObservedState): boolean =>
  hasSeenLockout || reportsLockout(login)

/**
 * Whether the account's last change counts as applied on the primary, as it does if the engine gives no report. With
 * unchecked replicas, a revocation is still pending for those, although the primary has already locked the user.
 */
const hasReachedPrimary = ({ applied, hasUncheckedReplicas }: LoginAccount): boolean =>
  applied.status !== 'False' || hasUncheckedReplicas === true

export interface Lockouts {
  /** The pods that cannot open a new connection. Pods that are terminating or have not started are in neither list. */
  readonly lockedOut: readonly Consumer[]
  /**
   * The pods that have read an invalid password, but may never need it again: tasks, and pods in which only finished
   * containers have read it. If such a pod fails, it usually moves to `lockedOut`: see `mayNotNeedIt`.
   */
  readonly atRisk: readonly Consumer[]
  /** Names the containers of a pod that have an earlier password than the Secret. */
  readonly findStaleContainers: (pod: Consumer) => readonly string[]
}

export function findLockouts(
  observed: ObservedState,
  last: Delivery,
  consumers: readonly Consumer[],
): Lockouts {
  const { login, accounts, now } = observed
  // The pods' password is unclear after a restore, or if a working password may have been delivered without a record.
  const isRestored = [...accounts.values()].some(({ hasNewerPassword }) => hasNewerPassword)
  const isUnclear = isRestored || findUnrecorded(login, last).some((each) => !isInvalidated(observed, each))
  if (isUnclear && !hasKnownLockout(observed))
    return { lockedOut: [], atRisk: [], findStaleContainers: () => [] }

  // Allowing for clock skew makes more pods count as current. That must not end a known lockout.
  const deliveredAt = findDeliveryTime(observed, last, hasKnownLockout(observed) ? 0 : CLOCK_SKEW_MS)
  const findPassword = createPasswordFinder(observed, last, deliveredAt)
  const isSecretInvalid = isInvalidated(observed, last)
  // The planner passes only the old pods in `consumers`, but has all of them in `observed.consumers`.
  const serving = (observed.consumers ?? consumers).filter((pod) => isServing(pod, now))
  const servingWorkloads = new Set(serving.flatMap(({ controller }) => controller ?? []))

  /**
   * Whether a pod with an invalid password may never need to log in again, and is therefore only at risk. `hasFinished`:
   * every container that takes the password has finished.
   */
  function mayNotNeedIt(pod: Consumer, hasFinished: boolean): boolean {
    // A task may keep its connection until it completes.
    if (isTask(pod)) return !hasFailed(pod, now)
    // An init container may only have run a migration. While another replica serves, a failure may have any cause.
    return hasFinished && (!hasFailed(pod, now) || servingWorkloads.has(pod.controller ?? ''))
  }

  function judge(pod: Consumer): 'lockedOut' | 'atRisk' | 'unaffected' {
    const { takesPassword, isCurrent, readAt, hasFinished } = findPassword(pod)
    if (!takesPassword) return 'unaffected'
    if (isCurrent) return isSecretInvalid ? 'lockedOut' : 'unaffected'
    // Revision 1 is the first delivery. A pod from before it has a password that mintonce knows nothing about.
    if (last.revision < 2 || last.retiring.some((old) => mayStillUse(observed, old, pod, readAt)))
      return 'unaffected'
    return mayNotNeedIt(pod, hasFinished) ? 'atRisk' : 'lockedOut'
  }

  const running = consumers.filter((pod) => isPod(pod) && pod.hasStarted && !pod.isTerminating)
  const { lockedOut = [], atRisk = [] } = Object.groupBy(running, judge)
  return { lockedOut, atRisk, findStaleContainers: (pod) => findPassword(pod).staleContainers }
}

/** Whether the pod may hold this retiring password: it still works, and was minted before the pod read the Secret. */
function mayStillUse(observed: ObservedState, password: PasswordRef, pod: Consumer, readAt: number): boolean {
  const { login, accounts } = observed
  if (isInvalidated(observed, password)) return false
  if (pod.annotations[restartAnnotation(login)] === password.id) return true
  const account = accounts.get(fullName(password))
  const mintedAt = holds(account, password) ? Date.parse(account.history[0]?.at ?? '') || 0 : 0
  return mintedAt <= readAt + (hasKnownLockout(observed) ? 0 : MINT_SKEW_MS)
}
