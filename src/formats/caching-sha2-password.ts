/**
 * The format `caching_sha2_password`. `server-verifier.ts` also uses it to recompute a verifier that MySQL has made.
 */
import { utf8 } from '../core/text.ts'
import { passwordBytes, saltBytes, saltText } from './crypt64.ts'
import type { Format } from './format.ts'

const SALT_BYTES = 20
/** The position of the salt in the stored value, after `0x` and the hex of `$A$005$`. */
const SALT_OFFSET = 16
const ROUNDS = 5000

/**
 * MySQL 8 and 9's `caching_sha2_password`: `$A$005$`, 20 bytes of salt and a 43-character SHA-256 crypt
 * digest (`sql/auth/sha2_password.cc`). Stored as a hex literal, for `IDENTIFIED WITH caching_sha2_password
 * AS 0x…`. The salt uses the crypt(3) alphabet (120 random bits), because a NUL or `$` would end it early.
 */
export const cachingSha2Password: Format = {
  name: 'caching_sha2_password',
  storesPlaintext: false,
  // `0x`, then in hex `$A$005$` and 63 characters of the alphabet. The last one carries only four bits.
  canonical:
    /^0x24412430303524(?:(?!2[0-9A-D])(?!3[A-F])(?![46]0)(?![57][B-F])[2-7][0-9A-F]){62}(?!2[0-9A-D])(?!3[A-F])(?!4[05-9A-F])[2-4][0-9A-F]$/,
  async derive({ password }, { randomBytes }) {
    const bytes = passwordBytes(password, 'caching_sha2_password')
    const salt = saltText(randomBytes(SALT_BYTES))
    return literalOf(bytes, utf8(salt))
  },
  readSalt(stored) {
    const bytes = stored.slice(SALT_OFFSET, SALT_OFFSET + 2 * SALT_BYTES).match(/../g) ?? []
    return saltBytes(bytes.map((byte) => String.fromCharCode(Number.parseInt(byte, 16))).join(''))
  },
}

/** Computes the verifier as a hex literal. It accepts any 20 bytes of salt, because MySQL's own salts are binary. */
export async function literalOf(password: Uint8Array, salt: Uint8Array, rounds = ROUNDS): Promise<string> {
  const { shaCrypt } = await import('./sha-crypt.ts')
  const digest = shaCrypt('sha256', password, salt, rounds)
  // Three hexadecimal digits (`sql/auth/sha2_password.cc`).
  const thousands = (rounds / 1000).toString(16).toUpperCase().padStart(3, '0')
  const bytes = Uint8Array.of(...utf8(`$A$${thousands}$`), ...salt, ...utf8(digest))
  return `0x${bytes.toHex().toUpperCase()}`
}
