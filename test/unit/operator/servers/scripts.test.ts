import { expect, test } from 'vitest'
import type { Group } from '../../../../src/operator/servers/postgresql/findings.ts'
import { toShow } from '../../../../src/operator/servers/postgresql/scripts.ts'
import type { Site } from '../../../../src/operator/servers/postgresql/site.ts'

const siteWith = (objects: readonly object[]) =>
  ({ query: async () => objects, catalog: { roles: { read: { name: 'shop_read' } } } }) as unknown as Site

test('no SQL is printed for objects that were dropped after they had been counted', async () => {
  const counted = [{ count: 1 } as Group]
  const orders = { name: 'sales.orders', schema: 'sales', relkind: 'r' }
  expect(await toShow(siteWith([orders]), 'read', 'TRUE', counted)).toContain('ON TABLE sales.orders TO')
  expect(await toShow(siteWith([]), 'read', 'TRUE', counted)).toBeUndefined()
})
