/**
 * A test runner that fails a test that has waited for too long. It counts only the time in which the event loop is idle.
 * A short `testTimeout` would also count computation, which takes many times longer on a busy machine.
 * A test with a timeout other than the default is exempt.
 */
import { type RunnerTestCase, TestRunner } from 'vitest'

const CHECK_EVERY_MS = 250
/** vitest's default for `expect.poll`. */
const DEFAULT_POLL_MS = 1000

// Tests replace these with fake timers.
const { setInterval, clearInterval, performance } = globalThis

const idleMs = (): number => performance.eventLoopUtilization().idle

export default class IdleLimitRunner extends TestRunner {
  async runTask(test: RunnerTestCase): Promise<void> {
    const run = TestRunner.getTestFn(test)
    const hasOwnTimeout = test.timeout !== this.config.testTimeout
    // Longer than a poll, so that a failing poll reports its own assertion.
    const limitMs = 2 * (this.config.expect.poll?.timeout ?? DEFAULT_POLL_MS)
    await (hasOwnTimeout ? run() : withIdleLimit(limitMs, run))
  }
}

async function withIdleLimit(limitMs: number, run: () => unknown): Promise<void> {
  const { promise: exceeded, reject } = Promise.withResolvers<never>()
  const idleAtStart = idleMs()
  const timer = setInterval(() => {
    if (idleMs() - idleAtStart < limitMs) return
    reject(new Error(`The test waited for more than ${limitMs} ms. If it needs longer, give it a timeout.`))
  }, CHECK_EVERY_MS)
  try {
    await Promise.race([run(), exceeded])
  } finally {
    clearInterval(timer)
  }
}
