import { expect, test } from 'vitest'
import { readAccountSet } from '../../../../cli/check/account-set-manifest.ts'
import { KINDS, type Schema } from '../../../../dev/reference/schemas.ts'
import { toSentence } from '../../../../src/core/finding.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../../src/k8s/crds/account-set.ts'
import { sampled } from '../../../sizes.ts'
import { malformed } from '../../malformed.ts'

/** A value that has every field of the schema. */
function sampleOf(schema: Schema): unknown {
  if (schema.items) return [sampleOf(schema.items)]
  if (schema.properties)
    return Object.fromEntries(
      Object.entries(schema.properties).map(([name, field]) => [name, sampleOf(field)]),
    )
  if (schema.type === 'boolean') return true
  if (schema.type === 'integer') return 1
  return schema.enum?.at(-1) ?? 'a'
}

test('reads an AccountSet with a malformed value in any field, and reports no raw value', () => {
  const spec = sampleOf(KINDS.AccountSet.schema.properties?.spec ?? {})
  expect(spec).toHaveProperty('server.tunnel.port')
  const set = { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', metadata: { name: 'orders' }, spec }
  for (const object of sampled(malformed(set)))
    expect(readAccountSet(object).problems.map(toSentence).join('\n')).not.toMatch(/undefined|\[object/)
})
