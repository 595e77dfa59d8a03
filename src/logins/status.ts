/** Where a Login stands when the helper has nothing to do for now, and how its status says so. */
import { cutBytes, toTimestamp, visible } from '../core/text.ts'
import { findScheduleProblem, type Login, type LoginStatus, nextScheduled, readyCondition } from './login.ts'
import type { Delivery } from './secret.ts'

/**
 * The reasons of the condition Ready. `waiting` ends by itself. `blocked` needs a change elsewhere, which may be on its
 * way. `stalled` needs a person, so GitOps tools stop waiting.
 */
export const REASONS = {
  Delivered: 'ready',
  WaitingForEngine: 'waiting',
  WaitingForPods: 'waiting',
  WaitingForHelper: 'waiting',
  Overlapping: 'waiting',
  WaitingForAccount: 'blocked',
  EngineRefuses: 'blocked',
  BackingOff: 'blocked',
  CallFailed: 'blocked',
  Invalid: 'stalled',
  SecretUnusable: 'stalled',
  Revoked: 'stalled',
} as const

export interface State {
  readonly reason: keyof typeof REASONS
  readonly message: string
  /** An object, as kubectl names it. */
  readonly waitingFor?: string
  /** When time alone changes this state. */
  readonly until?: number | undefined
  /** The Login is ready, although the reason is not `Delivered`. */
  readonly isReady?: boolean
}

export const state = (
  reason: State['reason'],
  message: string,
  more: Pick<State, 'waitingFor' | 'until'> = {},
): State => ({ reason, message: cutBytes(visible(message), 1024), ...more })

/** `request` is the value for `observedRequest`. */
export function nextStatus(
  login: Login,
  { reason, message, waitingFor }: State,
  { last, request, now }: { last: Delivery | undefined; request: string | undefined; now: number },
): LoginStatus {
  const { rotation } = login.spec
  const observedGeneration = login.metadata.generation
  const status = reason === 'Delivered' ? 'True' : 'False'
  const before = readyCondition(login)
  const lastTransitionTime = before?.status === status ? before.lastTransitionTime : toTimestamp(now)
  const common = { reason, message, observedGeneration, lastTransitionTime }
  const isScheduled = last && reason !== 'Revoked' && !findScheduleProblem(rotation)
  const next = isScheduled ? nextScheduled(rotation, Date.parse(last.at)) : undefined
  return {
    observedGeneration,
    active: last && { namespace: last.namespace, name: last.name, id: last.id, revision: last.revision },
    retiring: last?.retiring.length ? last.retiring : undefined,
    observedRequest: request,
    lastRotationTime: last?.at,
    nextRotationTime: next === undefined ? undefined : toTimestamp(next),
    waitingFor,
    conditions: [
      { type: 'Ready', status, ...common },
      ...(REASONS[reason] === 'stalled' ? [{ type: 'Stalled', status: 'True', ...common } as const] : []),
    ],
  }
}
