import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { Fetch } from '../../../src/core/deps.ts'
import type { AnchorDeclaration } from '../../../src/platform/trust-anchor/declaration.ts'
import { reconcile } from '../../../src/platform/trust-anchor/reconcile.ts'
import type { AnchorSettings } from '../../../src/platform/trust-anchor/services.ts'
import { statusBody } from '../in-memory/faults.ts'
import { GRACE_MS, syncCluster, syncServicesOver, TENANT } from '../in-memory/sync-cluster.ts'
import { SECRETS } from '../in-memory/sync-place.ts'
import type { Anything } from '../kube.ts'

type Authority = 'first' | 'second' | 'leaf' | 'expired' | 'early'

/** PEM, as OpenSSL writes it. */
export const CA: Readonly<Record<Authority, string>> = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../vectors/authorities.json'), 'utf8'),
)

/** Only the markers are real. Tests search for its body, `c2VjcmV0`. */
export const PRIVATE_KEY = '-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----\n'

export const RELEASE = 'postgres-orders'
export const SOURCE = `${RELEASE}-ca`
export const TARGET = `${RELEASE}.tenant-ca`
export const PROJECTION: AnchorDeclaration = { method: 'projection', namespace: TENANT, name: SOURCE }
export const SECOND: AnchorDeclaration = { ...PROJECTION, name: 'second' }
export const LABELLED: AnchorDeclaration = { method: 'label', namespace: TENANT, name: SOURCE }
export const NAMED: AnchorDeclaration = { method: 'name', namespace: TENANT, name: RELEASE }
export const PROJECTIONS = `/apis/internal.cozystack.io/v1alpha1/namespaces/${TENANT}/tenantprojections`

/** What a chart renders for its engine. */
export const ENTRY = { type: 'CACert', sourceSecretName: SOURCE, sourceKey: 'ca.crt' }
export const UNSUPPORTED = { ...ENTRY, type: 'ConnectionString' }

export const ALL_METHODS: AnchorSettings = {
  labels: true,
  names: new Map([['Postgres', { source: '{release}-ca', key: 'ca.crt' }]]),
}

