/** Derives the desired users from `spec.accounts` and the account Secrets. For team members, see `teams/person.ts`. */
import { shortDigest } from '../../../src/credentials/secret/value-location.ts'
import {
  type AccountSet,
  type AccountSpec,
  hasTwoUsers,
  listCredentials,
  type PrivilegeSpec,
  type UserStatus,
} from '../../../src/k8s/crds/account-set.ts'
import type { DesiredPassword, DesiredUser, DualAccount } from '../../databases/desired-user.ts'
import { type AccountSecret, loginOf } from '../kubernetes/account-secret.ts'
import { undatedRevocation } from '../kubernetes/history.ts'
import type { Reread } from '../kubernetes/rereads.ts'
import { hasDualPassword, type Item, type Listed, type Removed } from './match.ts'

/** A listed or removed account that has a Secret. Only these accounts are passed to the database. */
export type Served = (Listed | Removed) & { readonly secret: AccountSecret }

export const isServed = (item: Item): item is Served => item.is !== 'rejected' && item.secret !== undefined

/** The users' last known status, by Credential. */
export type StatusByCredential = ReadonlyMap<string, UserStatus>

export const byCredential = (users: readonly UserStatus[] = []): StatusByCredential =>
  new Map(users.map((user) => [user.credential, user]))

/**
 * Returns the name of the AccountSet in ownership markers: [CLUSTER/]NAMESPACE/NAME. The name has no UID, so that a
 * restored AccountSet keeps its users.
 */
export function ownerOf({ metadata, spec }: AccountSet): string {
  const { clusterName } = spec.server
  const inCluster = `${metadata.namespace}/${metadata.name}`
  return clusterName === undefined ? inCluster : `${clusterName}/${inCluster}`
}

/**
 * Whether the account has a working password. Before the first mint, that is one that its user already had, as after
 * `adopt` (`hasOtherPassword`).
 */
function canLogIn({ credential, password }: AccountSecret, lastStatus: StatusByCredential): boolean {
  if (password.is === 'notIssued') return lastStatus.get(credential)?.hasOtherPassword === true
  return password.is === 'live'
}

type Account = Pick<Served, 'is' | 'credential' | 'secret'> & Pick<Removed, 'orphan'>

/** Whether the account is removed and no Login needs its password, so that the operator revokes it. */
export const isEnding = ({ is, secret, orphan }: Account, lastStatus: StatusByCredential): boolean =>
  is === 'removed' && (orphan === 'due' || !isInUse(secret, lastStatus))

/** Whether somebody may be waiting for the status to report that this account's password was applied or revoked. */
export function isAwaited(account: Account, lastStatus: StatusByCredential): boolean {
  if (isEnding(account, lastStatus)) return true
  const { credential, secret } = account
  const before = lastStatus.get(credential)
  const isReported = before?.secretVersion === secret.version && before.state !== 'Pending'
  return secret.password.is !== 'notIssued' && !isReported
}

/** Whether somebody may be waiting for any of the accounts. */
export function isAnyAwaited({ status }: AccountSet, accounts: readonly Account[]): boolean {
  const lastStatus = byCredential(status?.users)
  return accounts.some((account) => isAwaited(account, lastStatus))
}

/** Whether a Login's application may still use the account's password. If so, removing the account does not revoke it. */
export const isInUse = (secret: AccountSecret, lastStatus: StatusByCredential): boolean =>
  loginOf(secret) !== undefined && canLogIn(secret, lastStatus)

/**
 * Returns the accounts in an *overlap*: their Login has several working passwords, at least one of them minted, and waits
 * for the sessions of one to end before it revokes that one. They may belong to different entries, as after a rename.
 */
export function findOverlapping(items: readonly Served[], lastStatus: StatusByCredential): readonly Served[] {
  const inUse = items.filter(({ secret }) => isInUse(secret, lastStatus))
  const byLogin = Map.groupBy(inUse, ({ secret }) => loginOf(secret))
  const hasMinted = (users: readonly Served[]) => users.some(({ secret }) => secret.password.is === 'live')
  return [...byLogin.values()].filter((users) => users.length > 1 && hasMinted(users)).flat()
}

/** Returns the overlapping accounts whose Login is switching to another user, and not between two passwords of one user. */
export function findSwitching(items: readonly Served[], lastStatus: StatusByCredential): readonly Served[] {
  const byLogin = Map.groupBy(findOverlapping(items, lastStatus), ({ secret }) => loginOf(secret))
  const areDifferent = (users: readonly Served[]) => new Set(users.map(({ username }) => username)).size > 1
  return [...byLogin.values()].filter(areDifferent).flat()
}

/** Returns the desired state of the items' users. Several items share one user only with `dualPassword`. */
export function toDesiredUsers(
  reread: Reread,
  set: AccountSet,
  items: readonly Served[],
): readonly DesiredUser[] {
  const lastStatus = byCredential(set.status?.users)
  const isStatusCurrent = set.status?.observedGeneration === set.metadata.generation
  const overlapping = new Set(findOverlapping(items, lastStatus))
  return [...Map.groupBy(items, (item) => item.username)].map(([username, accounts]) => {
    const listed = accounts.find((item) => item.is === 'listed')
    return {
      username,
      ...(listed ? privilegesOf(listed.account) : { isRemoved: true }),
      ...(listed?.account.deliverTo && { rotates: rotationOf(listed.account) }),
      ...(listed && findPartner(set, listed)),
      ...readPasswords(accounts, lastStatus),
      countsSessions: accounts.some((item) => overlapping.has(item) || 'orphan' in item),
      ...(isStatusCurrent && findAppliedVersion(accounts, lastStatus)),
      async reread() {
        const current = await Promise.all(accounts.map((item) => rereadSecret(reread, item)))
        return current.every((item) => item !== undefined) ? readPasswords(current, lastStatus) : undefined
      },
    }
  })
}

