/** Validates the reason that a user enters in the dialog for minting or revoking (`confirm.tsx`). */
import type { Credential } from '../../client/client.ts'
import { findReasonProblem } from '../../core/reason.ts'
import type { Verb } from './request.ts'

/** Whether the request requires a reason. Revoking never does, so that nothing delays the response to a leaked password. */
export const needsReason = (verb: Verb, { spec }: Credential): boolean =>
  verb === 'mint' && spec.requireReason === true

/** Explains why the dialog does not send this reason. The server would reject it too. */
export function checkReason(reason: string, isRequired: boolean): string | undefined {
  if (reason === '') return isRequired ? 'A reason is required to mint this password.' : undefined
  const problem = findReasonProblem(reason)
  return problem && `The reason ${problem}.`
}
