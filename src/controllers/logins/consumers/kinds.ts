/** The kinds that can consume a Login's Secret, and their API paths. */

export interface ConsumerKind {
  readonly kind: string
  readonly plural: string
  readonly path: string
  readonly query: Readonly<Record<string, string>>
  /** The cluster may lack this kind, and the roles of earlier versions lack permission to list it. */
  readonly isOptional?: boolean
}

function inNamespace(namespace: string, root: string, kind: string, query = {}): ConsumerKind {
  const plural = `${kind.toLowerCase()}s`
  return { kind, plural, path: `${root}/namespaces/${namespace}/${plural}`, query }
}

const UNFINISHED = { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' }

export const podsIn = (namespace: string): ConsumerKind =>
  inNamespace(namespace, '/api/v1', 'Pod', UNFINISHED)

export const rolloutsIn = (namespace: string): ConsumerKind =>
  inNamespace(namespace, '/apis/argoproj.io/v1alpha1', 'Rollout')

export const consumerKindsIn = (namespace: string): readonly ConsumerKind[] => [
  // Before the pods: if a Rollout reports a finished restart, the pods must already show its evictions.
  { ...rolloutsIn(namespace), isOptional: true },
  podsIn(namespace),
  inNamespace(namespace, '/apis/apps/v1', 'Deployment'),
  inNamespace(namespace, '/apis/apps/v1', 'StatefulSet'),
  inNamespace(namespace, '/apis/apps/v1', 'DaemonSet'),
  { ...inNamespace(namespace, '/apis/batch/v1', 'CronJob'), isOptional: true },
]
