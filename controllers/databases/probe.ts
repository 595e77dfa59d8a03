/**
 * Runs a *probe*, a query about a feature of a cloud provider. No test can run one on the real service, so it may fail or
 * hang. It therefore runs in the background on a connection of its own, and its result leads only to a warning.
 */
import { timeLimit, whenAborted } from '../../src/core/time-limit.ts'
import { Denied, isTimeout, Missing } from './errors.ts'

/** How long a probe's query may take. */
export const PROBE_SECONDS = 5
/** With a resync every 30 seconds, each resync repeats the probe. */
const INTERVAL_MS = 25_000
/** The server may still be running a query that it has not answered, so repeating that often could use up its connections. */
const INTERVAL_AFTER_TIMEOUT_MS = 60 * 60_000
/** How long callers wait for the first result, so that a warning does not vanish whenever the operator restarts. */
const FIRST_WAIT_MS = 250

/** Returns the last result, if there is one, and starts the query again if that is old. Never rejects. */
export type Probe<T> = (query: () => Promise<T>) => Promise<T | undefined>

export function createProbe<T>(): Probe<T> {
  let result: T | undefined
  let dueAt = Number.NEGATIVE_INFINITY
  let firstWait: Promise<void> | undefined

  async function run(query: () => Promise<T>): Promise<void> {
    const startedAt = performance.now()
    dueAt = Number.POSITIVE_INFINITY
    try {
      result = await query()
      dueAt = startedAt + INTERVAL_MS
    } catch (error) {
      // The last result outlasts a temporary failure, such as a full or busy server.
      if (error instanceof Denied || error instanceof Missing) result = undefined
      dueAt = startedAt + (isTimeout(error) ? INTERVAL_AFTER_TIMEOUT_MS : INTERVAL_MS)
    }
  }

  return async (query) => {
    if (performance.now() >= dueAt) {
      const running = run(query)
      firstWait ??= waitBriefly(running)
    }
    await firstWait
    return result
  }
}

async function waitBriefly(work: Promise<void>): Promise<void> {
  const limit = timeLimit(FIRST_WAIT_MS)
  await Promise.race([work, whenAborted(limit.signal).catch(() => undefined)])
  limit.clear()
}
