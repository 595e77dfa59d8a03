/**
 * The kinds that the sandbox serves, and the shape of a stored object. To serve another, add it to `RESOURCE_TYPES`.
 */
import type { Json } from '../../src/core/json.ts'
import { DELIVERY_API } from '../../src/core/web-ui.ts'
import type { OwnerReference } from '../../src/k8s/objects.ts'

/** `metav1.ObjectMeta`, without `managedFields`. */
export interface Metadata {
  readonly name: string
  readonly generateName?: string | undefined
  readonly namespace?: string | undefined
  readonly uid?: string | undefined
  readonly resourceVersion?: string | undefined
  readonly generation?: number | undefined
  readonly creationTimestamp?: string | undefined
  readonly deletionTimestamp?: string | undefined
  readonly labels?: Readonly<Record<string, string>> | undefined
  readonly annotations?: Readonly<Record<string, string>> | undefined
  readonly ownerReferences?: readonly OwnerReference[] | undefined
  readonly finalizers?: readonly string[] | undefined
}

export interface KubeObject extends Json {
  readonly metadata: Metadata
}

export const withMetadata = (object: KubeObject, changes: Partial<Metadata>): KubeObject => ({
  ...object,
  metadata: { ...object.metadata, ...changes },
})

export interface ResourceType {
  readonly apiVersion: string
  readonly group: string
  readonly kind: string
  readonly plural: string
  readonly isClusterScoped?: true
  /**
   * Whether this is a custom resource, which has a generation, needs a resourceVersion to update, and keeps its kind in
   * lists.
   */
  readonly isCustom?: true
  readonly initialStatus?: Json
}

export const groupOf = (apiVersion: string): string => apiVersion.split('/').at(-2) ?? ''

const type = (apiVersion: string, kind: string, more: Partial<ResourceType> = {}): ResourceType => ({
  apiVersion,
  group: groupOf(apiVersion),
  kind,
  plural: `${kind.toLowerCase()}s`,
  ...more,
})

const RBAC = 'rbac.authorization.k8s.io/v1'

export const NAMESPACES = type('v1', 'Namespace', {
  isClusterScoped: true,
  initialStatus: { phase: 'Active' },
})
export const SECRETS = type('v1', 'Secret')
export const QUOTAS = type('v1', 'ResourceQuota')
export const CLUSTER_ROLES = type(RBAC, 'ClusterRole', { isClusterScoped: true })
export const CLUSTER_ROLE_BINDINGS = type(RBAC, 'ClusterRoleBinding', { isClusterScoped: true })
export const ROLES = type(RBAC, 'Role')
export const ROLE_BINDINGS = type(RBAC, 'RoleBinding')
export const DEFINITIONS = type('cozystack.io/v1alpha1', 'ApplicationDefinition', {
  isCustom: true,
  isClusterScoped: true,
})
export const TEMPLATES = type('cozystack.io/v1alpha1', 'CredentialTemplate', { isCustom: true })
export const HELM_RELEASES = type('helm.toolkit.fluxcd.io/v2', 'HelmRelease', {
  isCustom: true,
  initialStatus: { observedGeneration: -1 },
})

export const WORKLOADS = [
  type('apps/v1', 'Deployment'),
  type('apps/v1', 'StatefulSet'),
  type('apps/v1', 'DaemonSet'),
  type('batch/v1', 'CronJob'),
]

export const RESOURCE_TYPES: readonly ResourceType[] = [
  NAMESPACES,
  QUOTAS,
  CLUSTER_ROLES,
  CLUSTER_ROLE_BINDINGS,
  ROLES,
  ROLE_BINDINGS,
  DEFINITIONS,
  SECRETS,
  type('v1', 'ServiceAccount'),
  type('v1', 'ConfigMap'),
  // Pods and workloads are only stored: they get no defaults, and never run.
  type('v1', 'Pod', { initialStatus: { phase: 'Pending' } }),
  ...WORKLOADS,
  type('events.k8s.io/v1', 'Event'),
  HELM_RELEASES,
  type('internal.cozystack.io/v1alpha1', 'TenantProjection', { isCustom: true }),
  TEMPLATES,
  type(DELIVERY_API, 'Login', { isCustom: true }),
  type(DELIVERY_API, 'AccountSet', { isCustom: true }),
]

/** What a request's path names. `namespace` and `name` are empty if the path has none. */
export interface RequestPath {
  readonly type: ResourceType
  readonly namespace: string
  readonly name: string
}
