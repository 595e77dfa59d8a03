import { beforeEach, expect, test } from 'vitest'
import { reconcileAllAnchors } from '../../../../../src/platform/trust-anchor/reconcile-all.ts'
import { TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  ALL_METHODS,
  CA,
  createTenant,
  PUBLISH,
  type Tenant,
} from '../../../../support/trust-anchor/tenant.ts'

/** Three releases, each declared in a different way. */
let acme: Tenant
beforeEach(async () => {
  acme = await createTenant(ALL_METHODS)
  for (const name of ['orders', 'shop', 'ledger']) await acme.order(name, [])
  await acme.declare()
  const labels = { [PUBLISH]: 'true', [`${PUBLISH}-release`]: 'postgres-shop' }
  await acme.secret({ name: 'shop', data: { 'ca.crt': CA.second }, metadata: { labels } })
  await acme.secret({ name: 'postgres-ledger-ca' })
})

const ALL = { declarations: 3, ready: 3, written: 3, failures: 0 }
const PROJECTIONS_ONLY = { labels: false, names: new Map() }

async function reconcileAll(settings = ALL_METHODS) {
  const done = await reconcileAllAnchors({ ...acme.services, settings })
  return done.ok ? done.value : done.failure.reason
}
const paths = () => acme.way.calls().map(({ path }) => decodeURIComponent(path))

test('publishes the highest-priority declaration of each release, once', async () => {
  expect(await reconcileAll()).toEqual(ALL)
  expect(await acme.published('postgres-shop.tenant-ca')).toEqual({ 'ca.crt': CA.second })
  expect(await acme.published('postgres-ledger.tenant-ca')).toEqual({ 'ca.crt': CA.first })
  expect(paths()[1]).toContain(`/api/v1/secrets?labelSelector=${PUBLISH}=true`)
  expect(paths()[2]).toMatch(/v2\/helmreleases\?labelSelector=.*group=apps.cozystack.io,.*kind=Postgres/)
  const writes = acme.writes()
  expect([await reconcileAll(), acme.writes()]).toEqual([{ ...ALL, written: 0 }, writes])
})

test('succeeds without the TenantProjection CRD', async () => {
  acme.unserve()
  expect(await reconcileAll(PROJECTIONS_ONLY)).toEqual({ declarations: 0, ready: 0, written: 0, failures: 0 })
  expect(paths()).toHaveLength(1)
  expect(await reconcileAll()).toEqual(ALL)
})

test('reads every page, and counts declarations that are not ready', async () => {
  for (let at = 0; at < 500; at += 1) await acme.projection({ name: `p${at}`, metadata: { labels: {} } })
  expect(await reconcileAll(PROJECTIONS_ONLY)).toEqual({
    declarations: 501,
    ready: 1,
    written: 1,
    failures: 0,
  })
  expect(paths()[1]).toContain('continue=')
})

test.each(['v1alpha1/tenantprojections', 'v1/secrets', 'v2/helmreleases'])(
  'writes nothing if listing %s fails',
  async (part) => {
    acme.inject('GET', part)
    expect([await reconcileAll(), acme.writes()]).toEqual(['kube_error', []])
  },
)

test('logs a declaration that fails, and continues', async () => {
  acme.inject('GET', '/secrets/shop')
  const report = { declarations: 3, ready: 2, written: 2, failures: 1 }
  expect(await reconcileAll()).toEqual(report)
  expect(acme.logged.filter(({ event }) => event !== 'anchor_secret')).toEqual([
    {
      event: 'anchor_failed',
      fields: { method: 'label', namespace: TENANT, name: 'shop', failure: 'kube_error' },
    },
    { event: 'anchor_sweep', fields: report },
  ])
})

test('starts nothing and reports nothing once it is aborted', async () => {
  const caller = new AbortController()
  const { kube } = acme.services
  const listHelmReleases: typeof kube.listHelmReleases = (...args) =>
    kube.listHelmReleases(...args).finally(() => caller.abort())
  const services = { ...acme.services, kube: { ...kube, listHelmReleases } }
  const done = await reconcileAllAnchors(services, { signal: caller.signal })
  expect([done, acme.writes(), acme.logged]).toEqual([
    { ok: false, failure: { reason: 'caller_gone' } },
    [],
    [],
  ])
})
