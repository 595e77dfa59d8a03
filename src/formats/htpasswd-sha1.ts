import { sha1 } from '#digests'
import { utf8 } from '../core/text.ts'
import { type Format, noSalt } from './format.ts'

/**
 * The SHA-1 format of `htpasswd -s`, the only hash that Envoy takes. Unsalted, so it is safe only for high-entropy
 * passwords.
 */
export const htpasswdSha1: Format = {
  name: 'htpasswd-sha1',
  storesPlaintext: false,
  neverInValues: true,
  canonical: /^\{SHA\}[A-Za-z0-9+/]{26}[AEIMQUYcgkosw048]=$/,
  derive: async ({ password }) => `{SHA}${sha1(utf8(password)).toBase64()}`,
  readSalt: noSalt,
}
