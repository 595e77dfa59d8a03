/** test/control-plane compares the verdicts with real logins and sessions. */
import { expect, test } from 'vitest'
import { EXPIRY_SLACK_MS, judgeAccess, judgeAmong } from '../../../../src/client/verdict.ts'
import { EXPIRY_AUTHOR, findExpiry } from '../../../../src/core/expired.ts'
import { LEFT_SESSIONS_OPEN } from '../../../../src/core/kept-sessions.ts'
import { ENDED_BY_DELETION, STALE_PASSWORD } from '../../../../src/core/stale-password.ts'
import type { Anything } from '../../../support/kube.ts'

const at = (hour: number) => `2030-01-01T${hour}:00:00Z`
const now = Date.parse(at(20))

const mint = (hour: number, more?: object) => ({ operation: 'Mint', at: at(hour), by: 'jane', ...more })
const revoke = (hour: number, more?: object) => ({ operation: 'Revoke', at: at(hour), by: 'li', ...more })
const expire = (hour: number) => revoke(hour, { by: EXPIRY_AUTHOR })
const retire = (hour: number) => revoke(hour, { isRetirement: true })

const reports = (status: string, reason: string, message = 'its words.') => ({
  conditions: [{ type: 'Applied', status, reason, message }],
})
const PENDING = reports('False', 'Pending')
const MISSING = reports('False', 'AccountSetMissing')
const SILENT = reports('Unknown', 'NotReported')
const EMPTY = reports('Unknown', 'NoPassword')
const STALE = reports('False', 'Stale', STALE_PASSWORD)
const DELETED = reports('False', 'Stale', ENDED_BY_DELETION)
const RETIRED = reports('True', 'Applied', LEFT_SESSIONS_OPEN)

const TEAM = { team: 'orders.analysts' }
const MEMBER = { spec: { ...TEAM, person: 'jane' } }
const UNMANAGED = { spec: { accountSet: undefined } }
const LOCKED = { lockedAt: at(12) }
const REMOVED = { password: { origin: 'NotIssued', changedOutside: true } }

/** An applied account. Each change has fields of the status, and may have some of `spec` and `password`. */
function account(history: readonly Anything[], ...changes: readonly object[]): Anything {
  const { spec, password, ...status } = Object.assign({}, ...changes)
  const { operation, ...newest } = history[0] ?? {}
  const origin = { Mint: 'Minted', Revoke: 'Revoked' }[operation as string] ?? 'NotIssued'
  return {
    metadata: { name: 'orders.jane', namespace: 'db' },
    spec: { user: 'jane', accountSet: 'orders', ...spec },
    status: {
      ...reports('True', 'Applied'),
      password: { origin, ...newest, ...password },
      history,
      ...status,
    },
  }
}

const LIVE = [mint(10, { expiresAt: at(23) })]
const REVOKED = [revoke(11), ...LIVE]
const dueAt = (hour: number) => [mint(10, { expiresAt: at(hour) })]
const OVERDUE = { password: { overdue: true } }

