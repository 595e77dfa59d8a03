/**
 * An upgrade from format 8, on a real API server and one server of each kind with two replicas: revocations that have
 * skipped a replica, an address that is held back, and an import folder. The tests build on each other.
 */
import { hash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { changeServer } from '../../support/control-plane/confirmation.ts'
import { openPartition } from '../../support/databases/partition.ts'
import type { Client, DatabaseServer, Login } from '../../support/databases/server.ts'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import { findAccount, loadSets, markerOf } from '../../support/samples/stored-account-sets.ts'
import {
  imported,
  madeAt,
  pathOf,
  type StoredOutage,
  storedOutages,
} from '../../support/samples/stored-outage.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { deliverOnce, issue, waitUntilApplied } from '../calls.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { credentialsIn, factsIn, type Operator, startOperator } from '../operator.ts'
import {
  isAlive,
  observe,
  readServerId,
  recordWrites,
  replacePort,
  replacePortInSecret,
  restoreDump,
  type Servers,
  SOON,
  type StoredServer,
} from '../stored-server.ts'
import { expectImportFinishes, type ImportFolder } from './helm-import.ts'

type Host = keyof StoredOutage['ports']
/** By username and host. */
type Sessions = ReadonlyMap<string, Client>

/** One kind of server with its samples, which have the ports and ids of this test's servers. */
interface Site extends StoredOutage {
  readonly server: StoredServer
  /** The operator's route to the unchecked replica, which `ports.unchecked` bypasses. */
  readonly link: Awaited<ReturnType<typeof openPartition>>
  /** Opened with the revoked passwords, on the unchecked replica. */
  readonly revokedSessions: Sessions
  /** Opened with the live passwords, wherever no revocation is left to finish. */
  readonly liveSessions: Sessions
}

let cluster: RealCluster
let sites: readonly Site[]
let today: Operator
const started: { readonly stop: () => unknown }[] = []

const CLOCK = Date.parse(madeAt)
const HOSTS: readonly Host[] = ['primary', 'checked', 'unchecked']
const ATLAS: ImportFolder = {
  name: 'atlas',
  pathOf,
  imported,
  helmRelease: 'tiles',
  newUsers: { maps: 'browser-a', tiles: 'tiles-a', geocoder: 'atlas_geocoder' },
  findings: ['old-password:atlas/deployment/maps', 'unused-secret:atlas/geocoder-login'],
}

const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites.map(check))
const onEachSet = (check: (set: Anything) => Promise<unknown>) =>
  Promise.all(sites.flatMap(({ sets }) => sets).map(check))
const urlOf = (object: Anything) => `${collectionOf(object)}/${object.metadata.name}`
const reread = (object: Anything) => cluster.admin.get(urlOf(object))
const namespaceFlags = () =>
  [...sites.map(({ namespace }) => namespace), ATLAS.name].map((name) => `--namespace=${name}`)
const withUncheckedReplica = ({ accounts }: StoredOutage) =>
  accounts.filter((account) => markerOf(account).unchecked)

function stopAtEnd<T extends (typeof started)[number]>(running: T): T {
  started.push(running)
  return running
}

const start = async (version: Version): Promise<Operator> =>
  stopAtEnd(
    await startOperator(cluster, version, {
      sets: sites.flatMap(({ sets }) => sets),
      flags: namespaceFlags(),
      time: CLOCK,
    }),
  )

async function findAlive(sessions: Sessions): Promise<readonly string[]> {
  const areAlive = await Promise.all([...sessions.values()].map(isAlive))
  return [...sessions.keys()].filter((_, index) => areAlive[index])
}

async function expectAllAlive(sessions: Sessions, message: string): Promise<void> {
  expect(await findAlive(sessions), message).toEqual([...sessions.keys()])
}

async function expectCanRead({ server }: Site, { username, password }: Login, address: string) {
  const { port, pathname } = new URL(address)
  const client = await server.connect(username, password, { port: Number(port), database: pathname.slice(1) })
  expect(await client.query('SELECT id FROM items').finally(client.close)).toEqual([{ id: 1 }])
}

