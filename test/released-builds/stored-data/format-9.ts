/**
 * An upgrade from format 9, on a real API server and one server of each kind with a replica: recorded revocations, a
 * checkpoint that the replica has not reached, a Login in mid-rotation, and an import folder. The tests build on each other.
 */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { Replica } from '../../support/databases/server.ts'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import type { Anything } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import { findAccount, loadSets, markerOf } from '../../support/samples/stored-account-sets.ts'
import {
  imported,
  madeAt,
  pathOf,
  rotation,
  type StoredRevocations,
  storedRevocations,
} from '../../support/samples/stored-revocations.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { issue, waitUntilApplied } from '../calls.ts'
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

/** One kind of server with its samples, which have the ports of this test's servers. */
interface Site extends StoredRevocations {
  readonly set: Anything
  readonly server: StoredServer
  readonly replica: Replica
}

let cluster: RealCluster
let sites: readonly Site[]
let postgresql: Site
let today: Operator
const started: { readonly stop: () => unknown }[] = []

const SPRAYER = 'orchard.sprayer'
const ALMANAC: ImportFolder = {
  name: 'almanac',
  pathOf,
  imported,
  helmRelease: 'tides',
  newUsers: { calendar: 'calendar-a', tides: 'tides-a', weather: 'almanac_weather' },
  findings: ['old-password:almanac/deployment/calendar', 'unused-secret:almanac/weather-login'],
}
const NAMESPACE_FLAGS = [...storedRevocations.map(({ namespace }) => namespace), ALMANAC.name].map(
  (name) => `--namespace=${name}`,
)

const POSITION = { mysql: '@@global.gtid_executed', mariadb: '@@global.gtid_binlog_pos' }
const FILTER_MARKERS = {
  mysql: "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE = ('mintonce.%')",
  mariadb: "STOP REPLICA; SET GLOBAL replicate_wild_ignore_table = 'mintonce.%'; START REPLICA IO_THREAD",
}

const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites.map(check))
const urlOf = (object: Anything) => `${collectionOf(object)}/${object.metadata.name}`
const reread = (object: Anything) => cluster.admin.get(urlOf(object))
const readStatus = async ({ namespace }: Site, credential: string) =>
  (await cluster.admin.get(`${credentialsIn(namespace)}/${credential}`)).status
const allAccountsOf = ({ accounts, backup }: Site) => [
  ...accounts,
  ...backup.accounts.filter(({ credential }) => !accounts.some((each) => each.credential === credential)),
]

function stopAtEnd<T extends (typeof started)[number]>(running: T): T {
  started.push(running)
  return running
}

/** It keeps the real clock, because it compares the recorded revocations with the dates of new passwords. */
const start = async (version: Version): Promise<Operator> =>
  stopAtEnd(
    await startOperator(cluster, version, { sets: sites.map(({ set }) => set), flags: NAMESPACE_FLAGS }),
  )

/** In two steps, because a new port may equal the other stored one. */
function replacePorts(text: string, from: Site['ports'], to: Site['ports']): string {
  const parked = replacePort(text, from.replica, 0)
  return replacePort(replacePort(parked, from.primary, to.primary), 0, to.replica)
}

/** Applies the revocation of `sprayer` to the primary, with the id and the position of this server in its marker. */
async function revokeDuringLag(
  original: StoredRevocations,
  primary: Pick<Replica, 'asAdmin'>,
  replica: Replica,
) {
  const { engine, accounts, ports } = original
  const { checkpoint, unchecked } = markerOf(findAccount(accounts, SPRAYER))
  const [lock = '', storedMarker = ''] = (await readFile(pathOf(`${engine}-lag.sql`), 'utf8')).split('\n')
  await replica.pause()
  await primary.asAdmin(lock)

  const escaped = (id: string) => id.replaceAll('"', '\\\\"')
  let marker = replacePort(storedMarker, ports.replica, replica.port)
  marker = marker.replace(escaped(unchecked.checkedServers[0]), escaped(await readServerId(engine, primary)))
  if (engine !== 'postgresql') {
    const [row] = await primary.asAdmin(`SELECT ${POSITION[engine]} AS position`)
    marker = marker.replace(checkpoint.position, String(row?.position))
  }
  await primary.asAdmin(marker)
}

