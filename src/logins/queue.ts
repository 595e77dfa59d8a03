/** Runs work by key: never twice at once for one key, and only a few keys at a time. */

const CONCURRENCY = 8
/** Work that takes longer gives up its place, so that a Login whose calls hang holds up no other. */
const SLOW_MS = 2000

/** `work` must not reject. It returns the delay until it wants to run again, if it does. */
export function createQueue(work: (key: string) => Promise<number | undefined>, signal: AbortSignal) {
  const [urgent, waiting] = [new Set<string>(), new Set<string>()]
  const running = new Map<string, Promise<void>>()
  const placed = new Set<string>()
  const timers = new Map<string, NodeJS.Timeout>()
  signal.addEventListener('abort', () => timers.forEach(clearTimeout))

  function add(key: string, isUrgent = false): void {
    if (isUrgent) urgent.add(key)
    else waiting.add(key)
    startNext()
  }

  function startNext(): void {
    for (const keys of [urgent, waiting]) {
      for (const key of keys) {
        if (signal.aborted || placed.size >= CONCURRENCY) return
        if (!running.has(key)) running.set(key, run(key))
      }
    }
  }

  async function run(key: string): Promise<void> {
    for (const keys of [urgent, waiting]) keys.delete(key)
    clearTimeout(timers.get(key))
    timers.delete(key)
    const leave = () => {
      placed.delete(key)
      startNext()
    }
    placed.add(key)
    const slow = setTimeout(leave, SLOW_MS)
    const delay = await work(key)
    clearTimeout(slow)
    running.delete(key)
    if (delay !== undefined && !signal.aborted) timers.set(key, setTimeout(add, delay, key))
    leave()
  }

  return { add, finishRunning: () => Promise.all(running.values()) }
}
