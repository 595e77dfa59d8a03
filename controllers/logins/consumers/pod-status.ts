/** Reads the status of a pod. The pod is plain JSON, so any field may be missing. */
import { type Json, textAt } from '../../../src/core/json.ts'
import { read, type Shaped } from '../../../src/core/shape.ts'
import { cutBytes } from '../../../src/core/text.ts'
import { findController } from '../../k8s/pod-owners.ts'
import { type Container, type Exit, hasProbe, restartPolicyOf, toTime } from './containers.ts'

/** Why a pod does not run. */
export interface PodFailure {
  /** As `kubectl describe pod` shows it, such as `Unschedulable` or `ImagePullBackOff`. */
  readonly reason: string
  /** The scheduler's explanation. */
  readonly message?: string
}

/** A container that has crashed repeatedly, and is running again. */
export interface Crash {
  readonly restartedAt: number
  /** The run that crashed, if it was short enough to suggest that this one will end in the same way. */
  readonly run?: Pick<Exit, 'startedAt' | 'finishedAt'> | undefined
}

/** The last run of a batch worker: a container that exits with 0 after each batch of work, and that the kubelet restarts. */
export interface Batch {
  readonly startedAt: number
  /** The worker has a liveness or startup probe. A process that is stopped after a failed probe can exit with 0 too. */
  readonly mayHaveBeenKilled: boolean
}

export const UNSCHEDULABLE = 'Unschedulable'
export const CRASH_LOOP = 'CrashLoopBackOff'

const MAX_CAUSE_BYTES = 300
const MAX_REASON_BYTES = 64
/** The restarts that make a crash loop. A container that has crashed only once may have been waiting for another service. */
const RESTARTS_OF_CRASH_LOOP = 2
/** The kubelet forgets the earlier crashes of a container that has run for this long. */
const BACK_OFF_RESET_MS = 600_000
/**
 * The longest crashed run that is used to predict the next crash. Longer runs cannot fail twice soon after a rotation, and
 * a container that has recovered would be suspect for too long.
 */
const MAX_SHORT_RUN_MS = 120_000
/**
 * A Ready condition that changed within this time after `startTime` is the pod's first. The kubelet sets both almost at
 * once.
 */
const FIRST_STATUS_MS = 1000
/** A container waits for one of these reasons while the kubelet is making progress. */
const STARTING_REASONS = ['', 'ContainerCreating', 'PodInitializing']

const CONDITION = {
  type: String,
  status: String,
  reason: String,
  message: String,
  lastTransitionTime: String,
}
const POD_STATUS = { startTime: String, conditions: [CONDITION] }

/** Truncates a message from Kubernetes, to leave room for the remedy in a status message. */
export function shortenCause(message: string): string {
  const start = cutBytes(message, MAX_CAUSE_BYTES)
  return start === message ? message : `${start}…`
}

/** Returns the fields of `Consumer` that describe a pod, except `reads`. */
export function describePod(pod: Json, containers: readonly Container[]) {
  const { startTime, conditions } = read(POD_STATUS, pod.status)
  const ready = conditions.find(({ type }) => type === 'Ready')
  const changedAt = toTime(ready?.lastTransitionTime) ?? 0
  const isUnready = ready?.status === 'False'
  const startedAt = toTime(startTime || textAt(pod, 'metadata', 'creationTimestamp')) ?? 0
  const deletionTimestamp = textAt(pod, 'metadata', 'deletionTimestamp')
  const hasNeverBeenReady = isUnready && changedAt <= startedAt + FIRST_STATUS_MS
  const regular = containers.filter(({ isInit }) => !isInit)
  const hasKeptRunning = regular.every(({ runningSince }) => (runningSince || changedAt) < changedAt)
  const workers = containers.filter((container) => isBatchWorker(container, hasNeverBeenReady))
  const isWorker = new Set(workers)
  const others = containers.filter((container) => !isWorker.has(container))
  return {
    controller: findController(pod),
    revision: textAt(pod, 'metadata', 'labels', 'controller-revision-hash'),
    isScheduled: Boolean(textAt(pod, 'spec', 'nodeName')),
    hasStarted: containers.some(
      ({ waitingReason, restartCount }) => restartCount > 0 || waitingReason === undefined,
    ),
    runsToCompletion: restartPolicyOf(pod) !== 'Always' || undefined,
    hasFinishedContainer: regular.some(({ hasFinished }) => hasFinished) || undefined,
    isTerminating: Boolean(deletionTimestamp),
    stopsBy: toTime(deletionTimestamp),
    unreadySince: isUnready ? changedAt : undefined,
    readySince: ready?.status === 'True' ? changedAt : undefined,
    hasNeverBeenReady,
    hasLostReadiness: (isUnready && !hasNeverBeenReady && hasKeptRunning) || undefined,
    lastBatch: others.every(({ isReady, hasFinished }) => isReady || hasFinished)
      ? findLastBatch(workers)
      : undefined,
    lastCrash: findLastCrash(others),
    podFailure: findSchedulingFailure(conditions) ?? findContainerFailure(others),
  }
}

