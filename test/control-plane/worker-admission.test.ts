/** deploy/webhooks-by-url/README.md, with kube-apiserver and no part of mintonce except the worker. */
import { once } from 'node:events'
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { createTenant, releaseOf, type Tenant } from '../contract/tenant.ts'
import { IS_USUAL_RUN } from '../sizes.ts'
import { type RealApiServer, startRealApiServer } from '../support/backends/real-api-server.ts'
import { EVENTS_KEY } from '../support/backends/settings.ts'
import { type Workerd, workerd } from '../support/backends/workerd.ts'
import {
  ADMISSION_PAGE,
  type Gateway,
  localize,
  startGateway,
  TOKEN_FILE,
  writeAdmissionConfig,
} from '../support/control-plane/admission-by-url.ts'
import { build, buildOverlay } from '../support/control-plane/shipped.ts'
import { read, succeed } from '../support/control-plane/stand-ins.ts'
import { eventually } from '../support/eventually.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { freePorts } from '../support/processes/ports.ts'
import { createOf, newRelease, wireOf } from '../support/samples/admission.ts'

const NEXT_TOKEN = 'the-next-admission-token'
const WEBHOOKS = 'validatingwebhookconfigurations,mutatingwebhookconfigurations'
const WEB = 'postgres-orders.web'

let folder: string
let token: string
let api: RealApiServer
let page: Followed
let worker: Workerd
let gateway: Gateway
let tenant: Tenant

/** What kubectl prints for a release with an invalid username. */
async function probe(): Promise<string> {
  const invalid = JSON.stringify(releaseOf('Postgres', 'probe', { users: { '-a': {} } }))
  return (await api.plane.kubectl(['create', '--dry-run=server', '--validate=false', '-f', '-'], invalid))
    .stderr
}

const kubectl = (...args: readonly string[]) => api.plane.kubectl(['-n', tenant.namespace, ...args])

function review(path: string, bearer: string | undefined) {
  const { namespace } = tenant
  const release = newRelease('Postgres', 'orders', { users: { web: {} } })
  const request = createOf({ ...release, metadata: { ...release.metadata, namespace } }, { namespace })
  return worker.call(path, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', ...(bearer && { Authorization: `Bearer ${bearer}` }) },
    body: JSON.stringify(wireOf(request)),
  })
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-admission.'))
  const [port = 0] = await freePorts(1)
  api = await startRealApiServer({ apiServerFlags: [await writeAdmissionConfig({ folder, port })] })
  await api.plane.apply(await build('deploy/base', api.plane))
  page = await follow(ADMISSION_PAGE, api.plane, (block) => localize(block, { folder, port }))
  await page.run('#admission-token')
  await copyFile(join(page.folder, TOKEN_FILE), join(folder, TOKEN_FILE))
  token = (await readFile(join(folder, TOKEN_FILE), 'utf8')).trim()
  worker = await workerd(api, { MINTONCE_ADMISSION_TOKENS: `${token} ${NEXT_TOKEN}` })
  gateway = await startGateway({ port, caFolder: page.folder, upstream: worker.origin })
  await page.run('#admission-webhooks')
  await eventually('the webhooks are called', async () => (await probe()).includes('is invalid'))
})

afterAll(async () => {
  gateway?.stop()
  await (worker ?? api)?.stop()
  await page?.remove()
  await rm(folder, { recursive: true })
})

beforeEach(async () => {
  tenant = await createTenant(worker)
})

test('every webhook is registered by URL', async () => {
  const webhooks = (await read(api.plane, WEBHOOKS)).items.flatMap((each: Anything) => each.webhooks)
  const clientConfig = { url: expect.stringMatching(/^https:\/\/127\.0\.0\.1:/) }
  expect(webhooks).toMatchObject(Array(5).fill({ clientConfig }))
})

test("the Knative guide's patch exposes the Service, so that the webhooks can reach it", async () => {
  const { patches } = parse(codeOf('#knative-expose'))
  expect(await buildOverlay({ resources: ['knative'] }, api.plane)).toContain('visibility: cluster-local')
  expect(await buildOverlay({ resources: ['knative'], patches }, api.plane)).not.toContain('visibility')
})

test('a new release has its Secret before it is stored, and owns it after the next update', async () => {
  const { metadata } = await tenant.release('Postgres', 'orders', { users: { web: {} } })
  // Both objects are in one etcd, so their revisions give the order of the writes.
  const seed = await tenant.secret(WEB)
  expect(Number(seed.metadata.resourceVersion)).toBeLessThan(Number(metadata.resourceVersion))

  await kubectl('annotate', 'helmrelease', metadata.name, 'touched=yes')
  await expect
    .poll(() => tenant.secret(WEB))
    .toMatchObject({ metadata: { ownerReferences: [{ uid: metadata.uid }] } })
  expect((await tenant.mint(WEB)).body.status.password).toMatch(/^\w{32}$/)
})

test('a ClickHouse release gets valuesFrom and loses its inline password', async () => {
  const password = 'chosen-by-the-tenant'
  const { spec } = await tenant.release('ClickHouse', 'events', { users: { web: { password } } })
  expect(spec.values).toEqual({ users: { web: {} } })
  expect(spec.valuesFrom).toContainEqual(expect.objectContaining({ name: 'clickhouse-events.web.account' }))
  expect(worker.logged()).not.toContain(password)
})

