/**
 * Finds the users of a deleted AccountSet whose revocation was stored but never applied, as during an outage of the server.
 * After the deletion, nothing else would apply it.
 */

import { type AccountSet, listCredentials } from '../../../src/k8s/crds/account-set.ts'
import type { OpenUser } from '../../databases/results.ts'
import { type AccountSecret, hasHadPassword, loginOf } from '../kubernetes/account-secret.ts'

/** The revoked account Secrets that were deleted and have not returned, by Credential. */
export type DeletedSecrets = ReadonlyMap<string, AccountSecret>

const isListed = ({ metadata, spec }: AccountSet, { credential }: AccountSecret): boolean =>
  (spec.accounts ?? [])
    .flatMap((account) => listCredentials(metadata.name, account))
    .some((each) => each.credential === credential)

/** Follows one change of a Secret. A namespace that is being deleted may lose its Secrets before its AccountSet. */
export function nextDeletedSecrets(
  before: DeletedSecrets | undefined,
  set: AccountSet,
  secret: AccountSecret,
  isDeleted: boolean,
): DeletedSecrets | undefined {
  const isKept = isDeleted && secret.password.is === 'revoked' && secret.team === undefined
  if (!isKept && !before?.has(secret.credential)) return before
  const others = [...(before?.values() ?? [])].filter(({ credential }) => credential !== secret.credential)
  const secrets = [...others, ...(isKept ? [secret] : [])].filter((each) => isListed(set, each))
  return new Map(secrets.map((each) => [each.credential, each]))
}

/**
 * Whether the Secrets show that every password of the user was revoked. A Secret that was restored from a backup lacks the
 * server's password in its history, so its revocation is older than that password.
 */
export function isRevokedIn(set: AccountSet, secrets: readonly AccountSecret[], user: OpenUser): boolean {
  const { username, passwordId, passwordIds = passwordId ? [passwordId] : [] } = user
  const accounts = secrets.filter((secret) => secret.username === username)
  // Removing an entry revokes its password, unless a Login may still use it.
  const isRevoked = (secret: AccountSecret) =>
    secret.password.is === 'revoked' || (!isListed(set, secret) && loginOf(secret) === undefined)
  const [revoked, others] = [accounts.filter(isRevoked), accounts.filter((secret) => !isRevoked(secret))]
  if (revoked.length === 0 || others.some(({ password }) => password.is === 'live')) return false
  // The marker records no password from before an adoption. Any account that was never minted may stand for that one.
  if (passwordIds.length === 0) return others.length === 0
  return passwordIds.every((id) => revoked.some((secret) => hasHadPassword(secret, id)))
}
