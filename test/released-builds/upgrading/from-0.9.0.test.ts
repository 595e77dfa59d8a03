/** Follows docs/installation/upgrading.md from 0.9.0, with PostgreSQL and MariaDB. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { codeOf } from '../../support/pages/code.ts'
import { buildReleases } from '../builds.ts'
import { observe } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import { deploy, expectPasswordsKept, revokeAndMint, rotate, type Site } from './site.ts'
import { expectSlotsRevoked, holdSlot, type Slot } from './slots.ts'
import { expectStale, restoreRevoked } from './states.ts'

const OLD = '23262934'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

let cluster: Cluster
let postgresql: Site
let mariadb: Site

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

test('0.9.0 serves applications and team members, and records revocations', async () => {
  await cluster.installRelease()
  await onEachSite(deploy)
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
})

describe('the command in the upgrade notes', () => {
  const slots: Slot[] = []

  test('revokes the slots that are in use', async () => {
    for (const site of [...sites(), ...sites()]) slots.push(await holdSlot(site))
    await cluster.run(codeOf('#rollback-revoke-slots'))
    await expectSlotsRevoked(slots)
  })

  test('fails if one slot cannot be revoked, although later slots succeed', async () => {
    // This Secret is listed first, and is not an account.
    await cluster.run(`kubectl create namespace a-first && kubectl -n a-first create secret generic lost.account &&
      kubectl -n a-first label secret lost.account credentials.cozystack.io/slot-holder=nobody`)
    const output = await cluster.run(`! { ${codeOf('#rollback-revoke-slots').trim()}; } 2>&1`)
    await cluster.run('kubectl -n a-first delete secret lost.account')
    expect(output).toMatch(/^Error from server \(NotFound\)/)
    expect(output.match(/ revoked at /g)).toHaveLength(slots.length)
  })
})
