import { expect, test } from 'vitest'
import { offerTtls } from '../../../../src/ui/issue/ttl.ts'

test('without a limit, the first choice has no expiry time', () => {
  expect(offerTtls(undefined).slice(0, 2)).toEqual([
    { seconds: undefined, label: 'No expiry' },
    { seconds: 30 * 86_400, label: '30 days' },
  ])
})

test('lists the maximum TTL first, followed by shorter ones', () => {
  expect(offerTtls(8 * 3600)).toEqual([
    { seconds: 8 * 3600, label: '8 hours (maximum)' },
    { seconds: 3600, label: '1 hour' },
    { seconds: 900, label: '15 minutes' },
  ])
  expect(offerTtls(90)).toEqual([{ seconds: 90, label: '90 seconds (maximum)' }])
})
