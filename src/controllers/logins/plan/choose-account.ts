/** Chooses the account that gets the next password: the one for which minting is least disruptive. */
import { decodeData } from '../../../core/text.ts'
import { fullName, type Name } from '../../../k8s/crds/login.ts'
import {
  hasLivePassword,
  holds,
  isRejectedByEngine,
  isStale,
  type LoginAccount,
  listedAccounts,
} from '../accounts.ts'
import { findClaim } from '../secret/record.ts'
import { type Delivery, readDelivery } from '../secret/secret.ts'
import { isRestoredAndUnread } from './restored-password.ts'
import type { ObservedState } from './step.ts'

type Preference = (account: LoginAccount) => boolean

const isNamed = (account: LoginAccount, name: Name | undefined): boolean =>
  name !== undefined && fullName(account) === fullName(name)

/** The most important preference comes first. One that no candidate meets is skipped. */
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

/** A Secret that was handed over has no record. Its user may have a password that only the engine knows. */
const isHandedOver = ({ secret }: ObservedState, account: LoginAccount): boolean =>
  account.origin !== 'Revoked' && account.username === decodeData(secret?.data?.username)

export function chooseIdle(observed: ObservedState, last: Delivery | undefined): LoginAccount {
  // This differs from `last` if the Secret comes from a backup.
  const inSecret = readDelivery(observed.secret)
  const begun = findBegun(observed)
  const isInUse = (account: LoginAccount) => (last ? holds(account, last) : isHandedOver(observed, account))

  const candidates = narrow(observed, [
    // The records of a restored Login do not show which password the pods have, but the database does.
    (account) => isStale(account) && !account.hasNewerPassword,
    (account) => !account.hasNewerPassword,
    // The pods' later password may still work. If it does not, keeping the restored one would hide their lockout.
    (account) =>
      last !== undefined && isRestoredAndUnread(observed, last, account) && !isRejectedByEngine(account),
    (account) => !(inSecret && holds(account, inSecret)),
    (account) => !isInUse(account),
    (account) => !last?.retiring.some((old) => holds(account, old)),
    // After a leak neither account is in use, and the engine may fail to unlock one of them.
    (account) => last === undefined || !isRejectedByEngine(account),
    (account) => isNamed(account, begun),
    (account) => !hasLivePassword(account),
    (account) => !isNamed(account, last),
  ])
  // Without a record, the newer of two passwords is the more likely to be undelivered.
  const writtenAt = (account: LoginAccount) =>
    hasLivePassword(account) ? (account.history[0]?.at ?? '') : ''
  return candidates.reduce((newest, other) => (writtenAt(other) > writtenAt(newest) ? other : newest))
}

/** The account of the claim. A pod that has started without a Secret may have read one that is lost. */
function findBegun({ login, secret, consumers }: ObservedState): Name | undefined {
  const mayBeInUse = !secret && consumers?.some(({ hasStarted }) => hasStarted)
  return mayBeInUse ? undefined : findClaim(login, secret)
}

/** For an application with a fixed username: the account that it has been using, or else the first. */
export function chooseSameAccount(observed: ObservedState, last: Delivery | undefined): LoginAccount {
  const candidates = narrow(observed, [
    (account) => (last ? isNamed(account, last) : isHandedOver(observed, account)),
  ])
  return candidates.reduce((first) => first)
}
