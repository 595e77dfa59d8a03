/**
 * An upgrade from format 10, on a real API server, PostgreSQL and MariaDB: a deliberate lockout, unfinished deliveries
 * after a leak, a workload that is down, and stored code that blocks a revocation. The tests build on each other.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import { loadSets } from '../../support/samples/stored-account-sets.ts'
import {
  deployment,
  dumpOf,
  type LoginName,
  logins,
  madeAt,
  type StoredLeaks,
  storedLeaks,
} from '../../support/samples/stored-leaks.ts'
import type { Release, Version } from '../../support/tools/releases.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { createAdminSecret, type Operator, startOperator } from '../operator.ts'
import {
  observe,
  recordWrites,
  replacePort,
  replacePortInSecret,
  restoreDump,
  type Servers,
  SOON,
  type StoredServer,
} from '../stored-server.ts'

type TwoServers = Pick<Servers, 'postgresql' | 'mariadb'>

/** A server with its AccountSet, which has the port of this test's server. */
interface Site {
  readonly set: Anything
  readonly server: StoredServer
}

let cluster: RealCluster
let today: Operator
let metricsUrl: string
const sites: Site[] = []
const siteOf = new Map<string, Site>()
const started: { readonly stop: () => unknown }[] = []

const urlOf = (object: Anything) => `${collectionOf(object)}/${object.metadata.name}`
const reread = (object: Anything) => cluster.admin.get(urlOf(object))

async function start(version: Version): Promise<Operator> {
  const operator = await startOperator(cluster, version, { sets: sites.map(({ set }) => set) })
  started.push(operator)
  return operator
}

async function startLoginController(): Promise<void> {
  const controller = await startProgram(cluster.helperAt('today', Date.parse(madeAt), ['--port=0']), {
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
    ready: /"event":"started"/,
  })
  started.push(controller)
  metricsUrl = `http://127.0.0.1:${/"event":"started".*"port":(\d+)/.exec(controller.output())?.[1]}/metrics`
}

async function openSite(original: StoredLeaks, servers: TwoServers): Promise<void> {
  const server = await servers[original.engine as keyof TwoServers]()
  await restoreDump(server, dumpOf(original))
  const { port } = server.endpoint
  const withPort = (value: object) => JSON.parse(replacePort(JSON.stringify(value), original.port, port))

  const [set] = await loadSets(cluster.admin, withPort(original))
  await createAdminSecret(cluster.admin, set, server)
  const site = { set, server: await observe(server) }
  sites.push(site)

  const load = loaderOf(cluster.admin)
  for (const { login, loginSecret } of Object.values(logins)) {
    if (!login.spec.credentials.names[0].startsWith(`${set.metadata.name}.`)) continue
    await load(login)
    await load(replacePortInSecret(withPort(loginSecret), original.port, port))
    siteOf.set(login.metadata.name, site)
  }
}

/** Whether the password in this version of the Login's Secret works. */
function admits(name: LoginName, { data }: Anything): Promise<boolean> {
  return (siteOf.get(name) as Site).server.admits(decode(data.username), decode(data.password))
}

/** A new generation proves that the running controller has written the status. */
async function changeRotation(name: LoginName, rotation: object): Promise<void> {
  await cluster.admin.change(urlOf(logins[name].login), ({ spec }) => {
    spec.rotation = { ...spec.rotation, ...rotation }
  })
}

async function expectReason(name: LoginName, type: string, reason: string): Promise<void> {
  async function readReason() {
    const { metadata, status } = await reread(logins[name].login)
    if (status.observedGeneration !== metadata.generation) return undefined
    return status.conditions.find((each: Anything) => each.type === type)?.reason
  }
  await expect.poll(readReason, { ...SOON, message: `${type} of ${name}` }).toBe(reason)
}

async function expectNewPassword(name: LoginName): Promise<void> {
  const { loginSecret } = logins[name]
  await expectReason(name, 'Ready', 'Delivered')
  expect(await admits(name, await reread(loginSecret)), name).toBe(true)
  expect(await admits(name, loginSecret), name).toBe(false)
}

