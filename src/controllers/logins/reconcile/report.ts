/** Reports the result of a reconciliation in the status, in Events and in the log. */
import { isDeepStrictEqual } from 'node:util'
import { describeError, isConflict } from '../../../k8s/client/call-error.ts'
import {
  findCondition,
  fullName,
  LOGIN_API_VERSION,
  type Login,
  type LoginStatus,
  readyCondition,
  rotationRequest,
} from '../../../k8s/crds/login.ts'
import { type EventContent, sendEvent } from '../../runtime/report.ts'
import { findEndOfOldPassword, review } from '../obstacles/review.ts'
import { requestBeforeRevoke } from '../plan/revoked.ts'
import type { ObservedState } from '../plan/step.ts'
import { keepDelivering, lastDelivery } from '../secret/record.ts'
import type { Delivery } from '../secret/secret.ts'
import { type Finding, nextStatus, REASONS, type State, state } from '../status.ts'
import type { PartialObservation } from './observe.ts'
import type { LoginServices } from './services.ts'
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
/** An application that has saved its password fails soon after a rotation, and its owner is probably watching. */
const AFTER_ROTATION = { forMs: 300_000, longestPauseMs: 30_000 }

/** Writes the status when there is nothing more to do. Returns the state, with the time of the next reconciliation. */
export async function reportRest(
  services: LoginServices,
  observed: ObservedState,
  rest: State,
  consumerView: ConsumerView,
): Promise<State> {
  const last = lastDelivery(observed.login, observed.secret)
  if (!last || !REVIEWED.includes(rest.reason)) {
    await report(services, observed, rest)
    return rest
  }
  const findings = await consumerView.forReview(observed).then(
    (found) => review(observed, last, found),
    (error) => describeFailedReview(observed.login, error),
  )
  const status = await report(services, observed, rest, findings)
  if (rest.reason !== 'Delivered') return rest
  const nextReview = findNextReview(observed, last, status)
  return { ...rest, until: Math.min(rest.until ?? nextReview, nextReview) }
}

/** A Login that works stays ready. Earlier findings stay until a review succeeds. */
function describeFailedReview(login: Login, error: unknown): readonly Finding[] | undefined {
  const hasFinding = findCondition(login, 'Degraded') || findCondition(login, 'Rotatable')?.status === 'False'
  if (hasFinding || login.spec.rotation?.skipChecks) return undefined
  return [{ type: 'Rotatable', status: 'Unknown', reason: 'NotChecked', message: describeError(error) }]
}

/**
 * Workload changes do not trigger a reconciliation, so the consumers are reviewed soon after the status changes and
 * then at growing intervals.
 */
function findNextReview(observed: ObservedState, last: Delivery, { conditions = [] }: LoginStatus): number {
  const transitions = conditions.map(({ lastTransitionTime }) => Date.parse(lastTransitionTime))
  const endedAt = findEndOfOldPassword(observed, last)
  const changedAt = Math.max(endedAt, ...transitions)
  const pauseMs = Math.max(Math.abs(observed.now - changedAt), FIRST_REVIEW_MS)
  const hasJustRotated = last.revision > 1 && observed.now - endedAt < AFTER_ROTATION.forMs
  return observed.now + (hasJustRotated ? Math.min(pauseMs, AFTER_ROTATION.longestPauseMs) : pauseMs)
}

/** Writes the status, if it has changed. */
export async function report(
  services: LoginServices,
  { login, secret, accounts }: PartialObservation,
  current: State,
  findings?: readonly Finding[],
): Promise<LoginStatus> {
  const last = lastDelivery(login, secret)
  const active = last && accounts?.get(fullName(last))
  const isLive = active?.consents && active.origin === 'Minted'
  // After a revocation, keep the old observedRequest, so that a new request still differs from it.
  const request = last && (isLive ? rotationRequest(login) : requestBeforeRevoke(login, last))
  const delivering = keepDelivering(login, last, accounts)
  const status = nextStatus(login, current, { last, delivering, request, findings, now: services.now() })
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), login.status)) return status

  await services.cluster.setStatus(login, status)
  for (const content of findEvents(login, current, status)) await announce(services, login, content)
  return status
}

/** Emits an Event when a reason first appears, unless it requires no attention. */
function findEvents(
  before: Login,
  current: State,
  { conditions = [] }: LoginStatus,
): readonly EventContent[] {
  const events: EventContent[] = []
  for (const { type, status, reason, message } of conditions) {
    const isWarning = type === 'Degraded' || (type === 'Rotatable' && status !== 'True')
    const earlier = findCondition(before, type)
    const hasChanged = earlier?.reason !== reason || earlier.status !== status
    if (isWarning && hasChanged) events.push({ reason, note: message, isWarning })
  }

  const { reason, message } = current
  const needsHelp = REASONS[reason] === 'blocked' || REASONS[reason] === 'stalled'
  const isNotable = needsHelp || reason === 'WaitingForPods' || reason === 'WaitingForRollout'
  const isNew = readyCondition(before)?.reason !== reason
  if (isNotable && isNew) events.push({ reason, note: message, isWarning: needsHelp })
  return events
}

/** After this many failures in a row, the status shows even a conflict, or the failure of a Login that was ready. */
const QUIET_FAILURES = 5

export async function reportFailure(
  services: LoginServices,
  partial: PartialObservation,
  failures: number,
  error: unknown,
): Promise<State> {
  const { login } = partial
  const failed = state('CallFailed', describeError(error))
  services.log(isConflict(error) ? 'debug' : 'warn', 'pass_failed', {
    login: fullName(login.metadata),
    error: failed.message,
  })
  const ready = readyCondition(login)
  const isReady = ready?.status === 'True' && ready.observedGeneration === login.metadata.generation
  const mayStayQuiet = (isReady || isConflict(error)) && failures < QUIET_FAILURES
  if (!mayStayQuiet) await report(services, partial, failed).catch(() => undefined)
  return failed
}

/** Logs a step and emits its Event. */
export async function announce(services: LoginServices, login: Login, content: EventContent): Promise<void> {
  const { namespace, name, uid } = login.metadata
  services.log(content.isWarning ? 'warn' : 'info', 'login', {
    login: fullName(login.metadata),
    reason: content.reason,
    message: content.note,
  })
  const regarding = { apiVersion: LOGIN_API_VERSION, kind: 'Login', namespace, name, uid }
  await sendEvent(services, services.controllerId, { action: 'Deliver', regarding }, content)
}
