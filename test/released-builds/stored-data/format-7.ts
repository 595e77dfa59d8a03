/**
 * An upgrade from format 7, on a real API server and one server of each kind: an interrupted admin rotation, the pooler's
 * schema, repairs, a removed team and an import folder. The tests build on each other.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import type { Client, Login } from '../../support/databases/server.ts'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { command } from '../../support/processes/command.ts'
import { type Running, startProgram } from '../../support/processes/program.ts'
import { findAccount, loadSets } from '../../support/samples/stored-account-sets.ts'
import {
  imported,
  lookupUser,
  madeAt,
  pathOf,
  type StoredRotation,
  storedRotations,
  superuser,
} from '../../support/samples/stored-admin-rotation.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { deliverOnce, issue } from '../calls.ts'
import { commandAt, type RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { factsIn, type Operator, startOperator } from '../operator.ts'
import {
  isAlive,
  observe,
  recordWrites,
  replacePort,
  replacePortInSecret,
  restoreDump,
  type Servers,
  SOON,
  type StoredServer,
} from '../stored-server.ts'
import { expectImportFinishes, type ImportFolder } from './helm-import.ts'

/** One kind of server with its samples. */
interface Site extends StoredRotation {
  readonly server: StoredServer
  /** By username. They were opened before any operator started. */
  readonly sessions: ReadonlyMap<string, Client>
}

let cluster: RealCluster
let sites: readonly Site[]
let postgresql: Site
let today: Operator
let released: Operator
let controller: Running

const CLOCK = Date.parse(madeAt)
const ADMIN_USER = 'depot_admin'
const WIKI: ImportFolder = {
  name: 'wiki',
  pathOf,
  imported,
  helmRelease: 'digest',
  newUsers: { pages: 'pages-a', digest: 'digest-a', search: 'wiki_search' },
  findings: ['old-password:wiki/deployment/pages', 'unused-secret:wiki/search-login'],
}

const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites.map(check))
const onEachSet = (check: (set: Anything) => Promise<unknown>) =>
  Promise.all(sites.flatMap(({ sets }) => sets).map(check))
const urlOf = (object: Anything) => `${collectionOf(object)}/${object.metadata.name}`
const reread = (object: Anything) => cluster.admin.get(urlOf(object))
const readStatus = async ({ namespace }: Site) =>
  (await cluster.admin.get(`${setsIn(namespace)}/depot`)).status
const admits = ({ server }: Site, { username, password }: Login) => server.admits(username, password)
const namespaceFlags = () =>
  [...sites.map(({ namespace }) => namespace), WIKI.name].map((name) => `--namespace=${name}`)

const start = (version: Version): Promise<Operator> =>
  startOperator(cluster, version, {
    sets: sites.flatMap(({ sets }) => sets),
    flags: namespaceFlags(),
    time: CLOCK,
  })

function loginOf({ accounts }: Site, credential: string): Login {
  const { username, password = '' } = findAccount(accounts, credential)
  return { username, password }
}

async function query({ server }: Site, { username, password }: Login, database: string, sql: string) {
  const client = await server.connect(username, password, { database })
  return client.query(sql).finally(client.close)
}

async function expectCanRead(site: Site, login: Login, database = 'depot'): Promise<void> {
  expect(await query(site, login, database, 'SELECT id FROM items')).toEqual([{ id: 1 }])
}

/** PgBouncer's query must return the verifier that the server has, and one that matches nothing for a user without a password. */
async function expectPoolerInSync(): Promise<void> {
  for (const { credential, username } of postgresql.accounts) {
    if (!credential.startsWith('depot.')) continue
    const [onServer = { username, verifier: expect.stringMatching(/\$A+=:A+=$/) }] =
      await postgresql.server.asAdmin(
        `SELECT rolname AS username, rolpassword AS verifier FROM pg_authid WHERE rolname = '${username}' AND rolcanlogin`,
      )
    const lookup = `SELECT username, verifier FROM mintonce_pooler.lookup('${username}')`
    expect(await query(postgresql, lookupUser, 'postgres', lookup)).toEqual([onServer])
  }
}

async function openSite(original: StoredRotation, servers: Servers): Promise<Site> {
  const { engine, port } = original
  const empty = await servers[engine]()
  await restoreDump(empty, pathOf(`${engine}.sql`))
  if (engine === 'postgresql')
    for (const username of [ADMIN_USER, superuser.username])
      await empty.asAdmin(`ALTER ROLE ${username} SET log_statement = 'all'`)
  const server = await observe(empty)

  const stored: StoredRotation = JSON.parse(replacePort(JSON.stringify(original), port, server.endpoint.port))
  const sets = await loadSets(cluster.admin, stored)
  const adminSecrets = stored.adminSecrets.map((secret) =>
    replacePortInSecret(secret, port, server.endpoint.port),
  )
  const load = loaderOf(cluster.admin)
  for (const object of [...adminSecrets, stored.login, stored.loginSecret]) await load(object)

  const sessions = new Map<string, Client>()
  for (const { username, password } of [...stored.accounts, stored.orphanedUser])
    if (password) sessions.set(username, await server.connect(username, password))
  return { ...stored, sets, adminSecrets, server, sessions }
}

