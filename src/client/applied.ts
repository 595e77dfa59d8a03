/** Reads the outcome from a Credential, or from the response to a mint or revoke request. */
import { NOTICE_REASONS, type NoticeReason } from '../core/notice.ts'
import { toHeaderText } from '../core/warning-header.ts'
import type { Condition, Credential, Issued } from './api.ts'

interface WithConditions {
  readonly status: Pick<Issued['status'], 'applied' | 'conditions'>
}

export const findApplied = ({ status }: WithConditions): Condition | undefined =>
  status.conditions?.find(({ type }) => type === 'Applied')

/** Finds what blocks a stored revocation. Without a wait, a response has the condition only in that case. */
export const findBlocker = (issued: WithConditions): Condition | undefined =>
  issued.status.applied === undefined ? findApplied(issued) : undefined

/** Whether nothing will apply the revocation. Any other blocker only delays it. */
export const lacksAccountSet = (applied: Condition | undefined): boolean =>
  applied?.reason === 'AccountSetMissing'

/** Whether a later change has replaced the one of this response, so that the Credential no longer reports on it. */
export function isSuperseded(issued: Issued['status'], { status: { password } }: Credential): boolean {
  if (issued.password === undefined) {
    // The next job may take a released slot at once. The operator finishes the revocation before it sets that password.
    if (issued.slot !== undefined) return false
    // A later revocation has the same effect, and during an outage, people repeat the request.
    if (password.origin === 'Revoked') return false
  }
  const hasIds = issued.id !== undefined && password.id !== undefined
  return password.at !== issued.issuedAt || (hasIds && password.id !== issued.id)
}

/** Judges the condition `Applied`. Only `pending` is worth waiting for. */
export function judgeCondition(
  applied: Condition | undefined,
  accountSet: string | undefined,
): 'applied' | 'failed' | 'unreported' | 'pending' {
  if (applied === undefined) return 'unreported'
  if (applied.status === 'True') return 'applied'
  // Other operators may report a failure of the previous password.
  const isFinal = applied.reason === 'Stale' || (accountSet && applied.reason === 'Failed')
  if (isFinal || lacksAccountSet(applied)) return 'failed'
  return applied.status === 'Unknown' && applied.reason !== 'Unreadable' ? 'unreported' : 'pending'
}

/**
 * Whether the deletion of the Credential confirms this revocation. That does not hold for a member, who reads under the
 * team's name, which is deleted before their user is locked.
 */
export const isAppliedByRemoval = ({ isRemoved, person }: Issued['status']): boolean =>
  isRemoved === true && person === undefined

/** Returns the reason that a response gives for one of its Warning headers. Most warnings have none. */
export function reasonOf(warning: string, { status }: Issued): NoticeReason | undefined {
  const notice = status.notices?.find(({ message }) => toHeaderText(message) === warning)
  return NOTICE_REASONS.find((reason) => reason === notice?.reason)
}
