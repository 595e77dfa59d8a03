/** Finishes the removal of an account from the spec: once the sweep has revoked its password, its Secret is deleted. */

import { tidy } from '../../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import type { AccountSet, UserStatus } from '../../../src/k8s/crds/account-set.ts'
import type { UserResult } from '../../databases/results.ts'
import { CallError } from '../../k8s/call-error.ts'
import { loginOf } from '../kubernetes/account-secret.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'
import { byCredential, isEnding, removalIdOf, type Served, type StatusByCredential } from './desired-state.ts'
import type { Item } from './match.ts'
import { isOrphan, type Orphans } from './orphans.ts'
import { addRemovedUsers } from './removed-users.ts'
import { announce, report } from './report.ts'
import type { OperatorServices } from './services.ts'
import { statusOfRejected } from './status.ts'

/**
 * Records in `status.removed` each locked user whose last Secret is about to be deleted, and returns the updated
 * AccountSet. This must precede the deletion, because afterwards nothing else in Kubernetes names these users.
 */
export async function rememberLocked(
  services: OperatorServices,
  set: AccountSet,
  served: readonly Served[],
  statuses: StatusByCredential,
  results: readonly UserResult[],
): Promise<AccountSet> {
  const lastStatus = byCredential(set.status?.users)
  const isGoing = (item: Served) =>
    isEnding(item, lastStatus) && statuses.get(item.credential)?.state === 'Applied'
  const staying = new Set(served.filter((item) => !isGoing(item)).map(({ username }) => username))
  const locked = served
    .filter((item) => !staying.has(item.username) && !wasNeverManaged(item, results))
    .map(({ username, secret }) => ({ username, revokeId: removalIdOf(secret) }))
  if (locked.length === 0) return set
  const removed = addRemovedUsers(set.status?.removed, locked)
  // -1 is the CRD's default, and applies only if there is no status yet.
  return report(services, set, { observedGeneration: -1, ...set.status, ...(removed && { removed }) })
}

/**
 * Whether the account never had a password and the sweep left its user alone, as when the entry named somebody else's
 * user by mistake. Such a user is not recorded, because it is expected to log in.
 */
const wasNeverManaged = ({ username, secret }: Served, results: readonly UserResult[]): boolean =>
  secret.password.is === 'notIssued' &&
  results.some((result) => result.username === username && result.isLeftAlone)

/**
 * Finishes the removal of accounts, and returns the rows of `status.users`. A removed account has no row once its
 * Secret is gone.
 */
export async function finishAccounts(
  services: OperatorServices,
  set: AccountSet,
  items: readonly Item[],
  statuses: StatusByCredential,
  orphans: Orphans | undefined,
): Promise<readonly UserStatus[]> {
  const users: UserStatus[] = []
  for (const item of items) {
    const status = item.is === 'rejected' ? statusOfRejected(item) : statuses.get(item.credential)
    const user =
      status && item.is === 'removed' ? await finishRemoval(services, set, item, status, orphans) : status
    if (user) users.push(user)
  }
  return users
}

/**
 * Deletes the Secret of a removed account once no Login uses the password and the removal is applied. The user is then
 * locked, unless it has another account or was left alone. Returns the account's status, or undefined if the Secret is gone.
 */
async function finishRemoval(
  services: OperatorServices,
  set: AccountSet,
  item: Served,
  user: UserStatus,
  orphans: Orphans | undefined,
): Promise<UserStatus | undefined> {
  if (!isEnding(item, byCredential(set.status?.users)))
    return { ...user, warnings: [describeKeptPassword(item, orphans), ...(user.warnings ?? [])] }
  if (user.state !== 'Applied') return user
  const remaining = await deleteSecret(services.cluster, item, user)
  if (remaining) return remaining
  // `afterRevoke` is set only with `dualPassword`, if the user stays unlocked for its other account.
  const state = user.afterRevoke
    ? 'The user keeps its other password.'
    : 'The user is locked, and has no session.'
  const outcome = user.warnings?.join(' ') ?? state
  const cause = isOrphan(item, orphans) ? 'has left the list, its Login is gone' : 'has left the list'
  const note = tidy(`${item.credential} ${cause}, and its Secret is deleted. ${outcome}`)
  await announce(services, set, { reason: 'AccountRemoved', note, isWarning: false })
  return undefined
}

function describeKeptPassword(item: Served, orphans: Orphans | undefined): string {
  const { secret } = item
  if (isOrphan(item, orphans))
    return `the account has left the list, and Login "${loginOf(secret)}" no longer exists: the operator revokes its password once the user has had no session for ten minutes`
  // Released versions write exactly this text. If it differed, two versions would keep overwriting each other's status.
  return `the account has left the list, but Login "${loginOf(secret)}" may still use its password: it stays until the Login or kubectl revoke ends that password`
}

/**
 * Returns undefined once the Secret is gone, and otherwise the account's status. That is never `Applied`, because the
 * Secret may hold a password that no longer works.
 */
async function deleteSecret(
  cluster: OperatorCluster,
  { secret, credential }: Item,
  locked: UserStatus,
): Promise<UserStatus | undefined> {
  const pending = (why: string): UserStatus => ({
    ...locked,
    state: 'Pending',
    message: `the account has left the list, and the database needs no further change, but ${why}`,
  })
  const name = `Secret "${credential}${SECRET_SUFFIX}"`
  if (!secret || secret.version !== locked.secretVersion) return pending(`${name} has just changed`)
  if (secret.isDeleted) return pending(`a finalizer keeps ${name}`)
  try {
    await cluster.deleteSecret(secret)
    return undefined
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    return pending(`the operator ${error.message}`)
  }
}
