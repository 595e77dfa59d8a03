/** The kinds that have a pod spec, and what each component does with them. `check` and `doctor` read all of them. */
import { at } from '../../core/json.ts'

export interface WorkloadKind {
  readonly apiVersion: string
  readonly kind: string
  readonly plural: string
  /** The name of the kind in kubectl commands. The default is the kind in lowercase. */
  readonly kubectlKind?: string
  /** The path to the pod template. The default is `spec.template`. */
  readonly templatePath?: readonly string[]
  /** Whether the kind comes from a CRD, which a cluster may lack. */
  readonly isCustom?: boolean
  /** Whether its pods terminate on their own. */
  readonly isBatch?: boolean
  /** For an owner of ReplicaSets: the pod label with the hash that ends the name of each ReplicaSet. */
  readonly hashLabel?: string
  /**
   * What `import` does with the kind. Only set if `import` searches it. `patchHook` is for an immutable template, which
   * changes only if Helm recreates it.
   */
  readonly import?: 'search' | 'patch' | 'patchHook'
  /**
   * How the Login controller treats the kind. Only set if it lists the kind, for which deploy/logins must grant the
   * permissions.
   */
  readonly logins?: {
    /** Whether the list may be denied or missing, because the CRD may be absent and a role need not name it. */
    readonly isOptional?: boolean
    readonly restart?: 'annotation' | 'restartAt'
    /** Whether the rotation of a single account waits while the new pods of a rollout are not ready. */
    readonly waitsForRollout?: boolean
  }
}

export const WORKLOAD_KINDS: readonly WorkloadKind[] = [
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    plural: 'deployments',
    hashLabel: 'pod-template-hash',
    import: 'patch',
    logins: { restart: 'annotation', waitsForRollout: true },
  },
  {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    plural: 'statefulsets',
    import: 'patch',
    logins: { restart: 'annotation', waitsForRollout: true },
  },
  {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    plural: 'daemonsets',
    import: 'patch',
    logins: { restart: 'annotation' },
  },
  {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    plural: 'cronjobs',
    templatePath: ['spec', 'jobTemplate', 'spec', 'template'],
    isBatch: true,
    import: 'patch',
    logins: {},
  },
  { apiVersion: 'batch/v1', kind: 'Job', plural: 'jobs', isBatch: true, import: 'patchHook' },
  {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    plural: 'rollouts',
    isCustom: true,
    hashLabel: 'rollouts-pod-template-hash',
    import: 'search',
    logins: { isOptional: true, restart: 'restartAt' },
  },
  { apiVersion: 'v1', kind: 'Pod', plural: 'pods', templatePath: [], import: 'patchHook', logins: {} },
  { apiVersion: 'apps/v1', kind: 'ReplicaSet', plural: 'replicasets' },
  { apiVersion: 'v1', kind: 'ReplicationController', plural: 'replicationcontrollers' },
  {
    apiVersion: 'serving.knative.dev/v1',
    kind: 'Service',
    plural: 'services',
    kubectlKind: 'ksvc',
    isCustom: true,
  },
]

export const findKind = (kind: string): WorkloadKind | undefined =>
  WORKLOAD_KINDS.find((each) => each.kind === kind)

export const toKubectlKind = (kind: string): string => findKind(kind)?.kubectlKind ?? kind.toLowerCase()

const BY_KUBECTL_KIND = new Map(WORKLOAD_KINDS.map((each) => [toKubectlKind(each.kind), each]))

/** Looks up a kind by kubectl's name for it or for one of its objects, such as `deployment` or `deployment/web`. */
export const findKubectlKind = (name = ''): WorkloadKind | undefined =>
  BY_KUBECTL_KIND.get(name.split('/')[0] ?? '')

export const templatePathOf = (kind: string): readonly string[] =>
  findKind(kind)?.templatePath ?? ['spec', 'template']

/**
 * Returns the pod template of a workload. A pod is its own template. `kind` is a parameter because the items of a list
 * have none.
 */
export const findTemplate = (kind: string, object: unknown): unknown => at(object, ...templatePathOf(kind))

/** Turns a patch of a pod template into a patch of its workload. */
export const toWorkloadPatch = (kind: string, template: object): object =>
  templatePathOf(kind).reduceRight((inner, field) => ({ [field]: inner }), template)
