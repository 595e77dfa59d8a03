import { expect, test } from 'vitest'
import type { Credential, Failure } from '../../../../../src/client/client.ts'
import { describeProgress } from '../../../../../src/ui/issue/progress.ts'
import { credential, EXPIRED, IN_SET, LOCKED, MINTED, NOW, type Parts } from '../credential.ts'

const WORKS = ['True', 'Applied'] as const
const shown = credential({ spec: IN_SET, password: MINTED, applied: WORKS })
const OURS = { ...MINTED, id: 'second', at: '2026-03-01T12:00:00Z' }
const revoke = { verb: 'revoke', shown, issued: { username: 'web', id: OURS.id, issuedAt: OURS.at } } as const
const mint = { verb: 'mint', shown, issued: { ...revoke.issued, password: 'new' } } as const
const progressOf = (change: Parameters<typeof describeProgress>[0], value: Credential | undefined) =>
  describeProgress(change, { value }, { now: NOW })
const later = (parts: Parts) =>
  credential({ metadata: { resourceVersion: '2' }, spec: IN_SET, password: OURS, ...parts })

test('the status indicator does not turn green for the old password', () => {
  expect(progressOf(mint, shown)).toMatchObject({ tone: 'waiting', label: 'Waiting for the database' })
})

test.each<[string, string, Parts]>([
  ['good', 'The password works', { applied: WORKS }],
  ['waiting', 'Waiting for the database', { applied: ['False', 'Pending'] }],
  ['bad', 'Not applied', { applied: ['False', 'Failed'] }],
  ['neutral', 'Stored, but the engine does not report its status', { applied: ['Unknown', 'NotReported'] }],
  ['neutral', 'Stored, but the engine does not report its status', {}],
  ['bad', 'The password has expired', { applied: WORKS, password: { ...OURS, overdue: true } }],
  ['bad', 'The password has expired', { applied: WORKS, ...EXPIRED }],
])('after minting, the status indicator is %s and shows "%s"', (tone, label, parts) => {
  expect(progressOf(mint, later(parts))).toMatchObject({ tone, label })
})

test.each([
  ['a mint in the same second', { ...OURS, id: 'third', by: 'omar' }, 'Replaced afterward', 'by omar'],
  ['a revocation', { ...OURS, origin: 'Revoked', id: 'third', by: 'omar' }, 'Revoked afterward', 'by omar'],
  ['a change from outside', { origin: 'Migrated' }, 'Replaced afterward', undefined],
])('after %s, the status indicator does not turn green', (_, password, label, detail) => {
  expect(progressOf(mint, later({ password, applied: WORKS }))).toMatchObject({ tone: 'bad', label, detail })
})

test('an applied revocation reports that the old password is rejected', () => {
  const revoked = later({ password: { ...OURS, origin: 'Revoked' }, applied: WORKS })
  expect(progressOf(revoke, revoked)).toEqual({
    stage: 'applied',
    tone: 'good',
    label: 'The old password is rejected',
    detail: 'why',
  })
})

test('a revocation beside an unlisted replica is not shown as a success', () => {
  const { status, ...revoked } = later({
    password: { ...OURS, origin: 'Revoked' },
    applied: ['True', 'UnlistedReplicas'],
  })
  const current = { ...revoked, status: { ...status, hasUnlistedReplicas: true } } as const
  expect(progressOf(revoke, current)).toMatchObject({
    tone: 'waiting',
    label: 'Revoked on the primary, but sessions may survive on a replica',
  })
})

test('an account that can no longer be read is not awaited', () => {
  expect(progressOf(mint, undefined).tone).toBe('neutral')
})

test.each(['mint', 'revoke'] as const)(
  '%s: a change that has no effect is shown at once, and stays',
  (verb) => {
    const change = { verb, shown, issued: { ...mint.issued, applied: false } }
    for (const current of [shown, later({ applied: WORKS }), undefined])
      expect(progressOf(change, current)).toEqual({
        tone: 'bad',
        label: 'Stored, but it has no effect',
        stage: 'ineffective',
      })
  },
)

