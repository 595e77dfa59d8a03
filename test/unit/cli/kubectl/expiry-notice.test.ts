import { expect, onTestFinished, test, vi } from 'vitest'
import { describeComingExpiry, watchExpiry } from '../../../../cli/kubectl/expiry-notice.ts'

const MINUTE = 60_000

/** The TTL is ten minutes, and the server's clock is months behind. */
function watch(ageMs?: number, expiresAt = '2026-01-01T00:10:00Z') {
  vi.useFakeTimers({ now: Date.parse('2026-06-01T00:00:00Z') })
  onTestFinished(() => void vi.useRealTimers())
  const password = {
    metadata: { name: 'web', namespace: 'db' },
    status: { username: 'web', issuedAt: '2026-01-01T00:00:00Z', expiresAt },
    ...(ageMs && { borrowed: { ageMs, keep: false } }),
  }
  const [notify, expiresSoon, onConnection] = [vi.fn(), vi.fn(), vi.fn()]
  const stop = watchExpiry(password, { onConnection }, { expiresSoon, expired: notify })
  return { notify, expiresSoon, stop, connect: () => onConnection.mock.calls[0]?.[0]() }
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
  expect(watching.expiresSoon).not.toHaveBeenCalled()
})

test.each([
  ['five minutes', '2026-01-01T08:00:00Z', 5 * MINUTE],
  ['a third of a short TTL', '2026-01-01T00:03:00Z', MINUTE],
])('gives notice once, %s before the expiry', (_, expiresAt, remainingMs) => {
  const { expiresSoon } = watch(undefined, expiresAt)
  vi.advanceTimersByTime(9 * 60 * MINUTE)
  expect(expiresSoon.mock.calls).toEqual([[remainingMs]])
})

test('gives no notice to a command that is exiting', () => {
  const { expiresSoon, stop } = watch()
  vi.setSystemTime(Date.now() + 9 * MINUTE)
  stop()
  expect(expiresSoon).not.toHaveBeenCalled()
})

test('reports nothing for a password without a TTL', () => {
  const { notify, expiresSoon } = watch(undefined, '')
  vi.advanceTimersByTime(60 * MINUTE)
  expect([notify.mock.calls, expiresSoon.mock.calls]).toEqual([[], []])
})

test.each([
  [
    'an account of an AccountSet',
    { accountSet: 'orders' },
    5 * MINUTE,
    /in 5m\. .* mint web again with --hold/,
  ],
  ['a parallel password', { accountSet: 'orders', slot: 1 }, 40_000, /in 40s\.$/],
  ['an account whose sessions outlast its password', {}, 40_000, /in 40s\.$/],
])('words the notice for %s', (_, more, remainingMs, notice) => {
  expect(describeComingExpiry({ username: 'web', issuedAt: '', ...more }, 'web', remainingMs)).toMatch(notice)
})
