/**
 * Recognizes a password that a rotation has retired and a restore has brought back, and on which no pod depends.
 * A restore writes one Secret at a time, and may leave some out.
 */
import type { Secret } from '../../../src/k8s/objects.ts'
import { findManagers } from '../../../src/k8s/secret-writers.ts'
import { holds, type LoginAccount } from '../accounts.ts'
import { type Consumer, isPod } from '../consumers/consumers.ts'
import { findPasswordKeys } from '../consumers/password-keys.ts'
import { takesAny } from '../consumers/uses.ts'
import { findUnrecorded } from '../secret/last-delivery.ts'
import { type Delivery, type PasswordRef, readDelivery } from '../secret/secret.ts'
import type { ObservedState } from './step.ts'

/**
 * The tolerance for comparing a container's start time with the time of the restore. Kubernetes rounds both down to
 * seconds, and they come from different clocks.
 */
const MARGIN_MS = 2000

/** Whether the Secret records an earlier delivery than `last`, which shows that it was restored from a backup. */
export const hasOlderSecret = ({ secret }: ObservedState, last: Delivery): boolean =>
  (readDelivery(secret)?.revision ?? last.revision) < last.revision

/** Whether the last change to the account's password is older than this delivery. */
export const predatesDelivery = ({ history }: LoginAccount, { at }: Delivery): boolean =>
  (history[0]?.at ?? at) < at

/**
 * Returns the retiring passwords of the delivery, or none if this process has already seen them revoked. A restore can
 * bring such a password back and make it retiring again, but its pods are gone by then.
 */
export const listStillRetiring = ({ retiredById }: ObservedState, last: Delivery): readonly PasswordRef[] =>
  retiredById === last.id ? [] : last.retiring

export const hasUnusedRestoredPassword = (
  observed: ObservedState,
  last: Delivery,
  account: LoginAccount,
): boolean => isRestoredAndUnread(observed, last, account) || isRestoredInAccountOnly(observed, last, account)

/** Whether a restore has brought the account's password back into the Login's Secret too, and no pod has read it. */
export const isRestoredAndUnread = (
  observed: ObservedState,
  last: Delivery,
  account: LoginAccount,
): boolean =>
  isUnaccountedFor(observed, last, account) &&
  account.id === readDelivery(observed.secret)?.id &&
  !mayHaveReadRestoredPassword(observed, last)

/** Whether the account's password is older than the last delivery, and is back only in the account Secret. */
function isRestoredInAccountOnly(observed: ObservedState, last: Delivery, account: LoginAccount): boolean {
  const inSecret = readDelivery(observed.secret)
  return (
    isUnaccountedFor(observed, last, account) &&
    predatesDelivery(account, last) &&
    inSecret !== undefined &&
    account.id !== inSecret.id
  )
}

/** Whether the account has a minted password that is neither active, nor retiring, nor in `status.delivering`. */
function isUnaccountedFor(observed: ObservedState, last: Delivery, account: LoginAccount): boolean {
  const mayBeInUse = [last, ...listStillRetiring(observed, last), ...findUnrecorded(observed.login, last)]
  // Do not count an account whose database user still has a newer password than its restored Secret: pods may use that
  // one.
  if (account.origin !== 'Minted' || account.hasNewerPassword) return false
  return !mayBeInUse.some((password) => holds(account, password))
}

/** Whether a pod may have read the password since the Secret was restored. True if that cannot be determined. */
function mayHaveReadRestoredPassword(observed: ObservedState, last: Delivery): boolean {
  const { login, secret, consumers } = observed
  const restoredAt = secret && findRestoreTime(secret)
  // Without restarts, the application reads the Secret in a way that its pods may not show.
  if (restoredAt === undefined || !consumers || login.spec.restart === false) return true
  const passwordKeys = findPasswordKeys(observed, last)
  return consumers
    .filter((consumer) => isPod(consumer) && consumer.hasStarted)
    .some((pod) => mayHaveReadSince(pod, passwordKeys, restoredAt - MARGIN_MS))
}

/**
 * Estimates when the Secret was restored, by the API server's clock: its creation or the last write of its password,
 * whichever is later. A backup tool that recreates the Secret may also restore its earlier managed fields.
 */
function findRestoreTime(secret: Secret): number | undefined {
  const writes = findManagers(secret, 'data', 'password').map(({ time }) => time)
  const times = [secret.metadata.creationTimestamp, ...writes].flatMap((time) =>
    time ? Date.parse(time) : [],
  )
  return times.length > 0 ? Math.max(...times) : undefined
}

/**
 * Whether the pod may have read one of the keys since `time`. A file that the kubelet updates always counts, and so does
 * a waiting container, which may start at any moment.
 */
function mayHaveReadSince({ reads = [] }: Consumer, wanted: ReadonlySet<string>, time: number): boolean {
  return reads.some(
    ({ keys, isUpdated, startedAt = time }) => takesAny(keys, wanted) && (isUpdated || startedAt >= time),
  )
}