function checkTakeover(): void {
  test("today's CRD keeps every field of the stored AccountSets", () =>
    onEachSet(async (set) => {
      const { spec, status } = await reread(set)
      expect(spec).toEqual(set.spec)
      expect(status).toEqual({ ...set.status, observedGeneration: 1, conditions: expect.any(Array) })
    }))

  test("today's operator logs in with the next admin password, and changes nothing on a server or in a Secret", async () => {
    // When these fields are back, the operator has inspected the server itself.
    await onEachSet((set) =>
      cluster.admin.change(`${urlOf(set)}/status`, ({ status }) => {
        Object.assign(status, { otherUsers: undefined, poolerAuth: undefined })
      }),
    )
    const writes = await recordWrites(sites, async () => {
      today = await start('today')
      await onEachSite((site) =>
        expect
          .poll(async () => (await readStatus(site)).otherUsers?.orphaned, SOON)
          .toEqual(expect.arrayContaining(site.sets[0].status.otherUsers.orphaned)),
      )
      await today.passes()
    })
    expect(writes).toEqual([])
    expect(today.writes().filter((call) => call.includes('/secrets'))).toEqual([])
    const recordsIn = ({ status }: Anything) => [factsIn({ status }), status.removed, status.repairs]
    await onEachSet(async (set) => expect(recordsIn(await reread(set))).toEqual(recordsIn(set)))
  })

  test('live passwords and their sessions keep working, and revoked passwords fail', () =>
    onEachSite(async (site) => {
      for (const { shown, username, password, oldPassword } of site.accounts) {
        if (password) await expectCanRead(site, { username, password }, shown.spec.accountSet)
        if (oldPassword) expect(await site.server.admits(username, oldPassword), username).toBe(false)
      }
      for (const [username, session] of site.sessions)
        expect.soft(await isAlive(session), `${site.engine}: ${username}`).toBe(true)
    }))

  test('the released PgBouncer settings still find the live passwords', async () => {
    const linesOf = ({ poolerAuth }: Anything): string[] => poolerAuth.settings.match(/^(mintonce_)?auth.*/gm)
    expect(linesOf(await readStatus(postgresql))).toEqual(
      expect.arrayContaining(linesOf(postgresql.sets[0].status)),
    )
    await expectPoolerInSync()
  })

  test('the operator of the last release runs alongside it, and neither writes to a server or a Secret', async () => {
    const writes = await recordWrites(sites, async () => {
      released = await start(LAST_RELEASE)
      await Promise.all([today.passes(), released.passes()])
    })
    expect(await released.stop('SIGTERM')).toBe(0)
    expect(writes).toEqual([])
    expect([...today.writes(), ...released.writes()].filter((call) => call.includes('/secrets'))).toEqual([])
  })

  test("today's Login controller leaves the Login's Secret unchanged", async () => {
    const readSecrets = () => onEachSite(({ loginSecret }) => reread(loginSecret))
    const before = await readSecrets()
    await deliverOnce(cluster, sites, CLOCK)
    expect(await readSecrets()).toEqual(before)
  })
}

function checkStoredRecords(): void {
  test('continues the count in status.repairs', () =>
    onEachSite(async (site) => {
      await site.server.asAdmin(
        site === postgresql ? 'ALTER ROLE courier LOGIN' : 'ALTER USER courier ACCOUNT UNLOCK',
      )
      await expect
        .poll(async () => (await readStatus(site)).repairs, { ...SOON, message: site.engine })
        .toMatchObject([{ username: 'courier', change: 'Unlocked', count: 4 }])
    }))

  test('reverts a changed password if the ownership marker has enforcesVerifier', async () => {
    await postgresql.server.asAdmin("ALTER ROLE docent PASSWORD 'changed-manually'")
    await expect.poll(() => admits(postgresql, loginOf(postgresql, 'museum.docent')), SOON).toBe(true)
  })

  test('grants a new table of the role in adminSource, and leaves the hidden table hidden', async () => {
    await query(postgresql, superuser, 'museum', 'SET ROLE curator; CREATE TABLE loans ()')
    // A change of the spec makes the operator inspect the database at once.
    await cluster.admin.change(`${setsIn(postgresql.namespace)}/museum`, ({ spec }) => {
      spec.accounts.push({ name: 'volunteer', access: 'read' })
    })
    const asDocent = (sql: string) => query(postgresql, loginOf(postgresql, 'museum.docent'), 'museum', sql)
    await expect.poll(() => asDocent('TABLE loans'), SOON).toEqual([])
    await expect(asDocent('TABLE donors')).rejects.toThrow('permission denied')
  })

  test('after a revocation, reports only the settings that are not in sharedSettings', async () => {
    await query(
      postgresql,
      loginOf(postgresql, 'depot.foreman'),
      'depot',
      "ALTER DATABASE depot SET work_mem = '9MB'",
    )
    await issue(cluster, 'revoke', findAccount(postgresql.accounts, 'depot.foreman'))
    const readText = async () => JSON.stringify(await readStatus(postgresql))
    await expect.poll(readText, SOON).toContain('work_mem')
    expect(await readText()).not.toContain('statement_timeout')
  })

  test('locks a member of a removed team only if the password is older than the removal', async () => {
    await today.stop('SIGTERM')
    await onEachSite(async (site) => {
      await restoreDump(site.server, pathOf(`${site.engine}-removed-team.sql`))
      await expectCanRead(site, site.removedMember)
    })
    today = await start('today')
    await onEachSite((site) => expect.poll(() => admits(site, site.removedMember), SOON).toBe(false))
    await today.passes()
    await onEachSite((site) => expectCanRead(site, site.movedMember))
  })
}

