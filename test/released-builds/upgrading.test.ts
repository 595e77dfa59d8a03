/**
 * docs/upgrading.md, from 0.4.0 and back, on a real API server with PostgreSQL and MariaDB. There is no node, so the
 * three programs are processes. The tests build on each other.
 */
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import { edit, onLoopback, reportPods, succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type Login, runOnce } from '../support/databases/server.ts'
import { type Admin, type Anything, adminOf, decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { freePorts } from '../support/processes/ports.ts'
import type { Version } from '../support/tools/releases.ts'
import { buildReleases, folderOf } from './builds.ts'
import { imageOf, runDeployments } from './deployments.ts'
import { openShell } from './installation.ts'
import { createAdminSecret } from './operator.ts'
import { isAlive, observe, SOON, type StoredServer } from './stored-server.ts'

const OLD = 'e474de5e'
await buildReleases([OLD])
// One test may apply all manifests, and restart all three programs.
vi.setConfig({ testTimeout: 600_000 })

const API_VERSION = 'delivery.credentials.cozystack.io/v1alpha1'
/** A user of PostgreSQL that no AccountSet manages. */
const MIGRATIONS = { username: 'migrations', password: 'by-hand' }

/** One server, with the AccountSet and the Login of this name. */
interface Site {
  readonly name: string
  readonly server: StoredServer
}

let plane: ControlPlane
let admin: Admin
let newClone: Followed
let oldClone: Followed
let deployments: ReturnType<typeof runDeployments>
let stopReporting: () => Promise<void>
let postgresql: Site
let mariadb: Site
/** Runs a line with the commands of the installed version. */
let run: (line: string) => Promise<string>
/** The last password of a member of each site's team. */
const members = new Map<Site, Login>()
/** The last password of the account that each site removes. */
const guests = new Map<Site, Login>()

const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all([postgresql, mariadb].map(check))
const pathOf = ({ name }: Site) => `${setsIn('db')}/${name}`
const readStatus = async (site: Site) => (await admin.get(pathOf(site))).status

async function openClone(version: Version, port: number): Promise<Followed> {
  const clone = await follow('docs/upgrading.md', plane)
  const deploy = join(clone.folder, 'deploy')
  await rm(deploy, { recursive: true })
  await cp(join(folderOf(version), 'deploy'), deploy, { recursive: true })
  const image = `\n    newName: ${imageOf(version)}\n    newTag:`
  await edit(join(deploy, 'image/kustomization.yaml'), '\n    newTag:', image)
  await onLoopback(clone.folder, port)
  return clone
}

/** Starts what the Deployments name now, which must be this version, and takes its commands. */
async function switchTo(version: Version): Promise<void> {
  expect(await deployments.restart()).toEqual([version, version, version])
  const folder = await mkdtemp(join(plane.folder, 'shell.'))
  const variables = { NAMESPACE: 'db', KUBECONFIG: plane.kubeconfig }
  const bash = await openShell(folder, { release: OLD, tools: version }, variables)
  run = async (line) => {
    const { code, stdout, stderr } = await bash('-c', line)
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }
}

async function declare({ name, server }: Site): Promise<void> {
  const { engine } = server.endpoint
  const accountSet = {
    apiVersion: API_VERSION,
    kind: 'AccountSet',
    metadata: { name, namespace: 'db' },
    spec: {
      server: { engine, adminSecret: `${name}-admin`, database: 'my_app', tls: { mode: 'require' } },
      accounts: [
        { name: 'web', access: 'owner', deliverTo: `shop/${name}` },
        { name: 'guest', access: 'read' },
      ],
      teams: [{ name: 'analysts', access: 'read', maxTTL: '8h' }],
    },
  }
  const credentials = { namespace: 'db', names: [`${name}.web-a`, `${name}.web-b`] }
  const login = {
    apiVersion: API_VERSION,
    kind: 'Login',
    metadata: { name, namespace: 'shop' },
    spec: { credentials },
  }
  await createAdminSecret(admin, accountSet, server)
  await plane.apply([accountSet, login])
}

/** The condition `Ready`, if it is about the present spec. */
const readyIn = ({ metadata, status }: Anything) =>
  status?.observedGeneration === metadata.generation ? status.conditions[0] : undefined

async function changeSpec(site: Site, change: (spec: Anything) => void): Promise<void> {
  await admin.change(pathOf(site), ({ spec }) => change(spec))
  await expect
    .poll(async () => readyIn(await admin.get(pathOf(site))), SOON)
    .toMatchObject({ status: 'True' })
}

async function mint({ name }: Site, entry: string): Promise<Login> {
  return JSON.parse(await run(`kubectl mint -n db ${name}.${entry} --wait -o json`)).status
}

async function readLoginSecret({ name }: Site): Promise<Login> {
  const { data } = await admin.get(`/api/v1/namespaces/shop/secrets/${name}`)
  return { username: decode(data.username), password: decode(data.password) }
}

const loginPathOf = ({ name }: Site) => `/apis/${API_VERSION}/namespaces/shop/logins/${name}`
const readLogin = (site: Site) => admin.get(loginPathOf(site))

/** The application's login, once the helper has nothing left to do. */
async function delivered(site: Site): Promise<Login> {
  await expect.poll(async () => readyIn(await readLogin(site)), SOON).toMatchObject({ status: 'True' })
  return readLoginSecret(site)
}

const memberOf = (site: Site) => members.get(site) as Login
const admits = ({ server }: Site, { username, password }: Login) => server.admits(username, password)

async function query({ server }: Site, { username, password }: Login, database: string, sql: string) {
  await runOnce(await server.connect(username, password, { database }), sql)
}

const canRead = (site: Site, database: string, table: string): Promise<boolean> =>
  query(site, memberOf(site), database, `SELECT * FROM ${table}`).then(
    () => true,
    (error) => (/denied/.test(String(error)) ? false : Promise.reject(error)),
  )

/** Expects that the passwords from before `change` are still the current ones, and keep their rights. */
async function expectPasswordsKept(change: () => Promise<void>): Promise<void> {
  const before = await onEachSite(delivered)
  await change()
  expect(await onEachSite(readLoginSecret)).toEqual(before)
  await onEachSite(async (site) => {
    await query(site, await readLoginSecret(site), 'my_app', 'DELETE FROM orders')
    expect(await canRead(site, 'my_app', 'orders'), site.name).toBe(true)
  })
}

async function revokeAndMint(site: Site): Promise<void> {
  const old = memberOf(site)
  const session = await site.server.connect(old.username, old.password, { database: 'my_app' })
  await run(`kubectl revoke -n db ${site.name}.analysts --wait`)
  expect([await admits(site, old), await isAlive(session)], site.name).toEqual([false, false])

  members.set(site, await mint(site, 'analysts'))
  expect(memberOf(site).username).toBe(old.username)
  expect(await canRead(site, 'my_app', 'orders'), site.name).toBe(true)
}

async function requestRotation(site: Site): Promise<void> {
  await admin.change(loginPathOf(site), ({ spec }) => {
    spec.rotation = { request: crypto.randomUUID() }
  })
}

async function expectRotated(site: Site, old: Login): Promise<void> {
  await query(site, await delivered(site), 'my_app', 'DELETE FROM orders')
  await expect.poll(() => admits(site, old), SOON).toBe(false)
}

async function rotate(site: Site): Promise<void> {
  const old = await delivered(site)
  await requestRotation(site)
  await expectRotated(site, old)
}

async function upgrade(): Promise<void> {
  await newClone.run('#upgrading-apply')
  await switchTo('today')
  // Only the new operator writes this field, and only the new CRD keeps it.
  await onEachSite((site) => expect.poll(() => readStatus(site), SOON).toHaveProperty('otherUsers'))
}

beforeAll(async () => {
  const [port = 0] = await freePorts(1)
  plane = await startControlPlane({
    isPlain: true,
    controllerManagerFlags: ['--controllers=replicaset-controller'],
  })
  admin = adminOf(plane.adminFetch)
  deployments = runDeployments(plane, port)
  stopReporting = reportPods(plane)
  newClone = await openClone('today', port)
  oldClone = await openClone(OLD, port)

  postgresql = { name: 'orders', server: await observe(await startPostgresql('debian')) }
  await postgresql.server.asAdmin(codeOf('#login-postgresql-createdb'))
  mariadb = { name: 'cart', server: await observe(await startMariadb()) }
  await mariadb.server.asAdmin("GRANT ALL ON archive.* TO mintonce@'%' WITH GRANT OPTION")
}, 900_000)

afterAll(async () => {
  await Promise.allSettled([stopReporting?.(), deployments?.stop()])
  await Promise.all([postgresql?.server.stop(), mariadb?.server.stop(), plane?.stop()])
  await Promise.all([newClone?.remove(), oldClone?.remove()])
})

test('0.4.0 serves an application and a member of a team', async () => {
  await succeed(plane, ['apply', '-k', join(oldClone.folder, 'deploy/complete')])
  await succeed(plane, ['wait', '--for=condition=Established', 'crd', '--all'])
  await switchTo(OLD)
  for (const name of ['db', 'shop']) await admin.create('/api/v1/namespaces', { metadata: { name } })
  await onEachSite(async (site) => {
    await declare(site)
    await query(site, await delivered(site), 'my_app', 'CREATE TABLE orders (id int)')
    members.set(site, await mint(site, 'analysts'))
    expect(await canRead(site, 'my_app', 'orders'), site.name).toBe(true)
  })
})

describe('the upgrade', () => {
  test('keeps every password', () =>
    expectPasswordsKept(async () => {
      await newClone.run('#operations-back-up')
      await upgrade()
    }))

  test('a revoke and a mint work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))

  test("additionalDatabases opens a second database to the team's user", () =>
    onEachSite(async (site) => {
      const fields = { createDatabase: true, additionalDatabases: ['archive'] }
      await changeSpec(site, ({ server }) => Object.assign(server, fields))
      await query(site, await delivered(site), 'archive', 'CREATE TABLE years (id int)')
      await expect.poll(() => canRead(site, 'archive', 'years'), SOON).toBe(true)
    }))

  test("owners opens another role's table", async () => {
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

  test('status.removed remembers an account that leaves', () =>
    onEachSite(async (site) => {
      guests.set(site, await mint(site, 'guest'))
      await changeSpec(site, ({ accounts }) => accounts.pop())
      expect((await readStatus(site)).removed.users).toMatchObject([{ username: 'guest' }])
    }))
})

describe('the rollback', () => {
  test('keeps every password', () =>
    expectPasswordsKept(async () => {
      await newClone.run('#rollback-remove-fields')
      await oldClone.run('#rollback-apply')
      await switchTo(OLD)
    }))

  test('a revoke and a mint work', () => onEachSite(revokeAndMint))

  test("on PostgreSQL, the levels keep their rights, and the application's user keeps its role", async () => {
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
    async function expectRefusalOf(account: string): Promise<void> {
      const message = expect.stringMatching(`^db/orders.${account}: .*${handOver}`)
      const readReady = async () => readyIn(await readLogin(postgresql))
      await expect.poll(readReady, SOON).toMatchObject({ status: 'False', reason: 'EngineRefuses', message })
    }
    await expectRefusalOf('web-b')
    const old = await readLoginSecret(postgresql)
    await requestRotation(postgresql)
    await expectRefusalOf('web-a')
    expect(await readLoginSecret(postgresql)).toEqual(old)
    expect(await admits(postgresql, old)).toBe(true)

    await postgresql.server.asAdmin('GRANT app TO migrations')
    await query(postgresql, MIGRATIONS, 'my_app', handOver)
    await expectRotated(postgresql, old)
  })
})

describe('a second upgrade, and the quicker way back', () => {
  test('both keep every password', async () => {
    await expectPasswordsKept(upgrade)
    await expectPasswordsKept(async () => {
      await newClone.run('#rollback-undo')
      await switchTo(OLD)
    })
  })

  test('0.4.0 revokes, mints and rotates under the new roles, policies and CRDs', async () => {
    await onEachSite(revokeAndMint)
    await onEachSite(rotate)
  })
})

test('before a rollback to 0.3.0, mintonce loses the right to create Secrets', async () => {
  const question = 'auth can-i -n db create secrets --as=system:serviceaccount:mintonce:mintonce'
  const mayCreate = async () => (await plane.kubectl(question.split(' '))).stdout
  expect(await mayCreate()).toBe('yes\n')
  await newClone.run('#rollback-remove-right')
  await expect.poll(mayCreate, SOON).toBe('no\n')
})

test('each block was run in one of the clones', () => {
  expect(newClone.left().filter((id) => oldClone.left().includes(id))).toEqual([])
})
