import { expect, onTestFinished, test, vi } from 'vitest'
import { watchExpiry } from '../../../src/kubectl/expiry-notice.ts'

const MINUTE = 60_000

/** The TTL is ten minutes, and the server's clock is months behind. */
function watch(ageMs?: number) {
  vi.useFakeTimers({ now: Date.parse('2026-06-01T00:00:00Z') })
  onTestFinished(() => void vi.useRealTimers())
  const password = {
    metadata: { name: 'web', namespace: 'db' },
    status: { username: 'web', issuedAt: '2026-01-01T00:00:00Z', expiresAt: '2026-01-01T00:10:00Z' },
    ...(ageMs && { borrowed: { ageMs, keep: false } }),
  }
  const [notify, onConnection] = [vi.fn(), vi.fn()]
  const stop = watchExpiry(password, { onConnection }, notify)
  return { notify, stop, connect: () => onConnection.mock.calls[0]?.[0]() }
}

test.each([
  ['minted', undefined, 10],
  ['borrowed', 4 * MINUTE, 6],
])('reports once that a %s password has expired', (_, ageMs, minutesLeft) => {
  const { notify, stop } = watch(ageMs)
  vi.advanceTimersByTime((minutesLeft - 1) * MINUTE)
  expect(notify).not.toHaveBeenCalled()
  vi.advanceTimersByTime(2 * MINUTE)
  expect(notify).toHaveBeenCalledOnce()
  stop()
  expect([notify.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0])
})

test.each([
  ['reconnects', 'connect'],
  ['exits', 'stop'],
] as const)('reports at once if the client %s after the laptop has slept', (_, event) => {
  const watching = watch()
  vi.setSystemTime(Date.now() + 60 * MINUTE)
  watching[event]()
  expect(watching.notify).toHaveBeenCalledOnce()
})
