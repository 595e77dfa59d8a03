/**
 * Lets `doctor` show a report about unequal users or blocking code only once, although an AccountSet and a Login both
 * have it.
 */
import { UNEQUAL_USERS } from '../../core/recognized-phrases.ts'
import { utf8 } from '../../core/text.ts'
import type { AccountSet, UserStatus } from '../../k8s/crds/account-set.ts'
import { accountNames, type Login } from '../../k8s/crds/login.ts'

/**
 * Whether one of these AccountSets already reports the problem. `reason` is that of the Login's condition Rotatable.
 * With `-n`, `doctor` may see the Login without its AccountSet.
 */
export function isReportedByAccountSet(login: Login, sets: readonly AccountSet[], reason: string): boolean {
  const users = accountNames(login).flatMap(({ namespace, name }) =>
    sets
      .filter(({ metadata }) => metadata.namespace === namespace)
      .flatMap(({ status }) => status?.users?.filter(({ credential }) => credential === name) ?? []),
  )
  if (reason === 'BlockingCode') return users.some(({ blockingCode }) => blockingCode !== undefined)
  return reason === 'UnequalUsers' && users.some(({ warnings }) => warnings?.some(isAboutUnequalUsers))
}

const isAboutUnequalUsers = (warning: string): boolean => warning.includes(UNEQUAL_USERS)

/** The longest warning that fits in a finding, next to the name of its Credential. */
const MAX_WARNING_BYTES = 1700

/**
 * Replaces a warning about unequal users with its summary if it would be cut. Half a script must not look like
 * something to run.
 */
export const fitWarning = (
  warning: string,
  { unequalUsers }: Pick<UserStatus, 'credential' | 'unequalUsers'>,
): string =>
  unequalUsers && isAboutUnequalUsers(warning) && utf8(warning).length > MAX_WARNING_BYTES
    ? unequalUsers
    : warning
