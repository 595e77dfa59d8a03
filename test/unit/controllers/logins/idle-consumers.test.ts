/** With dualPassword, the old password stays while clients are connected that no consumer of the Secret accounts for. */
import { expect, test } from 'vitest'
import { consumer, type Given, minted, planFor, ref, secretOf, summarize } from './planner.ts'

const IDLE = consumer('deployment', 'b1', { isScaledToZero: true })

function afterRestart(count: number | undefined, more: Given = {}): Given {
  const sessions = count === undefined ? undefined : { count, addresses: ['10.0.0.7'], checkedAt: '1' }
  const user = { accountSet: 'orders', username: 'b', sessions }
  return {
    secret: secretOf('b1', { revision: 2, retiring: [ref('a1')] }),
    accounts: [minted('a1', user), minted('b1', user)],
    consumers: [IDLE],
    ...more,
  }
}

test('keeps the old password, and names the client and the way out', () => {
  expect(planFor(afterRestart(3))).toMatchObject({
    state: {
      reason: 'WaitingForSessions',
      message: expect.stringMatching(
        /deployment\/web is scaled to zero.*10\.0\.0\.7.*config-tracking.*skipChecks/,
      ),
    },
  })
})

test.for<[string, Given]>([
  ['the user has no sessions', afterRestart(0)],
  ['the operator does not count them', afterRestart(undefined)],
  ['another consumer has replicas', afterRestart(3, { consumers: [IDLE, consumer('deployment', 'b1')] })],
  ['another consumer is a CronJob', afterRestart(3, { consumers: [IDLE, consumer('cronjob', '')] })],
  ['there are no consumers', afterRestart(3, { consumers: [] })],
  ['restarts are disabled', afterRestart(3, { spec: { restart: false } })],
  ['the checks are skipped', afterRestart(3, { spec: { rotation: { skipChecks: true } } })],
])('revokes the old password if %s', ([, given]) => {
  expect(summarize(planFor(given))).toBe('revoke a')
})
