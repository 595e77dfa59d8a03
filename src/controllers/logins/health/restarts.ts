/**
 * Maintains `status.restarts`. Once the old pods of a workload are gone, nothing else shows whether it was serving
 * before its restart.
 */
import type { WorkloadRestart } from '../../../k8s/crds/login.ts'
import { type Consumer, kubectlName } from '../consumers/consumers.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Delivery } from '../secret/secret.ts'
import { findLockedOutPods, reportsLockout, wasServing } from './lockouts.ts'
import { groupPods, isServing, type PodGroup, STABLE_MS } from './pods.ts'

/** Keeps the status small enough to be cached. */
export const MAX_RESTARTS = 30

/** The list to store before `workloads` are restarted. A workload that an earlier restart took down stays on it. */
export function addRestarts(
  observed: ObservedState,
  last: Delivery,
  workloads: readonly Consumer[],
): readonly WorkloadRestart[] {
  const { login, consumers = [], now } = observed
  // A first delivery is never reported.
  if (last.revision < 2) return []
  const groups = groupPods(consumers)
  const lockedOut = new Set(findLockedOutPods(observed, last, consumers))
  // By now, the pods of a long lockout may be crash-looping.
  const wasLockedOut = reportsLockout(login)
  const restarts = new Map(login.status?.restarts?.map((restart) => [restart.workload, restart]))
  for (const workload of workloads.flatMap((each) => each.templateOf ?? kubectlName(each))) {
    const group = groups.get(workload)
    if (!isWanted(group) || restarts.get(workload)?.wasServing) continue
    const served = group.pods.some((pod) => wasLockedOut || wasServing(pod, lockedOut, now))
    restarts.set(workload, { workload, wasServing: served, hasReadyPod: hasReadyPod(group, now) })
  }
  return [...restarts.values()]
    .sort((a, b) => Number(b.wasServing) - Number(a.wasServing))
    .slice(0, MAX_RESTARTS)
}

/** Removes the workloads that have recovered, or are no longer meant to run. */
export function updateRestarts(
  { login, now }: ObservedState,
  last: Delivery,
  groups: ReadonlyMap<string, PodGroup>,
): readonly WorkloadRestart[] {
  const isStable = (pod: Consumer) => isServing(pod, now) && now - (pod.readySince ?? 0) >= STABLE_MS
  return (login.status?.restarts ?? []).slice(0, MAX_RESTARTS).flatMap((restart) => {
    const group = groups.get(restart.workload)
    if (!isWanted(group)) return []
    const hasRecovered = !last.isRolling && group.pods.some(isStable)
    return hasRecovered ? [] : { ...restart, hasReadyPod: hasReadyPod(group, now) }
  })
}

const isWanted = (group: PodGroup | undefined): group is PodGroup =>
  group?.workload !== undefined && !group.workload.isScaledToZero

/** The readiness of a pod that does not use the Secret is unknown. */
const hasReadyPod = ({ workload, pods }: PodGroup, now: number): boolean =>
  pods.some((pod) => isServing(pod, now)) ||
  workload?.podsWithoutSecret?.some(({ isTerminating }) => !isTerminating) === true