async function openSite(original: StoredRevocations, servers: Servers): Promise<Site> {
  const { engine } = original
  const primary = await servers[engine]()
  await restoreDump(primary, pathOf(`${engine}.sql`))
  if (engine === 'postgresql') await primary.asAdmin("ALTER ROLE orchard_admin SET log_statement = 'all'")
  const replica = stopAtEnd(await primary.startReplica())
  // The dump ends with this row. A replica of PostgreSQL starts as a full copy.
  const findLastRow = () => replica.asAdmin("SELECT 1 FROM mintonce.users WHERE username = 'sprayer'")
  if (engine !== 'postgresql') await vi.waitFor(async () => expect(await findLastRow()).toHaveLength(1), SOON)
  await revokeDuringLag(original, primary, replica)

  const ports = { primary: primary.endpoint.port, replica: replica.port }
  const stored: StoredRevocations = JSON.parse(replacePorts(JSON.stringify(original), original.ports, ports))
  const [set] = await loadSets(cluster.admin, stored)
  await loaderOf(cluster.admin)(
    replacePortInSecret(stored.adminSecret, original.ports.primary, ports.primary),
  )
  if (engine === 'postgresql') await loadRotation(original.ports.primary, ports.primary)
  return { ...stored, ports, set, replica, server: await observe(primary) }
}

async function loadRotation(storedPort: number, port: number): Promise<void> {
  const { login, loginSecret, deployments, oldPod } = JSON.parse(
    replacePort(JSON.stringify(rotation), storedPort, port),
  )
  const serviceAccount = `/api/v1/namespaces/${login.metadata.namespace}/serviceaccounts/default`
  await vi.waitFor(() => cluster.admin.get(serviceAccount), SOON)
  const load = loaderOf(cluster.admin)
  for (const object of [login, replacePortInSecret(loginSecret, storedPort, port), ...deployments, oldPod])
    await load(object)
  // managedFields records when the password was delivered. The pod is a new object, and must not be newer than that.
  const time = (await reread(oldPod)).metadata.creationTimestamp
  await cluster.admin.change(urlOf(loginSecret), ({ metadata }) => {
    metadata.managedFields = loginSecret.metadata.managedFields.map((entry: object) => ({ ...entry, time }))
  })
}

/** What a status reports about stale passwords and the replica. */
const findingsIn = ({ status: { users, teams } }: Anything) =>
  [...users, ...teams].map(
    ({ credential, hasStalePassword, staleVersions, uncheckedReplicas }: Anything) => ({
      credential,
      hasStalePassword,
      staleVersions,
      uncheckedReplicas,
    }),
  )

async function expectOnlyLivePasswordsWork(site: Site): Promise<void> {
  const { engine, server, accounts } = site
  for (const { username, password } of accounts)
    if (password) expect(await server.admits(username, password), `${username} on ${engine}`).toBe(true)
  for (const { username, oldPassword } of allAccountsOf(site))
    if (oldPassword)
      expect(await server.admits(username, oldPassword), `${username} on ${engine}`).toBe(false)
}

async function expectRevocationsKept(site: Site): Promise<void> {
  const recordIn = ({ revocations, checkpoint }: Anything) => ({ revocations, checkpoint: checkpoint?.id })
  for (const account of allAccountsOf(site)) {
    const marker = await site.server.readNote(account.username)
    expect(recordIn(marker), `${account.username} on ${site.engine}`).toEqual(recordIn(markerOf(account)))
  }
}

