/** Reports the result of a reconciliation in the status, in Events and in the log. */
import { isDeepStrictEqual } from 'node:util'
import {
  findCondition,
  fullName,
  LOGIN_API_VERSION,
  type Login,
  type LoginStatus,
  readyCondition,
  rotationRequest,
} from '../../../src/k8s/crds/login.ts'
import { describeError, isConflict } from '../../k8s/call-error.ts'
import { type EventContent, sendEvent } from '../../runtime/report.ts'
import { requestBeforeRevoke } from '../plan/revoked.ts'
import { keepDelivering, lastDelivery } from '../secret/last-delivery.ts'
import { nextStatus, REASONS, type Reviews, type State, state } from '../status.ts'
import type { PartialObservation } from './observe.ts'
import type { LoginServices } from './services.ts'

/** Writes the status if it has changed, and emits Events for the notable changes. Returns the new status. */
export async function report(
  services: LoginServices,
  { login, secret, accounts }: PartialObservation,
  current: State,
  reviews: Reviews = {},
): Promise<LoginStatus> {
  const last = lastDelivery(login, secret)
  const active = last && accounts?.get(fullName(last))
  const isLive = active?.consents && active.origin === 'Minted'
  // A Login that is `Revoked` despite a request was revoked after it. Record that request as observed, so that it does not
  // count as new and undo the revocation if the Secret and its claim are lost.
  const isOverruled = current.reason === 'Revoked' && rotationRequest(login) !== ''
  // The next `status.observedRequest`. While the active account has no minted password, it otherwise keeps its old value,
  // so that a new request still differs from it.
  const request = last && (isLive || isOverruled ? rotationRequest(login) : requestBeforeRevoke(login, last))
  const delivering = keepDelivering(login, last, accounts)
  const status = nextStatus(login, current, { last, delivering, request, reviews, now: services.now() })
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), login.status)) return status

  await services.cluster.setStatus(login, status)
  for (const content of findEvents(login, current, status)) await announce(services, login, content)
  return status
}

/** Returns the Events for a status change: one for each reason that is new and deserves attention. */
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

/** The status does not show a conflict, or the failure of a Login that was ready, until this many failures in a row. */
const QUIET_FAILURES = 5

/** Logs a failed reconciliation and returns the state `CallFailed`. See `QUIET_FAILURES` for when the status shows it. */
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

/** Emits an Event for the Login, and logs it. */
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