/** The `revokeId` that 0.7.0 derives from the Secret of a removed team member. */
const removalIdOf = ({ metadata }: Anything): string =>
  hash('sha256', `mintonce removal\0${metadata.uid}`).slice(0, 16)

/** Replaces the ports and server ids of the samples in JSON or SQL. */
function translate(text: string, from: StoredOutage, to: Pick<StoredOutage, 'ports' | 'serverIds'>): string {
  let result = text
  // An id is a string in a marker, which is itself a string in both kinds of text.
  const escaped = (id: string, quote: string) => id.replaceAll('"', quote)
  for (const host of ['primary', 'checked'] as const)
    for (const quote of ['\\\\"', '\\\\\\"'])
      result = result.replaceAll(escaped(from.serverIds[host], quote), escaped(to.serverIds[host], quote))
  // In two steps, because a new port may equal another stored one.
  for (const [index, host] of HOSTS.entries()) result = replacePort(result, from.ports[host], index)
  for (const [index, host] of HOSTS.entries()) result = replacePort(result, index, to.ports[host])
  return result
}

/** Opens a session as soon as the host has received the password. */
async function openSessions(
  { connect }: DatabaseServer,
  ports: Site['ports'],
  logins: readonly (Login & { readonly host: Host })[],
): Promise<Sessions> {
  const sessions = new Map<string, Client>()
  for (const { username, password, host } of logins) {
    const session = await vi.waitFor(() => connect(username, password, { port: ports[host] }), SOON)
    stopAtEnd({ stop: session.close })
    sessions.set(`${username} on ${host}`, session)
  }
  return sessions
}

async function openSite(original: StoredOutage, servers: Servers): Promise<Site> {
  const { engine } = original
  const primary = await servers[engine]()
  await restoreDump(primary, pathOf(`${engine}.sql`))
  if (engine === 'postgresql') await primary.asAdmin("ALTER ROLE harbor_admin SET log_statement = 'all'")
  const checked = stopAtEnd(await primary.startReplica())
  const unchecked = stopAtEnd(await primary.startReplica())
  const link = stopAtEnd(await openPartition(unchecked.port))
  link.set('resets')
  const ports = { primary: primary.endpoint.port, checked: checked.port, unchecked: unchecked.port }
  const serverIds = {
    primary: await readServerId(engine, primary),
    checked: await readServerId(engine, checked),
  }
  const forThisSite = (text: string) =>
    translate(text, original, { ports: { ...ports, unchecked: link.port }, serverIds })

  const stored: StoredOutage = JSON.parse(forThisSite(JSON.stringify(original)))
  const sets = await loadSets(cluster.admin, stored)
  const load = loaderOf(cluster.admin)
  await load(stored.login)
  for (const secret of [...stored.adminSecrets, stored.loginSecret])
    await load(replacePortInSecret(secret, original.ports.primary, ports.primary))
  const { object: removed } = findAccount(stored.accounts, 'harbor.visitors.vera')
  const removalId = removalIdOf(await reread(removed))
  const withNewUid = (text: string) => text.replace(removalIdOf(removed), removalId)
  const accounts = stored.accounts.map((account) => ({ ...account, note: withNewUid(account.note) }))

  const revoked = accounts.flatMap(({ username, oldPassword }) =>
    oldPassword ? { username, password: oldPassword, host: 'unchecked' as const } : [],
  )
  const revokedSessions = await openSessions(primary, ports, revoked)
  const outage = await readFile(pathOf(`${engine}-outage.sql`), 'utf8')
  for (const statement of withNewUid(forThisSite(outage)).trim().split('\n')) await primary.asAdmin(statement)
  const live = accounts.flatMap(({ username, password, note }) => {
    const hosts = HOSTS.filter((host) => host !== 'unchecked' || !note.includes('"unchecked":'))
    return password ? hosts.map((host) => ({ username, password, host })) : []
  })
  const liveSessions = await openSessions(primary, ports, live)

  const server = await observe(primary)
  return { ...stored, sets, accounts, ports, serverIds, server, link, revokedSessions, liveSessions }
}

/** What a status reports about the unchecked replica. */
const uncheckedIn = ({ status: { users, teams } }: Anything) =>
  [...users, ...teams].map(({ credential, uncheckedReplicas, uncheckedVersions }: Anything) => ({
    credential,
    uncheckedReplicas,
    uncheckedVersions: uncheckedVersions?.split(' ').sort(),
  }))

