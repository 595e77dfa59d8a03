/**
 * Upgrades from 0.9.0 while `server.host` is a PgBouncer that ignores `options`. Every user may create objects in the schema
 * `public`, as after an upgrade from PostgreSQL 14. The tests build on each other.
 */
import { afterAll, beforeAll, describe, test, vi } from 'vitest'
import { LOOK_ALIKES } from '../../support/databases/look-alikes.ts'
import { iniIgnoringOptions, startPgbouncer } from '../../support/databases/pgbouncer.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { buildReleases } from '../builds.ts'
import { observe } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import { deploy, expectPasswordsKept, revokeAndMint, rotate, type Site } from './site.ts'

const OLD = '23262934'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

const MODES = ['session', 'transaction', 'statement'] as const
type Mode = (typeof MODES)[number]

let cluster: Cluster
const sites = {} as Record<Mode, Site>
const running = new AsyncDisposableStack()

/** Only the operator connects through the pooler. The checks log in to the server itself. */
async function startSite(name: string, mode: Mode): Promise<Site> {
  const server = await observe(await startPostgresql('debian'))
  running.defer(server.stop)
  await server.asAdmin(`GRANT CREATE ON SCHEMA public TO PUBLIC;
    ALTER DATABASE postgres SET search_path = public, pg_catalog`)
  const { username, password = '' } = server.endpoint
  const ini = iniIgnoringOptions(server, [`pool_mode = ${mode}`])
  const { port, stop } = await startPgbouncer(server, { users: [{ username, password }], ini })
  running.defer(stop)
  return { cluster, name, server: { ...server, endpoint: { ...server.endpoint, port } } }
}

beforeAll(async () => {
  cluster = await startCluster(OLD)
  for (const mode of MODES) sites[mode] = await startSite(mode, mode)
}, 900_000)

afterAll(async () => {
  await cluster?.stop()
  await running.disposeAsync()
})

test('0.9.0 mints and revokes through the pooler', async () => {
  await cluster.installRelease()
  for (const site of Object.values(sites)) {
    await deploy(site)
    await revokeAndMint(site)
  }
})

test('the upgrade keeps every password', () =>
  expectPasswordsKept(Object.values(sites), async () => {
    await cluster.newClone.run('#upgrading-apply')
    await cluster.switchTo('today')
  }))

describe.each(MODES)('after the upgrade, in %s mode', (mode) => {
  test('a revoked password stops working, and its session is terminated', () => revokeAndMint(sites[mode]))

  test('a revocation and a rotation never call a look-alike function', async () => {
    await sites[mode].server.asAdmin(LOOK_ALIKES)
    await revokeAndMint(sites[mode])
    await rotate(sites[mode])
  })

  test('a new AccountSet prepares access: owner', async () => deploy(await startSite(`new-${mode}`, mode)))
})
