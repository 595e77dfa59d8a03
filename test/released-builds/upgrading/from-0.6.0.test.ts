/** Follows docs/installation/upgrading-from-earlier-versions.md from 0.6.0 and back, with PostgreSQL and MariaDB. The tests build on each other. */
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPartition } from '../../support/databases/partition.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Replica } from '../../support/databases/server.ts'
import { decode } from '../../support/kube.ts'
import { buildReleases } from '../builds.ts'
import { imageOf } from '../deployments.ts'
import { credentialsIn } from '../operator.ts'
import { isAlive, observe, SOON } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import { changeSpec, deploy, expectPasswordsKept, mint, revokeAndMint, rotate, type Site } from './site.ts'

const OLD = 'c45c12a7'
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

test('0.6.0 serves an application and a team member', async () => {
  await cluster.installRelease()
  await Promise.all(sites.map(deploy))
})

describe.each([
  ['the upgrade', 'today', () => cluster.newClone.run('#upgrading-apply')],
  ['a rollback with "rollout undo"', OLD, () => cluster.newClone.run('#rollback-undo')],
  ['a second upgrade', 'today', () => cluster.newClone.run('#upgrading-apply')],
  ['a rollback with the old manifests', OLD, () => cluster.oldClone.run('#rollback-apply')],
] as const)('%s', (_, version, followGuide) => {
  test('keeps every password', () =>
    expectPasswordsKept(sites, async () => {
      await followGuide()
      await cluster.switchTo(version)
    }))

  test('revoking and minting work', () => Promise.all(sites.map(revokeAndMint)))
  test('a rotation works', () => Promise.all(sites.map(rotate)))
})

test('after a restart, the listed revisions lead back to 0.6.0', async () => {
  await cluster.newClone.run('#upgrading-apply')
  await cluster.run('kubectl -n mintonce rollout restart deployment')
  await cluster.switchTo('today')

  const listing = await cluster.newClone.run('#rollback-list-revisions')
  const oldRows = listing.split('\n').filter((row) => row.includes(imageOf(OLD)))
  await expectPasswordsKept(sites, async () => {
    for (const [name, revision] of oldRows.map((row) => row.split(/ +/)))
      await cluster.run(`kubectl -n mintonce rollout undo deployment/${name} --to-revision=${revision}`)
    await cluster.switchTo(OLD)
  })
})

describe('the precautions before a rollback', () => {
  let site: Site

  beforeEach(async () => {
    site = sites[0] as Site
    await cluster.newClone.run('#upgrading-apply')
    await cluster.switchTo('today')
  }, 600_000)

  const listPending = () => cluster.newClone.run('#rollback-list-pending')

  async function rollBack(): Promise<void> {
    await cluster.oldClone.run('#rollback-apply')
    await cluster.switchTo(OLD)
  }

  /** Revokes a password that has a session on a replica, while the operator cannot reach that replica. */
  async function revokeDuringOutage(replica: Replica) {
    const link = await startPartition(replica.port)
    const address = `${link.host}:${link.port}`
    await changeSpec(site, ({ server }) => Object.assign(server, { replicas: [address] }))
    const { username, password } = await mint(site, 'guest')
    const connect = () => site.server.connect(username, password, { port: replica.port })
    const session = await vi.waitFor(connect, SOON)
    onTestFinished(session.close)

    link.set('resets')
    await cluster.run('kubectl revoke -n db orders.guest')
    await expect.poll(listPending, SOON).toContain(`[${address}]`)
    expect(await isAlive(session)).toBe(true)
    return { session, address, endOutage: () => link.set('forwards') }
  }

  describe('an unchecked replica', () => {
    let replica: Replica

    beforeAll(async () => {
      replica = await (sites[0] as Site).server.startReplica()
      return replica.stop
    }, 600_000)
    afterEach(() => changeSpec(site, ({ server }) => delete server.replicas), 600_000)

    async function untilRevocationApplied(): Promise<void> {
      const readCredential = () => cluster.admin.get(`${credentialsIn('db')}/orders.guest`)
      await expect
        .poll(readCredential, SOON)
        .toMatchObject({ status: { conditions: [{ type: 'Applied', status: 'True' }] } })
    }

    test('has no revoked session left if the rollback waits for it', async () => {
      const { session, address, endOutage } = await revokeDuringOutage(replica)
      endOutage()
      await expect.poll(listPending, SOON).not.toContain(`[${address}]`)
      await rollBack()
      await untilRevocationApplied()
      expect(await isAlive(session)).toBe(false)
    })

    test('otherwise keeps the session, although 0.6.0 reports the revocation as applied', async () => {
      const { session } = await revokeDuringOutage(replica)
      await rollBack()
      await untilRevocationApplied()
      expect(await isAlive(session)).toBe(true)
    })
  })

  describe('a pending address change', () => {
    async function readDeliveredDatabase(): Promise<string> {
      const { data } = await cluster.admin.get('/api/v1/namespaces/shop/secrets/orders')
      return new URL(decode(data.uri)).pathname.slice(1)
    }

    async function mistypeDatabase(): Promise<void> {
      await cluster.admin.change(`${setsIn('db')}/orders`, ({ spec }) => {
        spec.server.database = 'typo'
      })
      await expect.poll(listPending, SOON).toContain(`:${site.server.endpoint.port}/my_app`)
      expect(await readDeliveredDatabase()).toBe('my_app')
    }

    test('does not reach the application if it is reverted first', async () => {
      await mistypeDatabase()
      await changeSpec(site, ({ server }) => Object.assign(server, { database: 'my_app' }))
      await expectPasswordsKept(sites, rollBack)
      await rotate(site)
      expect(await readDeliveredDatabase()).toBe('my_app')
    })

    test('is otherwise delivered by 0.6.0, although the address does not work', async () => {
      await mistypeDatabase()
      await rollBack()
      await expect.poll(readDeliveredDatabase, SOON).toBe('typo')
    })
  })
})
