import { DAY, exactly, HOUR, MINUTE } from '../time.ts'

export interface Lifetime {
  /** Undefined means no deadline. */
  readonly seconds: number | undefined
  readonly label: string
}

const USUAL = [30 * DAY, 7 * DAY, DAY, 8 * HOUR, HOUR, 15 * MINUTE]

/** The first one is what a mint without a lifetime would get: the account's limit, or no deadline. */
export function offerLifetimes(limit: number | undefined): readonly Lifetime[] {
  const longest = { seconds: limit, label: limit ? `${exactly(limit)} (the longest allowed)` : 'No deadline' }
  const shorter = USUAL.filter((seconds) => limit === undefined || seconds < limit)
  return [longest, ...shorter.map((seconds) => ({ seconds, label: exactly(seconds) }))]
}
