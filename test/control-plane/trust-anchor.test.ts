import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { publishable } from '../../src/platform/trust-anchor/certificates.ts'
import { ANCHOR, PROJECTION, SOURCE } from '../contract/anchoring.ts'
import { releaseOf } from '../contract/tenant.ts'
import { eventually } from '../support/eventually.ts'
import { seeded } from '../support/fuzz/http.ts'
import { fuzzedValue, ingredientsOf } from '../support/fuzz/pem.ts'
import { type Admin, decode } from '../support/kube.ts'
import { leaks } from '../support/passwords/seen.ts'
import { runCommand } from '../support/processes/cli.ts'
import { bodyLinesOf, type EngineCa } from '../support/samples/engine-ca.ts'
import { sized } from '../support/soak.ts'
import { makeCertificates } from '../support/trust-anchor/made.ts'
import { WITH_LABELS } from '../support/trust-anchor/tenant.ts'
import {
  type Anchored,
  base64,
  projectionsIn,
  releasesIn,
  startAnchored,
  syncPath,
  type Tenant,
} from './anchored.ts'

/** Longer than the garbage collector takes to see what has no owner. */
const COLLECTED_MS = 3000
const RANDOM_VALUES = sized({ usual: 50, soak: 200 })

let anchored: Anchored
let admin: Admin
let ca: EngineCa
beforeAll(async () => {
  anchored = await startAnchored()
  ;({ admin, ca } = anchored)
})
afterAll(() => anchored?.stop())

const versions = async ({ secret, projection }: Tenant) => [
  (await secret(ANCHOR)).metadata.resourceVersion,
  (await projection()).metadata.resourceVersion,
]

const ready = async ({ projection }: Tenant) => (await projection()).status.conditions[0]

async function sweep(anchors: 'on' | 'off') {
  const args = ['sweep', '--kubeconfig', anchored.plane.kubeconfig]
  const { code, stdout, stderr } = await runCommand(args, { env: { MINTONCE_TRUST_ANCHORS: anchors } })
  expect(code, stderr).toBe(0)
  return JSON.parse(stdout).anchors
}

/** The writes of a first reconcile. */
const FIRST = [`create secrets/${ANCHOR} 201`, `update tenantprojections/${PROJECTION}/status 200`] as const

