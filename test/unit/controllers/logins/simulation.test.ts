/**
 * Two helpers run the real pass against the real function, while they crash, lose calls and overtake each other. Every
 * write is checked against `simulation/promises.ts`, and each test adds the promises for its situation.
 */
import { expect, test } from 'vitest'
import { LOGIN_LABEL } from '../../../../controllers/logins/secret/secret.ts'
import { readyCondition } from '../../../../src/k8s/crds/login.ts'
import { sized } from '../../../support/soak.ts'
import { foreignSecret } from './planner.ts'
import { isWrite, SimulatedController } from './simulation/controller.ts'
import { ACCOUNT_ACCIDENTS, ROUTINE, SECRET_ACCIDENTS } from './simulation/edits.ts'
import { promise } from './simulation/promises.ts'
import { forSeeds, Run } from './simulation/run.ts'

const MANY = sized({ usual: 4, soak: 1000 })
const FEW = sized({ usual: 1, soak: 100 })
const DAY_MS = 86_400_000
const EVERYTHING = { ...ROUTINE, ...SECRET_ACCIDENTS, ...ACCOUNT_ACCIDENTS }

test('routine changes never lock the application out', () =>
  forSeeds(MANY, async (run) => {
    await run.storm(30)
    run.world.requestRotation()
    await run.storm(80, ROUTINE)
    await run.becomeReady()
  }))

test('recovers from each fault without locking anyone out', () =>
  forSeeds(FEW, async (run) => {
    const forcedMint = { 'somebody forces a mint': ACCOUNT_ACCIDENTS['somebody forces a mint'] }
    await run.becomeReady()
    for (const [name, accident] of Object.entries({ ...SECRET_ACCIDENTS, ...forcedMint })) {
      await run.edit({ [name]: accident })
      await run.storm(20)
      await run.becomeReady()
    }
  }))

test('after any combination of faults, the application ends up with a working password', () =>
  forSeeds(MANY, async (run) => {
    const { world } = run
    await run.becomeReady()
    await run.storm(100, EVERYTHING)
    await run.calmDown()
    const { reason, message = '' } = readyCondition(world.login) ?? {}
    if (reason === 'Revoked') {
      promise("only an administrator's revoke stops a Login", message.startsWith('administrator revoked'))
      world.requestRotation()
    }
    await run.becomeReady()
  }))

test("an administrator's revocation lasts until the request changes", () =>
  forSeeds(FEW, async (run) => {
    const { world } = run
    world.edit({ rotation: { schedule: '@daily' } })
    await run.becomeReady()
    await world.database.asAdministrator.revoke({ namespace: 'db', name: world.pair?.username ?? '' })
    world.wait(2 * DAY_MS)
    await run.storm(20, SECRET_ACCIDENTS)
    await run.calmDown()
    promise('a revoked Login gets no new password', world.minted.length === 1)
    world.requestRotation()
    await run.becomeReady()
  }))

test('a Login that Helm creates again without its request does not rotate, until the request is back', () =>
  forSeeds(FEW, async (run) => {
    const { world } = run
    await run.becomeReady()
    for (const deliveries of [2, 3]) {
      world.edit({ rotation: { request: 1 } })
      await run.becomeReady()
      promise('a request rotates', world.delivered.length === deliveries)
      world.edit({ rotation: {} })
      world.login = { metadata: world.login.metadata, spec: world.login.spec }
      await run.storm(10)
      await run.becomeReady()
      promise('a request that disappears does not rotate', world.delivered.length === deliveries)
    }
  }))

test('a bare pod blocks the revocation and the next rotation, and the status names it', () =>
  forSeeds(
    FEW,
    async (run) => {
      const { world, controllers } = run
      await run.becomeReady()
      world.startPod({ name: 'debug' })
      for (const _rotation of [1, 2]) {
        world.requestRotation()
        await run.storm(15)
        await run.finishReconciliations()
        await controllers[0].until('WaitingForPods')
      }
      promise('no rotation starts while an old pod is left', world.delivered.length === 2)
      promise('the status names the pod', world.login.status?.waitingFor === 'pod/debug')
      await run.becomeReady()
    },
    {},
  ))

test('mints only once while the engine is stopped, however often the Login controllers restart', () =>
  forSeeds(
    FEW,
    async (run) => {
      const { world } = run
      await run.becomeReady()
      world.isEngineStopped = true
      world.requestRotation()
      await run.storm(20)
      for (const _restart of [1, 2]) {
        const restarted = new SimulatedController(world)
        await restarted.until('WaitingForEngine')
        world.wait(60_000)
        await restarted.reconcile()
      }
      promise('the helper does not mint in a loop', world.minted.length <= 2)
      await run.becomeReady()
    },
    {},
  ))

test('three missed runs of a schedule cause one rotation', () =>
  forSeeds(FEW, async (run) => {
    run.world.edit({ rotation: { schedule: '@daily' } })
    await run.becomeReady()
    run.world.wait(3 * DAY_MS)
    await run.storm(20)
    await run.becomeReady()
    promise('missed times cause exactly one rotation', run.world.delivered.length === 2)
  }))

test('an edit of the data causes no mint, and a restart causes no write', () =>
  forSeeds(FEW, async (run) => {
    const { world } = run
    await run.becomeReady()
    await run.edit({ 'the data is edited': ROUTINE['the data is edited'] })
    await run.storm(10)
    await run.becomeReady()
    promise('the data is rendered from the stored password', world.minted.length === 1)
    const restarted = new SimulatedController(world)
    await restarted.reconcile()
    promise(
      'a restart writes nothing',
      !restarted.calls.some((call) => isWrite(call) || call === 'setStatus'),
    )
  }))

test('nothing is minted until the Secret is handed over and can be written', () =>
  forSeeds(FEW, async (run) => {
    const { world } = run
    world.putSecret({ ...foreignSecret(), type: 'Opaque' })
    await run.storm(10)
    world.putSecret({ ...foreignSecret({ labels: { [LOGIN_LABEL]: 'orders' } }), type: 'Opaque' })
    world.isSecretRefused = true
    await run.storm(10)
    promise('the helper never mints what it cannot deliver', world.minted.length === 0)
    await run.becomeReady()
  }))

test('a seed always gives the same run', async () => {
  async function play() {
    const run = new Run(7)
    await run.storm(50, EVERYTHING)
    await run.finishReconciliations()
    return [run.world.history, run.world.secret]
  }
  expect(await play()).toEqual(await play())
})

test("the Login controller's own revocation of a forced password does not stall a Login whose Secret was deleted meanwhile", async () => {
  const run = new Run(1, {})
  const {
    world,
    controllers: [controller],
  } = run
  await run.becomeReady()
  world.pods = []
  world.isRolloutStuck = true
  await world.database.asAdministrator.mint({ namespace: 'db', name: 'a' }, { force: true })
  await controller.until('WaitingForEngine')
  world.runEngine()
  for (let steps = 0; steps < 100 && controller.calls.at(-1) !== 'revoke'; steps += 1) await controller.step()
  expect(controller.calls.at(-1)).toBe('revoke')
  expect(world.login.status?.active?.name).toBe('a')
  world.secret = undefined
  world.mayLockOut = true
  await run.becomeReady()
})
