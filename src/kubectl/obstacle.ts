/** Reports a revocation that is stored, although the mint service knows that its AccountSet cannot apply it now. */
import type { Condition, Issued } from '../client/client.ts'
import { toHeaderText } from '../core/warning-header.ts'

/** The condition Applied of a response. Without a wait, it is present only if something blocks the revocation. */
export const findObstacle = ({ status }: Issued): Condition | undefined =>
  status.applied === undefined ? status.conditions?.find(({ type }) => type === 'Applied') : undefined

/** Whether nothing will apply the revocation. Any other obstacle only delays it. */
export const lacksAccountSet = (applied: Condition | undefined): boolean =>
  applied?.reason === 'AccountSetMissing'

/** Whether a warning of the response repeats its obstacle, for clients that do not read the condition. */
export function repeatsObstacle(warning: string, issued: Issued): boolean {
  const obstacle = findObstacle(issued)
  return obstacle !== undefined && warning.endsWith(toHeaderText(obstacle.message))
}

/** A line for standard error. `subject` names the accounts. */
export function describeObstacle(subject: string, obstacle: Condition): string {
  const severity = lacksAccountSet(obstacle) ? 'error' : 'warning'
  return `${severity}: the revocation of ${subject} is stored but not applied, so assume that the password still works. ${obstacle.message}`
}
