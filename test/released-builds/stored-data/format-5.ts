/**
 * An upgrade from format 5, on a real API server and one server of each kind: teams, access levels and dual passwords.
 * The tests build on each other.
 */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import type { Client } from '../../support/databases/server.ts'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { findAccount, loadSets } from '../../support/samples/stored-account-sets.ts'
import { dumpOf, madeAt, type StoredTeams, storedTeams } from '../../support/samples/stored-teams.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { deliverOnce, issue, waitUntilApplied } from '../calls.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { createAdminSecret, credentialsIn, factsIn, type Operator, startOperator } from '../operator.ts'
import { listPrivileges } from '../privileges.ts'
import { isAlive, observe, parseNote, type Servers, SOON, type StoredServer } from '../stored-server.ts'

type Account = StoredTeams['accounts'][number]

/** One kind of server. `sets`, `teams` and `accounts` are the settled ones, which the cluster has from the start. */
interface Site extends StoredTeams {
  readonly server: StoredServer
  readonly behind: Pick<StoredTeams, 'sets' | 'teams' | 'accounts'>
  /** By Credential. They were opened before any operator started. */
  readonly sessions: ReadonlyMap<string, Client>
  readonly usersAtStart: readonly string[]
  readonly rightsAtStart: readonly string[]
}

let cluster: RealCluster
let sites: readonly Site[]
let today: Operator
let released: Operator

/** Where the clocks of the operator and the helper start. Thirty days later, the Secret of a revoked person would go. */
const CLOCK = Date.parse(madeAt)

const onEachSite = (check: (site: Site) => Promise<void>) => Promise.all(sites.map(check))
const readSet = ({ namespace }: Site, name: string) => cluster.admin.get(`${setsIn(namespace)}/${name}`)

function start(version: Version): Promise<Operator> {
  const flags = sites.map(({ namespace }) => `--namespace=${namespace}`)
  return startOperator(cluster, version, { sets: sites.flatMap(({ sets }) => sets), flags, time: CLOCK })
}

/** The AccountSet `behind` has work left, and the others have none. */
function select({ sets, teams, accounts }: StoredTeams, wantsBehind: boolean) {
  const fits = (name: string) => name.startsWith('behind') === wantsBehind
  return {
    sets: sets.filter(({ metadata }) => fits(metadata.name)),
    teams: teams.filter(({ credential }) => fits(credential)),
    accounts: accounts.filter(({ credential }) => fits(credential)),
  }
}

/** When a warning is back, the operator has looked for itself. */
const withoutWarnings = (sets: readonly Anything[]): Anything[] =>
  JSON.parse(JSON.stringify(sets), (key, value) => (key === 'warnings' ? undefined : value))

async function listUsers({ asAdmin, endpoint }: StoredServer): Promise<readonly string[]> {
  const isPostgresql = endpoint.engine === 'postgresql'
  const rows = await asAdmin(
    isPostgresql ? 'SELECT rolname AS name FROM pg_roles' : 'SELECT User AS name FROM mysql.user',
  )
  return rows.map(({ name }) => String(name)).sort()
}

async function openSite(stored: StoredTeams, servers: Servers): Promise<Site> {
  const { admin } = cluster
  const empty = await servers[stored.engine]()
  // Only psql can run the dump of PostgreSQL.
  if (stored.engine === 'postgresql') await empty.restore(dumpOf(stored))
  else await empty.asAdmin(await readFile(dumpOf(stored), 'utf8'))
  const server = await observe(empty)

  const { sets, teams, accounts } = select(stored, false)
  const loaded = await loadSets(admin, { sets: withoutWarnings(sets), teams, accounts })
  for (const set of stored.sets) await createAdminSecret(admin, set, server)
  const load = loaderOf(admin)
  for (const object of [stored.clientsCa, stored.login, stored.loginSecret]) await load(object)

  const sessions = new Map<string, Client>()
  for (const { credential, username, password } of accounts)
    if (password) sessions.set(credential, await server.connect(username, password))
  const usersAtStart = await listUsers(server)
  return {
    ...stored,
    sets: loaded,
    teams,
    accounts,
    behind: select(stored, true),
    server,
    sessions,
    usersAtStart,
    rightsAtStart: await listPrivileges(server, 'shop'),
  }
}

