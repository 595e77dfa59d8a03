import { expect, test } from 'vitest'
import {
  cutBytes,
  decodeData,
  encodeData,
  fromBase64,
  fromUtf8,
  parseDuration,
  parseHttpDate,
  toMicroTimestamp,
  toTimestamp,
  utf8,
} from '../../../../src/core/text.ts'

test.each(['a', 'é', '€', '😀', 'a😀é€'])(
  'a run of %j is truncated after the last whole character that fits',
  (unit) => {
    const text = unit.repeat(4)
    for (let maxBytes = 0; maxBytes <= 40; maxBytes += 1) {
      const cut = cutBytes(text, maxBytes)
      const bytes = Buffer.byteLength(cut)
      expect(text.startsWith(cut)).toBe(true)
      expect(cut.isWellFormed()).toBe(true)
      expect(bytes).toBeLessThanOrEqual(maxBytes)
      if (cut !== text)
        expect(bytes + utf8([...text.slice(cut.length)][0] ?? '').length).toBeGreaterThan(maxBytes)
    }
  },
)

test('a lone surrogate counts as the three bytes that it becomes', () => {
  expect(Buffer.byteLength(cutBytes('\ud800'.repeat(10), 9))).toBe(9)
})

test('a time is formatted in UTC and truncated to the second', () => {
  expect(toTimestamp(Date.UTC(2026, 9, 2, 9, 14, 7, 999))).toBe('2026-10-02T09:14:07Z')
  expect(toTimestamp(0)).toBe('1970-01-01T00:00:00Z')
})

test.each([
  [Date.UTC(2026, 9, 2, 9, 14, 7, 347), '2026-10-02T09:14:07.347000Z'],
  [Date.UTC(2026, 9, 2, 9, 14, 7, 0), '2026-10-02T09:14:07.000000Z'],
])('a MicroTime has exactly six decimals: %d is %s', (milliseconds, text) => {
  expect(toMicroTimestamp(milliseconds)).toBe(text)
})

// RFC 4648, section 10.
test.each([
  ['', ''],
  ['f', 'Zg=='],
  ['fo', 'Zm8='],
  ['foo', 'Zm9v'],
  ['foob', 'Zm9vYg=='],
  ['fooba', 'Zm9vYmE='],
  ['foobar', 'Zm9vYmFy'],
])('%j in base64 is %j, and back', (text, base64) => {
  expect(encodeData(text)).toBe(base64)
  expect(decodeData(base64)).toBe(text)
})

test('every byte goes through base64 as Node encodes it', () => {
  const bytes = Uint8Array.from({ length: 256 }, (_, index) => index)
  expect(fromBase64(Buffer.from(bytes).toString('base64'))).toEqual(bytes)
})

test.each(['%', 'a', 'Zg==Zg==', 'Zm9_'])('%j is not valid base64', (text) => {
  expect(fromBase64(text)).toBeUndefined()
  expect(decodeData(text)).toBeUndefined()
})

test.each([
  ['a lone continuation byte', [0x80]],
  ['an overlong slash', [0xc0, 0xaf]],
  ['half of a surrogate pair', [0xed, 0xa0, 0x80]],
  ['a character that breaks off', [0xf0, 0x9f, 0x98]],
])('%s is not valid UTF-8', (_, bytes) => {
  expect(fromUtf8(Uint8Array.from(bytes))).toBeUndefined()
  expect(decodeData(Uint8Array.from(bytes).toBase64())).toBeUndefined()
})

test('preserves a byte order mark', () => {
  expect(fromUtf8(Uint8Array.of(0xef, 0xbb, 0xbf, 0x61))).toBe('\ufeffa')
})

test('parses durations and HTTP dates strictly', () => {
  expect(['30', '1m1.5s', '1d1s', '1w'].map(parseDuration)).toEqual([30_000, 61_500, 86_401_000, Number.NaN])
  expect(['Thu, 01 Jan 1970 00:00:01 GMT', '1970 GMT'].map(parseHttpDate)).toEqual([1000, undefined])
})

test('a missing value decodes to undefined', () => {
  expect(decodeData(undefined)).toBeUndefined()
})