test.each<[string, Anything, string, number?]>([
  ['an unused account', account([], EMPTY), 'None NoPassword'],
  ['a team', account([], PENDING, LOCKED, { spec: TEAM }), 'None NoPassword'],
  ['an adopted user', account([], EMPTY, { password: { setElsewhere: true } }), 'Works SetElsewhere'],
  ['an applied password', account(LIVE), 'Works Applied', 23],
  ['an unknown origin', account([], { password: { origin: 'Future' } }), 'Works Applied'],
  ['a pending password', account(LIVE, PENDING), 'MayWork NotApplied', 23],
  ['an engine that does not report', account(LIVE, SILENT, UNMANAGED), 'MayWork NotReported', 23],
  ['a removed value', account(LIVE, EMPTY, UNMANAGED, REMOVED), 'MayWork ChangedOutside', 23],
  ["a member's removed value", account(LIVE, EMPTY, MEMBER, REMOVED), 'MayWork ChangedOutside', 23],
  ['a removed value whose user has no password', account(REVOKED, EMPTY, REMOVED), 'None NoPassword'],

  ['a revocation', account(REVOKED), 'Ended Ended Revoked', 11],
  ['a repeated revocation', account([revoke(15), ...REVOKED]), 'Ended Ended Revoked', 11],
  [
    'the revocation of a second password',
    account([revoke(15), mint(14), ...REVOKED]),
    'Ended Ended Revoked',
    15,
  ],
  ['a pending revocation', account(REVOKED, PENDING), 'MayWork RevocationNotApplied', 11],
  ['an unreported revocation', account(REVOKED, SILENT, UNMANAGED), 'MayWork RevocationNotReported', 11],
  ['revoked plaintext', account(REVOKED, { spec: { format: 'plaintext' } }), 'MayWork PlaintextInSecret'],
  ['another operator', account(REVOKED, UNMANAGED), 'Ended MayRemain SessionsNotManaged', 11],
  ['allowOpenSessions', account(REVOKED, { keepsSessions: true }), 'Ended MayRemain SessionsKept', 11],
  [
    'an unlisted standby',
    account(REVOKED, { hasUnlistedReplicas: true }),
    'Ended MayRemain UnlistedReplicas',
    11,
  ],
  [
    'an unchecked replica',
    account(REVOKED, PENDING, { uncheckedReplicas: ['b'] }),
    'MayWork UncheckedReplica',
    11,
  ],
  ['a new password beside it', account(LIVE, { uncheckedReplicas: ['b'] }), 'Works Applied', 23],
  [
    'a lock that awaits a replica',
    account(REVOKED, PENDING, { staysLocked: true }),
    'MayWork RevocationUnfinished',
    11,
  ],
  [
    'the other password of a locked pair',
    account(LIVE, PENDING, { staysLocked: true }),
    'MayWork RevocationUnfinished',
    23,
  ],
  ['a retired user', account([retire(11), ...LIVE]), 'Ended Ended Revoked', 11],
  ['a retired dual password', account([retire(11), ...LIVE], RETIRED), 'Ended MayRemain SessionsKept', 11],
  ['one that was revoked first', account([retire(12), ...REVOKED], RETIRED), 'Ended Ended Revoked', 11],

  ['a password that has just expired', account(dueAt(20), OVERDUE), 'MayWork Expiring', 20],
  ['its pending revocation', account([expire(20), ...dueAt(20)], PENDING), 'MayWork Expiring', 20],
  ['an overdue password', account(dueAt(19), OVERDUE), 'MayWork Overdue', 19],
  ['a delayed expiry', account([expire(19), ...dueAt(19)], PENDING), 'MayWork RevocationNotApplied', 19],
  ['a late expiry', account([expire(15), ...dueAt(13)]), 'Ended Ended Expired', 13],
  ['a revocation after it', account([revoke(16), expire(15), ...dueAt(13)]), 'Ended Ended Revoked', 13],
  [
    'an end date',
    account(LIVE, { password: { origin: 'Revoked', at: at(12), by: EXPIRY_AUTHOR } }),
    'Ended Ended Expired',
    12,
  ],
  [
    'a revocation after an end date',
    account([revoke(15), ...LIVE], { spec: { notAfter: at(12) } }),
    'Ended Ended Revoked',
    12,
  ],
  [
    'a revocation before an end date',
    account(REVOKED, { spec: { notAfter: at(12) } }),
    'Ended Ended Revoked',
    11,
  ],

  ['a restored entry', account(LIVE, STALE), 'Ended Ended Revoked'],
  [
    'one with a newer password',
    account(LIVE, STALE, { password: { setElsewhere: true } }),
    'Works SetElsewhere',
  ],
  ['a restored member', account(LIVE, STALE, MEMBER), 'MayWork Stale'],

  ['a deletion without a lock', account(REVOKED, MISSING), 'MayWork RevocationNotApplied', 11],
  ['a lock', account(LIVE, PENDING, LOCKED), 'Ended Ended LockedByDeletion', 12],
  [
    'a revocation after the lock',
    account([revoke(13), ...LIVE], MISSING, LOCKED),
    'Ended Ended LockedByDeletion',
    12,
  ],
  ['a mint after the lock', account([mint(13), ...LIVE], PENDING, LOCKED), 'MayWork NotApplied'],
  ['its revocation', account([revoke(14), mint(13)], MISSING, LOCKED), 'Ended Ended LockedByDeletion', 12],
  [
    'the same after a return',
    account([revoke(14), mint(13)], PENDING, LOCKED),
    'MayWork RevocationNotApplied',
    14,
  ],
  ['a restored lock', account(LIVE, LOCKED), 'Works Applied', 23],
  [
    'one with a newer password',
    account(LIVE, STALE, LOCKED, { password: { setElsewhere: true } }),
    'Works SetElsewhere',
  ],
  ['a member after the return', account(LIVE, DELETED, MEMBER), 'Ended Ended LockedByDeletion'],
  [
    'the same with allowOpenSessions',
    account(LIVE, DELETED, { keepsSessions: true }),
    'Ended MayRemain SessionsKept',
  ],
])('judges %s (%#)', (_, credential, expected, hour) => {
  const { password, sessions, reason, message, end } = judgeAccess(credential, { now })
  expect([[password, sessions ?? [], reason].flat().join(' '), end]).toEqual([expected, hour && at(hour)])
  expect(message).toMatch(/^[a-z].*[^.]$/)
})

test('an expiry becomes overdue when its slack is used up', () => {
  const reasonAfter = (ms: number) => judgeAccess(account(dueAt(20), OVERDUE), { now: now + ms }).reason
  expect([EXPIRY_SLACK_MS - 1, EXPIRY_SLACK_MS].map(reasonAfter)).toEqual(['Expiring', 'Overdue'])
})

test.each([
  [12, 12],
  [18, 15],
])('with an end date at %i and a TTL until 15, the password expired at %i', (endDate, hour) => {
  const expired = account([expire(16), ...dueAt(15)], { spec: { notAfter: at(endDate) } })
  expect([judgeAccess(expired, { now }).end, findExpiry(expired)]).toEqual([at(hour), at(hour)])
})

test("a team's lock ends the passwords of its own members and their slots", () => {
  const team = account([], PENDING, LOCKED, { spec: TEAM })
  const member = account(LIVE, PENDING, MEMBER)
  const slot = account(LIVE, PENDING, { spec: { ...MEMBER.spec, slot: 1 } })
  const elsewhere = { ...member, metadata: { ...member.metadata, namespace: 'shop' } }
  const listed = [member, slot, elsewhere, account(LIVE, PENDING), team]
  const passwords = listed.map(judgeAmong(listed, now)).map(({ password }) => password)
  expect(passwords).toEqual(['Ended', 'Ended', 'MayWork', 'MayWork', 'None'])
  expect(judgeAccess(member, { now }).password).toBe('MayWork')
})
