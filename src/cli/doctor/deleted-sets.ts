/** Reports what deleted AccountSets have left behind. Their account Secrets outlive them. */

import { textAt } from '../../core/json.ts'
import { ACCOUNT_SET_LABEL } from '../../core/labels.ts'
import { shortList } from '../../core/lists.ts'
import { readCredential } from '../../credentials/view/view.ts'
import type { AccountSet } from '../../k8s/crds/account-set.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { type CheckResult, warning } from './finding.ts'

export function checkDeletedSets(
  accounts: readonly StoredSecret[],
  sets: readonly AccountSet[],
): readonly CheckResult[] {
  const existing = new Set(sets.map(({ metadata }) => `${metadata.name} in ${metadata.namespace}`))
  const setOf = ({ metadata }: StoredSecret) => textAt(metadata.labels, ACCOUNT_SET_LABEL)
  const bySet = Map.groupBy(accounts.filter(setOf), (each) => `${setOf(each)} in ${each.metadata.namespace}`)
  return [...bySet]
    .filter(([name]) => !existing.has(name))
    .map(([name, secrets]) => describe(name, listLeftPasswords(secrets)))
}

/**
 * Lists the Credentials whose password is meant to end, but whose user the operator is not known to have locked. An expired
 * password counts too, because nothing has applied its revocation.
 */
function listLeftPasswords(secrets: readonly StoredSecret[]): readonly string[] {
  const views = secrets.flatMap((secret) => readCredential(secret)?.view ?? [])
  const locked = new Set(views.flatMap(({ metadata, status }) => (status.lockedAt ? metadata.name : [])))
  return views
    .filter(({ metadata, spec }) => !locked.has(spec.team ?? metadata.name))
    .filter(({ spec, status }) => spec.person ?? status.history.find(isMint)?.expiresAt)
    .map(({ metadata }) => metadata.name)
}

const isMint = ({ operation }: { readonly operation: string }): boolean => operation === 'Mint'

function describe(name: string, left: readonly string[]): CheckResult {
  const cleanUp = `If its server is gone too, delete that namespace's Secrets with the label ${ACCOUNT_SET_LABEL}=${name.split(' ')[0]}`
  if (left.length > 0)
    return warning(
      'PasswordsLeft',
      `accountset/${name}`,
      `is gone, and the operator has not locked the users of ${shortList(left)}. Their passwords may still work, even after they have expired or been revoked`,
      `if it was deleted more than a few minutes ago, create the AccountSet again and wait until it is Ready. To lock these users, delete it again while the operator is running. ${cleanUp}`,
    )
  return warning(
    'AccountSetMissing',
    `accountset/${name}`,
    'is gone, but its account Secrets remain. Passwords without an expiry time may still work, and password changes and revocations do not reach the database',
    `create the AccountSet again. ${cleanUp}`,
  )
}
