/** Turns the account Secrets into what the database should hold. */
import { SECRET_SUFFIX } from '../credentials/naming.ts'
import { shortDigest } from '../credentials/secret/value-location.ts'
import { type AccountSecret, loginOf, summarizeSecret } from './account-secret.ts'
import type { AccountSet, UserStatus } from './account-set.ts'
import type { Cluster } from './cluster.ts'
import type { WantedPassword, WantedUser } from './database.ts'
import type { Item, Listed, Removed } from './plan.ts'

/** An item that has its Secret, so the database hears about it. */
export type Served = (Listed | Removed) & { readonly secret: AccountSecret }

export const isServed = (item: Item): item is Served => item.is !== 'refused' && item.secret !== undefined

/** The users' last known status, by Credential. */
export type Known = ReadonlyMap<string, UserStatus>

export const byCredential = (users: readonly UserStatus[] = []): Known =>
  new Map(users.map((user) => [user.credential, user]))

/** It stands in the database beside each user. It has no UID, so that a restored AccountSet keeps its users. */
export const ownerOf = ({ metadata, spec }: AccountSet): string =>
  [spec.server.clusterName ?? [], metadata.namespace, metadata.name].flat().join('/')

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
  return [...byLogin.values()].filter((users) => users.length > 1 && hasMinted(users)).flat()
}

export function toWantedUsers(
  cluster: Cluster,
  items: readonly Served[],
  known: Known,
): readonly WantedUser[] {
  const overlapping = new Set(findOverlapping(items, known))
  return items.map((item) => ({
    username: item.username,
    ...(item.is === 'listed' ? rightsOf(item) : { isRemoved: true }),
    ...readWanted(item, item.secret, known),
    countsSessions: overlapping.has(item),
    async reread() {
      const { namespace, credential, set, username } = item.secret
      const stored = await cluster.getSecret({ namespace, name: `${credential}${SECRET_SUFFIX}` })
      const secret = stored && summarizeSecret(stored)
      const isSameAccount = secret && secret.set === set && secret.username === username
      return isSameAccount ? readWanted(item, secret, known) : undefined
    },
  }))
}

function rightsOf({ account: { access, role, memberOf, privileges, adopt } }: Listed) {
  return {
    ...(access && { access }),
    ...(role && { role }),
    ...(memberOf && { memberOf }),
    ...(privileges && { privileges }),
    ...(adopt && { adopt }),
  }
}

function readWanted(item: Served, secret: AccountSecret, known: Known) {
  const mustEnd = item.is === 'removed' && secret.password.is !== 'revoked' && !isInUse(secret, known)
  const password: WantedPassword = mustEnd
    ? { is: 'revoked', id: shortDigest('removal', secret.uid) }
    : secret.password
  return { password, secretVersion: secret.version }
}
