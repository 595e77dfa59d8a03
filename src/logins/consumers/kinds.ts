/** The kinds of objects that can read a login Secret, and where the API server has them. */

export interface ReaderKind {
  readonly kind: string
  readonly plural: string
  readonly path: string
  readonly query: Readonly<Record<string, string>>
}

function inNamespace(namespace: string, root: string, kind: string, query = {}): ReaderKind {
  const plural = `${kind.toLowerCase()}s`
  return { kind, plural, path: `${root}/namespaces/${namespace}/${plural}`, query }
}

const UNFINISHED = { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' }

export const podsIn = (namespace: string): ReaderKind => inNamespace(namespace, '/api/v1', 'Pod', UNFINISHED)

export const readerKindsIn = (namespace: string): readonly ReaderKind[] => [
  podsIn(namespace),
  inNamespace(namespace, '/apis/apps/v1', 'Deployment'),
  inNamespace(namespace, '/apis/apps/v1', 'StatefulSet'),
  inNamespace(namespace, '/apis/apps/v1', 'DaemonSet'),
  inNamespace(namespace, '/apis/batch/v1', 'CronJob'),
]
