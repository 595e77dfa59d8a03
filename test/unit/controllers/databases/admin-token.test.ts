import { expect, test } from 'vitest'
import { formatForStatus } from '../../../../controllers/core/message.ts'
import { adviseOnRejectedToken } from '../../../../controllers/databases/admin-token.ts'
import { azureToken, googleToken, rdsToken } from '../../../support/samples/tokens.ts'

const PAST = new Date('2020-03-01T00:05:00Z')
const FUTURE = new Date('2200-01-01T00:00:00Z')
const jwtWith = (claims: string) => `a.${Buffer.from(claims).toString('base64url')}.c`

test.each([
  ['an old RDS token', rdsToken(PAST), 'expired at 2020-03-01T00:05:00Z.'],
  ['an old Azure token', azureToken(PAST), 'expired at 2020-03-01T00:05:00Z.'],
  ['a current token', rdsToken(FUTURE), 'has not expired'],
  ['a Google token', googleToken(), 'may have expired'],
  ['no token', undefined, 'may have expired'],
  ['a malformed date', 'a?X-Amz-Date=soon&X-Amz-Expires=900', 'may have expired'],
  ['a time out of range', jwtWith('{"exp":1e99}'), 'may have expired'],
  ['claims that are not an object', jwtWith('null'), 'may have expired'],
])('explains the rejection of %s', (_, token, expected) => {
  expect(formatForStatus(adviseOnRejectedToken(token))).toContain(expected)
})
