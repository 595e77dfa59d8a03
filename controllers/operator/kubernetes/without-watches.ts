/**
 * Limits reconciliations while the watches do not work. Each one then lists its own Secrets, for which the API server scans
 * the namespace. Many such lists at once would overload the API server, and keep the watches from ever starting.
 */
import { timeLimit, whenAborted } from '../../../src/core/time-limit.ts'
import { createThrottle } from '../../runtime/throttle.ts'

/** A turn ends after this time, so that a list that hangs does not block the others. */
const LONGEST_TURN_MS = 2000
/** Reconciliations begin after this time even if the watches never start, because revocations must still be applied. */
const LONGEST_STARTUP_MS = 30_000

/**
 * Holds reconciliations back while the watches start, for at most `LONGEST_STARTUP_MS`, because even one list at a time
 * prolongs an overload. This happens only once: after a watch breaks later, only `withListTurns` applies.
 */
export function afterStartup<T>(
  reconcile: (key: string) => Promise<T>,
  informers: readonly { readonly startup: Promise<void> }[],
  signal: AbortSignal,
) {
  const limit = timeLimit(LONGEST_STARTUP_MS, signal)
  const waiting = Promise.race([
    Promise.all(informers.map(({ startup }) => startup)),
    whenAborted(limit.signal).catch(() => undefined),
  ]).finally(limit.abort)
  return async (key: string): Promise<T | undefined> => {
    await waiting
    return signal.aborted ? undefined : reconcile(key)
  }
}

/**
 * Makes reconciliations take turns to list their Secrets while the watches do not work. A turn ends with `onListed`, or
 * after `LONGEST_TURN_MS`. If the watches start to work, the waiting reconciliations proceed without waiting for each other.
 */
export function withListTurns<T>(
  reconcile: (key: string, onListed?: () => void) => Promise<T>,
  isWatching: () => boolean,
) {
  const takeTurn = createThrottle()
  return async (key: string): Promise<T> => {
    if (isWatching()) return reconcile(key)
    // All namespaces share the one key '', and each turn ends with 0 bytes read, so that no pause follows it.
    const endTurn = await takeTurn('')
    const timer = setTimeout(endTurn, LONGEST_TURN_MS, 0)
    function end(): void {
      clearTimeout(timer)
      endTurn(0)
    }
    if (isWatching()) end()
    return reconcile(key, end).finally(end)
  }
}
