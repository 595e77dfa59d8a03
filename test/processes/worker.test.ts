import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { createAnchoring } from '../contract/anchoring.ts'
import { createTenant, type Tenant } from '../contract/tenant.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { type Workerd, workerd } from '../support/backends/workerd.ts'
import { decode } from '../support/kube.ts'

let worker: Workerd
let tenant: Tenant
beforeAll(async () => {
  worker = await workerd(await startSandboxApiServer())
  tenant = await createTenant(worker)
})
afterAll(() => worker?.stop())

test('the worker loads without side effects, and its first request works', async () => {
  // workerd refuses those while a module loads ("Disallowed operation called within global scope").
  expect(worker.logged()).not.toMatch(/Disallowed|Uncaught/)
  expect(await (await worker.call('/livez')).text()).toBe('ok')
  expect((await worker.call('/readyz')).status).toBe(200)
  expect(worker.logged()).not.toMatch(/Disallowed|Uncaught/)
})

test('an invalid KUBE_TOKEN is reported without its value', async () => {
  const api = await startSandboxApiServer()
  const asked = vi.fn()
  const broken = await workerd({ ...api, asFunction: asked }, { KUBE_TOKEN: 'c3RvcmVk\nc3RvcmVk' })
  onTestFinished(broken.stop)
  expect((await broken.call('/readyz')).status).toBe(500)
  await expect.poll(broken.logged).not.toBe('')
  expect(
    broken
      .logged()
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toEqual([
    {
      level: 'error',
      event: 'misconfigured',
      message: 'bad configuration:\n  KUBE_TOKEN: contains characters that an HTTP header cannot carry',
    },
  ])
  expect(asked).not.toHaveBeenCalled()
})

const definition = '/apis/cozystack.io/v1alpha1/applicationdefinitions/clickhouse'

test('a cron trigger runs a sweep as the mint service and writes its Events', async () => {
  await tenant.release('ClickHouse', 'events', { users: { etl: {} } })
  expect(await worker.cron()).toBe('ok')
  const { metadata } = await tenant.secret('clickhouse-events.etl')
  expect(metadata.annotations['credentials.cozystack.io/history']).toContain(
    '"by":"system:serviceaccount:mintonce:mintonce"',
  )
  await expect
    .poll(async () => (await tenant.events()).map(({ reason }) => reason))
    .toEqual(['ValuesNotWired'])
})

test('an invalid definition is logged, and does not fail the trigger', async () => {
  await tenant.admin.change(definition, ({ spec }) => {
    spec.credentials.format.name = 'unheard-of'
  })
  expect(await worker.cron()).toBe('ok')
  await expect.poll(() => worker.logged()).toContain('"event":"sweep_skipped","kind":"ClickHouse"')
})

test('a trigger publishes every declared CA, and writes nothing the second time', async () => {
  const acme = await createAnchoring({ backend: () => worker, tenant: async () => tenant })
  await acme.declare()
  await acme.leave()
  expect(await worker.cron()).toBe('ok')
  const published = await acme.published()
  expect(Object.keys(published.data)).toEqual(['ca.crt'])
  expect(decode(published.data['ca.crt'])).toBe(acme.ca.certificate)
  expect(await acme.ready()).toBe('True Projected')
  expect(await worker.cron()).toBe('ok')
  expect(await acme.published()).toEqual(published)
  await expect
    .poll(() => worker.logged())
    .toMatch(/"event":"anchor_sweep","declarations":1,"ready":1,"written":0,"failures":0/)
})

test('a failed sweep throws, so that the runtime counts it', async () => {
  await tenant.admin.remove('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/mintonce')
  expect(await worker.cron()).toBe('exception')
  await expect.poll(() => worker.logged()).toContain('"event":"sweep_failed","failure":"kube_forbidden"')
})