const REVOKED = { ...OURS, origin: 'Revoked' }

test('a blocker of a revocation is shown at once, and until the revocation is applied', () => {
  const conditions = [{ type: 'Applied', status: 'False', reason: 'Pending', message: 'down' }] as const
  const change = { verb: 'revoke', shown, issued: { ...revoke.issued, conditions } } as const
  for (const current of [shown, later({ password: REVOKED, applied: ['False', 'Pending'] })])
    expect(progressOf(change, current)).toMatchObject({
      label: expect.stringContaining('still works'),
      stage: 'ineffective',
    })
  expect(progressOf(change, later({ password: REVOKED, applied: WORKS })).tone).toBe('good')
})

test('a revocation that leaves the sessions open does not turn green', () => {
  const { status, ...rest } = later({ password: REVOKED, applied: WORKS })
  const current = { ...rest, status: { ...status, keepsSessions: true } } as const
  expect(progressOf(revoke, current)).toMatchObject({
    tone: 'waiting',
    label: expect.stringContaining('open sessions stay'),
  })
})

test('a revocation waits while a session does not end', () => {
  const ending = later({ password: REVOKED, applied: ['False', 'Pending'] })
  expect(progressOf(revoke, ending).stage).toBe('waiting')
})

test('a slot that the next job has taken counts as revoked, and any other account as replaced', () => {
  const taken = later({ password: { ...OURS, id: 'third' }, applied: WORKS })
  expect(progressOf({ ...revoke, issued: { ...revoke.issued, slot: 1 } }, taken).stage).toBe('applied')
  expect(progressOf(revoke, taken).stage).toBe('superseded')
})

test('the deletion of a removed account confirms its revocation', () => {
  const failure = { kind: 'status', code: 404 } as Failure
  const removed = { ...revoke, issued: { ...revoke.issued, isRemoved: true } } as const
  expect(describeProgress(removed, { failure }, { now: NOW }).stage).toBe('applied')
  expect(describeProgress(revoke, { failure }, { now: NOW }).stage).toBe('unconfirmed')
})

const [TTL_END, END_DATE] = ['2026-03-01T20:00:00Z', '2026-03-01T13:00:00Z']
const RUNNING = { ...OURS, expiresAt: TTL_END }

test.each<[string, string | undefined, Credential | undefined]>([
  ['before the first read', TTL_END, shown],
  ['while it is being applied', TTL_END, later({ password: RUNNING, applied: ['False', 'Pending'] })],
  ['while it works', TTL_END, later({ password: RUNNING, applied: WORKS })],
  [
    'after an earlier end date is set',
    END_DATE,
    later({ password: { ...OURS, expiresAt: END_DATE }, applied: WORKS }),
  ],
  ['after a revocation', undefined, later({ password: { ...REVOKED, id: 'third' }, applied: WORKS })],
  ['after another mint', undefined, later({ password: { ...RUNNING, id: 'third' }, applied: WORKS })],
  ['after a lock by deletion', undefined, later({ ...LOCKED, password: RUNNING })],
  ['after the account is gone', undefined, undefined],
])('%s, a new password counts down to %s', (_, expiresAt, current) => {
  const change = { ...mint, issued: { ...mint.issued, expiresAt: TTL_END } }
  expect(progressOf(change, current).expiresAt).toBe(expiresAt)
})

test.each<[string, string, Parts]>([
  ['outside an AccountSet', 'partial', { spec: {} }],
  ['of a plaintext account', 'plaintext', { spec: { format: 'plaintext' } }],
  [
    'of a user that a deleted AccountSet has locked',
    'applied',
    { ...LOCKED, password: REVOKED, applied: ['False', 'AccountSetMissing'] },
  ],
])('a revocation %s has the stage "%s"', (_, stage, parts) => {
  expect(progressOf(revoke, later({ password: REVOKED, applied: WORKS, ...parts })).stage).toBe(stage)
})
