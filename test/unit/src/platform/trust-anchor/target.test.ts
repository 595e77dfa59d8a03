import { beforeEach, describe, expect, test } from 'vitest'
import { reconcile } from '../../../../../src/platform/trust-anchor/reconcile.ts'
import { DEFINITION, SECRETS } from '../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../support/kube.ts'
import {
  CA,
  createTenant,
  ENTRY,
  HELM_RELEASE,
  MARKS,
  PRIVATE_KEY,
  PROJECTION,
  PROJECTIONS,
  RELEASE,
  SECOND,
  SELECTORS,
  SOURCE,
  TARGET,
  type Tenant,
  warning,
} from '../../../../support/trust-anchor/tenant.ts'

let acme: Tenant
beforeEach(async () => {
  acme = await createTenant()
})

const MANAGED = 'internal.cozystack.io/managed-by-cozystack'
const OWNER = {
  apiVersion: 'internal.cozystack.io/v1alpha1',
  kind: 'TenantProjection',
  name: SOURCE,
  uid: 'x',
}
const ownedBy = (owner: object) => ({ ownerReferences: [{ ...OWNER, ...owner }] })
const LEFT_OVER = { ...MARKS, ...ownedBy({ name: 'another' }) }
const { assign } = Object

describe('a changed target', () => {
  test.each<[string, (secret: Anything) => unknown]>([
    ['another certificate', ({ data }) => assign(data, { 'ca.crt': btoa(CA.second) })],
    ['an extra key', ({ data }) => assign(data, { 'tls.key': btoa(PRIVATE_KEY) })],
    ['no data', (secret) => assign(secret, { data: undefined })],
    ['a wrong label', ({ metadata }) => assign(metadata.labels, { 'internal.cozystack.io/tenant-ca': 'no' })],
    [
      'no labels, though immutable,',
      (secret) => assign(assign(secret, { immutable: true }).metadata, { labels: {} }),
    ],
    ['no annotations', ({ metadata }) => assign(metadata, { annotations: undefined })],
    ['a blocking owner', ({ metadata }) => assign(metadata.ownerReferences[0], { blockOwnerDeletion: true })],
    ['no controller', ({ metadata }) => assign(metadata.ownerReferences[0], { controller: false })],
    ['an old owner UID', ({ metadata }) => assign(metadata.ownerReferences[0], { uid: 'old' })],
    ['an extra owner', ({ metadata }) => metadata.ownerReferences.push({ ...OWNER, kind: 'ConfigMap' })],
  ])('with %s is repaired in one write', async (_, change) => {
    const { metadata } = await acme.publish()
    await acme.change(TARGET, change)
    await acme.reconcile()
    expect(acme.writes().slice(2)).toEqual([`PUT secrets/${TARGET}`])
    expect((await acme.target()).metadata).toEqual({ ...metadata, resourceVersion: expect.any(String) })
    expect(await acme.published()).toEqual({ 'ca.crt': CA.first })
  })

  test("keeps other writers' labels, annotations and finalizers", async () => {
    await acme.publish()
    const before = await acme.change(TARGET, ({ metadata }) => {
      assign(metadata.labels, { 'internal.cozystack.io/tenantresource': 'true', [MANAGED]: 'true' })
      metadata.annotations['example.org/note'] = 'kept'
      metadata.finalizers = ['example.org/wait']
    })
    await acme.expectUntouched('Projected')
    await acme.fill({ 'ca.crt': CA.second })
    expect(await acme.reconcile()).toMatchObject({ wrote: true })
    expect((await acme.target()).metadata).toEqual({
      ...before.metadata,
      resourceVersion: expect.any(String),
    })
  })

  test('that is immutable and out of date is reported', async () => {
    await acme.publish()
    await acme.change(TARGET, (secret) => assign(secret, { immutable: true }))
    await acme.fill({ 'ca.crt': CA.second })
    await acme.expectUntouched('ProjectionImmutable')
    expect(acme.events).toMatchObject([warning('CACertProjectionImmutable', TARGET)])
  })

  test('that is terminating is neither updated nor deleted again, and is then recreated', async () => {
    await acme.publish()
    await acme.terminate(`${SECRETS}/${TARGET}`)
    await acme.setEntries([])
    await acme.expectUntouched('Projected')
    await acme.setEntries([ENTRY])
    await acme.fill({ 'ca.crt': CA.second })
    await acme.expectUntouched('ProjectionTerminating')
    await acme.change(TARGET, ({ metadata }) => assign(metadata, { finalizers: [] }))
    await acme.reconcile()
    expect([await acme.published(), acme.events]).toEqual([{ 'ca.crt': CA.second }, []])
  })
})

