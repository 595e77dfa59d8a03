/** Converts the pods and workloads that use a Login's Secret to `Consumer`s, which keep only the fields that are needed. */
import { at, type Json, textAt } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import type { Login } from '../../../src/k8s/crds/login.ts'
import { findKubectlKind, findTemplate, toKubectlKind } from '../../../src/k8s/pods/kinds.ts'
import { type PodSpec, podSpecOf } from '../../../src/k8s/pods/spec.ts'
import { findController, findOwner, formatReference } from '../../k8s/pod-owners.ts'
import { hasProbe, listContainers } from './containers.ts'
import { type DowntimeCause, findDowntimeCause } from './downtime.ts'
import { type Batch, type Crash, describePod, type PodFailure, shortenCause } from './pod-status.ts'
import { findReads, type SecretRead } from './reads.ts'
import { findLiterals, findUses, type SecretUsage } from './uses.ts'

/**
 * Why a restart does not replace the pods of a workload. `undone`: this process has restarted it, but a rollback or another
 * controller has reverted that change. `foreign`: the Login controller does not restart this kind. `oneReplica`: an Argo
 * Rollout whose only pod a restart would evict. `workloadRef`: a Deployment that holds the pod template of a Rollout.
 */
export type RestartBlocker =
  'paused' | 'OnDelete' | 'partition' | 'Knative' | 'undone' | 'foreign' | 'oneReplica' | 'workloadRef'

interface ArgoRollout {
  readonly resourceVersion: string
  readonly restartAt: number | undefined
  /** Argo has neither finished nor canceled the restart for `restartAt`. */
  readonly isRestarting: boolean
  /** The object that holds the Rollout's pod template, as kubectl names it. */
  readonly workloadRef: string | undefined
  /** Argo scales the object in `workloadRef` to zero. */
  readonly scalesDownWorkload: boolean
}

export type WorkloadPod = Pick<Consumer, 'name' | 'createdAt' | 'isTerminating'>

/** A pod or a workload, as a consumer of one particular Secret. Times are in milliseconds since the epoch. */
export interface Consumer {
  /** As kubectl names it, such as `pod`, `deployment` or `cronjob`. */
  readonly kind: string
  readonly name: string
  /** By the API server's clock. */
  readonly createdAt: number
  /** The restart annotations on a pod, or on the pod template of a workload. */
  readonly annotations: Readonly<Record<string, string>>
  readonly uses: SecretUsage
  /** The variables that may hold a fixed username. A pod has none here if its workload is listed too. */
  readonly literals?: ReturnType<typeof findLiterals> | undefined
  /** The object or its pod template has an annotation for Stakater's Reloader. */
  readonly hasReloader?: boolean
  /** Identifies the current template of a StatefulSet, or the one from which its pod was created. */
  readonly revision?: string | undefined

  // Only for a workload:
  /** The object that controls the workload, as kubectl names it. The controller of that object may undo a restart. */
  readonly owner?: string | undefined
  readonly isScaledToZero?: boolean
  readonly desiredPods?: number | undefined
  /** The workload still has pods from an earlier template, or its status does not reflect the latest change yet. */
  readonly isRollingOut?: boolean
  /** The workload has a pod from its current template. Always false for a DaemonSet or a CronJob. */
  readonly hasNewPods?: boolean
  /** A Deployment or an Argo Rollout whose new pods have not become ready within its progress deadline. */
  readonly hasFailedRollout?: boolean
  /** Why the API server rejects the new pods of a Deployment or an Argo Rollout. */
  readonly replicaFailure?: string | undefined
  readonly progressDeadlineSeconds?: number | undefined
  readonly minReadySeconds?: number | undefined
  /** Set if a restart stops the workload's last pod before a replacement is ready. */
  readonly downtimeCause?: DowntimeCause | undefined
  readonly restartBlocker?: RestartBlocker | undefined
  /** Why the API server has rejected the restart or its dry run. `reconcile/workloads.ts` adds this, and `undone`. */
  readonly restartRejection?: string | undefined
  readonly hasReadinessProbe?: boolean
  /** An Argo Rollout or an `OrderedReady` StatefulSet with a readiness probe. Its restart stalls while pods are unready. */
  readonly waitsForReadyPods?: boolean
  /** When a CronJob last ran with success. */
  readonly succeededAt?: number | undefined
  readonly argo?: ArgoRollout
  /** The Argo Rollouts with one replica that take their pod template from this Deployment. */
  readonly templateOf?: readonly string[]
  /** The workload's pods that do not reference the Secret, and are therefore not consumers themselves. */
  readonly podsWithoutSecret?: readonly WorkloadPod[]