describe('publishing', () => {
  test('no replica writes when nothing has changed', async () => {
    const acme = await anchored.tenant()
    await acme.sync()
    const before = await versions(acme)
    expect(await acme.sync()).toBe('Projected')
    expect(await anchored.hint(acme.namespace, 'TenantProjection', PROJECTION)).toBe(204)
    for (const name of [SOURCE, ANCHOR]) expect(await anchored.hint(acme.namespace, 'Secret', name)).toBe(204)
    expect(await versions(acme)).toEqual(before)
    // Not even one that the API server would have found to change nothing.
    expect(await acme.writes()).toEqual(FIRST)
    expect(await acme.events()).toEqual([])
  })

  test('concurrent calls to two replicas store the target once', async () => {
    const acme = await anchored.tenant()
    const calls = Array.from({ length: 6 }, () => acme.sync())
    const hints = Array.from({ length: 6 }, () =>
      anchored.hint(acme.namespace, 'TenantProjection', PROJECTION),
    )
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['Projected']))
    for (const code of await Promise.all(hints)) expect([202, 204]).toContain(code)
    const stored = (await acme.writes()).filter((write) => / 20\d$/.test(write))
    expect(stored.toSorted()).toEqual(FIRST)
    const before = await versions(acme)
    expect(await acme.sync()).toBe('Projected')
    expect(await versions(acme)).toEqual(before)
  })

  test('changed data, labels and owners are restored', async () => {
    const acme = await anchored.tenant()
    await acme.sync()
    const { metadata } = await acme.secret(ANCHOR)
    const { uid } = (await acme.secret(SOURCE)).metadata
    const other = { apiVersion: 'v1', kind: 'Secret', name: SOURCE, uid }
    await acme.change(ANCHOR, (secret) => {
      secret.data = { 'ca.crt': base64('theirs'), 'ca.key': base64(ca.key) }
      secret.metadata.labels = { mine: 'too' }
      delete secret.metadata.annotations
      // Both are there: the garbage collector takes what has lost one.
      const [owner] = secret.metadata.ownerReferences
      secret.metadata.ownerReferences = [{ ...owner, controller: false, blockOwnerDeletion: true }, other]
    })
    expect(await acme.sync()).toBe('Projected')
    const healed = await acme.secret(ANCHOR)
    expect(Object.keys(healed.data)).toEqual(['ca.crt'])
    expect(decode(healed.data['ca.crt'])).toBe(ca.certificate)
    expect(healed.metadata.labels).toEqual({ mine: 'too', ...metadata.labels })
    expect(healed.metadata.annotations).toEqual(metadata.annotations)
    expect(healed.metadata.ownerReferences).toEqual(metadata.ownerReferences)
  })

  test('the garbage collector deletes the target only with its declaration', async () => {
    const acme = await anchored.tenant()
    await acme.sync()
    const { metadata } = await acme.secret(ANCHOR)
    await new Promise((resolve) => setTimeout(resolve, COLLECTED_MS))
    expect((await acme.secret(ANCHOR)).metadata.uid).toBe(metadata.uid)
    await admin.remove(`${projectionsIn(acme.namespace)}/${PROJECTION}`)
    await eventually('it is collected', async () => (await acme.secret(ANCHOR)) === undefined)
    // The source is its operator's.
    expect(await acme.secret(SOURCE)).toBeDefined()
  })

  test('a recreated declaration publishes again, despite the garbage collector', async () => {
    const acme = await anchored.tenant()
    await acme.sync()
    await admin.remove(`${projectionsIn(acme.namespace)}/${PROJECTION}`)
    const { metadata } = await acme.declare(PROJECTION)
    const ownerOf = async () => (await acme.secret(ANCHOR))?.metadata.ownerReferences[0].uid
    await eventually('it is of the new one', async () => {
      expect(await acme.sync()).toMatch(/^Projected$|^ProjectionTerminating$/)
      return (await ownerOf()) === metadata.uid
    })
    await new Promise((resolve) => setTimeout(resolve, COLLECTED_MS))
    await acme.sync()
    expect(await ownerOf()).toBe(metadata.uid)
  })
})

test('a source with its key in the same value changes only the status', async () => {
  const acme = await anchored.tenant()
  await acme.sync()
  await acme.source({ 'ca.crt': ca.certificate + ca.key })
  for (let i = 0; i < 2; i += 1) expect(await acme.sync()).toBe('SourceRejected')
  expect(await acme.writes()).toEqual([...FIRST, FIRST[1]])
  const event = `Warning CACertPrivateKeyRefused Secret/${SOURCE}`
  await eventually('the Event is stored', async () => (await acme.events()).includes(event))
})

test('kubectl shows a missing source, and can wait for it', async () => {
  const { kubectl } = anchored.plane
  const acme = await anchored.tenant()
  await acme.sync()
  const before = await acme.secret(ANCHOR)
  await acme.source(undefined)
  expect(await acme.sync()).toBe('SourceNotFound')
  expect(await acme.secret(ANCHOR)).toEqual(before)
  const get = async (...args: readonly string[]) =>
    (await kubectl(['get', 'tproj', '-n', acme.namespace, ...args])).stdout
  expect(await get()).toMatch(/^NAME +READY +AGE\npostgres-orders-ca +False +\d+s\n$/)
  const reason = 'jsonpath={.items[0].status.conditions[?(@.type=="Ready")].reason}'
  expect(await get('-o', reason)).toBe('SourceNotFound')
  const described = await kubectl(['describe', 'tproj', PROJECTION, '-n', acme.namespace])
  expect(described.stdout).toMatch(/Message: +there is no Secret postgres-orders-ca yet\n/)
  const wait = ['wait', '--for=condition=Ready', 'tproj', PROJECTION, '-n', acme.namespace, '--timeout=30s']
  const waiting = kubectl(wait)
  await acme.create(SOURCE, { 'ca.crt': ca.certificate })
  await acme.sync()
  expect((await waiting).code).toBe(0)
  expect(await get()).toMatch(/^NAME +READY +AGE\npostgres-orders-ca +True +\d+s\n$/)
})

