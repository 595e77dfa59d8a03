/**
 * Models workloads and their pods. A workload is anything that has a pod template, or a pod that has no such
 * controller.
 */
import type * as k8s from '@kubernetes/client-node'
import { findController, findOwner } from '../../../controllers/k8s/pod-owners.ts'
import { findKind, findKubectlKind, findTemplate } from '../../../src/k8s/pods/kinds.ts'
import { isSecret } from '../../../src/k8s/pods/spec.ts'
import type { Lookup } from '../../shared/k8s/pod-variables.ts'
import { type Container, readContainers } from './inputs.ts'
import { findManager, isFromDeploymentTool, type Manager } from './managers.ts'

export interface Manifest extends k8s.KubernetesObject {
  readonly spec?: {
    readonly replicas?: number
    readonly paused?: boolean
    readonly workloadRef?: { readonly kind?: string; readonly name?: string }
    readonly updateStrategy?: {
      readonly type?: string
      readonly rollingUpdate?: { readonly partition?: number }
    }
  }
  readonly status?: Partial<k8s.V1DeploymentStatus & k8s.V1DaemonSetStatus>
}

export interface Pod {
  readonly namespace: string
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  /** The pod's controller as kubectl names it, such as `deployment/web`. */
  readonly controller: string | undefined
  readonly spec: k8s.V1PodSpec
  /** The pod's IP addresses. Empty on the host's network, where the address is the node's. */
  readonly addresses: readonly string[]
  readonly nodeAddresses: readonly string[]
  readonly isTerminating: boolean
  readonly isFinished: boolean
}

/** Whether the pod will go away by itself, because it is terminating or belongs to a Job. */
export const isLeaving = ({ isTerminating, controller }: Pod): boolean =>
  isTerminating || findKubectlKind(controller)?.isBatch === true

/** A workload before its Secrets and ConfigMaps are read. */
export interface Template {
  /** The Kubernetes kind, such as `Deployment`. */
  readonly kind: string
  readonly namespace: string
  readonly name: string
  readonly spec: k8s.V1PodSpec
  readonly podLabels: Readonly<Record<string, string>>
  readonly manager: Manager | undefined
  /** Why a patch cannot change it, as a clause. */
  readonly patchProblem?: string | undefined
  /** Why a changed template does not replace its pods, as a clause. */
  readonly rolloutProblem?: string | undefined
  /** Why a rotation does not replace its pods, as a clause. */
  readonly restartProblem?: string | undefined
  /** The name of the Argo Rollout that runs its pods. */
  readonly argoRollout?: string | undefined
  /** For an Argo Rollout: the object that holds its pod template. */
  readonly workloadRef?: WorkloadName | undefined
  readonly isRollingOut?: boolean
  /** Whether it is a Helm hook. Only the release has this template, and Helm creates the object during an operation. */
  readonly isHook?: boolean
  /** Whether it is the template of a Job in the manifest of a Helm release. The Job may no longer exist. */
  readonly isReleaseJob?: boolean
}

/**
 * Whether Helm creates the object from its template during an operation. The template then counts, and not the live
 * object.
 */
export const isCreatedAnew = ({ isHook, isReleaseJob }: Pick<Template, 'isHook' | 'isReleaseJob'>): boolean =>
  Boolean(isHook || isReleaseJob)

export interface Workload extends Template {
  readonly containers: readonly Container[]
  /** Its pods that have not finished. */
  readonly pods: readonly Pod[]
  /** The addresses of its finished pods. A Job can end between the listings of sessions and of pods. */
  readonly pastAddresses?: readonly string[]
}

export type WorkloadName = Pick<Template, 'kind' | 'namespace' | 'name'>

/** Returns KIND/NAME, as kubectl names the workload within its namespace. */
export const resourceOf = ({ kind, name }: WorkloadName): string => `${kind.toLowerCase()}/${name}`

