/**
 * A phase of the planner for a Login that was recreated with an older Secret. Its status is empty, so only its workloads
 * show that their pods have a later password, which the restore may have invalidated.
 */
import { wasRestartedForOther } from '../consumers/old-pods.ts'
import { render } from '../secret/secret.ts'
import type { IntactDelivery, LoginStep, ObservedState } from './step.ts'

/**
 * Marks the delivery as rolling if a workload was last restarted for another password, so that it is restarted again. A
 * rotation then follows, because that other password had replaced this one.
 */
export function resumeAfterRestore(
  { login, consumers }: ObservedState,
  { last, secret, credentials, active }: IntactDelivery,
): LoginStep | undefined {
  // The CRD defaults `observedGeneration` to -1, which means that the controller has not reported on this Login yet. If
  // `delivering` is set, the controller has begun a delivery itself, so the Secret is not a restored one.
  const isNew = login.status?.observedGeneration === -1 && login.status.delivering === undefined
  if (!isNew || last.isRolling || login.spec.restart === false) return undefined
  if (!consumers) return { do: 'find-consumers' }
  if (!consumers.some((consumer) => wasRestartedForOther(consumer, login, last))) return undefined
  // A server may have read a lone account's password only at its first start. A rotation would undo the restore of that one.
  const mayRotate = active.accountSet !== undefined || login.spec.credentials.names.length > 1
  const delivery = { ...last, isRolling: true, ...(mayRotate && { wasRetired: true }) }
  return { do: 'record', secret: render(login, secret, credentials, delivery) }
}
