/**
 * Generates the random passwords that mintonce mints, including those that it discards to revoke or seed an account.
 */
import type { Deps } from '../core/deps.ts'

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789'
export const PASSWORD_LENGTH = 32
/** The smallest random byte that is discarded, to avoid modulo bias. */
const LIMIT = 256 - (256 % ALPHABET.length)

/** Whether the text has the length and the alphabet of a generated password. */
export const looksGenerated = (text: string): boolean =>
  text.length === PASSWORD_LENGTH && [...text].every((character) => ALPHABET.includes(character))

/**
 * Generates a password of 32 characters, drawn uniformly from `[A-Za-z0-9]`: 190 bits, and nothing that a shell, SQL or
 * a URL would quote.
 */
export function generatePassword({ randomBytes }: Pick<Deps, 'randomBytes'>): string {
  let password = ''
  while (password.length < PASSWORD_LENGTH) {
    for (const byte of randomBytes(PASSWORD_LENGTH)) {
      if (byte < LIMIT && password.length < PASSWORD_LENGTH)
        password += ALPHABET.charAt(byte % ALPHABET.length)
    }
  }
  return password
}
