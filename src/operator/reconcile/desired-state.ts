/** Turns the account Secrets into what the database should hold. */
import { SECRET_SUFFIX } from '../../credentials/naming.ts'
import { shortDigest } from '../../credentials/secret/value-location.ts'
import {
  type AccountSet,
  type AccountSpec,
  hasTwoUsers,
  listCredentials,
  type Rights,
  type UserStatus,
} from '../account-set.ts'
import type { DualAccount, WantedPassword, WantedUser } from '../database.ts'
import { type AccountSecret, loginOf, summarizeSecret } from '../kubernetes/account-secret.ts'
import type { Cluster } from '../kubernetes/cluster.ts'
import { hasDualPassword, type Item, type Listed, type Removed } from './match.ts'

/** An item that has its Secret, so the database hears about it. */
export type Served = (Listed | Removed) & { readonly secret: AccountSecret }

export const isServed = (item: Item): item is Served => item.is !== 'refused' && item.secret !== undefined

/** The users' last known status, by Credential. */
export type Known = ReadonlyMap<string, UserStatus>

export const byCredential = (users: readonly UserStatus[] = []): Known =>
  new Map(users.map((user) => [user.credential, user]))

/** It stands in the database beside each user. It has no UID, so that a restored AccountSet keeps its users. */
export function ownerOf({ metadata, spec }: AccountSet): string {
  const { clusterName } = spec.server
  const inCluster = `${metadata.namespace}/${metadata.name}`
  return clusterName === undefined ? inCluster : `${clusterName}/${inCluster}`
}

function canLogIn({ credential, password }: AccountSecret, known: Known): boolean {
  if (password.is === 'notIssued') return known.get(credential)?.hasOtherPassword === true
  return password.is === 'live'
}

/** Somebody may be waiting for the status to report this user's mint or revoke. */
export function isAwaited({ is, credential, secret }: Served, known: Known): boolean {
  if (is === 'removed' && !isInUse(secret, known)) return true
  const before = known.get(credential)
  const isReported = before?.secretVersion === secret.version && before.state !== 'Pending'
  return secret.password.is !== 'notIssued' && !isReported
}

/** A Login's application may still use the password, so removing the account does not end it. */
export const isInUse = (secret: AccountSecret, known: Known): boolean =>
  loginOf(secret) !== undefined && canLogIn(secret, known)

/**
 * The users whose sessions a Login waits for: it has two that can log in, so it is about to revoke one. They may belong
 * to different accounts, as after a rename.
 */
export function findOverlapping(items: readonly Served[], known: Known): readonly Served[] {
  const inUse = items.filter(({ secret }) => isInUse(secret, known))
  const byLogin = Map.groupBy(inUse, ({ secret }) => loginOf(secret))
  const hasMinted = (users: readonly Served[]) => users.some(({ secret }) => secret.password.is === 'live')
  const areDifferent = (users: readonly Served[]) => new Set(users.map(({ username }) => username)).size > 1
  return [...byLogin.values()].filter((users) => areDifferent(users) && hasMinted(users)).flat()
}

/** One for each user in the database. Only with `dualPassword` do several items have the same one. */
export function toWantedUsers(
  cluster: Cluster,
  set: AccountSet,
  items: readonly Served[],
): readonly WantedUser[] {
  const known = byCredential(set.status?.users)
  const isStatusCurrent = set.status?.observedGeneration === set.metadata.generation
  const overlapping = new Set(findOverlapping(items, known))
  return [...Map.groupBy(items, (item) => item.username)].map(([username, accounts]) => {
    const listed = accounts.find((item) => item.is === 'listed')
    return {
      username,
      ...(listed ? rightsOf(listed.account) : { isRemoved: true }),
      ...(listed?.account.deliverTo && { rotates: rotationOf(listed.account) }),
      ...readPasswords(accounts, known),
      countsSessions: accounts.some((item) => overlapping.has(item)),
      ...(isStatusCurrent && findAppliedVersion(accounts, known)),
      async reread() {
        const current = await Promise.all(accounts.map((item) => rereadSecret(cluster, item)))
        return current.every((item) => item !== undefined) ? readPasswords(current, known) : undefined
      },
    }
  })
}

/** An account that has left the list is revoked although its Secret has not changed, so its version means nothing. */
function findAppliedVersion(accounts: readonly Served[], known: Known): Pick<WantedUser, 'appliedVersion'> {
  const rows = accounts.map(({ is, credential }) => (is === 'listed' ? known.get(credential) : undefined))
  const isApplied = rows.every((row) => row?.state === 'Applied' && row.username === accounts[0]?.username)
  return isApplied ? { appliedVersion: rows.map((row) => row?.secretVersion).join() } : {}
}

const rotationOf = (account: AccountSpec): WantedUser['rotates'] =>
  hasTwoUsers(account) ? 'twoUsers' : 'oneUser'

async function rereadSecret(cluster: Cluster, item: Served): Promise<Served | undefined> {
  const { namespace, credential, set, username } = item.secret
  const stored = await cluster.getSecret({ namespace, name: `${credential}${SECRET_SUFFIX}` })
  const secret = stored && summarizeSecret(stored)
  const isSameAccount = secret && secret.set === set && secret.username === username
  return isSameAccount ? { ...item, secret } : undefined
}

export function rightsOf({ access, role, memberOf, privileges, adopt }: Rights & Pick<AccountSpec, 'adopt'>) {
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
  known: Known,
): Pick<WantedUser, 'password' | 'secretVersion'> {
  const accounts = items.map((item) => readAccount(item, known))
  const [only] = accounts
  if (only && !items.some(hasDualPassword))
    return { password: only.password, secretVersion: only.secretVersion }
  return { password: { is: 'dual', accounts: [...accounts, ...findSecretless(items)] }, secretVersion: '' }
}

/** While the operator cannot make an account's Secret, that account's password must stay too. */
function findSecretless(items: readonly Served[]): readonly DualAccount[] {
  const listed = items.find((item) => item.is === 'listed')
  const all = listed ? listCredentials(listed.secret.set ?? '', listed.account) : []
  return all
    .filter(({ username }) => username === listed?.username)
    .filter(({ credential }) => !items.some((item) => item.credential === credential))
    .map(({ credential }) => ({ credential, password: { is: 'notIssued' }, secretVersion: '' }))
}

/** The id of the revoke that ends the password of an account that has left the list. */
export const removalIdOf = ({ password, uid }: AccountSecret): string =>
  password.is === 'revoked' ? password.id : shortDigest('removal', uid)

function readAccount({ is, credential, secret }: Served, known: Known): DualAccount {
  const { password, version: secretVersion, fullRevokeId } = secret
  const account = { credential, password, secretVersion, fullRevokeId, isRemoved: is === 'removed' }
  const mustEnd = is === 'removed' && password.is !== 'revoked' && !isInUse(secret, known)
  if (!mustEnd) return account
  const removal: WantedPassword = { is: 'revoked', id: removalIdOf(secret) }
  // Without a password, the account has no session, and those of a shared user can stay.
  return { ...account, password: removal, fullRevokeId: canLogIn(secret, known) ? removal.id : undefined }
}
