/**
 * Decides when watches are sufficient to evaluate a rollout without new lists. A watch can lag. That is harmless while
 * it shows an old pod, because the rotation then waits, but revoking requires proof that no old pod was missed.
 */
import { sleep } from '../../../src/core/time-limit.ts'
import { secretOf } from '../../../src/k8s/crds/login.ts'
import type { LoginCluster } from '../cluster.ts'
import { type Consumer, isPod, kubectlName, restartAnnotation } from '../consumers/consumers.ts'
import type { WatchedConsumers } from '../consumers/list-cache.ts'
import { findOldConsumers } from '../consumers/old-pods.ts'
import { hasRestartAt } from '../consumers/restart-at.ts'
import { hasReached } from '../consumers/watches.ts'
import type { ObservedState } from '../plan/step.ts'
import { lastDelivery } from '../secret/last-delivery.ts'
import type { Memory } from './services.ts'

/** How long to wait for a watch to show the restarts that this process has made. */
const CATCH_UP = { tries: 20, pauseMs: 50 }

/** Returns the consumers from the watches during a rollout. Undefined if the caller must list them instead. */
export async function findRolloutConsumers(
  cluster: LoginCluster,
  observed: ObservedState,
  memory: Memory,
): Promise<readonly Consumer[] | undefined> {
  const { login, secret, now } = observed
  const last = lastDelivery(login, secret)
  if (!secret || !last?.isRolling) return undefined
  const watched = await awaitOwnRestarts(cluster, observed, memory)
  if (!watched) return undefined

  // A watch that has reached a resourceVersion from after the delivery has seen every old pod. The version is read before
  // the restarts, so that the termination of an old pod advances the watch beyond it.
  if (memory.podsAfterDelivery?.id !== last.id)
    memory.podsAfterDelivery = {
      id: last.id,
      version: await cluster.readPodsVersion(login.metadata.namespace),
    }

  const { consumers, podsVersion } = watched
  const showsOldPod = findOldConsumers(consumers, { login, secret, last, now }).some(isPod)
  const showsEveryOldPod =
    hasReached(podsVersion, memory.podsAfterDelivery.version) && !consumers.some(mayHaveReadSecret)
  return showsOldPod || showsEveryOldPod ? consumers : undefined
}

/**
 * Whether the pod is scheduled but not reported as started. The kubelet may already have given it the old password, which
 * only a later status would show.
 */
const mayHaveReadSecret = ({ isScheduled, hasStarted }: Consumer): boolean =>
  isScheduled === true && !hasStarted

/** Whether this process has restarted the workload, but the workload does not show that restart. */
export function lacksRestart(
  consumer: Consumer,
  { login, now }: ObservedState,
  { restarted }: Memory,
): boolean {
  if (!restarted?.names.has(kubectlName(consumer))) return false
  const restartAt = restarted.times?.get(kubectlName(consumer))
  if (restartAt !== undefined) return !hasRestartAt(consumer, restartAt, now)
  return consumer.annotations[restartAnnotation(login)] !== restarted.id
}

/**
 * Returns the watched consumers once they show the restarts that this process has made, or undefined if they do not in
 * time. A restart that the watch has not shown yet would look like one that another controller has undone.
 */
async function awaitOwnRestarts(
  cluster: LoginCluster,
  observed: ObservedState,
  memory: Memory,
): Promise<WatchedConsumers | undefined> {
  for (let tries = 0; tries < CATCH_UP.tries; tries += 1) {
    const watched = await cluster.findWatchedConsumers(secretOf(observed.login))
    if (!watched?.consumers.some((consumer) => lacksRestart(consumer, observed, memory))) return watched
    await sleep(CATCH_UP.pauseMs)
  }
  return undefined
}
