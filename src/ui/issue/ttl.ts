/** The choices for a password's expiry in the dialog for minting (`confirm.tsx`). */
import type { Credential } from '../../client/client.ts'
import { absolute, DAY, exactly, HOUR, MINUTE, secondsUntil } from '../time.ts'

export interface TtlOption {
  /** The TTL. Undefined means that the password does not expire. */
  readonly seconds: number | undefined
  readonly label: string
}

const USUAL = [30 * DAY, 7 * DAY, 3 * DAY, DAY, 8 * HOUR, HOUR, 15 * MINUTE]

/**
 * Lists the TTLs to choose from. The first is the default for a request without a TTL: the limit of the account, its end
 * date, or no expiry.
 */
export function offerTtls(
  { maxExpirationSeconds: limit, notAfter }: Pick<Credential['spec'], 'maxExpirationSeconds' | 'notAfter'>,
  now: number,
): readonly TtlOption[] {
  const left = notAfter ? secondsUntil(notAfter, now) : Number.POSITIVE_INFINITY
  const longest = Math.min(limit ?? left, left)
  const usual = limit ? `${exactly(limit)} (maximum)` : 'No expiry'
  // The mint service shortens the TTL to the end date.
  const label = notAfter && longest === left ? `Until the end date, ${absolute(notAfter)}` : usual
  const shorter = USUAL.filter((seconds) => seconds < longest)
  return [{ seconds: limit, label }, ...shorter.map((seconds) => ({ seconds, label: exactly(seconds) }))]
}
