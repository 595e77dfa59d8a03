/**
 * Words the *blocker* of a revocation for the plugins. This is a condition in which the mint service reports why the
 * revocation may not take effect, such as a missing AccountSet.
 */
import { lacksAccountSet } from '../../src/client/applied.ts'
import type { Condition } from '../../src/client/client.ts'

/** Returns the message that explains why a stored revocation is not known to be applied. `subject` names the accounts. */
export function describeBlocker(subject: string, blocker: Condition): string {
  const severity = lacksAccountSet(blocker) ? 'error' : 'warning'
  return `${severity}: the revocation of ${subject} is stored but not known to be applied, so assume that the password still works. ${blocker.message}`
}
