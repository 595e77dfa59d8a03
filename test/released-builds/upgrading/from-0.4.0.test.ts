/** Follows docs/installation/upgrading.md from 0.4.0 and back, with PostgreSQL and MariaDB. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Login } from '../../support/databases/server.ts'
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
  expectRotated,
  mint,
  query,
  readLoginReady,
  readLoginSecret,
  readStatus,
  requestRotation,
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
/** The last password of the account that each site removes. */
const guests = new Map<Site, Login>()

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
      guests.set(site, await mint(site, 'guest'))
      await changeSpec(site, ({ accounts }) => accounts.pop())
      expect((await readStatus(site)).removed.users).toMatchObject([{ username: 'guest' }])
    }))
})

describe('the rollback', () => {
  test('keeps every password', () =>
    expectPasswordsKept(sites(), async () => {
      await cluster.newClone.run('#rollback-list-pending')
      await cluster.newClone.run('#rollback-remove-pooler-auth', '#rollback-remove-new-fields')
      await cluster.newClone.run('#rollback-delete-cronjobs', '#rollback-remove-fields')
      await cluster.oldClone.run('#rollback-apply')
      await cluster.switchTo(OLD)
    }))

  test('revoking and minting work', () => onEachSite(revokeAndMint))

  test("on PostgreSQL, the access levels keep their privileges, and the application's user keeps its role", async () => {
    expect(await canRead(postgresql, 'archive', 'years')).toBe(true)
    expect(await canRead(postgresql, 'my_app', 'steps')).toBe(true)
    const { username, password } = await readLoginSecret(postgresql)
    const session = await postgresql.server.connect(username, password)
    expect(await session.query('SELECT current_user').finally(session.close)).toEqual([
      { current_user: 'app' },
    ])
  })

  test('on MariaDB, the users lose the additional database', async () => {
    await expect.poll(() => canRead(mariadb, 'archive', 'years'), SOON).toBe(false)
  })

  test('the removed user is forgotten, and stays locked', () =>
    onEachSite(async (site) => {
      expect(await readStatus(site)).not.toHaveProperty('removed')
      expect(await admits(site, guests.get(site) as Login), site.name).toBe(false)
    }))

  test('a rotation works on MariaDB', () => rotate(mariadb))

  test("on PostgreSQL, a rotation waits until the other role's table has the application's owner", async () => {
    const handOver = 'ALTER TABLE public.steps OWNER TO "app"'
    async function expectRejectionOf(account: string): Promise<void> {
      const message = expect.stringMatching(`^db/orders.${account}: .*${handOver}`)
      await expect
        .poll(() => readLoginReady(postgresql), SOON)
        .toMatchObject({ status: 'False', reason: 'EngineRefuses', message })
    }
    await expectRejectionOf('web-b')
    const old = await readLoginSecret(postgresql)
    await requestRotation(postgresql)
    await expectRejectionOf('web-a')
    expect(await readLoginSecret(postgresql)).toEqual(old)
    expect(await admits(postgresql, old)).toBe(true)

    await postgresql.server.asAdmin('GRANT app TO migrations')
    await query(postgresql, MIGRATIONS, 'my_app', handOver)
    await expectRotated(postgresql, old)
  })
})

describe('a second upgrade, and the quicker rollback', () => {
  test('both keep every password', async () => {
    await expectPasswordsKept(sites(), upgrade)
    await expectPasswordsKept(sites(), async () => {
      await cluster.newClone.run('#rollback-list-revisions', '#rollback-undo')
      await cluster.switchTo(OLD)
    })
  })

  test('0.4.0 revokes, mints and rotates under the new roles, policies and CRDs', async () => {
    await onEachSite(revokeAndMint)
    await onEachSite(rotate)
  })
})

test('before a rollback to 0.3.0, mintonce loses the permission to create Secrets', async () => {
  const question = 'auth can-i -n db create secrets --as=system:serviceaccount:mintonce:mintonce'
  const mayCreate = async () => (await cluster.plane.kubectl(question.split(' '))).stdout
  expect(await mayCreate()).toBe('yes\n')
  await cluster.newClone.run('#rollback-remove-right')
  await expect.poll(mayCreate, SOON).toBe('no\n')
})

test('each block was run in one of the clones', () => {
  const { newClone, oldClone } = cluster
  expect(newClone.left().filter((id) => oldClone.left().includes(id))).toEqual([])
})
