/** A database client reports an expired password only as a failed connection, so the plugin explains it. */
import type { Obtained } from './sharing/borrow.ts'
import type { Tunnel } from './tunnel/tunnel.ts'

const CLOCK_CHECK_MS = 5000

/**
 * Calls `notify` once when the password expires, and returns a function that stops watching. It polls the clock, because
 * timers are suspended while a laptop sleeps. A client may reconnect or give up before the next poll, so those events
 * trigger a check too. The timer also keeps `--hold` alive if there is no tunnel.
 */
export function watchExpiry(
  { status: { issuedAt, expiresAt }, borrowed }: Obtained,
  tunnel: Pick<Tunnel, 'onConnection'> | undefined,
  notify: () => void,
): () => void {
  // The server's clock may differ from ours.
  const mintedAt = Date.now() - (borrowed?.ageMs ?? 0)
  let expiryTime = expiresAt ? mintedAt + Date.parse(expiresAt) - Date.parse(issuedAt) : undefined
  function check(): void {
    const hasExpired = expiryTime !== undefined && Date.now() >= expiryTime
    if (!hasExpired) return
    expiryTime = undefined
    notify()
  }
  const timer = setInterval(check, CLOCK_CHECK_MS)
  tunnel?.onConnection(check)
  return () => {
    clearInterval(timer)
    check()
  }
}
