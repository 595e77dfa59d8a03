/** Explains why a workload is not getting a pod that works. */
import { type Consumer, isBatch, kubectlName } from '../consumers/consumers.ts'
import { type PodFailure, UNSCHEDULABLE } from '../consumers/pod-status.ts'
import { describeRestartBlocker } from '../consumers/remedies.ts'
import { deadlineSecondsOf, findFailure, isServing, isStarting, type PodGroup } from './pods.ts'

export interface Stall {
  /** A sentence. */
  readonly cause: string
  /** The replacement that does not become ready, if one exists. */
  readonly pod?: Consumer
  /** Deleting the old pods is enough: it makes room, or their controller can recreate them as they are. */
  readonly yieldsToDeletion: boolean
}

/** An old pod may be filling the node. A cordon or a taint would outlast that pod. */
const lacksRoom = ({ reason, message = '' }: PodFailure): boolean =>
  reason === UNSCHEDULABLE && /Insufficient |Too many pods|free ports|anti-affinity/.test(message)

/** Undefined while the workload is making progress. `oldPods` are those that need to be replaced. */
export function findStall(group: PodGroup, oldPods: readonly Consumer[], now: number): Stall | undefined {
  const { workload, pods } = group
  if (oldPods.some((pod) => isBatch(pod) || !pod.controller))
    return { cause: 'A rotation does not replace such a pod', yieldsToDeletion: oldPods.every(isBatch) }

  const old = new Set(oldPods)
  const replacements = pods.filter((pod) => !pod.isTerminating && !old.has(pod))
  const isNotYetAvailable = (pod: Consumer) =>
    isServing(pod, now) && now < (pod.readySince ?? 0) + (workload?.minReadySeconds ?? 0) * 1000
  // A replacement may be waiting for a terminating pod, unless it has failed for a reason of its own.
  const awaitsOldPod =
    pods.some(({ stopsBy = 0 }) => now < stopsBy) &&
    replacements.every((pod) => !pod.podFailure || lacksRoom(pod.podFailure))
  const isProgressing =
    awaitsOldPod || replacements.some((pod) => isStarting(pod, workload, now) || isNotYetAvailable(pod))
  if (isProgressing) return undefined

  const pod = replacements.find((each) => !isServing(each, now))
  if (!pod) return explainMissingPod(group)
  const failure = findFailure(pod, now)
  const cause = failure
    ? `${kubectlName(pod)} cannot start (${[failure.reason, failure.message].filter(Boolean).join(': ')})`
    : `${kubectlName(pod)} has not become ready within ${deadlineSecondsOf(workload)} s`
  const yieldsToDeletion =
    failure?.reason === UNSCHEDULABLE ? lacksRoom(failure) : avoidsFailure(group, oldPods, pod, failure)
  return { cause, pod, yieldsToDeletion }
}

function explainMissingPod({ workload, pods }: PodGroup): Stall {
  const rejection = workload?.replicaFailure
  if (rejection)
    return {
      cause: `Kubernetes cannot create a new pod (${rejection})`,
      yieldsToDeletion: isFullQuota(rejection),
    }
  const stuck = pods.find(({ isTerminating }) => isTerminating)
  if (stuck)
    return { cause: `${kubectlName(stuck)} is stuck terminating`, pod: stuck, yieldsToDeletion: false }
  const blocker = workload && describeRestartBlocker(workload)
  if (blocker) return { cause: `No new pod exists, because ${blocker}`, yieldsToDeletion: true }
  // Not every kind reports a rejected pod in its status. A missing pod suggests that a deleted one would not come back.
  const lacksPods = pods.length < (workload?.desiredPods ?? 0)
  return { cause: 'No new pod exists', yieldsToDeletion: !lacksPods }
}

/** A quota that is exactly used up has room again after a deletion. One that has been lowered may not. */
function isFullQuota(rejection: string): boolean {
  const [, used = '', limited = ''] = /exceeded quota: .*used: (\S+), limited: (\S+)/.exec(rejection) ?? []
  const limits = limited.split(',')
  const isOverLimit = (amount: string, index: number) => {
    const [usage, limit] = [amount, limits[index]].map((text) => Number(text?.split('=')[1]))
    return Number(usage) > Number(limit)
  }
  return used !== '' && !used.split(',').some(isOverLimit)
}

/** A Deployment recreates an old pod from its old template, which helps if only the new template has the bad image. */
function avoidsFailure(
  { workload }: PodGroup,
  oldPods: readonly Consumer[],
  pod: Consumer,
  failure: PodFailure | undefined,
): boolean {
  const suspects = failure?.image ? [failure.image] : (pod.images ?? [])
  const lacksSuspect = ({ images = [] }: Consumer) => suspects.some((image) => !images.includes(image))
  return workload?.kind === 'deployment' && oldPods.length > 0 && oldPods.every(lacksSuspect)
}