/** None of them changes anything that another one would notice. */
const ATTEMPTS = {
  read: 'SELECT * FROM orders',
  readSalaries: 'SELECT * FROM salaries',
  write: 'DELETE FROM orders WHERE id = 2',
  migrate: 'CREATE TABLE attempt (id int); DROP TABLE attempt',
}

/** What a login can do in the database `shop`. */
async function tryOut({ server }: Site, username: string, password: string): Promise<readonly string[]> {
  const client = await server.connect(username, password, { database: 'shop' })
  const allowed: string[] = []
  for (const [name, sql] of Object.entries(ATTEMPTS)) {
    try {
      await client.query(sql)
      allowed.push(name)
    } catch (error) {
      if (!/permission denied|command denied/.test(String(error))) throw error
    }
  }
  client.close()
  return allowed
}

/** Only PostgreSQL can hide a table, and it is hidden only from `read`. */
const allowedAt = ({ engine }: Site, level: 'read' | 'write' | 'owner') =>
  ({
    read: engine === 'postgresql' ? ['read'] : ['read', 'readSalaries'],
    write: ['read', 'readSalaries', 'write'],
    owner: ['read', 'readSalaries', 'write', 'migrate'],
  })[level]

function levelOf({ sets }: Site, { credential }: Account) {
  const [set, entry = ''] = credential.split('.')
  const { accounts, teams = [] } = sets.find(({ metadata }) => metadata.name === set).spec
  return [...accounts, ...teams].find(({ name }) => name === entry.replace(/-[ab]$/, '')).access
}

/** The passwords, the sessions, the rights and the notes of the settled users. */
async function expectAsStored(site: Site): Promise<void> {
  const { server, sessions, engine } = site
  for (const account of site.accounts) {
    const { credential, username, password, oldPassword, note = '' } = account
    const where = `${engine}: ${credential}`
    expect.soft(await server.readNote(username), where).toEqual(parseNote(note))
    if (oldPassword) expect.soft(await server.admits(username, oldPassword), where).toBe(false)
    if (!password) continue
    expect.soft(await isAlive(sessions.get(credential)), where).toBe(true)
    if (credential !== 'lost.survivor')
      expect
        .soft(await tryOut(site, username, password), where)
        .toEqual(allowedAt(site, levelOf(site, account)))
  }
  for (const [name, note] of Object.entries(site.databaseNotes))
    expect.soft(await server.readNote(name), `${engine}: ${name}`).toEqual(parseNote(note))
}

async function expectSameRights({ server, engine, rightsAtStart }: Site): Promise<void> {
  expect(rightsAtStart.join(), engine).toContain('reader')
  expect(await listPrivileges(server, 'shop'), engine).toEqual(rightsAtStart)
}

/** Whether this is a statement of `tryOut`. */
const isHarmless = (statement: string) =>
  Object.values(ATTEMPTS).some((attempt) => attempt.includes(statement.trim().replace(/;$/, '')))

async function expectIdle(...operators: readonly Operator[]): Promise<void> {
  await Promise.all(operators.map(({ passes }) => passes()))
  await onEachSite(async (site) => {
    const writes = await site.server.readAllWrites()
    expect
      .soft(
        writes.filter((statement) => !isHarmless(statement)),
        site.engine,
      )
      .toEqual([])
    for (const set of site.sets) {
      const { name } = set.metadata
      // Only today's operator reports the lost database in the condition.
      const own = name === 'lost' ? { conditions: expect.any(Array) } : {}
      expect.soft(factsIn(await readSet(site, name))).toEqual({ ...factsIn(set), ...own })
    }
  })
  for (const { writes } of operators) expect(writes().filter((call) => call.includes('/secrets'))).toEqual([])
}

const readLoginSecret = ({ loginSecret }: Site) =>
  cluster.admin.get(`${collectionOf(loginSecret)}/${loginSecret.metadata.name}`)

