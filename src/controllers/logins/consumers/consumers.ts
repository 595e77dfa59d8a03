/** Consumers are the pods and workloads that use a Login's Secret. Only the fields that the controller needs are kept. */
import { at, type Json, textAt } from '../../../core/json.ts'
import { read } from '../../../core/shape.ts'
import type { Login } from '../../../k8s/crds/login.ts'
import { findLiterals, findUses, type SecretUsage } from './uses.ts'

/** The kinds that the Login controller restarts with an annotation in the pod template. */
const WORKLOADS = ['deployment', 'statefulset', 'daemonset'] as const

/**
 * Why a restart does not replace the pods of a workload. `undone`: another controller has removed the restart
 * annotation. `foreign`: the Login controller does not restart this kind. `oneReplica`: an Argo Rollout whose only pod a
 * restart would evict. `workloadRef`: a Deployment that holds the pod template of a Rollout.
 */
export type RestartBlocker =
  'paused' | 'OnDelete' | 'partition' | 'Knative' | 'undone' | 'foreign' | 'oneReplica' | 'workloadRef'

interface ArgoRollout {
  readonly resourceVersion: string
  readonly restartAt: number | undefined
  /** Argo has neither finished nor canceled the restart for `restartAt`. */
  readonly isRestarting: boolean
  /** The object that holds its pod template, as kubectl names it. */
  readonly workloadRef: string | undefined
  /** Argo scales that object to zero. */
  readonly scalesDownWorkload: boolean
}

export type WorkloadPod = Pick<Consumer, 'name' | 'createdAt' | 'isTerminating'>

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
  /** It, or its pod template, has an annotation for Stakater's Reloader. */
  readonly hasReloader?: boolean
  /** Identifies the current template of a StatefulSet, or the one from which its pod was created. */
  readonly revision?: string | undefined

  // Only for a workload:
  readonly isScaledToZero?: boolean
  /** It still has pods from an earlier template. */
  readonly isRollingOut?: boolean
  /** Its controller has created a pod from the current template. */
  readonly hasNewPods?: boolean
  /** A Deployment whose new pods have not become ready within its progress deadline. */
  readonly hasFailedRollout?: boolean
  readonly restartBlocker?: RestartBlocker | undefined
  /** Why the API server rejects the restart. */
  readonly restartRejection?: string | undefined
  readonly hasReadinessProbe?: boolean
  /** A StatefulSet or an Argo Rollout with a readiness probe, whose restart stalls while pods are unready. */
  readonly waitsForReadyPods?: boolean
  /** When a CronJob last ran with success. */
  readonly succeededAt?: number | undefined
  readonly argo?: ArgoRollout
  /** The Argo Rollouts with one replica that take their pod template from this Deployment. */
  readonly templateOf?: readonly string[]
  /** Its pods that do not reference the Secret, and are therefore not consumers themselves. */
  readonly podsWithoutSecret?: readonly WorkloadPod[]

  // Only for a pod:
  /** The workload that controls it, as kubectl names it. */
  readonly controller?: string | undefined
  readonly isScheduled?: boolean
  /** One of its containers has run. */
  readonly hasStarted?: boolean
  readonly isTerminating?: boolean
  /** Set while its condition Ready is false. */
  readonly unreadySince?: number | undefined
}

export const kubectlName = ({ kind, name }: Pick<Consumer, 'kind' | 'name'>): string => `${kind}/${name}`

export const isPod = ({ kind }: Consumer): boolean => kind === 'pod'

export const isArgoRollout = ({ kind }: Consumer): boolean => kind === 'rollout'

export const isReadyPod = ({ hasStarted, unreadySince }: Consumer): boolean =>
  hasStarted === true && unreadySince === undefined

/** Each run of a Job starts with the current password and terminates on its own. */
export const isBatch = ({ kind, controller }: Consumer): boolean =>
  kind === 'job' || kind === 'cronjob' || controller?.startsWith('job/') === true

const isWorkloadKind = (kind: string): boolean => WORKLOADS.some((workload) => workload === kind)

/** Whether workloads of this kind are always listed in addition to their pods. */
export const isListedController = (controller: string | undefined): boolean =>
  isWorkloadKind(controller?.split('/')[0] ?? '')

