/** What a repair does after a restore has brought back a1. The status knows that b1 replaced it. */
import { expect, test } from 'vitest'
import type { Consumer } from '../../../../controllers/logins/consumers/consumers.ts'
import { withClaim } from '../../../../controllers/logins/secret/secret.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import {
  claimed,
  consumer,
  entry,
  FAILED,
  type Given,
  HOUR_MS,
  held,
  minted,
  NOW,
  planFor,
  ref,
  revoked,
  SECRET,
  SILENT,
  secretOf,
  statusOf,
  summarize,
  unused,
} from './planner.ts'
import { SimulatedController } from './simulation/controller.ts'
import { World } from './simulation/world.ts'

const RESTORED_AT = NOW - 60_000
const wrote = (key: string, time: number) => ({
  time: toTimestamp(time),
  fieldsV1: { 'f:data': { [`f:${key}`]: {} } },
})
const secretWith = (createdAt: number, managedFields: readonly object[], secret = SECRET) => ({
  secret: {
    ...secret,
    metadata: { ...secret.metadata, creationTimestamp: toTimestamp(createdAt), managedFields },
  },
})
const applied = (secret = SECRET) =>
  secretWith(NOW - 2 * HOUR_MS, [wrote('password', RESTORED_AT), wrote('other', NOW)], secret)
const variables = (startedAt?: number, keys = ['username', 'password']) => ({ keys, startedAt })
const BEFORE_RESTORE = RESTORED_AT - 60_000
const files = (...keys: string[]) => ({ keys, startedAt: BEFORE_RESTORE, isUpdated: true as const })
const withPod = (more: Partial<Consumer> = {}) => ({
  consumers: [
    consumer('deployment', 'b1'),
    consumer('pod', 'b1', { reads: [variables(BEFORE_RESTORE)], ...more }),
  ],
})
const LAST_ROTATION = { lastRotationTime: toTimestamp(NOW - HOUR_MS / 2) }
const RESTORED: Given = {
  ...applied(),
  ...withPod(),
  status: statusOf('b1', 2, LAST_ROTATION),
  accounts: [minted('a1'), minted('b1')],
}
const UNFINISHED = statusOf('b1', 2, { ...LAST_ROTATION, retiring: [ref('a1')] })
const DELIVERED = secretOf('b1', { revision: 2, at: LAST_ROTATION.lastRotationTime })
const RETIRING_AGAIN = secretOf('b1', {
  revision: 2,
  at: LAST_ROTATION.lastRotationTime,
  retiring: [ref('a1')],
})
const ONLY_ACCOUNTS: Given = { secret: DELIVERED, accounts: [minted('a1'), revoked('b', 'helper')] }
const MINTED_NOW = { history: [{ ...entry('Mint', 'helper'), at: toTimestamp(NOW) }] }
const MINTED_B: Given = { accounts: [minted('a1'), minted('b2', MINTED_NOW)], held: held('b2') }
const ANSWERS_B = {
  namespace: 'db',
  name: 'a',
  helper: 'me',
  answers: { revocations: [ref('b0')], request: '', previousRequest: '' },
}
const CLAIMS_A = 'record that me claims a'
const CLAIMS_B = 'record that me claims b'

