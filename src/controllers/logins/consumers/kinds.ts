/** The kinds that can consume a Login's Secret, and their API paths. */
import { joinPath } from '../../../k8s/names.ts'
import { findKubectlKind, WORKLOAD_KINDS, type WorkloadKind } from '../../../k8s/pods/kinds.ts'
import type { Consumer } from './consumers.ts'

/** Rollouts precede pods: if a Rollout reports a finished restart, the pods must already show its evictions. */
const FIRST_KINDS = ['Rollout', 'Pod']

export const CONSUMER_KINDS = [
  ...FIRST_KINDS.flatMap((first) => WORKLOAD_KINDS.filter(({ kind }) => kind === first)),
  ...WORKLOAD_KINDS.filter(({ kind, logins }) => logins && !FIRST_KINDS.includes(kind)),
]

const UNFINISHED = { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' }

export const collectionPath = ({ apiVersion, plural }: WorkloadKind, namespace: string): string =>
  joinPath(apiVersion === 'v1' ? 'api' : 'apis', ...apiVersion.split('/'), 'namespaces', namespace, plural)

export const consumerKindsIn = (namespace: string) =>
  CONSUMER_KINDS.map((each) => ({
    ...each,
    path: collectionPath(each, namespace),
    query: each.kind === 'Pod' ? UNFINISHED : {},
    isOptional: each.logins?.isOptional,
  }))

export function kindOf({ kind }: Consumer): WorkloadKind {
  const found = findKubectlKind(kind)
  if (!found) throw new Error(`${kind} is not a workload kind`)
  return found
}
