/** Reads the status of a pod. The pod is plain JSON, so any field may be missing. */
import { type Json, textAt } from '../../../core/json.ts'
import { read, type Shaped } from '../../../core/shape.ts'
import { cutBytes } from '../../../core/text.ts'
import { findController } from '../../../k8s/pods/owners.ts'
import { listSecretReferences } from '../../../k8s/pods/secret-references.ts'
import type { PodSpec } from '../../../k8s/pods/spec.ts'

/** Why a pod does not run. */
export interface PodFailure {
  /** As `kubectl describe pod` shows it, such as `Unschedulable` or `ImagePullBackOff`. */
  readonly reason: string
  /** The scheduler's explanation. */
  readonly message?: string
  /** The image of the container that fails. */
  readonly image?: string | undefined
}

export const UNSCHEDULABLE = 'Unschedulable'
export const CRASH_LOOP = 'CrashLoopBackOff'

const MAX_CAUSE_BYTES = 300
const MAX_IMAGE_BYTES = 300
const MAX_REASON_BYTES = 64
/** A container that has crashed only once may have been waiting for another service. */
const RESTARTS_OF_CRASH_LOOP = 2
/** The kubelet sets `startTime` and the first Ready condition at almost the same time. */
const FIRST_STATUS_MS = 1000
/** A container waits for one of these reasons while the kubelet is making progress. */
const STARTING_REASONS = ['', 'ContainerCreating', 'PodInitializing']

const CONTAINER_STATUS = { name: String, restartCount: Number, state: Object }
const CONDITION = {
  type: String,
  status: String,
  reason: String,
  message: String,
  lastTransitionTime: String,
}
const POD_STATUS = {
  startTime: String,
  conditions: [CONDITION],
  initContainerStatuses: [CONTAINER_STATUS],
  containerStatuses: [CONTAINER_STATUS],
}
const STATE = {
  waiting: { reason: String },
  running: { startedAt: String },
  terminated: { startedAt: String, exitCode: Number },
}

type ContainerStatus = Shaped<typeof CONTAINER_STATUS>

function containerStatusesOf(pod: Json): readonly ContainerStatus[] {
  const { initContainerStatuses, containerStatuses } = read(POD_STATUS, pod.status)
  return [...initContainerStatuses, ...containerStatuses]
}

/** Leaves room for the remedy in a status message. */
export function shortenCause(message: string): string {
  const start = cutBytes(message, MAX_CAUSE_BYTES)
  return start === message ? message : `${start}…`
}

const toTime = (text: string | undefined): number | undefined => Date.parse(text ?? '') || undefined

export function describePod(pod: Json, spec: PodSpec) {
  const { startTime, conditions } = read(POD_STATUS, pod.status)
  const containers = containerStatusesOf(pod)
  const ready = conditions.find(({ type }) => type === 'Ready')
  const changedAt = toTime(ready?.lastTransitionTime) ?? 0
  const isUnready = ready?.status === 'False'
  const startedAt = toTime(startTime || textAt(pod, 'metadata', 'creationTimestamp')) ?? 0
  const deletionTimestamp = textAt(pod, 'metadata', 'deletionTimestamp')
  return {
    controller: findController(pod),
    revision: textAt(pod, 'metadata', 'labels', 'controller-revision-hash'),
    images: spec.containers.map(({ image }) => cutBytes(image, MAX_IMAGE_BYTES)),
    isScheduled: Boolean(textAt(pod, 'spec', 'nodeName')),
    hasStarted: containers.some(({ state, restartCount }) => Boolean(restartCount) || !('waiting' in state)),
    isTerminating: Boolean(deletionTimestamp),
    stopsBy: toTime(deletionTimestamp),
    unreadySince: isUnready ? changedAt : undefined,
    readySince: ready?.status === 'True' ? changedAt : undefined,
    hasNeverBeenReady: isUnready && changedAt <= startedAt + FIRST_STATUS_MS,
    lastCrashAt: findLastCrash(containers),
    podFailure: findSchedulingFailure(conditions) ?? findContainerFailure(containers, spec),
  }
}

function findSchedulingFailure(conditions: readonly Shaped<typeof CONDITION>[]): PodFailure | undefined {
  const found = conditions.find(({ type, reason }) => type === 'PodScheduled' && reason === UNSCHEDULABLE)
  return found && { reason: UNSCHEDULABLE, message: shortenCause(found.message) }
}

/** The kubelet's message is left out, because it can quote the value of a variable. */
function findContainerFailure(statuses: readonly ContainerStatus[], spec: PodSpec): PodFailure | undefined {
  for (const { name, state, restartCount = 0 } of statuses) {
    const { waiting, terminated } = read(STATE, state)
    const hasCrashedAgain = Boolean(terminated.exitCode) && restartCount >= RESTARTS_OF_CRASH_LOOP
    const reason = hasCrashedAgain ? CRASH_LOOP : cutBytes(waiting.reason, MAX_REASON_BYTES)
    if (STARTING_REASONS.includes(reason)) continue
    return { reason, image: spec.containers.find((container) => container.name === name)?.image }
  }
  return undefined
}

/** When a container that has crashed repeatedly was last started. */
function findLastCrash(statuses: readonly ContainerStatus[]): number | undefined {
  const times = statuses
    .filter(({ restartCount = 0 }) => restartCount >= RESTARTS_OF_CRASH_LOOP)
    .flatMap(({ state }) => toTime(read(STATE, state).running.startedAt) ?? [])
  return times.length > 0 ? Math.max(...times) : undefined
}

/**
 * By Secret: when the containers that use it were started, or the earliest of them. The kubelet reads the Secret again
 * whenever it restarts a container. A Secret is missing if none of those containers reports a start.
 */
export function findReadTimes(pod: Json, spec: PodSpec): ReadonlyMap<string, number> {
  const startTimes = new Map<string, number>()
  for (const { name, state } of containerStatusesOf(pod)) {
    const { running, terminated } = read(STATE, state)
    const hasRead = 'running' in state || terminated.exitCode === 0
    if (hasRead) startTimes.set(name, toTime(running.startedAt || terminated.startedAt) ?? 0)
  }
  const earliest = new Map<string, number>()
  const note = (map: Map<string, number>, key: string, time: number | undefined) => {
    if (time !== undefined) map.set(key, Math.min(time, map.get(key) ?? time))
  }
  const byVolume = new Map<string, number>()
  for (const { name, volumeMounts } of spec.containers)
    for (const mount of volumeMounts) note(byVolume, mount.name, startTimes.get(name))
  for (const reference of listSecretReferences(spec)) {
    const isVolume = reference.via === 'volume'
    const time = isVolume ? byVolume.get(reference.volume.name) : startTimes.get(reference.container.name)
    note(earliest, reference.secret.name, time)
  }
  return earliest
}
