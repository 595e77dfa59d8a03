/** Follows docs/installation/upgrading.md from 0.8.0, with PostgreSQL and MariaDB. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { buildReleases } from '../builds.ts'
import { observe } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import {
  type Application,
  addApplications,
  deploy,
  expectPasswordsKept,
  revokeAndMint,
  rotate,
  type Site,
} from './site.ts'
import {
  createBlockingCode,
  expectBlockingCodeReported,
  expectStale,
  readLoginStatus,
  reportLeak,
  restoreRevoked,
  untilReason,
} from './states.ts'
import { createRejectedDeployment, startJob } from './workloads.ts'

const OLD = '0e549bdc'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

const ON_POSTGRESQL = ['batch', 'down'] as const

let cluster: Cluster
let postgresql: Site
let mariadb: Site
let applications: Record<(typeof ON_POSTGRESQL)[number] | 'nightly', Application>

const sites = () => [postgresql, mariadb]
const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites().map(check))

beforeAll(async () => {
  cluster = await startCluster(OLD)
  postgresql = { cluster, name: 'orders', server: await observe(await startPostgresql('debian')) }
  mariadb = { cluster, name: 'cart', server: await observe(await startMariadb()) }
}, 900_000)

afterAll(async () => {
  await cluster?.stop()
  await Promise.all([postgresql?.server.stop(), mariadb?.server.stop()])
})

test('0.8.0 serves applications and team members, and records revocations', async () => {
  await cluster.installRelease()
  await onEachSite(deploy)
  applications = {
    ...(await addApplications(postgresql, ON_POSTGRESQL)),
    ...(await addApplications(mariadb, ['nightly'])),
  }
  const { nightly, batch, down } = applications
  await createBlockingCode(nightly)
  await startJob(batch)
  await createRejectedDeployment(down)
  await onEachSite(restoreRevoked)
})

describe('the upgrade', () => {
  test('keeps every password', () =>
    expectPasswordsKept(sites(), async () => {
      await cluster.newClone.run('#upgrading-apply')
      await cluster.switchTo('today')
    }))

  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))
  test('a Login reports existing stored code', () =>
    expectBlockingCodeReported(mariadb, applications.nightly))

  test('a workload that was already down counts as an outage, and a Job causes only a warning', async () => {
    const { down, batch } = applications
    await Promise.all([rotate(down), reportLeak(batch)])
    expect((await readLoginStatus(down)).restarts).toMatchObject([{ wasServing: true, hasReadyPod: false }])
    await untilReason(batch, 'Degraded', 'PodsMayBeLockedOut')
  })
})
