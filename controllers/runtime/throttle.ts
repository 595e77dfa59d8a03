/** Limits how fast a controller reads or patches large objects for each namespace, so that one cannot slow the others. */
import { sleep } from '../../src/core/time-limit.ts'

/** The read rate that each namespace is allowed. Parsing at this rate takes about a tenth of a core. */
export const BYTES_PER_SECOND = 5_000_000

/**
 * Gives each namespace one turn at a time. `takeTurn` resolves to a function that ends the turn. Pass that function the
 * number of bytes read. The next turn of that namespace starts after a pause in proportion to that number.
 */
export function createThrottle() {
  const lastTurns = new Map<string, Promise<void>>()
  return async function takeTurn(namespace: string): Promise<(bytes: number) => void> {
    const previous = lastTurns.get(namespace)
    const { promise: bytesRead, resolve: endTurn } = Promise.withResolvers<number>()
    const turn = bytesRead.then(async (bytes) => {
      const pauseMs = Math.floor((bytes / BYTES_PER_SECOND) * 1000)
      if (pauseMs > 0) await sleep(pauseMs)
      if (lastTurns.get(namespace) === turn) lastTurns.delete(namespace)
    })
    lastTurns.set(namespace, turn)
    await previous
    return endTurn
  }
}
