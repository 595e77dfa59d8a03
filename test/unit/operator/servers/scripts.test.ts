import { expect, test } from 'vitest'
import type { Site } from '../../../../src/operator/servers/postgresql/database-context.ts'
import { toShow } from '../../../../src/operator/servers/postgresql/scripts.ts'

const roles = { read: { name: 'shop_read', note: {} }, write: { name: 'shop_write', note: {} } }
const siteWith = (objects: readonly object[]) =>
  ({ query: async () => objects, catalog: { roles } }) as unknown as Site

test('no SQL is printed for objects that were dropped after they had been counted', async () => {
  const job = {
    condition: 'TRUE',
    onTables: [['GRANT SELECT ON TABLE', 'TO shop_read'] as const],
    onSequences: [],
  }
  const orders = { name: 'sales.orders', schema: 'sales', relkind: 'r' }
  expect(await toShow(siteWith([orders]), 'read', job, 1)).toContain('ON TABLE sales.orders TO')
  expect(await toShow(siteWith([]), 'read', job, 1)).toBeUndefined()
})
