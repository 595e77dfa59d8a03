import { expect, test } from 'vitest'
import {
  addEntry,
  type HistoryEntry,
  readRecord,
  writeRecord,
} from '../../../../../src/credentials/secret/record.ts'

const ORIGIN = 'credentials.cozystack.io/origin'
const HISTORY = 'credentials.cozystack.io/history'

const entry = (second: number, more: Partial<HistoryEntry> = {}): HistoryEntry => ({
  operation: 'Mint',
  at: `2026-10-02T09:14:${String(second % 60).padStart(2, '0')}Z`,
  by: `user-${second}`,
  ...more,
})
const annotated = (history: string | undefined, origin = 'Minted') => ({
  [ORIGIN]: origin,
  ...(history === undefined ? {} : { [HISTORY]: history }),
})

test.each([
  undefined,
  {},
  { [HISTORY]: '[]' },
  annotated('[]', ''),
  annotated('[]', 'x'.repeat(65)),
  annotated('[]', 'two\nlines'),
])('the annotations %j are not a record', (annotations) => {
  expect(readRecord(annotations)).toBeUndefined()
})

test('an inherited property is not an annotation', () => {
  expect(readRecord(Object.create(annotated('[]')))).toBeUndefined()
})

test.each([
  undefined,
  '[null,1,"x",[],{}]',
  '[{"operation":"","at":"2026-10-02T09:14:07Z","by":"x"}]',
  '[{"operation":"Mint","at":"yesterday","by":"x"}]',
  '[{"operation":"Mint","at":"2026-10-02T09:14:07.123Z","by":"x"}]',
  '[{"operation":"Mint","at":"2026-10-02T09:14:07Z"}]',
  '[{"operation":"Mint","at":"2026-10-02T09:14:07Z","by":7}]',
])('the invalid history %j reads as empty, and the origin is kept', (history) => {
  expect(readRecord(annotated(history, 'Migrated'))).toEqual({ origin: 'Migrated', history: [] })
})

test.each([
  ['too long', `"${'x'.repeat(1024)}"`],
  ['too deep', '['.repeat(100_000) + ']'.repeat(100_000)],
])('unknown fields of an entry are dropped when they are %s', (_, field) => {
  const history = JSON.stringify([entry(1)]).replace('}', `,"more":${field}}`)
  expect(readRecord(annotated(history))?.history).toEqual([entry(1)])
})

test('a history of 2,000 entries is truncated to ten by the next write, newest first', () => {
  const found = readRecord(
    annotated(JSON.stringify(Array.from({ length: 2000 }, (_, index) => entry(index)))),
  )
  const history = addEntry(found?.history ?? [], entry(59, { by: 'jane' }))
  expect(history).toHaveLength(10)
  expect(history[0]).toEqual(entry(59, { by: 'jane' }))
  expect(history.slice(1)).toEqual(Array.from({ length: 9 }, (_, index) => entry(index)))
})

test('a history with the longest names stays far below the limit for annotations', () => {
  let history: readonly HistoryEntry[] = []
  for (let i = 0; i < 50; i += 1) {
    // A control character takes six bytes in JSON, which is the worst that a name can do.
    history = addEntry(history, entry(i, { by: '\u0001'.repeat(5000), impersonator: '\u0001'.repeat(5000) }))
  }
  const written = writeRecord({ origin: 'Minted', history })
  const bytes = Object.entries(written).reduce((sum, pair) => sum + Buffer.byteLength(pair.join('')), 0)
  // TotalAnnotationSizeLimitB of k8s.io/apimachinery/pkg/api/validation.
  expect(bytes).toBeLessThan(262_144 / 4)
  expect(readRecord(written)?.history).toEqual(history)
})

test('a name is truncated at 256 bytes, at a whole character, when written and when read', () => {
  const name = `${'a'.repeat(254)}😀`
  const cut = entry(1, { by: 'a'.repeat(254), impersonator: 'a'.repeat(254) })
  expect(addEntry([], entry(1, { by: name, impersonator: name }))).toEqual([cut])
  const found = readRecord(annotated(JSON.stringify([entry(1, { by: name, impersonator: name })])))
  expect(found?.history).toEqual([cut])
})

test('a new entry stores only the operation, time, caller and impersonator', () => {
  const spoilt = { ...entry(1, { impersonator: 'root' }), password: 'Zq3xN8vT1mKc7LrW', salt: 'AAEC' }
  const written = writeRecord({ origin: 'Minted', history: addEntry([], spoilt) })
  expect(JSON.parse(written[HISTORY] ?? '')).toEqual([entry(1, { impersonator: 'root' })])
})
