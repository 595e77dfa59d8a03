/**
 * One pass over one Login: read, plan, carry the step out, and repeat until there is nothing to do for now. Then write
 * the status.
 */

import { CallError } from '../../controller/call-error.ts'
import type { Login } from '../login.ts'
import { plan } from '../plan/plan.ts'
import type { LoginStep, Seen } from '../plan/step.ts'
import { readDelivery } from '../secret/secret.ts'
import type { State } from '../status.ts'
import { carryOut, SecretRefused } from './act.ts'
import { type Known, observe } from './observe.ts'
import { report, reportFailure, reportRest } from './report.ts'
import type { LoginServices, Memory } from './services.ts'
import { createReaders, type Readers } from './workloads.ts'

export type { LoginServices, Memory }

/** A rotation has at most seven steps. Many more mean that something else keeps undoing them. */
const MAX_STEPS = 20

/**
 * Never rejects. Returns undefined if the Login is gone. The pass reads the Login again, so `cached` may be old.
 * With `isOnlyTimer`, only the time has changed: a Login at rest then does not wake a function that has scaled to zero.
 */
export async function runPass(
  services: LoginServices,
  cached: Login,
  memory: Memory,
  { isOnlyTimer = false } = {},
): Promise<State | undefined> {
  const known: Known = { login: cached }
  if (!isOnlyTimer) memory.accountsAtRest = undefined
  try {
    const state = await takeSteps(services, known, memory).catch((error) =>
      reportRefusal(services, known, error),
    )
    memory.failures = 0
    return state
  } catch (error) {
    memory.failures = (memory.failures ?? 0) + 1
    return reportFailure(services, known, memory.failures, error)
  }
}

/** A refused Secret is a state of the Login, and not a failure to retry. Rethrows any other error. */
async function reportRefusal(services: LoginServices, known: Known, error: unknown): Promise<State> {
  if (!(error instanceof SecretRefused)) throw error
  await report(services, known, error.state)
  return error.state
}

async function takeSteps(services: LoginServices, known: Known, memory: Memory): Promise<State | undefined> {
  const readers = createReaders(services, memory)
  let renderedFor: number | undefined
  for (let steps = 0; steps < MAX_STEPS; steps += 1) {
    const remembered = memory.accountsAtRest
    memory.accountsAtRest = undefined
    const seen = await observe(services, known, memory, remembered)
    if (!seen) return undefined
    const { generation } = seen.login.metadata
    const step = await decide({ ...seen, hasRendered: renderedFor === generation }, readers)
    const isDelivered = step.do === 'rest' && step.state.reason === 'Delivered'
    // Remembered accounts can only confirm that nothing is due. For any other step, read them and plan again.
    if (remembered && !isDelivered) continue
    if (isDelivered) {
      memory.held = undefined
      memory.accountsAtRest = seen.accounts
    }
    if (step.do === 'rest') {
      startCountingSessionChecks(memory, seen, step.state)
      return reportRest(services, seen, step.state, readers)
    }
    if (step.do === 'render') renderedFor = generation
    await carryOut({ services, seen, known, memory, readers }, step)
  }
  throw new CallError('something else keeps changing the Secret or a workload')
}

/** The planner waits for sessions only when the old pods are gone. */
function startCountingSessionChecks(memory: Memory, { secret }: Seen, { reason }: State): void {
  const id = readDelivery(secret)?.id
  if (reason === 'WaitingForSessions' && id) memory.sessions ??= { id, checks: new Map() }
  else if (reason === 'WaitingForPods') memory.sessions = undefined
}

async function decide(seen: Seen, readers: Readers): Promise<LoginStep> {
  const step = plan(seen)
  if (step.do !== 'find-readers') return step
  const found = step.triesRestarts ? await readers.beforeRotation(seen) : await readers.current(seen)
  return plan({ ...seen, readers: found })
}