/** A restart would be undone at once, cause downtime, or start a canary. With other blockers, it is only ineffective. */
const NEVER_RESTARTED: readonly (RestartBlocker | undefined)[] = ['Knative', 'oneReplica', 'workloadRef']

export const isRestartable = (consumer: Consumer): boolean =>
  (isWorkloadKind(consumer.kind) || isArgoRollout(consumer)) &&
  !NEVER_RESTARTED.includes(consumer.restartBlocker)

const RESTART_PREFIX = 'login.credentials.cozystack.io/'
/** A password's id is much shorter. */
const MAX_ID_LENGTH = 64
/** Kubernetes does not limit the length of the kind and the name in a reference. */
const MAX_NAME_LENGTH = 320

/** The annotation that holds the password's id. Each Login has its own, because a workload may use several. */
export const restartAnnotation = ({ metadata }: Login): string => `${RESTART_PREFIX}${metadata.name}`

const METADATA = {
  name: String,
  generation: Number,
  resourceVersion: String,
  creationTimestamp: String,
  deletionTimestamp: String,
  ownerReferences: [{ kind: String, name: String, controller: Boolean }],
}
const WORKLOAD_SPEC = {
  replicas: Number,
  paused: Boolean,
  podManagementPolicy: String,
  updateStrategy: { type: String, rollingUpdate: { partition: Number } },
  template: { spec: { containers: [{ readinessProbe: Object }] } },
}
const WORKLOAD_STATUS = {
  replicas: Number,
  updatedReplicas: Number,
  updateRevision: String,
  currentNumberScheduled: Number,
  updatedNumberScheduled: Number,
  observedGeneration: Number,
  lastSuccessfulTime: String,
  conditions: [{ reason: String }],
}
const ROLLOUT = {
  spec: { restartAt: String, workloadRef: { kind: String, name: String, scaleDown: String } },
  status: { restartedAt: String },
}
const CONTAINER_STATUSES = [{ restartCount: Number, state: Object }]
const POD_STATUS = {
  conditions: [{ type: String, status: String, lastTransitionTime: String }],
  initContainerStatuses: CONTAINER_STATUSES,
  containerStatuses: CONTAINER_STATUSES,
}

/** Takes the place of a Secret's name. Every Argo Rollout is also filed under it, for `linkRollouts`. */
export const ALL_ROLLOUTS = ''

/**
 * The object as a consumer of each Secret that it references, by Secret name. `kind`, such as Deployment, is a
 * parameter because list items have none. The object is plain JSON, from a manifest or from the API server.
 */
export function toConsumers(kind: string, object: Json): ReadonlyMap<string, Consumer> {
  const template = findTemplate(kind, object)
  const uses = new Map(findUses(at(template, 'spec')))
  if (kind === 'Rollout') uses.set(ALL_ROLLOUTS, { variables: [], files: [], fixedFiles: [] })
  if (uses.size === 0) return new Map()

  const { name, creationTimestamp } = read(METADATA, object.metadata)
  // Only Knative's Service has a pod template.
  const kubectlKind = kind === 'Service' ? 'ksvc' : kind.toLowerCase()
  const hasListedWorkload = kind === 'Pod' && isListedController(findController(object))
  const common = {
    kind: kubectlKind,
    name,
    createdAt: Date.parse(creationTimestamp) || 0,
    annotations: Object.fromEntries(annotationsOf(template).filter(isRestartAnnotation)),
    literals: hasListedWorkload ? undefined : findLiterals(at(template, 'spec')),
    hasReloader: [object, template].flatMap(annotationsOf).some(isReloaderAnnotation),
    ...(kind === 'Pod' ? describePod(object) : describeWorkload(kubectlKind, object)),
    ...(kind === 'Rollout' && { argo: describeRollout(object) }),
  }
  return new Map([...uses].map(([secret, taken]) => [secret, { ...common, uses: taken }]))
}

