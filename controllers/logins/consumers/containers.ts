/** Pairs each container of a pod with its status, and works out whether the kubelet will start it again. */
import { at, type Json, textAt } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import type { ContainerSpec, PodSpec } from '../../../src/k8s/pods/spec.ts'

const CONTAINER_STATUS = {
  name: String,
  ready: Boolean,
  restartCount: Number,
  state: Object,
  lastState: Object,
}
const STATE = {
  waiting: { reason: String },
  running: { startedAt: String },
  terminated: { startedAt: String, finishedAt: String, exitCode: Number },
}

/** A run that has ended. A time that the kubelet has not recorded is 0. */
export interface Exit {
  readonly exitCode: number | undefined
  readonly startedAt: number
  readonly finishedAt: number
}

/** A container of a pod, with the parts of its spec and its status that the controller needs. */
export interface Container {
  readonly name: string
  readonly isInit: boolean
  readonly manifest: Json
  readonly isReady: boolean
  readonly restartCount: number
  /** Set while it is waiting to start, or to start again. */
  readonly waitingReason: string | undefined
  /** Set while it is running. */
  readonly runningSince: number | undefined
  readonly isTerminated: boolean
  /** The latest run that has ended. */
  readonly lastExit: Exit | undefined
  /** The kubelet restarts it whatever its exit code. That includes a native sidecar, which is an init container. */
  readonly alwaysRestarts: boolean
  /** It has terminated, and the kubelet will not start it again. */
  readonly hasFinished: boolean
}

export const toTime = (text: string | undefined): number | undefined => Date.parse(text ?? '') || undefined

export const restartPolicyOf = (pod: Json): string => textAt(pod, 'spec', 'restartPolicy') || 'Always'

/** Returns the pod's containers, with the init containers first. A container that has no status yet is left out. */
export function listContainers(pod: Json, spec: PodSpec): readonly Container[] {
  const specs = new Map(spec.containers.map((each) => [each.name, each]))
  const podPolicy = restartPolicyOf(pod)
  const list = (field: string, isInit: boolean, defaultPolicy: string) =>
    read([Object], at(pod, 'status', field)).map((status) =>
      toContainer(status, specs, isInit, defaultPolicy),
    )
  return [
    ...list('initContainerStatuses', true, podPolicy === 'Never' ? 'Never' : 'OnFailure'),
    ...list('containerStatuses', false, podPolicy),
  ]
}

function toContainer(
  status: Json,
  specs: ReadonlyMap<string, ContainerSpec>,
  isInit: boolean,
  defaultPolicy: string,
): Container {
  const { name, ready = false, restartCount = 0, state, lastState } = read(CONTAINER_STATUS, status)
  const { waiting, running } = read(STATE, state)
  const manifest = specs.get(name)?.manifest ?? {}
  const policy = textAt(manifest, 'restartPolicy') || defaultPolicy
  const isTerminated = 'terminated' in state
  const lastExit = toExit(isTerminated ? state : lastState)
  // A restart rule overrides the policy for some exit codes, so such a container may run again.
  const hasRules = read([Object], manifest.restartPolicyRules).length > 0
  const isFinal = policy === 'Never' || (policy === 'OnFailure' && lastExit?.exitCode === 0)
  return {
    name,
    isInit,
    manifest,
    isReady: ready,
    restartCount,
    waitingReason: 'waiting' in state ? waiting.reason : undefined,
    runningSince: 'running' in state ? (toTime(running.startedAt) ?? 0) : undefined,
    isTerminated,
    lastExit,
    alwaysRestarts: policy === 'Always',
    hasFinished: isTerminated && isFinal && !hasRules,
  }
}

function toExit(state: Json): Exit | undefined {
  if (!('terminated' in state)) return undefined
  const { exitCode, startedAt, finishedAt } = read(STATE, state).terminated
  return { exitCode, startedAt: toTime(startedAt) ?? 0, finishedAt: toTime(finishedAt) ?? 0 }
}

export const hasProbe = (
  { manifest }: { readonly manifest: Json },
  probe: 'readinessProbe' | 'livenessProbe' | 'startupProbe',
): boolean => Object.keys(read(Object, manifest[probe])).length > 0
