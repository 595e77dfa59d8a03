import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import { syncAll } from '../../src/platform/sync/sync-all.ts'
import type { Backend } from '../contract/backend.ts'
import { landed } from '../contract/syncing.ts'
import { createTenant, releaseOf, type Tenant } from '../contract/tenant.ts'
import { nodeProcess } from '../support/backends/node-process.ts'
import { type RealApiServer, startRealApiServer } from '../support/backends/real-api-server.ts'
import { SETTINGS } from '../support/backends/settings.ts'
import { build } from '../support/control-plane/shipped.ts'
import { applyWebhooks } from '../support/control-plane/webhooks.ts'
import { eventually } from '../support/eventually.ts'
import { BY, GRACE_MS, syncServicesOver } from '../support/in-memory/sync-cluster.ts'
import type { Anything } from '../support/kube.ts'
import { type RunningEntry, startEntry } from '../support/processes/entry.ts'
import { freePorts } from '../support/processes/ports.ts'

export let api: RealApiServer
/** The replica that answers admission reviews. */
export let webhook: RunningEntry
export let webhookPort: number
/** Another replica, which answers everything else. */
export let backend: Backend
export let tenant: Tenant

/** Gives the test file a control plane with the shipped webhooks, and each test a new tenant. */
export function useWebhooks(apiServerFlags: readonly string[] = []): void {
  beforeAll(async () => {
    api = await startRealApiServer({ apiServerFlags })
    await api.plane.apply(await build('deploy/base', api.plane))
    webhookPort = (await freePorts(1))[0] ?? 0
    const { certFile, keyFile } = await api.plane.serverCertificateFor(['127.0.0.1'])
    const tls = { MINTONCE_TLS_CERT_FILE: certFile, MINTONCE_TLS_KEY_FILE: keyFile }
    webhook = await startEntry(api, { ...SETTINGS, ...tls, MINTONCE_ADMISSION_PORT: String(webhookPort) })
    backend = await nodeProcess(api)
    await applyWebhooks(api.plane, webhookPort)
    const probe = () => send('POST', `${releases('default')}?dryRun=All`, postgres({ '-a': {} }))
    await eventually('the webhooks are called', async () => (await probe()).status === 422)
  })
  afterAll(() => webhook?.stop().finally(backend?.stop))
  beforeEach(async () => {
    tenant = await createTenant(backend)
  })
}

export async function send(method: string, path: string, body?: object) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
  const init = { method, ...(body && { body: JSON.stringify(body), headers: { 'content-type': type } }) }
  const answer = await api.plane.adminFetch(new Request(`${api.plane.url}${path}`, init))
  const warnings = answer.headers.get('warning') ?? ''
  return { status: answer.status, warnings, body: (await answer.json()) as Anything }
}

export const releases = (namespace = tenant.namespace) =>
  `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases`
export const secrets = () => `/api/v1/namespaces/${tenant.namespace}/secrets`

export const postgres = (users: object = { web: {} }, more: Parameters<typeof releaseOf>[3] = {}) =>
  releaseOf('Postgres', 'orders', { users }, more)
export const WEB = 'postgres-orders.web'
export const HELD = { metadata: { finalizers: ['finalizers.fluxcd.io'] } }
export const orders = () => `${releases()}/postgres-orders`
export const create = (release = postgres()) => send('POST', releases(), release)
export const patch = (change: object) => send('PATCH', orders(), change)
export const patchUsers = (users: object) => patch({ spec: { values: { users } } })
export const annotate = () => patch({ metadata: { annotations: { touched: crypto.randomUUID() } } })
export const remove = () => send('DELETE', orders())

/** Reports that Flux has applied the release, which it first installed long ago. */
export async function land(): Promise<void> {
  const status = landed(await tenant.admin.get(orders()))
  expect((await send('PATCH', `${orders()}/status`, { status })).status).toBe(200)
}

export const accountSecrets = async (): Promise<readonly Anything[]> =>
  (await tenant.admin.get(`${secrets()}?labelSelector=credentials.cozystack.io%2Faccount`)).items

/** Updates the release, and waits until admission has adopted its Secrets. */
export async function adopted(): Promise<void> {
  await annotate()
  const isOwned = ({ metadata }: Anything) => metadata.ownerReferences?.length === 1
  await eventually('each Secret is adopted', async () => (await accountSecrets()).every(isOwned))
}

export async function syncAllAt(time = Date.now()): Promise<void> {
  const randomBytes = (length: number) => crypto.getRandomValues(new Uint8Array(length))
  const { services } = syncServicesOver(api.asFunction, { now: () => time, randomBytes, graceMs: GRACE_MS })
  expect(await syncAll(services, { by: BY })).toMatchObject({ ok: true })
}

/** Waits until the garbage collector has seen all earlier writes, by giving it a newer orphan. */
export async function collectorHasPassed(): Promise<void> {
  const owner = { apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease', name: 'gone', uid: 'gone' }
  await tenant.admin.create(secrets(), { metadata: { name: 'orphan', ownerReferences: [owner] } })
  await eventually('the orphan is collected', async () => !(await tenant.admin.find(`${secrets()}/orphan`)))
}