function checkTakeover(): void {
  test("today's CRDs keep every field of the stored AccountSets and the Login", async () => {
    for (const object of [...sites.map(({ set }) => set), rotation.login]) {
      const { spec, status } = await reread(object)
      expect(spec).toEqual(object.spec)
      expect(status).toEqual({ ...object.status, observedGeneration: 1, conditions: expect.any(Array) })
    }
  })

  test("today's controllers report the stale passwords and the replica from the markers, and change no user", async () => {
    await onEachSite(({ set }) =>
      cluster.admin.change(`${urlOf(set)}/status`, ({ status }) => {
        for (const row of [...status.users, ...status.teams])
          Object.assign(row, {
            hasStalePassword: undefined,
            staleVersions: undefined,
            uncheckedReplicas: undefined,
          })
      }),
    )
    const writes = await recordWrites(sites, async () => {
      today = await start('today')
      const command = cluster.helperAt('today', Date.parse(madeAt), NAMESPACE_FLAGS)
      stopAtEnd(await startProgram(command, { ready: /"event":"started"/ }))
      await onEachSite(({ set }) =>
        expect.poll(async () => findingsIn(await reread(set)), SOON).toEqual(findingsIn(set)),
      )
      await today.passes()
    })
    expect(writes).toEqual([])
    await onEachSite(async ({ set }) => expect(factsIn(await reread(set))).toEqual(factsIn(set)))
    await onEachSite(expectOnlyLivePasswordsWork)
  })

  test('the operator of the last release runs alongside them, and neither operator writes to a server or a Secret', async () => {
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
}

function checkCheckpoint(): void {
  test('a revocation stays pending while the replica is behind its checkpoint, and its sessions there are terminated', async () => {
    // A running operator could terminate a session before it is fully open.
    await today.stop('SIGTERM')
    const sessions = await Promise.all(
      sites.map(({ server, accounts, replica: { port } }) => {
        const { username, oldPassword = '' } = findAccount(accounts, SPRAYER)
        return server.connect(username, oldPassword, { port })
      }),
    )
    for (const { close } of sessions) stopAtEnd({ stop: close })
    today = await start('today')
    await expect.poll(() => Promise.all(sessions.map(isAlive)), SOON).toEqual([false, false, false])
    await onEachSite(async (site) =>
      expect(await readStatus(site, SPRAYER), site.engine).toMatchObject({
        uncheckedReplicas: [`127.0.0.1:${site.replica.port}`],
        conditions: [{ type: 'Applied', status: 'False' }],
      }),
    )
  })

  test('the revocation is applied when the replica reaches the checkpoint', () =>
    onEachSite(async (site) => {
      const { engine, namespace, server, replica, accounts } = site
      // PostgreSQL tests the id of the checkpoint. Without the marker, only the position can confirm the others.
      if (engine !== 'postgresql') await replica.asAdmin(FILTER_MARKERS[engine])
      await replica.resume()
      await waitUntilApplied(cluster, namespace, SPRAYER)
      const { username, oldPassword = '' } = findAccount(accounts, SPRAYER)
      expect(await server.admits(username, oldPassword, replica.port), engine).toBe(false)
      expect(await server.readNote(username), engine).not.toHaveProperty('unchecked')
      await expectRevocationsKept(site)
    }))
}

function checkRestore(): void {
  test('revoked and removed passwords stay revoked when the cluster is restored from an older backup', async () => {
    await today.stop('SIGTERM')
    await onEachSite(async ({ set, backup }) => {
      for (const { object } of backup.accounts) await loaderOf(cluster.admin)(object)
      // Without a status, only the markers record the removals.
      await loaderOf(cluster.admin)({ ...set, spec: backup.spec, status: {} })
    })
    today = await start('today')
    await onEachSite(async (site) => {
      for (const { credential } of allAccountsOf(site).filter(({ oldPassword }) => oldPassword))
        await expect
          .poll(() => readStatus(site, credential), { ...SOON, message: `${credential} on ${site.engine}` })
          .toMatchObject({ conditions: [{ type: 'Applied', status: 'False', reason: 'Stale' }] })
      await expectOnlyLivePasswordsWork(site)
      await expectRevocationsKept(site)
    })
  })

  test('a new password replaces a stale one, and the markers keep their revocations', () =>
    onEachSite(async (site) => {
      for (const name of ['orchard.pruner', 'orchard.pickers.ada']) {
        const { username, password } = await issue(cluster, 'mint', findAccount(site.accounts, name))
        expect(await site.server.admits(username, password), `${username} on ${site.engine}`).toBe(true)
      }
      await expectRevocationsKept(site)
    }))
}

/** The pod has been ready for long enough to count as recovered, whichever clock the Login controller follows. */
async function startNewPod(deployment: Anything): Promise<void> {
  const {
    apiVersion,
    kind,
    metadata: { name, namespace, uid },
    spec,
  } = await reread(deployment)
  const ownerReferences = [{ apiVersion, kind, name, uid, controller: true }]
  const { status } = rotation.oldPod
  await loaderOf(cluster.admin)({
    kind: 'Pod',
    metadata: { ...spec.template.metadata, name: `${name}-new`, namespace, ownerReferences },
    spec: spec.template.spec,
    status: {
      ...status,
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: '2020-01-01T00:00:00Z' }],
      containerStatuses: [{ ...status.containerStatuses[0], name }],
    },
  })
}

