/** The conditions Rotatable and Degraded, through the real pass. */
import { expect, test } from 'vitest'
import { CallError } from '../../../../controllers/k8s/call-error.ts'
import type { Consumer } from '../../../../controllers/logins/consumers/consumers.ts'
import { findCondition, readyCondition } from '../../../../src/k8s/crds/login.ts'
import { SimulatedController } from './simulation/controller.ts'
import { World } from './simulation/world.ts'

const MINUTE_MS = 60_000

async function afterRotations(count: number) {
  const world = new World()
  const controller = new SimulatedController(world)
  for (let round = 0; round <= count; round += 1) {
    if (round > 0) world.requestRotation()
    await controller.until('Delivered')
    controller.letWorldMove()
  }
  return { world, controller }
}

const changePods = (world: World, change: Partial<Consumer>) => {
  world.pods = world.pods.map((pod) => ({ ...pod, ...change }))
}

test.for([
  [1, 'WorkloadDown'],
  [6, 'UnreadyAfterRotation'],
] as const)(
  'a workload that stops being ready %i min after a rotation is %s until it recovers',
  async ([minutes, reason]) => {
    const { world, controller } = await afterRotations(1)
    world.wait(minutes * MINUTE_MS)
    await controller.reconcile()
    expect(world.login.status?.restarts).toBeUndefined()
    changePods(world, { unreadySince: world.now, hasLostReadiness: true })
    await controller.reconcile()
    expect(findCondition(world.login, 'Degraded'), 'it may recover').toBeUndefined()

    world.wait(MINUTE_MS)
    for (const _ of [1, 2]) await controller.reconcile()
    expect(findCondition(world.login, 'Degraded')?.message).toContain('deployment/orders has no ready pod')
    expect(readyCondition(world.login)?.status).toBe('True')
    expect(
      world.published.filter((text) => text.includes('"Warning"') && text.includes(reason)),
    ).toHaveLength(1)

    changePods(world, { unreadySince: undefined, hasLostReadiness: undefined })
    await controller.reconcile()
    expect(findCondition(world.login, 'Degraded')).toBeUndefined()
  },
)

test('without restarts, a delivery lists the workload, which is down once it loses its pods', async () => {
  const world = new World({ spec: { restart: false } })
  const controller = new SimulatedController(world)
  await controller.until('Delivered')
  controller.letWorldMove()
  world.requestRotation()
  await controller.until('Overlapping')
  expect(world.login.status?.restarts).toMatchObject([{ workload: 'deployment/orders', hasReadyPod: true }])

  world.pods = []
  await controller.reconcile()
  world.wait(30_000)
  await controller.reconcile()
  expect(findCondition(world.login, 'Degraded')?.reason).toBe('WorkloadDown')
})

test.for<[string, number, (world: World) => void]>([
  ['there was no rotation', 0, (world) => changePods(world, { unreadySince: world.now })],
  ['it was unready before', 1, (world) => changePods(world, { unreadySince: world.now - 10 * MINUTE_MS })],
  ['it fails hours later', 1, (world) => changePods(world, { unreadySince: world.now + 120 * MINUTE_MS })],
  ['it is a Job', 1, (world) => changePods(world, { unreadySince: world.now, controller: 'job/migrate' })],
  ['it has not started', 1, (world) => changePods(world, { unreadySince: world.now, hasStarted: false })],
  [
    'another of its pods is ready',
    1,
    (world) => world.startPod({ controller: 'deployment/orders', unreadySince: world.now }),
  ],
])('an unready pod is not reported if %s', async ([, rotations, spoil]) => {
  const { world, controller } = await afterRotations(rotations)
  world.wait(MINUTE_MS)
  await controller.reconcile()
  spoil(world)
  world.wait(180 * MINUTE_MS)
  await controller.reconcile()
  expect(findCondition(world.login, 'Degraded')).toBeUndefined()
})

test('pods that a rotation has locked out are reported after a grace period, until they are replaced', async () => {
  const world = new World({ accounts: ['a'] })
  const controller = new SimulatedController(world)
  await controller.until('Delivered')
  controller.letWorldMove()
  world.pods = world.pods.map((pod) => ({
    ...pod,
    reads: [{ keys: ['password'], startedAt: pod.createdAt }],
  }))
  world.wait(MINUTE_MS)
  world.isRolloutStuck = true
  world.requestRotation()
  await controller.until('WaitingForPods')
  expect(findCondition(world.login, 'Degraded')).toBeUndefined()
  expect(readyCondition(world.login)?.message).not.toMatch(/wait/i)
  expect(world.login.status?.hasLockedOutPods).toBe(true)

  const startedAt = world.now
  while (!findCondition(world.login, 'Degraded') && world.now - startedAt < MINUTE_MS) {
    world.wait((controller.state?.recheckAt ?? Number.POSITIVE_INFINITY) - world.now)
    await controller.reconcile({ isOnlyTimer: true })
  }
  expect(world.now - startedAt).toBe(30_000)
  const degraded = findCondition(world.login, 'Degraded')
  expect(degraded).toMatchObject({ reason: 'PodsLockedOut', message: readyCondition(world.login)?.message })

  controller.kill()
  const successor = new SimulatedController(world)
  await successor.reconcile()
  expect(findCondition(world.login, 'Degraded'), 'after a restart of the controller').toEqual(degraded)
  expect(world.published.filter((text) => /"Warning".*PodsLockedOut/.test(text))).toHaveLength(1)

  world.isRolloutStuck = false
  await successor.until('Delivered')
  expect(findCondition(world.login, 'Degraded')).toBeUndefined()
  expect(world.login.status?.hasLockedOutPods).toBeUndefined()
})

