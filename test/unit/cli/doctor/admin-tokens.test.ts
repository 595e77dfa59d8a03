import { expect, test } from 'vitest'
import { checkAdminToken } from '../../../../cli/doctor/admin-tokens.ts'
import { createClusterReader } from '../../../../cli/shared/cluster/reader.ts'
import type { Anything } from '../../../support/kube.ts'
import { ago, DAY } from './cluster.ts'

test.each([
  ['token', [30 * DAY, DAY], 1],
  ['token', [300_000, 30 * DAY], 0],
  ['token', [], 0],
  ['password', [30 * DAY], 0],
])('adminAuth %s, with writes %j ms ago, gets %i warnings', async (adminAuth, ages, count) => {
  const reader = createClusterReader(async ({ url, headers }) => {
    // doctor must not read the token.
    expect(headers.get('Accept')).toContain('PartialObjectMetadataList')
    expect(new URL(url).searchParams.get('fieldSelector')).toBe('metadata.name=admin')
    const managedFields = ages.map((age) => ({ time: ago(age) }))
    return Response.json({ metadata: {}, items: [{ metadata: { name: 'admin', managedFields } }] })
  })
  const set: Anything = {
    metadata: { name: 'orders', namespace: 'db' },
    spec: { server: { adminAuth, adminSecret: 'admin' } },
  }
  const problems = (await checkAdminToken(reader, set)).map(({ message }) => message)
  expect(problems).toEqual(Array(count).fill(expect.stringContaining('has probably expired')))
})
