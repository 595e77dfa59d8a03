import { beforeEach, describe, expect, test } from 'vitest'
import { toEventObject } from '../../../../../src/k8s/event.ts'
import { statusBody } from '../../../../support/in-memory/faults.ts'
import { TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  CA,
  createTenant,
  ENTRY,
  MARKS,
  OVER_QUOTA,
  PRIVATE_KEY,
  PROJECTION,
  PROJECTIONS,
  RELEASE,
  SELECTORS,
  SOURCE,
  STATUS_WRITE,
  TARGET,
  type Tenant,
  UNSUPPORTED,
  warning,
} from '../../../../support/trust-anchor/tenant.ts'

let acme: Tenant
beforeEach(async () => {
  acme = await createTenant()
})

describe('a valid source', () => {
  test('is written once; the next reconcile costs five reads', async () => {
    await acme.publish()
    const calls = acme.way.calls().length
    await acme.expectUntouched('Projected')
    expect(acme.writes()).toEqual([`POST secrets/${TARGET}`, STATUS_WRITE])
    expect(acme.way.calls().slice(calls)).toHaveLength(5)
  })

  test('is created, renewed and withdrawn, with one log line each', async () => {
    await acme.publish()
    await acme.fill({ 'ca.crt': CA.second })
    await acme.reconcile()
    await acme.setEntries([])
    expect(await acme.reconcile()).toMatchObject({ ready: true, wrote: true })
    expect(await acme.target()).toBeUndefined()
    await acme.expectUntouched('Projected')
    const line = (what: string) => ({
      event: 'anchor_secret',
      fields: { what, namespace: TENANT, secret: TARGET },
    })
    expect(acme.logged).toEqual(['created', 'updated', 'deleted'].map(line))
  })

  test.each([
    [' tls.crt ', CA.second],
    [undefined, CA.first],
  ])('only sourceKey %j is copied, and no metadata', async (sourceKey, pem) => {
    const data = { 'ca.crt': CA.first, 'tls.crt': CA.second, 'tls.key': PRIVATE_KEY, 'keystore.p12': 'p12' }
    const metadata = { labels: { 'internal.cozystack.io/tenantresource': 'true' }, annotations: { a: 'b' } }
    await acme.secret({ type: 'kubernetes.io/tls', data, metadata })
    await acme.projection({ projections: [{ ...ENTRY, sourceKey }] })
    await acme.reconcile()
    const target = await acme.target()
    expect(await acme.published()).toEqual({ 'ca.crt': pem })
    expect([target.type, target.metadata.labels]).toEqual(['Opaque', MARKS.labels])
    expect(target.metadata.annotations).toEqual({ ...MARKS.annotations, [SELECTORS]: '' })
  })
})

test.each([
  ['another key', { 'tls.crt': CA.leaf, 'tls.key': PRIVATE_KEY }, 'SourceNotReady', []],
  ['white space', { 'ca.crt': ' \r\n\t\n' }, 'SourceNotReady', []],
  ['garbage', { 'ca.crt': 'c2VjcmV0' }, 'SourceRejected', ['CACertInvalid']],
  ['a private key', { 'ca.crt': CA.second + PRIVATE_KEY }, 'SourceRejected', ['CACertPrivateKeyRefused']],
])('a source with %s is reported without quoting it', async (_, data, reason, events) => {
  await acme.declare({ data })
  await acme.expectUntouched(reason)
  expect(acme.events).toMatchObject(events.map((event) => warning(event, SOURCE)))
  expect(JSON.stringify([acme.events, acme.logged, await acme.ready()])).not.toMatch(/KEY-|c2VjcmV0|MIIB/)
})

describe('a TenantProjection', () => {
  test.each([
    ['two CAs', [ENTRY, ENTRY], 'MultipleCACertProjections'],
    ['no source name', [{ type: 'CACert' }], 'SourceInvalid'],
    ['a path as source name', [{ ...ENTRY, sourceSecretName: '../kube-system/ca' }], 'SourceInvalid'],
    ['an invalid key', [{ ...ENTRY, sourceKey: 'ca.crt/../ca.key' }], 'SourceInvalid'],
    ['a pruned list', undefined, 'SourceInvalid'],
    ['pruned types', [{ sourceSecretName: SOURCE }], 'SourceInvalid'],
  ])('with %s keeps the published CA and reports why', async (_, entries, reason) => {
    await acme.publish()
    await acme.setEntries(entries)
    await acme.expectUntouched(reason)
    expect(await acme.ready()).toMatchObject({ status: 'False', reason })
  })

  test.each([
    ['no release label', { metadata: { labels: {} } }, 'NoRelease', false],
    ['an invalid release label', { release: 'Orders_1' }, 'NoRelease', false],
    ['only an unsupported type', { projections: [UNSUPPORTED] }, 'UnsupportedProjectionType', false],
    [
      'a CA and an unsupported type',
      { projections: [UNSUPPORTED, ENTRY] },
      'UnsupportedProjectionType',
      true,
    ],
  ])('with %s is not ready', async (_, options, reason, wrote) => {
    await acme.secret()
    await acme.projection(options)
    expect(await acme.reconcile()).toMatchObject({ ready: false, reason, wrote })
    expect(await acme.published()).toEqual(wrote ? { 'ca.crt': CA.first } : undefined)
  })

  test('that is terminating gets no write, not even a status', async () => {
    await acme.declare()
    await acme.terminate(`${PROJECTIONS}/${SOURCE}`)
    expect([await acme.reason(), acme.writes()]).toEqual(['absent', []])
  })

  test.each(['', '..', 'a/b', 'UPPER'])('named %j causes no call', async (name) => {
    expect([await acme.reason({ ...PROJECTION, name }), acme.way.calls()]).toEqual(['absent', []])
  })

  test('is published without the HelmRelease CRD', async () => {
    acme.unserve('helmreleases')
    expect(await acme.publish()).toBeDefined()
  })

  test('fails when its CRD is missing', async () => {
    acme.unserve()
    await expect(acme.reconcile()).rejects.toThrow('kube_not_served')
  })

  test('and its competitors write nothing, and report five of the competing names', async () => {
    await acme.publish()
    for (const name of 'fedcba') await acme.projection({ name })
    await acme.fill({ 'ca.crt': CA.second })
    for (const name of [SOURCE, 'a']) {
      await acme.expectUntouched('ReleaseContested', { ...PROJECTION, name })
      expect((await acme.ready(name)).message).toContain(`${RELEASE}: a, b, c, d, e and 2 more; leave one`)
    }
  })
})

