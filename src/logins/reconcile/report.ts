/** How a pass ends: the status, Events and log lines. */
import { isDeepStrictEqual } from 'node:util'
import { describeError, isConflict } from '../../controller/call-error.ts'
import { type News, sendEvent } from '../../controller/report.ts'
import {
  findCondition,
  fullName,
  LOGIN_API_VERSION,
  type Login,
  type LoginStatus,
  readyCondition,
  rotationRequest,
} from '../login.ts'
import { findEndOfOldPassword, review } from '../obstacles/review.ts'
import { requestBeforeRevoke } from '../plan/revoked.ts'
import type { Seen } from '../plan/step.ts'
import { keepDelivering, lastDelivery } from '../secret/record.ts'
import type { Delivery } from '../secret/secret.ts'
import { type Finding, nextStatus, REASONS, type State, state } from '../status.ts'
import type { Known } from './observe.ts'
import type { LoginServices } from './services.ts'
import type { Readers } from './workloads.ts'

/** In these states the Secret has a working password, so the pass reviews whether the next rotation would work. */
const REVIEWED: readonly State['reason'][] = [
  'Delivered',
  'RotationBlocked',
  'Invalid',
  'Overlapping',
  'WaitingForPods',
]
const FIRST_REVIEW_MS = 5000
/** An application that has saved its password fails soon after a rotation, and its owner is probably watching. */
const AFTER_ROTATION = { forMs: 300_000, longestPauseMs: 30_000 }

/** Writes the status of a pass that has nothing more to do. Returns the state, with the time of the next pass. */
export async function reportRest(
  services: LoginServices,
  seen: Seen,
  rest: State,
  readers: Readers,
): Promise<State> {
  const last = lastDelivery(seen.login, seen.secret)
  if (!last || !REVIEWED.includes(rest.reason)) {
    await report(services, seen, rest)
    return rest
  }
  const findings = await readers.forReview(seen).then(
    (found) => review(seen, last, found),
    (error) => describeFailedReview(seen.login, error),
  )
  const status = await report(services, seen, rest, findings)
  if (rest.reason !== 'Delivered') return rest
  const nextReview = findNextReview(seen, last, status)
  return { ...rest, until: Math.min(rest.until ?? nextReview, nextReview) }
}

/** A Login that works stays ready. Earlier findings stay until a review succeeds. */
function describeFailedReview(login: Login, error: unknown): readonly Finding[] | undefined {
  const hasFinding = findCondition(login, 'Degraded') || findCondition(login, 'Rotatable')?.status === 'False'
  if (hasFinding || login.spec.rotation?.skipChecks) return undefined
  return [{ type: 'Rotatable', status: 'Unknown', reason: 'NotChecked', message: describeError(error) }]
}

/** A change of a workload starts no pass. So the helper reviews them soon after a change, and then at growing intervals. */
function findNextReview(seen: Seen, last: Delivery, { conditions = [] }: LoginStatus): number {
  const transitions = conditions.map(({ lastTransitionTime }) => Date.parse(lastTransitionTime))
  const endedAt = findEndOfOldPassword(seen, last)
  const changedAt = Math.max(endedAt, ...transitions)
  const pauseMs = Math.max(Math.abs(seen.now - changedAt), FIRST_REVIEW_MS)
  const hasJustRotated = last.revision > 1 && seen.now - endedAt < AFTER_ROTATION.forMs
  return seen.now + (hasJustRotated ? Math.min(pauseMs, AFTER_ROTATION.longestPauseMs) : pauseMs)
}

/** Writes the status, if it has changed. */
export async function report(
  services: LoginServices,
  { login, secret, accounts }: Known,
  current: State,
  findings?: readonly Finding[],
): Promise<LoginStatus> {
  const last = lastDelivery(login, secret)
  const active = last && accounts?.get(fullName(last))
  const isLive = active?.consents && active.origin === 'Minted'
  // After a revoke, keep the old observedRequest, so that a new request still differs from it.
  const request = last && (isLive ? rotationRequest(login) : requestBeforeRevoke(login, last))
  const delivering = keepDelivering(login, last, accounts)
  const status = nextStatus(login, current, { last, delivering, request, findings, now: services.now() })
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), login.status)) return status

  await services.cluster.setStatus(login, status)
  for (const news of findNews(login, current, status)) await announce(services, login, news)
  return status
}

/** A reason gets an Event when it appears, unless it needs nobody's attention. */
function findNews(before: Login, current: State, { conditions = [] }: LoginStatus): readonly News[] {
  const news: News[] = []
  for (const { type, status, reason, message } of conditions) {
    const isWarning = type === 'Degraded' || (type === 'Rotatable' && status !== 'True')
    const earlier = findCondition(before, type)
    const hasChanged = earlier?.reason !== reason || earlier.status !== status
    if (isWarning && hasChanged) news.push({ reason, note: message, isWarning })
  }

  const { reason, message } = current
  const needsHelp = REASONS[reason] === 'blocked' || REASONS[reason] === 'stalled'
  const isNotable = needsHelp || reason === 'WaitingForPods'
  const isNew = readyCondition(before)?.reason !== reason
  if (isNotable && isNew) news.push({ reason, note: message, isWarning: needsHelp })
  return news
}

/** After this many failures in a row, the status shows even a conflict, or the failure of a Login that was ready. */
const QUIET_FAILURES = 5

export async function reportFailure(
  services: LoginServices,
  known: Known,
  failures: number,
  error: unknown,
): Promise<State> {
  const { login } = known
  const failed = state('CallFailed', describeError(error))
  services.log(isConflict(error) ? 'debug' : 'warn', 'pass_failed', {
    login: fullName(login.metadata),
    error: failed.message,
  })
  const ready = readyCondition(login)
  const isReady = ready?.status === 'True' && ready.observedGeneration === login.metadata.generation
  const mayStayQuiet = (isReady || isConflict(error)) && failures < QUIET_FAILURES
  if (!mayStayQuiet) await report(services, known, failed).catch(() => undefined)
  return failed
}

/** Logs a step, and makes its Event. */
export async function announce(services: LoginServices, login: Login, news: News): Promise<void> {
  const { namespace, name, uid } = login.metadata
  services.log(news.isWarning ? 'warn' : 'info', 'login', {
    login: fullName(login.metadata),
    reason: news.reason,
    message: news.note,
  })
  const regarding = { apiVersion: LOGIN_API_VERSION, kind: 'Login', namespace, name, uid }
  await sendEvent(services, services.helper, { action: 'Deliver', regarding }, news)
}
