/**
 * Converts between usernames, Credential names and Secret names. The Credential `NAME` is stored in the Secret
 * `NAME.account`. On a platform, `NAME` is `<release>.<account>`, where `<account>` is derived from the username.
 */
import { isDnsSubdomain } from '../k8s/names.ts'

/** The two parts of a Credential's name on a platform: `<release>.<account>`. */
export interface CredentialName {
  readonly release: string
  readonly account: string
}

export const SECRET_SUFFIX = '.account'
const PLAIN = /^[a-z0-9-]*$/

/**
 * Lowercases ASCII letters, and replaces every other code point outside `[a-z0-9-]` with `-`. Different
 * usernames can get the same name, so callers must check for collisions.
 */
export const toAccountName = (username: string): string =>
  PLAIN.test(username)
    ? username
    : username.replace(/[A-Z]/g, (letter) => letter.toLowerCase()).replace(/[^a-z0-9-]/gu, '-')

export const toCredentialName = ({ release, account }: CredentialName): string => `${release}.${account}`

export const toSecretName = (name: CredentialName): string => `${toCredentialName(name)}${SECRET_SUFFIX}`

/** Splits a Credential's name at the first dot, so a release name must not contain one. Undefined for an invalid name. */
export function parseCredentialName(name: string): CredentialName | undefined {
  const dot = name.indexOf('.')
  if (dot < 1 || !isDnsSubdomain(`${name}${SECRET_SUFFIX}`)) return undefined
  return { release: name.slice(0, dot), account: name.slice(dot + 1) }
}

/** The Credential's name in a Secret's name; undefined if it is not the name of an account Secret. */
export const credentialNamedBy = (secretName: string): string | undefined =>
  secretName.endsWith(SECRET_SUFFIX) && isDnsSubdomain(secretName)
    ? secretName.slice(0, -SECRET_SUFFIX.length)
    : undefined

export const credentialOfSecret = (secretName: string): CredentialName | undefined =>
  parseCredentialName(credentialNamedBy(secretName) ?? '')
