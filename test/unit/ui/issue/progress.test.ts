import { expect, test } from 'vitest'
import { describeWorks } from '../../../../src/ui/accounts/summary.ts'
import { describeProgress } from '../../../../src/ui/issue/progress.ts'
import { credential, MINTED, type Parts } from '../credential.ts'

const WORKS = ['True', 'Applied'] as const
const shown = credential({ password: MINTED, applied: WORKS })
const OURS = { ...MINTED, id: 'second', at: '2026-03-01T12:00:00Z' }
const mint = { verb: 'mint', shown, issued: { id: OURS.id, issuedAt: OURS.at } } as const
const later = (parts: Parts) => credential({ metadata: { resourceVersion: '2' }, password: OURS, ...parts })

test('the status indicator does not turn green for the old password', () => {
  expect(describeProgress(mint, shown)).toEqual({ tone: 'waiting', label: 'Waiting for the database' })
})

test.each<[string, string, Parts]>([
  ['good', 'The password works', { applied: WORKS }],
  ['waiting', 'Waiting for the database', { applied: ['False', 'Pending'] }],
  ['bad', 'Not applied', { applied: ['False', 'Failed'] }],
  ['neutral', 'Stored, but the engine does not report its status', { applied: ['Unknown', 'NotReported'] }],
  ['neutral', 'Stored, but the engine does not report its status', {}],
  ['bad', 'The password has expired', { applied: WORKS, password: { ...OURS, overdue: true } }],
])('after minting, the status indicator is %s and shows "%s"', (tone, label, parts) => {
  expect(describeProgress(mint, later(parts))).toMatchObject({ tone, label })
})

test.each([
  ['a mint in the same second', { ...OURS, id: 'third', by: 'omar' }, 'Replaced afterward', 'by omar'],
  ['a revocation', { ...OURS, origin: 'Revoked', id: 'third', by: 'omar' }, 'Revoked afterward', 'by omar'],
  ['a change from outside', { origin: 'Migrated' }, 'Replaced afterward', undefined],
])('after %s, the status indicator does not turn green', (_, password, label, detail) => {
  expect(describeProgress(mint, later({ password, applied: WORKS }))).toEqual({ tone: 'bad', label, detail })
})

test('an applied revocation reports that the old password is rejected', () => {
  const revoked = later({ password: { ...OURS, origin: 'Revoked' }, applied: WORKS })
  expect(describeProgress({ ...mint, verb: 'revoke' }, revoked)).toEqual({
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
  expect(describeProgress({ ...mint, verb: 'revoke' }, current)).toMatchObject({
    tone: 'waiting',
    label: 'Revoked on the primary, but sessions may survive on a replica',
  })
  expect(describeWorks(current)).toEqual({ tone: 'waiting', label: 'Sessions may survive' })
})

test('an account that can no longer be read is not awaited', () => {
  expect(describeProgress(mint, undefined).tone).toBe('neutral')
})

test.each(['mint', 'revoke'] as const)(
  '%s: a change that has no effect is shown at once, and stays',
  (verb) => {
    const change = { verb, shown, issued: { ...mint.issued, applied: false } }
    for (const current of [shown, later({ applied: WORKS }), undefined])
      expect(describeProgress(change, current)).toEqual({
        tone: 'bad',
        label: 'Stored, but it has no effect',
        isIneffective: true,
      })
  },
)

const REVOKED = { ...OURS, origin: 'Revoked' }

test('an obstacle to a revocation is shown at once, and until the revocation is applied', () => {
  const conditions = [{ type: 'Applied', status: 'False', reason: 'Pending', message: 'down' }] as const
  const change = { verb: 'revoke', shown, issued: { ...mint.issued, conditions } } as const
  for (const current of [shown, later({ password: REVOKED, applied: ['False', 'Pending'] })])
    expect(describeProgress(change, current)).toMatchObject({
      label: expect.stringContaining('still works'),
      isIneffective: true,
    })
  expect(describeProgress(change, later({ password: REVOKED, applied: WORKS })).tone).toBe('good')
})

test('a revocation that leaves the sessions open does not turn green', () => {
  const { status, ...rest } = later({ password: REVOKED, applied: WORKS })
  const current = { ...rest, status: { ...status, keepsSessions: true } } as const
  expect(describeProgress({ ...mint, verb: 'revoke' }, current)).toMatchObject({
    tone: 'waiting',
    label: expect.stringContaining('open sessions stay'),
  })
})
