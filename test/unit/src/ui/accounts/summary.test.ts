import { expect, test } from 'vitest'
import { findBirth, findMinter, findReason } from '../../../../../src/client/password-state.ts'
import { judgeAll } from '../../../../../src/ui/accounts/judged.ts'
import {
  describeState,
  describeWorks,
  findEnd,
  findMessage,
  shortenUser,
} from '../../../../../src/ui/accounts/summary.ts'
import {
  credential,
  EXPIRED,
  EXPIRED_AT,
  EXPIRING,
  IN_SET,
  judged,
  LOCKED,
  LOCKED_AT,
  MINTED,
  NOW,
  OWN,
  type Parts,
  PERSON,
  REVOKED,
  TEAM,
  WITHOUT_SET,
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
  expect(describeState(judged({ password, applied: ['True', 'Applied'] }))).toEqual({ label, tone })
})

const CONFIRMED: Parts = { password: REVOKED, applied: ['True', 'Applied'] }

test.each<[string, string, Parts]>([
  ['No password', 'neutral', {}],
  ['Per person', 'neutral', TEAM],
  ['Not applied', 'bad', { ...TEAM, applied: ['False', 'Failed'] }],
  ['Works', 'good', { password: MINTED, applied: ['True', 'Applied'] }],
  ['No password', 'neutral', { applied: ['False', 'Pending'] }],
  ['May work', 'waiting', { password: MINTED, applied: ['False', 'Pending'] }],
  ['May still work', 'waiting', { ...EXPIRED, applied: ['False', 'Pending'] }],
  ['Not applied', 'bad', { password: MINTED, applied: ['False', 'Failed'] }],
  ['Not reported', 'neutral', { password: MINTED, applied: ['Unknown', 'NotReported'] }],
  ['Rejected', 'neutral', { spec: IN_SET, ...CONFIRMED }],
  ['Sessions may survive', 'neutral', CONFIRMED],
  ['Sessions may survive', 'waiting', { spec: IN_SET, ...CONFIRMED, status: { keepsSessions: true } }],
  ['Sessions may survive', 'waiting', { spec: IN_SET, ...CONFIRMED, status: { hasUnlistedReplicas: true } }],
  [
    'May still work',
    'waiting',
    { password: REVOKED, applied: ['False', 'Pending'], status: { staysLocked: true } },
  ],
  [
    'Sessions may survive',
    'neutral',
    {
      spec: IN_SET,
      ...CONFIRMED,
      status: { keepsSessions: true },
      history: [{ operation: 'Revoke', at: MINTED.at, by: 'login', isRetirement: true }],
    },
  ],
  ['Locked', 'neutral', LOCKED],
  ['May still work', 'neutral', EXPIRING],
  [
    'In the Secret',
    'waiting',
    { spec: { format: 'plaintext' }, password: REVOKED, applied: ['True', 'Applied'] },
  ],
  ['May still work', 'waiting', { password: REVOKED, applied: ['False', 'Pending'] }],
  ['Not applied', 'bad', { password: REVOKED, applied: ['False', 'Failed'] }],
  ['May still work', 'neutral', { password: REVOKED }],
  ['May still work', 'waiting', { password: { ...MINTED, overdue: true }, applied: ['True', 'Applied'] }],
])('the password is shown as "%s" (%s) for %j', (label, tone, parts) => {
  expect(describeWorks(judged(parts))).toEqual({ label, tone })
})

test('an expired password is shown as expired, with its expiry time and not that of the record', () => {
  expect(describeState(judged(EXPIRED)).label).toBe('Expired')
  expect(findEnd(judged(EXPIRED))).toBe(EXPIRED_AT)
})

test('a password that ended at the end date is shown as expired, although its history has no such entry', () => {
  const password = { ...EXPIRED.password, at: EXPIRED_AT }
  const ended = judged({ password, history: [{ operation: 'Mint', at: MINTED.at, by: MINTED.by }] })
  expect([describeState(ended).label, findEnd(ended)]).toEqual(['Expired', EXPIRED_AT])
})

test.each<Parts>([LOCKED, WITHOUT_SET, { password: MINTED }, EXPIRING])(
  'the state is not green for %j',
  (parts) => {
    expect(describeState(judged(parts)).tone).toBe('neutral')
  },
)

test('a member is locked with their own team, and not with its namesake in another namespace', () => {
  const team = credential({ ...TEAM, status: { lockedAt: LOCKED_AT } })
  const members = ['db', 'other'].map((namespace) =>
    credential({ ...PERSON, ...WITHOUT_SET, metadata: { ...PERSON.metadata, namespace } }),
  )
  expect(judgeAll([...members, team], NOW).map((each) => [describeWorks(each).label, findEnd(each)])).toEqual(
    [
      ['Locked', LOCKED_AT],
      ['May work', WITHOUT_SET.password?.expiresAt],
      ['Locked', undefined],
    ],
  )
})

test('a password that has ended has no time left', () => {
  expect(findEnd(judged({ ...WITHOUT_SET, spec: IN_SET, applied: ['False', 'Stale'] }))).toBeUndefined()
})

test('a password is not overdue while its expiry is being applied', () => {
  const late = judged({ ...EXPIRING, password: { ...EXPIRING.password, expiresAt: EXPIRED_AT } })
  expect([judged(EXPIRING), late].map((each) => [describeState(each).label, findMessage(each)])).toEqual([
    ['Expired', 'look'],
    ['Overdue', EXPIRING.password?.message],
  ])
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
  const labels = [TEAM, OWN, PERSON].map((parts) => describeState(judged(parts)).label)
  expect(labels).toEqual(['Team', 'Not minted', 'Not minted'])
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
