/** The connection that tested the tunnel is reused for the first client, which saves that client five round trips. */
import type { Duplex } from 'node:stream'

/** Opens one connection to the pod. The signal closes it and releases its resources. */
export type Connect = (signal: AbortSignal) => Promise<Duplex>

/** How long the spare connection is kept. Servers limit the time allowed for authentication: MySQL to ten seconds. */
const REUSE_WITHIN_MS = 2000

/** Like `connect`, but the first call gets `spare` if it comes in time. Aborting `trial` closes the spare. */
export function reuseConnection(connect: Connect, spare: Duplex, trial: AbortController): Connect {
  const expiry = setTimeout(() => trial.abort(), REUSE_WITHIN_MS).unref()
  let isTaken = false
  return async (signal) => {
    if (isTaken || trial.signal.aborted) return connect(signal)
    isTaken = true
    clearTimeout(expiry)
    signal.addEventListener('abort', () => trial.abort())
    return spare
  }
}