test('uses managedFields to update its own status message and keep that of another controller', async () => {
  const acme = await anchored.tenant()
  await acme.sync()
  await acme.source({ 'ca.crt': ca.certificate.repeat(2) })
  await acme.sync()
  expect((await ready(acme)).message).toMatch(/^2 certificates /)
  await admin.change(`${projectionsIn(acme.namespace)}/${PROJECTION}/status`, ({ status }) => {
    status.conditions[0].message = 'all declared projections are published'
  })
  const before = await acme.writes()
  await acme.sync()
  expect(await acme.writes()).toEqual(before)
})

test('a full quota is reported in the status and in the response', async () => {
  const acme = await anchored.tenant()
  const quotas = `/api/v1/namespaces/${acme.namespace}/resourcequotas`
  await admin.create(quotas, {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'few' },
    spec: { hard: { 'count/secrets': '1' } },
  })
  await eventually('it is counted', async () => {
    const { status } = await admin.get(`${quotas}/few`)
    return status?.used?.['count/secrets'] === '1'
  })
  await expect(acme.sync()).rejects.toThrow('resource quota "few" has no room for another Secret')
  expect(await ready(acme)).toMatchObject({
    status: 'False',
    reason: 'WriteRefused',
    message: 'resource quota few has no room for another Secret; any published CA is unchanged',
  })
  const { stdout } = await anchored.plane.kubectl(['get', 'tproj', '-n', acme.namespace])
  expect(stdout).toMatch(/^postgres-orders-ca +False/m)
  await admin.remove(`${quotas}/few`)
  await eventually('it is published', async () => (await acme.sync().catch(() => '')) === 'Projected')
  expect(await ready(acme)).toMatchObject({ status: 'True', reason: 'Projected' })
})

test('the target passes from a name to a label to a TenantProjection and back, and is deleted with the release', async () => {
  const acme = await anchored.tenant()
  const { namespace } = acme
  const origin = async () => {
    const { metadata } = (await acme.secret(ANCHOR)) ?? {}
    return `${metadata?.ownerReferences[0].kind} ${metadata?.annotations['internal.cozystack.io/ca-cert-source']}`
  }
  await admin.remove(`${projectionsIn(namespace)}/${PROJECTION}`)
  await admin.create(releasesIn(namespace), releaseOf('Postgres', 'orders', {}))
  expect(await anchored.tick()).toBe(204)
  expect(await origin()).toBe(`HelmRelease ${namespace}/${SOURCE}`)
  const event = 'Normal CACertProjected HelmRelease/postgres-orders'
  await eventually('the Event is stored', async () => (await acme.events()).includes(event))

  await acme.create('labelled', { 'ca.crt': ca.certificate }, WITH_LABELS)
  await anchored.hint(namespace, 'Secret', 'labelled')
  expect(await origin()).toBe(`HelmRelease ${namespace}/labelled`)
  await acme.declare(PROJECTION)
  await acme.sync()
  expect(await origin()).toBe(`TenantProjection ${namespace}/${SOURCE}`)

  await admin.remove(`${projectionsIn(namespace)}/${PROJECTION}`)
  await eventually('the label takes over', async () => {
    await anchored.hint(namespace, 'TenantProjection', PROJECTION)
    return (await origin()) === `HelmRelease ${namespace}/labelled`
  })
  await admin.remove(`${releasesIn(namespace)}/postgres-orders`)
  await eventually('it is collected', async () => (await acme.secret(ANCHOR)) === undefined)
})

test('mintonce sweep publishes only when trust anchors are on', async () => {
  const acme = await anchored.tenant()
  expect([await sweep('off'), await acme.secret(ANCHOR)]).toEqual([undefined, undefined])
  expect(await sweep('on')).toMatchObject({ failures: 0 })
  expect(decode((await acme.secret(ANCHOR)).data['ca.crt'])).toBe(ca.certificate)
  expect(await sweep('on')).toMatchObject({ failures: 0, written: 0 })
})

