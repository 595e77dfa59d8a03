import { utf8 } from '../core/text.ts'
import { passwordBytes, readCryptSalt, saltText } from './crypt64.ts'
import type { Format } from './format.ts'

const SALT_CHARACTERS = 16
/** The default number of rounds (`ROUNDS_DEFAULT` in SHA-crypt.txt), which the value need not state. */
const ROUNDS = 5000

/** SHA-512 crypt: `$6$<salt>$<digest>`. For servers that check passwords with crypt(3), such as nginx. */
export const sha512Crypt: Format = {
  name: 'sha512-crypt',
  storesPlaintext: false,
  canonical: /^\$6\$[./0-9A-Za-z]{16}\$[./0-9A-Za-z]{85}[./01]$/,
  async derive({ password }, { randomBytes }) {
    const bytes = passwordBytes(password, 'sha512-crypt')
    const salt = saltText(randomBytes(SALT_CHARACTERS))
    const { shaCrypt } = await import('./sha-crypt.ts')
    return `$6$${salt}$${shaCrypt('sha512', bytes, utf8(salt), ROUNDS)}`
  },
  readSalt: readCryptSalt,
}
