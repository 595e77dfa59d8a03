/**
 * Tracks the calls of a leased connection, so that the pool can take the connection back between two of them. The work
 * needs no code for that: it may be waiting for a session, a replica or Kubernetes, and its next call throws.
 */
import type { Binding, Connection } from '../../databases/connection.ts'

export type Guard = ReturnType<typeof createGuard>

/** Creates the guard for one lease. Once `signal` has fired, each new call except `prepare` throws the signal's reason. */
export function createGuard(signal: AbortSignal) {
  const mutexes: string[] = []
  const answered = Promise.withResolvers<void>()
  const stopped = Promise.withResolvers<void>()
  let running = 0

  function count(change: number): void {
    running += change
    if (running === 0 && signal.aborted) stopped.resolve()
  }
  if (signal.aborted) count(0)
  else signal.addEventListener('abort', () => count(0), { once: true })

  async function track<T>(call: () => Promise<T>): Promise<T> {
    signal.throwIfAborted()
    count(1)
    try {
      return await call()
    } finally {
      answered.resolve()
      count(-1)
    }
  }

  /** Runs the part of a call that uses another connection. The pool may take the leased connection back in the meantime. */
  const untracked: Binding['inspect'] = async (work) => {
    count(-1)
    try {
      return await work()
    } finally {
      count(1)
      signal.throwIfAborted()
    }
  }

  function wrap(connection: Connection): Connection {
    const withMutexes: Connection = {
      ...connection,
      async tryMutex(name) {
        const answer = await connection.tryMutex(name)
        // 'taken' means that this connection has acquired the lock.
        if (answer.is === 'taken') mutexes.push(name)
        return answer
      },
      async releaseMutex(name) {
        await connection.releaseMutex(name)
        // A mutex that is taken again in the same round trip may be listed twice.
        mutexes.splice(mutexes.indexOf(name), 1)
      },
    }
    const entries = Object.entries(withMutexes).map(([name, value]) => [
      name,
      typeof value === 'function' ? (...args: unknown[]) => track(() => value(...args)) : value,
    ])
    // `prepare` is not tracked, because a preparation outlasts the lease and has its own connections.
    return { ...(Object.fromEntries(entries) as Connection), prepare: connection.prepare }
  }

  return {
    wrap,
    untracked,
    /** The named locks that the connection holds. They must be released before another AccountSet leases it. */
    mutexes: mutexes as readonly string[],
    /** Resolves when the first call has ended, or there will be none. */
    answered: Promise.race([answered.promise, stopped.promise]),
    /** Resolves when `signal` has fired and no call is running. */
    stopped: stopped.promise,
  }
}