test('rechecks after a rotation at increasing intervals, without calling the mint service', async () => {
  const { world, controller } = await afterRotations(1)
  controller.calls.length = 0
  const pauses: number[] = []
  while (pauses.length < 15) {
    pauses.push((controller.state?.until ?? 0) - world.now)
    world.wait(pauses.at(-1) ?? 0)
    await controller.reconcile({ isOnlyTimer: true })
  }
  expect(pauses[0]).toBeLessThanOrEqual(5000)
  expect(pauses.slice(4, 10), 'the first minutes').toEqual(Array(6).fill(30_000))
  expect(pauses.at(-1)).toBeGreaterThan(5 * MINUTE_MS)
  expect(new Set(controller.calls)).toEqual(
    new Set(['getSecret', 'getLogin', 'findWatchedConsumers', 'findConsumers', 'setStatus']),
  )
})

test('a timer that finds a rotation due reads the accounts again', async () => {
  const { world, controller } = await afterRotations(0)
  await world.database.asAdministrator.revoke({ namespace: 'db', name: 'a' })
  world.edit({ rotation: { schedule: '@daily' } })
  world.wait(24 * 60 * MINUTE_MS)
  expect(await controller.reconcile({ isOnlyTimer: true })).toMatchObject({ reason: 'Revoked' })
})

test('a Login stays ready if its consumers cannot be listed', async () => {
  const { world } = await afterRotations(0)
  world.cluster.findConsumers = () => Promise.reject(new CallError('could not list pods (403)', 403))
  await new SimulatedController(world).reconcile()
  expect(world.login.status?.conditions).toMatchObject([
    { type: 'Ready', status: 'True' },
    { type: 'Rotatable', status: 'Unknown', reason: 'NotChecked', message: 'could not list pods (403)' },
  ])
})

test('each rotation tries the restart again, and an idle Login does not', async () => {
  const { world, controller } = await afterRotations(0)
  world.edit({ credentials: { namespace: 'db', names: ['a'] } })
  world.isRestartRefused = true
  await controller.reconcile()
  expect(findCondition(world.login, 'Rotatable')?.status).toBe('True')
  world.requestRotation()
  expect(await controller.reconcile()).toMatchObject({ reason: 'RotationBlocked' })
  world.isRestartRefused = false
  await controller.until('Delivered')
  expect([world.minted.length, findCondition(world.login, 'Rotatable')?.status]).toEqual([2, 'True'])
})

test('a password is revoked even if its only record was lost, and its account was removed from the spec', async () => {
  const { world, controller } = await afterRotations(0)
  world.requestRotation()
  await controller.until('WaitingForEngine')
  world.runEngine()
  while (controller.calls.at(-1) !== 'deliver' || world.delivered.length < 2) await controller.step()
  controller.kill()
  const orphan = world.pair
  world.secret = undefined
  world.edit({ credentials: { namespace: 'db', names: ['a', 'c'] } })
  await new SimulatedController(world).until('Delivered')
  expect([orphan?.username, world.database.isStored(orphan)]).toEqual(['b', false])
  expect(world.login.status?.delivering).toBeUndefined()
})

test('a mirrored Secret does not turn a warning that it hides into a block during a rotation', async () => {
  const { world, controller } = await afterRotations(1)
  const { findConsumers } = world.cluster
  const uses = { variables: [['password']], files: [], fixedFiles: [] }
  world.cluster.findConsumers = async (...args) =>
    (await findConsumers(...args)).map((each) => ({ ...each, uses }))
  world.edit({ secret: { annotations: { 'kubed.appscode.com/sync': '' } } })
  controller.kill()
  const upgraded = new SimulatedController(world)
  await upgraded.reconcile()
  expect(findCondition(world.login, 'Rotatable')?.reason).toBe('MirroredSecret')
  world.wait(MINUTE_MS)
  world.requestRotation()
  await upgraded.until('WaitingForPods')
  expect(findCondition(world.login, 'Rotatable')?.status).toBe('Unknown')
})

test('an application that has rotated without a username keeps rotating, with one warning', async () => {
  const { world, controller } = await afterRotations(1)
  const { findConsumers } = world.cluster
  const uses = { variables: [['password']], files: [], fixedFiles: [] }
  world.cluster.findConsumers = async (...args) =>
    (await findConsumers(...args)).map((each) => ({ ...each, uses }))
  const upgraded = new SimulatedController(world)
  controller.kill()
  await upgraded.reconcile()
  for (const _ of [1, 2]) {
    world.wait(MINUTE_MS)
    world.requestRotation()
    await upgraded.until('Delivered')
  }
  expect(world.delivered.map(({ username }) => username)).toEqual(['a', 'b', 'a', 'b'])
  expect(findCondition(world.login, 'Rotatable')).toMatchObject({
    status: 'Unknown',
    reason: 'FixedUsername',
  })
  expect(world.published.filter((text) => /"Warning".*FixedUsername/.test(text))).toHaveLength(1)
})
