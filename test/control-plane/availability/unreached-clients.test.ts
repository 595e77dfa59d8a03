/**
 * Clients that a rotation cannot restart, against a real database. KEDA and Reflector are imitated. The tests run in
 * order, because they replace the Login controller.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, type TestContext, test, vi } from 'vitest'
import { parse } from 'yaml'
import { examine } from '../../../cli/doctor/doctor.ts'
import { toTimestamp } from '../../../src/core/text.ts'
import { LOGIN_API_VERSION } from '../../../src/k8s/crds/login.ts'
import type { Client } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { startProgram } from '../../support/processes/program.ts'
import { repeat } from '../import-application.ts'
import { NO_LOGIN, SOON } from '../import-shop.ts'
import { type Application, deployApplication, type Edit } from './application.ts'
import { connectTo, isReady, startKubelet } from './kubelet.ts'
import { ENGINES } from './mistakes.ts'
import { type Engine, type Site, startSite } from './site.ts'

vi.setConfig({ testTimeout: 600_000 })

let site: Site
const stops: (() => Promise<unknown>)[] = []
beforeAll(async () => {
  site = await startSite(stops)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

const until = <T>(check: () => T | Promise<T>) => vi.waitFor(check, SOON)
const loginPath = (namespace: string) => `/apis/${LOGIN_API_VERSION}/namespaces/${namespace}/logins/orders`

async function readCondition(namespace: string, wanted: string) {
  const { status } = await site.place.admin.get(loginPath(namespace))
  return status.conditions.find(({ type }: Anything) => type === wanted)
}

/** The messages of the Warning Events with this reason. */
async function listWarnings({ id }: Application, reason: string): Promise<readonly string[]> {
  const path = `/apis/events.k8s.io/v1/namespaces/${id}/events?fieldSelector=reason=${reason},type=Warning`
  return (await site.place.admin.get(path)).items.map(({ note }: Anything) => note)
}

async function restartController(): Promise<void> {
  for (const { output, stop } of site.controllers) if (output().includes('"event":"login"')) await stop()
  const kubeconfig = await site.kubeconfigOf('mintonce', 'mintonce-logins')
  const line = [join(site.plugins.bin, 'mintonce'), 'deliver', `--kubeconfig=${kubeconfig}`] as const
  site.controllers.push(await startProgram(line, { ready: /"event":"started"/ }))
}

/** Like KEDA's SQL scalers, it keeps one connection and rereads the Secret only after an error. */
async function startScaler(application: Application, engine: Engine, { onTestFinished }: TestContext) {
  /** The username of each connection. */
  const users: string[] = []
  let client: Client | undefined
  async function poll(): Promise<void> {
    if (!client) {
      const uri = await application.readUri()
      client = await connectTo(site[engine].server, uri)
      users.push(new URL(uri).username)
    }
    await client.query('SELECT total FROM orders')
  }
  function disconnect(): void {
    client?.close()
    client = undefined
  }
  await poll()
  const stopPolling = repeat(() => poll().then(() => sleep(300), disconnect))
  onTestFinished(() => stopPolling().finally(disconnect))
  return { users }
}

/** Returns the message of the Login, once it reports a session for the new spec. */
async function waitForSession(application: Application, rotation: object): Promise<string> {
  await application.sync(({ login }) => Object.assign(login.spec, { rotation }))
  await application.reaches('login', 'WaitingForSessions')
  return until(async () => {
    const { message } = await readCondition(application.id, 'Ready')
    expect(message).toContain('still has a session')
    return message
  })
}

const findExpiry = (message: string) => Date.parse(/At (\S+),/.exec(message)?.[1] ?? '')

