import { describe, expect, test } from 'vitest'
import { readCredential } from '../../../../src/credentials/view/view.ts'
import { humanDuration, toRow } from '../../../../src/handlers/table.ts'
import { accountSecret, NOW } from '../../../support/samples/orders.ts'

const MINUTE = 60
const HOUR = 3600
const DAY = 24 * HOUR
const YEAR = 365 * DAY

// The limits of k8s.io/apimachinery/pkg/util/duration.
test.each([
  [-1, '<invalid>', '0s'],
  [2 * MINUTE, '119s', '2m'],
  [10 * MINUTE, '9m59s', '10m'],
  [3 * HOUR, '179m', '3h'],
  [8 * HOUR, '7h59m', '8h'],
  [2 * DAY, '47h', '2d'],
  [8 * DAY, '7d23h', '8d'],
  [2 * YEAR, '729d', '2y'],
  [8 * YEAR, '7y364d', '8y'],
  [9 * YEAR, '8y', '9y'],
])('at %d seconds the age turns from %s to %s', (seconds, before, after) => {
  expect([seconds - 1, seconds].map(humanDuration)).toEqual([before, after])
})

const options = { apiVersion: 'core.cozystack.io/v1alpha1', includeObject: 'Metadata', now: NOW } as const

test.each([
  // A clock that is one and a half seconds ahead is tolerated, two seconds are not.
  ['2026-10-02T09:14:08.600Z', '0s'],
  ['2026-10-02T09:14:09.200Z', '<invalid>'],
  ['', '<unknown>'],
  ['yesterday', '<unknown>'],
])('a creation at %s is %s old', (createdAt, age) => {
  const view = readCredential(accountSecret({ metadata: { creationTimestamp: createdAt } }))?.view
  expect(view && toRow(view, options).cells[4]).toBe(age)
})

describe('the cells Application, User, Origin, Kind and Applied', () => {
  const noPassword = { type: 'Applied', status: 'Unknown', reason: 'NoPassword', message: '' } as const
  const pending = { type: 'Applied', status: 'False', reason: 'Pending', message: '' } as const
  const team = { user: '', team: 'orders.analysts', accountSet: 'orders' }
  const application = { apiGroup: 'apps.cozystack.io', kind: 'Postgres', name: 'billing' }

  test.each([
    [{}, noPassword, '<none> web NotIssued <none> Unknown'],
    [{ accountSet: 'orders' }, noPassword, 'orders web NotIssued AccountSet Unknown'],
    [{ accountSet: 'orders', deliverTo: 'shop/cart' }, pending, 'shop/cart web NotIssued Login Pending'],
    [{ application, deliverTo: 'shop/cart' }, pending, 'billing web NotIssued Postgres Pending'],
    [team, noPassword, 'orders <team> PerPerson AccountSet True'],
    [team, pending, 'orders <team> PerPerson AccountSet Pending'],
    [{ ...team, user: 'jane', person: 'jane' }, noPassword, 'orders jane NotIssued AccountSet Unknown'],
  ])('for %j', (spec, applied, expected) => {
    const { metadata } = readCredential(accountSecret())?.view ?? expect.unreachable()
    const status = { password: { origin: 'NotIssued' }, history: [], conditions: [applied] } as const
    const { cells } = toRow({ metadata, spec: { user: 'web', ...spec }, status }, options)
    expect([1, 2, 3, 5, 8].map((column) => cells[column]).join(' ')).toBe(expected)
  })
})

test('an expired password has the origin Expired, and keeps its expiry time', () => {
  const { metadata } = readCredential(accountSecret())?.view ?? expect.unreachable()
  const expiry = { at: '2026-10-02T09:00:03Z', by: 'system:mintonce:expiry' }
  const mint = {
    operation: 'Mint',
    at: '2026-10-02T08:00:00Z',
    by: 'jane',
    expiresAt: '2026-10-02T09:00:00Z',
  }
  const status = {
    password: { origin: 'Revoked', ...expiry },
    history: [{ operation: 'Revoke', ...expiry }, mint],
  }
  const { cells } = toRow({ metadata, spec: { user: 'web' }, status }, options)
  expect([cells[3], cells[9]]).toEqual(['Expired', mint.expiresAt])
})
