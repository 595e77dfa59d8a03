/**
 * Tracks the API server's clock, which every response reports in its `Date` header. All replicas use it, because the
 * clock of a pod can be wrong.
 */
import type { Deps, Fetch, Log } from '../core/deps.ts'
import { rememberLast } from '../core/shape.ts'
import { parseHttpDate } from '../core/text.ts'
import { isFresh } from '../core/time-limit.ts'
import type { Send } from './send.ts'

/** All responses within one second have the same header. */
const parseDate = rememberLast(parseHttpDate)

/** The resolution of the `Date` header, which has whole seconds. */
const RESOLUTION_MS = 1000
/**
 * The tolerance within which the local clock is considered correct, and is used because it is more precise. It allows
 * for a server that reuses the header for a moment.
 */
const TOLERANCE_MS = 1000
/**
 * The largest offset that is followed. A larger one is assumed to come from a broken proxy, and using it could expire
 * every password at once.
 */
const MAX_OFFSET_MS = 7 * 86_400_000
const WARN_EVERY_MS = 3_600_000

export function createServerClock(now: Deps['now'], log?: Log) {
  let offsetMs = 0
  let warnedAt: number | undefined

  /**
   * Updates the offset from the date of one response. The server read its clock at some moment between `sentAt` and
   * `receivedAt`, so a response gives a range of offsets.
   */
  function learn(date: number, sentAt: number, receivedAt: number): void {
    const least = date - receivedAt
    const most = date + RESOLUTION_MS - sentAt
    const isLocalClockRight = least - TOLERANCE_MS <= 0 && most + TOLERANCE_MS >= 0
    if (isLocalClockRight) {
      offsetMs = 0
      return
    }
    const isFollowed = Math.abs(least) <= MAX_OFFSET_MS
    const isOffsetInRange = least <= offsetMs && offsetMs < most
    // The smallest offset never expires a password early.
    if (isFollowed && !isOffsetInRange) offsetMs = least
    if (isFresh(warnedAt, WARN_EVERY_MS, receivedAt)) return
    warnedAt = receivedAt
    log?.('warn', 'clock_differs', { serverAheadSeconds: Math.round(least / 1000), isFollowed })
  }

  async function timed<T extends { readonly status: number }>(
    call: () => Promise<T>,
    dateOf: (response: T) => string | null | undefined,
  ): Promise<T> {
    const sentAt = now()
    const response = await call()
    // An error may come from a proxy, with the proxy's clock.
    const date = response.status < 300 ? parseDate(dateOf(response) ?? '') : undefined
    if (date !== undefined) learn(date, sentAt, now())
    return response
  }

  return {
    /** What to add to the local clock. A response without a usable header leaves it unchanged. */
    offsetMs: () => offsetMs,
    /** Returns a sender whose responses set this clock. */
    following:
      (send: Send): Send =>
      (request) =>
        timed(
          () => send(request),
          (answer) => answer.header('date'),
        ),
    /** Returns a `fetch` whose responses set this clock, for a controller's client. */
    followingFetch:
      (fetch: Fetch): Fetch =>
      (request) =>
        timed(
          () => fetch(request),
          (response) => response.headers.get('date'),
        ),
  }
}
