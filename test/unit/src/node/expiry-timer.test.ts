import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startExpiryTimer } from '../../../../src/node/expiry-timer.ts'

test('scans at startup and then every three seconds, until it is stopped', async () => {
  vi.useFakeTimers()
  // Fake timers do not cover node:timers/promises.
  const sleep = vi.spyOn(timers, 'setTimeout')
  sleep.mockImplementation((ms) => new Promise((resolve) => setTimeout(resolve, ms)))
  syncBuiltinESMExports()
  onTestFinished(() => {
    sleep.mockRestore()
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
