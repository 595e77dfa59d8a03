/** Finds the keys with the password, and whether a pod still uses them. A pod may take only others, such as the CA. */
import { fullName } from '../../../src/k8s/crds/login.ts'
import { findKeysWith } from '../obstacles/setup.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Delivery } from '../secret/secret.ts'
import type { Consumer } from './consumers.ts'
import type { SecretRead } from './reads.ts'
import { takesAny } from './uses.ts'

/** Returns the keys of the Login's Secret whose values contain the password, plus `ALL_KEYS`. */
export function findPasswordKeys({ login, accounts }: ObservedState, last: Delivery): ReadonlySet<string> {
  // Without a current Secret, the last delivery comes from the status, which has no address.
  const address = last.address ?? accounts.get(fullName(last))?.address
  return findKeysWith('password', { spec: login.spec, accounts: [{ address }] })
}

/**
 * Whether no container of the pod can use the password again. A sidecar can keep the pod of a Job running long after that
 * point. False until a container other than an init container has finished, because the pod's work may still be ahead.
 */
export function isDoneWithPassword(pod: Consumer, passwordKeys: ReadonlySet<string>): boolean {
  const { hasFinishedContainer = false, reads = [] } = pod
  // `mayBePassedOn`: a finished container may have left the password in a volume that it shares with an unfinished one.
  const inUse = reads.filter(({ hasFinished, mayBePassedOn }) => !hasFinished || mayBePassedOn)
  return hasFinishedContainer && !inUse.some(({ keys }) => takesAny(keys, passwordKeys))
}

/**
 * The reads that leave a pod with a password that it cannot reload: variables and `subPath` files. If only finished
 * containers have read the password, those that may have left it in a shared volume.
 */
export function findFixedReads(
  { reads = [] }: Consumer,
  passwordKeys: ReadonlySet<string>,
): readonly SecretRead[] {
  const ofPassword = reads.filter(({ keys }) => takesAny(keys, passwordKeys))
  const unfinished = ofPassword.filter(({ hasFinished }) => !hasFinished)
  return unfinished.length > 0
    ? unfinished.filter(({ isUpdated }) => !isUpdated)
    : ofPassword.filter(({ mayBePassedOn }) => mayBePassedOn)
}
