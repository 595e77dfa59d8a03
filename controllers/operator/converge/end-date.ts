/**
 * Enforces the end date and the expiry time in the ownership marker, so that neither a changed date nor a deleted Secret
 * keeps a password alive. The date in the spec is applied before the sweep, by `reconcile/end-dates.ts`.
 */
import { parseTimestamp } from '../../../src/core/text.ts'
import { earlierOf, hasPassed } from '../../../src/credentials/secret/expiry-time.ts'
import { type DesiredPassword, type DesiredUser, passwordsOf } from '../../databases/desired-user.ts'
import {
  endIdOf,
  isOverdueId,
  listOverdue,
  mapUnrevoked,
  toExpired,
  type Unrevoked,
} from '../../databases/end-date.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { type OwnershipMarker, passwordIdsOf } from '../../databases/ownership-marker.ts'
import type { UserResult } from '../../databases/results.ts'
import type { PlanInput, UserStep } from './plan-types.ts'

const timeOf = (timestamp: string | undefined): number =>
  parseTimestamp(timestamp ?? '') ?? Number.POSITIVE_INFINITY

/**
 * Revokes the passwords that a former end date has ended: those whose end the marker records, and those that the user had
 * when the date passed while the operator was down.
 */
export function withoutEndedPasswords(
  desired: DesiredUser,
  marker: OwnershipMarker | undefined,
  now: number,
): DesiredUser {
  if (marker === undefined) return desired
  const { notAfter, revocations = [], unfinishedRevokeId } = marker
  const missedDate = notAfter !== desired.notAfter && hasPassed(notAfter, now) ? notAfter : undefined
  if (missedDate === undefined && revocations.length === 0) return desired

  const hasEnded = (password: Unrevoked): boolean => {
    const id = endIdOf(password)
    // This id does not identify a password, so a finished revocation says nothing about the one that the user has now.
    if (password.is === 'notIssued') return missedDate !== undefined || unfinishedRevokeId === id
    const isOnServer = passwordIdsOf(marker).includes(password.id)
    return (missedDate !== undefined && isOnServer) || revocations.some((each) => each.id === id)
  }
  return mapUnrevoked(desired, (password, credential) =>
    hasEnded(password) ? toExpired(password, credential, missedDate) : password,
  )
}

/**
 * Revokes the expired passwords that their Secrets do not show as revoked: one whose Secret was deleted, and one that
 * another cluster has ended (see `overdue.ts`). `withoutEndedPasswords` continues this revocation if it is interrupted.
 */
export function withoutOverduePasswords(
  desired: DesiredUser,
  marker: OwnershipMarker | undefined,
  now: number,
): DesiredUser {
  if (marker === undefined) return desired
  const { revokeId, unfinishedRevokeId } = marker
  const isEndedElsewhere = (password: DesiredPassword): boolean =>
    password.is === 'live'
      ? listOverdue(unfinishedRevokeId ?? revokeId).includes(password.id)
      : password.is === 'notIssued' && isOverdueId(unfinishedRevokeId)
  const isLost = ({ is }: DesiredPassword) => is === 'notIssued' && hasPassed(marker.expiresAt, now)
  if (!passwordsOf(desired).some((password) => isLost(password) || isEndedElsewhere(password))) return desired
  // The Secret does not change at that time. With `appliedVersion`, the revocation would count as a repair.
  return mapUnrevoked({ ...desired, appliedVersion: undefined }, (password, credential) => {
    if (isEndedElsewhere(password)) return toExpired(password, credential)
    return password.is === 'notIssued' ? keepUntilExpiry(credential, marker, now) : password
  })
}

/**
 * Returns the desired password of an account whose Secret lacks the password on the server, because it was deleted or
 * restored. The mint service does not know of that password, so the operator ends it at the expiry time in the marker.
 */
export function keepUntilExpiry(
  credential: string | undefined,
  { passwordId, passwords = [], expiresAt }: OwnershipMarker,
  now: number,
): DesiredPassword {
  const unchanged = { is: 'notIssued' } as const
  const isOnServer = passwordId !== undefined || passwords.some((each) => each.credential === credential)
  return isOnServer && hasPassed(expiresAt, now) ? toExpired(unchanged, credential, expiresAt) : unchanged
}

/** Returns the step that applies a new, moved or removed end date to the password that the user has on the server. */
export function planEndDate(
  { password, notAfter }: PlanInput['desired'],
  found: FoundUser,
  marker: OwnershipMarker,
): readonly UserStep[] {
  if (marker.notAfter === notAfter) return []
  if (password.is === 'live' && password.id === marker.passwordId) {
    const { expiresAt } = password
    return [{ do: 'writeMarker', marker: { ...marker, notAfter, expiresAt }, validUntil: timeOf(expiresAt) }]
  }
  // No Secret has this password. Its time moves later only if it is an adopted one that the former date has limited.
  const expiresAt = marker.passwordId && earlierOf(marker.expiresAt, notAfter)
  const isAdopted = password.is === 'notIssued' && marker.passwordId === undefined
  const { validUntil: present = Number.POSITIVE_INFINITY } = found
  const mayExtend = isAdopted && present === timeOf(marker.notAfter)
  const validUntil = mayExtend ? timeOf(notAfter) : Math.min(present, timeOf(notAfter))
  return [{ do: 'writeMarker', marker: { ...marker, notAfter, expiresAt }, validUntil }]
}

/** Adds `expiredAt` to the result for each password whose end the marker records. */
export function withExpiredAt(
  result: UserResult,
  { password }: DesiredUser,
  marker: OwnershipMarker | undefined,
): UserResult {
  function report(each: DesiredPassword): Pick<UserResult, 'expiredAt'> {
    const isExpired = each.is === 'revoked' && each.isExpired
    const recorded = isExpired && marker?.revocations?.find(({ id }) => id === each.id)
    return recorded ? { expiredAt: recorded.at } : {}
  }
  if (password.is !== 'dual') return { ...result, ...report(password) }
  const accounts = new Map(result.accounts)
  for (const { credential, password: own } of password.accounts)
    accounts.set(credential, { ...accounts.get(credential), ...report(own) })
  return { ...result, accounts }
}
