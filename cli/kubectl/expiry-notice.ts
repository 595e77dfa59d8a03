/**
 * Announces that a password is about to expire, and that it has expired. A database client reports only a lost or failed
 * connection, and by then it is too late to save a long job.
 */
import type { Obtained } from './sharing/borrow.ts'
import type { Tunnel } from './tunnel/tunnel.ts'

const CLOCK_CHECK_MS = 5000
const MAX_NOTICE_MS = 5 * 60_000
/**
 * The largest share of the TTL that may remain when the notice appears. It is less than half, so that a command that
 * starts after the notice mints a password instead of borrowing this one.
 */
const NOTICE_SHARE_OF_TTL = 1 / 3

interface ExpiryListeners {
  readonly expiresSoon: (remainingMs: number) => void
  readonly expired: () => void
}

/**
 * Watches for the expiry of a password, calls each listener at most once, and returns a function that stops watching.
 * It polls the clock, because timers are suspended while a laptop sleeps. A client may reconnect or give up before the
 * next poll, so a new connection and the stop function trigger a check too. The timer also keeps `--hold` alive if
 * there is no tunnel.
 */
export function watchExpiry(
  { status: { issuedAt, expiresAt }, borrowed }: Obtained,
  tunnel: Pick<Tunnel, 'onConnection'> | undefined,
  { expiresSoon, expired }: ExpiryListeners,
): () => void {
  const ttlMs = expiresAt ? Date.parse(expiresAt) - Date.parse(issuedAt) : Number.POSITIVE_INFINITY
  // The server's clock may differ from ours.
  const expiryTime = Date.now() - (borrowed?.ageMs ?? 0) + ttlMs
  const noticeMs = Math.min(MAX_NOTICE_MS, ttlMs * NOTICE_SHARE_OF_TTL)
  let mayAnnounce = true
  let hasExpired = false
  function check(): void {
    const remainingMs = expiryTime - Date.now()
    if (hasExpired) return
    if (remainingMs <= 0) {
      hasExpired = true
      expired()
    } else if (mayAnnounce && remainingMs <= noticeMs) {
      mayAnnounce = false
      expiresSoon(remainingMs)
    }
  }
  const timer = setInterval(check, CLOCK_CHECK_MS)
  tunnel?.onConnection(check)
  return () => {
    clearInterval(timer)
    mayAnnounce = false
    check()
  }
}

/**
 * The notice before the expiry. Only an AccountSet terminates sessions, and it leaves them open when a new password
 * replaces this one. Minting a parallel password again would take another slot.
 */
export function describeComingExpiry(
  { accountSet, slot }: Obtained['status'],
  name: string,
  remainingMs: number,
): string {
  const seconds = Math.ceil(remainingMs / 1000)
  const notice = `The password expires in ${seconds < 120 ? `${seconds}s` : `${Math.round(seconds / 60)}m`}.`
  if (!accountSet || slot) return notice
  return `${notice} To keep its open sessions, mint ${name} again with --hold in another terminal. New connections then need the new password.`
}
