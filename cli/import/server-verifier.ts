/**
 * Checks a password against the verifier that a database server has stored. Unlike `matches.ts`, it accepts the
 * salts and iteration counts that servers choose. The mint service does not load this module.
 */
import { md5 } from '#digests'
import { fromBase64, utf8 } from '../../src/core/text.ts'
import { literalOf } from '../../src/formats/caching-sha2-password.ts'
import type { FormatInput } from '../../src/formats/format.ts'
import { nativeVerifier } from '../../src/formats/mysql-native.ts'
import { scramVerifier } from '../../src/formats/scram-sha-256.ts'

/**
 * The highest costs that are checked. A user can choose its own verifier, and these limits keep one check to about a
 * second.
 */
export const MAX_SCRAM_ITERATIONS = 2_000_000
export const MAX_SHA2_ROUNDS = 250_000

/** Checks a password against one kind of verifier. Undefined if the verifier is of another kind or above the limits. */
type Check = (verifier: string, credentials: FormatInput) => Promise<boolean | undefined>

const SCRAM = /^SCRAM-SHA-256\$([1-9]\d*):([A-Za-z0-9+/=]+)\$[A-Za-z0-9+/]{43}=:[A-Za-z0-9+/]{43}=$/

const checkScram: Check = async (verifier, { password }) => {
  const [, iterations, encodedSalt = ''] = SCRAM.exec(verifier) ?? []
  const salt = fromBase64(encodedSalt)
  if (!iterations || Number(iterations) > MAX_SCRAM_ITERATIONS) return undefined
  if (!salt || salt.toBase64() !== encodedSalt) return undefined
  // PostgreSQL accepts neither of these as a password.
  if (password === '' || password.includes('\0')) return false
  return (await scramVerifier(password, salt, Number(iterations))) === verifier
}

const checkMd5: Check = async (verifier, { username, password }) =>
  /^md5[0-9a-f]{32}$/.test(verifier) ? `md5${md5(utf8(password + username)).toHex()}` === verifier : undefined

const checkNative: Check = async (verifier, { password }) =>
  /^\*[0-9A-F]{40}$/i.test(verifier) ? nativeVerifier(password) === verifier.toUpperCase() : undefined

/** Matches a `caching_sha2_password` verifier: `$A$`, the rounds in thousands, `$`, the salt and the digest. */
const CACHING_SHA2 = /^\$A\$([0-9A-F]{3})\$(.{20})[./0-9A-Za-z]{43}$/s
/**
 * The longest password that is hashed. MySQL rejects longer passwords, and the time of SHA-crypt grows with the square
 * of the length.
 */
const MAX_SHA2_PASSWORD_BYTES = 256

const checkCachingSha2: Check = async (verifier, { password }) => {
  if (!/^0x[0-9A-F]{140}$/i.test(verifier)) return undefined
  const hex = verifier.slice('0x'.length).toUpperCase()
  const stored = hex.replace(/../g, (byte) => String.fromCharCode(Number.parseInt(byte, 16)))
  const [, thousands = '0', salt = ''] = CACHING_SHA2.exec(stored) ?? []
  const rounds = Number.parseInt(thousands, 16) * 1000
  if (rounds === 0 || rounds > MAX_SHA2_ROUNDS) return undefined
  const passwordBytes = utf8(password)
  if (passwordBytes.length > MAX_SHA2_PASSWORD_BYTES) return false
  const saltBytes = Uint8Array.from(salt, (character) => character.charCodeAt(0))
  return (await literalOf(passwordBytes, saltBytes, rounds)) === `0x${hex}`
}

/**
 * Whether the password matches the verifier. Supports PostgreSQL's SCRAM and md5, `mysql_native_password`, and
 * `caching_sha2_password` as a `0x…` literal of `authentication_string`. Undefined means unknown: the verifier is of
 * another kind, malformed, or above the limits. Not constant-time: do not use it for authentication.
 */
export async function matchesServerVerifier(
  verifier: string,
  credentials: FormatInput,
): Promise<boolean | undefined> {
  for (const check of [checkScram, checkMd5, checkNative, checkCachingSha2]) {
    const isMatch = await check(verifier, credentials)
    if (isMatch !== undefined) return isMatch
  }
  return undefined
}