test('a review writes nothing unless it has an admission token', async () => {
  for (const path of ['/admission/validate', '/admission/mutate'])
    for (const bearer of [undefined, tenant.tokens.admin, EVENTS_KEY, token.slice(0, -1)])
      expect((await review(path, bearer)).status).toBe(401)
  expect(await tenant.secret(WEB)).toBeUndefined()
  await expect.poll(worker.logged).toMatch(/"event":"admission","code":401.*not an admission token/)

  expect((await review('/admission/validate', NEXT_TOKEN)).status).toBe(200)
  expect(await tenant.secret(WEB)).toBeDefined()
  for (const secret of [token.slice(0, -1), NEXT_TOKEN]) expect(worker.logged()).not.toContain(secret)
})

test('an admission token cannot mint a password or trigger a sweep', async () => {
  const headers = { Authorization: `Bearer ${token}` }
  expect((await tenant.mint(WEB, { headers })).status).toBe(401)
  expect((await worker.call('/tick', { method: 'POST', headers })).status).toBe(401)
})

// kube-apiserver takes up to a minute to reload the file.
if (!IS_USUAL_RUN)
  test('kube-apiserver switches to a new token without a restart or a failed review', async () => {
    await writeFile(join(folder, TOKEN_FILE), NEXT_TOKEN)
    const outputs = new Set<string>()
    const sent = async () => {
      outputs.add(await probe())
      return gateway.lastAuthorization()
    }
    await expect.poll(sent, { interval: 3000 }).toBe(`Bearer ${NEXT_TOKEN}`)
    expect([...outputs]).toEqual([expect.stringContaining('is invalid')])
  })

test('kube-apiserver sends no token to another port, and the error names the setting', async () => {
  gateway.stop()
  const [port = 0] = await freePorts(1)
  const moved = await follow(ADMISSION_PAGE, api.plane, (block) => localize(block, { folder, port }))
  gateway = await startGateway({ port, caFolder: moved.folder, upstream: worker.origin })
  await moved.run('#admission-webhooks').finally(moved.remove)
  await expect.poll(probe).toContain('MINTONCE_ADMISSION_TOKENS')
  expect(gateway.lastAuthorization()).toBeUndefined()
})

// Each write waits for both timeouts.
if (!IS_USUAL_RUN)
  test('with deploy/fail-open, writes succeed while the address hangs', async () => {
    gateway.stop()
    const [port = 0] = await freePorts(1)
    const failOpen = (block: string) =>
      localize(block, { folder, port }).replace('patches:', 'components: [../../deploy/fail-open]\npatches:')
    const moved = await follow(ADMISSION_PAGE, api.plane, failOpen)
    const upstream = createServer(() => undefined)
    await once(upstream.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => upstream.close().closeAllConnections())
    const { port: upstreamPort } = upstream.address() as AddressInfo
    gateway = await startGateway({
      port,
      caFolder: moved.folder,
      upstream: `http://127.0.0.1:${upstreamPort}`,
    })
    await moved.run('#admission-webhooks').finally(moved.remove)
    await expect.poll(probe).toBe('')

    let calls = 0
    upstream.on('request', () => (calls += 1))
    const { metadata } = await tenant.release('Postgres', 'orders', { users: { web: {} } })
    expect(await kubectl('annotate', 'helmrelease', metadata.name, 'touched=yes')).toMatchObject({ code: 0 })
    expect(calls).toBeGreaterThanOrEqual(4)
  })

describe('deploy/suspended-policy, without webhooks', () => {
  const SUSPENDED = { spec: { suspend: true } }
  const remove = (...args: readonly string[]) => kubectl('delete', 'helmrelease', '--wait=false', ...args)
  const setSuspended = (suspend: boolean) =>
    succeed(api.plane, [
      ...['-n', tenant.namespace, 'patch', 'helmrelease/postgres-orders'],
      ...['--type=merge', '-p', JSON.stringify({ spec: { suspend } })],
    ])

  beforeAll(async () => {
    await succeed(api.plane, ['delete', WEBHOOKS, 'mintonce'])
    await eventually('the webhooks are no longer called', async () => (await probe()) === '')
    await page.run('#admission-suspended')
  })

  test('denies the deletion of a suspended release until it is resumed', async () => {
    await tenant.release('Postgres', 'orders', {}, SUSPENDED)
    await expect
      .poll(async () => (await remove('postgres-orders', '--dry-run=server')).stderr)
      .toMatch(/Forbidden.*resume the release first/)
    await setSuspended(false)
    expect(await remove('postgres-orders')).toMatchObject({ code: 0 })
  })

  test('allows a deletion that has already started', async () => {
    await tenant.release('Postgres', 'orders', {}, { metadata: { finalizers: ['finalizers.fluxcd.io'] } })
    expect(await remove('postgres-orders')).toMatchObject({ code: 0 })
    await setSuspended(true)
    expect(await remove('postgres-orders')).toMatchObject({ code: 0 })
  })

  test('ignores other kinds', async () => {
    await tenant.release('Bucket', 'files', {}, SUSPENDED)
    expect(await remove('files')).toMatchObject({ code: 0 })
  })

  test('does not block the deletion of a namespace', async () => {
    await tenant.release('Postgres', 'orders', {}, SUSPENDED)
    await succeed(api.plane, ['delete', 'namespace', tenant.namespace, '--wait=false'])
    const releases = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${tenant.namespace}/helmreleases`
    await expect.poll(() => tenant.admin.find(`${releases}/postgres-orders`)).toBeUndefined()
  })
})

test('every command on the page was run', () => {
  expect(page.left()).toEqual([])
})
