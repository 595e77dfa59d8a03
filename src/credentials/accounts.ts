import { fail, ok, type Result } from '../core/result.ts'
import type { Declarations } from '../definitions/resolve.ts'
import type { Declared } from '../definitions/rules.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { holderOf, usernameIn } from './account-secret.ts'
import { accountNameOf, type CredentialName, credentialNameOf } from './naming.ts'

/**
 * Finds the tenant account behind a Credential's name. Platform accounts are reported as not found. If any
 * source fails, no account is served, because that source might have reserved the name.
 */
export function findAccount(declared: Declarations, name: CredentialName): Result<Declared> {
  const credential = credentialNameOf(name)
  const here = declared.accounts.filter(({ username }) => accountNameOf(username) === name.account)
  if (isPlatformAccount(declared, name)) {
    return fail({ reason: 'credential_not_found', name: credential })
  }

  const malformed = declared.malformed.flatMap(({ username, cause }) =>
    username !== undefined && accountNameOf(username) === name.account ? [{ username, cause }] : [],
  )
  const usernames = [...new Set([...here, ...malformed].map(({ username }) => username))].sort()
  if (usernames.length > 1) return fail({ reason: 'accounts_collide', name: credential, usernames })

  const causes = [...malformed.map(({ cause }) => cause), ...declared.causes]
  if (declared.failure !== undefined) return fail(declared.failure)
  if (causes.length > 0) return fail({ reason: 'account_invalid', name: credential, causes })

  const account = here[0]
  if (account !== undefined) return ok(account)
  return fail({ reason: 'credential_not_found', name: credential, why: whyUndeclared(declared, name) })
}

export const isPlatformAccount = ({ accounts }: Declarations, { account }: CredentialName): boolean =>
  accounts.some(({ username, owner }) => owner === 'platform' && accountNameOf(username) === account)

function whyUndeclared({ valuesFrom }: Declarations, { release, account }: CredentialName): string {
  const undeclared = `HelmRelease ${JSON.stringify(release)} declares no account ${JSON.stringify(account)}`
  if (valuesFrom.length === 0) return undeclared
  return `${undeclared} in its spec.values; values that it takes from references (${valuesFrom.join(', ')}) are not read`
}

/** The username in a Secret, if the Secret belongs to this release and the username maps to its name. */
export function ownUsername(
  secret: StoredSecret,
  name: CredentialName,
  { metadata }: HelmRelease,
): string | undefined {
  const username = usernameIn(secret)
  if (name.release !== metadata.name || username === undefined) return undefined
  const isOwn =
    accountNameOf(username) === name.account && holderOf(secret, username, metadata.uid).is === 'ours'
  return isOwn ? username : undefined
}