describe("the digest of the definition's selectors", () => {
  const include = [{ matchLabels: { 'internal.cozystack.io/tenant-ca': 'true' } }]
  const select = (secrets: unknown) => acme.admin.change(DEFINITION, ({ spec }) => assign(spec, { secrets }))
  const markAsSeen = () =>
    acme.change(TARGET, ({ metadata }) => assign(metadata.labels, { [MANAGED]: 'true' }))

  beforeEach(async () => {
    await acme.order('orders', [])
    await select({ include, exclude: [] })
    await acme.publish()
    await markAsSeen()
  })

  const matchExpressions = [
    { values: [], operator: 'Exists', key: 'k' },
    { values: ['b', 'a'], operator: 'In', key: 'k' },
  ]
  const UNUSUAL = {
    include: [{ resourceNames: ['<a>&\u2028é'], matchExpressions, matchLabels: { b: '', 10: 'x', 9: 'y' } }],
    exclude: [{ resourceNames: [], matchLabels: {} }],
  }

  // The digests come from Go's json.Marshal, with types that have the fields and tags of Cozystack's.
  test.each([
    [{ include, exclude: [] }, '5097a928c9396ec6142dbaa01736b178b338d0b61928369ef862a17ce3daa3ae'],
    [undefined, '44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a'],
    [UNUSUAL, 'f39d283826d3c5da750881c6761c174fe1ba90585b31f9f8629b7b49e1c63c58'],
  ])("is that of Cozystack's controller for %j", async (secrets, digest) => {
    await select(secrets)
    acme.pass(60_000)
    await acme.reconcile()
    expect((await acme.target()).metadata.annotations[SELECTORS]).toBe(digest)
  })

  test('replaces that of 0.4.0 in one write, and keeps the CA', async () => {
    const earlier = '8c4b17e87d5e5118cd575408f5da1ad85a823f320c0acd746498cae0a72dbd5f'
    const { data } = await acme.change(TARGET, ({ metadata }) =>
      assign(metadata.annotations, { [SELECTORS]: earlier }),
    )
    await acme.reconcile()
    await acme.reconcile()
    expect(acme.writes().slice(2)).toEqual([`PUT secrets/${TARGET}`])
    expect(await acme.target()).toMatchObject({
      data,
      metadata: { annotations: { [SELECTORS]: expect.stringMatching(/^5097/) } },
    })
  })

  test.each([
    ['other selectors', () => select({ include: [] }), /^(?!5097)[0-9a-f]{64}$/],
    ['no selectors', () => select(undefined), /^4413/],
    ['no CRD for definitions', () => acme.unserve('applicationdefinitions'), /^$/],
  ])("changes with %s, and the same write drops the platform's mark", async (_, change, digest) => {
    await change()
    acme.pass(60_000)
    expect(await acme.reason()).toBe('Projected')
    expect(acme.writes().slice(2)).toEqual([`PUT secrets/${TARGET}`])
    const { labels, annotations } = (await acme.target()).metadata
    expect([labels, annotations[SELECTORS]]).toEqual([MARKS.labels, expect.stringMatching(digest)])
  })

  test('is not reverted by a replica with an older cache', async () => {
    await select({ include: [] })
    expect(await reconcile(acme.replica(acme.way.fetch), PROJECTION)).toMatchObject({
      value: { wrote: true },
    })
    const { labels, annotations } = (await markAsSeen()).metadata
    acme.inject('GET', 'applicationdefinitions', { answer: 403 }, 2)
    await expect(acme.reconcile()).rejects.toThrow('kube_')
    await acme.fill({ 'ca.crt': CA.second })
    expect(await acme.reconcile()).toMatchObject({ wrote: true })
    expect((await acme.target()).metadata).toMatchObject({ labels, annotations })
    await acme.expectUntouched('Projected')
  })
})

