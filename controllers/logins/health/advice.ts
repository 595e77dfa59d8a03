/** Explains the cause of an outage, and how to restore service. */
import { countFitting } from '../../../src/core/lists.ts'
import { fullName, secretName } from '../../../src/k8s/crds/login.ts'
import { type Consumer, isBatch, isReadyPod, kubectlName, restartAnnotation } from '../consumers/consumers.ts'
import { CRASH_LOOP } from '../consumers/pod-status.ts'
import { isUndoneByOwner, kubectlIn } from '../consumers/remedies.ts'
import type { ObservedState } from '../plan/step.ts'
import { reportsLockout } from './lockouts.ts'
import { findFailure, GRACE_MS, isServing, isStarting, type PodGroup } from './pods.ts'
import type { Situation } from './situation.ts'
import { findStall, type Stall } from './stalls.ts'

/**
 * The length limit for the pod names in a command, which must fit into the message. The rest are named once these are gone.
 */
const MAX_PODS_LENGTH = 200

/**
 * Returns the advice for a Secret that has no working password, when replacing the pods cannot help. Undefined during a
 * wait for the engine that ends by itself at a known time (`until`), such as `spec.settleSeconds`.
 */
export function adviseOnSecret({
  observed: { login, accounts },
  last,
  state,
}: Situation): string | undefined {
  const { reason, message, until } = state
  const isPlannedWait = reason === 'WaitingForEngine' && until !== undefined
  if (isPlannedWait) return undefined
  const { name, namespace } = login.metadata
  const cause = `Secret ${secretName(login)} has no working password`
  if (reason === 'Revoked')
    return `${cause}, because it was revoked. To restore service, run: mintonce rotate ${name} -n ${namespace}`
  const active = accounts.get(fullName(last))
  if (active?.staysLocked) return `The user of ${fullName(active)} is locked: ${active.applied.message}`
  return `${cause}, and the Login controller cannot deliver a new one (${reason}): ${message}`
}

const takeFitting = (pods: readonly Consumer[]): readonly Consumer[] =>
  pods.slice(0, countFitting(pods.map(kubectlName), MAX_PODS_LENGTH))

/**
 * Whether the controller has just restarted a workload whose lockout is already reported. Such a lockout has no grace
 * period, so the advice to delete pods must wait until the restart has had time to work.
 */
function hasJustRestarted({ observed: { login, now }, last }: Situation, { workload }: PodGroup): boolean {
  const isRestarted = workload?.annotations[restartAnnotation(login)] === last.id && !workload.restartBlocker
  return reportsLockout(login) && isRestarted && now < Date.parse(last.at) + GRACE_MS
}

/** Explains why locked-out pods remain, and how to replace them. Undefined while they are being replaced. */
export function adviseOnOldPods(situation: Situation, group: PodGroup, pods: readonly Consumer[]) {
  const { login, now } = situation.observed
  const stall = findStall(group, pods, now)
  if (!stall || (stall.needsOnlyDeletion && hasJustRestarted(situation, group))) return undefined
  const kubectl = kubectlIn(login.metadata.namespace)
  if (pods.some(({ controller }) => !controller)) return `${stall.cause}: delete the pod and create it again`

  const doomed = takeFitting(pods)
  const command = `${kubectl} delete ${doomed.map(kubectlName).join(' ')}`
  const hasSurvivor = group.pods.some((pod) => !doomed.includes(pod) && isServing(pod, now))
  const isNeverRestarted = stall.needsOnlyDeletion && login.spec.restart === false
  const sentences = [
    isNeverRestarted ? 'Nothing replaces the pods, because spec.restart is false' : stall.cause,
  ]
  if (stall.needsOnlyDeletion && group.workload && isUndoneByOwner(group.workload))
    sentences.push(`First try "${kubectl} rollout restart ${group.name}", which many operators do not undo`)
  if (pods.some(isBatch)) sentences.push('Deleting a pod of a Job counts toward its backoffLimit')
  else if (!hasSurvivor && doomed.some(isReadyPod))
    sentences.push('Deleting the old pods leaves no ready pod until a replacement has started')
  // Once the cause is fixed, the rollout may replace some of the pods by itself.
  sentences.push(
    stall.needsOnlyDeletion
      ? `To restore service, run: ${command}`
      : `${adviseOnCause(kubectl, group, stall, now)}, and then run: ${command} --ignore-not-found`,
  )
  return sentences.join('. ')
}

/**
 * Describes a rollout that is not stalled. It names a starting pod, because one that will never become ready looks like a
 * slow one until its progress deadline.
 */
export function describeProgress({ login, now }: ObservedState, { workload, pods }: PodGroup): string {
  const starting = pods.find((pod) => isStarting(pod, workload, now))
  if (!starting) return 'Its pods are being replaced'
  const name = kubectlName(starting)
  return `${name} is not ready yet: see "${kubectlIn(login.metadata.namespace)} describe ${name}"`
}

export function adviseOnDowntime({ login, now }: ObservedState, group: PodGroup, stall: Stall): string {
  const kubectl = kubectlIn(login.metadata.namespace)
  const { cause, pod } = stall
  const hint =
    pod?.hasStarted && !pod.isTerminating
      ? `. If it has saved the old username or password, replace them with those in Secret ${secretName(login)}`
      : ''
  const fix = `${cause}${hint}. ${adviseOnCause(kubectl, group, stall, now)}`
  const retry = pod?.isTerminating ? undefined : findRetryCommand(group)
  return retry ? `${fix}, and then run: ${kubectl} ${retry}` : fix
}

/** Returns the kubectl arguments that make Kubernetes retry at once after a fix, instead of backing off for many minutes. */
function findRetryCommand({ name, workload, pods }: PodGroup): string | undefined {
  // `kubectl rollout restart` does not support Argo Rollouts.
  if (workload?.kind === 'rollout') return undefined
  const blocker = workload?.restartBlocker
  // A StatefulSet does not replace a pod that is unready, even if its template changes.
  const keepsPods = workload?.kind === 'statefulset' || blocker !== undefined
  const live = takeFitting(pods.filter(({ isTerminating }) => !isTerminating))
  if (keepsPods && live.length > 0) return `delete ${live.map(kubectlName).join(' ')} --ignore-not-found`
  // kubectl does not restart a paused Deployment.
  return blocker === 'paused' ? undefined : `rollout restart ${name}`
}

function adviseOnCause(kubectl: string, { name, workload }: PodGroup, { pod }: Stall, now: number): string {
  if (!pod)
    return workload?.replicaFailure
      ? 'Remove the cause of that rejection'
      : `Fix the cause that "${kubectl} describe ${name}" shows`
  if (pod.isTerminating) return 'Check its node and its finalizers'
  const hasRun = pod.hasStarted && [undefined, CRASH_LOOP].includes(findFailure(pod, now)?.reason)
  return `Fix the cause that "${kubectl} ${hasRun ? 'logs' : 'describe'} ${kubectlName(pod)}" shows`
}
