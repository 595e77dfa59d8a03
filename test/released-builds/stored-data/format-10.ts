/**
 * An upgrade from format 10, on a real API server, PostgreSQL and MariaDB: a deliberate lockout, unfinished deliveries
 * after a leak, a workload that is down, and stored code that blocks a revocation. The tests build on each other.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import {
  deployment,
  dumpOf,
  type LoginName,
  logins,
  madeAt,
  storedLeaks,
} from '../../support/samples/stored-leaks.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { type Operator, startOperator } from '../operator.ts'
import { type Servers, SOON } from '../stored-server.ts'
import {
  changeRotation,
  expectFieldsKept,
  expectQuietSideBySide,
  expectReason,
  findSiteOf,
  restoreSite,
  type StoredSite,
  urlOf,
} from '../stored-site.ts'

type TwoServers = Pick<Servers, 'postgresql' | 'mariadb'>

let cluster: RealCluster
let today: Operator
let metricsUrl: string
const sites: StoredSite[] = []
const started: { readonly stop: () => unknown }[] = []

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

/** Whether the password in this version of the Login's Secret works. */
function admits(name: LoginName, { data }: Anything): Promise<boolean> {
  return findSiteOf(sites, name).server.admits(decode(data.username), decode(data.password))
}

async function expectNewPassword(name: LoginName): Promise<void> {
  const { loginSecret } = logins[name]
  await expectReason(cluster.admin, logins[name].login, 'Ready', 'Delivered')
  expect(await admits(name, await reread(loginSecret)), name).toBe(true)
  expect(await admits(name, loginSecret), name).toBe(false)
}

async function expectPasswordKept(name: LoginName, works: boolean): Promise<void> {
  const { loginSecret } = logins[name]
  expect((await reread(loginSecret)).data.password, name).toBe(loginSecret.data.password)
  expect(await admits(name, loginSecret), name).toBe(works)
}

function checkOperator(): void {
  test("today's CRDs keep every field of the stored AccountSets and Logins", () =>
    expectFieldsKept(cluster.admin, [
      ...sites.map(({ set }) => set),
      ...Object.values(logins).map(({ login }) => login),
    ]))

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

  test('the operator of the last release runs alongside it, and neither operator writes to a server or a Secret', () =>
    expectQuietSideBySide(sites, today, () => start(LAST_RELEASE)))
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
      await changeRotation(cluster.admin, logins[name].login, { suspend: true })
      await expectReason(cluster.admin, logins[name].login, 'Ready', 'Revoked')
      await expectPasswordKept(name, false)

      await changeRotation(cluster.admin, logins[name].login, {
        suspend: false,
        request: 'after-the-upgrade',
      })
      await expectNewPassword(name)
    },
  )

  test('the blocking code is still reported', async () => {
    await changeRotation(cluster.admin, logins.nightly.login, { suspend: true })
    await expectReason(cluster.admin, logins.nightly.login, 'Rotatable', 'BlockingCode')
    const { set } = findSiteOf(sites, 'nightly')
    const codeIn = ({ status }: Anything) => status.users.map(({ blockingCode }: Anything) => blockingCode)
    expect(codeIn(await reread(set))).toEqual(codeIn(set))
  })

  test('the workload that is down is still an outage, also in the metric', async () => {
    const { login } = logins.down
    await changeRotation(cluster.admin, login, { suspend: true })
    await expectReason(cluster.admin, login, 'Degraded', 'WorkloadDown')
    expect((await reread(login)).status.restarts).toEqual(login.status.restarts)
    await expectPasswordKept('down', true)
    await expect
      .poll(async () => (await (await fetch(metricsUrl)).text()).match(/^mintonce_login_outage.* 1$/gm), SOON)
      .toEqual(['mintonce_login_outage{namespace="shop",login="down"} 1'])
  })
}

/** Call it once in a test file. Its controllers serve every namespace. */
export function checkFormat10(getCluster: OnDemand<RealCluster>, servers: TwoServers): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    await cluster.admin.create('/api/v1/namespaces', { metadata: { name: 'shop' } })
    await loaderOf(cluster.admin)(deployment)
    for (const stored of storedLeaks) {
      const server = await servers[stored.engine as keyof TwoServers]()
      sites.push(
        await restoreSite(cluster.admin, server, {
          stored,
          dump: dumpOf(stored),
          logins: Object.values(logins),
        }),
      )
    }
  }, 900_000)
  afterAll(() => Promise.all(started.map((running) => running.stop())))

  checkOperator()
  checkLogins()
}
