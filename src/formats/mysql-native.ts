import { sha1 } from '#digests'
import { utf8 } from '../core/text.ts'
import { type Format, noSalt } from './format.ts'

/**
 * MariaDB's `mysql_native_password`: `*` and SHA1(SHA1(password)) in upper-case hex. MariaDB reads an empty
 * string as "no password", so the pattern is checked before every write.
 */
export const mysqlNative: Format = {
  name: 'mysql-native',
  storesPlaintext: false,
  canonical: /^\*[0-9A-F]{40}$/,
  derive: async ({ password }) => nativeVerifier(password),
  readSalt: noSalt,
}

export const nativeVerifier = (password: string): string =>
  `*${sha1(sha1(utf8(password)))
    .toHex()
    .toUpperCase()}`