describe("a foreign Secret with the target's name", () => {
  const elsewhere = { 'internal.cozystack.io/ca-cert-source': 'tenant-b/x' }
  test.each<[string, object, string?]>([
    ['our marks and no owner', MARKS],
    ['another owner and no marks', ownedBy({ name: 'another' })],
    ['another owner and a source elsewhere', { ...LEFT_OVER, annotations: elsewhere }],
    ['another owner and another type', LEFT_OVER, 'kubernetes.io/tls'],
    ['an owner of another kind', { ...MARKS, ...ownedBy({ kind: 'ConfigMap' }) }],
    ['an owner of another version', { ...MARKS, ...ownedBy({ apiVersion: 'internal.cozystack.io/v1' }) }],
    ['our owner and another type', { ...MARKS, ...ownedBy({}) }, 'kubernetes.io/tls'],
    ['the release as owner and no marks', ownedBy(HELM_RELEASE)],
    ['another release as owner', { ...MARKS, ...ownedBy({ ...HELM_RELEASE, name: 'other' }) }],
  ])('is neither updated nor deleted if it has %s', async (_, metadata, type = 'Opaque') => {
    await acme.secret({ name: TARGET, data: { 'tls.crt': CA.leaf, 'tls.key': PRIVATE_KEY }, metadata, type })
    await acme.declare()
    await acme.expectUntouched('ProjectionCollision')
    expect(acme.events).toMatchObject([warning('CACertSecretCollision', TARGET)])
    await acme.setEntries([])
    await acme.expectUntouched('Projected')
  })

  test('does not block a release with a similar name', async () => {
    await acme.secret({ name: TARGET })
    await acme.declare()
    await acme.projection({ name: 'second', release: `${RELEASE}-tenant` })
    expect([await acme.reason(), await acme.reason(SECOND)]).toEqual(['ProjectionCollision', 'Projected'])
    expect(await acme.published(`${RELEASE}-tenant.tenant-ca`)).toEqual({ 'ca.crt': CA.first })
  })

  test('is reported after a bad source, and even while it is terminating', async () => {
    await acme.secret({ name: TARGET })
    await acme.terminate(`${SECRETS}/${TARGET}`)
    await acme.declare({ data: { 'ca.crt': PRIVATE_KEY } })
    await acme.expectUntouched('SourceRejected')
    await acme.fill({ 'ca.crt': CA.first })
    await acme.expectUntouched('ProjectionCollision')
  })
})

test.each([
  ['belongs to another release now', () => acme.setRelease('other')],
  ['is terminating', () => acme.terminate(`${PROJECTIONS}/${SOURCE}`)],
  ['no longer asks for a CA', () => acme.setEntries([])],
  [
    'is gone',
    async () => {
      await acme.admin.remove(`${PROJECTIONS}/${SOURCE}`)
      // The sandbox collects garbage at once, so put the target back.
      await acme.secret({ name: TARGET, metadata: LEFT_OVER })
    },
  ],
])('a target is taken over when its owner %s', async (_, leave) => {
  await acme.publish()
  await leave()
  const { uid } = (await acme.target()).metadata
  const { metadata } = await acme.projection({ name: 'second' })
  expect(await acme.reason(SECOND)).toBe('Projected')
  await acme.reconcile()
  expect((await acme.target()).metadata).toMatchObject({ uid, ownerReferences: [{ uid: metadata.uid }] })
})