function checkIdleTakeover(): void {
  test('the current CRDs keep every field of the stored AccountSets and Logins', () =>
    onEachSite(async (site) => {
      for (const { metadata, spec, status } of site.sets) {
        const stored = await readSet(site, metadata.name)
        const found = [stored.spec, stored.status.users, stored.status.teams]
        expect(found, metadata.name).toEqual([spec, status.users, status.teams])
      }
      expect((await cluster.admin.get(`${collectionOf(site.login)}/web`)).spec).toEqual(site.login.spec)
    }))

  test("today's operator notices the hidden table and the lost database, and writes nothing", async () => {
    today = await start('today')
    await onEachSite(async (site) => {
      const readWarnings = (set: string) => async () =>
        String((await readSet(site, set)).status.users[0].warnings)
      await expect.poll(readWarnings('lost'), SOON).toMatch(/lost_database/)
      await expect
        .poll(async () => (await readSet(site, 'lost')).status.conditions, SOON)
        .toMatchObject([{ status: 'False', reason: 'NotPrepared' }])
      if (site.engine === 'postgresql') await expect.poll(readWarnings('orders'), SOON).toMatch(/shop_read/)
    })
    await expectIdle(today)
  })

  test('every password logs in with its previous privileges, and the hidden table stays hidden', () =>
    onEachSite(expectAsStored))

  test('no user or access level has gained or lost a privilege', () => onEachSite(expectSameRights))

  test('the operator of the last release runs alongside it, and neither writes', async () => {
    released = await start(LAST_RELEASE)
    await expectIdle(today, released)
    expect(await released.stop('SIGTERM')).toBe(0)
  })

  test("the current Login controller leaves the Login's Secret unchanged", async () => {
    const before = await Promise.all(sites.map(readLoginSecret))
    await deliverOnce(cluster, sites, CLOCK)
    expect(await Promise.all(sites.map(readLoginSecret))).toEqual(before)
  })
}

/** Each change of an AccountSet makes the operator look into its database again. */
function checkLaterLooks(): void {
  async function changeOrders(site: Site, change: (spec: Anything) => void): Promise<void> {
    await cluster.admin.change(`${setsIn(site.namespace)}/orders`, ({ spec }) => change(spec))
    async function isApplied(): Promise<boolean> {
      const { metadata, status } = await readSet(site, 'orders')
      return status.observedGeneration === metadata.generation && status.conditions[0].status === 'True'
    }
    await expect.poll(isApplied, SOON).toBe(true)
  }

  test('the hidden table stays hidden when the AccountSet names its owner, and when it stops doing so', () =>
    onEachSite(async (site) => {
      if (site.engine !== 'postgresql') return
      // A changed `server` reopens the database, and the status has no warnings until the operator has inspected it.
      // The absence of one warning therefore proves nothing unless the hidden table's warning is back.
      async function listFindings(): Promise<readonly string[]> {
        const users = JSON.stringify((await readSet(site, 'orders')).status.users)
        return ['salaries', 'absent'].filter((name) => users.includes(name))
      }
      await changeOrders(site, ({ server }) => Object.assign(server, { owners: ['shop_owner', 'absent'] }))
      await expect.poll(listFindings, SOON).toEqual(['salaries', 'absent'])
      await expectSameRights(site)

      await changeOrders(site, ({ server }) => Object.assign(server, { owners: undefined }))
      await expect.poll(listFindings, SOON).toEqual(['salaries'])
      await expectSameRights(site)
      await expectAsStored(site)
    }))

  test("a member's Credential names the hidden table, and has no SQL", () =>
    onEachSite(async (site) => {
      if (site.engine !== 'postgresql') return
      const { credential } = findAccount(site.accounts, 'orders.analysts.maria')
      const { status } = await cluster.admin.get(`${credentialsIn(site.namespace)}/${credential}`)
      expect(status.missingRights).toBe(
        'This user cannot read 1 table of "shop_owner", public.salaries. An administrator finds the remedy in the status of AccountSet orders.',
      )
    }))
}

