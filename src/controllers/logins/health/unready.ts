/** An application that has saved its password passes every check, and fails only when that password is revoked. */
import { withOthers } from '../../../core/lists.ts'
import { findCondition, secretName } from '../../../k8s/crds/login.ts'
import { listedAccounts } from '../accounts.ts'
import { type Consumer, isBatch } from '../consumers/consumers.ts'
import { kubectlIn } from '../consumers/remedies.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Delivery } from '../secret/secret.ts'
import type { Finding } from '../status.ts'
import type { Situation } from './outages.ts'
import { isStarting, type PodGroup } from './pods.ts'

/** A readiness probe may fail briefly for any reason. */
const UNREADY_MS = 30_000
/** A pod that becomes unready later than this after the rotation probably has another reason. */
const BLAME_MS = 3_600_000

export function findUnreadyWorkloads({ observed, last, groups, restarts }: Situation): Finding | undefined {
  if (last.revision < 2) return undefined
  const { login, now } = observed
  const from = Date.parse(last.at)
  const to = findEndOfOldPassword(observed, last) + BLAME_MS
  // Once it is reported, only a ready pod ends the problem.
  const isReported = findCondition(login, 'Degraded')?.reason === 'UnreadyAfterRotation'
  const alreadyDown = restarts.filter(({ wasServing }) => !wasServing).map(({ workload }) => workload)

  function hasFailedAfterRotation({ hasStarted, unreadySince: since }: Consumer): boolean {
    if (!hasStarted || since === undefined) return false
    return now - since >= UNREADY_MS && since >= from && since <= to
  }

  function isFailing({ name, workload, pods: all }: PodGroup): boolean {
    const pods = all.filter((pod) => !isBatch(pod) && !pod.isTerminating)
    const isSlowToStart = pods.some((pod) => pod.hasNeverBeenReady && isStarting(pod, workload, now))
    if ((isSlowToStart && !isReported) || alreadyDown.includes(name)) return false
    return pods.every(({ unreadySince }) => unreadySince !== undefined) && pods.some(hasFailedAfterRotation)
  }

  const [first, ...others] = [...groups.values()].filter(isFailing)
  if (!first) return undefined
  const logs = `${kubectlIn(login.metadata.namespace)} logs ${first.name}`
  return {
    type: 'Degraded',
    status: 'True',
    reason: 'UnreadyAfterRotation',
    message: `${withOthers(first.name, others.length)} has had no ready pod since the rotation: see "${logs}". If it cannot log in, restart it. If it has saved the old username or password, first replace them with those in Secret ${secretName(login)}`,
  }
}

/** When the old account was revoked, or else the time of the delivery. */
export function findEndOfOldPassword({ login, accounts }: ObservedState, last: Delivery): number {
  const revokes = listedAccounts(login, accounts)
    .filter(({ origin }) => origin === 'Revoked')
    .map(({ history }) => Date.parse(history[0]?.at ?? '') || 0)
  return Math.max(Date.parse(last.at), ...revokes)
}
