/** Explains why a workload is not getting a pod that works. */
import { type Consumer, isTask, kubectlName } from '../consumers/consumers.ts'
import { UNSCHEDULABLE } from '../consumers/pod-status.ts'
import { describeRestartBlocker } from '../consumers/remedies.ts'
import { deadlineSecondsOf, findFailure, isServing, isStarting, type PodGroup } from './pods.ts'

export interface Stall {
  /** Why the workload is stalled, as a sentence without the final period. */
  readonly cause: string
  /** The replacement that does not become ready, or the pod that is stuck terminating. */
  readonly pod?: Consumer
  /** Nothing has tried to replace the old pods, and nothing shows that a replacement would fail. */
  readonly needsOnlyDeletion?: boolean
}

/**
 * Returns why the workload is stalled, or undefined while it is making progress. It assumes that the workload needs a new
 * pod. `oldPods` are the pods to be replaced.
 */
export function findStall(group: PodGroup, oldPods: readonly Consumer[], now: number): Stall | undefined {
  const { workload, pods } = group
  // No rollout replaces a task (a pod that runs to completion) or a bare pod. Deletion is enough only for a task.
  if (oldPods.some((pod) => isTask(pod) || !pod.controller))
    return { cause: 'A rotation does not replace such a pod', needsOnlyDeletion: oldPods.every(isTask) }

  const old = new Set(oldPods)
  const replacements = pods.filter((pod) => !pod.isTerminating && !old.has(pod))
  const isNotYetAvailable = (pod: Consumer) =>
    isServing(pod, now) && now < (pod.readySince ?? 0) + (workload?.minReadySeconds ?? 0) * 1000
  // A replacement may be waiting for the room that a terminating pod takes up until the end of its grace period.
  const awaitsOldPod =
    pods.some(({ stopsBy = 0 }) => now < stopsBy) &&
    replacements.every(({ podFailure }) => !podFailure || podFailure.reason === UNSCHEDULABLE)
  const isProgressing =
    awaitsOldPod || replacements.some((pod) => isStarting(pod, workload, now) || isNotYetAvailable(pod))
  if (isProgressing) return undefined

  const pod = replacements.find((each) => !isServing(each, now))
  return pod ? { cause: explainUnreadyPod(pod, workload, now), pod } : explainMissingPod(group)
}

function explainUnreadyPod(pod: Consumer, workload: Consumer | undefined, now: number): string {
  const name = kubectlName(pod)
  const failure = findFailure(pod, now)
  if (failure) return `${name} cannot start (${[failure.reason, failure.message].filter(Boolean).join(': ')})`
  if (pod.hasLostReadiness) return `${name} is no longer ready`
  return `${name} has not become ready within ${deadlineSecondsOf(workload)} s`
}

function explainMissingPod({ workload, pods }: PodGroup): Stall {
  const rejection = workload?.replicaFailure
  if (rejection) return { cause: `Kubernetes cannot create a new pod (${rejection})` }
  const stuck = pods.find(({ isTerminating }) => isTerminating)
  if (stuck) return { cause: `${kubectlName(stuck)} is stuck terminating`, pod: stuck }
  const blocker = workload && describeRestartBlocker(workload)
  // Not every kind reports a rejected pod in its status. A missing pod suggests that a deleted one would not come back.
  const needsOnlyDeletion = pods.length >= (workload?.desiredPods ?? 0)
  return { cause: blocker ? `No new pod exists, because ${blocker}` : 'No new pod exists', needsOnlyDeletion }
}
