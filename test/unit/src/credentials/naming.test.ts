import { expect, test } from 'vitest'
import {
  credentialOfSecret,
  parseCredentialName,
  toAccountName,
  toCredentialName,
} from '../../../../src/credentials/naming.ts'

test.each([
  ['a b', 'a-b'],
  ['007', '007'],
  // Only ASCII is lowercased: not the Kelvin sign, a dotted capital I or an umlaut.
  ['\u212a', '-'],
  ['İstanbul', '-stanbul'],
  ['Ärger', '-rger'],
  ['straße', 'stra-e'],
])('the account of user %j is called %j', (username, account) => {
  expect(toAccountName(username)).toBe(account)
})

test.each(['-app', 'app-', '@corp', 'corp@', ' app', 'app\n', '\u200b', '_'])(
  'the user %j is not trimmed into a valid name',
  (username) => {
    const account = toAccountName(username)
    expect(account).toHaveLength([...username].length)
    expect(parseCredentialName(toCredentialName({ release: 'pg', account }))).toBeUndefined()
  },
)

test.each([
  ['postgres-orders.web', { release: 'postgres-orders', account: 'web' }],
  ['a.b.c', { release: 'a', account: 'b.c' }],
  ['a.account', { release: 'a', account: 'account' }],
])('the name %s splits at its first dot', (name, parts) => {
  expect(parseCredentialName(name)).toEqual(parts)
  expect(toCredentialName(parts)).toBe(name)
  expect(credentialOfSecret(`${name}.account`)).toEqual(parts)
})

test.each([
  '',
  'web',
  '.web',
  'orders.',
  'orders..web',
  '-orders.web',
  'orders-.web',
  'Orders.web',
  'orders.we_b',
  '__proto__.x',
])('the name %j is invalid', (name) => {
  expect(parseCredentialName(name)).toBeUndefined()
  expect(credentialOfSecret(`${name}.account`)).toBeUndefined()
})

test('the Secret of a credential may have 253 characters and no more', () => {
  const longest = `${'a'.repeat(53)}.${'b'.repeat(253 - 54 - '.account'.length)}`
  expect(parseCredentialName(longest)).toBeDefined()
  expect(parseCredentialName(`${longest}b`)).toBeUndefined()
})

test.each(['postgres-orders.web', 'postgres-orders.tenant-ca', 'account', '.account', 'orders.account'])(
  'the Secret %j is not an account Secret',
  (secretName) => {
    expect(credentialOfSecret(secretName)).toBeUndefined()
  },
)
