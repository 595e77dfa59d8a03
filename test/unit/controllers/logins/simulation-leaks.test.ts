/**
 * The simulation of `simulation.test.ts` after a leak: account Secrets are restored, a GitOps tool reverts the request,
 * and an administrator locks the application out.
 */
import { test } from 'vitest'
import { readClaim, readDelivery } from '../../../../controllers/logins/secret/secret.ts'
import { readyCondition, rotationRequest } from '../../../../src/k8s/crds/login.ts'
import { sized } from '../../../support/soak.ts'
import {
  ACCOUNT_ACCIDENTS,
  oneOf,
  RESTORES_AND_LEAKS,
  ROUTINE,
  SECRET_ACCIDENTS,
} from './simulation/edits.ts'
import { promise } from './simulation/promises.ts'
import { forSeeds, type Run } from './simulation/run.ts'
import type { World } from './simulation/world.ts'

const MANY = sized({ usual: 4, soak: 1000 })
/** The spec keeps its accounts, because nothing revokes a restored password of an account that has left it. */
const { 'an account in the spec is replaced': _replaced, ...MINTS_AND_REVOCATIONS } = ACCOUNT_ACCIDENTS
const EVERYTHING = { ...ROUTINE, ...SECRET_ACCIDENTS, ...MINTS_AND_REVOCATIONS, ...RESTORES_AND_LEAKS }

/** Returns the function that reverts the request. The delivery is at a random point after its claim. */
async function leakUntilClaimed(run: Run): Promise<() => void> {
  const { world, random } = run
  if (random() < 0.5) world.edit({ rotation: { request: 'from Git' } })
  await run.becomeReady()
  await world.revokeAccounts()
  await run.storm(oneOf(random, [0, 3]))
  const revert = world.requestOutsideGit()
  await run.stormUntil('a request starts a delivery', () => readClaim(world.secret) !== undefined)
  await run.storm(oneOf(random, [0, 1, 3]))
  return revert
}

async function stormWithRestart(run: Run, edits?: Parameters<Run['storm']>[1]): Promise<void> {
  await run.storm(oneOf(run.random, [0, 2, 6]), edits)
  if (run.random() < 0.5) run.restartControllers()
  await run.storm(oneOf(run.random, [0, 2, 6]), edits)
}

async function checkLockout(run: Run): Promise<void> {
  const { world } = run
  await run.calmDown()
  promise('a lockout holds', !world.delivered.some(world.database.isStored))
  promise('a lockout is reported', readyCondition(world.login)?.reason === 'Revoked')
}

async function endLockout(run: Run): Promise<void> {
  run.world.requestRotation()
  await run.becomeReady()
}

/** Once a delivery has recorded a request, its revert is a change like any other, and asks for a rotation. */
const wasServed = ({ backups }: World, request: string): boolean =>
  backups.some((secret) => readDelivery(secret)?.request === request)

test.for([
  ['any engine', undefined],
  ['an engine that records revocations', { recordsRevocations: true }],
] as const)('recovers if the account Secrets are restored from before a leak, on %s', ([, setup]) =>
  forSeeds(
    MANY,
    async (run) => {
      const { world, random } = run
      await run.becomeReady()
      world.requestRotation()
      await run.becomeReady()
      await world.backUpAccounts()
      await world.revokeAccounts()
      world.requestRotation()
      await run.becomeReady()
      for (const restore of random() < 0.5 ? world.accountBackups : world.accountBackups.toReversed()) {
        await restore()
        await stormWithRestart(run)
      }
      await run.becomeReady()
    },
    setup,
  ),
)

test('finishes the delivery after a leak if its request is reverted', () =>
  forSeeds(MANY, async (run) => {
    const { world } = run
    const revert = await leakUntilClaimed(run)
    const request = rotationRequest(world.login)
    revert()
    await stormWithRestart(run)
    await run.becomeReady()
    promise(
      'a revert before the delivery causes no second one',
      wasServed(world, request) || world.delivered.length === 2,
    )
  }))

test('a second revocation stops that delivery, whether or not its request is reverted', () =>
  forSeeds(MANY, async (run) => {
    const { world, random } = run
    const revert = await leakUntilClaimed(run)
    const request = rotationRequest(world.login)
    const revertAt = oneOf(random, ['before', 'after', 'never'])
    if (revertAt === 'before') revert()
    await world.revokeAccounts()
    await stormWithRestart(run)
    await run.finishReconciliations()
    if (revertAt === 'before' && wasServed(world, request)) return
    await checkLockout(run)

    if (revertAt === 'after' && !wasServed(world, request)) {
      revert()
      await checkLockout(run)
    }
    await run.edit(SECRET_ACCIDENTS)
    await stormWithRestart(run, SECRET_ACCIDENTS)
    await checkLockout(run)
    await endLockout(run)
  }))

test('a lockout holds if the Login is recreated with an older Secret, which may have a claim', () =>
  forSeeds(MANY, async (run) => {
    const { world, random } = run
    await leakUntilClaimed(run)
    await run.becomeReady()
    world.requestRotation()
    await run.becomeReady()
    await world.database.asAdministrator.revoke({ namespace: 'db', name: world.pair?.username ?? '' })
    world.edit({ rotation: {} })
    world.login = { metadata: world.login.metadata, spec: world.login.spec }
    world.putSecret(oneOf(random, world.backups))
    await stormWithRestart(run)
    await checkLockout(run)
    await endLockout(run)
  }))

test("after any combination of restores, leaks and reverts, only an administrator's revocation stops a Login", () =>
  forSeeds(MANY, async (run) => {
    const { world } = run
    await run.becomeReady()
    await world.backUpAccounts()
    for (let round = 0; round < 5; round += 1) {
      await run.edit(RESTORES_AND_LEAKS)
      await run.storm(15, EVERYTHING)
    }
    await run.calmDown()
    const { reason, message = '' } = readyCondition(world.login) ?? {}
    if (reason === 'Revoked') {
      promise("only an administrator's revoke stops a Login", message.startsWith('administrator revoked'))
      world.requestRotation()
    }
    await run.becomeReady()
  }))
