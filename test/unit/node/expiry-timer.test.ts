import { syncBuiltinESMExports } from 'node:module'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startExpiryTimer } from '../../../src/node/expiry-timer.ts'

test('scans at startup and then every three seconds, until it is stopped', async () => {
  vi.useFakeTimers()
  // Named imports of node:timers/promises see the fake timers only after this call.
  syncBuiltinESMExports()
  onTestFinished(() => {
    vi.useRealTimers()
    syncBuiltinESMExports()
  })
  const scan = vi.fn(async () => ({ expired: 0, failures: [] }))

  const stop = startExpiryTimer({ mode: 'timer', scan, check: vi.fn() }, vi.fn())
  expect(scan).toHaveBeenCalledTimes(1)
  await vi.advanceTimersByTimeAsync(30_000)
  expect(scan).toHaveBeenCalledTimes(11)

  stop()
  await vi.advanceTimersByTimeAsync(30_000)
  expect(scan).toHaveBeenCalledTimes(11)
})
