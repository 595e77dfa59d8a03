/** Limits how many large objects are in memory at once, and how fast each namespace may read them. */
import { sleep } from '../../core/time-limit.ts'

/** Admits up to `limit` callers at a time, in order of arrival. Each must call `release` once. */
export function createSemaphore(limit: number) {
  const waiting: (() => void)[] = []
  let holders = 0
  return {
    async acquire(): Promise<void> {
      if (holders < limit) holders += 1
      else await new Promise<void>((resolve) => waiting.push(resolve))
    },
    release(): void {
      const next = waiting.shift()
      if (next) next()
      else holders -= 1
    },
  }
}

/** Parsing this much takes about a tenth of a core. */
export const BYTES_PER_SECOND = 5_000_000

/**
 * Gives each namespace one turn at a time. After a turn, the namespace pauses in proportion to the number of bytes that
 * it has read.
 */
export function createTurns() {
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
