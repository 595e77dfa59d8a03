/** Which account gets the next password: the one whose mint does the least harm. */
import { decodeData } from '../../core/text.ts'
import { hasLivePassword, holds, isRefused, type LoginAccount, listedAccounts } from '../accounts.ts'
import { fullName, type Name } from '../login.ts'
import { findClaim } from '../secret/record.ts'
import { type Delivery, readDelivery } from '../secret/secret.ts'
import type { Seen } from './step.ts'

type Preference = (account: LoginAccount) => boolean

const isNamed = (account: LoginAccount, name: Name | undefined): boolean =>
  name !== undefined && fullName(account) === fullName(name)

/** The most important preference comes first. One that no candidate meets is skipped. */
function narrow({ login, accounts }: Seen, preferences: readonly Preference[]): readonly LoginAccount[] {
  let candidates = listedAccounts(login, accounts)
  for (const isPreferred of preferences) {
    if (candidates.some(isPreferred)) candidates = candidates.filter(isPreferred)
  }
  return candidates
}

/** A Secret that was handed over has no record. Its user may have a password that only the engine knows. */
const isHandedOver = ({ secret }: Seen, account: LoginAccount): boolean =>
  account.origin !== 'Revoked' && account.username === decodeData(secret?.data?.username)

export function chooseIdle(seen: Seen, last: Delivery | undefined): LoginAccount {
  // This differs from `last` if the Secret comes from a backup.
  const inSecret = readDelivery(seen.secret)
  const begun = findBegun(seen)
  const isInUse = (account: LoginAccount) => (last ? holds(account, last) : isHandedOver(seen, account))

  const candidates = narrow(seen, [
    (account) => !(inSecret && holds(account, inSecret)),
    (account) => !isInUse(account),
    (account) => !last?.retiring.some((old) => holds(account, old)),
    // After a leak neither account is in use, and the engine may refuse to unlock one of them.
    (account) => last === undefined || !isRefused(account),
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
function findBegun({ login, secret, readers }: Seen): Name | undefined {
  const mayBeInUse = !secret && readers?.some(({ hasStarted }) => hasStarted)
  return mayBeInUse ? undefined : findClaim(login, secret)
}

/** For an application with a fixed user name: the account that it has been using, or else the first. */
export function chooseSameAccount(seen: Seen, last: Delivery | undefined): LoginAccount {
  const candidates = narrow(seen, [
    (account) => (last ? isNamed(account, last) : isHandedOver(seen, account)),
  ])
  return candidates.reduce((first) => first)
}
