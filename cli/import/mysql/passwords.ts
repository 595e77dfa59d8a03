/** Checks passwords against the stored verifiers. A failed login could count toward locking the application out. */

import type { UserCredentials } from '../credentials.ts'
import { matchesServerVerifier } from '../server-verifier.ts'
import type { StoredPasswords } from './accounts.ts'
import { findRemoteAccounts } from './hosts.ts'

/**
 * Whether this is the first or second password of the user, at `host` or else at any host that a pod could match.
 * Undefined if only a verifier of an unsupported kind could match it.
 */
export async function checkPassword(
  stored: readonly StoredPasswords[],
  credentials: UserCredentials,
  host?: string,
): Promise<boolean | undefined> {
  const own = stored.filter(({ name }) => name === credentials.username)
  const accounts = host === undefined ? findRemoteAccounts(own) : own.filter((each) => each.host === host)
  let isKnown = true
  for (const verifier of accounts.flatMap(({ verifiers }) => verifiers)) {
    const isMatch = verifier === undefined ? undefined : await matchesServerVerifier(verifier, credentials)
    if (isMatch) return true
    isKnown &&= isMatch === false
  }
  return isKnown ? false : undefined
}