  // Only for a pod:
  /** The workload that controls the pod, as kubectl names it. */
  readonly controller?: string | undefined
  readonly isScheduled?: boolean
  /** One of its containers has run. */
  readonly hasStarted?: boolean
  /** Its restart policy is Never or OnFailure. */
  readonly runsToCompletion?: true | undefined
  /** One of its containers, other than an init container, has terminated and will not start again. */
  readonly hasFinishedContainer?: true | undefined
  /** Which keys its containers have read from the Secret, and when. */
  readonly reads?: readonly SecretRead[] | undefined
  readonly isTerminating?: boolean
  /** The end of its termination grace period. */
  readonly stopsBy?: number | undefined
  /** Set while its condition Ready is false. */
  readonly unreadySince?: number | undefined
  readonly readySince?: number | undefined
  readonly hasNeverBeenReady?: boolean
  /** The pod was ready, and has become unready although its containers have kept running. */
  readonly hasLostReadiness?: true | undefined
  /** Set if the pod has a batch worker (see `Batch`), and all its other containers are ready or have finished. */
  readonly lastBatch?: Batch | undefined
  readonly lastCrash?: Crash | undefined
  readonly podFailure?: PodFailure | undefined
}

export const kubectlName = ({ kind, name }: Pick<Consumer, 'kind' | 'name'>): string => `${kind}/${name}`

export const isPod = ({ kind }: Consumer): boolean => kind === 'pod'

export const isArgoRollout = ({ kind }: Consumer): boolean => kind === 'rollout'

export const isReadyPod = ({ hasStarted, unreadySince }: Consumer): boolean =>
  hasStarted === true && unreadySince === undefined

/**
 * Whether the consumer is a Job, a CronJob or a pod of one. Each run starts with the current password and ends by itself.
 */
export const isBatch = ({ kind, controller }: Consumer): boolean =>
  [kind, controller].some((name) => findKubectlKind(name)?.isBatch)

/** Whether the pod is a task, which terminates on its own: the pod of a Job, or one that a tool such as Airflow creates. */
export const isTask = (pod: Consumer): boolean => isBatch(pod) || pod.runsToCompletion === true

/** Whether a pod's workload is of a kind that is always listed too: a Deployment, a StatefulSet or a DaemonSet. */
export function isListedController(controller: string | undefined): boolean {
  const { restart, isOptional } = findKubectlKind(controller)?.logins ?? {}
  return restart !== undefined && !isOptional
}

/**
 * The blockers with which no restart is attempted, because it would be undone at once, cause downtime, or start a canary.
 * `findTemplatesToUpdate` makes one exception. With `paused`, `OnDelete` or `partition`, a restart is merely ineffective.
 */
const NEVER_RESTARTED: readonly (RestartBlocker | undefined)[] = ['Knative', 'oneReplica', 'workloadRef']

export const isRestartable = ({ kind, restartBlocker }: Consumer): boolean =>
  findKubectlKind(kind)?.logins?.restart !== undefined && !NEVER_RESTARTED.includes(restartBlocker)

const RESTART_PREFIX = 'login.credentials.cozystack.io/'
/** Restart annotations with a longer value are ignored. A password's id is much shorter. */
const MAX_ID_LENGTH = 64

