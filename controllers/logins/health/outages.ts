/** Finds the workloads that cannot log in or have no ready pod after a password change. */
import { countFitting, shortList } from '../../../src/core/lists.ts'
import { listDownWorkloads } from '../../../src/k8s/crds/login.ts'
import type { Consumer } from '../consumers/consumers.ts'
import { findPasswordKeys } from '../consumers/password-keys.ts'
import { allKeys, takesAny } from '../consumers/uses.ts'
import { adviseOnDowntime, adviseOnOldPods, adviseOnSecret, describeProgress } from './advice.ts'
import { isInvalidated } from './lockouts.ts'
import { type PodGroup, wantsPods } from './pods.ts'
import type { Situation } from './situation.ts'
import { findStall } from './stalls.ts'

export const OUTAGE_REASONS = ['PodsLockedOut', 'WorkloadDown'] as const
/** The length limit for the list of containers, which must leave room for the command at the end of the message. */
const MAX_CONTAINERS_LENGTH = 50

export interface Outage {
  readonly reason: (typeof OUTAGE_REASONS)[number]
  /** As kubectl names it. */
  readonly workload: string
  /** What is wrong with the workload. It continues a sentence that starts with the workload's name. */
  readonly effect: string
  /** The cause and the remedy. Undefined while the outage is ending on its own, as in a healthy rotation. */
  readonly advice: string | undefined
  /** What the workload is doing, for an outage that has no advice. */
  readonly progress: string
}

/**
 * Returns at most one outage for each workload or bare pod. A lockout takes precedence over a workload that is down, which
 * is one that `status.restarts` lists without a ready pod.
 */
export function findOutages(situation: Situation): readonly Outage[] {
  const { observed, last, groups, restarts, lockouts } = situation
  const lockedOut = new Set(lockouts.lockedOut)
  const down = new Set(listDownWorkloads(restarts))
  const isSecretInvalid = isInvalidated(observed, last)
  const passwordKeys = findPasswordKeys(observed, last)
  /**
   * Whether the workload has no started pod, and its next pod would get an invalid password. Replacing the pods does not
   * end a lockout while the Secret has no working password. Pods that do not use this Secret may still serve, so a workload
   * with such pods does not count.
   */
  const awaitsInvalidPassword = (group: PodGroup) =>
    isSecretInvalid &&
    wantsPods(group) &&
    takesAny(group.workload ? allKeys(group.workload.uses) : [], passwordKeys) &&
    !group.pods.some(({ hasStarted, isTerminating }) => hasStarted && !isTerminating) &&
    !group.workload?.podsWithoutSecret

  return [...groups.values()].flatMap((group) => {
    const pods = group.pods.filter((pod) => lockedOut.has(pod))
    if (pods.length > 0 || awaitsInvalidPassword(group)) return describeLockout(situation, group, pods)
    return down.has(group.name) ? describeDowntime(situation, group) : []
  })
}

export const countPods = ({ length }: readonly Consumer[]): string =>
  length === 1 ? 'a pod' : `${length} pods`

function describeLockedOutPods(pods: readonly Consumer[]): string {
  if (pods.length === 0) return 'has no pod that can log in'
  const isBarePod = pods.some(({ controller }) => !controller)
  return isBarePod
    ? 'has a password that no longer works'
    : `has ${countPods(pods)} whose password no longer works`
}

/**
 * Names the containers that have the old password. One may be a sidecar that never logs in, which only a person can tell.
 */
function nameContainers({ lockouts }: Situation, pods: readonly Consumer[]): string {
  const names = [...new Set(pods.flatMap(lockouts.findStaleContainers))]
  if (names.length === 0) return ''
  const list = shortList(names, countFitting(names, MAX_CONTAINERS_LENGTH))
  return `, in ${names.length === 1 ? 'container' : 'containers'} ${list}`
}

function describeLockout(situation: Situation, group: PodGroup, pods: readonly Consumer[]): Outage {
  const { observed, last } = situation
  const replacements = group.pods.filter((pod) => !pods.includes(pod))
  return {
    reason: 'PodsLockedOut',
    workload: group.name,
    effect: `${describeLockedOutPods(pods)}${nameContainers(situation, pods)}`,
    advice: isInvalidated(observed, last)
      ? adviseOnSecret(situation)
      : adviseOnOldPods(situation, group, pods),
    progress: describeProgress(observed, { ...group, pods: replacements }),
  }
}

function describeDowntime(situation: Situation, group: PodGroup): Outage {
  const { observed, last } = situation
  const stall = findStall(group, [], observed.now)
  return {
    reason: 'WorkloadDown',
    workload: group.name,
    effect: 'has no ready pod after a password change',
    advice: isInvalidated(observed, last)
      ? adviseOnSecret(situation)
      : stall && adviseOnDowntime(observed, group, stall),
    progress: describeProgress(observed, group),
  }
}
