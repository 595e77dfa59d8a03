/** The format `scram-sha-256`. `server-verifier.ts` also uses it to recompute a verifier that PostgreSQL has made. */
import { hmacSha256, pbkdf2Sha256, sha256 } from '#digests'
import { fromBase64, utf8 } from '../core/text.ts'
import { passwordBytes } from './crypt64.ts'
import type { Format } from './format.ts'

const ITERATIONS = 4096
const SALT_BYTES = 16
const KEY_BYTES = 32

/**
 * PostgreSQL's SCRAM verifier (RFC 5802, RFC 7677):
 * `SCRAM-SHA-256$<iterations>:<salt>$<StoredKey>:<ServerKey>`, in padded base64. CloudNativePG and PostgreSQL
 * silently treat a malformed verifier as a plaintext password.
 *
 * As in `pg_be_scram_build_secret`, a password that SASLprep prohibits is used unchanged. A NUL throws a
 * TypeError.
 */
export const scramSha256: Format = {
  name: 'scram-sha-256',
  storesPlaintext: false,
  // The last character before the padding carries unused bits, which a canonical encoding leaves zero (RFC 4648, 3.5).
  canonical:
    /^SCRAM-SHA-256\$4096:[A-Za-z0-9+/]{21}[AQgw]==\$[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=:[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/,
  // Slightly broader than `get_password_type` in `src/backend/libpq/crypt.c`.
  takenForStored: /^(md5[0-9a-f]{32}$|SCRAM-SHA-256\$)/,
  async derive({ password }, { randomBytes, isDiscarded }) {
    const salt = randomBytes(SALT_BYTES)
    // Random bytes cannot be told from the result of PBKDF2, which takes a third of a revocation's CPU time.
    return isDiscarded
      ? toVerifier(randomBytes(KEY_BYTES), salt, ITERATIONS)
      : scramVerifier(password, salt, ITERATIONS)
  },
  readSalt: (stored) => fromBase64(stored.split(/[:$]/)[2] ?? ''),
}

/** Computes a SCRAM verifier. It accepts any salt and iteration count, because a server chooses its own. */
export async function scramVerifier(
  password: string,
  salt: Uint8Array<ArrayBuffer>,
  iterations: number,
): Promise<string> {
  return toVerifier(await pbkdf2Sha256(await preparedBytes(password), salt, iterations), salt, iterations)
}

function toVerifier(salted: Uint8Array, salt: Uint8Array, iterations: number): string {
  const storedKey = sha256(hmacSha256(salted, utf8('Client Key')))
  const serverKey = hmacSha256(salted, utf8('Server Key'))
  return `SCRAM-SHA-256$${iterations}:${salt.toBase64()}$${storedKey.toBase64()}:${serverKey.toBase64()}`
}

/** Returns the bytes to hash, after SASLprep. Minted passwords are ASCII, so they never load that module. */
async function preparedBytes(password: string): Promise<Uint8Array<ArrayBuffer>> {
  const bytes = passwordBytes(password, 'scram-sha-256')
  if (bytes.length === 0) throw new TypeError('scram-sha-256 does not accept an empty password')
  if (bytes.every((byte) => byte < 0x80)) return bytes
  const { saslprep } = await import('./saslprep.ts')
  return utf8(saslprep(password) ?? password)
}
