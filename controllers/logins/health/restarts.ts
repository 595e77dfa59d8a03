/**
 * Maintains `status.restarts`: up to `MAX_RESTARTS` workloads that have yet to serve with the new password. Once their old
 * pods are gone, nothing else tells their failure apart from that of a later release.
 */
import type { Login, WorkloadRestart } from '../../../src/k8s/crds/login.ts'
import { type Consumer, isReadyPod, kubectlName } from '../consumers/consumers.ts'
import type { ObservedState } from '../plan/step.ts'
import { type Delivery, isUnfinished } from '../secret/secret.ts'
import { createPasswordFinder, findDeliveryTime, findEndOfOldPassword } from './pod-password.ts'
import { findFailureTime, groupPods, isServing, type PodGroup, STABLE_MS, wantsPods } from './pods.ts'

/** The most entries in `status.restarts`. The limit keeps the status small enough to be cached. */
export const MAX_RESTARTS = 30
/** An application that still depends on the old password fails within this time after its revocation. */
const AFTER_RETIREMENT_MS = 300_000

/** For this long after a password change, a recreated Login assumes that it had already reported a workload that is down. */
const AFTER_RECREATION_MS = 86_400_000

/**
 * Whether the Login is new or has lost its status, including `status.restarts`. A Login that is a Helm hook is recreated at
 * each upgrade.
 */
const isRecreated = ({ status }: Login): boolean => status?.active === undefined

/**
 * Whether `status.restarts` has yet to list the workloads for this delivery. The controller adds a password to
 * `status.delivering` before the delivery, and removes it with the next status update. If the status was lost, any
 * unfinished rotation counts.
 */
export function isNewDelivery(login: Login, last: Delivery): boolean {
  const isAnnounced = login.status?.delivering?.some(({ id }) => id === last.id) === true
  return isAnnounced || (isRecreated(login) && isUnfinished(last))
}

/**
 * The `status.restarts` to store before `workloads` are restarted. A restart can also follow a restore, without a delivery.
 */
export function addRestarts(
  observed: ObservedState,
  last: Delivery,
  workloads: readonly Consumer[],
): readonly WorkloadRestart[] {
  // Restarting a Deployment that holds the template of Argo Rollouts (`templateOf`) replaces the pods of those Rollouts.
  const restarted = new Set(workloads.flatMap((each) => each.templateOf ?? kubectlName(each)))
  const groups = groupPods(observed.consumers ?? [])
  return listRestarts(observed, last, groups, ({ name }) => restarted.has(name))
}

/**
 * Returns the next `status.restarts`. From the second delivery on, adds the workloads after each delivery, and any that fail
 * at the retirement or are down when the Login is recreated. Removes those that have served with the new password.
 */
export function updateRestarts(
  observed: ObservedState,
  last: Delivery,
  groups: ReadonlyMap<string, PodGroup>,
): readonly WorkloadRestart[] {
  const { login, now } = observed
  const retiredAt = findEndOfOldPassword(observed, last)
  const mayHaveLostOutage = isRecreated(login) && now < retiredAt + AFTER_RECREATION_MS
  const isAdded = (group: PodGroup) =>
    isNewDelivery(login, last) ||
    hasFailedInPlace(group, last, retiredAt, now) ||
    (mayHaveLostOutage && !isUp(group, now))
  return listRestarts(observed, last, groups, isAdded)
}

/** Returns the workloads that are already listed or match `isAdded`, except those that have served or need no pods. */
function listRestarts(
  observed: ObservedState,
  last: Delivery,
  groups: ReadonlyMap<string, PodGroup>,
  isAdded: (group: PodGroup) => boolean,
): readonly WorkloadRestart[] {
  const { login, now } = observed
  const listed = new Map(login.status?.restarts?.map((restart) => [restart.workload, restart]))
  // Kubernetes records whole seconds, so a pod from the second of the delivery may have either password.
  const currentFrom = findDeliveryTime(observed, last) + 1000
  const findPassword = createPasswordFinder(observed, last, currentFrom)
  const isStable = (since = 0) => now - Math.max(since, Date.parse(last.at)) >= STABLE_MS
  function hasServed(pod: Consumer): boolean {
    const hasStayedReady = isReadyPod(pod) && isStable(pod.readySince)
    const hasCompletedBatch = (pod.lastBatch?.startedAt ?? 0) >= currentFrom && isStable()
    return isServing(pod, now) && (hasStayedReady || hasCompletedBatch) && findPassword(pod).isCurrent
  }

  function toRestart(group: PodGroup): WorkloadRestart | [] {
    // The first delivery (revision 1) adds no workload. `wasServing` is always true in a new entry, whatever the workload's
    // state. Version 0.8.0 also wrote false, which keeps a workload from being reported as down.
    const entry = last.revision > 1 && isAdded(group) ? { wasServing: true } : listed.get(group.name)
    if (!entry || !wantsPods(group) || group.pods.some(hasServed)) return []
    return { workload: group.name, wasServing: entry.wasServing, hasReadyPod: isUp(group, now) }
  }

  const names = new Set([...listed.keys(), ...groups.keys()])
  const restarts = [...names].flatMap((name) => groups.get(name) ?? []).flatMap(toRestart)
  if (restarts.length <= MAX_RESTARTS) return restarts
  // Keep the workloads that have no ready pod first.
  return restarts.toSorted((a, b) => Number(a.hasReadyPod) - Number(b.hasReadyPod)).slice(0, MAX_RESTARTS)
}

/** Whether the pods that were running at the retirement, or that the rotation created, have all failed soon after it. */
function hasFailedInPlace(group: PodGroup, last: Delivery, retiredAt: number, now: number): boolean {
  // With one account or after a leak, the old password ends before the restart creates any pod. Pods from the first
  // `STABLE_MS` after the delivery therefore count too: none can have served with the new password by then.
  const createdBy = Math.max(retiredAt, Date.parse(last.at) + STABLE_MS)
  const unchanged = group.pods.filter(
    ({ createdAt, isTerminating }) => createdAt <= createdBy && !isTerminating,
  )
  function hasFailedSince(pod: Consumer): boolean {
    const failedAt = findFailureTime(pod, now) ?? 0
    return !pod.hasNeverBeenReady && failedAt >= retiredAt && failedAt <= retiredAt + AFTER_RETIREMENT_MS
  }
  return unchanged.length > 0 && unchanged.every(hasFailedSince) && !isUp(group, now)
}

/**
 * Whether the workload has a serving pod. A pod that does not use the Secret counts unless it is terminating, because its
 * readiness is unknown.
 */
const isUp = ({ workload, pods }: PodGroup, now: number): boolean =>
  pods.some((pod) => isServing(pod, now)) ||
  workload?.podsWithoutSecret?.some(({ isTerminating }) => !isTerminating) === true
