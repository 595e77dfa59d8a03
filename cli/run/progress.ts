/** Shows the progress of a long-running command on standard error. A short run prints nothing. */
import { visible } from '../../src/core/text.ts'

const INTERVAL_MS = 5000

export function startProgress() {
  let current: string | undefined
  let shown: string | undefined
  let shownAt = Date.now()

  function show(): void {
    if (current === shown || Date.now() - shownAt < INTERVAL_MS) return
    process.stderr.write(`${visible(current ?? '')}\n`)
    shown = current
    shownAt = Date.now()
  }
  // The timer covers a single slow call, and `report` covers work that never yields to the timer.
  const timer = setInterval(show, INTERVAL_MS / 5).unref()
  return {
    report(activity: string): void {
      current = activity
      show()
    },
    stop: () => clearInterval(timer),
  }
}
