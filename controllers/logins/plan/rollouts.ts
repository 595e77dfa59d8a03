/** The planner's waits for rollouts that the Login controller did not start. */

import { secretName } from '../../../src/k8s/crds/login.ts'
import { findKubectlKind } from '../../../src/k8s/pods/kinds.ts'
import { isRejectedByEngine, type LoginAccount } from '../accounts.ts'
import { type Consumer, isReadyPod, kubectlName } from '../consumers/consumers.ts'
import { findOldUntil, KEEP_OLD_PODS, listOldPods } from '../consumers/old-pods.ts'
import { type IntactDelivery, type LoginStep, type ObservedState, stopWith } from './step.ts'

/**
 * Delays minting the only account while a workload's new pods are not ready, because minting locks out its running pods.
 * Does not wait if the engine rejects the current password, because the rotation may be what fixes those pods.
 */
export function awaitReadyRollouts(
  { login, consumers = [] }: ObservedState,
  active: LoginAccount,
): LoginStep | undefined {
  if (isRejectedByEngine(active)) return undefined
  const podsOf = Map.groupBy(
    consumers.filter(({ isTerminating }) => !isTerminating),
    ({ controller }) => controller,
  )
  const workload = consumers
    .filter(({ kind }) => findKubectlKind(kind)?.logins?.waitsForRollout)
    // With `restart: false`, only the workloads that Stakater's Reloader restarts are affected.
    .filter(({ hasReloader }) => login.spec.restart !== false || hasReloader)
    .find((each) => dependsOnOldPods(each, podsOf.get(kubectlName(each)) ?? []))
  if (!workload) return undefined
  const name = kubectlName(workload)
  const message = `the rotation has not started, because the new pods of ${name} are not ready, and rotating the only account would lock out its working pods: wait for the rollout, fix it or roll it back. If the password no longer works, set spec.rotation.skipChecks: true`
  return stopWith('WaitingForRollout', message, { waitingFor: name })
}

/**
 * Whether the workload is rolling out and has a ready old pod, while its new pods are missing or unready. `isRollingOut`
 * alone is not enough, because a paused canary is rolling out indefinitely.
 */
function dependsOnOldPods(workload: Consumer, pods: readonly Consumer[]): boolean {
  const { isRollingOut, hasNewPods, restartBlocker, revision } = workload
  if (!isRollingOut) return false
  // Only a StatefulSet has a `revision` that tells old pods from new ones. Otherwise, every pod counts as both. A
  // Deployment removes unready old pods first, so an unready pod is probably new.
  const oldPods = revision ? pods.filter((pod) => pod.revision !== revision) : pods
  const newPods = revision ? pods.filter((pod) => pod.revision === revision) : pods
  // Missing new pods count only if they will come, and not if the workload is paused or its rollout is otherwise blocked.
  const awaitsNewPods = hasNewPods ? !newPods.every(isReadyPod) : restartBlocker === undefined
  return awaitsNewPods && oldPods.some(isReadyPod)
}

/**
 * Delays the revocation while a workload that is switching to this Secret has earlier pods, as after a Login is renamed.
 * They read the old password from another Secret, even if they were created from the earlier template after the delivery.
 */
export function awaitSecretSwitch(
  { login, consumers }: ObservedState,
  { last, secret }: IntactDelivery,
): LoginStep | undefined {
  if (!consumers) return { do: 'find-consumers' }
  const oldUntil = findOldUntil(secret, last)
  for (const workload of consumers) {
    // Ignore a running pod that was created after the delivery, unless a rollout is in progress. It lacks the Secret only
    // because a webhook removes it, so waiting for it would never end.
    const pods = (workload.podsWithoutSecret ?? [])
      .filter(
        ({ createdAt, isTerminating }) => createdAt <= oldUntil || isTerminating || workload.isRollingOut,
      )
      .toSorted((a, b) => a.name.localeCompare(b.name))
    const [first] = pods
    if (!first) continue
    const message = `${listOldPods(pods)}. They do not read Secret ${secretName(login)}, so the rollout of ${kubectlName(workload)} must replace them. ${KEEP_OLD_PODS}`
    return stopWith('WaitingForPods', message, { waitingFor: `pod/${first.name}` })
  }
  return undefined
}
