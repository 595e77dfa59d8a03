/**
 * Finds the pods whose password mintonce has invalidated. Where the evidence is unclear, a password counts as working.
 * That is the opposite of `consumers/old-pods.ts`, which must not miss any pod that might have an old one.
 */
import { STAYS_LOCKED } from '../../../core/unchecked-replicas.ts'
import { findCondition, fullName, type Login, listDownWorkloads } from '../../../k8s/crds/login.ts'
import { holds, isStale, type LoginAccount } from '../accounts.ts'
import { type Consumer, isPod, isReadyPod, restartAnnotation } from '../consumers/consumers.ts'
import { CLOCK_SKEW_MS, findWriteTime } from '../consumers/old-pods.ts'
import { findPasswordKeys } from '../consumers/password-keys.ts'
import { allKeys, takesAny } from '../consumers/uses.ts'
import type { ObservedState } from '../plan/step.ts'
import { findUnrecorded } from '../secret/record.ts'
import { type Delivery, type PasswordRef, readDelivery } from '../secret/secret.ts'
import { findFailure, isServing } from './pods.ts'

/** How far the clock of the mint service may be ahead of the pod's. */
const MINT_SKEW_MS = 5000

/** Whether the database has stopped accepting this password. */
export function isInvalidated({ login, accounts }: ObservedState, password: PasswordRef): boolean {
  const account = accounts.get(fullName(password))
  if (!account || account.hasNewerPassword) return false
  if (isStale(account)) return true
  // After any other change, such as the loss of the account Secret, the database may keep the password.
  const wasReplaced =
    account.origin === 'Revoked' || (account.origin === 'Minted' && account.id !== password.id)
  return wasReplaced && (hasReachedPrimary(account) || precedesLockout(account, login))
}

/** A restore or the next password makes the account pending again, which does not end the lockout that it has caused. */
function precedesLockout({ history: [latest, previous] }: LoginAccount, login: Login): boolean {
  const reportedAt = findCondition(login, 'Degraded')?.lastTransitionTime ?? ''
  const invalidation = previous?.operation === 'Revoke' ? previous : latest
  return reportsLockout(login) && Date.parse(invalidation?.at ?? '') < Date.parse(reportedAt)
}

export const reportsLockout = (login: Login): boolean =>
  findCondition(login, 'Degraded')?.reason === 'PodsLockedOut'

/** Unclear evidence does not start a lockout, but it does not end one either, even during the grace period. */
const hasKnownLockout = ({ login, hasSeenLockout = false }: ObservedState): boolean =>
  hasSeenLockout || reportsLockout(login)

/** A revocation stays pending for a replica, although the primary has already locked the user. */
const hasReachedPrimary = ({ applied, hasUncheckedReplicas }: LoginAccount): boolean =>
  applied.status !== 'False' || hasUncheckedReplicas === true || applied.message.includes(STAYS_LOCKED)

/** The pods that were working, and cannot open a new connection. */
export function findLockedOutPods(
  observed: ObservedState,
  last: Delivery,
  consumers: readonly Consumer[],
): readonly Consumer[] {
  const { login, secret, accounts, now } = observed
  // After a restore, the records do not show which password the pods have.
  const isRestored = [...accounts.values()].some(({ hasNewerPassword }) => hasNewerPassword)
  const isUnclear = isRestored || findUnrecorded(login, last).some((each) => !isInvalidated(observed, each))
  if (isUnclear && !hasKnownLockout(observed)) return []

  const passwordKeys = findPasswordKeys(observed, last)
  const writtenAt = secret && readDelivery(secret)?.id === last.id ? findWriteTime(secret) : undefined
  const deliveredAt = writtenAt ?? Date.parse(last.at) - (hasKnownLockout(observed) ? 0 : CLOCK_SKEW_MS)
  const wasAlreadyFailing = createFailureTest(observed)

  function isLockedOut(pod: Consumer): boolean {
    const reloadsFile = login.spec.restart === false && takesAny(pod.uses.files, passwordKeys)
    const isRestarted = pod.annotations[restartAnnotation(login)] === last.id
    // A container that is not running reads the Secret when it starts.
    const readAt = Math.max(pod.createdAt, pod.readSecretAt ?? now)
    if (reloadsFile || isRestarted || readAt >= deliveredAt) return isInvalidated(observed, last)
    // A pod from before the first delivery has a password that mintonce knows nothing about.
    return last.revision > 1 && !last.retiring.some((old) => mayStillUse(observed, old, pod, readAt))
  }

  return consumers
    .filter((pod) => isPod(pod) && pod.hasStarted && !pod.isTerminating)
    .filter((pod) => takesAny(allKeys(pod.uses), passwordKeys))
    .filter((pod) => isLockedOut(pod) && !wasAlreadyFailing(pod))
}

/** Whether this password still works, and is old enough for a pod that read the Secret at that time. */
function mayStillUse(observed: ObservedState, password: PasswordRef, pod: Consumer, readAt: number): boolean {
  const { login, accounts } = observed
  if (isInvalidated(observed, password)) return false
  if (pod.annotations[restartAnnotation(login)] === password.id) return true
  const account = accounts.get(fullName(password))
  const mintedAt = holds(account, password) ? Date.parse(account.history[0]?.at ?? '') || 0 : 0
  return mintedAt <= readAt + (hasKnownLockout(observed) ? 0 : MINT_SKEW_MS)
}

/** Returns a test for whether a pod was unready before any password changed during its lifetime. */
function createFailureTest({ login, accounts }: ObservedState): (pod: Consumer) => boolean {
  const changes = [...accounts.values()].flatMap(({ history }) => history.map(({ at }) => Date.parse(at)))
  // A restore removes changes from the histories, but the Login's status still shows what was working.
  const down = listDownWorkloads(login.status?.restarts)
  return (pod) => {
    if (isReadyPod(pod)) return false
    if (pod.hasNeverBeenReady) return true
    if (down.includes(pod.controller ?? '')) return false
    const firstChange = Math.min(...changes.filter((at) => at > pod.createdAt))
    return (pod.unreadySince ?? 0) < firstChange
  }
}

/** The pod serves now, or has only stopped because it is locked out. */
export const wasServing = (pod: Consumer, lockedOut: ReadonlySet<Consumer>, now: number): boolean =>
  isServing(pod, now) || (lockedOut.has(pod) && !findFailure(pod, now))
