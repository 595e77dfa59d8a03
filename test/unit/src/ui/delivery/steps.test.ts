import { expect, test } from 'vitest'
import type { REASONS } from '../../../../../controllers/logins/status.ts'
import type { Login, LoginCondition, LoginStatus } from '../../../../../src/k8s/crds/login.ts'
import {
  confirmReport,
  describeLogin,
  describeReadiness,
  describeSchedule,
  describeUse,
} from '../../../../../src/ui/delivery/resources.ts'
import { listSteps } from '../../../../../src/ui/delivery/steps.ts'
import { EXPIRING, judged, LOCKED, MINTED, type Parts, REVOKED } from '../credential.ts'

type Reason = keyof typeof REASONS

const OLD = [{ namespace: 'db', name: 'a', id: 'old' }]
const ACTIVE = { namespace: 'db', name: 'a', id: 'old', revision: 1 }
const NEW = [{ namespace: 'db', name: 'b', id: 'new' }]

const condition = (type: LoginCondition['type'], isTrue: boolean, reason: string): LoginCondition => ({
  type,
  status: isTrue ? 'True' : 'False',
  reason,
  message: '',
  observedGeneration: 2,
  lastTransitionTime: '2026-01-01T00:00:00Z',
})

const login = (reason: Reason, status: Partial<LoginStatus> = {}, names = ['a', 'b']): Login => ({
  metadata: { namespace: 'shop', name: 'cart', uid: 'uid', generation: 2, resourceVersion: '1' },
  spec: { credentials: { names } },
  status: {
    observedGeneration: 2,
    conditions: [condition('Ready', reason === 'Delivered', reason)],
    ...status,
  },
})

const statesOf = (each: Login) =>
  listSteps(each)
    .map(({ state }) => state)
    .join(' ')

test.each<[Reason, Partial<LoginStatus>, string]>([
  ['RotationBlocked', {}, 'Mint a new password'],
  ['WaitingForEngine', { active: ACTIVE, waitingFor: 'credential/b' }, 'Wait for the database to accept it'],
  ['EngineRefuses', { delivering: NEW, retiring: OLD }, 'Wait for the database to accept it'],
  ['SecretUnusable', { delivering: NEW }, 'Update the application’s Secret'],
  ['WaitingForPods', { retiring: OLD }, 'Wait for the application to switch'],
  ['Overlapping', { retiring: OLD }, 'Wait for the application to switch'],
  ['CallFailed', { retiring: OLD }, 'Wait for the application to switch'],
  ['WaitingForSessions', { retiring: OLD }, 'Wait for old sessions to close'],
  ['WaitingForEngine', { retiring: OLD, waitingFor: 'credential/a' }, 'Revoke the old password'],
])('with the reason %s and %j, the current step is "%s"', (reason, status, title) => {
  const current = listSteps(login(reason, status)).filter(({ state }) => state === 'current')
  expect(current).toMatchObject([{ title }])
})

test('the steps before the current one are done, and the others are ahead', () => {
  expect(statesOf(login('SecretUnusable', { delivering: NEW }))).toBe('done done current ahead ahead')
})

test.each<[Reason, Partial<LoginStatus>]>([
  ['Delivered', {}],
  ['Invalid', {}],
  ['Revoked', {}],
  ['WaitingForAccount', {}],
  ['CallFailed', {}],
  ['EngineRefuses', { active: ACTIVE, waitingFor: 'credential/a' }],
])('with the reason %s and %j, no rotation is in progress', (reason, status) => {
  expect(listSteps(login(reason, status))).toEqual([])
})

test('a revoked account is not shown as in use, even before the Login reports that', () => {
  const uses = [
    describeUse(login('Delivered'), judged({ password: MINTED })),
    describeUse(login('Delivered'), judged({ password: REVOKED })),
    describeUse(login('Revoked'), undefined),
  ]
  expect(uses.map(({ label }) => label)).toEqual(['In use', 'Revoked', 'Revoked'])
})

const WORKING: Parts = { password: MINTED, applied: ['True', 'Applied'] }
const UNAPPLIED: Parts = { password: REVOKED, applied: ['False', 'Pending'] }

test.each<[string, string, Parts | undefined]>([
  ['Delivered', 'good', WORKING],
  ['Delivered', 'neutral', { password: MINTED }],
  ['Delivered', 'neutral', undefined],
  ['May work', 'waiting', { ...UNAPPLIED, password: MINTED }],
  ['Revoked', 'bad', UNAPPLIED],
  ['Locked', 'bad', LOCKED],
  ['No password', 'bad', {}],
])('a Login that reports a delivery is shown as "%s" (%s) with the account %j', (label, tone, parts) => {
  expect(describeLogin(login('Delivered'), parts && judged(parts))).toEqual({ label, tone })
})

test.each<[string, string, readonly Parts[]]>([
  ['Applied', 'good', [WORKING, {}]],
  ['Changes pending', 'waiting', [WORKING, UNAPPLIED]],
  ['Applied', 'neutral', [{ ...EXPIRING, applied: ['False', 'Pending'] }]],
  ['Applied', 'neutral', []],
])('the report "Applied" is shown as "%s" (%s) with the accounts %j', (label, tone, accounts) => {
  expect(confirmReport({ tone: 'good', label: 'Applied' }, accounts.map(judged))).toEqual({ label, tone })
})

test('a schedule is shown with its time zone', () => {
  const scheduled = (rotation: object) => {
    const { spec, ...rest } = login('Delivered')
    return describeSchedule({ ...rest, spec: { ...spec, rotation: { schedule: '@daily', ...rotation } } })
  }
  expect(scheduled({})).toBe('@daily (UTC)')
  expect(scheduled({ timeZone: 'Asia/Tokyo', suspend: true })).toBe('@daily (Asia/Tokyo, suspended)')
})

test('a Login with one account has no revocation step, unless it retires an account that it no longer names', () => {
  expect(statesOf(login('WaitingForPods', {}, ['b']))).toBe('done done done current')
  expect(statesOf(login('WaitingForPods', { retiring: OLD }, ['b']))).toBe('done done done current ahead')
})

const STALLED = [condition('Ready', false, 'RotationBlocked'), condition('Stalled', true, 'RotationBlocked')]

test.each([
  ['Delivered', 'good', login('Delivered')],
  ['Waiting for pods', 'waiting', login('WaitingForPods')],
  ['Rotation blocked', 'bad', login('RotationBlocked', { conditions: STALLED })],
  ['Not reconciled', 'waiting', login('Delivered', { observedGeneration: 1 })],
])('a Login is shown as "%s" (%s)', (label, tone, each) => {
  expect(describeReadiness(each)).toEqual({ label, tone })
})
