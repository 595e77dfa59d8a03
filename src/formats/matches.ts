import { fromBase64 } from '../core/text.ts'
import { ALPHABET } from './crypt64.ts'
import type { FormatInput, NamedFormat } from './format.ts'

/** Recovers from a stored value the random bytes that produce its salt. */
type SaltIn = (stored: string) => Uint8Array<ArrayBuffer> | undefined | Promise<Uint8Array<ArrayBuffer>>

const NONE = new Uint8Array(0)
const noSalt: SaltIn = () => NONE

/** The inverse of `saltText`, which uses only the low six bits of each byte. */
const ofText = (salt: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(salt, (character) => ALPHABET.indexOf(character))

/** `$id$salt$digest`. */
const ofCrypt: SaltIn = (stored) => ofText(stored.split('$')[2] ?? '')

const ofRabbitmq: SaltIn = (stored) => fromBase64(stored)?.slice(0, 4)

/** The salt follows `0x` and the hex of `$A$005$`. */
const HEX_SALT = { from: 16, to: 56 } as const

function ofHexLiteral(stored: string): Uint8Array<ArrayBuffer> {
  const bytes = stored.slice(HEX_SALT.from, HEX_SALT.to).match(/../g) ?? []
  return ofText(bytes.map((byte) => String.fromCharCode(Number.parseInt(byte, 16))).join(''))
}

async function ofBcrypt(stored: string): Promise<Uint8Array<ArrayBuffer>> {
  const { decodeBase64 } = await import('bcryptjs')
  return Uint8Array.from(decodeBase64(stored.slice('$2b$10$'.length), 16))
}

/** Every built-in format needs an entry. A test checks this. */
const SALTS: Readonly<Record<string, SaltIn>> = {
  'scram-sha-256': (stored) => fromBase64(stored.split(/[:$]/)[2] ?? ''),
  'mysql-native': noSalt,
  caching_sha2_password: ofHexLiteral,
  sha256: noSalt,
  'rabbitmq-sha256': ofRabbitmq,
  'rabbitmq-sha512': ofRabbitmq,
  'redis-acl': noSalt,
  bcrypt: ofBcrypt,
  'sha512-crypt': ofCrypt,
  apr1: ofCrypt,
  'htpasswd-sha1': noSalt,
  plaintext: noSalt,
}

/**
 * Whether a stored value matches a password. False for a malformed value, a password that cannot be encoded, and a
 * webhook format. Not constant-time: do not use it for authentication.
 */
export async function matches(format: NamedFormat, stored: string, input: FormatInput): Promise<boolean> {
  const saltIn = SALTS[format.name]
  if (saltIn === undefined || !format.canonical.test(stored)) return false
  const salt = await saltIn(stored)
  if (salt === undefined) return false
  try {
    return (await format.derive(input, { randomBytes: () => salt })) === stored
  } catch (error) {
    // The format cannot encode this password.
    if (error instanceof TypeError) return false
    throw error
  }
}
