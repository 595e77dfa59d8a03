/**
 * Derives the Degraded condition from the pods. It reports pods whose password no longer works, and workloads that are down
 * after a password change, whatever the cause. `outages.ts` finds the definite failures, and `warnings.ts` the suspected ones.
 */
import { countFitting, shortList } from '../../../src/core/lists.ts'
import { findCondition, type Login, type WorkloadRestart } from '../../../src/k8s/crds/login.ts'
import type { Consumer } from '../consumers/consumers.ts'
import type { ObservedState } from '../plan/step.ts'
import { type Delivery, recordedPasswords } from '../secret/secret.ts'
import type { State, UntimedCondition } from '../status.ts'
import { findLockouts, isInvalidated } from './lockouts.ts'
import { findOutages, OUTAGE_REASONS, type Outage } from './outages.ts'
import { findDeliveryTime, findEndOfOldPassword } from './pod-password.ts'
import { GRACE_MS, groupPods, withoutEarlierRun } from './pods.ts'
import { isNewDelivery, updateRestarts } from './restarts.ts'
import type { Situation } from './situation.ts'
import { findWarning } from './warnings.ts'

/** Changes to pods do not trigger a reconciliation, so a workload that is at risk is checked this often. */
const RECHECK_MS = 10_000
/**
 * How long the frequent checks continue after the old password stops working. This exceeds the default progress deadline. A
 * limit is needed because, without restarts, a pod can stay at risk for months.
 */
const RECHECK_FOR_MS = 900_000
/** The list of other affected workloads must leave room for the command at the end of the message. */
const MAX_OTHERS_LENGTH = 100

export interface Health {
  readonly degraded: UntimedCondition | undefined
  readonly restarts: readonly WorkloadRestart[]
  /** When this process first saw an outage that needs intervention. Set only during the grace period. */
  readonly stalledSince: number | undefined
  /** Some pods are locked out, whether or not that is reported yet. */
  readonly hasLockout: boolean
  /** When to check again. Undefined if there is no outage and `mayFailSoon` is false, or if a revoked Login reports one. */
  readonly recheckAt: number | undefined
}

/** Whether the Login reports locked-out pods or a workload that is down. Any other reason for Degraded is a warning. */
export const hasOutage = (login: Login): boolean =>
  OUTAGE_REASONS.some((reason) => reason === findCondition(login, 'Degraded')?.reason)

/**
 * Whether the application may be failing because of a password change: a problem is already known, a workload has yet to
 * serve with the new password (`status.restarts`), or a recorded password has stopped working. If not, listing the pods can
 * wait.
 */
export const isAtRisk = (observed: ObservedState, last: Delivery): boolean =>
  findCondition(observed.login, 'Degraded') !== undefined ||
  observed.login.status?.restarts !== undefined ||
  observed.hasSeenLockout === true ||
  isNewDelivery(observed.login, last) ||
  recordedPasswords(last).some((password) => isInvalidated(observed, password))

interface Review {
  readonly last: Delivery
  readonly state: State
  readonly consumers: readonly Consumer[]
  /** `Health.stalledSince` of the previous review. */
  readonly stalledSince: number | undefined
}

/**
 * Computes the Degraded condition and `status.restarts`. A new outage is reported only after it has needed intervention for
 * the whole grace period.
 */
export function reviewHealth(observed: ObservedState, review: Review): Health {
  const { login, now } = observed
  const { last, state } = review
  const deliveredAt = findDeliveryTime(observed, last)
  const consumers = review.consumers.map((consumer) => withoutEarlierRun(consumer, deliveredAt))
  const groups = groupPods(consumers)
  const restarts = updateRestarts(observed, last, groups)
  const lockouts = findLockouts(observed, last, consumers)
  const situation = { observed, last, state, groups, restarts, lockouts }
  const outages = findOutages(situation)
  const hasLockout = outages.some(({ reason }) => reason === 'PodsLockedOut')

  // An outage has `advice` only if it needs intervention.
  const stalledSince = outages.some(({ advice }) => advice) ? (review.stalledSince ?? now) : undefined
  const graceEndsAt = (stalledSince ?? Number.POSITIVE_INFINITY) + GRACE_MS
  // A reported outage lasts until the application works again, and not just until a new pod is created.
  const outage = hasOutage(login) || now >= graceEndsAt ? describeOutages(outages) : undefined
  if (outage) {
    // If the Secret's own password was revoked, no timer is needed: only a change to the Login or an account ends that
    // state, and both trigger a reconciliation. `revoked-outages.ts` notices if the pods go away first.
    const isRevoked = state.reason === 'Revoked' && isInvalidated(observed, last)
    const recheckAt = isRevoked ? undefined : now + RECHECK_MS
    return { degraded: outage, restarts, stalledSince: undefined, hasLockout, recheckAt }
  }
  const isWatched = outages.length > 0 || mayFailSoon(situation)
  const recheckAt = isWatched ? Math.min(graceEndsAt, now + RECHECK_MS) : undefined
  return { degraded: findWarning(situation), restarts, stalledSince, hasLockout, recheckAt }
}

/**
 * Whether to keep checking frequently, because a workload has yet to serve with the new password, or a pod has an invalid
 * password that it may still need (`atRisk`). `wasServing` is false only in entries from version 0.8.0.
 */
function mayFailSoon({ observed, last, state, restarts, lockouts }: Situation): boolean {
  if (!restarts.some(({ wasServing }) => wasServing) && lockouts.atRisk.length === 0) return false
  return (
    state.reason === 'WaitingForPods' || observed.now < findEndOfOldPassword(observed, last) + RECHECK_FOR_MS
  )
}

/** Builds the Degraded condition from one outage, preferably one that needs intervention, and names the other workloads. */
function describeOutages(outages: readonly Outage[]): UntimedCondition | undefined {
  const worst = outages.find(({ advice }) => advice) ?? outages[0]
  if (!worst) return undefined
  const { reason, workload, effect, advice, progress } = worst
  const others = outages.filter((each) => each !== worst).map((each) => each.workload)
  const list = shortList(others, countFitting(others, MAX_OTHERS_LENGTH))
  const also = others.length > 0 ? ` (also affected: ${list})` : ''
  const message = `${workload} ${effect}${also}. ${advice ?? progress}`
  return { type: 'Degraded', status: 'True', reason, message }
}
