/**
 * Detects stale passwords: those that are not on the server and were minted before a revocation that the marker records,
 * as after a restore of a Secret. The rest of the plan never sees such a password, nor the older revocations in its history.
 */
import { ENDED_BY_DELETION, STALE_PASSWORD } from '../../../src/core/stale-password.ts'
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import type { DesiredPassword, DualAccount } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import type { OwnershipMarker, RecordedRevocation } from '../../databases/ownership-marker.ts'
import { keepUntilExpiry } from './end-date.ts'
import type { Plan, PlanInput } from './plan-types.ts'
import { findLaterRevocation } from './revocations.ts'

type Input = Pick<PlanInput, 'desired' | 'found' | 'now'>

/** Replaces each stale password with what the marker records. Returns the same object if none is stale. */
export function withoutStalePasswords({ desired, found, now }: Input): PlanInput['desired'] {
  const { password } = desired
  const marker = found?.marker
  if (found === undefined || marker?.revocations === undefined) return desired

  if (password.is !== 'dual') {
    const revocation = findRevocationOf(password, found, marker, now)
    return revocation ? { ...desired, password: recordedPassword(marker, revocation, now) } : desired
  }
  const accounts = password.accounts.map((account) => {
    const revocation = findRevocationOf(account.password, found, marker, now)
    return revocation ? recordedAccount(account, found, marker, revocation, now) : account
  })
  return accounts.some(({ isStale }) => isStale)
    ? { ...desired, password: { is: 'dual', accounts } }
    : desired
}

/** Returns the recorded revocation that makes this password stale, if there is one. */
function findRevocationOf(password: DesiredPassword, found: FoundUser, marker: OwnershipMarker, now: number) {
  if (password.is !== 'live' || password.minted === undefined) return undefined
  const isApplied = listAppliedPasswords(found, marker).some(({ id }) => id === password.id)
  return isApplied ? undefined : findLaterRevocation(marker, password.minted, now)
}

/**
 * The passwords that no recorded revocation has removed. Empty during an unfinished revocation, when the marker may still
 * list a revoked password.
 */
function listAppliedPasswords(
  { verifiers = [] }: FoundUser,
  { passwordId, passwords = [], unfinishedRevokeId }: OwnershipMarker,
): readonly { readonly id: string; readonly credential?: string }[] {
  if (unfinishedRevokeId !== undefined) return []
  if (passwordId !== undefined) return [{ id: passwordId }]
  return passwords.filter(({ id }) => verifiers.some((verifier) => valueId(verifier) === id))
}

/**
 * Returns the desired password that replaces a stale one: the server's newer password until it expires, or else a
 * revocation.
 */
function recordedPassword(
  marker: OwnershipMarker,
  revocation: RecordedRevocation,
  now: number,
): DesiredPassword {
  const { passwordId, passwords = [], unfinishedRevokeId, revokeId } = marker
  const hasNewerPassword = passwordId !== undefined || passwords.length > 0
  if (hasNewerPassword && unfinishedRevokeId === undefined)
    return keepUntilExpiry(revocation.credential, marker, now)
  return { is: 'revoked', id: unfinishedRevokeId ?? revokeId ?? revocation.id }
}

/** With `dualPassword`: replaces an account's stale password. A newer one is kept until it expires, or else it is revoked. */
function recordedAccount(
  account: DualAccount,
  found: FoundUser,
  marker: OwnershipMarker,
  { id }: RecordedRevocation,
  now: number,
): DualAccount {
  const hasNewerPassword = listAppliedPasswords(found, marker).some(
    ({ credential = account.credential }) => credential === account.credential,
  )
  const password = hasNewerPassword
    ? keepUntilExpiry(account.credential, marker, now)
    : ({ is: 'revoked', id } as const)
  return { ...account, password, isStale: true }
}

/**
 * Marks the user or its stale accounts as `Failed`, once the plan has no steps left. The second argument is the result of
 * `withoutStalePasswords`, from which `plan` was made. A password that a deletion of the AccountSet has ended is no failure.
 */
export function reportStalePasswords(
  plan: Plan,
  { password }: PlanInput['desired'],
  { revocations = [] }: OwnershipMarker,
): Plan {
  if (plan.steps.length > 0 || plan.rejection !== undefined) return plan
  const isEndedByDeletion = (recorded: DesiredPassword) =>
    recorded.is === 'revoked' && revocations.some(({ id, isDeletion }) => isDeletion && id === recorded.id)
  if (password.is !== 'dual') {
    const outcome = isEndedByDeletion(password)
      ? ({ isEndedByDeletion: true } as const)
      : { rejection: STALE_PASSWORD }
    return { ...plan, ...outcome, hasStalePassword: true }
  }

  const accounts = new Map(plan.accounts)
  for (const { credential, password: recorded } of password.accounts.filter(({ isStale }) => isStale)) {
    const { afterRevoke: _afterRevoke, ...result } = accounts.get(credential) ?? {}
    const outcome = isEndedByDeletion(recorded)
      ? ({ state: 'Applied', message: ENDED_BY_DELETION, isEndedByDeletion: true } as const)
      : ({ state: 'Failed', message: STALE_PASSWORD } as const)
    accounts.set(credential, { ...result, ...outcome, hasStalePassword: true })
  }
  return { ...plan, accounts }
}