function checkLaterWork(): void {
  test("revoking invalidates a member's password and session, and minting restores the same user and privileges", () =>
    onEachSite(async (site) => {
      const { server, sessions, accounts } = site
      const maria = findAccount(accounts, 'orders.analysts.maria')
      await issue(cluster, 'revoke', maria)
      expect(await server.admits(maria.username, maria.password ?? ''), site.engine).toBe(false)
      expect(await isAlive(sessions.get(maria.credential)), site.engine).toBe(false)
      const inOtherTeam = findAccount(accounts, 'orders.editors.maria')
      expect(await isAlive(sessions.get(inOtherTeam.credential)), site.engine).toBe(true)

      const { username, password } = await issue(cluster, 'mint', maria, { reason: 'back again' })
      expect(username).toBe(maria.username)
      expect(await tryOut(site, username, password), site.engine).toEqual(allowedAt(site, 'read'))
    }))

  test('revoking one of two passwords keeps the other, and minting adds a second one again', () =>
    onEachSite(async (site) => {
      const { server, sessions, accounts, engine } = site
      if (engine === 'postgresql') return
      const [a, b] = [findAccount(accounts, 'orders.both-a'), findAccount(accounts, 'orders.both-b')]
      const admits = (password = '') => server.admits(a.username, password)
      await issue(cluster, 'revoke', b, { force: true })
      const found = [
        await admits(a.password),
        await admits(b.password),
        await isAlive(sessions.get(b.credential)),
      ]
      expect(found, engine).toEqual([true, false, false])

      const { password } = await issue(cluster, 'mint', b, { force: true })
      expect([await admits(a.password), await admits(password)], engine).toEqual([true, true])
    }))

  test('the Login rotates, and its Secret keeps its TLS options', async () => {
    await onEachSite(async ({ login }) => {
      await cluster.admin.change(`${collectionOf(login)}/web`, ({ spec }) => {
        spec.rotation = { request: 'again' }
      })
    })
    // With two users, the Login would wait for this session.
    for (const { sessions } of sites) sessions.get('orders.web-b')?.close()
    await deliverOnce(cluster, sites, CLOCK)
    await onEachSite(async (site) => {
      const [old, now] = [site.loginSecret.data, (await readLoginSecret(site)).data]
      const [username, password] = [decode(now.username), decode(now.password)]
      expect(await tryOut(site, username, password), site.engine).toEqual(allowedAt(site, 'owner'))
      await waitUntilApplied(cluster, site.namespace, 'orders.web-b')
      expect(await site.server.admits(decode(old.username), decode(old.password)), site.engine).toBe(false)
      for (const [key, value] of Object.entries<string>(old)) {
        const renewed = decode(value)
          .replace(decode(old.password), password)
          .replace(decode(old.username), username)
        expect.soft(decode(now[key]), `${site.engine}: ${key}`).toBe(renewed)
      }
    })
  })

  test('no new user was created, and the lost database was not recreated', () =>
    onEachSite(async ({ server, engine, usersAtStart }) => {
      expect(await listUsers(server), engine).toEqual(usersAtStart)
      const list = engine === 'postgresql' ? 'SELECT datname FROM pg_database' : 'SHOW DATABASES'
      const databases = (await server.asAdmin(list)).flatMap((row) => Object.values(row))
      expect(
        databases.filter((name) => /^(shop|lost_)/.test(String(name))),
        engine,
      ).toEqual(['shop'])
    }))

  test("the operator finishes the released operator's pending work on a team", () =>
    onEachSite(async (site) => {
      const { server, behind, withoutSecret, engine } = site
      const admitsWithoutSecret = () => server.admits(withoutSecret.username, withoutSecret.password)
      expect(await admitsWithoutSecret(), engine).toBe(true)
      await loadSets(cluster.admin, behind)
      for (const { credential, username, password, oldPassword } of behind.accounts) {
        const where = `${engine}: ${credential}`
        await waitUntilApplied(cluster, site.namespace, credential)
        if (oldPassword) expect.soft(await server.admits(username, oldPassword), where).toBe(false)
        if (password)
          expect.soft(await tryOut(site, username, password), where).toEqual(allowedAt(site, 'read'))
      }
      await expect.poll(admitsWithoutSecret, SOON).toBe(false)
    }))
}

/** Call it once in a test file. */
export function checkFormat5(getCluster: OnDemand<RealCluster>, servers: Servers): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    sites = await Promise.all(storedTeams.map((stored) => openSite(stored, servers)))
  }, 900_000)
  afterAll(() => Promise.all([today?.stop(), released?.stop()]))

  checkIdleTakeover()
  checkLaterLooks()
  checkLaterWork()
}
