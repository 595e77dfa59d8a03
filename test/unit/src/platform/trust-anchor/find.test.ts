import { beforeEach, describe, expect, test } from 'vitest'
import { affectedBy, type Changes } from '../../../../../src/platform/trust-anchor/find.ts'
import { TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import { RELEASES, SECRETS } from '../../../../support/in-memory/sync-place.ts'
import {
  ALL_METHODS,
  createTenant,
  ENTRY,
  LABELLED,
  NAMED,
  PROJECTION,
  PROJECTIONS,
  RELEASE,
  SECOND,
  SOURCE,
  TARGET,
  type Tenant,
  UNSUPPORTED,
  WITH_LABELS,
} from '../../../../support/trust-anchor/tenant.ts'

let acme: Tenant
beforeEach(async () => {
  acme = await createTenant(ALL_METHODS)
  await acme.order('orders', [])
  await acme.declare(WITH_LABELS)
})

const secret = (name: string): Changes => ({ secrets: new Set([name]) })
const CHANGED: Changes = { secrets: new Set(), projectionChanged: true }
const DELETED: Changes = { ...CHANGED, projectionDeleted: true }

async function affected(changes: Changes, scope: object = {}) {
  const found = await affectedBy({ ...acme.services, namespace: TENANT, options: {}, ...scope }, changes)
  if (found.failures[0]) throw new Error(found.failures[0].reason)
  return found.declarations.map(({ method, namespace, name }) => ({ method, namespace, name }))
}

describe('a changed Secret', () => {
  test('affects the declarations of its namespace that use it as source or target', async () => {
    await acme.projection({ name: 'second', release: 'other' })
    expect(await affected(secret(SOURCE))).toEqual([PROJECTION, SECOND, LABELLED, NAMED])
    expect(await affected(secret(TARGET))).toEqual([PROJECTION, LABELLED, NAMED])
    expect(await affected(secret('unrelated-ca'))).toEqual([])
    expect(await affected(secret(SOURCE), { namespace: 'tenant-b' })).toEqual([])
  })

  test.each([
    ['is terminating', () => acme.terminate(`${PROJECTIONS}/${SOURCE}`), []],
    ['has lost its CRD', () => acme.unserve(), []],
    ['asks for two CAs', () => acme.setEntries([ENTRY, ENTRY]), [PROJECTION]],
  ])('is not the source of a TenantProjection that %s', async (_, change, asTarget) => {
    await change()
    expect(await affected(secret(SOURCE))).toEqual([LABELLED, NAMED])
    expect(await affected(secret(TARGET))).toEqual([...asTarget, LABELLED, NAMED])
  })

  test("does not affect a release by another kind's name pattern", async () => {
    const rule = (source: string) => ({ source, key: 'ca.crt' })
    const names = new Map().set('Postgres', rule('x-{release}')).set('MariaDB', rule('{release}-ca'))
    expect(await affected(secret(SOURCE), { settings: { labels: false, names } })).toEqual([PROJECTION])
  })

  test.each(['', '..', 'a/b', 'UPPER', 'x'.repeat(254)])(
    'with the invalid name %j causes no call',
    async (name) => {
      await affected(secret(name))
      await affected(secret('x'), { namespace: name })
      expect(acme.way.calls()).toEqual([])
    },
  )
})

test.each([
  ['is deleted', () => acme.admin.remove(`${PROJECTIONS}/${SOURCE}`)],
  ['is terminating', () => acme.terminate(`${PROJECTIONS}/${SOURCE}`)],
  ['moves to another release', () => acme.setRelease('other')],
  ['stops asking for a CA', () => acme.setEntries([UNSUPPORTED])],
])('a TenantProjection affects a competing one when it arrives, and when it %s', async (_, leave) => {
  await acme.projection({ name: 'second' })
  for (const reason of ['ReleaseContested', 'Projected']) {
    if (reason === 'Projected') await leave()
    await acme.reconcile()
    expect(await affected(CHANGED)).toEqual([SECOND])
    expect(await acme.reason(SECOND)).toBe(reason)
    expect(await affected(CHANGED)).toEqual([])
  }
})

test('a deleted TenantProjection affects the highest-priority declaration of each unclaimed release', async () => {
  expect(await affected(DELETED)).toEqual([])
  await acme.setEntries([UNSUPPORTED])
  expect([await affected(CHANGED), await affected(DELETED)]).toEqual([[], [LABELLED]])
  expect(await affected(DELETED, { namespace: 'tenant-b' })).toEqual([])
  await acme.terminate(`${SECRETS}/${SOURCE}`)
  expect(await affected(DELETED)).toEqual([NAMED])
  await acme.terminate(`${RELEASES}/${RELEASE}`)
  expect(await affected(DELETED)).toEqual([])
})

test('without labels and names, all changes together cost one list', async () => {
  const settings = { labels: false, names: new Map() }
  expect(await affected({ ...DELETED, secrets: new Set([SOURCE, 'x']) }, { settings })).toEqual([PROJECTION])
  expect(acme.way.calls()).toHaveLength(1)
})

test.each(['/tenantprojections', '/secrets', '/secrets?', '/helmreleases'])(
  'a failed GET %s is a failure',
  async (part) => {
    acme.inject('GET', part)
    await expect(affected(secret(TARGET))).rejects.toThrow('kube_error')
    await expect(affected(DELETED)).rejects.toThrow('kube_error')
  },
)
