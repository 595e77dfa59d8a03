/** Both controllers as processes, with a faulty network before a real API server. */
import { join } from 'node:path'
import { afterAll, beforeAll, test } from 'vitest'
import { type AccountSetPlace, startAccountSetPlace } from '../../support/control-plane/account-set-place.ts'
import { API_VERSION } from '../../support/control-plane/logins-place.ts'
import { build } from '../../support/control-plane/shipped.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { type Login as Credentials, type DatabaseServer, HOST } from '../../support/databases/server.ts'
import { decode } from '../../support/kube.ts'
import { FAULTS, type ProxyTarget, startFaultProxy } from '../../support/network/fault-proxy.ts'
import { kubeconfig } from '../../support/network/kubeconfig-file.ts'
import { EVENTUALLY, expectCleanExit, isReady, LONG_TEST, startController } from './kit.ts'

const SERVICE_ACCOUNTS = { operator: 'mintonce-operator', deliver: 'mintonce-logins' }

let place: AccountSetPlace
let postgres: DatabaseServer
let target: ProxyTarget

beforeAll(async () => {
  place = await startAccountSetPlace()
  postgres = await startPostgresql('debian')
  const { plane } = place
  await plane.apply(await build('deploy/logins', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
  const certificate = await plane.serverCertificateFor([HOST])
  target = { protocol: 'https', port: Number(new URL(plane.url).port), ca: plane.ca, certificate }
})
afterAll(() => Promise.all([place?.stop(), postgres?.stop()]))

async function startBehindProxy(command: keyof typeof SERVICE_ACCOUNTS, namespace: string) {
  const { plane } = place
  const proxy = await startFaultProxy(target)
  const token = await plane.tokenOf('mintonce', SERVICE_ACCOUNTS[command])
  const file = await kubeconfig(join(plane.folder, `${namespace}.${command}.kubeconfig`), {
    cluster: { server: `https://${HOST}:${proxy.port}`, 'certificate-authority': plane.caFile },
    user: { token },
  })
  return { ...(await startController(command, file, namespace)), proxy, token }
}

/** A Login with an AccountSet behind it. Rotating its password takes both controllers. */
async function createLogin(namespace: string) {
  const logins = `/apis/${API_VERSION}/namespaces/${namespace}/logins`
  await place.createNamespace(namespace, postgres.endpoint)
  await place.createSet(namespace, 'orders', [
    { name: 'web', username: namespace, role: 'app', deliverTo: `${namespace}/web` },
  ])
  await place.admin.create(logins, {
    apiVersion: API_VERSION,
    kind: 'Login',
    metadata: { name: 'web' },
    spec: { credentials: { namespace, names: ['orders.web-a', 'orders.web-b'] } },
  })
  return {
    rotate: () =>
      place.admin.change(`${logins}/web`, ({ spec }) => Object.assign(spec, { rotation: { request: 1 } })),
    async readReady() {
      const { metadata, status } = await place.admin.get(`${logins}/web`)
      return status.observedGeneration === metadata.generation && status.conditions[0]
    },
    async readCredentials() {
      const { data } = await place.admin.get(`/api/v1/namespaces/${namespace}/secrets/web`)
      return { username: decode(data.username), password: decode(data.password) }
    },
  }
}

const tryLogIn = ({ username, password }: Credentials): Promise<string> =>
  postgres.connect(username, password).then((session) => {
    session.close()
    return 'accepted'
  }, String)

// HTTPS has no separate authentication step, because each request carries the token.
test.concurrent.for(FAULTS.filter(({ step }) => step !== 'authentication'))(
  'both controllers report a $action at the step $step, and then complete a rotation',
  LONG_TEST,
  async (fault, { expect, onTestFinished }) => {
    const namespace = `${fault.action}-${fault.step.toLowerCase()}`
    const login = await createLogin(namespace)
    const controllers = [
      await startBehindProxy('operator', namespace),
      await startBehindProxy('deliver', namespace),
    ]
    onTestFinished(async () => {
      for (const { proxy } of controllers) proxy.stop()
      await Promise.all(controllers.map(({ stop }) => stop()))
    })
    const readReadiness = () => Promise.all(controllers.map(isReady))
    await expect.poll(login.readReady, EVENTUALLY).toMatchObject({ reason: 'Delivered' })
    await expect.poll(readReadiness, EVENTUALLY).toEqual([true, true])
    const old = await login.readCredentials()

    for (const { proxy } of controllers) proxy.inject(fault)
    await login.rotate()
    for (const { proxy } of controllers) await expect.poll(proxy.countBroken, EVENTUALLY).toBeGreaterThan(0)
    await expect.poll(readReadiness, EVENTUALLY).toEqual([false, false])
    expect(await tryLogIn(old)).toBe('accepted')

    for (const { proxy } of controllers) proxy.clearFault()
    await expect.poll(readReadiness, EVENTUALLY).toEqual([true, true])
    await expect.poll(login.readReady, EVENTUALLY).toMatchObject({ reason: 'Delivered' })
    const current = await login.readCredentials()
    expect(await tryLogIn(current)).toBe('accepted')
    await expect.poll(() => tryLogIn(old), EVENTUALLY).toContain('authentication failed')

    const passwords = [old.password, current.password, postgres.endpoint.password ?? '']
    for (const controller of controllers) {
      await expect.poll(controller.proxy.countBrokenAndOpen, EVENTUALLY).toBe(0)
      await expectCleanExit(controller, [...passwords, controller.token])
    }
  },
)
