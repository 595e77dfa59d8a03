import type { Deps } from './deps.ts'
import { timeLimit } from './time-limit.ts'

interface ShareOptions extends Pick<Deps, 'now'> {
  /** How long callers wait for the work, and how long new callers may join it. */
  readonly timeoutMs: number
}

/**
 * Lets concurrent callers share one piece of work. A caller gets undefined after the timeout or when its `signal`
 * fires. Each has its own timer, because workerd silently drops work when the request that started it ends.
 */
export function createShare<T>({ now, timeoutMs }: ShareOptions) {
  let pending: { readonly work: Promise<T>; readonly since: number } | undefined

  function begin(start: () => Promise<T>): Promise<T> {
    const begun = { work: start(), since: now() }
    pending = begun
    const end = () => {
      if (pending === begun) pending = undefined
    }
    begun.work.then(end, end)
    return begun.work
  }

  /** False if the clock was set back. */
  const isAlive = (since: number): boolean => now() >= since && now() < since + timeoutMs

  return (start: () => Promise<T>, signal?: AbortSignal): Promise<T | undefined> => {
    const work = pending !== undefined && isAlive(pending.since) ? pending.work : begin(start)
    const limit = timeLimit(timeoutMs, signal)
    return firstOf(work, limit.signal).finally(limit.end)
  }
}

/** The answer, or undefined when the signal fires first. */
function firstOf<T>(answer: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  const fired = new Promise<undefined>((resolve) => {
    if (signal.aborted) resolve(undefined)
    else signal.addEventListener('abort', () => resolve(undefined), { once: true })
  })
  return Promise.race([answer, fired])
}
