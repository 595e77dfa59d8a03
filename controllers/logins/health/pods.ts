/** Determines whether a pod is serving, starting or failing, and groups the pods by workload. */
import { type Consumer, isBatch, isPod, isReadyPod, kubectlName } from '../consumers/consumers.ts'
import { CRASH_LOOP, findExpectedCrash, type PodFailure } from '../consumers/pod-status.ts'

/**
 * How long a pod must keep working to count as stable. A container without a readiness probe is ready as soon as it starts,
 * even if it is about to crash.
 */
export const STABLE_MS = 30_000
/**
 * The grace period before a problem is reported. A healthy rollout also has short gaps, for example between the last old
 * pod and the first new one.
 */
export const GRACE_MS = 30_000
/** The default progress deadline of a Deployment. */
const DEFAULT_DEADLINE_SECONDS = 600

/**
 * Returns why the pod is failing, if it is. A crash-looping container counts as failing even while it runs, until it has
 * clearly outlasted its previous run.
 */
export function findFailure({ podFailure, lastCrash }: Consumer, now: number): PodFailure | undefined {
  const mayCrashAgain = lastCrash !== undefined && now < findExpectedCrash(lastCrash) + STABLE_MS
  return podFailure ?? (mayCrashAgain ? { reason: CRASH_LOOP } : undefined)
}

/** When the pod became unready, or else when it last crashed. A pod without a readiness probe is ready between crashes. */
export const findFailureTime = (pod: Consumer, now: number): number | undefined =>
  pod.unreadySince ?? (findFailure(pod, now) && pod.lastCrash?.run?.finishedAt)

/**
 * Removes the crashed run from `lastCrash` if it began before the delivery. Such a run does not predict another crash,
 * because exiting is how some applications get a new password.
 */
export function withoutEarlierRun(consumer: Consumer, deliveredAt: number): Consumer {
  const { lastCrash } = consumer
  const isEarlier = lastCrash?.run !== undefined && lastCrash.run.startedAt < deliveredAt
  return isEarlier ? { ...consumer, lastCrash: { restartedAt: lastCrash.restartedAt } } : consumer
}

/**
 * Whether the pod is ready, or runs a batch worker: a container that exits with 0 after each batch of work and is
 * restarted. Such a pod is unready between two batches although nothing is wrong.
 */
const isWorking = (pod: Consumer): boolean => isReadyPod(pod) || pod.lastBatch !== undefined

export const isServing = (pod: Consumer, now: number): boolean =>
  isWorking(pod) && !pod.isTerminating && !findFailure(pod, now)

export const hasFailed = (pod: Consumer, now: number): boolean =>
  pod.hasLostReadiness === true || findFailure(pod, now) !== undefined

export const deadlineSecondsOf = (workload: Consumer | undefined): number =>
  workload?.progressDeadlineSeconds ?? DEFAULT_DEADLINE_SECONDS

/** Whether the pod is not ready yet, but shows no failure and is still within its workload's progress deadline. */
export function isStarting(pod: Consumer, workload: Consumer | undefined, now: number): boolean {
  // A pod that has been ready starts again when one of its containers restarts.
  const since = pod.hasNeverBeenReady ? pod.createdAt : (pod.unreadySince ?? pod.createdAt)
  const isLate = workload?.hasFailedRollout || now > since + deadlineSecondsOf(workload) * 1000
  return !isWorking(pod) && !pod.isTerminating && !hasFailed(pod, now) && !isLate
}

/** A workload and its pods. A bare pod forms its own group. */
export interface PodGroup {
  /** As kubectl names it. */
  readonly name: string
  /** Undefined for a bare pod, and for a kind that the Login controller does not list. */
  readonly workload: Consumer | undefined
  readonly pods: readonly Consumer[]
}

/** Whether the group should have running pods. False without a listed workload, for a CronJob, and when scaled to zero. */
export const wantsPods = ({ workload }: PodGroup): boolean =>
  workload !== undefined && !isBatch(workload) && workload.desiredPods !== 0

/** Groups the pods by workload, keyed by `PodGroup.name`. Includes the workloads that have no pods. */
export function groupPods(consumers: readonly Consumer[]): ReadonlyMap<string, PodGroup> {
  const pods = Map.groupBy(consumers.filter(isPod), (pod) => pod.controller ?? kubectlName(pod))
  const workloads = new Map(consumers.filter((each) => !isPod(each)).map((each) => [kubectlName(each), each]))
  const names = [...new Set([...workloads.keys(), ...pods.keys()])].sort()
  return new Map(
    names.map((name) => [name, { name, workload: workloads.get(name), pods: pods.get(name) ?? [] }]),
  )
}
