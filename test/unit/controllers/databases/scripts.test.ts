import { expect, test } from 'vitest'
import type { DatabaseContext } from '../../../../controllers/databases/postgresql/database-context.ts'
import { toGrantSql } from '../../../../controllers/databases/postgresql/scripts.ts'

const roles = { read: { name: 'shop_read', marker: {} }, write: { name: 'shop_write', marker: {} } }
const contextWith = (objects: readonly object[]) =>
  ({ query: async () => objects, catalog: { roles } }) as unknown as DatabaseContext

test('no SQL is printed for objects that were dropped after they had been counted', async () => {
  const job = {
    condition: 'TRUE',
    onTables: [['GRANT SELECT ON TABLE', 'TO shop_read'] as const],
    onSequences: [],
  }
  const orders = { name: 'sales.orders', schema: 'sales', relkind: 'r' }
  expect(await toGrantSql(contextWith([orders]), 'read', job, 1)).toContain('ON TABLE sales.orders TO')
  expect(await toGrantSql(contextWith([]), 'read', job, 1)).toBeUndefined()
})
