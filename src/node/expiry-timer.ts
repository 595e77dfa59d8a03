import { setTimeout as sleep } from 'node:timers/promises'
import type { Log } from '../core/deps.ts'
import type { Expiry } from '../credentials/expiry/expiry.ts'

const PAUSE_MS = 3000

/**
 * Scans for overdue passwords immediately and then every few seconds, without keeping the process alive. Returns a
 * function that stops the timer. Does nothing unless the expiry mode (`MINTONCE_EXPIRY`) is `timer`.
 */
export function startExpiryTimer({ mode, scan }: Expiry, log: Log): () => void {
  const stopping = new AbortController()
  const { signal } = stopping
  async function loop(): Promise<void> {
    while (mode === 'timer' && !signal.aborted) {
      await scan(signal).catch((error: unknown) =>
        log('error', 'expiry_failed', { error: error instanceof Error ? error.name : 'thrown value' }),
      )
      await sleep(PAUSE_MS, undefined, { signal, ref: false }).catch(() => undefined)
    }
  }
  void loop()
  return () => stopping.abort()
}
