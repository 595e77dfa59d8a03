/** Ends a reconciliation that has nothing more to do: reviews the consumers, and decides when to look at them again. */

import { findCondition, type Login, type LoginStatus } from '../../../src/k8s/crds/login.ts'
import { describeError } from '../../k8s/call-error.ts'
import type { Consumer } from '../consumers/consumers.ts'
import { type Health, isAtRisk, reviewHealth } from '../health/health.ts'
import { findEndOfOldPassword } from '../health/pod-password.ts'
import { judgeNextRotation } from '../obstacles/review.ts'
import type { ObservedState } from '../plan/step.ts'
import { lastDelivery } from '../secret/last-delivery.ts'
import type { Delivery } from '../secret/secret.ts'
import type { Reviews, State } from '../status.ts'
import { digestConsumers, isIdle } from './idle.ts'
import { report } from './report.ts'
import type { LoginServices, Memory } from './services.ts'
import type { ConsumerView } from './workloads.ts'

/** In these states the Secret has a working password, so the controller checks whether the next rotation would work. */
const REVIEWED: readonly State['reason'][] = [
  'Delivered',
  'RotationBlocked',
  'Invalid',
  'Overlapping',
  'WaitingForRollout',
  'WaitingForPods',
]
const FIRST_REVIEW_MS = 5000
/**
 * Limits the pause between reviews for a while after a rotation. An application that has saved its password fails soon
 * afterwards, and its owner is probably watching.
 */
const AFTER_ROTATION = { forMs: 300_000, longestPauseMs: 30_000 }

interface Context {
  readonly services: LoginServices
  readonly observed: ObservedState
  readonly memory: Memory
  readonly consumerView: ConsumerView
}

/** Reviews the consumers, writes the status, and returns the state. For `Delivered`, `until` covers the next review. */
export async function reportState(context: Context, state: State): Promise<State> {
  const { services, observed, memory } = context
  const last = lastDelivery(observed.login, observed.secret)
  const reviews = last ? await review(context, last, state) : {}
  memory.stalledSince = reviews.health?.stalledSince
  if (reviews.health) memory.hasSeenLockout = reviews.health.hasLockout
  const current = withLockout(state, reviews.health)
  const status = await report(services, observed, current, reviews)

  const recheckAt = reviews.health?.recheckAt
  if (!last || state.reason !== 'Delivered') return { ...current, recheckAt }
  const nextReview = findNextReview(observed, last, status)
  return { ...current, recheckAt, until: Math.min(state.until ?? nextReview, nextReview) }
}

/** Evaluates the consumers for `Degraded` and `Rotatable`, as far as the state needs. A failure is not rethrown. */
async function review({ observed, memory, consumerView }: Context, last: Delivery, state: State) {
  const checksNextRotation = REVIEWED.includes(state.reason)
  const reviews: { rotatable?: Reviews['rotatable']; health?: Health } = {}
  // In the other states, list the consumers only if a password change may have broken the application.
  if (!checksNextRotation && !isAtRisk(observed, last)) return reviews
  const judgeHealth = (found: readonly Consumer[]) => {
    const consumers = consumerView.withRestarts(observed, found)
    return reviewHealth(observed, { last, state, consumers, stalledSince: memory.stalledSince })
  }
  try {
    const consumers = await consumerView.forReview(observed)
    reviews.health = judgeHealth(consumers)
    if (!checksNextRotation) return reviews
    // Try the restarts as dry runs, to find those that an admission policy would reject.
    const tried = await consumerView.withTrials(observed, consumers)
    reviews.rotatable = { finding: judgeNextRotation(observed, last, tried) }
    if (isIdle(observed, reviews.health, tried)) memory.idleConsumers = digestConsumers(consumers)
  } catch (error) {
    if (checksNextRotation) reviews.rotatable = describeFailedReview(observed.login, error)
  }
  return reviews
}

/**
 * Returns the `Rotatable` condition for a failed review, or undefined to leave it as it is. An earlier finding that
 * blocks stays until a review succeeds. `Ready` is not affected.
 */
function describeFailedReview(login: Login, error: unknown): Reviews['rotatable'] {
  if (findCondition(login, 'Rotatable')?.status === 'False' || login.spec.rotation?.skipChecks)
    return undefined
  const message = describeError(error)
  return { finding: { type: 'Rotatable', status: 'Unknown', reason: 'NotChecked', message } }
}

/**
 * Copies the `Degraded` message about locked-out pods to the state. People read `Ready` first, so it must not give
 * different advice for the same pods.
 */
function withLockout(state: State, health: Health | undefined): State {
  const isLockout = state.reason === 'WaitingForPods' && health?.degraded?.reason === 'PodsLockedOut'
  return isLockout ? { ...state, message: health.degraded.message } : state
}

/**
 * Returns the time of the next review of the consumers: soon after the status changes, and then at growing intervals. A
 * timer is needed because workload changes do not trigger a reconciliation.
 */
function findNextReview(observed: ObservedState, last: Delivery, { conditions = [] }: LoginStatus): number {
  const transitions = conditions.map(({ lastTransitionTime }) => Date.parse(lastTransitionTime))
  const endedAt = findEndOfOldPassword(observed, last)
  const changedAt = Math.max(endedAt, ...transitions)
  const pauseMs = Math.max(Math.abs(observed.now - changedAt), FIRST_REVIEW_MS)
  const hasJustRotated = last.revision > 1 && observed.now - endedAt < AFTER_ROTATION.forMs
  return observed.now + (hasJustRotated ? Math.min(pauseMs, AFTER_ROTATION.longestPauseMs) : pauseMs)
}
