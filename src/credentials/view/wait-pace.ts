/** How often a wait checks whether the engine has applied a change. */

interface Round {
  /** The number of the round, starting at 0. */
  readonly index: number
  /** How many requests are waiting in this process. */
  readonly waits: number
  /** The time until this wait ends. */
  readonly leftMs: number
}

export interface Pace {
  /** The pause after a round. */
  readonly pauseMs: (round: Round) => number
  /** The age up to which a round may use an earlier read. */
  readonly maxAgeMs: (round: Round) => number
}

const sharedPauseMs = ({ index, waits }: Round): number =>
  Math.min(50 * 1.3 ** index * Math.max(waits, 1), 500)

/**
 * The pace for a process, where a watch event interrupts the pause. Without a watch, the pause determines the latency.
 */
export const FREQUENT: Pace = { pauseMs: sharedPauseMs, maxAgeMs: (round) => sharedPauseMs(round) * 0.9 }

const FIRST_PAUSE_MS = 250
const LONGEST_PAUSE_MS = 8000
/** How long before the end of a wait its last round starts. This leaves time for the reads of that round. */
const LAST_ROUND_MS = 500

/**
 * The pace for a worker, where every round calls Kubernetes. Cloudflare allows one request as few as 32 calls, so the
 * longest wait has only nine rounds.
 */
export const SPARING: Pace = {
  pauseMs({ index, leftMs }) {
    const pause = Math.min(FIRST_PAUSE_MS * 2 ** index, LONGEST_PAUSE_MS)
    const untilLastRound = leftMs - LAST_ROUND_MS
    return untilLastRound < FIRST_PAUSE_MS ? pause : Math.min(pause, untilLastRound)
  },
  maxAgeMs: () => FIRST_PAUSE_MS * 0.9,
}
