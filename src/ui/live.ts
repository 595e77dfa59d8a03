/**
 * Keeps the displayed data current. It polls, because a watch needs another permission, holds memory in the mint
 * service, and does not work through every proxy.
 */
import { useEffect, useRef, useState } from 'hono/jsx/dom'
import type { Answer, Failure } from '../client/client.ts'
import { useWebUi } from './context.ts'

export interface Live<T> {
  /** The last successful response. It is kept during an outage and cleared after a 403 or 404. */
  readonly value?: T | undefined
  /** Why the last read failed. */
  readonly failure?: Failure
  readonly warnings: readonly string[]
}

/**
 * The pause after a slow read, as a multiple of its duration, so that an open tab keeps the server busy about 5% of the
 * time.
 */
const PAUSES_PER_READ = 20
const LONGEST_PAUSE_MS = 60_000

/** Reads now, and again while the tab is visible. Give the component a key if `read` can change its target. */
export function useLive<T>(
  read: () => Promise<Answer<T>>,
  pauseMs: number,
): Live<T> & { refresh: () => void } {
  const [live, setLive] = useState<Live<T>>({ warnings: [] })
  const refresh = useRef<() => void>(null)

  useEffect(() => {
    let timer: number | undefined
    // Only the newest read counts: an older one may answer later.
    let newest: symbol | undefined

    async function readNow(): Promise<void> {
      clearTimeout(timer)
      const mine = Symbol()
      newest = mine
      const startedAt = performance.now()
      const answer = await read()
      if (newest !== mine) return
      setLive((before) => nextLive(before, answer))
      const backOffMs = Math.min((performance.now() - startedAt) * PAUSES_PER_READ, LONGEST_PAUSE_MS)
      timer = setTimeout(readIfVisible, Math.max(pauseMs, backOffMs))
    }
    function readIfVisible(): void {
      if (!document.hidden) void readNow()
    }

    refresh.current = readNow
    document.addEventListener('visibilitychange', readIfVisible)
    void readNow()
    return () => {
      newest = undefined
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', readIfVisible)
    }
  }, [])

  return { ...live, refresh: () => refresh.current?.() }
}

function nextLive<T>(before: Live<T>, answer: Answer<T>): Live<T> {
  if (answer.ok) return { value: answer.value, warnings: answer.warnings }
  const { failure } = answer
  const isDenied = failure.kind === 'status' && (failure.code === 403 || failure.code === 404)
  return { value: isDenied ? undefined : before.value, failure, warnings: [] }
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
