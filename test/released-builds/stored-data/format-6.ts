/**
 * An upgrade from format 6, on a real API server and one server of each kind: grant markers, copied settings, removed
 * and stray users, and an import folder. The tests build on each other.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { type Client, type DatabaseServer, type Login, runOnce } from '../../support/databases/server.ts'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { findAccount, loadSets, type StoredAccount } from '../../support/samples/stored-account-sets.ts'
import {
  madeAt,
  pathOf,
  type StoredGrants,
  storedGrants,
  superuser,
} from '../../support/samples/stored-grants.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { deliverOnce, issue, waitUntilApplied } from '../calls.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { createAdminSecret, factsIn, type Operator, startOperator } from '../operator.ts'
import { listPrivileges } from '../privileges.ts'
import {
  isAlive,
  observe,
  recordWrites,
  restoreDump,
  type Servers,
  SOON,
  type StoredServer,
} from '../stored-server.ts'
import { expectImportApplies, IMPORTED } from './format-6-import.ts'
import { expectedReach, findReach, type Level } from './format-6-privileges.ts'

/** One kind of server with its samples. */
interface Site extends StoredGrants {
  readonly server: StoredServer
  /** By username. They were opened before any operator started. */
  readonly sessions: ReadonlyMap<string, Client>
  readonly privilegesAtStart: readonly string[]
}

let cluster: RealCluster
let sites: readonly Site[]
let postgresql: Site
let today: Operator
let released: Operator

const CLOCK = Date.parse(madeAt)
/** The stray user's password has expired by then, and no other has. */
const AFTER_STRAY_EXPIRY = Date.parse('2080-01-01T00:00:00Z')

const onEachSite = (check: (site: Site) => Promise<void>) => Promise.all(sites.map(check))
const setPath = ({ namespace }: Site, name: string) => `${setsIn(namespace)}/${name}`
const readStatus = async (site: Site, name: string) => (await cluster.admin.get(setPath(site, name))).status
const admits = ({ server }: Site, { username, password }: Login) => server.admits(username, password)

function start(version: Version, time = CLOCK): Promise<Operator> {
  const flags = [...sites.map(({ namespace }) => namespace), IMPORTED].map((name) => `--namespace=${name}`)
  return startOperator(cluster, version, { sets: sites.flatMap(({ sets }) => sets), flags, time })
}

const restore = (server: DatabaseServer, suffix = '') =>
  restoreDump(server, pathOf(`${server.endpoint.engine}${suffix}.sql`))

async function listAllPrivileges(server: StoredServer): Promise<readonly string[]> {
  const databases = server.endpoint.engine === 'postgresql' ? ['store', 'store_queue', 'ledger'] : ['store']
  const lines: string[] = []
  for (const database of databases)
    for (const line of await listPrivileges(server, database)) lines.push(`${database}: ${line}`)
  return lines
}

async function openSite(stored: StoredGrants, servers: Servers): Promise<Site> {
  const { admin } = cluster
  const empty = await servers[stored.engine]()
  await restore(empty)
  // The AccountSet `ledger` logs in as the superuser, so the log needs those statements too.
  if (stored.engine === 'postgresql')
    await empty.asAdmin(`ALTER ROLE ${superuser.username} SET log_statement = 'all'`)
  const server = await observe(empty)

  const sets = await loadSets(admin, stored)
  for (const set of sets) {
    const login = set.metadata.name === 'ledger' ? superuser : {}
    await createAdminSecret(admin, set, { endpoint: { ...server.endpoint, ...login } })
  }
  const load = loaderOf(admin)
  for (const object of [stored.login, stored.loginSecret]) await load(object)

  const sessions = new Map<string, Client>()
  for (const { username, password } of [...stored.accounts, stored.strayUser, stored.otherUser])
    if (password) sessions.set(username, await server.connect(username, password))
  return { ...stored, sets, server, sessions, privilegesAtStart: await listAllPrivileges(server) }
}

/** The password must give exactly the privileges of the account's stored access level. */
async function expectLevel(site: Site, { credential }: StoredAccount, login: Login): Promise<void> {
  const [set = '', entry = ''] = credential.split('.')
  const { accounts, teams = [] } = site.sets.find(({ metadata }) => metadata.name === set).spec
  const level: Level = [...accounts, ...teams].find(({ name }) => name === entry.replace(/-[ab]$/, '')).access
  expect
    .soft(await findReach(site.server, set, login), `${site.engine}: ${credential}`)
    .toEqual(expectedReach(site.server, set, level))
}

async function expectPasswordsAsStored(site: Site): Promise<void> {
  for (const account of site.accounts) {
    const { username, password, oldPassword } = account
    if (password) await expectLevel(site, account, { username, password })
    if (oldPassword)
      expect.soft(await site.server.admits(username, oldPassword), `${site.engine}: ${username}`).toBe(false)
  }
}

