import { expect, test } from 'vitest'
import { hintOf } from '../../src/conversion/causes.ts'
import { readEntry, writeEntry } from '../../src/conversion/record.ts'

test('a cause from a later version is kept and has a hint', () => {
  const at = '2026-10-02T09:14:07Z'
  const skipped = [{ cause: 'EngineTooOld', message: 'upgrade it', at }]
  const text = JSON.stringify({ uid: 'u', kind: 'Postgres', chartVersion: '1.0.0', at, skipped })
  const entry = readEntry(text)
  expect(entry && writeEntry(entry)).toBe(text)
  expect(entry?.skipped?.map(({ cause }) => hintOf(cause))).toEqual([
    expect.stringContaining('another version'),
  ])
})
