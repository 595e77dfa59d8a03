/** A rotation in a namespace that the helper watches. The real pass runs on the simulation's world. */
import { expect, test, vi } from 'vitest'
import { hasReached } from '../../../../controllers/logins/consumers/watches.ts'
import { findRolloutConsumers } from '../../../../controllers/logins/reconcile/rollout-watch.ts'
import type { Anything } from '../../../support/kube.ts'
import { Run } from './simulation/run.ts'

async function startRotation() {
  const run = new Run(1, { isWatched: true })
  await run.becomeReady()
  run.world.wait(5000)
  const [controller] = run.controllers
  controller.calls.length = 0
  run.world.requestRotation()
  return { world: run.world, controller }
}

test('follows a rollout without listing the pods', async () => {
  const { controller } = await startRotation()
  await controller.until('WaitingForPods')
  await controller.until('Delivered')
  expect(controller.calls).toContain('revoke')
  expect(controller.calls).not.toContain('findConsumers')
})

test('a watch that has missed the only old pod does not cause a revocation', async () => {
  const { world, controller } = await startRotation()
  world.pods = []
  world.catchUpWatch()
  vi.spyOn(world, 'catchUpWatch').mockReturnValue()
  world.startPod({ name: 'missed' })
  await controller.until('WaitingForPods', 'Delivered')
  expect(controller.state?.message).toContain('these pods may hold the old password: missed')
  expect(controller.calls).not.toContain('revoke')
})

test('a watch that still shows a pod as starting does not cause a revocation', async () => {
  const { world, controller } = await startRotation()
  world.startPod({ name: 'slow', isScheduled: true, hasStarted: false })
  await controller.until('WaitingForPods')
  for (let steps = 0; steps < 3; steps += 1) controller.letWorldMove()
  // The pod has started before the delivery, and its status arrives after the watch has gone silent.
  world.pods = world.pods.map((pod) => ({ ...pod, hasStarted: true }))
  world.wait(20_000)
  expect((await controller.reconcile())?.message).toContain('these pods may hold the old password: slow')
  expect(controller.calls).not.toContain('revoke')
})

test.each([
  ['waits for a watch that shows its restart late', 3, true],
  ['gives up on a watch that never shows its restart', 1000, false],
])('the Login controller %s', async (_, lateCalls, isUsed) => {
  const { world, controller } = await startRotation()
  await controller.until('WaitingForPods')
  const current = await world.cluster.findWatchedConsumers({ namespace: 'shop', name: 'orders' })
  const deployment = current?.consumers.find(({ kind }) => kind === 'deployment')
  const behind: Anything = { ...current, consumers: [{ ...deployment, annotations: {} }] }
  let calls = 0
  const cluster = {
    ...world.cluster,
    findWatchedConsumers: async () => (calls++ < lateCalls ? behind : current),
  }
  const [id] = Object.values(deployment?.annotations ?? {})
  const memory: Anything = { restarted: { id, names: new Set(['deployment/orders']) } }
  const observed: Anything = { login: world.login, secret: world.secret, now: world.now }
  expect(await findRolloutConsumers(cluster, observed, memory)).toEqual(
    isUsed ? current?.consumers : undefined,
  )
})

test.each([
  ['10', '9', true],
  ['10', '10', true],
  ['9', '10', false],
  ['9007199254740992', '9007199254740993', false],
  ['10', '', false],
  ['b', 'a', false],
])('the version %j has reached %j: %s', (version, wanted, expected) => {
  expect(hasReached(version, wanted)).toBe(expected)
})
