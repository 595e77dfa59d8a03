/** Follows docs/installation/upgrading.md from each release, with PostgreSQL and MariaDB. Its tests build on each other. */
import { afterAll, beforeAll, describe, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { buildReleases } from '../builds.ts'
import { observe } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import { deploy, expectPasswordsKept, revokeAndMint, rotate, type Site } from './site.ts'

const RELEASES = [
  ['0.6.0', 'c45c12a7'],
  ['0.7.0', '9a559da7'],
] as const
await buildReleases(RELEASES.map(([, commit]) => commit))
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

describe.each(RELEASES)('%s', (_, commit) => {
  let cluster: Cluster
  const sites: Site[] = []

  beforeAll(async () => {
    cluster = await startCluster(commit)
    sites.push({ cluster, name: 'orders', server: await observe(await startPostgresql('debian')) })
    sites.push({ cluster, name: 'cart', server: await observe(await startMariadb()) })
  }, 900_000)

  afterAll(async () => {
    await cluster?.stop()
    await Promise.all(sites.map(({ server }) => server.stop()))
  })

  test('serves an application and a team member', async () => {
    await cluster.installRelease()
    await Promise.all(sites.map(deploy))
  })

  test('the upgrade keeps every password', () =>
    expectPasswordsKept(sites, async () => {
      await cluster.newClone.run('#upgrading-apply')
      await cluster.switchTo('today')
    }))

  test('revoking and minting work', () => Promise.all(sites.map(revokeAndMint)))
  test('a rotation works', () => Promise.all(sites.map(rotate)))
})
