/** Whatever happens to a run, the operator can log in and revoke, and the next run finishes the rotation. */
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import type { Kit } from '../account-sets/kit.ts'
import { createPlace } from './place.ts'

/** Every call to Kubernetes, and every call to the database that connects, locks or writes. */
const CALLS = [
  'listAccountSets',
  'getSecret',
  'getSecret',
  'openSession',
  'tryLock',
  'getSecret',
  'updateSecret',
  'setVerifier',
  'openSession',
  'updateSecret',
]
const STEPS = CALLS.flatMap((call) => [`before ${call}`, `after ${call}`])
const LOCKED_AT = STEPS.indexOf('after tryLock')
/** Up to the first login, a run has done nothing that another could notice. */
const NUMBERED_STEPS = [...STEPS.entries()].slice(STEPS.indexOf('before openSession'))

export function testInterruptions(kit: Kit): void {
  test('the operator applies a revocation at every step of a rotation, on the database that it first opened', async () => {
    const place = await createPlace(kit)
    await place.settle()
    const steps: string[] = []
    const { code } = await place.rotate({
      async onStep(step) {
        steps.push(step)
        await place.expectRevokeWorks()
      },
    })
    expect([code, steps]).toEqual([0, STEPS])
    await place.expectFinished()
    expect(place.opened()).toBe(1)
  })

  test('an operator that has missed two whole rotations applies a revocation at once', async () => {
    const place = await createPlace(kit)
    await place.settle()
    for (const _ of [1, 2]) expect((await place.rotate()).code).toBe(0)
    await place.expectRevokeWorks()
  })

  test.each(NUMBERED_STEPS)('is killed at step %i, %s', async (stepNumber) => {
    const place = await createPlace(kit)
    await place.settle()
    const killed = await place.stallAt(stepNumber)
    killed.disconnect()
    await place.expectRevokeWorks()
    await place.expectRevokeWorks(place.world.startProcess())

    const { next } = place.secret()
    expect((await place.rotate()).code).toBe(0)
    if (next !== undefined) expect(place.secret().password).toBe(next)
    await place.expectFinished()
  })

  test.each(NUMBERED_STEPS)('stalls at step %i, %s, while a second run starts', async (stepNumber) => {
    const place = await createPlace(kit)
    const first = await place.stallAt(stepNumber)
    const second = place.start()
    if (stepNumber < LOCKED_AT) await second.finished
    else
      await eventually('the second run waits', async () =>
        second.output().includes('Waiting for the rotation lock'),
      )
    first.resume()
    expect([(await first.finished).code, (await second.finished).code]).toEqual([0, 0])
    expect(place.secret()['previous-2']).toBe(place.firstPassword)
    await place.expectFinished()
  })

  test.each(NUMBERED_STEPS)(
    'loses its connection at step %i, %s, and resumes after two other runs',
    async (stepNumber) => {
      const place = await createPlace(kit)
      await place.settle()
      const stalled = await place.stallAt(stepNumber)
      stalled.disconnect()
      for (const _ of [1, 2]) expect((await place.rotate()).code).toBe(0)
      stalled.resume()
      await stalled.finished
      await place.expectRevokeWorks()
      expect(await place.works(place.secret().password)).toBe(true)
      expect((await place.rotate()).code).toBe(0)
      await place.expectFinished()
    },
  )

  test('three runs that start together all succeed', async () => {
    const place = await createPlace(kit)
    const results = await Promise.all([place.rotate(), place.rotate(), place.rotate()])
    expect(results).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }])
    expect(place.secret()['previous-3']).toBe(place.firstPassword)
    await place.expectFinished()
  })

  test('gives up on a lock that stays held, and names its holder', async () => {
    const place = await createPlace(kit)
    await place.stallAt(LOCKED_AT)
    // On PostgreSQL, each database has its own advisory locks.
    const { server } = place.world.set().spec
    if (kit.isPostgresql) place.world.edit({ server: { ...server, adminDatabase: 'my_app' } })
    expect(await place.rotate({ pauseMs: 60_000 })).toEqual({
      code: 1,
      output: expect.stringMatching(/still held by connection \d+ of the user "mintonce"/),
    })
    expect(place.secret().next).toBeUndefined()
  })
}