function checkTakeover(): void {
  test("today's CRD keeps every field of the stored AccountSets", () =>
    onEachSet(async (set) => {
      const { spec, status } = await reread(set)
      expect(spec).toEqual(set.spec)
      expect(status).toEqual({ ...set.status, observedGeneration: 1, conditions: expect.any(Array) })
    }))

  test("today's operator reports the unchecked replica from the markers, and changes no password, privilege or Secret", async () => {
    await onEachSet((set) =>
      cluster.admin.change(`${urlOf(set)}/status`, ({ status }) => {
        for (const row of [...status.users, ...status.teams])
          Object.assign(row, { uncheckedReplicas: undefined, uncheckedVersions: undefined })
      }),
    )
    const writes = await recordWrites(sites, async () => {
      today = await start('today')
      await onEachSet((set) =>
        expect.poll(async () => uncheckedIn(await reread(set)), SOON).toEqual(uncheckedIn(set)),
      )
      await today.passes()
    })
    // The operator may add to the marker of a member whose removal is still in progress.
    const recordsRemoval = /^(COMMENT ON ROLE "|INSERT INTO mintonce\.users \(.*?\) VALUES \(')vera_[^;]*$/
    expect(writes.filter((statement) => !recordsRemoval.test(statement))).toEqual([])
    await onEachSite(async (site) => {
      for (const account of withUncheckedReplica(site))
        expect(await site.server.readNote(account.username)).toMatchObject(markerOf(account))
    })
    expect(today.writes().filter((call) => call.includes('/secrets'))).toEqual([])
    await onEachSet(async (set) => expect(factsIn(await reread(set))).toEqual(factsIn(set)))
  })

  test('the operator of the last release runs alongside it, and neither writes to a server or a Secret', async () => {
    const writes = await recordWrites(sites, async () => {
      const released = await start(LAST_RELEASE)
      await Promise.all([today.passes(), released.passes()])
      expect(await released.stop('SIGTERM')).toBe(0)
      expect([...today.writes(), ...released.writes()].filter((call) => call.includes('/secrets'))).toEqual(
        [],
      )
    })
    expect(writes).toEqual([])
  })

  test('every session stays open while the replica is unreachable', () =>
    onEachSite(({ engine, revokedSessions, liveSessions }) =>
      expectAllAlive(new Map([...revokedSessions, ...liveSessions]), engine),
    ))
}

function checkReplicaReturns(): void {
  test('terminates the revoked sessions on the replica when it is reachable again', () =>
    onEachSite(async (site) => {
      site.link.set('forwards')
      await expect
        .poll(async () => (await reread(site.sets[0])).status, { ...SOON, message: site.engine })
        .toMatchObject({ conditions: [{ type: 'Ready', status: 'True' }], teams: [{ name: 'crew' }] })
      // Ready does not wait for a user that has a new password.
      await expect
        .poll(async () => JSON.stringify((await reread(site.sets[0])).status), SOON)
        .not.toContain('"unchecked')
      expect(await findAlive(site.revokedSessions), site.engine).toEqual([])
    }))

  test('keeps the sessions on the servers that were already checked, and those of other users', async () => {
    await today.passes()
    await onEachSite(({ engine, liveSessions }) => expectAllAlive(liveSessions, engine))
  })

  test('removes `unchecked` from the markers, keeps their other fields, and reports no repair', () =>
    onEachSite(async (site) => {
      for (const account of withUncheckedReplica(site)) {
        const { unchecked: _, ...others } = markerOf(account)
        const marker = await site.server.readNote(account.username)
        expect(marker, account.credential).toMatchObject(others)
        expect(marker, account.credential).not.toHaveProperty('unchecked')
      }
      expect((await reread(site.sets[0])).status).not.toHaveProperty('repairs')
    }))

  test('live passwords work on every server, and revoked passwords on none', () =>
    onEachSite(async ({ server, ports, accounts }) => {
      for (const { username, password, oldPassword } of accounts)
        for (const host of HOSTS) {
          const admits = (text: string) => server.admits(username, text, ports[host])
          if (password) expect(await admits(password), `${username} on ${host}`).toBe(true)
          if (oldPassword) expect(await admits(oldPassword), `${username} on ${host}`).toBe(false)
        }
    }))

  test('an account whose revocation had skipped the replica can be minted and revoked again', () =>
    onEachSite(async (site) => {
      const account = findAccount(site.accounts, 'harbor.lookout')
      const { username, password } = await issue(cluster, 'mint', account)
      const sessions = await openSessions(
        site.server,
        site.ports,
        HOSTS.map((host) => ({ username, password, host })),
      )
      await issue(cluster, 'revoke', account)
      expect(await findAlive(sessions), site.engine).toEqual([])
    }))
}

function checkHeldBackAddress(): void {
  const ofFerry = ({ teams, accounts }: Site) =>
    [...teams, ...accounts].filter(({ credential }) => credential.startsWith('ferry.'))
  const readCredential = ({ namespace }: Site, name: string) =>
    cluster.admin.get(`${credentialsIn(namespace)}/${name}`)

  test('the accounts and the team keep their address, TLS mode and tunnel', () =>
    onEachSite(async (site) => {
      const forClients = ({ spec: { address, tls, tunnel } }: Anything) => ({ address, tls, tunnel })
      for (const { credential, shown } of ofFerry(site))
        expect(forClients(await readCredential(site, credential)), credential).toEqual(forClients(shown))
    }))

  test("today's Login controller leaves the Login's Secret unchanged", async () => {
    const readSecrets = () => onEachSite(({ loginSecret }) => reread(loginSecret))
    const before = await readSecrets()
    await deliverOnce(cluster, sites, CLOCK)
    expect(await readSecrets()).toEqual(before)
  })

  test("the application's Secret still works", () =>
    onEachSite(async (site) => {
      const { data } = await reread(site.loginSecret)
      const login = { username: decode(data.username), password: decode(data.password) }
      await expectCanRead(site, login, decode(data.uri))
    }))

  test('a new password comes with the previous address, and works there', () =>
    onEachSite(async (site) => {
      const minted = await issue(cluster, 'mint', findAccount(site.accounts, 'ferry.captain'))
      expect(minted).toMatchObject({ tls: { mode: 'disable' }, tunnel: { service: 'relay' } })
      await expectCanRead(site, minted, minted.address)
    }))

  test('the address, TLS mode and tunnel move together when the new database exists', async () => {
    await onEachSite(async (site) => {
      await cluster.admin.change(`${setsIn(site.namespace)}/ferry`, changeServer({ createDatabase: true }))
      const address = expect.stringMatching(new RegExp(`:${site.ports.primary}/ferries$`))
      for (const name of ['ferry.captain', 'ferry.stewards', 'ferry.tickets-a'])
        await expect
          .poll(async () => (await readCredential(site, name)).spec, SOON)
          .toMatchObject({ address, tls: { mode: 'require' }, tunnel: { service: 'gateway', port: 5433 } })
      await waitUntilApplied(cluster, site.namespace, 'ferry.tickets-a')
    })
    await deliverOnce(cluster, sites, CLOCK)
    await onEachSite(async ({ loginSecret }) => {
      const { data } = await reread(loginSecret)
      expect([decode(data.dbname), data.password]).toEqual(['ferries', loginSecret.data.password])
    })
  })
}

/** Call it once in a test file, after the older formats, because its replicas would appear in their warnings. */
export function checkFormat8(getCluster: OnDemand<RealCluster>, servers: Servers): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    sites = await Promise.all(storedOutages.map((stored) => openSite(stored, servers)))
  }, 900_000)
  afterAll(() => Promise.all(started.map((running) => running.stop())))

  checkTakeover()
  checkReplicaReturns()
  checkHeldBackAddress()

  test('the steps in the import folder move a renamed application, a kept user and a Helm release', {
    timeout: 600_000,
  }, async () => {
    const command = cluster.helperAt('today', CLOCK, namespaceFlags())
    stopAtEnd(await startProgram(command, { ready: /"event":"started"/ }))
    const { server } = sites.find(({ engine }) => engine === 'postgresql') as Site
    await expectImportFinishes(cluster, server, ATLAS)
  })
}