describe('Events', () => {
  test.each([
    ['CACertExpired', CA.first + CA.expired, 'expired: certificate 2 (2021-01-01T00:00:00Z) of key ca.crt'],
    ['CACertNotYetValid', CA.early, 'not valid yet: certificate 1 (2040-01-01T00:00:00Z) of key ca.crt'],
    ['CACertNotAuthority', CA.leaf, `no certificate of key ca.crt of Secret ${SOURCE} is a CA`],
  ])('%s warns of a bundle that is still published', async (reason, pem, note) => {
    await acme.publish({ data: { 'ca.crt': pem } })
    expect(await acme.published()).toEqual({ 'ca.crt': pem })
    expect(acme.events).toMatchObject([{ ...warning(reason, SOURCE), note: expect.stringContaining(note) }])
  })

  test('do not mention a chain until it expires', async () => {
    await acme.publish({ data: { 'ca.crt': CA.leaf + CA.first } })
    expect(acme.events).toEqual([])
    acme.pass(Date.parse('2049-01-01T00:00:01Z') - acme.services.deps.now())
    await acme.reconcile()
    expect(acme.events).toMatchObject([{ reason: 'CACertExpired' }])
  })

  test('keep their name while the problem stays the same', async () => {
    await acme.publish({ data: { 'ca.crt': 'garbage' } })
    acme.pass(300_000)
    await acme.reconcile()
    await acme.fill({ 'ca.crt': `${CA.first}garbage` })
    await acme.reconcile()
    const [first, again, other] = acme.events.map((event) => toEventObject(event, 0, 'test'))
    expect(again).toEqual(first)
    expect(other?.metadata).not.toEqual(first?.metadata)
  })

  test('fit into 1024 bytes with the longest names', async () => {
    const name = 'x'.repeat(253)
    await acme.secret({ name, data: { [name]: CA.expired.repeat(9) } })
    await acme.projection({ projections: [{ ...ENTRY, sourceSecretName: name, sourceKey: name }] })
    await acme.reconcile()
    expect(acme.events[0]?.note).toMatch(/ and 4 more .* renew the CA/)
    expect(acme.events[0]?.note.length).toBeLessThanOrEqual(1024)
  })

  test('are sent only after the status is written', async () => {
    await acme.declare({ data: { 'ca.crt': CA.expired } })
    acme.inject('PUT', '/status', { answer: 500 }, 1)
    await expect(acme.reconcile()).rejects.toThrow('kube_error')
    await acme.reconcile()
    expect(acme.events).toMatchObject([{ reason: 'CACertExpired' }])
  })
})

describe('a failed write', () => {
  /** The API server's message may quote the Secret. */
  const denied = (answer: number, reason: string, prefix = '') => ({
    answer,
    body: statusBody(answer, reason, `${prefix}c2VjcmV0`),
  })
  const WEBHOOK_DOWN = denied(
    500,
    'InternalError',
    'Internal error occurred: failed calling webhook "a.example.org": ',
  )

  test.each([
    ['POST', 'kube_quota_exceeded', OVER_QUOTA, /^resource quota few has no room/],
    ['PUT', 'kube_invalid', denied(422, 'Invalid'), /admission policy rejects the Secret/],
    ['PUT', 'kube_error', WEBHOOK_DOWN, /^the admission webhook a.example.org fails/],
    ['DELETE', 'kube_forbidden', denied(403, 'Forbidden'), /^the API server forbids the write/],
  ])('%s with %s shows in the status until it succeeds', async (method, failure, fault, message) => {
    await acme.declare()
    if (method !== 'POST') await acme.reconcile()
    await (method === 'DELETE' ? acme.setEntries([]) : acme.fill({ 'ca.crt': CA.second }))
    const written = acme.writes().length
    acme.inject(method, '/secrets', fault, 2)
    await expect(acme.reconcile()).rejects.toThrow(failure)
    await expect(acme.reconcile()).rejects.toThrow(failure)
    const write = `${method} secrets/${TARGET}`
    expect(acme.writes().slice(written)).toEqual([write, STATUS_WRITE, write])
    expect(await acme.ready()).toMatchObject({
      reason: 'WriteRefused',
      message: expect.stringMatching(message),
    })
    expect(JSON.stringify([await acme.ready(), acme.events, acme.logged])).not.toContain('c2VjcmV0')
    expect(await acme.reason()).toBe('Projected')
  })

  test('does not show in the status if it is transient', async () => {
    await acme.declare()
    acme.inject('POST', '/secrets')
    await expect(acme.reconcile()).rejects.toThrow('kube_error')
    expect(await acme.ready()).toBeUndefined()
  })
})