export const PUBLISH = 'internal.cozystack.io/publish-ca-cert'
export const WITH_LABELS = { metadata: { labels: { [PUBLISH]: 'true', [`${PUBLISH}-release`]: RELEASE } } }
export const HELM_RELEASE = { apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease', name: RELEASE }
export const SELECTORS = 'internal.cozystack.io/ca-cert-selectors'
/** The marks of a published Secret. */
export const MARKS = {
  labels: { 'internal.cozystack.io/tenant-ca': 'true', 'internal.cozystack.io/ca-cert-copy': 'true' },
  annotations: { 'internal.cozystack.io/ca-cert-source': `${TENANT}/${SOURCE}` },
}
export const STATUS_WRITE = `PUT tenantprojections/${SOURCE}/status`
export const OVER_QUOTA = {
  answer: 403,
  body: statusBody(403, 'Forbidden', 'exceeded quota: few, requested: secrets=1'),
}

export function warning(reason: string, name: string) {
  const regarding = { kind: name === RELEASE ? 'HelmRelease' : 'Secret', namespace: TENANT, name }
  return { type: 'Warning', reason, isDeduplicated: true, regarding }
}

type Data = Readonly<Record<string, string>>
const mapData = (data: Data, convert: (value: string) => string) =>
  Object.fromEntries(Object.entries(data).map(([key, value]) => [key, convert(value)]))
const releaseLabel = (release: string) => ({ labels: { 'helm.toolkit.fluxcd.io/name': release } })
const CA_AND_KEY: Data = { 'ca.crt': CA.first, 'ca.key': PRIVATE_KEY }

export type Tenant = Awaited<ReturnType<typeof createTenant>>

/** A namespace in a sandbox with the shipped roles. */
export async function createTenant(settings: AnchorSettings = { labels: false, names: new Map() }) {
  const cluster = await syncCluster()
  const { admin, way } = cluster
  const services = { ...cluster.services, settings }
  const { now, randomBytes } = services.deps
  const path = `${PROJECTIONS}/${SOURCE}`
  const tenant = {
    ...cluster,
    services,
    replica: (fetch: Fetch) => ({
      ...syncServicesOver(fetch, { now, randomBytes, graceMs: GRACE_MS }).services,
      settings,
    }),
    secret: ({ name = SOURCE, data = CA_AND_KEY, type = 'Opaque', metadata = {} } = {}) =>
      admin.create(SECRETS, {
        apiVersion: 'v1',
        kind: 'Secret',
        type,
        metadata: { name, ...metadata },
        data: mapData(data, btoa),
      }),
    projection: ({
      name = SOURCE,
      release = RELEASE,
      projections = [ENTRY] as object[],
      metadata = {},
    } = {}) =>
      admin.create(PROJECTIONS, {
        apiVersion: 'internal.cozystack.io/v1alpha1',
        kind: 'TenantProjection',
        metadata: { name, ...releaseLabel(release), ...metadata },
        spec: { projections },
      }),
    /** Creates the source and its TenantProjection. */
    declare: (source = {}) => Promise.all([tenant.secret(source), tenant.projection()]),
    async publish(source = {}): Promise<Anything> {
      await tenant.declare(source)
      await tenant.reconcile()
      return tenant.target()
    },
    change: (name: string, edit: (secret: Anything) => void) => admin.change(`${SECRETS}/${name}`, edit),
    /** Replaces the source's data. */
    fill: (data: Data) =>
      tenant.change(SOURCE, (secret) => Object.assign(secret, { data: mapData(data, btoa) })),
    setEntries: (projections: unknown) =>
      admin.change(path, ({ spec }) => Object.assign(spec, { projections })),
    setRelease: (name: string) =>
      admin.change(path, ({ metadata }) => Object.assign(metadata, releaseLabel(name))),
    /** Deletes an object, but holds it with a finalizer. */
    async terminate(object: string) {
      await admin.change(object, ({ metadata }) =>
        Object.assign(metadata, { finalizers: ['example.org/wait'] }),
      )
      await admin.remove(object)
    },
    /** Fails the calls whose path contains `part`. */
    inject: (method: string, part: string, fault: Anything = { answer: 500 }, times = Infinity) =>
      way.add({ when: (call) => call.method === method && call.path.includes(part), fault, times }),
    unserve: (resource = 'tenantprojections') =>
      tenant.inject('GET', resource, { answer: 404, body: '404 page not found\n' }),
    async reconcile(declaration = PROJECTION) {
      const done = await reconcile(services, declaration)
      if (!done.ok) throw new Error(done.failure.reason)
      return done.value
    },
    async reason(declaration = PROJECTION): Promise<string> {
      const done = await tenant.reconcile(declaration)
      return done.is === 'done' ? done.reason : done.is
    },
    /** Reconciles, and expects this reason and an unchanged target. */
    async expectUntouched(reason: string, declaration = PROJECTION) {
      const before = await tenant.target()
      const ready = reason === 'Projected'
      expect(await tenant.reconcile(declaration)).toMatchObject({ reason, ready, wrote: false })
      expect(await tenant.target()).toEqual(before)
    },
    target: (name = TARGET) => admin.find(`${SECRETS}/${name}`),
    published: (name = TARGET) => tenant.target(name).then((found) => found && mapData(found.data, atob)),
    /** The Ready condition. */
    ready: async (name = SOURCE) => (await admin.get(`${PROJECTIONS}/${name}`)).status?.conditions[0],
    /** What mintonce wrote, such as `PUT secrets/postgres-orders.tenant-ca`. A dry run writes nothing. */
    writes: () =>
      way.calls().flatMap((call) => (call.method === 'GET' || isDryRun(call) ? [] : writeOf(call))),
    dryRuns: () => way.calls().filter(isDryRun).map(writeOf),
  }
  return tenant
}

const isDryRun = ({ path }: Anything): boolean => path.includes('dryRun=All')

function writeOf({ method, path, body }: Anything): string {
  const { pathname } = new URL(path, 'https://kube.test')
  const name = method === 'POST' ? `/${JSON.parse(body).metadata.name}` : ''
  return `${method} ${`${pathname}${name}`.split(`/namespaces/${TENANT}/`)[1]}`
}
