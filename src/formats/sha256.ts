import { sha256 as digest } from '#digests'
import { utf8 } from '../core/text.ts'
import { type Format, noSalt } from './format.ts'

/** ClickHouse's `password_sha256_hex`. Unsalted, so it is safe only for high-entropy passwords. */
export const sha256: Format = {
  name: 'sha256',
  storesPlaintext: false,
  canonical: /^[0-9a-f]{64}$/,
  derive: async ({ password }) => digest(utf8(password)).toHex(),
  readSalt: noSalt,
}
