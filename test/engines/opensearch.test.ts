/** The example with a Secret for each user, on real OpenSearch with its security plug-in, and a real API server. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { type Place, startPlace } from '../support/control-plane/logins-place.ts'
import type { Anything } from '../support/kube.ts'
import { readObjects } from '../support/pages/page.ts'
import { OPENSEARCH_VERSION } from '../support/tools/java.ts'
import { type OpenSearch, startOpenSearch } from './opensearch.ts'
import { createPod } from './pod-as-processes.ts'
import { openExample, runApplication } from './slow-engine.ts'

const EXAMPLE = await readObjects('examples/any-cluster/rotating/opensearch.yaml')
const manifest = (kind: string) => EXAMPLE.find((object) => object.kind === kind)
const named = (items: readonly Anything[], ...names: readonly string[]) =>
  items.filter(({ name }) => names.includes(name))

/** The longest that the kubelet usually takes to update a mounted Secret. */
const KUBELET_MS = 120_000

let place: Place
let server: OpenSearch

beforeAll(async () => {
  server = await startOpenSearch(manifest('ConfigMap').data)
  place = await startPlace()
})
afterAll(async () => {
  await server?.stop()
  await place?.stop()
})

/** Runs the example's container "users". Returns a function that updates its files, and waits until it has sent them. */
async function runSender(accountsPath: string) {
  const { containers, volumes } = manifest('Pod').spec
  const spec = { containers: named(containers, 'users'), volumes: named(volumes, 'users', 'admin') }
  const readdress = (text: string) => text.replace('localhost:9200', `127.0.0.1:${server.port}`)
  const pod = await createPod({ spec }, undefined, { programs: [], readdress })
  onTestFinished(pod.stop)
  const encoded = Object.entries(server.adminTls).map(([key, text]) => [key, btoa(text)])
  const adminSecret = { metadata: { name: 'logs-admin-tls' }, data: Object.fromEntries(encoded) }

  const versions = new Set<string>()
  const countSent = async () => (await pod.output('users')).match(/"status":"(CREATED|OK)"/g)?.length ?? 0
  return async () => {
    const { items } = await place.admin.get(accountsPath)
    for (const { data } of items) versions.add(data['user.json'])
    await pod.sync(adminSecret, ...items)
    await expect.poll(countSent).toBe(versions.size)
  }
}

test('the example names the version that runs here, and starts without users', async () => {
  const images = manifest('Pod').spec.containers.map(({ image }: Anything) => image.split(':').at(-1))
  expect(images).toEqual([OPENSEARCH_VERSION, OPENSEARCH_VERSION])
  expect(await server.asAdmin('GET', 'internalusers')).toEqual({})
})

test('a Login rotates without failed requests, revoked passwords fail, and other users are unchanged', async () => {
  const bystander = { password: 'Not-minted-4-sure', opendistro_security_roles: ['readall'] }
  await server.asAdmin('PUT', 'internalusers/jane', bystander)
  const shop = await openExample(place, EXAMPLE)
  const catchUp = await runSender(shop.paths.accounts)
  const application = await runApplication(place, shop, {
    login: server.login,
    intervalMs: KUBELET_MS,
    catchUp,
  })
  const logins = [application.first, await application.rotate(), await application.rotate()]
  const tryAll = () => Promise.all(logins.map(({ username, password }) => server.login(username, password)))

  expect(application.refused()).toEqual([])
  expect(application.accepted()).toEqual(['web-a', 'web-b'])
  expect(await tryAll()).toEqual([false, false, true])

  // OpenSearch has this login in its cache now.
  const { name } = (await shop.login()).status.active
  await place.admin.create(`/apis/${GROUP}/v1alpha1/namespaces/${shop.db}/credentials/${name}/revoke`, {})
  await catchUp()
  expect(await tryAll()).toEqual([false, false, false])
  expect(await server.login('jane', bystander.password)).toBe(true)
})
