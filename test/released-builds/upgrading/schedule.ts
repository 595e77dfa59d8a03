/** A scheduled Login whose Secret no workload reads, as with a PushSecret. */
import { expect } from 'vitest'
import { SOON } from '../stored-server.ts'
import { type Application, admits, delivered, loginPathOf } from './site.ts'
import { reconcile } from './states.ts'

const changeSpec = (application: Application, fields: object) =>
  application.cluster.admin.change(loginPathOf(application), ({ spec }) => Object.assign(spec, fields))

/** `False` blocks the schedule, and `Unknown` is a warning. */
async function expectRotatable(application: Application, status: 'False' | 'Unknown'): Promise<void> {
  const read = async () => (await application.cluster.admin.get(loginPathOf(application))).status.conditions
  await expect
    .poll(read, SOON)
    .toContainEqual(expect.objectContaining({ type: 'Rotatable', status, reason: 'NoReaders' }))
}

export async function addSchedule(application: Application): Promise<void> {
  await changeSpec(application, { rotation: { schedule: '@yearly' } })
  await expectRotatable(application, 'Unknown')
}

/** Follows the upgrade step for such a Login. */
export async function expectOverlapUnblocksSchedule(application: Application): Promise<void> {
  await expectRotatable(application, 'False')
  await expectStillDelivered(application)
  await changeSpec(application, { restart: false, readyDuringOverlap: true, overlapSeconds: 3600 })
  await expectRotatable(application, 'Unknown')
}

export async function expectStillDelivered(application: Application): Promise<void> {
  await reconcile(application)
  expect(await admits(application, await delivered(application))).toBe(true)
}
