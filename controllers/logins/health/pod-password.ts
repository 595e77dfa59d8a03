/** Works out which password a pod has from the times at which its containers read the Secret. */
import { listedAccounts } from '../accounts.ts'
import { type Consumer, restartAnnotation } from '../consumers/consumers.ts'
import { findWriteTime } from '../consumers/old-pods.ts'
import { findPasswordKeys, isDoneWithPassword } from '../consumers/password-keys.ts'
import { findOldestRun } from '../consumers/reads.ts'
import { takesAny } from '../consumers/uses.ts'
import type { ObservedState } from '../plan/step.ts'
import { type Delivery, readDelivery } from '../secret/secret.ts'

/** What is known about the password that a pod has. It is unrelated to the held password in the controller's memory. */
export interface PodPassword {
  /** False if the pod takes only other keys, such as `host`, or if no container can use the password again. */
  readonly takesPassword: boolean
  /** The pod has the password of the last delivery, or needs no restart to get it. That password may be invalid too. */
  readonly isCurrent: boolean
  /** When the pod read the password. If its containers read it at different times, the earliest that still matters. */
  readonly readAt: number
  /** Every container that takes the password has finished. */
  readonly hasFinished: boolean
  /** The running containers that read the password before the last delivery, and do not read it again. */
  readonly staleContainers: readonly string[]
}

/**
 * When the password was written to the Secret, by the API server's clock. If the Secret does not show that, returns the
 * recorded time minus `skewMs`, which is how far the local clock may be ahead.
 */
export function findDeliveryTime({ secret }: ObservedState, last: Delivery, skewMs = 0): number {
  const writtenAt = secret && readDelivery(secret)?.id === last.id ? findWriteTime(secret) : undefined
  return writtenAt ?? Date.parse(last.at) - skewMs
}

/**
 * Returns a function that determines which password a pod has. A container that started at `currentFrom` or later counts as
 * having the password of the last delivery, and so does a pod whose restart annotation names that password.
 */
export function createPasswordFinder(observed: ObservedState, last: Delivery, currentFrom: number) {
  const { login, now } = observed
  const passwordKeys = findPasswordKeys(observed, last)

  return (pod: Consumer): PodPassword => {
    const { reads = [], createdAt, annotations } = pod
    const passwordReads = reads.filter(({ keys }) => takesAny(keys, passwordKeys))
    const takesPassword = passwordReads.length > 0 && !isDoneWithPassword(pod, passwordKeys)
    const unfinished = passwordReads.filter(({ hasFinished }) => !hasFinished)
    // `fixed` are the reads that only a container restart repeats. With `spec.restart: false`, the application is expected
    // to reload a file that the kubelet updates (`isUpdated`), but a variable beside it keeps the old password.
    const fixed = unfinished.filter(({ isUpdated }) => !(isUpdated && login.spec.restart === false))
    const reloadsFile = unfinished.length > 0 && fixed.length === 0
    const relevant = [fixed, passwordReads].find(({ length }) => length > 0) ?? reads
    // A container that is not running reads the Secret when it starts.
    const { startedAt = now, hasFinished = false } = findOldestRun(relevant)
    const readAt = Math.max(createdAt, startedAt)
    const needsNoRestart = login.spec.restart === false && (reloadsFile || !takesPassword)
    const isRestarted = annotations[restartAnnotation(login)] === last.id
    const isCurrent = needsNoRestart || isRestarted || readAt >= currentFrom
    const staleContainers = fixed
      .filter((each) => (each.startedAt ?? now) < currentFrom)
      .flatMap(({ container }) => container || [])
    return { takesPassword, isCurrent, readAt, hasFinished, staleContainers }
  }
}

/**
 * When the old password stopped working: the latest revocation among the revoked accounts in the spec, or the delivery if
 * that is later. While the old password is still retiring, this is therefore the time of the delivery.
 */
export function findEndOfOldPassword({ login, accounts }: ObservedState, last: Delivery): number {
  const revokes = listedAccounts(login, accounts)
    .filter(({ origin }) => origin === 'Revoked')
    .map(({ history }) => Date.parse(history[0]?.at ?? '') || 0)
  return Math.max(Date.parse(last.at), ...revokes)
}
