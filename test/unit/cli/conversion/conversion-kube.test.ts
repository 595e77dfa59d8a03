import { beforeEach, expect, test } from 'vitest'
import { pointerTo } from '../../../../src/core/json.ts'
import { Cluster, merged, PLATFORM, SHOP } from '../../../support/in-memory/conversion-cluster.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

test.each([
  ['another version', 'kube_conflict', { resourceVersion: '1' }, 'users'],
  ['another UID', 'kube_conflict', { uid: 'another' }, 'users'],
  ['a missing path', 'kube_conflict', {}, 'missing'],
  ['a missing release', 'kube_absent', { name: 'missing' }, 'users'],
])('a patch of %s fails with %s', async (_, reason, metadata, key) => {
  await cluster.install(SHOP, {})
  const release = merged(await cluster.release(SHOP), { metadata })
  const { patchHelmRelease } = cluster.services('job').conversionKube
  const patched = await patchHelmRelease(release, [{ op: 'remove', path: `/spec/values/${key}` }])
  expect(patched).toMatchObject({ failure: { reason } })
})

test('a patch that fails validation is not a conflict', async () => {
  const release = await cluster.install(SHOP, {})
  const details = { name: SHOP, kind: 'HelmRelease', causes: [{ field: 'spec', message: 'x' }] }
  cluster.before(/^PATCH/, () =>
    Response.json({ kind: 'Status', reason: 'Invalid', details }, { status: 422 }),
  )
  const { patchHelmRelease } = cluster.services('job').conversionKube
  expect(await patchHelmRelease(release, [])).toMatchObject({ failure: { reason: 'kube_invalid' } })
})

test('an update without a resourceVersion throws, because it would overwrite anything', async () => {
  const { updateConfigMap } = cluster.services('job').conversionKube
  const metadata = { name: 'record', namespace: PLATFORM, uid: 'u', resourceVersion: '' }
  await expect(updateConfigMap({ apiVersion: 'v1', kind: 'ConfigMap', metadata }, {})).rejects.toThrow(
    TypeError,
  )
})

test('a JSON pointer escapes slashes and tildes', () => {
  expect(pointerTo('spec', 'a/b', 'c~d', '')).toBe('/spec/a~1b/c~0d/')
})
