/** The rotations that the controller starts by itself: what blocks them, and the one that follows a restore. */
import { describe, expect, test } from 'vitest'
import { judgeNextRotation } from '../../../../controllers/logins/obstacles/review.ts'
import { type Delivery, readDelivery, withClaim } from '../../../../controllers/logins/secret/secret.ts'
import { toTimestamp } from '../../../../src/core/text.ts'
import {
  consumer,
  type Given,
  held,
  minted,
  NOW,
  observedFor,
  planFor,
  revoked,
  SECRET,
  secretOf,
  summarize,
  unused,
} from './planner.ts'
import { SimulatedController } from './simulation/controller.ts'
import { World } from './simulation/world.ts'

const UNEQUAL = { accountSet: 'orders', unequalUsers: 'They differ.' }
const EXCLUSIVE = { ...UNEQUAL, exclusiveAccess: 'SELECT on prices' }
const LOSES = { accounts: [minted('a1', EXCLUSIVE), unused('b')] }
const MIRROR = { secret: { labels: { 'generate.kyverno.io/clone-source': '' } } }
const due = (more = {}, spec = {}) => ({ spec: { rotation: { schedule: '* * * * *', ...more }, ...spec } })
const mirrored = (more = {}) => ({ ...due(more, MIRROR), hasRendered: true })
const claimedFor = (request: string) => {
  const answers = { revocations: [], request, previousRequest: '' }
  return withClaim(SECRET, { namespace: 'db', name: 'b', helper: 'me', answers })
}
const MINTED = { accounts: [minted('a1', EXCLUSIVE), minted('b1')], held: held('b1'), secret: claimedFor('') }
const RESTORED = { accounts: [minted('a1', { hasRetiredPassword: true }), unused('b')] }
const STARTS = 'record that me claims b'
const BLOCKED = 'RotationBlocked'

// biome-ignore format: one row on each line
test.for<[string, Given, string]>([
  ['the next user lacks a grant', { ...due(), ...LOSES }, BLOCKED],
  ['only the next user has a grant', { ...due(), accounts: [minted('a1', UNEQUAL), revoked('b', 'helper', EXCLUSIVE)] }, STARTS],
  ['the users differ in a setting', { ...due(), accounts: [minted('a1', UNEQUAL), unused('b')] }, STARTS],
  ['both accounts have the same user', { ...due(), accounts: [minted('a1', EXCLUSIVE), unused('b', { username: 'a' })] }, STARTS],
  ['the checks are skipped', { ...due({ skipChecks: true }), ...LOSES }, STARTS],
  ['a request arrives while the schedule is blocked', { ...due({ request: '1' }), ...LOSES }, STARTS],
  ['that request is reverted after its rotation has begun', { ...due(), ...MINTED, secret: claimedFor('1') }, 'deliver b1, rolling, retiring a1 (request)'],
  ['both passwords were revoked after a leak', { ...due({ request: '1' }), accounts: [revoked('a', 'jane', EXCLUSIVE), revoked('b', 'jane')] }, STARTS],
  ['the Secret has lost its password', { ...due(), ...LOSES, secret: { ...SECRET, data: {} }, hasRendered: true }, STARTS],
  ['somebody has minted the idle account', { ...due(), accounts: MINTED.accounts }, 'record a1, rolling, retiring b1'],
  ['the grant is found only with the new password', { ...due(), ...MINTED }, BLOCKED],
  ['the schedule is suspended after that', { ...due({ suspend: true }), ...MINTED }, BLOCKED],
  ['a request arrives after that', { ...due({ request: '1' }), ...MINTED }, 'deliver b1, rolling, retiring a1 (request)'],
  ['the Secret is mirrored', mirrored(), BLOCKED],
  ['a mirrored Secret gets a request', mirrored({ request: '1' }), STARTS],
  ['nothing reads the Secret', { ...due(), consumers: [] }, BLOCKED],
  ['nothing reads it, and the overlap is the default', { ...due({}, { restart: false }), consumers: [] }, BLOCKED],
  ['nothing reads it, and the overlap is set', { ...due({}, { restart: false, overlapSeconds: 60 }), consumers: [] }, STARTS],
  ['nothing reads it, and a request arrives', { ...due({ request: '1' }), consumers: [] }, STARTS],
  ['the controller may not list what reads it', { ...due({}, { restart: false }), consumers: [], isListDenied: true }, STARTS],
  ['the active password had been retired', RESTORED, STARTS],
  ['only the idle password had been retired', { accounts: [minted('a1'), minted('b0', { hasRetiredPassword: true })] }, 'record a1, rolling, retiring b0'],
  ['it had been retired, and the next user lacks a grant', { accounts: [minted('a1', { ...EXCLUSIVE, hasRetiredPassword: true }), unused('b')] }, BLOCKED],
  ['it had been retired, and rotations are suspended', { ...RESTORED, spec: { rotation: { suspend: true } } }, 'Delivered'],
  ['it had been retired, and that rotation was abandoned', { ...RESTORED, secret: secretOf('a1', { abandonedAt: toTimestamp(NOW) }) }, 'Delivered'],
])('%s', ([, given, expected]) => {
  expect(summarize(planFor(given))).toBe(expected)
})

