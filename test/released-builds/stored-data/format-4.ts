/**
 * An upgrade from format 4, on a real API server and one server of each kind. Today's operator takes the users over,
 * and then the released one runs beside it. The tests build on each other.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { type Client, runOnce } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import {
  loadSets,
  type StoredAccount,
  type StoredSets,
  storedSets,
  usersIn,
} from '../../support/samples/stored-account-sets.ts'
import { sized } from '../../support/soak.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { createAdminSecret, credentialsIn, factsIn, type Operator, startOperator } from '../operator.ts'
import {
  connectAsOperator,
  isAlive,
  observe,
  parseNote,
  type Servers,
  SOON,
  type StoredServer,
} from '../stored-server.ts'
import { expectLoginsTakenOver } from './format-4-logins.ts'

const ROUNDS = sized({ usual: 2, soak: 25 })
/** On a busy machine, a round on three servers can take most of a minute. */
const FOR_ALL_ROUNDS = { timeout: ROUNDS * 120_000 }

/** One kind of server with its samples. */
interface Site extends StoredSets {
  readonly server: StoredServer
  /** By user name. They were opened before any operator started. */
  readonly sessions: ReadonlyMap<string, Client>
}

let cluster: RealCluster
let sites: readonly Site[]
let today: Operator
let released: Operator

async function openSites(getCluster: OnDemand<RealCluster>, servers: Servers): Promise<void> {
  async function install(): Promise<void> {
    cluster = await getCluster()
    await cluster.install('today')
  }
  const isInstalled = install()
  async function openSite(stored: StoredSets): Promise<Site> {
    const empty = await servers[stored.engine]()
    // On PostgreSQL 16 and newer, a login may change only the users that it has created.
    await runOnce(await connectAsOperator(empty), usersIn(stored))
    const server = await observe(empty)
    await isInstalled
    const sets = await loadSets(cluster.admin, stored)
    for (const set of sets) await createAdminSecret(cluster.admin, set, server)
    return { ...stored, sets, server, sessions: await openSessions(stored, server) }
  }
  const opening = Promise.all(storedSets.map(openSite))
  await Promise.all([opening, isInstalled])
  sites = await opening
}

/** The AccountSet `behind` has work left, and the others have none. */
const isBehind = ({ credential }: StoredAccount) => credential.startsWith('behind.')
/** Another AccountSet has adopted its user, so the password in its Secret has ended. */
const isFormerOwner = ({ credential }: StoredAccount) => credential === 'legacy.taken'

async function openSessions({ accounts }: StoredSets, server: StoredServer) {
  const sessions = new Map<string, Client>()
  for (const account of accounts) {
    const { credential, username, password, oldPassword } = account
    const isLocked = credential.startsWith('behind.unfinished')
    if (isLocked || isFormerOwner(account)) continue
    const working = isBehind(account) ? (oldPassword ?? password) : password
    if (working) sessions.set(username, await server.connect(username, working))
  }
  return sessions
}

const onEachSite = (check: (site: Site) => Promise<void>) => Promise.all(sites.map(check))

const start = (version: Version) =>
  startOperator(cluster, version, { sets: sites.flatMap(({ sets }) => sets) })

const readSet = ({ engine }: Site, name: string) => cluster.admin.get(`${setsIn(engine)}/${name}`)
const credentialPath = ({ engine }: Site, name: string) => `${credentialsIn(engine)}/${name}`

/** Mints or revokes, and waits until the Credential says that it is applied. Returns the password. */
async function issue(site: Site, verb: 'mint' | 'revoke', name: string): Promise<string> {
  const path = credentialPath(site, name)
  const { status } = await cluster.admin.create(`${path}/${verb}`, {})
  const readApplied = async () => (await cluster.admin.get(path)).status.conditions[0]
  await expect.poll(readApplied, SOON).toMatchObject({ status: 'True' })
  return status.password
}

/** Mints a password, logs in, and revokes it. */
async function mintAndRevoke(site: Site, credential: string, username: string): Promise<void> {
  const password = await issue(site, 'mint', credential)
  const session = await site.server.connect(username, password)
  await issue(site, 'revoke', credential)
  expect([await isAlive(session), await site.server.admits(username, password)], site.engine).toEqual([
    false,
    false,
  ])
}

/** The only statement that a settled user may get, and only once. */
const STOPS_EXPIRY = /^ALTER USER \S+ PASSWORD EXPIRE NEVER$/

async function expectUntouched(site: Site, accounts: Site['accounts']): Promise<void> {
  const { server, sessions } = site
  const writesTo = await server.readWrites()
  for (const account of accounts) {
    const { credential, username, password, oldPassword, note } = account
    const where = `${site.engine}: ${credential}`
    const [first = '', ...others] = writesTo(username)
    expect.soft(STOPS_EXPIRY.test(first) ? others : writesTo(username), where).toEqual([])
    expect.soft(await server.readNote(username), where).toEqual(parseNote(note))
    if (oldPassword) expect.soft(await server.admits(username, oldPassword), where).toBe(false)
    if (password && !isFormerOwner(account))
      expect
        .soft([await server.admits(username, password), await isAlive(sessions.get(username))], where)
        .toEqual([true, true])
  }
}

const settledIn = ({ accounts }: Site) => accounts.filter((account) => !isBehind(account))

