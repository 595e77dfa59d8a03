import { beforeEach, describe, expect, test } from 'vitest'
import { reconcile } from '../../../../../src/platform/trust-anchor/reconcile.ts'
import { RELEASES } from '../../../../support/in-memory/sync-place.ts'
import {
  ALL_METHODS,
  CA,
  createTenant,
  HELM_RELEASE,
  LABELLED,
  MARKS,
  NAMED,
  OVER_QUOTA,
  PRIVATE_KEY,
  PROJECTIONS,
  PUBLISH,
  RELEASE,
  SOURCE,
  TARGET,
  type Tenant,
  UNSUPPORTED,
  WITH_LABELS,
  warning,
} from '../../../../support/trust-anchor/tenant.ts'

let acme: Tenant
beforeEach(async () => {
  acme = await createTenant(ALL_METHODS)
  await acme.order('orders', [])
})

const RIVAL = { name: 'other', data: { 'ca.crt': CA.second }, ...WITH_LABELS }

describe.each([
  ['a labelled Secret', LABELLED, WITH_LABELS],
  ["an operator's Secret", NAMED, {}],
])('%s', (_title, declaration, source) => {
  beforeEach(() => acme.secret(source))

  test('is published once for its release, even without the TenantProjection CRD', async () => {
    acme.unserve()
    const { uid } = (await acme.admin.get(`${RELEASES}/${RELEASE}`)).metadata
    await acme.reconcile(declaration)
    await acme.expectUntouched('Projected', declaration)
    expect(await acme.published()).toEqual({ 'ca.crt': CA.first })
    const { labels, ownerReferences } = (await acme.target()).metadata
    expect(labels).toEqual(MARKS.labels)
    expect(ownerReferences).toEqual([{ ...HELM_RELEASE, uid, controller: true, blockOwnerDeletion: false }])
    expect(acme.events).toMatchObject([
      { type: 'Normal', reason: 'CACertProjected', regarding: HELM_RELEASE },
    ])
  })

  test('causes no call unless it is enabled', async () => {
    const { reason, way } = await createTenant()
    expect([await reason(declaration), way.calls()]).toEqual(['absent', []])
  })

  test.each([
    ['asks for no CA', () => acme.setEntries([UNSUPPORTED])],
    ['is terminating', () => acme.terminate(`${PROJECTIONS}/${SOURCE}`)],
  ])('yields to a TenantProjection until that %s, without a gap', async (_, leave) => {
    await acme.reconcile(declaration)
    const { uid } = (await acme.target()).metadata
    await acme.projection()
    await acme.reconcile()
    await acme.expectUntouched('Superseded', declaration)
    expect(acme.events).toHaveLength(1)
    expect((await acme.target()).metadata.ownerReferences).toMatchObject([{ kind: 'TenantProjection' }])
    await leave()
    await acme.reconcile(declaration)
    await acme.reconcile()
    expect((await acme.target()).metadata).toMatchObject({ uid, ownerReferences: [HELM_RELEASE] })
  })

  test.each([
    [
      'ProjectionCollision',
      () => acme.secret({ name: TARGET, metadata: MARKS }),
      [warning('CACertSecretCollision', TARGET)],
    ],
    [
      'SourceRejected',
      () => acme.fill({ 'ca.crt': PRIVATE_KEY }),
      [warning('CACertPrivateKeyRefused', SOURCE)],
    ],
    ['SourceNotReady', () => acme.fill({ 'tls.crt': CA.leaf }), []],
  ])('reports %s on the release', async (reason, cause, others) => {
    await cause()
    await acme.expectUntouched(reason, declaration)
    expect(acme.events).toMatchObject([warning(`CACert${reason}`, RELEASE), ...others])
    expect(JSON.stringify(acme.events)).not.toContain('c2VjcmV0')
  })

  test('reports a rejected write on the release, and fails', async () => {
    acme.inject('POST', '/secrets', OVER_QUOTA)
    await expect(acme.reconcile(declaration)).rejects.toThrow('kube_quota_exceeded')
    expect(acme.events).toMatchObject([warning('CACertWriteRefused', RELEASE)])
  })

  test.each(['terminating', 'deleted'])('is not published for a %s release', async (state) => {
    await (state === 'deleted' ? acme.admin.remove : acme.terminate)(`${RELEASES}/${RELEASE}`)
    await acme.reconcile(declaration)
    expect(acme.writes()).toEqual([])
  })

  test('is still renewed after a tenant labels the target as a source', async () => {
    await acme.reconcile(declaration)
    await acme.change(TARGET, ({ metadata }) => Object.assign(metadata, WITH_LABELS.metadata))
    await acme.fill({ 'ca.crt': CA.second })
    expect(await acme.reason({ ...LABELLED, name: TARGET })).toBe('absent')
    await acme.reconcile(declaration)
    expect(await acme.published()).toEqual({ 'ca.crt': CA.second })
  })
})

