import { nextTurn } from '../core/time-limit.ts'
import { createTurns } from '../core/turns.ts'
import { passwordBytes } from './crypt64.ts'
import type { Format } from './format.ts'

const SALT_BYTES = 16
/**
 * The cost factor. It takes about 100 ms of CPU, which engines spend on every authentication. A higher cost adds
 * nothing to 190 random bits.
 */
const COST = 10
/** The maximum length of a password, because bcrypt ignores everything after it. */
const MAX_BYTES = 72

/**
 * Runs one hash at a time, because each blocks the event loop of the whole process. Usernames take turns, so that a
 * busy account cannot starve the others.
 */
const turns = createTurns({ limit: 1, leaseMs: 5000, now: () => performance.now() })

/**
 * bcrypt: `$2b$10$<22 characters of salt><31 of digest>`. For ASCII passwords, `$2a$` and `$2y$` are
 * equivalent. Throws a TypeError for a password longer than 72 bytes, and the reason of `signal` if that fires
 * before the hash begins.
 */
export const bcrypt: Format = {
  name: 'bcrypt',
  storesPlaintext: false,
  // The last character of the salt carries two bits, the last of the digest four.
  canonical: /^\$2b\$10\$[./A-Za-z0-9]{21}[.Oeu][./A-Za-z0-9]{30}[.CGKOSWaeimquy26]$/,
  async derive({ username, password }, { randomBytes, signal }) {
    if (passwordBytes(password, 'bcrypt').length > MAX_BYTES)
      throw new TypeError(`bcrypt takes passwords of at most ${MAX_BYTES} bytes`)
    const { encodeBase64, hash } = await import('bcryptjs')
    const salt = encodeBase64([...randomBytes(SALT_BYTES)], SALT_BYTES)
    const turn = await turns.take(username, signal)
    try {
      // Lets probes, timers and other requests run between two hashes.
      await nextTurn()
      signal?.throwIfAborted()
      return await hash(password, `$2b$${COST}$${salt}`)
    } finally {
      turn?.release()
    }
  },
  async readSalt(stored) {
    const { decodeBase64 } = await import('bcryptjs')
    return Uint8Array.from(decodeBase64(stored.slice(`$2b$${COST}$`.length), SALT_BYTES))
  },
}
