/** Consumers are the pods and workloads that use a Login's Secret. Only the fields that the controller needs are kept. */
import { at, type Json, textAt } from '../../core/json.ts'
import { read } from '../../engines/shape.ts'
import type { Login } from '../login.ts'
import { findLiterals, findUses, type SecretUsage } from './uses.ts'

/** The kinds that the Login controller restarts. */
const WORKLOADS = ['deployment', 'statefulset', 'daemonset'] as const

/**
 * Why a restart does not replace the pods of a workload. `undone`: another controller has removed the restart
 * annotation. `foreign`: the Login controller does not restart this kind.
 */
export type RestartBlocker = 'paused' | 'OnDelete' | 'partition' | 'Knative' | 'undone' | 'foreign'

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

  // Only for a workload:
  readonly isScaledToZero?: boolean
  /** It still has pods from an earlier template. */
  readonly isRollingOut?: boolean
  /** A Deployment whose new pods have not become ready within its deadline. */
  readonly hasFailedRollout?: boolean
  readonly restartBlocker?: RestartBlocker | undefined
  /** Why the API server rejects the restart. */
  readonly restartRejection?: string | undefined
  /** A StatefulSet with a readiness probe, which replaces no pod while one is unready. */
  readonly waitsForReadyPods?: boolean
  /** When a CronJob last ran with success. */
  readonly succeededAt?: number | undefined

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

export const isReadyPod = ({ hasStarted, unreadySince }: Consumer): boolean =>
  hasStarted === true && unreadySince === undefined

/** Each run of a Job starts with the current password, and ends by itself. */
export const isBatch = ({ kind, controller }: Consumer): boolean =>
  kind === 'job' || kind === 'cronjob' || controller?.startsWith('job/') === true

const isWorkloadKind = (kind: string): boolean => WORKLOADS.some((workload) => workload === kind)

/** Whether workloads of this kind are listed in addition to their pods. */
export const isListedController = (controller: string | undefined): boolean =>
  isWorkloadKind(controller?.split('/')[0] ?? '')

/** Knative would undo a restart of its Deployments at once. */
export const isRestartable = ({ kind, restartBlocker }: Consumer): boolean =>
  isWorkloadKind(kind) && restartBlocker !== 'Knative'

const RESTART_PREFIX = 'login.credentials.cozystack.io/'
/** A password's id is much shorter. */
const MAX_ID_LENGTH = 64

/** The annotation that holds the password's id. Each Login has its own, because a workload may use several. */
export const restartAnnotation = ({ metadata }: Login): string => `${RESTART_PREFIX}${metadata.name}`

const METADATA = {
  name: String,
  generation: Number,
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
  currentNumberScheduled: Number,
  updatedNumberScheduled: Number,
  observedGeneration: Number,
  lastSuccessfulTime: String,
  conditions: [{ reason: String }],
}
const CONTAINER_STATUSES = [{ restartCount: Number, state: Object }]
const POD_STATUS = {
  conditions: [{ type: String, status: String, lastTransitionTime: String }],
  initContainerStatuses: CONTAINER_STATUSES,
  containerStatuses: CONTAINER_STATUSES,
}

/**
 * The object as a consumer of each Secret that it references, by Secret name. `kind`, such as Deployment, is a
 * parameter because list items have none. The object is plain JSON, from a manifest or from the API server.
 */
export function toConsumers(kind: string, object: Json): ReadonlyMap<string, Consumer> {
  const template = findTemplate(kind, object)
  const uses = findUses(at(template, 'spec'))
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
    hasFailedRollout: status.conditions.some(({ reason }) => reason === 'ProgressDeadlineExceeded'),
    isScaledToZero: replicas === 0,
    restartBlocker: findRestartBlocker(kind, object),
    waitsForReadyPods: kind === 'statefulset' && podManagementPolicy !== 'Parallel' && hasProbe,
    succeededAt: Date.parse(status.lastSuccessfulTime) || undefined,
  }
}

function isRollingOut(kind: string, object: Json): boolean {
  const status = read(WORKLOAD_STATUS, object.status)
  const { generation = 0 } = read(METADATA, object.metadata)
  // Until its controller has seen a change, the counts are about the earlier template.
  const isStatusBehind = generation > (status.observedGeneration ?? generation)
  if (isStatusBehind) return true
  if (kind === 'daemonset') return (status.currentNumberScheduled ?? 0) > (status.updatedNumberScheduled ?? 0)
  return (status.replicas ?? 0) > (status.updatedReplicas ?? 0)
}

function findRestartBlocker(kind: string, object: Json): RestartBlocker | undefined {
  if (kind === 'job' || kind === 'cronjob') return undefined
  if (kind === 'ksvc' || findOwner(object)?.kind === 'Revision') return 'Knative'
  if (!isWorkloadKind(kind)) return 'foreign'
  const { paused, updateStrategy } = read(WORKLOAD_SPEC, object.spec)
  if (paused) return 'paused'
  if (updateStrategy.type === 'OnDelete') return 'OnDelete'
  return updateStrategy.rollingUpdate.partition ? 'partition' : undefined
}

function describePod(pod: Json) {
  const { conditions, initContainerStatuses, containerStatuses } = read(POD_STATUS, pod.status)
  const unready = conditions.find(({ type, status }) => type === 'Ready' && status === 'False')
  const hasStarted = [...initContainerStatuses, ...containerStatuses].some(
    ({ state, restartCount }) => Boolean(restartCount) || !('waiting' in state),
  )
  return {
    controller: findController(pod),
    isScheduled: Boolean(textAt(pod, 'spec', 'nodeName')),
    hasStarted,
    isTerminating: read(METADATA, pod.metadata).deletionTimestamp !== '',
    unreadySince: unready && (Date.parse(unready.lastTransitionTime) || 0),
  }
}

/** A Deployment's ReplicaSet has the Deployment's name, and then the hash that its pods have as a label. */
export function findController(pod: Json): string | undefined {
  const owner = findOwner(pod)
  if (!owner) return undefined
  const suffix = `-${textAt(pod, 'metadata', 'labels', 'pod-template-hash')}`
  const isOfDeployment = owner.kind === 'ReplicaSet' && owner.name.endsWith(suffix)
  const name = isOfDeployment
    ? `deployment/${owner.name.slice(0, -suffix.length)}`
    : `${owner.kind.toLowerCase()}/${owner.name}`
  // Kubernetes does not limit the length of these fields.
  return name.slice(0, 320)
}

const hasFields = (object: Json): boolean => Object.keys(object).length > 0
