/** Follows docs/installation/upgrading.md from 0.4.0, with PostgreSQL and MariaDB. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { codeOf } from '../../support/pages/code.ts'
import { buildReleases } from '../builds.ts'
import { observe, SOON } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import {
  admits,
  canRead,
  changeSpec,
  delivered,
  deploy,
  expectPasswordsKept,
  mint,
  query,
  readStatus,
  revokeAndMint,
  rotate,
  type Site,
} from './site.ts'

const OLD = 'e474de5e'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

/** A PostgreSQL user that no AccountSet manages. */
const MIGRATIONS = { username: 'migrations', password: 'unmanaged' }

let cluster: Cluster
let postgresql: Site
let mariadb: Site

const sites = () => [postgresql, mariadb]
const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites().map(check))

async function upgrade(): Promise<void> {
  await cluster.newClone.run('#upgrading-apply')
  await cluster.switchTo('today')
  // Only the new operator writes this field, and only the new CRD keeps it.
  await onEachSite((site) => expect.poll(() => readStatus(site), SOON).toHaveProperty('otherUsers'))
}

beforeAll(async () => {
  cluster = await startCluster(OLD)
  postgresql = { cluster, name: 'orders', server: await observe(await startPostgresql('debian')) }
  await postgresql.server.asAdmin(codeOf('#login-postgresql-createdb'))
  mariadb = { cluster, name: 'cart', server: await observe(await startMariadb()) }
  await mariadb.server.asAdmin("GRANT ALL ON archive.* TO mintonce@'%' WITH GRANT OPTION")
}, 900_000)

afterAll(async () => {
  await cluster?.stop()
  await Promise.all([postgresql?.server.stop(), mariadb?.server.stop()])
})

test('0.4.0 serves an application and a team member', async () => {
  await cluster.installRelease()
  await onEachSite(deploy)
})

describe('the upgrade', () => {
  test('keeps every password', () =>
    expectPasswordsKept(sites(), async () => {
      await cluster.newClone.run('#operations-back-up')
      await upgrade()
    }))

  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))

  test("additionalDatabases gives the team's user access to a second database", () =>
    onEachSite(async (site) => {
      const fields = { createDatabase: true, additionalDatabases: ['archive'] }
      await changeSpec(site, ({ server }) => Object.assign(server, fields))
      await query(site, await delivered(site), 'archive', 'CREATE TABLE years (id int)')
      await expect.poll(() => canRead(site, 'archive', 'years'), SOON).toBe(true)
    }))

  test("owners grants access to another role's table", async () => {
    await postgresql.server.asAdmin(`CREATE USER migrations PASSWORD '${MIGRATIONS.password}'`)
    await query(
      postgresql,
      await delivered(postgresql),
      'my_app',
      'GRANT CREATE ON SCHEMA public TO migrations',
    )
    await query(postgresql, MIGRATIONS, 'my_app', 'CREATE TABLE steps (id int)')
    expect(await canRead(postgresql, 'my_app', 'steps')).toBe(false)
    await changeSpec(postgresql, ({ server }) => Object.assign(server, { owners: ['app', 'migrations'] }))
    await expect.poll(() => canRead(postgresql, 'my_app', 'steps'), SOON).toBe(true)
  })

  test('status.removed records a removed account', () =>
    onEachSite(async (site) => {
      const guest = await mint(site, 'guest')
      await changeSpec(site, ({ accounts }) => accounts.pop())
      expect((await readStatus(site)).removed.users).toMatchObject([{ username: 'guest' }])
      expect(await admits(site, guest), site.name).toBe(false)
    }))
})
