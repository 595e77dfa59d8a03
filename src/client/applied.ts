/** Reads the outcome from a Credential, or from the response to a mint or revoke request. */
import { NOTICE_REASONS, type NoticeReason } from '../core/notice.ts'
import { toHeaderText } from '../core/warning-header.ts'
import type { Condition, Issued } from './api.ts'

interface WithConditions {
  readonly status: Pick<Issued['status'], 'applied' | 'conditions'>
}

export const findApplied = ({ status }: WithConditions): Condition | undefined =>
  status.conditions?.find(({ type }) => type === 'Applied')

/** Finds what blocks a stored revocation. Without a wait, a response has the condition only in that case. */
export const findObstacle = (issued: WithConditions): Condition | undefined =>
  issued.status.applied === undefined ? findApplied(issued) : undefined

/** Whether nothing will apply the revocation. Any other obstacle only delays it. */
export const lacksAccountSet = (applied: Condition | undefined): boolean =>
  applied?.reason === 'AccountSetMissing'

/** Returns the reason that a response gives for one of its Warning headers. Most warnings have none. */
export function reasonOf(warning: string, { status }: Issued): NoticeReason | undefined {
  const notice = status.notices?.find(({ message }) => toHeaderText(message) === warning)
  return NOTICE_REASONS.find((reason) => reason === notice?.reason)
}
