/** Follows docs/installation/upgrading.md from 0.7.0 and back, with PostgreSQL and MariaDB. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Login } from '../../support/databases/server.ts'
import { buildReleases } from '../builds.ts'
import { imageOf } from '../deployments.ts'
import { credentialsIn } from '../operator.ts'
import { observe, SOON } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import { admits, deploy, expectPasswordsKept, mint, revokeAndMint, rotate, type Site } from './site.ts'

const OLD = '9a559da7'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

let cluster: Cluster
const sites: Site[] = []

beforeAll(async () => {
  cluster = await startCluster(OLD)
  sites.push({ cluster, name: 'orders', server: await observe(await startPostgresql('debian')) })
  sites.push({ cluster, name: 'cart', server: await observe(await startMariadb()) })
}, 900_000)

afterAll(async () => {
  await cluster?.stop()
  await Promise.all(sites.map(({ server }) => server.stop()))
})

async function upgrade(): Promise<void> {
  await cluster.newClone.run('#upgrading-apply')
  await cluster.switchTo('today')
}

async function rollBack(): Promise<void> {
  await cluster.oldClone.run('#rollback-apply')
  await cluster.switchTo(OLD)
}

async function undoRollout(): Promise<void> {
  expect(await cluster.newClone.run('#rollback-list-revisions')).toContain(imageOf(OLD))
  await cluster.newClone.run('#rollback-undo')
  await cluster.switchTo(OLD)
}

test('0.7.0 serves an application and a team member', async () => {
  await cluster.installRelease()
  await Promise.all(sites.map(deploy))
})

describe.each([
  ['the upgrade', upgrade],
  ['a rollback', rollBack],
  ['a second upgrade', upgrade],
  ['a rollback with "rollout undo"', undoRollout],
  ['a third upgrade', upgrade],
] as const)('%s', (_, followGuide) => {
  test('keeps every password', () => expectPasswordsKept(sites, followGuide))
  test('revoking and minting work', () => Promise.all(sites.map(revokeAndMint)))
  test('a rotation works', () => Promise.all(sites.map(rotate)))
})

test('a rollback applies a stale password, unless it is revoked first', async () => {
  const untilReason = ({ name }: Site, reason: string) =>
    expect
      .poll(() => cluster.admin.get(`${credentialsIn('db')}/${name}.guest`), SOON)
      .toMatchObject({ status: { conditions: [{ reason }] } })

  async function restoreRevoked(site: Site): Promise<Login> {
    const path = `/api/v1/namespaces/db/secrets/${site.name}.guest.account`
    const login = await mint(site, 'guest')
    const { data, metadata } = await cluster.admin.get(path)
    await cluster.run(`kubectl revoke -n db ${site.name}.guest --wait`)
    await cluster.admin.change(path, (secret) => {
      secret.data = data
      secret.metadata.annotations = metadata.annotations
    })
    await untilReason(site, 'Stale')
    return login
  }

  const [careful, careless] = sites as [Site, Site]
  const logins = [await restoreRevoked(careful), await restoreRevoked(careless)] as const
  await cluster.run(`kubectl revoke -n db ${careful.name}.guest --wait`)
  await rollBack()
  for (const site of sites) await untilReason(site, 'Applied')
  expect([await admits(careful, logins[0]), await admits(careless, logins[1])]).toEqual([false, true])
})

test('each block was run in one of the clones', () => {
  const { newClone, oldClone } = cluster
  expect(newClone.left().filter((id) => oldClone.left().includes(id))).toEqual([])
})
