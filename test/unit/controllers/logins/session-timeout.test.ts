/** How the planner applies `spec.rotation.sessionTimeoutSeconds`. The account a is the old one, and has a session. */
import { expect, test } from 'vitest'
import type { LoginAccount } from '../../../../controllers/logins/accounts.ts'
import type { LoginStep } from '../../../../controllers/logins/plan/step.ts'
import type { Secret } from '../../../../src/k8s/objects.ts'
import {
  consumer,
  type Given,
  HOUR_MS,
  minted,
  NOW,
  PENDING,
  planFor,
  ref,
  revoked,
  secretOf,
  summarize,
} from './planner.ts'

const IN_SET = { accountSet: 'orders' }
const ANNOTATION = 'delivery.credentials.cozystack.io/session-wait'
const sessionsOf = (count: number) => ({ count, addresses: count ? ['10.0.0.7'] : [], checkedAt: '1' })
const accountsWith = (old: Partial<LoginAccount> = {}, active: Partial<LoginAccount> = {}) => ({
  accounts: [
    minted('a1', { ...IN_SET, sessions: sessionsOf(1), ...old }),
    minted('b1', { ...IN_SET, ...active }),
  ],
})
const rotation = { sessionTimeoutSeconds: 60 }
const ROTATING = secretOf('b1', { isRolling: true, retiring: [ref('a1')] })
const WAITING: Given = {
  spec: { rotation },
  secret: ROTATING,
  consumers: [consumer('deployment', 'b1'), consumer('pod', 'b1')],
  ...accountsWith(),
}
const OLD_POD = { consumers: [consumer('pod', 'a1')] }
const OVERLAP = { spec: { rotation, restart: false, overlapSeconds: 7200 } }
const DUAL_PASSWORD = {
  ...accountsWith({ username: 'b' }),
  consumers: [consumer('deployment', 'b1', { isScaledToZero: true })],
}

function secretIn(step: LoginStep): Secret {
  if (!('secret' in step)) throw new Error(`${summarize(step)} does not write the Secret`)
  return step.secret
}
const afterStart = (seconds: number, more: Given = {}) =>
  planFor({ ...WAITING, secret: secretIn(planFor(WAITING)), now: NOW + seconds * 1000, ...more })

test('without the field, the rotation keeps waiting, and the message offers the field with its risk', () => {
  expect(planFor({ ...WAITING, spec: {}, now: NOW + 1000 * HOUR_MS })).toMatchObject({
    state: {
      reason: 'WaitingForSessions',
      message: expect.stringMatching(/set spec.rotation.sessionTimeoutSeconds, which locks out .* Debezium/),
    },
  })
})

test('the start of the wait adds one annotation, and leaves the record and the data unchanged', () => {
  const annotations = {
    ...ROTATING.metadata.annotations,
    [ANNOTATION]: '{"id":"b1","since":"2030-01-10T12:00:00Z"}',
  }
  expect(planFor(WAITING)).toEqual({
    do: 'record',
    secret: { ...ROTATING, metadata: { ...ROTATING.metadata, annotations } },
  })
})

test('until the timeout, the message gives its time and its risk, and polling continues', () => {
  expect(afterStart(60)).toEqual({
    do: 'stop',
    state: {
      reason: 'WaitingForSessions',
      message: expect.stringMatching(/At 2030-01-10T12:01:01Z, .* locks out .* Debezium/),
      waitingFor: 'credential/a',
      recheckAt: NOW + 61_000,
    },
  })
})

test.each([
  ['has a session', sessionsOf(1), expect.stringContaining('db/a still had sessions, from 10.0.0.7,')],
  ['has no count', undefined, expect.stringContaining('db/a may still have had sessions')],
  ['has no session', sessionsOf(0), undefined],
])('after the timeout, revokes an account that %s', (_, sessions, sessionTimeout) => {
  expect(afterStart(61, accountsWith({ sessions }))).toEqual({
    do: 'revoke',
    account: expect.objectContaining(ref('a1')),
    sessionTimeout,
  })
})

test('revokes without a warning if the sessions close before the timeout', () => {
  const sessionChecks = new Map([['db/a', new Set(['1', '2', '3'])]])
  expect(afterStart(10, { ...accountsWith({ sessions: sessionsOf(0) }), sessionChecks })).toEqual({
    do: 'revoke',
    account: expect.objectContaining(ref('a1')),
  })
})

test.each<[string, Given, string]>([
  ['an old pod', OLD_POD, 'WaitingForPods'],
  ['the overlap', OVERLAP, 'Overlapping'],
  ['the engine', accountsWith({}, PENDING), 'WaitingForEngine'],
  ['a client of a user with two passwords', DUAL_PASSWORD, 'WaitingForSessions'],
])('the timeout neither starts during the wait for %s nor ends it', (_, given, reason) => {
  for (const step of [planFor({ ...WAITING, ...given }), afterStart(600, given)])
    expect(step).toMatchObject({ state: { reason } })
})

test.each([
  ['removing the field', {}],
  ['a longer timeout', { rotation: { sessionTimeoutSeconds: 3600 } }],
])('%s applies to a wait that has begun', (_, spec) => {
  expect(summarize(afterStart(600, { spec }))).toBe('WaitingForSessions')
})

test.each([
  ['is from another delivery', '{"id":"b0","since":"2020-01-01T00:00:00Z"}'],
  ['has an invalid time', '{"id":"b1","since":"0"}'],
  ['is not JSON', '{'],
])('the timeout starts again if the annotation %s', (_, text) => {
  const annotations = { ...ROTATING.metadata.annotations, [ANNOTATION]: text }
  const secret = { ...ROTATING, metadata: { ...ROTATING.metadata, annotations } }
  expect(planFor({ ...WAITING, secret })).toEqual(planFor(WAITING))
})

test('the end of the rotation removes the annotation', () => {
  const step = afterStart(61, { accounts: [revoked('a', 'helper', IN_SET), minted('b1', IN_SET)] })
  expect(step).toMatchObject({ do: 'finish' })
  expect(secretIn(step)).toEqual(secretOf('b1'))
})