function checkRotation(): void {
  const { login, loginSecret, deployments, oldPod } = rotation
  const readCondition = async (type: string) =>
    (await reread(login)).status.conditions.find((each: Anything) => each.type === type)

  test('of two workloads without a pod, the Login reports only the one that was serving before its restart', async () => {
    await expect
      .poll(() => readCondition('Degraded'), SOON)
      .toMatchObject({ status: 'True', reason: 'WorkloadDown' })
    const { message } = await readCondition('Degraded')
    expect(message).toContain('deployment/cashier')
    expect(message).not.toContain('deployment/labels')
    expect((await reread(login)).status.restarts).toEqual(login.status.restarts)
  })

  test('the rotation finishes when the new pods are ready, without another password or restart', async () => {
    for (const deployment of deployments) await startNewPod(deployment)
    await cluster.admin.remove(urlOf(oldPod))
    await expect.poll(() => readCondition('Ready'), SOON).toMatchObject({ reason: 'Delivered' })
    await expect.poll(async () => (await reread(login)).status.restarts, SOON).toBeUndefined()
    expect(await readCondition('Degraded')).toBeUndefined()
    expect((await reread(loginSecret)).data.password).toBe(loginSecret.data.password)
    for (const deployment of deployments)
      expect((await reread(deployment)).spec.template.metadata).toEqual(deployment.spec.template.metadata)

    const { server, accounts } = postgresql
    const { username, password = '' } = findAccount(accounts, 'orchard.stand-a')
    await expect.poll(() => server.admits(username, password), SOON).toBe(false)
    expect(await server.readNote(username), 'a retirement is not recorded').not.toHaveProperty('revocations')
  })
}

/** Call it once in a test file, after the older formats, because its replicas would appear in their warnings. */
export function checkFormat9(getCluster: OnDemand<RealCluster>, servers: Servers): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    sites = await Promise.all(storedRevocations.map((stored) => openSite(stored, servers)))
    postgresql = sites.find(({ engine }) => engine === 'postgresql') as Site
  }, 900_000)
  afterAll(() => Promise.all(started.map((running) => running.stop())))

  checkTakeover()
  checkCheckpoint()
  checkRestore()
  test(
    'the steps in the import folder move a Deployment, a kept user and a Helm release',
    { timeout: 600_000 },
    () => expectImportFinishes(cluster, postgresql.server, ALMANAC),
  )
  // Last, because the Login controller waits for 30 seconds before it reports an outage.
  checkRotation()
}
