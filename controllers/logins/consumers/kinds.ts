/** The kinds that are listed as consumers, and their API paths. Other kinds, such as Jobs, are seen through their pods. */

import { findKubectlKind, WORKLOAD_KINDS, type WorkloadKind } from '../../../src/k8s/pods/kinds.ts'
import { pathsOf } from '../../k8s/paths.ts'
import type { Consumer } from './consumers.ts'

/**
 * The kinds to list first, in order. Rollouts precede pods: with an older pod list, a pod that Argo has just evicted would
 * seem to have survived the Rollout's finished restart.
 */
const FIRST_KINDS = ['Rollout', 'Pod']

export const CONSUMER_KINDS = [
  ...FIRST_KINDS.flatMap((first) => WORKLOAD_KINDS.filter(({ kind }) => kind === first)),
  ...WORKLOAD_KINDS.filter(({ kind, logins }) => logins && !FIRST_KINDS.includes(kind)),
]

const UNFINISHED = { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' }

export const workloadPath = (
  { apiVersion, plural }: WorkloadKind,
  namespace: string,
  ...name: string[]
): string => pathsOf(`${apiVersion}/${plural}`)(namespace, ...name)

export const consumerKindsIn = (namespace: string) =>
  CONSUMER_KINDS.map((each) => ({
    ...each,
    path: workloadPath(each, namespace),
    query: each.kind === 'Pod' ? UNFINISHED : {},
    isOptional: each.logins?.isOptional,
  }))

export function kindOf({ kind }: Consumer): WorkloadKind {
  const found = findKubectlKind(kind)
  if (!found) throw new Error(`${kind} is not a workload kind`)
  return found
}
