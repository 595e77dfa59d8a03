/**
 * Follows docs/installation/upgrading.md from 0.12.0 and back, with PostgreSQL and MariaDB. Jobs hold slots and a rotation
 * waits for a session throughout. Before the rollback, the new version leaves Logins in states that 0.12.0 must continue.
 * The tests build on each other.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { observe } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import { addSchedule, expectOverlapUnblocksSchedule, expectStillDelivered } from './schedule.ts'
import {
  expectStillWaiting,
  expectTimeoutEndsWait,
  type SessionWait,
  startSessionWait,
} from './session-wait.ts'
import {
  type Application,
  addApplications,
  deploy,
  expectPasswordsKept,
  expectRotated,
  revokeAndMint,
  rotate,
  type Site,
} from './site.ts'
import {
  expectIdsKnown,
  expectSlotsRevoked,
  expectSlotsWork,
  holdSlot,
  JOB_IDENTITY,
  releaseSlot,
  type Slot,
} from './slots.ts'
import {
  expectLockedOut,
  expectNewRequestRestores,
  expectStale,
  interruptDeliveries,
  lockOut,
  restoreRevoked,
  revokedOf,
} from './states.ts'

// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

const ON_POSTGRESQL = ['locked', 'leaked', 'reverted', 'overruled', 'waiting', 'scheduled'] as const
/** Its jobs run one after another, and so reuse one slot. */
const BATCH_IDENTITY = 'batch'

let cluster: Cluster
let postgresql: Site
let mariadb: Site
let applications: Record<(typeof ON_POSTGRESQL)[number], Application>
let wait: SessionWait
let slots: readonly Slot[]
/** Jobs that have used and released one slot, oldest first. */
const formerSlots: Slot[] = []

const sites = () => [postgresql, mariadb]
const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites().map(check))

beforeAll(async () => {
  cluster = await startCluster()
  postgresql = { cluster, name: 'orders', server: await observe(await startPostgresql('debian')) }
  mariadb = { cluster, name: 'cart', server: await observe(await startMariadb()) }
}, 900_000)

afterAll(async () => {
  await cluster?.stop()
  await Promise.all([postgresql?.server.stop(), mariadb?.server.stop()])
})

async function upgrade(): Promise<void> {
  await cluster.newClone.run('#upgrading-apply')
  await cluster.switchTo('today')
}

const holdSlots = () => Promise.all(sites().map((site) => holdSlot(site)))

/** Runs enough jobs to push the first one out of the history of their slot. */
async function reuseSlot(): Promise<void> {
  for (let job = 0; job < 6; job += 1) {
    const slot = await holdSlot(postgresql, BATCH_IDENTITY)
    await releaseSlot(slot)
    formerSlots.push(slot)
  }
}

test('0.12.0 serves applications, team members and jobs, and starts a rotation', async () => {
  await cluster.installRelease()
  await onEachSite(deploy)
  applications = await addApplications(postgresql, ON_POSTGRESQL)
  wait = await startSessionWait(applications.waiting)
  await addSchedule(applications.scheduled)
  slots = await holdSlots()
  await reuseSlot()
  expect(await cluster.run('kubectl -n db get secrets -o json')).toContain('\\"replaced\\":')
  await onEachSite(restoreRevoked)
})

describe('the upgrade', () => {
  test('keeps every password', () => expectPasswordsKept(sites(), upgrade))
  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))
  test('the wait for a session continues', () => expectStillWaiting(wait))
  test('a schedule without readers needs an overlap', () =>
    expectOverlapUnblocksSchedule(applications.scheduled))

  test('the jobs keep their slots until they release them, and the next jobs reuse the users', async () => {
    const earlier = slots
    await expectSlotsWork(earlier)
    await Promise.all(earlier.map(releaseSlot))
    slots = await holdSlots()
    expect(slots.map(({ username }) => username)).toEqual(earlier.map(({ username }) => username))
    await expectSlotsRevoked(earlier)
  })
})

describe('the new version records', () => {
  test('more ids that leave the history of a slot, and keeps those that 0.12.0 recorded', async () => {
    await reuseSlot()
    await expectIdsKnown(formerSlots)
  })

  test('a deliberate lockout', () => lockOut(applications.locked))
  test('unfinished deliveries after a leak', () => interruptDeliveries(applications))
})

describe('the rollback', () => {
  test('keeps every password', () =>
    expectPasswordsKept(sites(), async () => {
      await cluster.oldClone.run('#rollback-apply')
      await cluster.switchTo(LAST_RELEASE)
    }))

  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))
  test('the Login with an overlap keeps its password', () => expectStillDelivered(applications.scheduled))
  test('a deliberate lockout continues', () => expectLockedOut(applications.locked))
  test('a delivery that a second revocation has stopped stays stopped', () =>
    expectLockedOut(applications.overruled))

  test('the delivery after a leak finishes', () =>
    expectRotated(applications.leaked, revokedOf(applications.leaked)))
  test('the delivery also finishes if its request was reverted', () =>
    expectRotated(applications.reverted, revokedOf(applications.reverted)))

  test('the wait for a session continues until its timeout', async () => {
    await expectStillWaiting(wait)
    await expectTimeoutEndsWait(wait)
  })

  test('a slot keeps the ids that both versions recorded, and can be reused', async () => {
    await expectIdsKnown(formerSlots)
    const next = await holdSlot(postgresql, BATCH_IDENTITY)
    expect(next.username).toBe(formerSlots[0]?.username)
    await releaseSlot(next)
  })

  test('the jobs keep their slots until their identity is revoked', async () => {
    await expectSlotsWork(slots)
    await cluster.run(`kubectl revoke -n db --person ${JOB_IDENTITY} --wait`)
    await expectSlotsRevoked(slots)
  })
})

describe('a second upgrade', () => {
  test('keeps every password', () => expectPasswordsKept(sites(), upgrade))
  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('a rotation works', () => onEachSite(rotate))

  test.each(['locked', 'overruled'] as const)(
    'the Login %s stays locked out until a request',
    async (name) => {
      await expectLockedOut(applications[name])
      await expectNewRequestRestores(applications[name])
    },
  )
})

test('each block was run in one of the clones', () => {
  const { newClone, oldClone } = cluster
  expect(newClone.left().filter((id) => oldClone.left().includes(id))).toEqual([])
})
