/** Chooses the account that gets the next password: the one for which minting is least disruptive. */
import { decodeData } from '../../../src/core/text.ts'
import { isSameName, type Name } from '../../../src/k8s/crds/login.ts'
import {
  hasLivePassword,
  holds,
  isRejectedByEngine,
  isStale,
  type LoginAccount,
  listedAccounts,
} from '../accounts.ts'
import { findClaim } from '../secret/last-delivery.ts'
import { type Delivery, readDelivery } from '../secret/secret.ts'
import { isRestoredAndUnread } from './restored-password.ts'
import type { ObservedState } from './step.ts'

type Preference = (account: LoginAccount) => boolean

const isNamed = (account: LoginAccount, name: Name | undefined): boolean =>
  name !== undefined && isSameName(account, name)

/** Filters the accounts in the spec by each preference, the most important first. Skips one that no candidate meets. */
function narrow(
  { login, accounts }: ObservedState,
  preferences: readonly Preference[],
): readonly LoginAccount[] {
  let candidates = listedAccounts(login, accounts)
  for (const isPreferred of preferences) {
    if (candidates.some(isPreferred)) candidates = candidates.filter(isPreferred)
  }
  return candidates
}

/**
 * Whether a Secret that existed before the Login has the username of this unrevoked account. Such a Secret has no record,
 * and its user may have a password that only the engine knows.
 */
const isHandedOver = ({ secret }: ObservedState, account: LoginAccount): boolean =>
  account.origin !== 'Revoked' && account.username === decodeData(secret?.data?.username)

/** Chooses the account whose password pods are least likely to need. With two accounts, that is normally the idle one. */
export function chooseIdle(observed: ObservedState, last: Delivery | undefined): LoginAccount {
  // This differs from `last` if the Secret comes from a backup.
  const inSecret = readDelivery(observed.secret)
  const begun = findBegun(observed)
  const isInUse = (account: LoginAccount) => (last ? holds(account, last) : isHandedOver(observed, account))

  const candidates = narrow(observed, [
    // After a restore, prefer an account whose password is stale and whose database user cannot log in. Avoid one whose
    // user still has a newer password than the restored account Secret, because the pods may be using that password.
    (account) => isStale(account) && !account.hasNewerPassword,
    (account) => !account.hasNewerPassword,
    // Prefer to replace a restored password that no pod has read. The pods have a later one, which may still work. If it
    // does not, the restored one would become retiring, and the health review would assume that the pods still work with
    // it.
    (account) =>
      last !== undefined && isRestoredAndUnread(observed, last, account) && !isRejectedByEngine(account),
    (account) => !(inSecret && holds(account, inSecret)),
    (account) => !isInUse(account),
    (account) => !last?.retiring.some((old) => holds(account, old)),
    // Avoid an account that the engine rejects. After both were revoked for a leak, it may fail to unlock one of them.
    (account) => last === undefined || !isRejectedByEngine(account),
    (account) => isNamed(account, begun),
    (account) => !hasLivePassword(account),
    (account) => !isNamed(account, last),
  ])
  // If both still qualify, take the one with the newer password, which is more likely never to have been delivered.
  const writtenAt = (account: LoginAccount) =>
    hasLivePassword(account) ? (account.history[0]?.at ?? '') : ''
  return candidates.reduce((newest, other) => (writtenAt(other) > writtenAt(newest) ? other : newest))
}

/**
 * Returns the account that the claim names. Undefined if the Secret is missing but a pod has started, because that pod
 * may have read the account's password before the Secret was lost.
 */
function findBegun({ login, secret, consumers }: ObservedState): Name | undefined {
  const mayBeInUse = !secret && consumers?.some(({ hasStarted }) => hasStarted)
  return mayBeInUse ? undefined : findClaim(login, secret)
}

/** Chooses the account for an application with a fixed username: the one that it has been using, or else the first. */
export function chooseSameAccount(observed: ObservedState, last: Delivery | undefined): LoginAccount {
  const candidates = narrow(observed, [
    (account) => (last ? isNamed(account, last) : isHandedOver(observed, account)),
  ])
  return candidates.reduce((first) => first)
}