// biome-ignore format: one row on each line
test.for<[string, Given, string]>([
  ['the pods have b1, which still works', {}, CLAIMS_A],
  ['only the database still has b1', { accounts: [minted('a1'), unused('b', { origin: 'Migrated' })] }, CLAIMS_A],
  ['the restore has locked b', { accounts: [minted('a1'), revoked('b', 'helper')] }, CLAIMS_A],
  ['the Secret was recreated with its earlier managed fields', secretWith(RESTORED_AT, [wrote('password', NOW - HOUR_MS)]), CLAIMS_A],
  ['a pod has never started', withPod({ hasStarted: false, reads: [variables()] }), CLAIMS_A],
  ['a is claimed, and its engine never reports', { ...applied(claimed('a')), accounts: [minted('a1', SILENT), minted('b1', SILENT)] }, 'mint a'],
  ['a was restored first, so a1 is being retired again', { status: UNFINISHED, retiredById: 'b1' }, CLAIMS_A],
  ['b was revoked in the second of its next delivery, and a is claimed', { ...applied(withClaim(SECRET, ANSWERS_B)), status: statusOf('b1', 2), accounts: [minted('a1'), revoked('b', 'helper')] }, 'mint a'],
  ['the backup was taken during a rotation', { accounts: [minted('a1'), minted('b0')] }, CLAIMS_A],
  ['a is minted, and no pod can have b0', { accounts: [minted('a2', MINTED_NOW), minted('b0')], held: held('a2') }, 'deliver a2, rolling (repair)'],
  ['a is minted, and the pods have b1', { accounts: [minted('a2', MINTED_NOW), minted('b1')], held: held('a2') }, 'deliver a2, rolling, retiring b1 (repair)'],
  ['the Secret was restored after b was minted', { ...MINTED_B, consumers: 'unknown' }, 'find-consumers'],
  ['no pod has read it', MINTED_B, 'deliver b2, rolling (repair)'],
  ['the database has a newer password of a', { ...MINTED_B, accounts: [minted('a1', { hasNewerPassword: true }), minted('b2', MINTED_NOW)] }, 'deliver b2, rolling, retiring a1 (repair)'],
  ['a pod has read it', { ...MINTED_B, ...withPod({ reads: [variables(NOW)] }) }, 'deliver b2, rolling, retiring a1 (repair)'],
  ['only the accounts were restored, which has locked b', ONLY_ACCOUNTS, CLAIMS_B],
  ['before that, a1 was being retired again', { ...ONLY_ACCOUNTS, secret: RETIRING_AGAIN, retiredById: 'b1' }, CLAIMS_B],
  ['b is minted again, and no pod can have a1', { ...ONLY_ACCOUNTS, accounts: [minted('a1'), minted('b2', MINTED_NOW)], held: held('b2') }, 'deliver b2, rolling (repair)'],
  ['b is minted again, and a has a password from after the last delivery', { ...ONLY_ACCOUNTS, accounts: [minted('a2', MINTED_NOW), minted('b2', MINTED_NOW)], held: held('b2') }, 'deliver b2, rolling, retiring a2 (repair)'],
  ['that repair has finished, and a1 is left', { secret: DELIVERED }, 'record b1, rolling, retiring a1'],
  ['a container has started since the restore', withPod({ reads: [variables(RESTORED_AT + 5000)] }), CLAIMS_B],
  ['a container started at about that time', withPod({ reads: [variables(RESTORED_AT - 1000)] }), CLAIMS_B],
  ['a container has started since the restore, long after an init container', withPod({ reads: [{ ...variables(BEFORE_RESTORE), hasFinished: true }, variables(NOW)] }), CLAIMS_B],
  ['a container is about to restart', withPod({ reads: [variables()] }), CLAIMS_B],
  ['a pod mounts the Secret', withPod({ reads: [files('username', 'password')] }), CLAIMS_B],
  ['a pod mounts every key', withPod({ reads: [files('*')] }), CLAIMS_B],
  ['a pod mounts a file that contains the password', { spec: { secret: { data: { pgpass: '*:*:*:{username}:{password}' } } }, ...withPod({ reads: [files('pgpass')] }) }, CLAIMS_B],
  ['a pod mounts only the CA certificate', withPod({ reads: [variables(BEFORE_RESTORE), files('ca.crt')] }), CLAIMS_A],
  ['a pod that reads only the host has started since the restore', withPod({ reads: [variables(NOW, ['host'])] }), CLAIMS_A],
  ['restarts are disabled', { spec: { restart: false }, consumers: [] }, CLAIMS_B],
  ['the rotation had not retired a1 yet', { status: UNFINISHED, retiredById: 'a1' }, CLAIMS_B],
  ['the time of the restore is unknown', { secret: SECRET }, CLAIMS_B],
  ['the engine rejects a', { accounts: [minted('a1', FAILED), minted('b1')] }, CLAIMS_B],
])('%s', ([, given, expected]) => {
  expect(summarize(planFor({ ...RESTORED, ...given }))).toBe(expected)
})

test.for([
  ['suggests a restore if the revocation is older than the last delivery', NOW - HOUR_MS, true],
  ['does not suggest a restore for a later revocation', NOW, false],
] as const)('Revoked %s', ([, revokedAt, suggestsRestore]) => {
  const history = [{ ...entry('Revoke', 'admin'), at: toTimestamp(revokedAt) }]
  const accounts = [revoked('a', 'helper'), { ...revoked('b', 'admin'), history }]
  const step = planFor({ ...RESTORED, secret: DELIVERED, accounts })
  expect(step).toMatchObject({ state: { reason: 'Revoked' } })
  expect(JSON.stringify(step).includes('restored from a backup')).toBe(suggestsRestore)
})

test('the pods keep their password if the restore precedes the confirmation that a1 is revoked', async () => {
  const world = new World()
  const controller = new SimulatedController(world)
  await controller.until('Delivered')
  controller.letWorldMove()
  const { secret: backup, pair: retired } = world
  const restoreAccount = await world.database.backUp('a')

  world.wait(HOUR_MS)
  world.requestRotation()
  await controller.until('WaitingForPods')
  await controller.until('WaitingForEngine')
  expect(controller.calls).toContain('revoke')
  const inPods = world.pair

  world.pods = world.pods.map((pod) => ({ ...pod, reads: [variables(pod.createdAt)] }))
  world.wait(10_000)
  world.putSecret(secretWith(world.now, [], backup).secret)
  await restoreAccount()
  // The simulation otherwise counts the password in the restored Secret as one that is in use.
  world.mayLockOut = true
  await controller.until('WaitingForPods')
  expect(world.database.works(inPods)).toBe(true)
  expect(world.database.works(retired)).toBe(false)
})
