/**
 * Reconciles one Login: reads, plans, carries out the step, and repeats until there is nothing to do for now. Then it
 * writes the status.
 */

import type { Login } from '../../../src/k8s/crds/login.ts'
import { CallError } from '../../k8s/call-error.ts'
import { plan } from '../plan/plan.ts'
import type { LoginStep, ObservedState } from '../plan/step.ts'
import { readDelivery } from '../secret/secret.ts'
import type { State } from '../status.ts'
import { carryOut, SecretRejected } from './act.ts'
import { observe, type PartialObservation } from './observe.ts'
import { report, reportFailure } from './report.ts'
import { reportState } from './report-state.ts'
import type { LoginServices, Memory } from './services.ts'
import { type ConsumerView, createConsumerView } from './workloads.ts'

export type { LoginServices, Memory }

/** The step limit of one reconciliation. A rotation takes about seven, so reaching it means that something undoes them. */
const MAX_STEPS = 20

/**
 * Reconciles the Login and returns its state, or undefined if it is gone or was recreated. Never rejects. `cached` may be
 * stale, because the Login is read again. `isOnlyTimer` means that only a timer has triggered this run. A delivered Login
 * with nothing due then reuses its cached accounts, and does not wake a mint service that has scaled to zero.
 */
export async function reconcileLogin(
  services: LoginServices,
  cached: Login,
  memory: Memory,
  { isOnlyTimer = false } = {},
): Promise<State | undefined> {
  const partial: PartialObservation = { login: cached }
  if (!isOnlyTimer) memory.cachedAccounts = undefined
  try {
    const state = await takeSteps(services, partial, memory).catch((error) =>
      reportRejection(services, partial, error),
    )
    memory.failures = 0
    return state
  } catch (error) {
    memory.failures = (memory.failures ?? 0) + 1
    return reportFailure(services, partial, memory.failures, error)
  }
}

/**
 * Reports a Secret that the API server has rejected as a state of the Login, not a failure to retry. Rethrows other
 * errors.
 */
async function reportRejection(
  services: LoginServices,
  partial: PartialObservation,
  error: unknown,
): Promise<State> {
  if (!(error instanceof SecretRejected)) throw error
  await report(services, partial, error.state)
  return error.state
}

/** Observes, plans and carries out steps until the planner returns `stop`, and then writes the status. */
async function takeSteps(
  services: LoginServices,
  partial: PartialObservation,
  memory: Memory,
): Promise<State | undefined> {
  const consumerView = createConsumerView(services, memory)
  // The Login's generation at the last `render` step. The Secret is rendered only once for each, in case a webhook mutates
  // it.
  let renderedFor: number | undefined
  for (let steps = 0; steps < MAX_STEPS; steps += 1) {
    const remembered = memory.cachedAccounts
    memory.cachedAccounts = undefined
    const observed = await observe(services, partial, memory, remembered)
    if (!observed) return undefined
    const { generation } = observed.login.metadata
    const step = await decide({ ...observed, hasRendered: renderedFor === generation }, consumerView)
    const isDelivered = step.do === 'stop' && step.state.reason === 'Delivered'
    // Remembered accounts can only confirm that nothing is due. For any other step, read them and plan again.
    if (remembered && !isDelivered) continue
    if (isDelivered) {
      memory.held = undefined
      memory.cachedAccounts = observed.accounts
    }
    if (step.do === 'stop') {
      startCountingSessionChecks(memory, observed, step.state)
      const reported = await reportState({ services, observed, memory, consumerView }, step.state)
      return withEarlierRecheck(reported, step.state)
    }
    if (step.do === 'render') renderedFor = generation
    await carryOut({ services, observed, partial, memory, consumerView }, step)
  }
  throw new CallError('something else keeps changing the Secret or a workload')
}

/** Keeps the earlier `recheckAt` of the two states, because both the planner and the review of the pods can set one. */
const withEarlierRecheck = (reported: State, { recheckAt }: State): State =>
  recheckAt === undefined
    ? reported
    : { ...reported, recheckAt: Math.min(recheckAt, reported.recheckAt ?? recheckAt) }

/**
 * Starts counting the operator's session checks when the planner first waits for sessions, which it does only once the
 * old pods are gone. Discards the count if the planner waits for pods again.
 */
function startCountingSessionChecks(memory: Memory, { secret }: ObservedState, { reason }: State): void {
  const id = readDelivery(secret)?.id
  if (reason === 'WaitingForSessions' && id) memory.sessions ??= { id, checks: new Map() }
  else if (reason === 'WaitingForPods') memory.sessions = undefined
}

/** Runs the planner. If it asks for the consumers, reads them and runs it again. */
async function decide(observed: ObservedState, consumerView: ConsumerView): Promise<LoginStep> {
  const step = plan(observed)
  if (step.do !== 'find-consumers') return step
  const found = step.triesRestarts
    ? await consumerView.beforeRotation(observed)
    : await consumerView.current(observed)
  return plan({ ...observed, consumers: found, isListDenied: consumerView.isListDenied() })
}