test.for(ENGINES)('on %s, a session timeout keeps the schedule running', async (engine, context) => {
  const application = await deployApplication(site, { engine, hasPool: true }, context)
  const scaler = await startScaler(application, engine, context)
  const firstUri = await application.readUri()
  const scheduled = { schedule: '* * * * *', request: 'now' }
  expect(await waitForSession(application, scheduled)).toContain('set spec.rotation.sessionTimeoutSeconds')

  const { sessionTimeoutSeconds } = parse(codeOf('#rotation-session-timeout')).spec.rotation
  const expiry = findExpiry(await waitForSession(application, { ...scheduled, sessionTimeoutSeconds }))
  // The start is recorded in whole seconds, so a wait that began again must get a later one.
  await application.serveRequests()
  await restartController()
  const longer = { ...scheduled, sessionTimeoutSeconds: sessionTimeoutSeconds + 60 }
  expect(await waitForSession(application, longer)).toContain(`At ${toTimestamp(expiry + 60_000)},`)
  await application.logIn(firstUri)
  expect([scaler.users.length, await listWarnings(application, 'SessionTimeout')]).toEqual([1, []])

  const short = { ...scheduled, sessionTimeoutSeconds: 5 }
  await application.sync(({ login }) => Object.assign(login.spec, { rotation: short }))
  await until(() => expect(scaler.users.length).toBeGreaterThan(1))
  await expect(application.logIn(firstUri)).rejects.toThrow(NO_LOGIN)
  await until(() => expect(scaler.users.length).toBeGreaterThan(2))
  await application.sync(({ login }) => Object.assign(login.spec, { rotation: { ...short, suspend: true } }))
  await application.becomesHealthy()

  expect(scaler.users.slice(0, 3)).toEqual(['a', 'b', 'a'].map((user) => `${application.id}-web-${user}`))
  const warnings = await listWarnings(application, 'SessionTimeout')
  for (const account of ['web-a', 'web-b'])
    expect(warnings).toContainEqual(expect.stringContaining(`/orders.${account} `))
  expect(application.failures).toEqual([])
})

test('a mirrored Secret gets a warning, and a Login for each namespace keeps its readers working', async (context) => {
  const { admin, plane } = site.place
  const application = await deployApplication(site, { engine: 'postgresql', hasPool: false }, context)
  const { id } = application
  const other = `${id}-reports`
  const diagnose = async () =>
    (await examine(plane.adminFetch, id)).filter(({ object }) => object === `login/orders in ${id}`)
  const expectRotatable = (reason: string) =>
    until(async () => expect(await readCondition(id, 'Rotatable')).toMatchObject({ reason }))
  async function rotate(): Promise<void> {
    await application.requestRotation()
    await application.becomesHealthy()
  }

  const annotations = { 'reflector.v1.k8s.emberstack.com/reflection-allowed': 'true' }
  await application.sync(({ login }) => Object.assign(login.spec, { secret: { annotations } }))
  await expectRotatable('MirroredSecret')
  expect(await diagnose()).toMatchObject([
    { level: 'warning', remedy: expect.stringContaining('give each namespace its own accounts and Login') },
  ])
  const copy = await application.readUri()
  await rotate()
  await expect(application.logIn(copy)).rejects.toThrow(NO_LOGIN)
  expect(await listWarnings(application, 'MirroredSecret')).toHaveLength(1)

  await admin.create('/api/v1/namespaces', { metadata: { name: other } })
  const kubelet = startKubelet(admin, site.postgresql.server, other, false)
  context.onTestFinished(kubelet.stop)
  const addLogin: Edit = (manifests) => {
    const { set, login, deployment } = manifests
    const metadata = { namespace: other, name: 'orders' }
    const credentials = { namespace: id, names: ['orders.reports-a', 'orders.reports-b'] }
    set.spec.accounts.push({
      name: 'reports',
      username: other,
      access: 'owner',
      deliverTo: `${other}/orders`,
    })
    Object.assign(manifests, {
      otherLogin: { ...login, metadata, spec: { credentials } },
      otherDeployment: { ...deployment, metadata },
    })
  }
  await application.sync(addLogin)
  await until(async () => expect((await kubelet.listPods()).map(isReady)).toEqual([true, true]))
  await expectRotatable('NoObstacle')
  for (const _ of [1, 2]) await rotate()
  await application.serveRequests()
  expect([kubelet.failures, application.failures, await diagnose()]).toEqual([[], [], []])

  await admin.change(`/api/v1/namespaces/${id}/secrets/orders`, ({ metadata }) =>
    Object.assign(metadata.annotations, annotations),
  )
  await expectRotatable('MirroredSecret')
  expect(await diagnose(), 'an annotation on the Secret itself').toMatchObject([{ level: 'warning' }])
})
