import { onTestFinished, vi } from 'vitest'

const realSetTimeout = setTimeout

/**
 * Until the test ends, a `setTimeout` with one of these delays fires at once. All others keep their length, so that, unlike
 * with fake timers, no time limit can expire while the test waits for real I/O.
 */
export function skipPauses(...delaysMs: readonly number[]): void {
  const shortened = (run: () => void, delayMs = 0, ...args: []) =>
    realSetTimeout(run, delaysMs.includes(delayMs) ? 0 : delayMs, ...args)
  const spy = vi.spyOn(globalThis, 'setTimeout').mockImplementation(shortened as typeof setTimeout)
  onTestFinished(() => spy.mockRestore())
}