describe('a labelled Secret', () => {
  test('is published from the key that its annotation names', async () => {
    const metadata = { ...WITH_LABELS.metadata, annotations: { [`${PUBLISH}-key`]: 'tls.crt' } }
    await acme.secret({ data: { 'tls.crt': CA.second, 'tls.key': PRIVATE_KEY }, metadata })
    await acme.reconcile(LABELLED)
    expect(await acme.published()).toEqual({ 'ca.crt': CA.second })
  })

  test.each([
    ['true', undefined, 'NoRelease'],
    ['true', 'gone', 'NoRelease'],
    ['yes', RELEASE, 'absent'],
    [undefined, undefined, 'absent'],
  ])('with publish=%s and release=%s gives %s', async (publish, release, reason) => {
    await acme.secret({ metadata: { labels: { [PUBLISH]: publish, [`${PUBLISH}-release`]: release } } })
    expect([await acme.reason(LABELLED), acme.writes()]).toEqual([reason, []])
    expect(acme.events).toMatchObject(reason === 'absent' ? [] : [warning('CACertNoRelease', SOURCE)])
  })

  test("with the target's name is checked in place", async () => {
    await acme.secret({ name: TARGET, ...WITH_LABELS })
    await acme.expectUntouched('CanonicalNameOccupied', { ...LABELLED, name: TARGET })
  })

  test('and a competing Secret write nothing, and send the same Event', async () => {
    await acme.secret(WITH_LABELS)
    await acme.reconcile(LABELLED)
    await acme.secret(RIVAL)
    for (const name of [SOURCE, 'other'])
      await acme.expectUntouched('ReleaseContested', { ...LABELLED, name })
    expect(acme.events.slice(1)).toMatchObject([warning('CACertReleaseContested', RELEASE), acme.events[1]])
  })
})

describe("an operator's Secret", () => {
  test('may be missing without an Event', async () => {
    expect([await acme.reason(NAMED), acme.events]).toEqual(['SourceNotFound', []])
  })

  test('is ignored for a kind that is not in the table', async () => {
    const settings = {
      labels: false,
      names: new Map([['MariaDB', { source: '{release}-ca', key: 'ca.crt' }]]),
    }
    expect(await reconcile({ ...acme.services, settings }, NAMED)).toMatchObject({ value: { is: 'absent' } })
  })

  test('yields to a labelled Secret only if labels are enabled', async () => {
    await acme.secret()
    await acme.secret(RIVAL)
    await reconcile({ ...acme.services, settings: { ...ALL_METHODS, labels: false } }, NAMED)
    expect(await acme.published()).toEqual({ 'ca.crt': CA.first })
    await acme.expectUntouched('Superseded', NAMED)
    await acme.reconcile({ ...LABELLED, name: 'other' })
    expect(await acme.published()).toEqual({ 'ca.crt': CA.second })
  })
})
