/**
 * Reads something again and again, and knows when the last answer is too old to pass as current. It polls, because a
 * watch needs another permission, holds memory in the mint service, and does not work through every proxy.
 */
import type { Answer, Failure } from '../client/client.ts'
import { isForbidden } from './failures.ts'

export interface Live<T> {
  /** The last successful response. It is kept during an outage and cleared after a 403 or 404. */
  readonly value?: T | undefined
  /** When `value` was requested. Only set if it may be out of date, whatever the cause. */
  readonly staleSince?: number | undefined
  /** Why the last read failed. */
  readonly failure?: Failure
  readonly warnings: readonly string[]
}

export interface Pace {
  readonly pauseMs: number
  /** How long a response counts as current, from the time of its request. */
  readonly freshMs: number
  /** The pause after slow reads, as a multiple of their duration. */
  readonly pausesPerRead: number
  /** Whether a 403 ends the polling. Meant for optional data, because the mint service logs each denial. */
  readonly endsOnDenial?: boolean
}

/** Reading one object is cheap, so a slow response is no reason to ask less often. */
export const OBJECT_PACE: Pace = { pauseMs: 2000, freshMs: 6000, pausesPerRead: 0 }
/** An open tab with a long list keeps the server busy about 5% of the time. */
export const LIST_PACE: Pace = { pauseMs: 5000, freshMs: 12_000, pausesPerRead: 20 }

const LONGEST_PAUSE_MS = 60_000
const CHECK_MS = 500
/** How long the old value may still pass as current after a write, so that a quick read causes no flicker. */
const AFTER_WRITE_MS = 500

interface Viewer<T> {
  /** The wall clock. A monotonic one stands still while a laptop sleeps. */
  readonly now: () => number
  readonly isHidden: () => boolean
  readonly show: (live: Live<T>) => void
}

export interface Poll {
  /** Checks the age of the value, and reads at once unless the tab is hidden. */
  readonly refresh: () => void
  /** Like `refresh`, when the value is known to have changed. */
  readonly invalidate: () => void
  readonly stop: () => void
}

export function startPolling<T>(read: () => Promise<Answer<T>>, pace: Pace, viewer: Viewer<T>): Poll {
  const { now, isHidden, show } = viewer
  let live: Live<T> = { warnings: [] }
  let [requestedAt, freshUntil, lastDurationMs] = [0, 0, 0]
  let timer: ReturnType<typeof setTimeout> | undefined
  // Only the newest read counts: an older one may answer later.
  let newest: symbol | undefined

  function update(next: Live<T>): void {
    const isFresh = !next.failure && now() >= requestedAt && now() < freshUntil
    const staleSince = next.value === undefined || isFresh ? undefined : requestedAt
    if (next === live && staleSince === live.staleSince) return
    live = { ...next, staleSince }
    show(live)
  }
  const hasEnded = () => pace.endsOnDenial && isForbidden(live.failure)

  async function readNow(): Promise<void> {
    clearTimeout(timer)
    const mine = Symbol()
    newest = mine
    const startedAt = now()
    const answer = await read()
    if (newest !== mine) return
    if (answer.ok) [requestedAt, freshUntil] = [startedAt, startedAt + pace.freshMs]
    update(nextLive(live, answer))
    // One slow read is a hiccup. Only two in a row show that the read is expensive.
    const durationMs = now() - startedAt
    const backOffMs = Math.min(Math.min(durationMs, lastDurationMs) * pace.pausesPerRead, LONGEST_PAUSE_MS)
    lastDurationMs = answer.ok ? durationMs : 0
    timer = setTimeout(refresh, Math.max(pace.pauseMs, backOffMs))
  }

  function refresh(): void {
    update(live)
    if (!isHidden() && !hasEnded()) void readNow()
  }
  // An interval also notices the time that has passed during sleep, which a timeout does not count.
  const checks = setInterval(() => update(live), CHECK_MS)
  void readNow()
  return {
    refresh,
    invalidate() {
      freshUntil = Math.min(freshUntil, now() + AFTER_WRITE_MS)
      void readNow()
    },
    stop() {
      newest = undefined
      clearTimeout(timer)
      clearInterval(checks)
    },
  }
}

function nextLive<T>(before: Live<T>, answer: Answer<T>): Live<T> {
  if (answer.ok) return { value: answer.value, warnings: answer.warnings }
  const { failure } = answer
  const isDenied = failure.kind === 'status' && (failure.code === 403 || failure.code === 404)
  return { value: isDenied ? undefined : before.value, failure, warnings: [] }
}
