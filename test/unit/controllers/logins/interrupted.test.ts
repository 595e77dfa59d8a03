/**
 * The helper stops at each of its calls in turn: for good, or while a second helper takes over.
 * `test/control-plane/logins-interrupted.test.ts` has the same scenarios on a real API server.
 */
import { expect, test } from 'vitest'
import { isWrite, SimulatedController } from './simulation/controller.ts'
import { checkReady, checkSecrecy } from './simulation/promises.ts'
import { World } from './simulation/world.ts'

interface Scenario {
  readonly accounts?: readonly string[]
  /** Makes work for the helper of a running application. Without it, this is the first delivery. */
  readonly trigger?: (world: World) => void
  /** The calls after which to stop. The default is all. */
  readonly counts?: (call: string, hasDelivered: boolean) => boolean
  /** What the second helper does before the first one goes on. Without it, the first is dead. */
  readonly takeover?: (second: SimulatedController, world: World) => Promise<unknown>
  readonly rotations?: number
}

/** Stops when the last of these calls has had its effect, before its response. False if the helper finishes earlier. */
async function stopAfter(
  controller: SimulatedController,
  calls: number,
  { counts = () => true }: Scenario,
): Promise<boolean> {
  let [count, hasDelivered] = [0, false]
  while (controller.calls.length < 500) {
    await controller.step('late')
    const call = controller.calls.at(-1) ?? ''
    if (counts(call, hasDelivered) && ++count === calls) return true
    hasDelivered ||= call === 'deliver'
    await controller.step()
    if (controller.isReconciling) continue
    if (controller.state?.reason === 'Delivered') return false
    controller.letWorldMove()
  }
  throw new Error('the helper never finishes')
}

async function finishTogether(first: SimulatedController, second: SimulatedController): Promise<void> {
  for (let passes = 0; passes < 30; passes += 1) {
    const states = [await first.reconcile(), await second.reconcile()]
    if (states.every((state) => state?.reason === 'Delivered')) return
    second.letWorldMove()
  }
  throw new Error('the helpers never finish')
}

/** Returns false if the helper finished with fewer calls. */
async function interrupt(world: World, scenario: Scenario, calls: number): Promise<boolean> {
  const { trigger, takeover, rotations = 1 } = scenario
  const [old, mintsBefore] = [world.pair, world.minted.length]
  trigger?.(world)

  const [first, second] = [new SimulatedController(world), new SimulatedController(world)]
  const wasStopped = await stopAfter(first, calls, scenario)
  if (wasStopped && takeover) {
    await takeover(second, world)
    await finishTogether(first, second)
  } else first.kill()
  await second.until('Delivered')
  second.letWorldMove()

  checkReady(world)
  // A chart with a fixed user name relies on this.
  if (!trigger) expect(world.pair?.username).toBe('a')
  expect(world.database.works(old)).toBe(false)
  // An interruption loses one password, at most.
  expect(wasStopped ? [rotations, rotations + 1] : [1]).toContain(world.minted.length - mintsBefore)
  return wasStopped
}

/** Returns the number of interruptions. */
async function afterEachCall(scenario: Scenario): Promise<number> {
  let world = new World(scenario)
  if (scenario.trigger) await interrupt(world, {}, Number.POSITIVE_INFINITY)
  for (let calls = 1; ; calls += 1) {
    if (!scenario.trigger) world = new World(scenario)
    world.history.length = 0
    const wasStopped = await interrupt(world, scenario, calls).catch((cause) => {
      throw new Error([`stopped after call ${calls}: ${cause}`, ...world.history].join('\n'), { cause })
    })
    checkSecrecy(world)
    world.published.length = 0
    if (!wasStopped) return calls - 1
  }
}

const rotate = (world: World) => world.requestRotation()
const deleteSecret = (world: World) => {
  world.secret = undefined
}
const beforeDelivery = (_call: string, hasDelivered: boolean) => !hasDelivered

test.each<[string, number, Scenario]>([
  ['killed after each call of a first delivery', 15, {}],
  [
    'frozen after each call of a first delivery, while a second Login controller delivers',
    15,
    { takeover: (second) => second.until('Delivered') },
  ],
  ['killed after each call of a rotation', 45, { trigger: rotate }],
  // Being killed after a read is the same as after the write before it.
  ['killed after each write for one account', 5, { accounts: ['a'], trigger: rotate, counts: isWrite }],
  ['killed after each write for a deleted Secret', 5, { trigger: deleteSecret, counts: isWrite }],
  [
    'frozen after each call up to the delivery, while a second Login controller mints',
    20,
    {
      trigger: rotate,
      counts: beforeDelivery,
      takeover: (second) => second.until('WaitingForEngine', 'WaitingForPods'),
    },
  ],
  [
    'frozen after each call up to the delivery, while a second Login controller delivers',
    20,
    { trigger: rotate, counts: beforeDelivery, takeover: (second) => second.until('WaitingForPods') },
  ],
  [
    'frozen with an old Secret or an old plan, while a second Login controller finishes and delivers the next rotation',
    10,
    {
      trigger: rotate,
      // The first and the last read of each step.
      counts: (call, hasDelivered) => hasDelivered && (call === 'getSecret' || call === 'findConsumers'),
      rotations: 2,
      async takeover(second, world) {
        await second.until('Delivered')
        rotate(world)
        await second.until('WaitingForPods')
      },
    },
  ],
])('%s', async (_name, atLeast, scenario) => {
  expect(await afterEachCall(scenario)).toBeGreaterThanOrEqual(atLeast)
})
