import { sha512 } from '#digests'
import { fromBase64, utf8 } from '../core/text.ts'
import type { Format } from './format.ts'

const SALT_BYTES = 4

/**
 * RabbitMQ's `rabbit_password_hashing_sha512`, the only `passwordHash` that its topology operator takes: base64 of
 * 4 bytes of salt and the SHA-512 of salt and password.
 */
export const rabbitmqSha512: Format = {
  name: 'rabbitmq-sha512',
  storesPlaintext: false,
  canonical: /^[A-Za-z0-9+/]{90}[AEIMQUYcgkosw048]=$/,
  async derive({ password }, { randomBytes }) {
    const salt = randomBytes(SALT_BYTES)
    const digest = sha512(Uint8Array.of(...salt, ...utf8(password)))
    return Uint8Array.of(...salt, ...digest).toBase64()
  },
  readSalt: (stored) => fromBase64(stored)?.slice(0, SALT_BYTES),
}
