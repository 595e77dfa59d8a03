import { type Format, noSalt } from './format.ts'

/**
 * Stores the password itself, for engines that accept no hash, such as Redis behind its operator. The platform can read
 * the password.
 */
export const plaintext: Format = {
  name: 'plaintext',
  storesPlaintext: true,
  // Control characters would end a line of the engine's configuration; a lone surrogate has no UTF-8.
  canonical: /^[^\p{Cc}\p{Cs}\p{Zl}\p{Zp}]{1,1024}$/u,
  derive: async ({ password }) => password,
  readSalt: noSalt,
}
