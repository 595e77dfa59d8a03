/** A rotation in a namespace that the helper watches. The real pass runs on the simulation's world. */
import { expect, test, vi } from 'vitest'
import { hasReached } from '../../../src/logins/consumers/watches.ts'
import { findRolloutReaders } from '../../../src/logins/reconcile/rollout-watch.ts'
import type { Anything } from '../../support/kube.ts'
import { Run } from './simulation/run.ts'

async function startRotation() {
  const run = new Run(1, { isWatched: true })
  await run.becomeReady()
  run.world.wait(5000)
  const [helper] = run.helpers
  helper.calls.length = 0
  run.world.requestRotation()
  return { world: run.world, helper }
}

test('a rotation needs no list', async () => {
  const { helper } = await startRotation()
  await helper.until('WaitingForPods')
  await helper.until('Delivered')
  expect(helper.calls).toContain('revoke')
  expect(helper.calls).not.toContain('findReaders')
})

test('a watch that has missed the only old pod does not lead to a revoke', async () => {
  const { world, helper } = await startRotation()
  world.pods = []
  world.catchUpWatch()
  vi.spyOn(world, 'catchUpWatch').mockReturnValue()
  world.startPod({ name: 'missed' })
  await helper.until('WaitingForPods', 'Delivered')
  expect(helper.state?.message).toContain('these pods may hold the old password: missed')
  expect(helper.calls).not.toContain('revoke')
})

test('a watch that still shows a pod as starting does not lead to a revoke', async () => {
  const { world, helper } = await startRotation()
  world.startPod({ name: 'slow', isScheduled: true, hasStarted: false })
  await helper.until('WaitingForPods')
  for (let steps = 0; steps < 3; steps += 1) helper.letWorldMove()
  // The pod has started before the delivery, and its status arrives after the watch has gone silent.
  world.pods = world.pods.map((pod) => ({ ...pod, hasStarted: true }))
  world.wait(20_000)
  expect((await helper.pass())?.message).toContain('these pods may hold the old password: slow')
  expect(helper.calls).not.toContain('revoke')
})

test.each([
  ['waits for a watch that shows its restart late', 3, true],
  ['gives up on a watch that never shows its restart', 1000, false],
])('the helper %s', async (_, lateCalls, isUsed) => {
  const { world, helper } = await startRotation()
  await helper.until('WaitingForPods')
  const current = await world.cluster.findWatchedReaders({ namespace: 'shop', name: 'orders' })
  const deployment = current?.readers.find(({ kind }) => kind === 'deployment')
  const behind: Anything = { ...current, readers: [{ ...deployment, annotations: {} }] }
  let calls = 0
  const cluster = {
    ...world.cluster,
    findWatchedReaders: async () => (calls++ < lateCalls ? behind : current),
  }
  const [id] = Object.values(deployment?.annotations ?? {})
  const memory: Anything = { restarted: { id, names: new Set(['deployment/orders']) } }
  const seen: Anything = { login: world.login, secret: world.secret, now: world.now }
  expect(await findRolloutReaders(cluster, seen, memory)).toEqual(isUsed ? current?.readers : undefined)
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
