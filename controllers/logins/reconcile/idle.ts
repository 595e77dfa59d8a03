/** Decides whether a Login is idle. `../resync.ts` skips a delivered, idle Login in most resyncs. */
import { hash } from 'node:crypto'
import { fullName, type Login } from '../../../src/k8s/crds/login.ts'
import type { LoginAccount } from '../accounts.ts'
import { type Consumer, isPod } from '../consumers/consumers.ts'
import type { Health } from '../health/health.ts'
import { isServing } from '../health/pods.ts'
import type { ObservedState } from '../plan/step.ts'

export const digestConsumers = (consumers: readonly Consumer[]): string =>
  hash('sha256', JSON.stringify(consumers))

/**
 * Whether the Login needs no reconciliation until its consumers change, a watch reports a change, or a timer is due.
 * `consumers` must include the results of the restart dry runs.
 */
export function isIdle(
  { login, accounts, now }: ObservedState,
  health: Health,
  consumers: readonly Consumer[],
): boolean {
  // `restarts` lists the workloads that have yet to prove that they work with the new password.
  if (health.degraded || health.restarts.length > 0) return false
  // The verdict on a pod that is not serving can change with time alone.
  if (consumers.some((consumer) => isPod(consumer) && !isServing(consumer, now))) return false
  // Only another dry run shows that an admission policy allows the restart again.
  if (consumers.some(({ restartRejection }) => restartRejection)) return false
  return [...accounts.values()].every((account) => isCoveredByWatch(login, account))
}

/** Whether the watch of the accounts can be relied on to wake the Login when this account changes. */
function isCoveredByWatch(login: Login, { deliverTo, applied, unequalUsers }: LoginAccount): boolean {
  // A watch event wakes the Login that the account names in `deliverTo`. With `--consent rbac`, it may name none.
  if (deliverTo !== fullName(login.metadata)) return false
  // This reconciliation could not read the engine's report. The watch reads it separately and may have had no error, so no
  // event would announce the recovery.
  if (applied.reason === 'Unreadable') return false
  // The watch sends an event when the two users of an entry start or stop differing, but not when the difference changes.
  return unequalUsers === undefined
}
