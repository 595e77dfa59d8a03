/** Cozystack's webhook labels the Secrets that tenants may read, but adds no labels while the Cozystack API is down. */
import { beforeEach, expect, test } from 'vitest'
import { reconcile } from '../../../../../src/platform/trust-anchor/reconcile.ts'
import { DEFINITION } from '../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../support/kube.ts'
import {
  createTenant,
  MARKS,
  PROJECTION,
  TARGET,
  type Tenant,
} from '../../../../support/trust-anchor/tenant.ts'

const MANAGED = 'internal.cozystack.io/managed-by-cozystack'
const SHOWN = 'internal.cozystack.io/tenantresource'
const BY_LABEL = { matchLabels: { 'internal.cozystack.io/tenant-ca': 'true' } }

let acme: Tenant
/** What the webhook adds to a Secret that it has not labelled yet. */
let added: () => object

const decides = (isShown: boolean) => () => ({ [MANAGED]: 'true', [SHOWN]: String(isShown) })
const addsNothing = () => ({})

const select = (...include: readonly object[]) =>
  acme.admin.change(DEFINITION, ({ spec }) => Object.assign(spec, { secrets: { include } }))

async function throughWebhook(request: Request): Promise<Response> {
  if (request.method === 'GET' || !request.url.includes('/secrets')) return acme.way.fetch(request)
  const secret: Anything = await request.json()
  if (!(MANAGED in secret.metadata.labels)) Object.assign(secret.metadata.labels, added())
  const { url, method, headers } = request
  return acme.way.fetch(new Request(url, { method, headers, body: JSON.stringify(secret) }))
}

/** Reconciles, and returns whether the copy was written. */
async function writes(): Promise<boolean> {
  const done: Anything = await reconcile(acme.replica(throughWebhook), PROJECTION)
  expect(done).toMatchObject({ ok: true, value: { reason: 'Projected' } })
  return done.value.wrote
}

const labels = async () => (await acme.target()).metadata.labels

beforeEach(async () => {
  acme = await createTenant()
  added = addsNothing
  await acme.order('orders', [])
  await acme.declare()
})

test.each([
  ['label', BY_LABEL],
  ['name', { resourceNames: ['postgres-{{ .name }}.tenant-ca'] }],
])(
  'a copy that is selected by %s and was published during an outage is rewritten once',
  async (_, selector) => {
    await select(selector)
    expect([await writes(), await writes()]).toEqual([true, false])
    expect(await labels()).toEqual(MARKS.labels)

    added = decides(true)
    expect(await writes()).toBe(true)
    expect(await labels()).toMatchObject({ [SHOWN]: 'true' })
    const before = [acme.writes(), acme.dryRuns()]
    await writes()
    expect([acme.writes(), acme.dryRuns()]).toEqual(before)
  },
)

test('a copy whose selector was removed during an outage is hidden afterward', async () => {
  await select(BY_LABEL)
  added = decides(true)
  await writes()
  added = addsNothing
  await select()
  await writes()
  expect(await labels()).toMatchObject({ [SHOWN]: 'true' })

  added = decides(false)
  expect([await writes(), await writes()]).toEqual([true, false])
  expect(await labels()).toMatchObject({ [SHOWN]: 'false' })
})

test('nothing is stored on another platform, even if its webhook changes every write', async () => {
  await select(BY_LABEL)
  added = () => ({ 'example.org/write': crypto.randomUUID() })
  await writes()
  const before = await acme.target()
  expect([await writes(), await writes()]).toEqual([false, false])
  expect(await acme.target()).toEqual(before)
})

test('no dry run is sent if the definition does not select the copy', async () => {
  await select({ resourceNames: ['postgres-{{ .name }}-credentials'] })
  expect([await writes(), await writes(), acme.dryRuns()]).toEqual([true, false, []])
})

test('a rejected dry run is reported like a rejected write', async () => {
  await select(BY_LABEL)
  await writes()
  acme.inject('PUT', `/secrets/${TARGET}`, { answer: 403 })
  await expect(acme.reconcile()).rejects.toThrow('kube_forbidden')
  expect(await acme.ready()).toMatchObject({ status: 'False', reason: 'WriteRefused' })
})