function checkTakeover(): void {
  test('reads every field of each stored AccountSet under the new CRD', () =>
    onEachSite(async (site) => {
      for (const { metadata, spec, status } of site.sets) {
        const stored = await readSet(site, metadata.name)
        expect([stored.spec, stored.status.users], metadata.name).toEqual([spec, status.users])
      }
    }))

  test("waits for the released operator's lock on a user", async () => {
    const locks = await Promise.all(sites.map(({ server, lock }) => server.takeLock(lock.key)))
    onTestFinished(() => {
      for (const { close } of locks) close()
    })
    today = await start('today')
    await onEachSite(async (site) => {
      const { username } = site.lock
      const readUsers = async () => (await readSet(site, 'behind')).status.users
      // The Secret gets a new version when the operator notes its access level.
      async function hasTried(): Promise<boolean> {
        const { metadata } = await cluster.admin.get(credentialPath(site, `behind.${username}`))
        return (await readUsers()).some(
          (row: Anything) => row.username === username && row.secretVersion === metadata.resourceVersion,
        )
      }
      await expect.poll(hasTried, SOON).toBe(true)
      expect(await readUsers()).toContainEqual(expect.objectContaining({ username, state: 'Pending' }))
      expect(await site.server.passwordChanges(username), site.engine).toEqual([])
    })
  })

  test('finishes the pending work of the released operator exactly once', () =>
    onEachSite(async (site) => {
      const { server, sessions, engine } = site
      const readReady = async () => (await readSet(site, 'behind')).status.conditions[0]
      await expect.poll(readReady, SOON).toMatchObject({ reason: 'Applied' })

      for (const { credential, username, password, oldPassword, note } of site.accounts.filter(isBehind)) {
        const where = `${engine}: ${credential}`
        if (oldPassword) expect.soft(await server.admits(username, oldPassword), where).toBe(false)
        if (password)
          expect.soft(await server.admits(username, password), where).toBe(username !== 'late-removal')
        const { unfinishedRevokeId: begun } = JSON.parse(note).mintonce
        const { revokeId, unfinishedRevokeId } = await server.readNote(username)
        if (begun) expect.soft([revokeId, unfinishedRevokeId], where).toEqual([begun, undefined])
      }
      for (const [username, changes, keepsSession] of [
        ['late-mint', ['set'], true],
        ['late-revoke', ['ended'], false],
        ['late-revoke-and-mint', ['ended', 'set'], false],
        ['late-removal', ['ended'], false],
      ] as const) {
        const found = [await server.passwordChanges(username), await isAlive(sessions.get(username))]
        expect.soft(found, `${engine}: ${username}`).toEqual([changes, keepsSession])
      }
    }))

  test('leaves every settled user, its Secret and its state unchanged', async () => {
    await today.passes()
    await onEachSite(async (site) => {
      await expectUntouched(site, settledIn(site))
      for (const set of site.sets.filter(({ metadata }) => metadata.name !== 'behind'))
        expect.soft(factsIn(await readSet(site, set.metadata.name))).toEqual(factsIn(set))
    })
    expect(new Set(today.writes().filter((call) => call.includes('/secrets')))).toEqual(
      new Set(
        sites.map(({ engine }) => `DELETE /api/v1/namespaces/${engine}/secrets/behind.late-removal.account`),
      ),
    )
  })
}

function checkBeside(): void {
  const bothPass = () => Promise.all([today.passes(), released.passes()])

  /** Every write to the users of these servers so far. */
  const readAllWrites = () =>
    Promise.all(
      sites.map(async ({ server, accounts }) => {
        const writesTo = await server.readWrites()
        return accounts.flatMap(({ username }) => writesTo(username))
      }),
    )

  /**
   * In `shop`, a Login waits for sessions, so each pass reports when it has counted them. The two versions may word the
   * warnings on PostgreSQL and the error in `legacy` differently, and then take turns at replacing them.
   */
  const statusWritesOf = ({ statusChanges }: Operator) =>
    statusChanges().filter((path) =>
      /namespaces\/(mysql|mariadb)\/accountsets\/(?!(shop|legacy)\/)/.test(path),
    )

  const readAllFacts = () =>
    Promise.all(
      sites.flatMap((site) => site.sets.map(({ metadata }) => readSet(site, metadata.name).then(factsIn))),
    )

  test("neither repeats nor undoes the other's work, in the database or in the users' states", async () => {
    await onEachSite((site) => mintAndRevoke(site, 'behind.late-revoke', 'late-revoke'))
    await today.passes()
    const before = {
      database: await readAllWrites(),
      status: statusWritesOf(today),
      facts: await readAllFacts(),
    }
    released = await start(LAST_RELEASE)
    await bothPass()
    expect(await readAllWrites()).toEqual(before.database)
    expect([statusWritesOf(today), statusWritesOf(released)]).toEqual([before.status, []])
    expect(await readAllFacts()).toEqual(before.facts)
  })

  test('each new password and each revocation is applied exactly once', FOR_ALL_ROUNDS, async () => {
    const racing = { 'orders.unissued': 'unissued', 'orders.revoked': 'revoked' }
    const rounds = Array.from({ length: ROUNDS }, () => ['set', 'ended'])
    await onEachSite(async (site) => {
      for (const _ of rounds)
        await Promise.all(Object.entries(racing).map((names) => mintAndRevoke(site, ...names)))
    })
    await bothPass()
    await onEachSite(async (site) => {
      for (const username of Object.values(racing))
        expect(await site.server.passwordChanges(username), `${site.engine}: ${username}`).toEqual(
          rounds.flat(),
        )
      await expectUntouched(
        site,
        settledIn(site).filter(({ credential }) => !(credential in racing)),
      )
    })
  })

  test('the current Login controller leaves settled Logins alone, and finishes the others', () =>
    expectLoginsTakenOver(cluster, sites))
}

/** Call it once in a test file, and before anything else creates an AccountSet. */
export function checkFormat4(getCluster: OnDemand<RealCluster>, servers: Servers): void {
  beforeAll(() => openSites(getCluster, servers), 900_000)
  afterAll(() => Promise.all([today?.stop(), released?.stop()]))

  describe("today's operator", checkTakeover)
  describe('alongside the operator of the last release', checkBeside)
}
