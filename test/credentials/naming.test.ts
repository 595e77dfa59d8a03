import { expect, test } from 'vitest'
import {
  accountNameOf,
  credentialNameOf,
  credentialOfSecret,
  parseCredentialName,
} from '../../src/credentials/naming.ts'

test.each([
  ['web', 'web'],
  ['prometheus_exporter', 'prometheus-exporter'],
  ['AppUser', 'appuser'],
  ['svc@corp', 'svc-corp'],
  ['a.b', 'a-b'],
  ['a b', 'a-b'],
  ['007', '007'],
  // By code point: one dash, though UTF-16 has two units.
  ['a😀b', 'a-b'],
  // ASCII lower case only: the Kelvin sign, a dotted capital I and an umlaut are no letters here.
  ['\u212a', '-'],
  ['İstanbul', '-stanbul'],
  ['Ärger', '-rger'],
  ['straße', 'stra-e'],
])('NAM-01: the account of user %j is called %j', (username, account) => {
  expect(accountNameOf(username)).toBe(account)
})

test.each(['-app', 'app-', '@corp', 'corp@', ' app', 'app\n', '\u200b', '_'])(
  'NAM-07: the user %j has no valid name, and none is trimmed into one',
  (username) => {
    const account = accountNameOf(username)
    expect(account).toHaveLength([...username].length)
    expect(parseCredentialName(credentialNameOf({ release: 'pg', account }))).toBeUndefined()
  },
)

test.each([
  ['postgres-orders.web', { release: 'postgres-orders', account: 'web' }],
  ['tenant-root.etcd', { release: 'tenant-root', account: 'etcd' }],
  ['a.b', { release: 'a', account: 'b' }],
  ['a.b.c', { release: 'a', account: 'b.c' }],
  ['a.account', { release: 'a', account: 'account' }],
])('the name %s splits at its first dot', (name, parts) => {
  expect(parseCredentialName(name)).toEqual(parts)
  expect(credentialNameOf(parts)).toBe(name)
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
])('the name %j is no credential', (name) => {
  expect(parseCredentialName(name)).toBeUndefined()
  expect(credentialOfSecret(`${name}.account`)).toBeUndefined()
})

test('the Secret of a credential may have 253 characters and no more', () => {
  const longest = `${'a'.repeat(53)}.${'b'.repeat(253 - 54 - '.account'.length)}`
  expect(parseCredentialName(longest)).toBeDefined()
  expect(parseCredentialName(`${longest}b`)).toBeUndefined()
})

test.each(['postgres-orders.web', 'postgres-orders.tenant-ca', 'account', '.account', 'orders.account'])(
  'the Secret %j is of no account',
  (secretName) => {
    expect(credentialOfSecret(secretName)).toBeUndefined()
  },
)
