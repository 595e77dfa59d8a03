import { expect, test } from 'vitest'
import { countdown, exactly, relative, roughly } from '../../../../src/ui/time.ts'
import { NOW } from './credential.ts'

test.each([
  [-5, '0 seconds'],
  [1, '1 second'],
  [119, '1 minute'],
  [86_399, '23 hours'],
  [1200 * 86_400, '1,200 days'],
])('an age of %i seconds is %s', (seconds, text) => {
  expect(roughly(seconds)).toBe(text)
})

test.each([
  [61, '61 seconds'],
  [5400, '90 minutes'],
  [36 * 3600, '36 hours'],
  [86_400, '1 day'],
])('a TTL of %i seconds is %s', (seconds, text) => {
  expect(exactly(seconds)).toBe(text)
})

test.each([
  ['2026-03-02T23:59:58Z', 'in 36 hours'],
  ['2026-03-01T19:59:58Z', 'in 8 hours'],
  ['2026-03-01T12:00:01Z', 'in 1 second'],
  ['2026-03-01T12:00:00Z', 'just now'],
  ['2026-03-01T11:59:01Z', 'just now'],
  ['2026-03-01T11:59:00Z', '1 minute ago'],
  ['2026-02-27T13:00:00Z', '1 day ago'],
])('at noon, %s is "%s"', (timestamp, text) => {
  expect(relative(timestamp, NOW)).toBe(text)
})

test.each([
  [0.4, '0:00:00'],
  [3598.9, '0:59:58'],
  [86_399, '23:59:59'],
  [36 * 3600 - 2, '36 hours'],
  [3 * 86_400 - 2, '3 days'],
  [7 * 86_400 - 2, '7 days'],
])('%d seconds are counted down as %s', (seconds, text) => {
  expect(countdown(seconds)).toBe(text)
})
