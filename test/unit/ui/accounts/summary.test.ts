import { expect, test } from 'vitest'
import { findBirth, findMinter, findReason, mayHaveAccess } from '../../../../src/client/password-state.ts'
import { describeState, describeWorks, findEnd, shortenUser } from '../../../../src/ui/accounts/summary.ts'
import {
  credential,
  EXPIRED,
  EXPIRED_AT,
  MINTED,
  OWN,
  type Parts,
  PERSON,
  REVOKED,
  TEAM,
} from '../credential.ts'

test.each([
  ['Not minted', 'neutral', {}],
  ['Minted', 'good', MINTED],
  ['Revoked', 'neutral', REVOKED],
  ['Set elsewhere', 'waiting', { origin: 'Migrated' }],
  ['Set elsewhere', 'waiting', { setElsewhere: true }],
  ['Changed outside', 'bad', { origin: 'Migrated', changedOutside: true }],
  ['Changed outside', 'bad', { changedOutside: true }],
  ['Overdue', 'bad', { ...MINTED, overdue: true }],
  ['FromTheFuture', 'waiting', { origin: 'FromTheFuture' }],
] as const)('the state is %s (%s) for %j', (label, tone, password) => {
  expect(describeState(credential({ password }))).toEqual({ label, tone })
})

test.each<[string, string, Parts]>([
  ['No password', 'neutral', {}],
  ['Per person', 'neutral', TEAM],
  ['Not applied', 'bad', { ...TEAM, applied: ['False', 'Failed'] }],
  ['Works', 'good', { password: MINTED, applied: ['True', 'Applied'] }],
  ['Pending', 'waiting', { applied: ['False', 'Pending'] }],
  ['May work', 'waiting', { password: MINTED, applied: ['False', 'Pending'] }],
  ['May still work', 'waiting', { ...EXPIRED, applied: ['False', 'Pending'] }],
  ['Not applied', 'bad', { password: MINTED, applied: ['False', 'Failed'] }],
  ['Not reported', 'neutral', { password: MINTED, applied: ['Unknown', 'NotReported'] }],
  ['Rejected', 'neutral', { password: REVOKED, applied: ['True', 'Applied'] }],
  [
    'In the Secret',
    'waiting',
    { spec: { format: 'plaintext' }, password: REVOKED, applied: ['True', 'Applied'] },
  ],
  ['May still work', 'waiting', { password: REVOKED, applied: ['False', 'Pending'] }],
  ['Not applied', 'bad', { password: REVOKED, applied: ['False', 'Failed'] }],
  ['Not reported', 'neutral', { password: REVOKED }],
  ['May still work', 'waiting', { password: { ...MINTED, overdue: true }, applied: ['True', 'Applied'] }],
])('the password is shown as "%s" (%s) for %j', (label, tone, parts) => {
  expect(describeWorks(credential(parts))).toEqual({ label, tone })
})

test('an expired password is shown as expired, with its expiry time and not that of the record', () => {
  expect(describeState(credential(EXPIRED)).label).toBe('Expired')
  expect(findEnd(credential(EXPIRED))).toBe(EXPIRED_AT)
})

test('a password that ended at the end date is shown as expired, although its history has no such entry', () => {
  const password = { ...EXPIRED.password, at: EXPIRED_AT }
  const ended = credential({ password, history: [{ operation: 'Mint', at: MINTED.at, by: MINTED.by }] })
  expect([describeState(ended).label, findEnd(ended)]).toEqual(['Expired', EXPIRED_AT])
})

test('a user that a deleted AccountSet has locked is shown as locked', () => {
  const { status, ...rest } = credential({ password: MINTED, applied: ['False', 'Pending'] })
  expect(describeWorks({ ...rest, status: { ...status, lockedAt: MINTED.at } }).label).toBe('Locked')
})

test('a revoked account has no age, and the user who revoked it is not shown as its minter', () => {
  const facts = [MINTED, REVOKED]
    .map((password) => credential({ password }))
    .map((each) => [findBirth(each), findMinter(each)])
  expect(facts).toEqual([
    [MINTED.at, 'jane'],
    [undefined, undefined],
  ])
})

test("a listed team has no password state, but a member's account has one", () => {
  const labels = [TEAM, OWN, PERSON].map((parts) => describeState(credential(parts)).label)
  expect(labels).toEqual(['Team', 'Not minted', 'Not minted'])
})

test.each<[boolean, string, Parts]>([
  [false, 'no password', {}],
  [true, 'a password that works', { password: MINTED, applied: ['True', 'Applied'] }],
  [true, 'a password that will work', { password: MINTED, applied: ['False', 'Pending'] }],
  [true, 'an overdue password', { password: { ...MINTED, overdue: true } }],
  [true, 'a password from elsewhere', { password: { setElsewhere: true } }],
  [true, 'a revoke that is on its way', { password: REVOKED, applied: ['False', 'Pending'] }],
  [true, 'a revoke that has failed', { password: REVOKED, applied: ['False', 'Failed'] }],
  [true, 'a revoke that nothing reports', { password: REVOKED, applied: ['Unknown', 'NotReported'] }],
  [false, 'a confirmed revoke', { password: REVOKED, applied: ['True', 'Applied'] }],
])('access is %s with %s', (expected, _, parts) => {
  expect(mayHaveAccess(credential(parts))).toBe(expected)
})

test('the reason for minting is not shown for a password that was changed externally', () => {
  const passwords = [MINTED, { origin: 'Migrated', changedOutside: true } as const]
  const reasons = passwords.map((password) => findReason(credential({ password, reason: 'INC-2041' })))
  expect(reasons).toEqual(['INC-2041', undefined])
})

test('only the names of ServiceAccounts are shortened', () => {
  const names = ['system:serviceaccount:ci:deploy', 'system:admin', 'oidc:system:serviceaccount:ci:deploy']
  expect(names.map(shortenUser)).toEqual(['ci:deploy', ...names.slice(1)])
})
