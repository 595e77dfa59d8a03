/** The hooks that keep the displayed data and times current. */
import { useEffect, useRef, useState } from 'hono/jsx/dom'
import type { Answer } from '../client/client.ts'
import { useWebUi } from './context.ts'
import { type Live, type Pace, type Poll, startPolling } from './poll.ts'

export type Polled<T> = Live<T> & Omit<Poll, 'stop'>

const UNREAD = { warnings: [] }

/**
 * Reads now, and again while the tab is visible. Without `read`, it reads nothing. A new `version` starts over, but keeps the
 * old value until the first response.
 */
export function useLive<T>(
  read: (() => Promise<Answer<T>>) | undefined,
  pace: Pace,
  version?: string,
): Polled<T> {
  const [live, show] = useState<Live<T>>(UNREAD)
  const poll = useRef<Poll>(null)

  useEffect(() => {
    if (!read) return show(UNREAD)
    const started = startPolling(read, pace, { now: Date.now, isHidden: () => document.hidden, show })
    poll.current = started
    document.addEventListener('visibilitychange', started.refresh)
    return () => {
      started.stop()
      poll.current = null
      document.removeEventListener('visibilitychange', started.refresh)
    }
  }, [read === undefined, version])

  return { ...live, refresh: () => poll.current?.refresh(), invalidate: () => poll.current?.invalidate() }
}

/** The value, unless it may be out of date. Meant for optional data, which has no `ReadState` to say so. */
export const ifCurrent = <T>({ value, staleSince }: Live<T>): T | undefined =>
  staleSince ? undefined : value

/** The server's time. The component renders again each second. */
export function useClock(): number {
  const { api } = useWebUi()
  const [now, setNow] = useState(api.now())
  useEffect(() => {
    const timer = setInterval(() => setNow(api.now()), 1000)
    return () => clearInterval(timer)
  }, [])
  return now
}
