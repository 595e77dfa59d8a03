/**
 * Reads and updates the list of revocations in the ownership marker. Secrets can be restored from a backup, so only the
 * database knows for certain which passwords have been revoked. A Login's retirements are listed separately.
 */
import { toTimestamp } from '../../../src/core/text.ts'
import { type Moment, passwordsOf, type Revocation } from '../../databases/desired-user.ts'
import type { OwnershipMarker, RecordedRevocation } from '../../databases/ownership-marker.ts'
import type { PlanInput, UserStep } from './plan-types.ts'
import { withRetired } from './retired-passwords.ts'

/**
 * How many revocations a marker keeps. A user has one or two accounts at a time, and the rest is room for renamed entries.
 */
const MAX_RECORDED = 8
const MINUTE_MS = 60_000

type Input = Pick<PlanInput, 'desired' | 'now'>

/** Whether the revocation applies to this account. One without a Credential applies to all accounts of the user. */
const concerns = (revocation: RecordedRevocation, { credential }: Pick<Moment, 'credential'>): boolean =>
  revocation.credential === undefined || revocation.credential === credential

/**
 * Returns a recorded revocation of the account that is not known to precede `moment`, which is a mint or a revocation in
 * the Secret's history. A revocation precedes it if that history lists it earlier (`follows`), or else by its date.
 */
export function findLaterRevocation(
  { revocations = [] }: OwnershipMarker,
  moment: Moment,
  now: number,
): RecordedRevocation | undefined {
  for (const revocation of revocations.filter((each) => concerns(each, moment))) {
    if (moment.follows.includes(revocation.id)) return undefined
    if (!isLater(moment.at, revocation.at, now)) return revocation
  }
  return undefined
}

/**
 * Whether `at` counts as later than `revokedAt`. Timestamps have whole seconds, and a tie is not later. A revocation dated
 * in the future comes from a clock that was ahead. It must not block every new password until that date, so whatever has
 * just happened counts as later.
 */
function isLater(at: string, revokedAt: string, now: number): boolean {
  const isInFuture = revokedAt > toTimestamp(now + 2 * MINUTE_MS)
  const hasJustHappened = at >= toTimestamp(now - MINUTE_MS) && at <= toTimestamp(now + MINUTE_MS)
  return at > revokedAt || (isInFuture && hasJustHappened)
}

const revocationsOf = ({ desired }: Input): readonly Revocation[] =>
  passwordsOf(desired).flatMap((password) => (password.is === 'notIssued' ? [] : (password.revocation ?? [])))

const isRecorded = ({ revocations = [] }: OwnershipMarker, { id }: Revocation): boolean =>
  revocations.some((each) => each.id === id)

/**
 * Adds the newest revocation of each of the user's accounts, unless it is dated and the marker has it or a later one. If the
 * revocation removes the password of a Login, that is recorded as retired.
 */
export function withRevocations(input: Input, marker: OwnershipMarker): OwnershipMarker {
  const { desired, now } = input
  const isRetiring = desired.rotates !== undefined && desired.password.is === 'revoked'
  const start = withRetired(marker, isRetiring && marker.passwordId ? [marker.passwordId] : [])
  return revocationsOf(input).reduce((next, revocation) => record(next, revocation, now), start)
}

/**
 * Adds one revocation to the marker. An *undated* one has no entry in the Secret's history, as for a removed account. It is
 * always recorded, with the date from `chooseDate`.
 */
function record(marker: OwnershipMarker, revocation: Revocation, now: number): OwnershipMarker {
  const { credential, id, isUndated, isDeletion } = revocation
  const isNew = !isRecorded(marker, revocation) && !findLaterRevocation(marker, revocation, now)
  if (!isNew && !isUndated) return marker

  const at = isUndated ? chooseDate(marker, revocation, now) : revocation.at
  const added = { credential, id, at, ...(isDeletion && { isDeletion }) }
  // Keep an earlier revocation that has a later date because the clock was ahead. The passwords that it has revoked can
  // have later dates too.
  const kept = (marker.revocations ?? []).filter((each) => !concerns(added, each) || each.at > at)
  return { ...marker, revocations: [added, ...kept].slice(0, MAX_RECORDED) }
}

/**
 * Chooses the date of an undated revocation. That is the previous second, so that a password that is minted next does not
 * tie with it, unless a revoked password is more recent.
 */
function chooseDate({ passwordSetAt = 0 }: OwnershipMarker, { at }: Revocation, now: number): string {
  const applied = toTimestamp(Math.min(Math.max(now - 1000, passwordSetAt), now))
  return at.localeCompare(applied) > 0 ? at : applied
}

/**
 * Returns the step that records an undated revocation, such as a removal, in the marker. If the account's password is
 * already revoked or retired, no other write would record it.
 */
export function planRemovalRecord(input: Input, marker: OwnershipMarker): readonly UserStep[] {
  const isDue = revocationsOf(input).some((each) => each.isUndated && !isRecorded(marker, each))
  return isDue ? [{ do: 'writeMarker', marker: withRevocations(input, marker) }] : []
}