export const titleOf = (workload: WorkloadName): string => `${workload.namespace}/${resourceOf(workload)}`

export function toTemplate(kind: string, object: Manifest): Template {
  const { metadata = {} } = object
  const template = findTemplate(kind, object) as k8s.V1PodTemplateSpec | undefined
  const rolloutProblem = findRolloutProblem(kind, object)
  return {
    kind,
    namespace: metadata.namespace ?? '',
    name: metadata.name ?? metadata.generateName ?? '',
    // An Argo Rollout may refer to a Deployment's template.
    spec: template?.spec ?? { containers: [] },
    podLabels: template?.metadata?.labels ?? {},
    manager: findManager(metadata),
    patchProblem: findPatchProblem(kind, object),
    rolloutProblem,
    restartProblem: rolloutProblem,
    isRollingOut: isRollingOut(kind, object),
    ...(kind === 'Rollout' && describeArgoRollout(object)),
  }
}

function describeArgoRollout({ metadata = {}, spec = {} }: Manifest): Partial<Template> {
  const { name, namespace = '' } = metadata
  const { replicas = 1, workloadRef } = spec
  return {
    argoRollout: name,
    workloadRef: workloadRef && { kind: workloadRef.kind ?? '', namespace, name: workloadRef.name ?? '' },
    restartProblem: replicas === 1 ? `the Argo Rollout ${name} has only one replica` : undefined,
  }
}

function findPatchProblem(kind: string, object: Manifest): string | undefined {
  const owner = findOwner(object)
  if (owner) return `the ${owner.kind} ${owner.name} controls it`
  return findKind(kind)?.import === 'patch' ? undefined : `import cannot patch a ${kind}`
}

function findRolloutProblem(kind: string, { spec }: Manifest): string | undefined {
  if (kind === 'Rollout') return 'it is an Argo Rollout'
  if (spec?.paused) return 'its rollout is paused'
  if (spec?.updateStrategy?.type === 'OnDelete') return 'its update strategy is OnDelete'
  return spec?.updateStrategy?.rollingUpdate?.partition ? 'its rolling update has a partition' : undefined
}

/** Whether a rollout is in progress. It is complete when every pod has the current template and is available. */
function isRollingOut(kind: string, { metadata, spec, status }: Manifest): boolean {
  if (status?.observedGeneration === undefined || findKind(kind)?.isBatch) return false
  // An Argo Rollout reports its generation as text.
  if ((metadata?.generation ?? 0) > Number(status.observedGeneration)) return true
  const counts =
    kind === 'DaemonSet'
      ? [status.desiredNumberScheduled, status.updatedNumberScheduled, status.numberAvailable]
      : [spec?.replicas ?? 1, status.replicas, status.updatedReplicas, status.availableReplicas]
  return new Set(counts.map((count) => count ?? 0)).size > 1
}

export function isFinishedJob({ status }: Manifest): boolean {
  const conditions = status?.conditions ?? []
  return conditions.some(({ type, status }) => ['Complete', 'Failed'].includes(type) && status === 'True')
}

/**
 * Returns the template of a completed pod or Job, named after its owner if it has one. Such a run is the only trace of
 * an idle controller of an unknown kind, such as an Argo CronWorkflow, or of an application that creates its own.
 * Undefined if the owner is of a known kind, or if there is no owner and a person or a deployment tool has created it.
 */
export function toPastRun(kind: 'Pod' | 'Job', object: k8s.KubernetesObject): Template | undefined {
  const owner = findOwner(object) ?? object.metadata?.ownerReferences?.[0]
  if (!owner) return isFromDeploymentTool(object.metadata ?? {}) ? undefined : toTemplate(kind, object)
  return findKind(owner.kind)
    ? undefined
    : { ...toTemplate(kind, object), kind: owner.kind, name: owner.name }
}

