/** Recognizes a revocation that is stored, although the mint service knows that its AccountSet cannot apply it now. */
import { toHeaderText } from '../core/warning-header.ts'
import type { Condition, Issued } from './api.ts'

/** The condition Applied of a response. Without a wait, it is present only if something blocks the revocation. */
export const findObstacle = ({
  status,
}: {
  readonly status: Pick<Issued['status'], 'applied' | 'conditions'>
}): Condition | undefined =>
  status.applied === undefined ? status.conditions?.find(({ type }) => type === 'Applied') : undefined

/** Whether nothing will apply the revocation. Any other obstacle only delays it. */
export const lacksAccountSet = (applied: Condition | undefined): boolean =>
  applied?.reason === 'AccountSetMissing'

/** Whether a warning of the response repeats its obstacle, for clients that do not read the condition. */
export function repeatsObstacle(warning: string, issued: Issued): boolean {
  const obstacle = findObstacle(issued)
  return obstacle !== undefined && warning.endsWith(toHeaderText(obstacle.message))
}
