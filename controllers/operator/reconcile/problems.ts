/** Decides which problem the status reports for an AccountSet as a whole. */
import { ONLY_LACKS_DATABASE } from '../../../src/core/missing-database.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { describeError, isConflict } from '../../k8s/call-error.ts'
import type { Observed } from './observe.ts'
import { report } from './report.ts'
import type { OperatorServices } from './services.ts'
import { type Answer, nextStatus, type Problem, type Row } from './status.ts'

/**
 * How many retries pass before the status reports a conflicting write to a Secret, or an error that aborts the
 * reconciliation.
 */
const QUIET_RETRIES = 5

/** Returns the failed write to a Secret that the status should report, if any. */
export const findReportable = (failures: readonly Error[], retries: number): Error | undefined =>
  failures.find((error) => !isConflict(error) || retries >= QUIET_RETRIES)

/** Returns the most urgent problem of the AccountSet as a whole. `failure` is the error of a failed write to a Secret. */
export function findProblem(
  { server }: Observed,
  answer: Answer,
  failure: Error | undefined,
  rows: readonly Row[],
): Problem | undefined {
  if ('problem' in answer) return answer.problem
  if (failure) return toProblem(failure)
  // A row that is not applied explains the condition Ready by itself. It is more urgent than the problems below, such as
  // a future revocation that would fail (`cannotRevoke`), or a CA that cannot be published to clients.
  if (rows.some(({ state }) => state !== 'Applied')) return undefined
  const ofDatabase = answer.lacksDatabase && `${ONLY_LACKS_DATABASE} ${answer.lacksDatabase}`
  const unprepared = answer.cannotRevoke ?? ofDatabase ?? answer.poolerAuth?.message
  if (unprepared) return { reason: 'NotPrepared', message: unprepared }
  const caProblem = server.clientCa?.problem ?? server.tunnelEnd?.ca.problem
  return caProblem ? { reason: 'AdminSecretUnusable', message: caProblem } : undefined
}

const toProblem = (error: unknown): Problem => ({ reason: 'CallFailed', message: describeError(error) })

/**
 * Logs an error that aborted the reconciliation. The status reports it only after `QUIET_RETRIES`, and never for a
 * conflict, so that a brief failure of the API server does not change the status.
 */
export async function reportFailure(
  services: OperatorServices,
  set: AccountSet,
  retries: number,
  error: unknown,
): Promise<AccountSet> {
  const problem = toProblem(error)
  const accountSet = `${set.metadata.namespace}/${set.metadata.name}`
  services.log(isConflict(error) ? 'debug' : 'warn', 'pass_failed', { accountSet, error: problem.message })
  if (retries < QUIET_RETRIES || isConflict(error)) return set
  const users = (set.status?.users ?? []).map(({ sessions: _sessions, ...user }) => user)
  const status = nextStatus(set, { ...set.status, users }, problem, services.now())
  return report(services, set, status).catch(() => set)
}
