import { describe, expect, test } from 'vitest'
import { createCollector, readBytes } from '../../../../src/core/bytes.ts'

const never = new AbortController().signal

describe('a collector', () => {
  test.each([1, 7, 1000, 16_384, 50_000])('joins pieces of %i', (size) => {
    const all = Uint8Array.from({ length: 50_000 }, (_, index) => index % 251)
    const { take, bytes } = createCollector(50_000)
    for (let at = 0; at < all.length; at += size) take(all.slice(at, at + size))
    expect(Buffer.compare(bytes(), all)).toBe(0)
  })

  test('copies the pieces instead of keeping them', () => {
    const { take, bytes } = createCollector(100)
    const pieces = [1, 2, 3, 4].map((value) => Uint8Array.of(value))
    for (const [index, piece] of pieces.entries()) {
      take(piece)
      if (index > 0) piece.fill(0)
    }
    pieces[0]?.fill(0)
    expect([...bytes()]).toEqual([1, 2, 3, 4])
  })

  test('grows in few steps, and never beyond its limit', () => {
    const { take, bytes } = createCollector(65_536)
    const sizes = new Set<number>()
    for (let count = 0; count < 65_536; count += 1) {
      take(Uint8Array.of(1))
      sizes.add(bytes().buffer.byteLength)
    }
    expect(Math.max(...sizes)).toBe(65_536)
    expect(sizes.size).toBeLessThanOrEqual(5)
  })

  test('drops a piece that exceeds the limit', () => {
    const { take, bytes } = createCollector(3)
    expect([[1, 2], [3], [4]].map((piece) => take(Uint8Array.from(piece)))).toEqual([true, true, false])
    expect([...bytes()]).toEqual([1, 2, 3])
  })
})

test('a stream is read to its end, or to its limit', async () => {
  const streamOf = (...pieces: readonly string[]) => new Blob(pieces as string[]).stream()
  expect(await readBytes(streamOf('ab', 'cd'), 4, never)).toEqual(new TextEncoder().encode('abcd'))
  expect(await readBytes(streamOf('ab', 'cd'), 3, never)).toBeUndefined()
  expect(await readBytes(null, 3)).toEqual(new Uint8Array())
})
