/**
 * Keeps an operator whose watch is behind from applying an outdated spec, after another operator has applied a newer one. It
 * rereads the AccountSet for a plan that adds a privilege or seems to be a repair. The retry reads the current spec.
 */
import { sleep, timeLimit, whenAborted } from '../../../src/core/time-limit.ts'
import { coalesce } from '../../databases/coalesce.ts'
import type { ReconcileOptions } from '../../databases/database.ts'
import { isRevoked } from '../../databases/desired-user.ts'
import { Rejection } from '../../databases/errors.ts'
import type { Privilege } from '../../databases/privilege.ts'
import type { UserStep } from './plan-types.ts'
import type { Planned, RepairTracker } from './repairs.ts'

/** Long enough for a healthy API server, so that a stream of revocations does not keep new users from their privileges. */
const GIVE_WAY_MS = 250

/** Resolves to false if the spec has changed or a revocation cannot wait for the answer, and to undefined if the call fails. */
export type SpecReread = () => Promise<boolean | undefined>

/** The users of a sweep that ask at the same time share one call. */
export function createSpecReread({
  observer,
  revocationWaiting = new AbortController().signal,
}: ReconcileOptions): SpecReread {
  async function giveWay(): Promise<false> {
    if (!revocationWaiting.aborted) await whenAborted(revocationWaiting).catch(() => undefined)
    await sleep(GIVE_WAY_MS)
    return false
  }
  return coalesce<void, boolean | undefined>(async () =>
    observer ? Promise.race([observer.isSpecCurrent(), giveWay()]) : true,
  )
}

/** Call this before each step of a plan. It throws a `Rejection` if the step must not run. */
export type StepCheck = (step: UserStep) => Promise<void>

/**
 * Starts the check of a plan, which takes at most `milliseconds`. Call this under the user's mutex. It throws a `Rejection`
 * if no step may run.
 */
export async function checkSpec(
  { repairs, isSpecCurrent }: { readonly repairs: RepairTracker; readonly isSpecCurrent: SpecReread },
  planned: Planned,
  milliseconds: number,
): Promise<StepCheck> {
  const isRepair = !isRevoked(planned.desired) && repairs.isRepair(planned)
  const addition = findAddition(planned)
  if (!isRepair && addition === undefined) return async () => undefined

  const limit = timeLimit(milliseconds)
  const timeout = whenAborted(limit.signal).catch(() => undefined)
  const asking = Promise.race([isSpecCurrent(), timeout]).finally(limit.clear)
  // The other operator's work looks like drift. Undoing it could take a privilege from a running application.
  if (isRepair && (await asking) === false) throw new Rejection('Pending', HAS_CHANGED)

  return async (step) => {
    if (step !== addition?.step) return
    const isCurrent = await asking
    if (isCurrent === false) throw new Rejection('Pending', HAS_CHANGED)
    // Without an answer, a user that loses its old privileges still gets their replacement.
    if (isCurrent === undefined && !addition.followsRemoval) throw new Rejection('Pending', CANNOT_REREAD)
  }
}

const HAS_CHANGED = 'The AccountSet or one of its passwords has just changed.'
const CANNOT_REREAD = 'The operator could not read the AccountSet again. Check the Kubernetes API.'

/**
 * Finds the step from which the plan gives the user more than it has. On PostgreSQL, a change of the access level replaces
 * one role with another, although a lower level adds nothing and a higher one removes nothing. Unlike a team member, an entry
 * keeps a privilege until its replacement may be granted, because an application would have neither in between.
 */
function findAddition({ desired: { levelRoles = [], identity }, plan: { steps } }: Planned) {
  const privilegesIn = (action: UserStep['do']) =>
    steps.flatMap((step) => (step.do === action && 'privileges' in step ? step.privileges : []))
  const rankOf = (privilege: Privilege) =>
    'memberOf' in privilege ? levelRoles.indexOf(privilege.memberOf) : -1
  const exceeds = (privileges: readonly Privilege[], others: readonly Privilege[]) =>
    privileges.some((each) => rankOf(each) < 0 || !others.some((other) => rankOf(other) > rankOf(each)))

  const [granted, revoked] = [privilegesIn('grant'), privilegesIn('revokePrivileges')]
  if (!exceeds(granted, revoked)) return undefined
  const followsRemoval = exceeds(revoked, granted)
  const removalWaits = !followsRemoval || identity === undefined
  const step = steps.find((each) => each.do === 'grant' || (each.do === 'revokePrivileges' && removalWaits))
  return { step, followsRemoval }
}
