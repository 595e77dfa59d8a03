import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { generatePassword } from '../../../../src/credentials/password.ts'

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789'

test('10,000 passwords are distinct, and each has 32 letters or digits', () => {
  const passwords = new Set(Array.from({ length: 10_000 }, () => generatePassword({ randomBytes })))
  expect([...passwords].filter((password) => /^[A-Za-z0-9]{32}$/.test(password))).toHaveLength(10_000)
})

/** Each draw of random bytes repeats the next pattern. */
const passwordFrom = (...patterns: number[][]) =>
  generatePassword({ randomBytes: (length) => Buffer.alloc(length, Buffer.from(patterns.shift() ?? [])) })

// 248 is the largest multiple of 62 that fits in a byte.
test('at every position, each character comes from exactly four byte values', () => {
  const passwords = Array.from({ length: 248 }, (_, byte) => passwordFrom([byte]))
  expect(passwords).toEqual([...ALPHABET.repeat(4)].map((character) => character.repeat(32)))
})

test.each([248, 249, 254, 255])('the byte %i would cause bias, and is drawn again', (byte) => {
  expect(passwordFrom([byte], [2, 3, byte, byte], [4])).toBe('CD'.repeat(8) + 'E'.repeat(16))
})