/**
 * The key of the restart annotation, which the controller sets to the password's id on a pod template to restart the
 * workload. Each Login has its own key, because a workload may use several Logins.
 */
export const restartAnnotation = ({ metadata }: Login): string => `${RESTART_PREFIX}${metadata.name}`

const METADATA = {
  name: String,
  generation: Number,
  resourceVersion: String,
  creationTimestamp: String,
}
const WORKLOAD_SPEC = {
  replicas: Number,
  paused: Boolean,
  minReadySeconds: Number,
  progressDeadlineSeconds: Number,
  podManagementPolicy: String,
  updateStrategy: { type: String, rollingUpdate: { partition: Number } },
}
const WORKLOAD_STATUS = {
  replicas: Number,
  updatedReplicas: Number,
  updateRevision: String,
  desiredNumberScheduled: Number,
  currentNumberScheduled: Number,
  updatedNumberScheduled: Number,
  observedGeneration: Number,
  lastSuccessfulTime: String,
  conditions: [{ type: String, status: String, reason: String, message: String }],
}
const ROLLOUT = {
  spec: { restartAt: String, workloadRef: { kind: String, name: String, scaleDown: String } },
  status: { restartedAt: String },
}
/** A Deployment with this progress deadline has none. */
const MAX_INT32 = 2 ** 31 - 1

/** A pseudo Secret name under which `toConsumers` returns every Argo Rollout, because `linkRollouts` needs all of them. */
export const ALL_ROLLOUTS = ''

/**
 * The object as a consumer of each Secret that it references, by Secret name. `kind`, such as Deployment, is a
 * parameter because list items have none. The object is plain JSON, from a manifest or from the API server.
 */
export function toConsumers(kind: string, object: Json): ReadonlyMap<string, Consumer> {
  const template = findTemplate(kind, object)
  const pod = podSpecOf(kind, object)
  const uses = findUses(pod)
  if (kind === 'Rollout') uses.set(ALL_ROLLOUTS, { variables: [], files: [], fixedFiles: [] })
  if (uses.size === 0) return new Map()

  const { name, creationTimestamp } = read(METADATA, object.metadata)
  const kubectlKind = toKubectlKind(kind)
  const hasListedWorkload = kind === 'Pod' && isListedController(findController(object))
  const containers = kind === 'Pod' ? listContainers(object, pod) : []
  const common = {
    kind: kubectlKind,
    name,
    createdAt: Date.parse(creationTimestamp) || 0,
    annotations: Object.fromEntries(annotationsOf(template).filter(isRestartAnnotation)),
    literals: hasListedWorkload ? undefined : findLiterals(pod),
    hasReloader: [object, template].flatMap(annotationsOf).some(isReloaderAnnotation),
    ...(kind === 'Pod' ? describePod(object, containers) : describeWorkload(kubectlKind, object, pod)),
    ...(kind === 'Rollout' && { argo: describeRollout(object) }),
  }
  const reads = kind === 'Pod' ? findReads(pod, containers) : undefined
  return new Map(
    [...uses].map(([secret, taken]) => [secret, { ...common, uses: taken, reads: reads?.get(secret) }]),
  )
}

type Annotation = readonly [string, string]

const annotationsOf = (object: unknown): readonly Annotation[] =>
  Object.entries(read(Object, at(object, 'metadata', 'annotations'))).map(([key, value]) => [
    key,
    read(String, value),
  ])

const isRestartAnnotation = ([key, value]: Annotation): boolean =>
  key.startsWith(RESTART_PREFIX) && value.length <= MAX_ID_LENGTH

const isReloaderAnnotation = ([key, value]: Annotation): boolean =>
  /^(secret\.)?reloader\.stakater\.com\/(auto|reload|search)$/.test(key) && value !== 'false'

