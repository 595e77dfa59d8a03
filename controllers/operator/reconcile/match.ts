/** Matches `spec.accounts` with their Secrets, one item per Credential. Teams are in `teams/`. */

import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import {
  type AccountSet,
  type AccountSpec,
  CHANGE_USERNAME,
  DUAL_PASSWORD,
  listCredentials,
  type UserStatus,
} from '../../../src/k8s/crds/account-set.ts'
import {
  type AccountSecret,
  type Declaration,
  declare,
  type ForClients,
  fitsDeclaration,
} from '../kubernetes/account-secret.ts'

interface Names {
  readonly credential: string
  readonly username: string
}

/** An account that the spec lists. */
export interface Listed extends Names {
  readonly is: 'listed'
  readonly account: AccountSpec
  /** The username and the annotations that the Secret should have. */
  readonly declaration: Declaration
  /** Undefined until the operator has created the Secret. */
  readonly secret: AccountSecret | undefined
  /** The Secret was missing when this reconciliation began. */
  readonly hasNewSecret?: true
}

/** A Secret whose account has been removed from the spec, or whose entry names another user than the Secret does. */
export interface Removed extends Names {
  readonly is: 'removed'
  readonly secret: AccountSecret
  /** Set by `orphans.ts` if the password ends with its Login. With `due`, that time has come. */
  readonly orphan?: 'watched' | 'due'
}

/** An account that is not passed to the database. `message` gives the reason. */
export interface Rejected extends Names {
  readonly is: 'rejected'
  readonly secret: AccountSecret | undefined
  readonly state: Exclude<UserStatus['state'], 'Applied'>
  readonly message: string
}

export type Item = Listed | Removed | Rejected

export const toRejected = (
  { credential, username, secret }: Item,
  state: Rejected['state'],
  message: string,
): Rejected => ({
  is: 'rejected',
  credential,
  username,
  secret,
  state,
  message,
})

export interface MatchInput {
  readonly set: AccountSet
  readonly secrets: readonly AccountSecret[]
  /** The address and the CA that the Secrets should publish to applications. */
  readonly forClients: ForClients
  /** Returns why the server would reject or truncate this username, as a phrase that follows the name in a message. */
  readonly findUsernameProblem: (username: string) => string | undefined
}

export function match({ set, secrets, forClients, findUsernameProblem }: MatchInput): readonly Item[] {
  const unmatched = new Map(secrets.map((secret) => [secret.credential, secret]))
  const items = new Map<string, Item>()
  for (const { account, credential, username } of listUsers(set)) {
    const secret = unmatched.get(credential)
    // The Secret names another user than the entry does. It stays unmatched and becomes a removed item, so that the
    // earlier user is locked and the Secret deleted before this account starts.
    const isForEarlierUser = secret?.username !== undefined && secret.username !== username
    if (isForEarlierUser) continue
    unmatched.delete(credential)
    const declaration = declare(set, account, username, forClients)
    const listed: Listed = { is: 'listed', credential, username, account, declaration, secret }
    const problem = secret ? undefined : findUsernameProblem(username)
    const rejection = problem && `the username ${JSON.stringify(username)} ${problem}: ${CHANGE_USERNAME}`
    items.set(credential, rejection ? toRejected(listed, 'Failed', rejection) : listed)
  }
  for (const credential of [...unmatched.keys()].sort()) {
    const secret = unmatched.get(credential)
    if (secret) items.set(credential, toRemoved(secret))
  }
  return rejectDuplicates([...items.values()])
}

function listUsers({ metadata, spec }: AccountSet) {
  return (spec.accounts ?? []).flatMap((account) =>
    listCredentials(metadata.name, account).map((names) => ({ account, ...names })),
  )
}

function toRemoved(secret: AccountSecret): Item {
  const { credential, username = '' } = secret
  const removed: Removed = { is: 'removed', credential, username, secret }
  if (username) return removed
  const message = `Secret "${credential}${SECRET_SUFFIX}" has no key username, so its user cannot be locked: restore the key, or delete the Secret`
  return toRejected(removed, 'Failed', message)
}

/** Whether the item belongs to an entry with `dualPassword`, or did until that entry was removed. */
export const hasDualPassword = (item: Item): boolean =>
  item.is === 'listed'
    ? item.account.dualPassword === true
    : item.secret?.annotations[DUAL_PASSWORD] === 'true'

/** Whether these items may share one user. That requires `dualPassword`, and at most one entry that is still in the spec. */
function canShare(items: readonly Item[]): boolean {
  const entries = new Set(items.flatMap((item) => (item.is === 'listed' ? item.account : [])))
  return items.some(hasDualPassword) && entries.size <= 1
}

/**
 * Rejects each item whose user belongs to another Credential, because two Secrets would overwrite each other's
 * password. A Credential that already has its Secret has priority. `canShare` is the exception.
 */
function rejectDuplicates(items: readonly Item[]): readonly Item[] {
  const served = items.filter(({ is }) => is !== 'rejected')
  const secretsFirst = [...served.filter(({ secret }) => secret), ...served.filter(({ secret }) => !secret)]
  const byUser = Map.groupBy(secretsFirst, ({ username }) => username)

  return items.map((item) => {
    const rivals = byUser.get(item.username) ?? []
    const [holder] = rivals
    if (item.is === 'rejected' || !holder || holder === item || canShare(rivals)) return item
    // The two Credentials of the holder's `dualPassword` entry keep their user, even if a third claims it.
    const isSameEntry = item.is === 'listed' && holder.is === 'listed' && item.account === holder.account
    if (isSameEntry) return item
    const taken = `user ${JSON.stringify(item.username)} belongs to Credential "${holder.credential}"`
    if (item.is === 'removed')
      return toRejected(item, 'Failed', `${taken}: delete Secret "${item.credential}${SECRET_SUFFIX}"`)
    return holder.is === 'removed'
      ? toRejected(
          item,
          'Pending',
          `${taken}, which has left the list: this account starts when that one is revoked`,
        )
      : toRejected(item, 'Failed', `${taken}: ${CHANGE_USERNAME}`)
  })
}

const needsWrite = ({ secret, declaration }: Listed): boolean =>
  !secret || !fitsDeclaration(secret, declaration)

/** Whether every item is a listed account whose Secret is up to date, so that no Secret needs to be written or deleted. */
export const isSettled = (items: readonly Item[]): boolean =>
  items.every((item) => item.is === 'listed' && !needsWrite(item))
