/** The state of a Login at the end of a reconciliation, and the status that reports it. */

import { tidy, toTimestamp } from '../../src/core/text.ts'
import {
  findCondition,
  type Login,
  type LoginCondition,
  type LoginStatus,
  type WorkloadRestart,
} from '../../src/k8s/crds/login.ts'
import { findScheduleProblem, nextScheduled } from './schedule.ts'
import type { Delivery, PasswordRef } from './secret/secret.ts'

/**
 * The reasons of the Ready condition. `waiting` resolves on its own. `blocked` needs a change elsewhere, which may
 * already be in progress. `stalled` needs manual intervention, so GitOps tools stop waiting.
 */
export const REASONS = {
  Delivered: 'ready',
  WaitingForEngine: 'waiting',
  WaitingForRollout: 'waiting',
  WaitingForPods: 'waiting',
  WaitingForSessions: 'waiting',
  WaitingForHelper: 'waiting',
  Overlapping: 'waiting',
  WaitingForAccount: 'blocked',
  EngineRefuses: 'blocked',
  BackingOff: 'blocked',
  CallFailed: 'blocked',
  Invalid: 'stalled',
  SecretUnusable: 'stalled',
  Revoked: 'stalled',
  RotationBlocked: 'stalled',
} as const

/** The result of a reconciliation: the content of the Ready condition, and when to reconcile again. */
export interface State {
  readonly reason: keyof typeof REASONS
  readonly message: string
  /** The object that the Login is waiting for, as kubectl names it. */
  readonly waitingFor?: string
  /** Some of the old pods that the Login is waiting for have a password that no longer works. */
  readonly hasLockedOutPods?: true
  /** When this state changes by itself or, for `Delivered`, the next review is due. A timer for it replaces polling. */
  readonly until?: number | undefined
  /** The latest time for the next reconciliation. Unlike `until`, it does not replace polling. */
  readonly recheckAt?: number | undefined
  /** The Login counts as ready, although its reason is not `Delivered`, as with `spec.readyDuringOverlap`. */
  readonly isReady?: boolean
}

/** A condition without its times. */
export type UntimedCondition = Pick<LoginCondition, 'type' | 'status' | 'reason' | 'message'>

export const state = (
  reason: State['reason'],
  message: string,
  more: Pick<State, 'waitingFor' | 'hasLockedOutPods' | 'until' | 'recheckAt' | 'isReady'> = {},
): State => ({ reason, message: tidy(message), ...more })

/**
 * The first scheduled time after the last delivery, or after a later rotation was abandoned. Several missed times therefore
 * cause only one rotation. Undefined if the schedule is missing, suspended or invalid.
 */
export function nextRotationTime({ spec: { rotation } }: Login, last: Delivery): number | undefined {
  if (findScheduleProblem(rotation)) return undefined
  return nextScheduled(rotation, Date.parse(last.abandonedAt ?? last.at))
}

/**
 * What a reconciliation has found out about the consumers. If a part is missing here, the status keeps its old value. If a
 * part is present without a finding, its condition is removed.
 */
export interface Reviews {
  readonly rotatable?: { readonly finding: UntimedCondition | undefined } | undefined
  readonly health?: {
    readonly degraded: UntimedCondition | undefined
    readonly restarts: readonly WorkloadRestart[]
  }
}

interface Progress {
  /** The latest delivery. Undefined before the first one. */
  readonly last: Delivery | undefined
  /** The passwords that the controller was about to deliver, and that the record does not contain. */
  readonly delivering: readonly PasswordRef[]
  /** The value for `observedRequest`. */
  readonly request: string | undefined
  readonly reviews: Reviews
  readonly now: number
}

export function nextStatus(
  login: Login,
  { reason, message, waitingFor, hasLockedOutPods, isReady }: State,
  { last, delivering, request, reviews: { rotatable, health }, now }: Progress,
): LoginStatus {
  const observedGeneration = login.metadata.generation
  function toCondition(finding: UntimedCondition): LoginCondition {
    const before = findCondition(login, finding.type)
    const lastTransitionTime =
      before?.status === finding.status ? before.lastTransitionTime : toTimestamp(now)
    return { ...finding, message: tidy(finding.message), observedGeneration, lastTransitionTime }
  }
  const status = reason === 'Delivered' || isReady ? 'True' : 'False'
  const ready = toCondition({ type: 'Ready', status, reason, message })
  const stalled =
    REASONS[reason] === 'stalled' && !isReady ? [{ ...ready, type: 'Stalled', status: 'True' } as const] : []
  const reviewed = [
    rotatable ? rotatable.finding && toCondition(rotatable.finding) : findCondition(login, 'Rotatable'),
    health ? health.degraded && toCondition(health.degraded) : findCondition(login, 'Degraded'),
  ]
  const restarts = health?.restarts ?? login.status?.restarts

  // After the active password was revoked, the schedule does not replace it.
  const next = last && reason !== 'Revoked' ? nextRotationTime(login, last) : undefined
  return {
    observedGeneration,
    active: last && { namespace: last.namespace, name: last.name, id: last.id, revision: last.revision },
    retiring: last?.retiring.length ? last.retiring : undefined,
    // The status holds the claim only until the first delivery creates the Secret.
    claim: last ? undefined : login.status?.claim,
    delivering: delivering.length > 0 ? delivering : undefined,
    restarts: restarts?.length ? restarts : undefined,
    observedRequest: request,
    lastRotationTime: last?.at,
    nextRotationTime: next === undefined ? undefined : toTimestamp(next),
    waitingFor,
    hasLockedOutPods,
    conditions: [ready, ...stalled, ...reviewed.filter((condition) => condition !== undefined)],
  }
}
