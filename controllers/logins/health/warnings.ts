/**
 * Finds the problems that set Degraded, but are too uncertain to count as an outage. Each message explains how to check the
 * pods before acting.
 */
import { withOthers } from '../../../src/core/lists.ts'
import { findCondition, secretName } from '../../../src/k8s/crds/login.ts'
import { type Consumer, isTask, kubectlName } from '../consumers/consumers.ts'
import { kubectlIn } from '../consumers/remedies.ts'
import type { UntimedCondition } from '../status.ts'
import { countPods } from './outages.ts'
import { findEndOfOldPassword } from './pod-password.ts'
import {
  findFailure,
  findFailureTime,
  GRACE_MS,
  hasFailed,
  isServing,
  isStarting,
  type PodGroup,
} from './pods.ts'
import type { Situation } from './situation.ts'
import { findStall } from './stalls.ts'

/** A pod that becomes unready later than this after the rotation probably has another reason. */
const AFTER_ROTATION_MS = 3_600_000

export const findWarning = (situation: Situation): UntimedCondition | undefined =>
  findUnreadyWorkloads(situation) ?? findPodsAtRisk(situation)

const warning = (reason: string, message: string): UntimedCondition => ({
  type: 'Degraded',
  status: 'True',
  reason,
  message,
})

/**
 * Warns about workloads that are not in `status.restarts`, but lost all ready pods soon after a rotation. A workload that
 * has served with the new password may still depend on the old one, or may have an unrelated problem.
 */
function findUnreadyWorkloads({ observed, last, groups, restarts }: Situation): UntimedCondition | undefined {
  // The first delivery is not a rotation.
  if (last.revision < 2) return undefined
  const { login, now } = observed
  const from = Date.parse(last.at)
  const to = findEndOfOldPassword(observed, last) + AFTER_ROTATION_MS
  // Once the warning is reported, a pod that is merely starting does not clear it.
  const isReported = findCondition(login, 'Degraded')?.reason === 'UnreadyAfterRotation'

  function hasFailedAfterRotation(pod: Consumer): boolean {
    const since = findFailureTime(pod, now)
    if (!pod.hasStarted || since === undefined) return false
    // Each crash is a new failure, which must not start another grace period.
    const hasLasted = now - since >= GRACE_MS || (isReported && findFailure(pod, now) !== undefined)
    return hasLasted && since >= from && since <= to
  }

  // A batch worker is normally unready between two runs. With `mayHaveBeenKilled`, a failed probe may be the cause instead.
  const isSurelyServing = (pod: Consumer) =>
    isServing(pod, now) && !(pod.lastBatch?.mayHaveBeenKilled && pod.unreadySince !== undefined)

  function isFailing({ name, workload, pods: all }: PodGroup): boolean {
    if (restarts.some((restart) => restart.workload === name)) return false
    const pods = all.filter((pod) => !isTask(pod) && !pod.isTerminating)
    if (!isReported && pods.some((pod) => isStarting(pod, workload, now))) return false
    return !pods.some(isSurelyServing) && pods.some(hasFailedAfterRotation)
  }

  const [first, ...others] = [...groups.values()].filter(isFailing)
  if (!first) return undefined
  const logs = `${kubectlIn(login.metadata.namespace)} logs ${first.name}`
  return warning(
    'UnreadyAfterRotation',
    `${withOthers(first.name, others.length)} has no ready pod. The password changed at ${last.at}, which may be unrelated: see "${logs}". If it cannot log in, restart it. If it has saved the old username or password, first replace them with those in Secret ${secretName(login)}`,
  )
}

/**
 * Warns about pods that have read an invalid password but may never need it again (tasks, and pods in which only finished
 * containers have read it), if no rollout is replacing them. Once reported, the warning stays during a rollout too.
 */
function findPodsAtRisk({ observed, last, groups, lockouts }: Situation): UntimedCondition | undefined {
  const { login, now } = observed
  const isReported = findCondition(login, 'Degraded')?.reason === 'PodsMayBeLockedOut'
  if (!isReported && now < findEndOfOldPassword(observed, last) + GRACE_MS) return undefined
  const atRisk = new Set(lockouts.atRisk)
  const [first, ...others] = [...groups.values()]
    .map((group) => ({ group, pods: group.pods.filter((pod) => atRisk.has(pod)) }))
    .filter(({ group, pods }) => pods.length > 0 && (isReported || findStall(group, pods, now)))
  const pod = first?.pods.find((each) => hasFailed(each, now)) ?? first?.pods[0]
  if (!first || !pod) return undefined

  const name = withOthers(first.group.name, others.length)
  const subject = pod.controller ? `${name} has ${countPods(first.pods)}` : `${name} is a pod`
  const problem = isTask(pod)
    ? `${subject} whose password no longer works. Open connections may keep working, but new connections would fail`
    : `${subject} whose init container read a password that no longer works. This is harmless unless it passed the password on to the application`
  const check = `See "${kubectlIn(login.metadata.namespace)} logs ${kubectlName(pod)}", and delete the pod only if it cannot log in`
  return warning('PodsMayBeLockedOut', `${problem}. ${check}`)
}
