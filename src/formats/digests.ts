/**
 * Portable hashes for the formats, imported as `#digests`. On Node, `imports` in package.json selects `node-digests.ts`
 * instead. Except for PBKDF2, they run in JavaScript, because WebCrypto's thread switch takes longer than the hash.
 */
import { hmac } from '@noble/hashes/hmac.js'
import * as legacy from '@noble/hashes/legacy.js'
import * as sha2 from '@noble/hashes/sha2.js'
import { utf8 } from '../core/text.ts'

export type Digest = (data: Uint8Array) => Uint8Array

export const md5: Digest = legacy.md5
export const sha1: Digest = legacy.sha1
export const sha256: Digest = sha2.sha256
export const sha512: Digest = sha2.sha512

/** The SHA-256 of UTF-8 text, in hex. */
export const sha256Hex = (text: string): string => sha2.sha256(utf8(text)).toHex()

export const hmacSha256 = (key: Uint8Array, data: Uint8Array): Uint8Array => hmac(sha2.sha256, key, data)

/**
 * Derives 32 bytes (RFC 8018, section 5.2). Uses WebCrypto, which is ten times faster for thousands of
 * rounds.
 */
export async function pbkdf2Sha256(
  password: Uint8Array<ArrayBuffer>,
  salt: Uint8Array<ArrayBuffer>,
  iterations: number,
): Promise<Uint8Array> {
  const key = await crypto.subtle.importKey('raw', password, 'PBKDF2', false, ['deriveBits'])
  const how = { name: 'PBKDF2', hash: 'SHA-256', salt, iterations }
  return new Uint8Array(await crypto.subtle.deriveBits(how, key, 256))
}
