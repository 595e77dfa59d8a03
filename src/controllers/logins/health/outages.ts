/** Finds the workloads that mintonce has left unable to log in or without a ready pod, and says how to restore them. */
import { countFitting } from '../../../core/lists.ts'
import { type Login, listDownWorkloads, secretName, type WorkloadRestart } from '../../../k8s/crds/login.ts'
import { type Consumer, isBatch, isReadyPod, kubectlName } from '../consumers/consumers.ts'
import { CRASH_LOOP } from '../consumers/pod-status.ts'
import { kubectlIn } from '../consumers/remedies.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Delivery } from '../secret/secret.ts'
import type { State } from '../status.ts'
import { findLockedOutPods, isInvalidated } from './lockouts.ts'
import { findFailure, isServing, isStarting, type PodGroup } from './pods.ts'
import { findStall, type Stall } from './stalls.ts'

export const OUTAGE_REASONS = ['PodsLockedOut', 'WorkloadDown'] as const

export interface Outage {
  readonly reason: (typeof OUTAGE_REASONS)[number]
  /** As kubectl names it. */
  readonly workload: string
  /** Continues a sentence that starts with the workload's name. */
  readonly effect: string
  /** The cause and the remedy. Undefined while the outage is ending on its own, as in a healthy rotation. */
  readonly advice: string | undefined
  /** What the workload is doing, for an outage that has no advice. */
  readonly progress: string
}

export interface Situation {
  readonly observed: ObservedState
  readonly last: Delivery
  /** The state of the Ready condition. */
  readonly rest: State
  readonly groups: ReadonlyMap<string, PodGroup>
  readonly restarts: readonly WorkloadRestart[]
}

/** The command must fit into the message. Any other pods are named once these are gone. */
const MAX_PODS_LENGTH = 200

export function findOutages(situation: Situation): readonly Outage[] {
  const { observed, last, groups, restarts } = situation
  const pods = [...groups.values()].flatMap((group) => group.pods)
  const lockedOut = new Set(findLockedOutPods(observed, last, pods))
  const down = new Set(listDownWorkloads(restarts))
  return [...groups.values()].flatMap((group) => {
    const oldPods = group.pods.filter((pod) => lockedOut.has(pod))
    if (oldPods.length > 0) return describeLockout(situation, group, oldPods)
    return down.has(group.name) ? describeDowntime(situation, group) : []
  })
}

function describeLockout(situation: Situation, group: PodGroup, pods: readonly Consumer[]): Outage {
  const { observed, last, rest } = situation
  const replacements = group.pods.filter((pod) => !pods.includes(pod))
  return {
    reason: 'PodsLockedOut',
    workload: group.name,
    effect: `has ${pods.length === 1 ? 'a pod' : `${pods.length} pods`} whose password no longer works`,
    advice: isInvalidated(observed, last)
      ? adviseOnDelivery(observed.login, rest)
      : adviseOnOldPods(observed, group, pods),
    progress: describeProgress(observed, { ...group, pods: replacements }),
  }
}

/** Replacing the pods cannot help while the Secret has no working password. */
function adviseOnDelivery(login: Login, { reason, message, until }: State): string | undefined {
  const isPlannedWait = reason === 'WaitingForEngine' && until !== undefined
  if (isPlannedWait) return undefined
  const { name, namespace } = login.metadata
  const cause = `Secret ${secretName(login)} has no working password`
  return reason === 'Revoked'
    ? `${cause}, because it was revoked. To restore service, run: mintonce rotate ${name} -n ${namespace}`
    : `${cause}, and the Login controller cannot deliver a new one (${reason}): ${message}`
}

function adviseOnOldPods({ login, now }: ObservedState, group: PodGroup, pods: readonly Consumer[]) {
  const stall = findStall(group, pods, now)
  if (!stall) return undefined
  const kubectl = kubectlIn(login.metadata.namespace)
  if (pods.some(({ controller }) => !controller)) return `${stall.cause}: delete the pod and create it again`

  const doomed = pods.slice(0, countFitting(pods.map(kubectlName), MAX_PODS_LENGTH))
  const command = `${kubectl} delete ${doomed.map(kubectlName).join(' ')}`
  const hasSurvivor = group.pods.some((pod) => !doomed.includes(pod) && isServing(pod, now))
  const sentences = [stall.cause]
  if (pods.some(isBatch)) sentences.push('Deleting a pod of a Job counts toward its backoffLimit')
  else if (!hasSurvivor && doomed.some(isReadyPod))
    sentences.push('The fix stops its last ready pod before a replacement is ready')
  // Once the cause is fixed, the rollout may replace some of the pods by itself.
  sentences.push(
    stall.yieldsToDeletion
      ? `To restore service, run: ${command}`
      : `${adviseOnCause(kubectl, group, stall, now)}, and then run: ${command} --ignore-not-found`,
  )
  return sentences.join('. ')
}

function describeDowntime({ observed, last, rest }: Situation, group: PodGroup): Outage {
  const stall = findStall(group, [], observed.now)
  return {
    reason: 'WorkloadDown',
    workload: group.name,
    effect: 'was serving before its restart, and now has no ready pod',
    advice: isInvalidated(observed, last)
      ? adviseOnDelivery(observed.login, rest)
      : stall && adviseOnDowntime(observed, group, stall),
    progress: describeProgress(observed, group),
  }
}

/** A pod that will never become ready looks like a slow one until its deadline. */
function describeProgress({ login, now }: ObservedState, { workload, pods }: PodGroup): string {
  const starting = pods.find((pod) => isStarting(pod, workload, now))
  if (!starting) return 'Its pods are being replaced'
  const name = kubectlName(starting)
  return `${name} is not ready yet: see "${kubectlIn(login.metadata.namespace)} describe ${name}"`
}

/** After the fix, Kubernetes may back off for many minutes. The command makes it try again at once. */
function adviseOnDowntime({ login, now }: ObservedState, group: PodGroup, stall: Stall): string {
  const kubectl = kubectlIn(login.metadata.namespace)
  const { cause, pod } = stall
  const hint =
    pod?.hasStarted && !pod.isTerminating
      ? `. If it has saved the old username or password, replace them with those in Secret ${secretName(login)}`
      : ''
  const fix = `${cause}${hint}. ${adviseOnCause(kubectl, group, stall, now)}`
  if (pod?.isTerminating || group.workload?.kind === 'rollout') return fix
  // A StatefulSet does not replace a pod that is unready, even if its template changes.
  const isStuck = pod && group.workload?.kind === 'statefulset'
  const command = isStuck ? `delete ${kubectlName(pod)}` : `rollout restart ${group.name}`
  return `${fix}, and then run: ${kubectl} ${command}`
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