async function expectPasswordKept(name: LoginName, works: boolean): Promise<void> {
  const { loginSecret } = logins[name]
  expect((await reread(loginSecret)).data.password, name).toBe(loginSecret.data.password)
  expect(await admits(name, loginSecret), name).toBe(works)
}

function checkOperator(release: Release): void {
  test("today's CRDs keep every field of the stored AccountSets and Logins", async () => {
    for (const object of [
      ...sites.map(({ set }) => set),
      ...Object.values(logins).map(({ login }) => login),
    ]) {
      const { spec, status } = await reread(object)
      expect(spec).toEqual(object.spec)
      expect(status).toEqual({ ...object.status, observedGeneration: 1, conditions: expect.any(Array) })
    }
  })

  test("today's operator applies the pending revocations, and keeps the other passwords", async () => {
    const pending = ['leaked', 'reverted', 'overruled'] as const
    for (const name of pending) await expectPasswordKept(name, true)
    today = await start('today')
    for (const name of pending)
      await expect.poll(() => admits(name, logins[name].loginSecret), SOON).toBe(false)
    await today.passes()
    await expectPasswordKept('down', true)
    await expectPasswordKept('nightly', true)
  })

  test(`the operator of ${release} runs alongside it, and neither operator writes to a server or a Secret`, async () => {
    const writes = await recordWrites(sites, async () => {
      const released = await start(release)
      await Promise.all([today.passes(), released.passes()])
      expect(await released.stop('SIGTERM')).toBe(0)
      expect([...today.writes(), ...released.writes()].filter((call) => call.includes('/secrets'))).toEqual(
        [],
      )
    })
    expect(writes).toEqual([])
  })
}

function checkLogins(): void {
  test('the deliveries after a leak finish, even if the request was reverted', async () => {
    await startLoginController()
    await expectNewPassword('leaked')
    await expectNewPassword('reverted')
  })

  test.each(['locked', 'overruled'] as const)(
    'the Login %s stays locked out until a request',
    async (name) => {
      await changeRotation(name, { suspend: true })
      await expectReason(name, 'Ready', 'Revoked')
      await expectPasswordKept(name, false)

      await changeRotation(name, { suspend: false, request: 'after-the-upgrade' })
      await expectNewPassword(name)
    },
  )

  test('the blocking code is still reported', async () => {
    await changeRotation('nightly', { suspend: true })
    await expectReason('nightly', 'Rotatable', 'BlockingCode')
    const { set } = siteOf.get('nightly') as Site
    const codeIn = ({ status }: Anything) => status.users.map(({ blockingCode }: Anything) => blockingCode)
    expect(codeIn(await reread(set))).toEqual(codeIn(set))
  })

  test('the workload that is down is still an outage, also in the metric', async () => {
    const { login } = logins.down
    await changeRotation('down', { suspend: true })
    await expectReason('down', 'Degraded', 'WorkloadDown')
    expect((await reread(login)).status.restarts).toEqual(login.status.restarts)
    await expectPasswordKept('down', true)
    await expect
      .poll(async () => (await (await fetch(metricsUrl)).text()).match(/^mintonce_login_outage.* 1$/gm), SOON)
      .toEqual(['mintonce_login_outage{namespace="shop",login="down"} 1'])
  })
}

/** Call it once in a test file. Its controllers serve every namespace. */
export function checkFormat10(
  release: Release,
  getCluster: OnDemand<RealCluster>,
  servers: TwoServers,
): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    await cluster.admin.create('/api/v1/namespaces', { metadata: { name: 'shop' } })
    await loaderOf(cluster.admin)(deployment)
    for (const stored of storedLeaks) await openSite(stored, servers)
  }, 900_000)
  afterAll(() => Promise.all(started.map((running) => running.stop())))

  checkOperator(release)
  checkLogins()
}
