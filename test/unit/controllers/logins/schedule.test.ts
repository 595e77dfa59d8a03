import { expect, test } from 'vitest'
import { findScheduleProblem, nextScheduled } from '../../../../controllers/logins/schedule.ts'

const next = (schedule: string, since: string, timeZone?: string) =>
  new Date(nextScheduled({ schedule, ...(timeZone && { timeZone }) }, Date.parse(since)) ?? 0).toISOString()

// 1 January 2027 is a Friday.
test.each([
  ['0 3 1 * *', '2027-02-01T03:00'],
  ['@monthly', '2027-02-01T00:00'],
  ['@midnight', '2027-01-02T00:00'],
  [' 0  3 ? * mon ', '2027-01-04T03:00'],
  ['0 0 13 * 1', '2027-01-04T00:00'],
  ['0 3 1 * */1', '2027-02-01T03:00'],
  ['0 3 */1 * mon', '2027-01-04T03:00'],
  ['0 3 ?/1 * mon', '2027-01-04T03:00'],
  ['0 3 15 * *,1', '2027-01-15T03:00'],
  ['0 3 15 * */2', '2027-01-02T03:00'],
  ['5/20 * * * *', '2027-01-01T03:05'],
  ['0 0 1 */3 *', '2027-04-01T00:00'],
  ['0 0 29 feb *', '2028-02-29T00:00'],
])('%j fires as in a CronJob, and not again at the time of the last rotation', (schedule, expected) => {
  expect(next(schedule, '2027-01-01T03:00:00Z')).toBe(`${expected}:00.000Z`)
})

test('a time zone follows daylight saving time, and a repeated hour fires once', () => {
  expect(next('0 3 * * *', '2027-03-27T02:00:00Z', 'Europe/Berlin')).toBe('2027-03-28T01:00:00.000Z')
  const first = next('30 2 * * *', '2027-10-30T12:00:00Z', 'Europe/Berlin')
  expect(first).toMatch(/^2027-10-31T0[01]:30/)
  expect(next('30 2 * * *', first, 'Europe/Berlin')).toBe('2027-11-01T01:30:00.000Z')
})

test.each([
  ['0 0 */90 * *', 'the step /90 in the day field must be from 1 to 31'],
  ['*/120 * * * *', 'the step /120 in the minute field must be from 1 to 60'],
  ['0 1,2-20/48 * * *', 'the step /48 in the hour field'],
  ['0 0 1 */0 *', 'the step /0 in the month field'],
  ['0 0 30 2 *', 'never fires'],
])('rejects %j', (schedule, problem) => {
  expect(findScheduleProblem({ schedule })).toContain(problem)
})
