/** Follows docs/installation/upgrading.md from 0.5.0, with PostgreSQL and MariaDB. The tests build on each other. */
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { succeed } from '../../support/control-plane/stand-ins.ts'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { decode } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { buildReleases } from '../builds.ts'
import { observe, SOON } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import {
  changeSpec,
  delivered,
  deploy,
  expectPasswordsKept,
  loginPathOf,
  revokeAndMint,
  rotate,
  type Site,
} from './site.ts'

const OLD = '4e1a3021'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

const TUNNEL = 'credentials.cozystack.io/tunnel'

let cluster: Cluster
let postgresql: Site
let mariadb: Site

const sites = () => [postgresql, mariadb]
const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites().map(check))

const listPoolerUsers = async () =>
  (await postgresql.server.asAdmin('TABLE mintonce_pooler.verifiers')).map(({ username }) => username)
const readAnnotations = async ({ name }: Site) =>
  (await cluster.admin.get(`/api/v1/namespaces/db/secrets/${name}.guest.account`)).metadata.annotations
const listCronJobs = async () => (await cluster.admin.get('/apis/batch/v1/cronjobs')).items

/** Returns the value that the Login controller writes for this template. */
async function render(site: Site, template: string): Promise<string> {
  await cluster.admin.change(loginPathOf(site), ({ spec }) => {
    spec.secret = { data: { account: template } }
  })
  await delivered(site)
  return decode((await cluster.admin.get(`/api/v1/namespaces/shop/secrets/${site.name}`)).data.account)
}

async function upgrade(): Promise<void> {
  await cluster.newClone.run('#upgrading-apply')
  await cluster.switchTo('today')
}

beforeAll(async () => {
  cluster = await startCluster(OLD)
  postgresql = { cluster, name: 'orders', server: await observe(await startPostgresql('debian')) }
  mariadb = { cluster, name: 'cart', server: await observe(await startMariadb()) }
}, 900_000)

afterAll(async () => {
  await cluster?.stop()
  await Promise.all([postgresql?.server.stop(), mariadb?.server.stop()])
})

test('0.5.0 serves an application and a team member', async () => {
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

  test('poolerAuth publishes the current password of the application', async () => {
    await postgresql.server.asAdmin(codeOf('#pgbouncer-lookup-user', '#pgbouncer-schema'))
    await changeSpec(postgresql, ({ server }) => Object.assign(server, { poolerAuth: { user: 'pgbouncer' } }))
    await expect.poll(listPoolerUsers, SOON).toContain((await delivered(postgresql)).username)
  })

  test('tunnel, {rawUsername} and the rotate-admin CronJob are accepted', async () => {
    await onEachSite(async (site) => {
      await changeSpec(site, ({ server }) =>
        Object.assign(server, { tunnel: { service: 'relay', port: 5432 } }),
      )
      await expect.poll(() => readAnnotations(site), SOON).toHaveProperty([TUNNEL])
      expect(await render(site, 'raw {rawUsername}')).toBe('raw web-b')
    })
    await succeed(cluster.plane, [
      'apply',
      '-n',
      'db',
      '-k',
      join(cluster.newClone.folder, 'deploy/rotate-admin'),
    ])
    expect(await listCronJobs()).toHaveLength(1)
  })
})
