import { expect, test } from 'vitest'
import { summarize } from '../../../../controllers/logins/login-summary.ts'
import { createLoginMetrics } from '../../../../controllers/logins/metrics.ts'
import type { Login, LoginCondition, LoginSpec } from '../../../../src/k8s/crds/login.ts'
import { times } from './paged-api.ts'

const MINUTE = 60_000
const START = '2030-01-01T00:00:00Z'
const LABELS = 'namespace="shop",login="orders"'

const condition = (type: LoginCondition['type'], status: LoginCondition['status'], reason: string) =>
  ({ type, status, reason, message: 'why', observedGeneration: 1, lastTransitionTime: START }) as const

/** It was delivered at the start, and has had these conditions since. */
const loginWith = (conditions: readonly LoginCondition[], spec: Partial<LoginSpec> = {}): Login => ({
  metadata: { namespace: 'shop', name: 'orders', uid: 'uid', generation: 1, resourceVersion: '7' },
  spec: { credentials: { names: ['a', 'b'] }, ...spec },
  status: { observedGeneration: 1, lastRotationTime: START, conditions },
})

const source = { minute: 0, logins: [] as Login[], isReady: true }
const app = createLoginMetrics(() => Date.parse(START) + source.minute * MINUTE).createApp({
  logins: () => source.logins,
  isReady: () => source.isReady,
})
async function scrape(minute: number, ...logins: Login[]): Promise<string> {
  Object.assign(source, { minute, logins: logins.map(summarize) })
  return (await app.request('/metrics')).text()
}

const HOUR_OF_OVERLAP = { restart: false, overlapSeconds: 3600 }

test.each<[string, Partial<LoginSpec>, [minute: number, reason: string, isStuck: boolean][]]>([
  [
    'a rollout',
    {},
    [
      [14, 'WaitingForPods', false],
      [16, 'WaitingForPods', true],
    ],
  ],
  [
    'an overlap',
    HOUR_OF_OVERLAP,
    [
      [30, 'Overlapping', false],
      [90, 'Overlapping', false],
    ],
  ],
  [
    'a wait after an overlap',
    HOUR_OF_OVERLAP,
    [
      [74, 'WaitingForEngine', false],
      [76, 'WaitingForEngine', true],
    ],
  ],
  [
    'a wait after the default overlap',
    { restart: false },
    [
      [19, 'CallFailed', false],
      [21, 'CallFailed', true],
    ],
  ],
  [
    'a fault during an overlap',
    HOUR_OF_OVERLAP,
    [
      [30, 'Overlapping', false],
      [44, 'CallFailed', false],
      [46, 'CallFailed', true],
    ],
  ],
])('reports %s as stuck at the expected time', async (_what, spec, steps) => {
  await scrape(0)
  for (const [minute, reason, isStuck] of steps) {
    const metrics = await scrape(minute, loginWith([condition('Ready', 'False', reason)], spec))
    expect([minute, metrics.includes(`mintonce_login_stuck{${LABELS},reason="${reason}"} 1`)]).toEqual([
      minute,
      isStuck,
    ])
  }
})

test.each([
  [
    [condition('Rotatable', 'False', 'FixedUsername')],
    `rotation_blocked{${LABELS},reason="FixedUsername"} 1`,
  ],
  [[condition('Rotatable', 'Unknown', 'NoReaders')], `rotation_blocked{${LABELS},reason="NoReaders"} 0`],
  [[condition('Rotatable', 'True', 'NoObstacle')], `rotation_blocked{${LABELS},reason="NoObstacle"} 0`],
  [[], `rotation_blocked{${LABELS},reason="NotChecked"} 0`],
  [[condition('Degraded', 'True', 'UnreadyAfterRotation')], `degraded{${LABELS}} 1`],
  [[], `degraded{${LABELS}} 0`],
  [[condition('Degraded', 'True', 'WorkloadDown')], `outage{${LABELS}} 1`],
  [[condition('Degraded', 'True', 'UnreadyAfterRotation')], `outage{${LABELS}} 0`],
])('case %#: the conditions become a gauge, which is removed with its Login', async (conditions, line) => {
  expect(await scrape(1, loginWith(conditions))).toContain(`\nmintonce_login_${line}\n`)
  expect(await scrape(1)).not.toContain(LABELS)
})

test.each([true, false])('a gauge reports whether the Login controller is ready: %s', async (isReady) => {
  source.isReady = isReady
  expect(await scrape(0)).toContain(`\nmintonce_login_helper_ready ${Number(isReady)}\n`)
})

test('the summary of a huge Login is small, is still measured, and cannot be written back', async () => {
  const huge = 'x'.repeat(100_000)
  const conditions = [
    condition('Ready', 'False', huge),
    ...times(500, () => ({
      ...condition('Degraded', 'True', 'UnreadyAfterRotation'),
      message: 'x'.repeat(2000),
    })),
  ]
  const { metadata, spec, status } = loginWith(conditions, {
    secret: { data: { huge }, annotations: { huge } },
  })
  const login = {
    metadata: { ...metadata, labels: { huge }, annotations: { huge } },
    spec,
    status: { ...status, observedGeneration: 1, waitingFor: huge },
  }
  expect(JSON.stringify(summarize(login)).length).toBeLessThan(4000)
  expect(summarize(login).metadata.resourceVersion).toBe('')
  expect(await scrape(1, login)).toContain(`mintonce_login_degraded{${LABELS}} 1`)
})

test('the summary of an ordinary Login has its whole status and its version', () => {
  const login = loginWith([condition('Ready', 'True', 'Delivered')])
  expect(summarize(login)).toMatchObject(login)
})

test.each<[string, NonNullable<LoginSpec['rotation']>, number, string | undefined]>([
  ['0 before the first scheduled time', { schedule: '@hourly' }, 59, '0'],
  ['counted from the first missed time', { schedule: '@hourly' }, 150, '5400'],
  ['counted while the schedule is suspended', { schedule: '@hourly', suspend: true }, 150, '5400'],
  ['counted in the time zone', { schedule: '0 2 * * *', timeZone: 'Europe/Berlin' }, 61, '60'],
  ['absent without a schedule', { request: 1 }, 150, undefined],
  ['absent with an invalid schedule', { schedule: '0 0 */90 * *' }, 150, undefined],
])('the overdue time is %s', async (_, rotation, minute, seconds) => {
  const metrics = await scrape(minute, loginWith([], { rotation }))
  expect(/^mintonce_login_rotation_overdue_seconds\S+ (.*)/m.exec(metrics)?.[1]).toBe(seconds)
})
