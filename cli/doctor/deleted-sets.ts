/** Reports what deleted AccountSets have left behind. Their account Secrets outlive them. */

import { mayHaveAccess } from '../../src/client/verdict.ts'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import { shortList } from '../../src/core/lists.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { type CheckResult, warning } from './finding.ts'
import type { Judged } from './verdicts.ts'

export function checkDeletedSets(
  accounts: readonly Judged[],
  sets: readonly AccountSet[],
): readonly CheckResult[] {
  const existing = new Set(sets.map(({ metadata }) => `${metadata.name} in ${metadata.namespace}`))
  const bySet = Map.groupBy(
    accounts.filter(({ view }) => view.spec.accountSet),
    ({ view }) => `${view.spec.accountSet} in ${view.metadata.namespace}`,
  )
  return [...bySet]
    .filter(([name]) => !existing.has(name))
    .map(([name, left]) => describe(name, listLeftPasswords(left)))
}

/**
 * Lists the Credentials whose password is meant to end, but whose user the operator is not known to have locked. An expired
 * password counts too, because nothing has applied its revocation.
 */
const listLeftPasswords = (accounts: readonly Judged[]): readonly string[] =>
  accounts
    .filter(({ verdict }) => mayHaveAccess(verdict))
    .filter(({ view: { spec, status } }) => spec.person ?? status.history.find(isMint)?.expiresAt)
    .map(({ view }) => view.metadata.name)

const isMint = ({ operation }: { readonly operation: string }): boolean => operation === 'Mint'

function describe(name: string, left: readonly string[]): CheckResult {
  const cleanUp = `If its server is gone too, delete that namespace's Secrets with the label ${ACCOUNT_SET_LABEL}=${name.split(' ')[0]}`
  if (left.length > 0)
    return warning(
      'PasswordsLeft',
      `accountset/${name}`,
      `is gone, and the operator has not confirmed that it has locked the users of ${shortList(left)}. Their passwords and sessions may still work, even after they have expired or been revoked`,
      `if it was deleted more than a few minutes ago, create the AccountSet again and wait until it is Ready. To lock these users, delete it again while the operator is running. With allowOpenSessions or an unlisted replica, terminate their sessions yourself, and then delete their account Secrets. ${cleanUp}`,
    )
  return warning(
    'AccountSetMissing',
    `accountset/${name}`,
    'is gone, but its account Secrets remain. Passwords without an expiry time may still work, and password changes and revocations do not reach the database',
    `create the AccountSet again. ${cleanUp}`,
  )
}