test(`no key from ${RANDOM_VALUES} random source values reaches the target, a log, an Event or a status`, async () => {
  const made = await makeCertificates()
  onTestFinished(made.remove)
  const random = seeded(Number(process.env.MINTONCE_FUZZ_SEED ?? 1))
  const acme = await anchored.tenant()
  await acme.sync()
  const published = [ca.certificate]
  const reported: unknown[] = []
  for (let i = 0; i < RANDOM_VALUES; i += 1) {
    const value = Buffer.from(fuzzedValue(random, ingredientsOf(made)), 'latin1')
    await acme.change(SOURCE, ({ data }) => Object.assign(data, { 'ca.crt': value.toString('base64') }))
    expect(await anchored.hint(acme.namespace, 'Secret', SOURCE)).toBe(204)
    // `test/processes/openssl/fuzz.test.ts` checks `publishable` against OpenSSL.
    const parsed = await publishable(value)
    if (parsed.ok) published.push(parsed.value.pem)
    expect((await acme.secret(ANCHOR)).data).toEqual({ 'ca.crt': base64(published.at(-1) ?? '') })
    reported.push(await ready(acme))
  }
  expect(published.length).toBeGreaterThan(RANDOM_VALUES / 10)
  reported.push(await admin.get('/apis/events.k8s.io/v1/events'))
  const reports = JSON.stringify(reported)
  expect(reports).toContain('CACertInvalid')
  for (const text of [reports, anchored.other.output(), await anchored.plane.auditLog()]) {
    expect(leaks(text, [...made.keys.values()].flatMap(bodyLinesOf))).toEqual([])
  }
})

test("only the platform's role may sync a TenantProjection", async () => {
  const acme = await anchored.tenant()
  const create = ['create', '--raw', syncPath(acme.namespace), '-f', '-']
  for (const role of ['mintonce:view', 'mintonce:mint', 'mintonce:sync']) {
    const tenant = await anchored.kubectlAs(`tenant-with-${role.split(':')[1]}`, ['tenants'])
    await anchored.bind(acme.namespace, role, { kind: 'Group', name: 'tenants' })
    const { code, stderr } = await tenant(create, '{}')
    expect(code).toBe(1)
    expect(stderr).toContain('cannot create resource "tenantprojections/sync"')
  }
  expect(await acme.secret(ANCHOR)).toBeUndefined()
  const operator = await anchored.kubectlAs('olga', ['platform'])
  await anchored.bind(acme.namespace, 'mintonce:trust-anchors-sync', { kind: 'Group', name: 'platform' })
  await eventually('the role counts', async () => (await operator(create, '{}')).code === 0)
  expect(decode((await acme.secret(ANCHOR)).data['ca.crt'])).toBe(ca.certificate)
  // Her role is good for that, and for nothing that a tenant has.
  const { stderr } = await operator(['get', 'secrets', '-n', acme.namespace])
  expect(stderr).toContain('forbidden')
})

/** Searches for the key that the tests above have used. */
test('the private key appears only in the source Secrets', async () => {
  const lines = bodyLinesOf(ca.key)
  expect(lines.length).toBeGreaterThan(1)
  const { plane, entry, other } = anchored
  const events = JSON.stringify(await admin.get('/apis/events.k8s.io/v1/events'))
  expect(events).toContain('CACertPrivateKeyRefused')
  const declared = JSON.stringify(await admin.get('/apis/internal.cozystack.io/v1alpha1/tenantprojections'))
  expect(declared).toContain('SourceRejected')
  for (const text of [await plane.auditLog(), entry.output(), other.output(), events, declared]) {
    expect(text.length).toBeGreaterThan(100)
    expect(leaks(text, lines)).toEqual([])
  }
  const holders = (await plane.etcdDump())
    .toString('latin1')
    .split(/(?=\/registry\/)/)
    .filter((record) => leaks(record, lines).length > 0)
    .map((record) => record.split('\n', 1)[0] ?? '')
  // It is found where it is: so the search would find it elsewhere.
  expect(holders.length).toBeGreaterThan(3)
  for (const path of holders)
    expect(path).toMatch(new RegExp(`^/registry/secrets/tenant-anchor-\\d+/${SOURCE}$`))
})

/** Must be last: it deletes the CRD. */
test('the table of names works without the TenantProjection CRD', async () => {
  const acme = await anchored.tenant()
  await admin.create(releasesIn(acme.namespace), releaseOf('Postgres', 'orders', {}))
  const crd = 'tenantprojections.internal.cozystack.io'
  expect((await anchored.plane.kubectl(['delete', 'crd', crd, '--wait'])).code).toBe(0)
  await eventually('it is published by its name', async () => {
    await anchored.hint(acme.namespace, 'Secret', SOURCE)
    return (await acme.secret(ANCHOR))?.metadata.ownerReferences[0].kind === 'HelmRelease'
  })
  expect(await sweep('on')).toMatchObject({ declarations: 0 })
})