/** The operator derives these from the server. When they are back, it has inspected the server itself. */
const FINDINGS = ['warnings', 'missingRights', 'strayUsers', 'otherUsers']

const forgetFindings = (site: Site, name: string) =>
  cluster.admin.change(`${setPath(site, name)}/status`, (set) => {
    set.status = JSON.parse(JSON.stringify(set.status), (key, value) =>
      FINDINGS.includes(key) ? undefined : value,
    )
  })

async function waitForFindings(site: Site, { metadata, status }: Anything): Promise<void> {
  const listFindings = ({ users, strayUsers = [], otherUsers }: Anything) => ({
    lackPrivileges: users.flatMap(({ username, missingRights }: Anything) => (missingRights ? username : [])),
    strays: strayUsers.map(({ username }: Anything) => username),
    hasOtherUsers: otherUsers?.count >= status.otherUsers.count,
  })
  const readFindings = async () => listFindings(await readStatus(site, metadata.name))
  await expect.poll(readFindings, { ...SOON, message: site.engine }).toEqual(listFindings(status))
}

/** A later version may add fields to a database's marker. The tests of an idle operator show that it does so only once. */
const UPDATES_DATABASE_MARKER = /^COMMENT ON ROLE "\w+_mintonce" IS [^;]*$/

function checkTakeover(): void {
  const onEachSet = (check: (site: Site, set: Anything) => Promise<unknown>) =>
    Promise.all(sites.flatMap((site) => site.sets.map((set) => check(site, set))))

  test("today's CRD keeps every field of the stored AccountSets", () =>
    onEachSet(async (site, { metadata, spec, status }) => {
      const stored = await cluster.admin.get(setPath(site, metadata.name))
      expect(stored.spec).toEqual(spec)
      expect(stored.status).toEqual({ ...status, observedGeneration: 1, conditions: expect.any(Array) })
    }))

  test("today's operator reports the hidden tables and the stray user, and changes no user, privilege or Secret", async () => {
    await onEachSet((site, { metadata }) => forgetFindings(site, metadata.name))
    const writes = await recordWrites(sites, async () => {
      today = await start('today')
      await onEachSet(waitForFindings)
      await today.passes()
    })
    expect(writes.filter((statement) => !UPDATES_DATABASE_MARKER.test(statement))).toEqual([])
    expect(today.writes().filter((call) => call.includes('/secrets'))).toEqual([])
    await onEachSet(async (site, set) => {
      const status = await readStatus(site, set.metadata.name)
      expect([factsIn({ status }), status.removed]).toEqual([factsIn(set), set.status.removed])
    })
  })

  test('live passwords keep their privileges, revoked ones fail, and hidden tables stay hidden', () =>
    onEachSite(async (site) => {
      await expectPasswordsAsStored(site)
      expect(await listAllPrivileges(site.server), site.engine).toEqual(site.privilegesAtStart)
    }))

  test('no session is terminated, and the users without an entry can still log in', () =>
    onEachSite(async (site) => {
      for (const [username, session] of site.sessions)
        expect.soft(await isAlive(session), `${site.engine}: ${username}`).toBe(true)
      for (const login of [site.strayUser, site.otherUser])
        expect.soft(await admits(site, login), `${site.engine}: ${login.username}`).toBe(true)
    }))

  test("a revoked user's own setting is reported, and the copied settings are not", async () => {
    const status = JSON.stringify(await readStatus(postgresql, 'store'))
    expect(status).toContain('lock_timeout')
    expect(status).not.toMatch(/work_mem|IN DATABASE \S+ RESET/)
  })

  test('the operator of the last release runs alongside it, and neither writes to a server', async () => {
    const writes = await recordWrites(sites, async () => {
      released = await start(LAST_RELEASE)
      await Promise.all([today.passes(), released.passes()])
    })
    expect(await released.stop('SIGTERM')).toBe(0)
    expect(writes).toEqual([])
  })

  test("today's Login controller leaves the Login's Secret unchanged", async () => {
    const before = await Promise.all(sites.map(readLoginSecret))
    await deliverOnce(cluster, sites, CLOCK)
    expect(await Promise.all(sites.map(readLoginSecret))).toEqual(before)
  })
}

const readLoginSecret = ({ loginSecret }: Site) =>
  cluster.admin.get(`${collectionOf(loginSecret)}/${loginSecret.metadata.name}`)

async function queryOnPostgresql({ username, password = '' }: Partial<Login>, database: string, sql: string) {
  const client = await postgresql.server.connect(String(username), password, { database })
  return client.query(sql).finally(client.close)
}

