/** The hooks that keep the displayed data and times current. */
import { useEffect, useRef, useState } from 'hono/jsx/dom'
import type { Answer } from '../client/client.ts'
import { useWebUi } from './context.ts'
import { type Live, type Pace, type Poll, startPolling } from './poll.ts'

export type Polled<T> = Live<T> & Omit<Poll, 'stop'>

/** Reads now, and again while the tab is visible. Give the component a key if `read` can change its target. */
export function useLive<T>(read: () => Promise<Answer<T>>, pace: Pace): Polled<T> {
  const [live, show] = useState<Live<T>>({ warnings: [] })
  const poll = useRef<Poll>(null)

  useEffect(() => {
    const started = startPolling(read, pace, { now: Date.now, isHidden: () => document.hidden, show })
    poll.current = started
    document.addEventListener('visibilitychange', started.refresh)
    return () => {
      started.stop()
      document.removeEventListener('visibilitychange', started.refresh)
    }
  }, [])

  return { ...live, refresh: () => poll.current?.refresh(), invalidate: () => poll.current?.invalidate() }
}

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
