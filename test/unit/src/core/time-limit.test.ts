import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { timeLimit } from '../../../../src/core/time-limit.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

test('fires after the timeout, as AbortSignal.timeout does', () => {
  const { signal } = timeLimit(50)
  vi.advanceTimersByTime(49)
  expect(signal.aborted).toBe(false)
  vi.advanceTimersByTime(1)
  expect(signal.reason).toBeInstanceOf(DOMException)
  expect(signal.reason.name).toBe('TimeoutError')
})

test('fires with the reason of the other signal, immediately if that has already fired', () => {
  const other = new AbortController()
  const { signal } = timeLimit(50, other.signal)
  other.abort('gone')
  expect(signal.reason).toBe('gone')
  expect(timeLimit(50, other.signal).signal.reason).toBe('gone')
})

test('end clears the timer, and stops following the other signal', () => {
  const other = new AbortController()
  const { signal, clear } = timeLimit(50, other.signal)
  clear()
  expect(vi.getTimerCount()).toBe(0)
  other.abort()
  expect(signal.aborted).toBe(false)
})

test('end also clears the timer if the other signal had already fired', () => {
  timeLimit(50, AbortSignal.abort()).clear()
  expect(vi.getTimerCount()).toBe(0)
})

test('release clears the timer, and fires the signal', () => {
  const other = new AbortController()
  const { signal, abort } = timeLimit(50, other.signal)
  abort()
  expect(vi.getTimerCount()).toBe(0)
  expect(signal.aborted).toBe(true)
})
