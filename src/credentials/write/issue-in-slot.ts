/** Mints a parallel password. If another request takes the slot first, it tries another one. */
import { fail, type Result } from '../../core/result.ts'
import type { Account, Target } from '../account.ts'
import { declaredByTeam } from '../find/declared-by-team.ts'
import { findFreeSlot, type SlotServices } from '../team/free-slot.ts'
import type { Member } from '../team/member.ts'
import { type IssueOptions, type IssueResult, type IssueServices, issue } from './issue.ts'

/**
 * The maximum number of slots to try. Each attempt takes about three calls to Kubernetes, and Cloudflare allows one
 * request as few as 32.
 */
const MAX_ATTEMPTS = 4

/**
 * Mints in a free slot, starting with `account`. At most one write is stored. Fails with `no_free_slot`, or as `issue`
 * does.
 */
export async function issueInSlot(
  services: IssueServices & SlotServices,
  target: Target,
  account: Account,
  options: IssueOptions,
  lostBefore: readonly Member[] = [],
): Promise<Result<IssueResult>> {
  const { member } = account
  if (!member) return rejectOutsideTeam(target.name)
  const issued = await issue(services, target, account, options)
  const hasLostRace =
    !issued.ok && issued.failure.reason === 'credential_changed' && issued.failure.isLostRace
  if (!hasLostRace) return issued

  const lost = [...lostBefore, member]
  if (lost.length === MAX_ATTEMPTS) {
    const why = `other requests took each of the ${MAX_ATTEMPTS} slots that this one tried`
    return fail({ reason: 'no_free_slot', name: target.name, why })
  }
  const slot = await findFreeSlot(services, member, { lost, signal: options.signal })
  const next = slot.ok ? declaredByTeam(slot.value, false) : slot
  return next.ok ? issueInSlot(services, target, next.value, options, lost) : next
}

function rejectOutsideTeam(name: string): Result<never> {
  const message =
    'this account has only one password: for jobs that overlap, add a team to spec.teams of an AccountSet, and mint by the name of the team'
  const causes = [{ reason: 'FieldValueInvalid', field: 'spec.parallel', message }]
  return fail({ reason: 'request_invalid', name, causes })
}
