import { expect, test } from 'vitest'
import { NO_SELECTION, type Selection, selectRows, sortRows } from '../../../../../src/ui/accounts/select.ts'
import { EXPIRING, judged, LOCKED, MINTED, type Parts, REVOKED } from '../credential.ts'

const PARTS: Readonly<Record<string, Parts>> = {
  db10: { password: { ...MINTED, overdue: true, expiresAt: '2026-03-01T00:00:00Z' } },
  db2: {
    spec: { user: 'Ledger', address: 'mysql://sales' },
    password: { ...MINTED, at: '2025-01-01T00:00:00Z', by: 'Omar' },
    reason: 'INC-2041',
    applied: ['False', 'Failed'],
  },
  edited: { password: { origin: 'Migrated', changedOutside: true } },
  fresh: { spec: { format: 'plaintext', deliverTo: 'shop/cart' } },
  revoked: {
    metadata: { namespace: 'archive' },
    spec: { person: 'li@example.org' },
    password: { ...REVOKED, at: '2020-01-01T00:00:00Z' },
  },
}
const ACCOUNTS = Object.entries(PARTS).map(([name, parts]) =>
  judged({ ...parts, metadata: { name, ...parts.metadata } }),
)

function select(chosen: Partial<Selection>): string {
  const selection = { ...NO_SELECTION, ...chosen }
  const selected = selectRows(sortRows(ACCOUNTS, selection), selection)
  return selected.map(({ credential }) => credential.metadata.name).join(' ')
}

test.each([
  ['name', false, 'revoked db2 db10 edited fresh'],
  ['name', true, 'fresh edited db10 db2 revoked'],
  ['age', false, 'db10 db2 edited fresh revoked'],
  ['age', true, 'db2 db10 edited fresh revoked'],
  ['by', false, 'db10 db2 edited fresh revoked'],
  ['login', true, 'fresh db10 db2 edited revoked'],
] as const)('sorted by %s (descending: %s), with empty cells last: %s', (sortBy, isDescending, names) => {
  expect(select({ sortBy, isDescending })).toBe(names)
})

test.each([
  ['archive/rev', 'revoked'],
  ['LEDGER', 'db2'],
  ['omar', 'db2'],
  ['inc-2041', 'db2'],
  ['li@example', 'revoked'],
  ['overdue', 'db10'],
  ['not applied', 'db2'],
  ['shop/cart', 'fresh'],
  ['mysql://', 'db2'],
  ['  jane   db1 ', 'db10'],
  ['jane omar', ''],
  ['undefined', ''],
  ['.*', ''],
])('the search %j finds %j', (search, names) => {
  expect(select({ search })).toBe(names)
})

test.each([
  [['overdue'], 'db10'],
  [['notApplied'], 'db2'],
  [['changedOutside'], 'edited'],
  [['plaintext'], 'fresh'],
  [['overdue', 'plaintext'], 'db10 fresh'],
] as const)('the filters %j show %s', (filters, names) => {
  expect(select({ filters })).toBe(names)
})

test('a password of unknown age counts as old, and an account without a password does not', () => {
  expect(select({ filters: ['old'], oldAfterDays: 1 })).toBe('db2 edited')
  expect(select({ filters: ['old'], oldAfterDays: 1.5 })).toBe('db2 edited')
  expect(select({ filters: ['old'], oldAfterDays: 0 })).toBe('db2 db10 edited')
})

test('an account must match both the search and the filters', () => {
  expect(select({ filters: ['overdue', 'plaintext'], search: 'jane' })).toBe('db10')
})

test.each<[string, Parts]>([
  ['a password that has just expired', { ...EXPIRING, applied: ['False', 'Pending'] }],
  [
    'a user that a deleted AccountSet has locked',
    { ...LOCKED, password: { ...MINTED, at: '2020-01-01T00:00:00Z', overdue: true } },
  ],
])('no filter counts %s', (_, parts) => {
  const selection: Selection = { ...NO_SELECTION, filters: ['overdue', 'notApplied', 'old'] }
  expect(selectRows(sortRows([judged(parts)], selection), selection)).toEqual([])
})