function describeWorkload(kind: string, object: Json, { containers }: PodSpec) {
  const { replicas, podManagementPolicy, minReadySeconds, progressDeadlineSeconds } = read(
    WORKLOAD_SPEC,
    object.spec,
  )
  const hasReadinessProbe = containers.some((each) => !each.isInit && hasProbe(each, 'readinessProbe'))
  const status = read(WORKLOAD_STATUS, object.status)
  const failure = status.conditions.find((each) => each.type === 'ReplicaFailure' && each.status === 'True')
  const owner = findOwner(object)
  return {
    owner: owner && formatReference(owner.kind, owner.name),
    isRollingOut: isRollingOut(kind, object),
    hasNewPods: Boolean(status.updatedReplicas) && !isStatusBehind(object),
    revision: isStatusBehind(object) ? undefined : status.updateRevision || undefined,
    hasFailedRollout: status.conditions.some(({ reason }) => reason === 'ProgressDeadlineExceeded'),
    replicaFailure: failure && shortenCause(failure.message),
    progressDeadlineSeconds: progressDeadlineSeconds === MAX_INT32 ? undefined : progressDeadlineSeconds,
    minReadySeconds,
    downtimeCause: findDowntimeCause(kind, object, countReplicas(kind, object)),
    isScaledToZero: replicas === 0,
    desiredPods: replicas ?? status.desiredNumberScheduled,
    restartBlocker: findRestartBlocker(kind, object),
    hasReadinessProbe,
    waitsForReadyPods: kind === 'statefulset' && podManagementPolicy !== 'Parallel' && hasReadinessProbe,
    succeededAt: Date.parse(status.lastSuccessfulTime) || undefined,
  }
}

function describeRollout(object: Json): ArgoRollout {
  const { spec, status } = read(ROLLOUT, object)
  const { kind, name, scaleDown } = spec.workloadRef
  const restartAt = Date.parse(spec.restartAt) || undefined
  return {
    resourceVersion: read(METADATA, object.metadata).resourceVersion,
    restartAt,
    isRestarting: restartAt !== undefined && restartAt !== Date.parse(status.restartedAt),
    workloadRef: name ? formatReference(kind, name) : undefined,
    scalesDownWorkload: scaleDown === 'onsuccess' || scaleDown === 'progressively',
  }
}

/** Whether the workload's controller has yet to see the latest change. The status then describes the earlier template. */
function isStatusBehind(object: Json): boolean {
  const { generation = 0 } = read(METADATA, object.metadata)
  const { observedGeneration } = read(WORKLOAD_STATUS, object.status)
  // An Argo Rollout reports its generation as a string.
  return generation > Number(observedGeneration ?? textAt(object, 'status', 'observedGeneration'))
}

function isRollingOut(kind: string, object: Json): boolean {
  if (isStatusBehind(object)) return true
  const status = read(WORKLOAD_STATUS, object.status)
  if (kind === 'daemonset') return (status.currentNumberScheduled ?? 0) > (status.updatedNumberScheduled ?? 0)
  return (status.replicas ?? 0) > (status.updatedReplicas ?? 0)
}

function findRestartBlocker(kind: string, object: Json): RestartBlocker | undefined {
  if (findKubectlKind(kind)?.isBatch) return undefined
  if (kind === 'ksvc' || findOwner(object)?.kind === 'Revision') return 'Knative'
  if (kind === 'rollout') return countReplicas(kind, object) === 1 ? 'oneReplica' : undefined
  if (!findKubectlKind(kind)?.logins?.restart) return 'foreign'
  const { paused, updateStrategy } = read(WORKLOAD_SPEC, object.spec)
  if (paused) return 'paused'
  if (updateStrategy.type === 'OnDelete') return 'OnDelete'
  return updateStrategy.rollingUpdate.partition ? 'partition' : undefined
}

/** The number of replicas, if known. A live object defaults to one, but a manifest usually omits it for an autoscaler. */
function countReplicas(kind: string, object: Json): number | undefined {
  const { replicas } = read(WORKLOAD_SPEC, object.spec)
  const isLive = read(METADATA, object.metadata).resourceVersion !== ''
  return replicas ?? (isLive && kind !== 'daemonset' ? 1 : undefined)
}
