/** Helpers that the formats share: the text encoding of crypt(3) for salts and digests, and the bytes of a password. */
import { utf8 } from '../core/text.ts'

/** The alphabet of crypt(3), whose encoding differs from base64 in both alphabet and bit order. */
const ALPHABET = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'

/** Three indexes into a digest, and the number of characters that encode those bytes. */
export type Group = readonly [high: number, middle: number, low: number, characters: number]

/** Pads an incomplete group: this index reads as zero. */
export const NONE = -1

/** Writes each 24-bit group, lowest six bits first (`b64_from_24bit` in SHA-crypt.txt). */
export function encodeGroups(digest: Uint8Array, groups: readonly Group[]): string {
  const byte = (place: number): number => digest[place] ?? 0
  return groups
    .map(([high, middle, low, characters]) => {
      const bits = (byte(high) << 16) | (byte(middle) << 8) | byte(low)
      return Array.from({ length: characters }, (_, index) => ALPHABET[(bits >> (6 * index)) & 63]).join('')
    })
    .join('')
}

/** Encodes a salt with one character for each random byte. 64 divides 256, so all are equally likely. */
export const saltText = (random: Uint8Array): string =>
  Array.from(random, (byte) => ALPHABET[byte & 63]).join('')

/** The inverse of `saltText`, which uses only the low six bits of each byte. */
export const saltBytes = (salt: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(salt, (character) => ALPHABET.indexOf(character))

/** Reads the salt of `$id$salt$digest`. */
export const readCryptSalt = (stored: string): Uint8Array<ArrayBuffer> =>
  saltBytes(stored.split('$')[2] ?? '')

/**
 * Encodes a password as UTF-8. Throws a TypeError for a NUL, at which an engine written in C would truncate
 * it.
 */
export function passwordBytes(password: string, format: string): Uint8Array<ArrayBuffer> {
  if (password.includes('\0')) throw new TypeError(`${format} does not accept a password that contains a NUL`)
  return utf8(password)
}

export function join(...parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0))
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}
