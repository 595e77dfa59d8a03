/** Which revocations a deletion applies. test/control-plane/deletion.test.ts does that on real servers. */
import { expect, test } from 'vitest'
import type { AccountSecret } from '../../../../../controllers/operator/kubernetes/account-secret.ts'
import {
  isRevokedIn,
  nextDeletedSecrets,
} from '../../../../../controllers/operator/reconcile/unapplied-revocations.ts'
import { DELIVER_TO } from '../../../../../src/credentials/secret/consent.ts'
import type { AccountSet } from '../../../../../src/k8s/crds/account-set.ts'

const secret = (is: AccountSecret['password']['is'], ...mintedIds: string[]) =>
  ({
    credential: 'orders.web',
    username: 'web',
    password: { is },
    mintedIds,
    annotations: {},
  }) as unknown as AccountSecret
const removed = { ...secret('live', 'p1'), credential: 'orders.old' }
const set = { metadata: { name: 'orders' }, spec: { accounts: [{ name: 'web' }] } } as unknown as AccountSet

test.each([
  ['was revoked', [secret('revoked', 'p2', 'p1')], { passwordId: 'p1' }, true],
  ['is newer than its restored Secret', [secret('revoked', 'p1')], { passwordId: 'p2' }, false],
  ['is about to be replaced', [secret('live', 'p2', 'p1')], { passwordId: 'p1' }, false],
  ['has lost its entry', [removed], { passwordId: 'p1' }, true],
  [
    'has lost its entry, but has a Login',
    [{ ...removed, annotations: { [DELIVER_TO]: 'shop/web' } }],
    { passwordId: 'p1' },
    false,
  ],
  ['has no Secret', [], {}, false],
  ['was adopted', [secret('notIssued')], {}, false],
  ['was adopted and revoked', [secret('revoked')], {}, true],
  ['was adopted, and may be that of the other account', [secret('revoked'), secret('notIssued')], {}, false],
  ['is dual and rotated', [secret('revoked', 'a'), secret('live', 'b')], { passwordIds: ['a', 'b'] }, false],
  [
    'is dual and revoked',
    [secret('revoked', 'a'), secret('revoked', 'b')],
    { passwordIds: ['a', 'b'] },
    true,
  ],
  ['is dual and has lost a Secret', [secret('revoked', 'a')], { passwordIds: ['a', 'b'] }, false],
  [
    'is dual, revoked and the only one',
    [secret('revoked', 'a'), secret('notIssued')],
    { passwordIds: ['a'] },
    true,
  ],
])('a password that %s', (_, secrets, marker, expected) => {
  expect(isRevokedIn(set, secrets, { username: 'web', canLogIn: true, ...marker })).toBe(expected)
})

test('remembers a revoked Secret that is deleted, until it returns', () => {
  const deleted = nextDeletedSecrets(undefined, set, secret('revoked', 'p1'), true)
  expect([...(deleted?.keys() ?? [])]).toEqual(['orders.web'])
  expect(nextDeletedSecrets(deleted, set, secret('notIssued'), false)?.size).toBe(0)
  expect(
    nextDeletedSecrets(undefined, { ...set, spec: { ...set.spec, accounts: [] } }, secret('revoked'), true)
      ?.size,
  ).toBe(0)
})