async function expectAdminRotationFinishes({
  server,
  namespace,
  sets,
  adminSecrets: [secret],
}: Site): Promise<void> {
  const key = sets[0].spec.server.adminSecretKeys?.password ?? 'password'
  const prefix = key === 'password' ? '' : `${key}.`
  const { [key]: current, [`${prefix}next`]: next, [`${prefix}previous-1`]: previous, ...rest } = secret.data
  expect(await server.admits(ADMIN_USER, decode(current))).toBe(false)

  const flags = [`--namespace=${namespace}`, '--no-tunnel', `--kubeconfig=${cluster.plane.kubeconfig}`]
  const [node, ...args] = commandAt('today', CLOCK, ['rotate-admin', 'depot', ...flags])
  const { code, stdout, stderr } = await command(node, args)
  expect(code, stderr).toBe(0)
  for (const password of [current, next, previous]) expect(stdout + stderr).not.toContain(decode(password))

  const { data, metadata } = await reread(secret)
  expect(data).toEqual({
    ...rest,
    [key]: next,
    [`${prefix}previous-1`]: current,
    [`${prefix}previous-2`]: previous,
  })
  expect(Object.keys(metadata.annotations)).toEqual(['delivery.credentials.cozystack.io/admin-rotated-at'])
  expect(await server.admits(ADMIN_USER, decode(next))).toBe(true)
}

function checkLaterWork(): void {
  test('rotate-admin finishes the interrupted rotation, and keeps the previous passwords', () =>
    onEachSite(expectAdminRotationFinishes))

  test("minting replaces a person's password, and returns the stored tunnel", () =>
    onEachSite(async (site) => {
      const account = findAccount(site.accounts, 'depot.packers.noor')
      const { password, tunnel } = await issue(cluster, 'mint', account)
      expect(tunnel).toEqual(site.teams[0]?.shown.spec.tunnel)
      await expectCanRead(site, { username: account.username, password })
      expect(await admits(site, loginOf(site, account.credential)), site.engine).toBe(false)
    }))

  test('the Login rotates', async () => {
    controller = await startProgram(cluster.helperAt('today', CLOCK, namespaceFlags()), {
      ready: /"event":"started"/,
    })
    await onEachSite(async (site) => {
      // The Login would wait for this session.
      site.sessions.get('dispatch-b')?.close()
      await cluster.admin.change(urlOf(site.login), ({ spec }) => {
        spec.rotation = { request: 'again' }
      })
      await expect
        .poll(async () => (await reread(site.login)).status, SOON)
        .toSatisfy(({ active, retiring }) => active.name === 'depot.dispatch-a' && !retiring)
      await expect.poll(() => admits(site, loginOf(site, 'depot.dispatch-b')), SOON).toBe(false)
      const { data } = await reread(site.loginSecret)
      expect(decode(data['user.properties'])).toBe('user=dispatch-a')
      await expectCanRead(site, { username: 'dispatch-a', password: decode(data.password) })
    })
  })

  test("the pooler's schema has followed those changes", expectPoolerInSync)

  test(
    'the steps in the import folder move a Deployment, a kept user and a Helm release',
    { timeout: 600_000 },
    () => expectImportFinishes(cluster, postgresql.server, WIKI),
  )
}

/** Call it once in a test file. */
export function checkFormat7(getCluster: OnDemand<RealCluster>, servers: Servers): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    sites = await Promise.all(storedRotations.map((stored) => openSite(stored, servers)))
    postgresql = sites.find(({ engine }) => engine === 'postgresql') as Site
  }, 900_000)
  afterAll(() => Promise.all([today?.stop(), released?.stop(), controller?.stop()]))

  checkTakeover()
  checkStoredRecords()
  checkLaterWork()
}
