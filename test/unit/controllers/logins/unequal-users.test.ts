/** The operator's report of unequal users reaches the condition Rotatable, and by itself blocks no rotation. */
import { expect, test } from 'vitest'
import { findCondition } from '../../../../src/k8s/crds/login.ts'
import { SimulatedController } from './simulation/controller.ts'
import { type Setup, World } from './simulation/world.ts'

const REPORT = 'Only "a" has SELECT on prices.'

async function startUnequal(setup?: Setup) {
  const world = new World(setup)
  const controller = new SimulatedController(world)
  await controller.until('Delivered')
  controller.letWorldMove()
  world.database.reported.unequalUsers = REPORT
  await controller.reconcile()
  return { world, controller, rotatable: () => findCondition(world.login, 'Rotatable') }
}

test('warns once, lets the rotation finish, and clears with the report', async () => {
  const { world, controller, rotatable } = await startUnequal()
  const warning = { status: 'Unknown', reason: 'UnequalUsers', message: expect.stringContaining(REPORT) }
  expect(rotatable()).toMatchObject(warning)

  world.requestRotation()
  await controller.until('Delivered')
  expect([world.login.status?.active?.revision, rotatable()]).toMatchObject([2, warning])
  expect(world.published.filter((text) => /"Warning".*UnequalUsers/.test(text))).toHaveLength(1)

  delete world.database.reported.unequalUsers
  await controller.reconcile()
  expect(rotatable()?.status).toBe('True')
})

test('precedes another warning', async () => {
  const { world, rotatable } = await startUnequal()
  world.cluster.findConsumers = async () => []
  await new SimulatedController(world).reconcile()
  expect(rotatable()).toMatchObject({
    reason: 'UnequalUsers',
    message: expect.stringContaining('lists 1 more'),
  })
})

test('does not concern a Login that uses only one of the two users', async () => {
  const { rotatable } = await startUnequal({ spec: { credentials: { namespace: 'db', names: ['a'] } } })
  expect(rotatable()?.status).toBe('True')
})
