/** The pace of the checker's rounds. It follows the control plane, so that a busy machine is not taken for a late report. */
import { setTimeout as sleep } from 'node:timers/promises'

export const ROUND_SECONDS = 2
/** A reconciliation makes about this many calls in a row, and a round leaves time for one. */
const CALLS_PER_ROUND = 10

/** Returns a function that waits for the end of the current round. All scenarios share one `call` in each round. */
export function createClock(call: () => Promise<unknown>): () => Promise<void> {
  let round: Promise<void> | undefined

  async function runRound(): Promise<void> {
    const start = performance.now()
    await call()
    const latency = performance.now() - start
    await sleep(Math.max(ROUND_SECONDS * 1000, CALLS_PER_ROUND * latency) - latency)
  }

  return () => {
    round ??= runRound().finally(() => {
      round = undefined
    })
    return round
  }
}
