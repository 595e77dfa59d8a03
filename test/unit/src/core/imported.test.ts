import { expect, test } from 'vitest'
import { isOldUser } from '../../../../src/core/imported.ts'

const REVOKE = { operation: 'Revoke' }

test.each([
  ['the old user before import finish', 'old-app', { origin: 'NotIssued', setElsewhere: true }, [], true],
  ['the old user after import finish', 'old-app', { origin: 'Revoked' }, [REVOKE], true],
  ['a new account with a similar name', 'old-reports', { origin: 'NotIssued' }, [], false],
  ['one that has been minted', 'old-reports', { origin: 'Revoked' }, [REVOKE, { operation: 'Mint' }], false],
  [
    "a person's account that was revoked before its first mint",
    'jane',
    { origin: 'Revoked' },
    [REVOKE],
    false,
  ],
])('isOldUser of %s', (_, entry, password, history, expected) => {
  const names = { metadata: { name: `shop.${entry}` }, spec: { accountSet: 'shop' } }
  expect(isOldUser({ ...names, status: { password, history } })).toBe(expected)
})