function findSchedulingFailure(conditions: readonly Shaped<typeof CONDITION>[]): PodFailure | undefined {
  const found = conditions.find(({ type, reason }) => type === 'PodScheduled' && reason === UNSCHEDULABLE)
  return found && { reason: UNSCHEDULABLE, message: shortenCause(found.message) }
}

/** Returns why the first failing container does not run. Omits the kubelet's message, which can quote a variable's value. */
function findContainerFailure(containers: readonly Container[]): PodFailure | undefined {
  for (const container of containers) {
    const { isTerminated, lastExit, waitingReason = '' } = container
    const hasCrashedAgain = isTerminated && Boolean(lastExit?.exitCode) && isCrashLoop(container)
    const reason = hasCrashedAgain ? CRASH_LOOP : cutBytes(waitingReason, MAX_REASON_BYTES)
    if (!STARTING_REASONS.includes(reason)) return { reason }
  }
  return undefined
}

const durationOf = (run: Crash['run']): number => (run?.startedAt ? run.finishedAt - run.startedAt : 0)

const isCrashLoop = ({ restartCount, lastExit }: Container): boolean =>
  restartCount >= RESTARTS_OF_CRASH_LOOP && durationOf(lastExit) < BACK_OFF_RESET_MS

/** When the next crash is expected: once the restarted container has run for as long as it did before its last crash. */
export const findExpectedCrash = ({ restartedAt, run }: Crash): number => restartedAt + durationOf(run)

/** Of the running containers in a crash loop, returns the crash of the one whose next crash is expected last. */
function findLastCrash(containers: readonly Container[]): Crash | undefined {
  const crashes = containers.filter(isCrashLoop).flatMap(({ runningSince, lastExit }): Crash | [] => {
    if (!runningSince) return []
    const isShort = lastExit !== undefined && durationOf(lastExit) <= MAX_SHORT_RUN_MS
    const run = isShort ? { startedAt: lastExit.startedAt, finishedAt: lastExit.finishedAt } : undefined
    return { restartedAt: runningSince, run }
  })
  return crashes.toSorted((a, b) => findExpectedCrash(b) - findExpectedCrash(a))[0]
}

const mayBeKilled = (container: Container): boolean =>
  hasProbe(container, 'livenessProbe') || hasProbe(container, 'startupProbe')

/**
 * Whether the container exits with 0 after each batch and is simply restarted. The kubelet reports the pause in between as
 * CrashLoopBackOff. A broken server can exit with 0 too, for example when a failed probe stops it, so a container does not
 * count if its probes suggest that it does not work.
 */
function isBatchWorker(container: Container, hasNeverBeenReady: boolean): boolean {
  const { alwaysRestarts, lastExit, waitingReason = '', runningSince, isReady } = container
  if (!alwaysRestarts || lastExit?.exitCode !== 0) return false
  if (waitingReason !== CRASH_LOOP && !STARTING_REASONS.includes(waitingReason)) return false
  if (!hasProbe(container, 'readinessProbe'))
    return !(hasNeverBeenReady && hasProbe(container, 'startupProbe'))
  return !hasNeverBeenReady && !mayBeKilled(container) && (isReady || runningSince === undefined)
}

function findLastBatch(workers: readonly Container[]): Batch | undefined {
  if (workers.length === 0) return undefined
  const startedAt = Math.min(...workers.map(({ lastExit }) => lastExit?.startedAt ?? 0))
  return { startedAt, mayHaveBeenKilled: workers.some(mayBeKilled) }
}
