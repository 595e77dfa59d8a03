/** Reopens a lost client if `Clients.lose` asks for that, because a revocation on a full server needs an open client. */

import { backOff } from '../../core/back-off.ts'
import { isUnreachable, NoFreeConnection } from '../../databases/errors.ts'
import type { PooledClient } from './clients.ts'

const PAUSE_MS = { first: 100, longest: 2000 }

/** Sleeps without keeping the process alive. */
const pause = (milliseconds: number) => new Promise((resolve) => setTimeout(resolve, milliseconds).unref())

/** Returns the handler for a lost client. It retries `logIn` with a back-off while the server is unreachable or full. */
export function createReconnector(isNeeded: () => boolean, logIn: () => Promise<void>) {
  let attempts = 0
  return async ({ openedAt }: PooledClient): Promise<void> => {
    // A server that closes each connection at once must not cause a busy loop.
    if (performance.now() - openedAt > PAUSE_MS.longest) attempts = 0
    for (;;) {
      if (attempts > 0) await pause(backOff(PAUSE_MS, attempts))
      attempts += 1
      try {
        if (isNeeded()) await logIn()
        return
      } catch (error) {
        // Any other failure needs an administrator. The next reconciliation reports it, and retries it.
        if (!(isUnreachable(error) || error instanceof NoFreeConnection)) return
      }
    }
  }
}
