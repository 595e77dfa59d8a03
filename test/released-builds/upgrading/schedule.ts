/** A scheduled Login whose Secret no workload reads, as with a PushSecret. */
import { expect } from 'vitest'
import { type Application, admits, delivered, loginPathOf } from './site.ts'
import { reconcile, untilReason } from './states.ts'

export async function addSchedule(application: Application): Promise<void> {
  await application.cluster.admin.change(loginPathOf(application), ({ spec }) => {
    spec.rotation = { schedule: '@yearly' }
  })
  await untilReason(application, 'Rotatable', 'NoReaders')
}

/** Follows the upgrade step for such a Login. */
export async function expectOverlapUnblocksSchedule(application: Application): Promise<void> {
  await reconcile(application)
  await untilReason(application, 'Rotatable', 'NoReaders')
  await application.cluster.admin.change(loginPathOf(application), ({ spec }) => {
    const rotation = { schedule: spec.rotation.schedule }
    Object.assign(spec, { restart: false, readyDuringOverlap: true, overlapSeconds: 3600, rotation })
  })
  await untilReason(application, 'Rotatable', 'NoObstacle')
  await expectStillDelivered(application)
}

export async function expectStillDelivered(application: Application): Promise<void> {
  await reconcile(application)
  expect(await admits(application, await delivered(application))).toBe(true)
}