export function findTemplate(kind: string, object: Json): unknown {
  if (kind === 'Pod') return object
  if (kind === 'CronJob') return at(object, 'spec', 'jobTemplate', 'spec', 'template')
  return at(object, 'spec', 'template')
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

const findOwner = (object: Json) =>
  read(METADATA, object.metadata).ownerReferences.find(({ controller }) => controller)

function describeWorkload(kind: string, object: Json) {
  const { replicas, podManagementPolicy, template } = read(WORKLOAD_SPEC, object.spec)
  const hasProbe = template.spec.containers.some(({ readinessProbe }) => hasFields(readinessProbe))
  const status = read(WORKLOAD_STATUS, object.status)
  return {
    isRollingOut: isRollingOut(kind, object),
    hasNewPods: Boolean(status.updatedReplicas) && !isStatusBehind(object),
    revision: isStatusBehind(object) ? undefined : status.updateRevision || undefined,
    hasFailedRollout: status.conditions.some(({ reason }) => reason === 'ProgressDeadlineExceeded'),
    isScaledToZero: replicas === 0,
    restartBlocker: findRestartBlocker(kind, object),
    hasReadinessProbe: hasProbe,
    waitsForReadyPods: kind === 'statefulset' && podManagementPolicy !== 'Parallel' && hasProbe,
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
    workloadRef: name ? `${kind.toLowerCase()}/${name}`.slice(0, MAX_NAME_LENGTH) : undefined,
    scalesDownWorkload: scaleDown === 'onsuccess' || scaleDown === 'progressively',
  }
}

/** Until its controller has seen a change, the status is about the earlier template. */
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
  if (kind === 'job' || kind === 'cronjob') return undefined
  if (kind === 'ksvc' || findOwner(object)?.kind === 'Revision') return 'Knative'
  if (kind === 'rollout') return hasOneReplica(object) ? 'oneReplica' : undefined
  if (!isWorkloadKind(kind)) return 'foreign'
  const { paused, updateStrategy } = read(WORKLOAD_SPEC, object.spec)
  if (paused) return 'paused'
  if (updateStrategy.type === 'OnDelete') return 'OnDelete'
  return updateStrategy.rollingUpdate.partition ? 'partition' : undefined
}

/** The default is one, but a manifest that omits the field usually leaves it to an autoscaler. */
function hasOneReplica(object: Json): boolean {
  const { replicas } = read(WORKLOAD_SPEC, object.spec)
  const isLive = read(METADATA, object.metadata).resourceVersion !== ''
  return replicas === 1 || (replicas === undefined && isLive)
}

function describePod(pod: Json) {
  const { conditions, initContainerStatuses, containerStatuses } = read(POD_STATUS, pod.status)
  const unready = conditions.find(({ type, status }) => type === 'Ready' && status === 'False')
  const hasStarted = [...initContainerStatuses, ...containerStatuses].some(
    ({ state, restartCount }) => Boolean(restartCount) || !('waiting' in state),
  )
  return {
    controller: findController(pod),
    revision: textAt(pod, 'metadata', 'labels', 'controller-revision-hash'),
    isScheduled: Boolean(textAt(pod, 'spec', 'nodeName')),
    hasStarted,
    isTerminating: read(METADATA, pod.metadata).deletionTimestamp !== '',
    unreadySince: unready && (Date.parse(unready.lastTransitionTime) || 0),
  }
}

/** The kinds that own ReplicaSets. Each names a ReplicaSet after itself and the hash that the pods have in this label. */
const HASH_LABELS = { deployment: 'pod-template-hash', rollout: 'rollouts-pod-template-hash' }

export function findController(pod: Json): string | undefined {
  const owner = findOwner(pod)
  if (!owner) return undefined
  const workload = owner.kind === 'ReplicaSet' ? findReplicaSetOwner(pod, owner.name) : undefined
  return (workload ?? `${owner.kind.toLowerCase()}/${owner.name}`).slice(0, MAX_NAME_LENGTH)
}

function findReplicaSetOwner(pod: Json, replicaSet: string): string | undefined {
  for (const [kind, label] of Object.entries(HASH_LABELS)) {
    const suffix = `-${textAt(pod, 'metadata', 'labels', label)}`
    if (replicaSet.endsWith(suffix)) return `${kind}/${replicaSet.slice(0, -suffix.length)}`
  }
  return undefined
}

const hasFields = (object: Json): boolean => Object.keys(object).length > 0
