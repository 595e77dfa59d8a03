import { expect, test } from 'vitest'
import { fitMessage } from '../../../../../controllers/core/fit-message.ts'
import { shortenRepeatedWarnings } from '../../../../../controllers/operator/reconcile/message-size.ts'

const warningOf = (table: number) =>
  `The table t${table} is hidden. Run: SET search_path = pg_catalog, pg_temp; DO $$ ${'x'.repeat(4000)} $$;`

test('a message that is too long loses its whole script', () => {
  expect(fitMessage(warningOf(1), 1024, '…')).toBe('The table t1 is hidden. Run: …')
  expect(fitMessage(warningOf(1), 8192, '…')).toBe(warningOf(1))
})

test('the largest AccountSet with ten long warnings fits into etcd, and has each warning once in full', () => {
  const warnings = Array.from({ length: 10 }, (_, table) => warningOf(table))
  const rows = Array.from({ length: 200 }, (_, index) => ({ credential: `shop.user${index}`, warnings }))
  const shortened = shortenRepeatedWarnings(rows)
  expect(JSON.stringify(shortened).length).toBeLessThan(500_000)
  expect(shortened[0]).toEqual(rows[0])
  expect(shortened[199]?.warnings[3]).toBe('The table t3 is hidden. Run: … See the warnings of shop.user0.')
  expect(shortenRepeatedWarnings(rows.slice(0, 3))).toEqual(rows.slice(0, 3))
})

test('a warning that a row has both shortened and in full appears once', () => {
  const rows = Array.from({ length: 200 }, (_, index) => ({
    credential: `shop.user${index}`,
    warnings: [warningOf(1)],
  }))
  const shortened = shortenRepeatedWarnings(rows)
  const withBoth = shortened.map((row) => ({ ...row, warnings: [...row.warnings, warningOf(1)] }))
  expect(shortenRepeatedWarnings(withBoth)).toEqual(shortened)
})