/**
 * Returns the Secret versions that the status reports as applied, if it does so for all of the user's accounts. A write
 * for these versions is then a repair. A removed account never counts, because it is revoked without a change of its
 * Secret.
 */
function findAppliedVersion(
  accounts: readonly Served[],
  lastStatus: StatusByCredential,
): Pick<DesiredUser, 'appliedVersion'> {
  const rows = accounts.map(({ is, credential }) =>
    is === 'listed' ? lastStatus.get(credential) : undefined,
  )
  const isApplied = rows.every((row) => row?.state === 'Applied' && row.username === accounts[0]?.username)
  return isApplied ? { appliedVersion: rows.map((row) => row?.secretVersion).join() } : {}
}

function findPartner(
  { metadata, spec }: AccountSet,
  { account, username }: Listed,
): Pick<DesiredUser, 'partner' | 'hasClientHost'> {
  const other = listCredentials(metadata.name, account).find((each) => each.username !== username)
  return other ? { partner: other.username, ...(spec.server.clientHost && { hasClientHost: true }) } : {}
}

const rotationOf = (account: AccountSpec): DesiredUser['rotates'] =>
  hasTwoUsers(account) ? 'twoUsers' : 'oneUser'

/** Reads the item's Secret from the API server. Undefined if it is gone, or belongs to another AccountSet or user. */
async function rereadSecret(reread: Reread, item: Served): Promise<Served | undefined> {
  const secret = await reread(item.secret.credential)
  if (!secret || secret.username !== item.secret.username) return undefined
  // The wait of an orphan says nothing about a password that was minted since.
  const hasChanged = item.is === 'removed' && secret.version !== item.secret.version
  return hasChanged ? { ...item, secret, orphan: 'watched' } : { ...item, secret }
}

export function privilegesOf({
  access,
  role,
  memberOf,
  privileges,
  adopt,
}: PrivilegeSpec & Pick<AccountSpec, 'adopt'>) {
  return {
    ...(access && { access }),
    ...(role && { role }),
    ...(memberOf && { memberOf }),
    ...(privileges && { privileges }),
    ...(adopt && { adopt }),
  }
}

function readPasswords(
  items: readonly Served[],
  lastStatus: StatusByCredential,
): Pick<DesiredUser, 'password' | 'secretVersion'> {
  const accounts = items.map((item) => readAccount(item, lastStatus))
  const [only] = accounts
  if (only && !items.some(hasDualPassword))
    return { password: only.password, secretVersion: only.secretVersion }
  return { password: { is: 'dual', accounts: [...accounts, ...findSecretless(items)] }, secretVersion: '' }
}

/**
 * Returns placeholders for the accounts of a dual-password user that have no Secret. While the operator cannot create
 * an account's Secret, that account's password must be kept too.
 */
function findSecretless(items: readonly Served[]): readonly DualAccount[] {
  const listed = items.find((item) => item.is === 'listed')
  const all = listed ? listCredentials(listed.secret.set ?? '', listed.account) : []
  return all
    .filter(({ username }) => username === listed?.username)
    .filter(({ credential }) => !items.some((item) => item.credential === credential))
    .map(({ credential }) => ({ credential, password: { is: 'notIssued' }, secretVersion: '' }))
}

/** The id that the ownership marker stores as `revokeId` for a removed account. An already revoked one keeps its id. */
export const removalIdOf = ({ password, uid }: AccountSecret): string =>
  password.is === 'revoked' ? password.id : shortDigest('removal', uid)

/**
 * Returns the desired password of a removed account. The removal always gets its own `revocation`, which a restore must
 * not undo, because the last revocation may have been a Login's retirement, which a restore may undo.
 */
export const toRemovedPassword = (secret: AccountSecret): DesiredPassword => ({
  is: 'revoked',
  id: removalIdOf(secret),
  revocation: undatedRevocation(shortDigest('removal', `${secret.uid}/${secret.writtenAt}`), secret),
})

/** Returns one account's desired password: that of its Secret, or a revocation if it is removed and no Login uses it. */
function readAccount(item: Served, lastStatus: StatusByCredential): DualAccount {
  const { is, credential, secret } = item
  const { password, version: secretVersion, fullRevokeId } = secret
  const account = { credential, password, secretVersion, fullRevokeId, isRemoved: is === 'removed' }
  if (!isEnding(item, lastStatus)) return account
  const removal = toRemovedPassword(secret)
  if (password.is === 'revoked') return { ...account, password: removal }
  // With `dualPassword`, a new `fullRevokeId` terminates all sessions of the shared user. An account without a password
  // has no sessions, so its removal sets none.
  return {
    ...account,
    password: removal,
    fullRevokeId: canLogIn(secret, lastStatus) ? removalIdOf(secret) : undefined,
  }
}
