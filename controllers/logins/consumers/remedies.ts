/** Explains a blocked or rejected restart, and what a person can do about it. `old-pods.ts` covers other reasons to wait. */
import { type Consumer, isArgoRollout, kubectlName, type RestartBlocker } from './consumers.ts'

/** The description of each restart blocker. It continues a sentence that starts with the workload's name. */
const RESTART_BLOCKERS: Readonly<Record<RestartBlocker, string>> = {
  paused: 'is paused',
  OnDelete: 'has the update strategy OnDelete',
  partition: 'has a partition in its update strategy',
  Knative: 'belongs to Knative, which undoes a restart',
  undone: 'has lost its restart, through a rollback or a controller',
  foreign: 'is not a kind that the Login controller restarts',
  oneReplica: 'has one replica, which a restart would evict before its replacement is ready',
  workloadRef: 'holds the pod template of an Argo Rollout, where a restart would start an update',
}

/** Explains a pod whose Rollout is missing from the lists. */
export const describeUnlistedRollout = (name: string): string =>
  `the Login controller cannot see ${name} (its ClusterRole mintonce:logins:applications must allow list, watch and patch on rollouts.argoproj.io)`

/** Why the Login controller cannot replace the pods of this workload. Undefined if it can. */
export function describeRestartBlocker(workload: Consumer): string | undefined {
  const { restartBlocker, restartRejection } = workload
  if (restartBlocker === 'foreign' && isArgoRollout(workload))
    return describeUnlistedRollout(kubectlName(workload))
  if (restartBlocker) return `${kubectlName(workload)} ${RESTART_BLOCKERS[restartBlocker]}`
  return (
    restartRejection && `the API server rejects the restart of ${kubectlName(workload)} (${restartRejection})`
  )
}

/**
 * Whether an operator has undone the restart, and `kubectl rollout restart` may still work. Many operators keep its
 * annotation while they remove unknown ones. That command does not support an Argo Rollout.
 */
export const isUndoneByOwner = (workload: Consumer): boolean =>
  workload.restartBlocker === 'undone' && workload.owner !== undefined && !isArgoRollout(workload)

/** The command that replaces the pods of a workload whose restart is blocked. Undefined if they must be deleted. */
export function findRestartCommand(namespace: string | undefined, workload: Consumer): string | undefined {
  const { restartBlocker, restartRejection } = workload
  const name = kubectlName(workload)
  if (restartBlocker === 'oneReplica') return `${kubectlIn(namespace)} scale ${name} --replicas=2`
  if (isUndoneByOwner(workload)) return `${kubectlIn(namespace)} rollout restart ${name}`
  if (isArgoRollout(workload) || (restartBlocker && restartBlocker !== 'paused')) return undefined
  const resume = restartBlocker === 'paused' ? [`${kubectlIn(namespace)} rollout resume ${name}`] : []
  const restart = restartRejection ? [`${kubectlIn(namespace)} rollout restart ${name}`] : []
  return [...resume, ...restart].join(' && ')
}

export const kubectlIn = (namespace: string | undefined): string =>
  namespace ? `kubectl -n ${namespace}` : 'kubectl'