export function toPod(pod: k8s.V1Pod): Pod {
  const { metadata = {}, spec = { containers: [] }, status = {} } = pod
  const isFinished = status.phase === 'Succeeded' || status.phase === 'Failed'
  const addressesOf = (all: readonly { ip: string }[] | undefined, first: string | undefined) =>
    all?.map(({ ip }) => ip) ?? (first ? [first] : [])
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name ?? '',
    labels: metadata.labels ?? {},
    controller: findController(pod),
    spec: isFinished ? { containers: [] } : spec,
    isFinished,
    addresses: spec.hostNetwork ? [] : addressesOf(status.podIPs, status.podIP),
    nodeAddresses: addressesOf(status.hostIPs, status.hostIP),
    isTerminating: metadata.deletionTimestamp !== undefined,
  }
}

type TemplateWithPods = Omit<Workload, 'containers'>

/** Gives each pod to its workload. The first pod of any other controller, or of none, stands for a template. */
export function assignPods(
  templates: readonly Template[],
  pods: readonly Pod[],
): readonly TemplateWithPods[] {
  const byTitle = new Map(
    templates.map((each) => [titleOf(each), { ...each, pods: [] as Pod[], pastAddresses: [] as string[] }]),
  )
  for (const pod of pods) {
    const { namespace, spec, labels, controller = `pod/${pod.name}` } = pod
    const candidates = [controller, controller.replace(/^job\/(.*)-\d+$/, 'cronjob/$1')]
    const owner = candidates.map((name) => byTitle.get(`${namespace}/${name}`)).find(Boolean)
    if (pod.isFinished) owner?.pastAddresses.push(...pod.addresses)
    else owner?.pods.push(pod)
    if (owner || pod.isFinished) continue

    const [kind = '', name = ''] = controller.split('/')
    const problem = pod.controller ? `a ${kind} controls its pods` : 'it is a pod without a controller'
    const template = { kind, namespace, name, spec, podLabels: labels, manager: undefined }
    byTitle.set(titleOf(template), {
      ...template,
      patchProblem: problem,
      rolloutProblem: problem,
      restartProblem: problem,
      pods: [pod],
      pastAddresses: [],
    })
  }
  return resolveWorkloadRefs([...byTitle.values()])
}

/** Moves the pods of an Argo Rollout to the Deployment that holds their template, which is the object to change. */
function resolveWorkloadRefs(templates: readonly TemplateWithPods[]): readonly TemplateWithPods[] {
  const byTitle = new Map(templates.map((each) => [titleOf(each), each]))
  for (const rollout of templates) {
    if (!rollout.workloadRef) continue
    const source = byTitle.get(titleOf(rollout.workloadRef))
    if (!source) {
      // ReplicaSets and PodTemplates are not listed, so a pod has to stand for the template.
      byTitle.set(titleOf(rollout), { ...rollout, spec: rollout.pods[0]?.spec ?? rollout.spec })
      continue
    }
    const problem = `the Argo Rollout ${rollout.name} uses its pod template`
    const hasOwnPods = source.pods.some(({ controller }) => controller === resourceOf(source))
    byTitle.delete(titleOf(rollout))
    byTitle.set(titleOf(source), {
      ...source,
      argoRollout: rollout.name,
      rolloutProblem: problem,
      restartProblem: hasOwnPods ? problem : rollout.restartProblem,
      isRollingOut: Boolean(source.isRollingOut || rollout.isRollingOut),
      pods: [...source.pods, ...rollout.pods],
      pastAddresses: [...(source.pastAddresses ?? []), ...(rollout.pastAddresses ?? [])],
    })
  }
  return [...byTitle.values()]
}

export const toWorkload = (template: Template, lookup: Lookup, pods: readonly Pod[] = []): Workload => ({
  ...template,
  pods,
  containers: readContainers(template.spec, lookup),
})

export const readsSecret = (containers: readonly Container[], secret: string): boolean =>
  containers.some(({ inputs }) => inputs.some(({ source }) => isSecret(source, secret)))
