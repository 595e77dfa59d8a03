/**
 * Finds signs that a release's chart does not use its account Secrets, in which case minting or revoking has no effect.
 *
 * A password in the legacy Secret is such a sign until the conversion's job deletes it. The account Secret's origin
 * proves nothing, because the hook and the mint service write it regardless of the chart. A chart that has switched keeps the
 * legacy Secret until the job has run, so the messages say "unless".
 */

import type { Finding } from '../../core/finding.ts'
import { shortList } from '../../core/lists.ts'
import type { UseCheck } from '../../credentials/account.ts'
import type { KubeCallOptions } from '../../k8s/kube.ts'
import type { Secret } from '../../k8s/objects.ts'
import {
  holdsPasswordOf,
  legacyNameOf,
  legacySecretLookup,
  type ReleaseWithRules,
  type SecretReader,
} from './legacy.ts'
import type { NamedAccount } from './release-accounts.ts'
import { findUnwired } from './values-from.ts'

const UNLESS = 'Unless the chart already reads the account Secrets'
const GUIDE = 'docs/platform/cozystack.md'

export const HOW_TO_WIRE =
  'write the HelmRelease again, for example with a new annotation, after checking that the admission webhooks cover its kind'

/** Checks whether a mint or revoke request can take effect. A failed read counts as a suspicion. */
export async function checkAccountUse(
  kube: SecretReader,
  served: ReleaseWithRules,
  account: NamedAccount,
  { isRevoke, ...options }: KubeCallOptions & { readonly isRevoke: boolean },
): Promise<UseCheck> {
  const legacy = await legacySecretLookup(kube, served, options)(account.username)
  const unwired = findUnwired(served, [account])
  const user = `user ${JSON.stringify(account.username)}`
  const effect = isRevoke ? 'revoking has no effect' : 'the new password does not work'
  const suspicions: string[] = []
  if (!legacy.ok) {
    const toCheck = isRevoke ? 'the old password is rejected' : 'the new password works'
    suspicions.push(
      `Secret ${legacyNameOf(served)} could not be read, and may hold an old password for ${user}: check that ${toCheck}`,
    )
  } else if (legacy.value) {
    suspicions.push(
      `Secret ${legacy.value} still holds an old password for ${user}. ${UNLESS}, ${effect}, and the old password still logs in: ask the platform's administrator to convert the application (${GUIDE})`,
    )
  }
  if (unwired.length === 0) return { suspicions }
  const noEffect = `spec.valuesFrom of HelmRelease ${served.release.metadata.name} does not name Secret ${account.secretName}, so ${effect}: ask the platform's administrator to ${HOW_TO_WIRE}`
  return { suspicions, noEffect }
}

/** Finds the legacy Secrets that still hold a password of one of the accounts, for `check` and `doctor`. */
export function findLegacyPasswords(
  served: ReleaseWithRules,
  accounts: readonly NamedAccount[],
  secrets: readonly Secret[],
): readonly Finding[] {
  return secrets.flatMap((secret) => {
    const held = accounts.filter(({ username }) => holdsPasswordOf(served, secret, username))
    if (held.length === 0) return []
    return {
      reason: 'LegacyPassword',
      message: `Secret ${secret.metadata.name} still holds a password for ${listUsers(held)}. ${UNLESS}, a minted password does not work and revoking has no effect`,
      remedy: `switch to a chart that reads them (examples/cozystack/README.md), and finish the conversion (docs/platform/converting-applications.md)`,
    }
  })
}

export function findMissingWiring(
  served: ReleaseWithRules,
  accounts: readonly NamedAccount[],
): readonly Finding[] {
  const unwired = findUnwired(served, accounts)
  if (unwired.length === 0) return []
  const message = `spec.valuesFrom names no account Secret for ${listUsers(unwired)}, so the chart gets no verifier for them`
  return [{ reason: 'MissingWiring', message, remedy: HOW_TO_WIRE }]
}

const MAX_LISTED = 5

export function listUsers(accounts: readonly NamedAccount[]): string {
  const names = accounts.map(({ username }) => JSON.stringify(username))
  return `${accounts.length === 1 ? 'user' : 'users'} ${shortList(names, MAX_LISTED)}`
}