describe('Rotatable', () => {
  const judge = (given: Given, consumers = [consumer('deployment', 'a1')]) =>
    judgeNextRotation(observedFor(given), readDelivery(SECRET) as Delivery, consumers)

  test.for<[string, Given, string, string]>([
    ['a missing grant', { ...due(), ...LOSES }, 'False', 'UnequalUsers'],
    ['a missing grant without a schedule', LOSES, 'Unknown', 'UnequalUsers'],
    ['a missing grant while suspended', { ...due({ suspend: true }), ...LOSES }, 'Unknown', 'UnequalUsers'],
    ['a mirror', mirrored(), 'False', 'MirroredSecret'],
    ['a mirror without a schedule', { spec: MIRROR }, 'Unknown', 'MirroredSecret'],
  ])('for %s', ([, given, status, reason]) => {
    expect(judge(given)).toMatchObject({ status, reason })
  })

  test('names the grant once, and both ways to rotate anyway', () => {
    expect(judge({ ...due(), ...LOSES })?.message).toMatch(
      /^only the current user "a" has SELECT on prices, .* db\/orders .* "mintonce rotate" or .*skipChecks: true$/,
    )
  })

  test('shows an obstacle that blocks requests too before a mirror', () => {
    const uses = { variables: [['password']], files: [], fixedFiles: [] }
    expect(judge(mirrored(), [consumer('deployment', 'a1', { uses })])?.reason).toBe('FixedUsername')
  })
})

test('without a report from the engine, the workloads reveal a restored password, which is replaced once', async () => {
  const world = new World()
  const controller = new SimulatedController(world)
  async function rotate(): Promise<void> {
    world.requestRotation()
    await controller.until('Delivered')
  }
  await controller.until('Delivered')
  controller.letWorldMove()
  await rotate()
  const { secret, pair: retired, login } = world
  await world.backUpAccounts()
  await rotate()
  expect(world.database.works(retired)).toBe(false)

  for (const restore of world.accountBackups) await restore()
  if (secret) world.putSecret(secret)
  world.login = { ...login, status: { observedGeneration: -1 } }
  world.runEngine()
  const mintsBefore = world.minted.length
  const restarted = new SimulatedController(world)
  for (const _ of ['rotates', 'rests']) await restarted.until('Delivered')

  expect([retired, world.pair].map(world.database.works)).toEqual([false, true])
  expect(world.pods.map(({ pair }) => pair)).toEqual([world.pair])
  expect(world.minted).toHaveLength(mintsBefore + 1)
  expect(world.published.join()).toContain('a restore had brought back a retired password')
})

test.each([
  [{ accountSet: 'orders' }, true],
  [{}, undefined],
])('whether a restore replaces the password of a lone account with %j: %s', (fields, wasRetired) => {
  const step = planFor({
    spec: { credentials: { namespace: 'db', names: ['a'] } },
    status: { observedGeneration: -1 },
    accounts: [minted('a1', fields)],
    consumers: [consumer('deployment', 'a2')],
  })
  const record = step.do === 'record' ? readDelivery(step.secret) : undefined
  expect([record?.isRolling, record?.wasRetired]).toEqual([true, wasRetired])
})
