/** With `restart: false`: the pods for which the old password outlasts the overlap. */
import { expect, test } from 'vitest'
import { PASSWORD_MANAGER } from '../../../../controllers/logins/consumers/old-pods.ts'
import type { SecretRead } from '../../../../controllers/logins/consumers/reads.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import {
  consumer,
  type Given,
  HOUR_MS,
  minted,
  NOW,
  planFor,
  ref,
  revoked,
  secretOf,
  summarize,
} from './planner.ts'

const VARIABLE: SecretRead = { keys: ['password'], startedAt: NOW - 2 * HOUR_MS }
const FILE: SecretRead = { ...VARIABLE, isUpdated: true }
const INIT: SecretRead = { ...VARIABLE, hasFinished: true }
const PASSES_ON: SecretRead = { ...INIT, mayBePassedOn: true }
const pod = (...reads: readonly SecretRead[]) => ({
  consumers: [consumer('deployment', ''), consumer('pod', '', { reads, controller: 'deployment/web' })],
})
const delivered = (at: number) => ({
  secret: secretOf('b1', { at: toTimestamp(at), revision: 2, isRolling: true, retiring: [ref('a1')] }),
})
/** A pod that was created this long after the Secret was written, and has started a second after that write. */
function replacement(afterMs: number) {
  const writtenAt = NOW - HOUR_MS
  const { secret } = delivered(writtenAt)
  const managedFields = [{ manager: PASSWORD_MANAGER, time: toTimestamp(writtenAt) }]
  const reads = [{ ...VARIABLE, startedAt: writtenAt + 1000 }]
  return {
    secret: { ...secret, metadata: { ...secret.metadata, managedFields } },
    consumers: [consumer('pod', '', { reads, createdAt: writtenAt + afterMs })],
  }
}
const SPEC = { restart: false, overlapSeconds: 0 }
const WAITS = 'WaitingForPods'
const REVOKES = 'revoke a'

// biome-ignore format: one row on each line
test.for<[string, Given, string]>([
  ['has a variable or a subPath', pod(VARIABLE), WAITS],
  ['also mounts the Secret, as for the CA', pod(VARIABLE, FILE), WAITS],
  ['only mounts the Secret', pod(FILE), REVOKES],
  ['has only another key in a variable', pod({ ...VARIABLE, keys: ['host'] }, FILE), REVOKES],
  ['has restarted its container since', pod({ ...VARIABLE, startedAt: NOW }), REVOKES],
  ['was replaced at once, as by Reloader', replacement(0), REVOKES],
  ['was still starting at the delivery', replacement(-1000), WAITS],
  ['is waiting to restart it', pod({ keys: ['password'] }), REVOKES],
  ['may have started it without reporting that yet', { ...pod({ keys: ['password'] }), ...delivered(NOW - 2000) }, WAITS],
  ['has only run a migration', pod(INIT), REVOKES],
  ['may have the password from its init container', pod(PASSES_ON), WAITS],
  ['reloads a file beside such an init container', pod(PASSES_ON, FILE), REVOKES],
  ['is not checked', { ...pod(VARIABLE), spec: { ...SPEC, rotation: { skipChecks: true } } }, REVOKES],
  ['has a password that somebody has revoked', { ...pod(VARIABLE), accounts: [revoked('a', 'jane'), minted('b1')] }, 'finish b1'],
  ['has a leaked password', { ...pod(VARIABLE), spec: { ...SPEC, rotation: { request: '1' } }, accounts: [revoked('a', 'jane'), revoked('b', 'jane')] }, 'record that me claims a'],
])('after the overlap, if a pod %s', ([, given, expected]) => {
  const rotation = { ...delivered(NOW - HOUR_MS), spec: SPEC, accounts: [minted('a1'), minted('b1')] }
  expect(summarize(planFor({ ...rotation, ...given }))).toBe(expected)
})
