import { expect, test } from 'vitest'
import { offerTtls } from '../../../../../src/ui/issue/ttl.ts'
import { NOW } from '../credential.ts'

test('without a limit, the first choice has no expiry time', () => {
  expect(offerTtls({}, NOW).slice(0, 2)).toEqual([
    { seconds: undefined, label: 'No expiry' },
    { seconds: 30 * 86_400, label: '30 days' },
  ])
})

test('lists the maximum TTL first, followed by shorter ones', () => {
  expect(offerTtls({ maxExpirationSeconds: 8 * 3600 }, NOW)).toEqual([
    { seconds: 8 * 3600, label: '8 hours (maximum)' },
    { seconds: 3600, label: '1 hour' },
    { seconds: 900, label: '15 minutes' },
  ])
  expect(offerTtls({ maxExpirationSeconds: 90 }, NOW)).toEqual([
    { seconds: 90, label: '90 seconds (maximum)' },
  ])
})

test('offers no TTL beyond the end date', () => {
  const notAfter = '2026-03-05T12:00:00Z'
  const labels = (maxExpirationSeconds: number) =>
    offerTtls({ notAfter, maxExpirationSeconds }, NOW).map(({ label }) => label)
  expect(labels(30 * 86_400).slice(0, 2)).toEqual([expect.stringContaining('Until the end date'), '3 days'])
  expect(labels(3600)).toEqual(['1 hour (maximum)', '15 minutes'])
  expect(offerTtls({ notAfter }, NOW)[0]?.label).toContain('Until the end date')
})
