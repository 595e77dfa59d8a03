/** Determines the progress of a rotation request from the Login status. */
import { kubectlIn } from '../../controllers/logins/consumers/remedies.ts'
import { hasOutage } from '../../controllers/logins/health/health.ts'
import { reportsLockout } from '../../controllers/logins/health/lockouts.ts'
import { shortList } from '../../src/core/lists.ts'
import {
  findCondition,
  isRevoking,
  type Login,
  readyCondition,
  rotationRequest,
} from '../../src/k8s/crds/login.ts'

type Stage =
  /** The status is from before the request, or from before a later change of the Login. */
  | { readonly is: 'unseen' }
  | { readonly is: 'running' | 'finished'; readonly step: string }
  | { readonly is: 'stopped'; readonly step?: string; readonly why: string }

export type Progress = Stage & {
  /** Whether the Login has delivered a password since the request. Undefined if it could not be read. */
  readonly hasDelivered?: boolean
  /** The current step, if it is one that every rotation goes through and there is no outage. */
  readonly routine?: RoutineStep | undefined
  /** A description of the outage, if the application is down. */
  readonly outage?: string | undefined
  /** Whether the Login has reported an outage since the request. It does so only if that needs intervention. */
  readonly hasNewOutage?: boolean
}

interface RoutineStep {
  /** A short line to print instead of the Login's message, which also has advice for a step that is stuck. */
  readonly summary: string
  /** The time after which the step counts as unusually slow. */
  readonly usualMs: number
}

/** Determines how far the rotation has come. `requested` is the Login as the request has left it. */
export const judgeProgress = (requested: Login, current: Login): Progress => ({
  ...findStage(requested, current),
  hasDelivered: hasNewPassword(requested, current),
  routine: hasOutage(current) ? undefined : findRoutineStep(current),
  outage: describeOutage(current),
  hasNewOutage: hasOutage(current) && !hasOutage(requested),
})

const MAX_NAMED_WORKLOADS = 5

/**
 * Describes an outage from the Degraded condition, and from the restarted workloads that have no ready pod. A rotation
 * can finish before the new pods are ready, and sooner than the Login controller reports an outage.
 */
function describeOutage(login: Login): string | undefined {
  const degraded = findCondition(login, 'Degraded')
  const down = login.status?.restarts?.filter(({ hasReadyPod }) => !hasReadyPod) ?? []
  const workloads = down.map(({ workload }) => workload)
  const problem = `${shortList(workloads, MAX_NAMED_WORKLOADS)} ${down.length > 1 ? 'have' : 'has'} no ready pod`
  if (degraded && hasOutage(login))
    return down.length > 0 && reportsLockout(login) ? `${problem}. ${degraded.message}` : degraded.message
  if (down.length === 0) return undefined

  const check = `${kubectlIn(login.metadata.namespace)} get ${workloads.slice(0, MAX_NAMED_WORKLOADS).join(' ')}`
  return down.some(({ wasServing }) => wasServing)
    ? `${problem} yet, and cannot serve until a new one is ready: see "${check}"`
    : `${problem}, and had none before the restart: see "${check}"`
}

function findRoutineStep(login: Login): RoutineStep | undefined {
  const reason = readyCondition(login)?.reason
  const step = (text: string, usualMs: number) => ({ summary: `${reason}: ${text}`, usualMs })
  switch (reason) {
    case 'WaitingForEngine':
      return step(isRevoking(login) ? 'revoking the old password' : 'applying the new password', 15_000)
    case 'WaitingForPods':
      return step('waiting for the old pods to be replaced', 90_000)
    case 'WaitingForSessions':
      return step('waiting until the old user has no sessions', 45_000)
    default:
      return undefined
  }
}

function findStage(requested: Login, current: Login): Stage {
  if (current.metadata.uid !== requested.metadata.uid)
    return { is: 'stopped', why: 'the Login was deleted and created again. Run this command again' }
  const ready = readyCondition(current)
  if (ready?.observedGeneration !== current.metadata.generation) return { is: 'unseen' }

  const step = `${ready.reason}: ${ready.message}`
  // The Login controller reports an invalid schedule only after it has served every request.
  const isAtRest = ready.status === 'True' || ready.reason === 'Invalid'
  if (isAtRest && hasNewPassword(requested, current)) return { is: 'finished', step }
  const isStalled = findCondition(current, 'Stalled')?.status === 'True'
  if (!isAtRest && !isStalled) return { is: 'running', step }

  if (!hasSameRequest(requested, current)) return { is: 'stopped', step, why: REPLACED }
  if (isAtRest) return { is: 'stopped', step, why: 'the rotation was given up, and the password is the same' }
  if (ready.reason === 'Revoked') return { is: 'stopped', step, why: REVOKED }
  return { is: 'stopped', step, why: BLOCKED }
}

const REPLACED =
  'something has changed spec.rotation.request before the rotation finished. If a GitOps tool applies this Login, commit a new value there'
const REVOKED = 'somebody has revoked the password meanwhile. To deliver a new one, run this command again'
const BLOCKED =
  'the Login requires manual intervention: see its last message. The rotation resumes automatically once the problem is fixed'

const hasSameRequest = (requested: Login, current: Login): boolean =>
  rotationRequest(current) === rotationRequest(requested)

/**
 * Whether the Login has delivered a password since the request. That of a later request counts too, because its
 * rotation also comes after this one.
 */
function hasNewPassword(requested: Login, current: Login): boolean {
  const { active, delivering = [] } = requested.status ?? {}
  const id = current.status?.active?.id
  if (id === undefined || id === active?.id) return false
  // A password whose delivery had already started may have reached the Secret before the request. The Login controller
  // then rotates again, if it still sees the request.
  const wasUnderWay = delivering.some((password) => password.id === id)
  return !wasUnderWay || hasSameRequest(requested, current)
}
