/** What the planner does after the Secrets were restored across a revocation. The Secret holds a1, unless a row says otherwise. */
import { expect, test } from 'vitest'
import { toTimestamp } from '../../../../src/core/text.ts'
import {
  claimed,
  consumer,
  entry,
  type Given,
  HOUR_MS,
  held,
  minted,
  NOW,
  PENDING,
  planFor,
  revoked,
  secretOf,
  statusOf,
  summarize,
  unused,
} from './planner.ts'

const IN_SET = { accountSet: 'orders' }
const STALE = { ...IN_SET, applied: { status: 'False', reason: 'Stale', message: 'restored' } } as const
/** The status knows that b1 replaced a1 half an hour ago. */
const RESTORED: Given = { status: statusOf('b1', 2, { lastRotationTime: toTimestamp(NOW - HOUR_MS / 2) }) }
const RESUMED: Given = {
  secret: secretOf('a1', { isRolling: true }),
  consumers: [consumer('deployment', 'b1')],
}
const HOLDING: Given = { spec: { rotation: { request: 1 } }, secret: claimed('b'), held: held('b1') }
const only = (...names: string[]) => ({ credentials: { namespace: 'db', names } })
const CLAIMS_A = 'record that me claims a'
const CLAIMS_B = 'record that me claims b'

// biome-ignore format: one row on each line
test.for<[string, Given, string]>([
  ['pods may use b, and nothing can use a', { accounts: [minted('a1', STALE), unused('b', { origin: 'Migrated' })] }, CLAIMS_A],
  ['pods may use a newer password of a', { accounts: [minted('a1', { ...STALE, hasNewerPassword: true }), revoked('b', 'helper')] }, CLAIMS_B],
  ['the operator has not reported on a yet', { ...RESTORED, accounts: [minted('a1', { ...IN_SET, ...PENDING }), minted('b1')] }, 'WaitingForEngine for 3 s'],
  ['it still has not', { ...RESTORED, accounts: [minted('a1', { ...IN_SET, ...PENDING }), minted('b1')], quietMs: 3000 }, CLAIMS_B],
  ['it reports that a1 is stale', { ...RESTORED, accounts: [minted('a1', STALE), minted('b1')] }, CLAIMS_A],
  ['only the account was restored', { secret: secretOf('a2'), spec: only('a'), accounts: [minted('a1', STALE)] }, CLAIMS_A],
  ['only the idle account was restored', { accounts: [minted('a1'), minted('b0', STALE)] }, 'record a1, rolling, retiring b0'],
  ['the password that the controller holds is stale', { ...HOLDING, accounts: [minted('a1'), minted('b1', STALE)] }, 'mint b'],
  ['the Login is new, and a workload was restarted for a later password', { status: { observedGeneration: -1 }, consumers: [consumer('deployment', 'b1')] }, 'record a1, rolling'],
  ['that workload is newer than a1', { ...RESUMED, consumers: [consumer('deployment', 'b1', { createdAt: NOW })] }, 'restart deployment/web for a1'],
  ['the operator has not applied a1 again yet', { ...RESUMED, accounts: [minted('a1', { ...IN_SET, ...PENDING }), unused('b')] }, 'WaitingForEngine'],
  ['the Login is not new, and the workload was only rolled back', { status: statusOf('a1', 1), consumers: [consumer('deployment', 'b0')] }, 'Delivered'],
  ['b has an earlier revocation again', { ...RESTORED, accounts: [minted('a1', STALE), revoked('b', 'jane', { history: [entry('Revoke', 'jane')] })] }, CLAIMS_A],
  ['b1 was revoked after its delivery', { status: statusOf('b1', 2), accounts: [minted('a1', STALE), revoked('b', 'jane')] }, 'Revoked'],
  ['a revocation only seems earlier, and nothing was restored', { ...RESTORED, secret: secretOf('b1', { revision: 2, at: toTimestamp(NOW) }), accounts: [unused('a'), revoked('b', 'jane')] }, 'Revoked'],
])('%s', ([, given, expected]) => {
  expect(summarize(planFor(given))).toBe(expected)
})
