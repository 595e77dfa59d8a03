/** The choices for a password's expiry in the dialog for minting (`confirm.tsx`). */
import { DAY, exactly, HOUR, MINUTE } from '../time.ts'

export interface TtlOption {
  /** The TTL. Undefined means that the password does not expire. */
  readonly seconds: number | undefined
  readonly label: string
}

const USUAL = [30 * DAY, 7 * DAY, DAY, 8 * HOUR, HOUR, 15 * MINUTE]

/**
 * Lists the TTLs to choose from. The first is the default for a request without a TTL: the limit of the account, or no
 * expiry.
 */
export function offerTtls(limit: number | undefined): readonly TtlOption[] {
  const longest = { seconds: limit, label: limit ? `${exactly(limit)} (maximum)` : 'No expiry' }
  const shorter = USUAL.filter((seconds) => limit === undefined || seconds < limit)
  return [longest, ...shorter.map((seconds) => ({ seconds, label: exactly(seconds) }))]
}
