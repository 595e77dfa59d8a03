/** Reads the condition Applied of a Credential, or of the response to a mint or revoke request. */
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

/** Whether a warning of the response repeats its obstacle, for clients that do not read the condition. */
export function repeatsObstacle(warning: string, issued: Issued): boolean {
  const obstacle = findObstacle(issued)
  return obstacle !== undefined && warning.endsWith(toHeaderText(obstacle.message))
}
