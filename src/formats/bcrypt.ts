import { passwordBytes } from './crypt64.ts'
import type { Format } from './format.ts'

const SALT_BYTES = 16
/** About 100 ms of CPU, which engines spend on every authentication. A higher cost adds nothing to 190 random bits. */
const COST = 10
/** bcrypt ignores everything after this length. */
const MAX_BYTES = 72

/**
 * bcrypt: `$2b$10$<22 characters of salt><31 of digest>`. For ASCII passwords, `$2a$` and `$2y$` are
 * equivalent. Throws a TypeError for a password longer than 72 bytes.
 */
export const bcrypt: Format = {
  name: 'bcrypt',
  storesPlaintext: false,
  // The last character of the salt carries two bits, the last of the digest four.
  canonical: /^\$2b\$10\$[./A-Za-z0-9]{21}[.Oeu][./A-Za-z0-9]{30}[.CGKOSWaeimquy26]$/,
  async derive({ password }, { randomBytes }) {
    if (passwordBytes(password, 'bcrypt').length > MAX_BYTES)
      throw new TypeError(`bcrypt takes passwords of at most ${MAX_BYTES} bytes`)
    const { encodeBase64, hash } = await import('bcryptjs')
    const salt = encodeBase64([...randomBytes(SALT_BYTES)], SALT_BYTES)
    return hash(password, `$2b$${COST}$${salt}`)
  },
}