function checkStoredRecords(): void {
  test("grants an administrator's new table, and still withholds the marked ones", async () => {
    await runOnce(
      await postgresql.server.connect(superuser.username, superuser.password, { database: 'ledger' }),
      'CREATE TABLE receipts (id int)',
    )
    // A change of the spec makes the operator inspect the database at once.
    await cluster.admin.change(setPath(postgresql, 'ledger'), ({ spec }) => {
      spec.accounts.push({ name: 'newcomer', access: 'read' })
    })
    const accountant = findAccount(postgresql.accounts, 'ledger.accountant')
    await expect.poll(() => queryOnPostgresql(accountant, 'ledger', 'TABLE receipts'), SOON).toEqual([])
    await expectPasswordsAsStored(postgresql)
  })

  test('removes the copied settings from a user that gets another access level', async () => {
    const viewer = findAccount(postgresql.accounts, 'store.viewer')
    const sql = `SELECT name FROM pg_settings WHERE source IN ('user', 'database user') ORDER BY name`
    const listSettings = async () => (await queryOnPostgresql(viewer, 'store', sql)).map(({ name }) => name)
    expect(await listSettings()).toEqual(['search_path', 'statement_timeout', 'work_mem'])

    await cluster.admin.change(setPath(postgresql, 'store'), ({ spec }) => {
      spec.accounts.find(({ name }: Anything) => name === 'viewer').access = 'write'
    })
    await expect.poll(listSettings, SOON).toEqual([])
  })

  test('locks the users in status.removed after a restore has revived their passwords', async () => {
    await today.stop('SIGTERM')
    const sessions: Client[] = []
    await onEachSite(async ({ server, removedUsers }) => {
      await restore(server, '-before-removal')
      for (const { username, password } of removedUsers)
        sessions.push(await server.connect(username, password))
    })

    today = await start('today')
    await expect.poll(() => Promise.all(sessions.map(isAlive)), SOON).not.toContain(true)
    await onEachSite(async (site) => {
      for (const login of site.removedUsers)
        expect.soft(await admits(site, login), `${site.engine}: ${login.username}`).toBe(false)
      expect.soft(await admits(site, site.strayUser), site.engine).toBe(true)
    })
  })
}

function checkLaterWork(): void {
  test('minting replaces the password of an account or a person, with the same user and privileges', () =>
    onEachSite(async (site) => {
      const names = ['store.clerk', 'store.auditor', 'store.support.maria']
      for (const name of site === postgresql ? [...names, 'ledger.bookkeeper'] : names) {
        const account = findAccount(site.accounts, name)
        const { username, password: before = account.oldPassword ?? '' } = account
        const { password } = await issue(cluster, 'mint', account)
        await expectLevel(site, account, { username, password })
        expect.soft(await site.server.admits(username, before), `${site.engine}: ${name}`).toBe(false)
      }
    }))

  test('the Login rotates', async () => {
    await onEachSite(async ({ login, sessions }) => {
      // The Login would wait for this session.
      sessions.get('checkout-b')?.close()
      await cluster.admin.change(`${collectionOf(login)}/checkout`, ({ spec }) => {
        spec.rotation = { request: 'again' }
      })
    })
    await deliverOnce(cluster, sites, CLOCK)
    await onEachSite(async (site) => {
      const { data } = await readLoginSecret(site)
      const next = findAccount(site.accounts, 'store.checkout-a')
      await expectLevel(site, next, { username: next.username, password: decode(data.password) })
      const { credential, username, password = '' } = findAccount(site.accounts, 'store.checkout-b')
      await waitUntilApplied(cluster, site.namespace, credential)
      expect(await site.server.admits(username, password), site.engine).toBe(false)
    })
  })

  test('the import folder passes check, and its steps move both applications', () =>
    expectImportApplies(cluster, postgresql.server))

  test('the idle operator then writes nothing, to a server or to Kubernetes', async () => {
    await today.passes()
    const before = today.writes()
    expect(await recordWrites(sites, today.passes)).toEqual([])
    expect(today.writes()).toEqual(before)
  })

  test('locks the stray user once the expiresAt in its ownership marker has passed', async () => {
    await today.stop('SIGTERM')
    today = await start('today', AFTER_STRAY_EXPIRY)
    await onEachSite(async (site) => {
      await expect.poll(() => admits(site, site.strayUser), { ...SOON, message: site.engine }).toBe(false)
      expect(await admits(site, site.otherUser), site.engine).toBe(true)
    })
  })
}

/** Call it once in a test file. */
export function checkFormat6(getCluster: OnDemand<RealCluster>, servers: Servers): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    sites = await Promise.all(storedGrants.map((stored) => openSite(stored, servers)))
    postgresql = sites.find(({ engine }) => engine === 'postgresql') as Site
  }, 900_000)
  afterAll(() => Promise.all([today?.stop(), released?.stop()]))

  checkTakeover()
  checkStoredRecords()
  checkLaterWork()
}
