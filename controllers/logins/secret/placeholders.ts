/** The placeholders in a Login's `spec.secret.data`. */
import { type Remark, remark } from '../../../src/core/finding.ts'
import { parseServerAddress } from '../../../src/core/server-address.ts'
import { percentEncode } from '../../../src/core/template.ts'
import type { UserCredentials } from './user-credentials.ts'

const PLACEHOLDER = /\{(username|rawUsername|password|host|port|dbname)\}/g

type Values = Readonly<Record<string, string | undefined>>

/** Returns the value of each placeholder. A part that the address lacks is undefined. */
function valuesOf(credentials: UserCredentials, address: string | undefined): Values {
  const { host, port, database } = parseServerAddress(address) ?? {}
  const { username, password } = credentials
  return {
    username,
    rawUsername: username,
    password,
    host,
    port: port?.toString(),
    dbname: database || undefined,
  }
}

const namesIn = (template: string): readonly string[] =>
  [...template.matchAll(PLACEHOLDER)].map(([, name = '']) => name)

export const hasUsername = (template: string): boolean =>
  namesIn(template).some((name) => name === 'username' || name === 'rawUsername')

/** Replaces the placeholders, usually with URI-encoded values. Undefined if the address lacks a part that is used. */
export function fill(
  template: string,
  credentials: UserCredentials,
  address: string | undefined,
): string | undefined {
  const values = valuesOf(credentials, address)
  const names = namesIn(template)
  if (names.some((name) => values[name] === undefined)) return undefined
  // A template that is a single placeholder is not a URI. Its value, as for `PGUSER`, must not be percent-encoded.
  const [first = ''] = names
  if (template === `{${first}}` && first) return values[first]
  return template.replace(PLACEHOLDER, (_, name: string) => encode(name, values[name] ?? ''))
}

/**
 * Encodes a value so that it cannot change the structure of a URI. `{rawUsername}` is left as it is, for file formats
 * without percent-encoding.
 */
function encode(name: string, value: string): string {
  if (name === 'rawUsername') return value
  const isIpv6 = name === 'host' && value.includes(':')
  return isIpv6 ? `[${value}]` : percentEncode(value)
}

/** Describes the first placeholder that the address of this account cannot fill, if any, and how to fix it. */
export function findAddressProblem(
  data: Readonly<Record<string, string>>,
  credential: string,
  address: string | undefined,
): Remark | undefined {
  const values = valuesOf({ username: '', password: '' }, address)
  for (const [key, template] of Object.entries(data)) {
    const missing = namesIn(template).find((name) => values[name] === undefined)
    if (!missing) continue
    const lack = values.host
      ? `an address without a ${missing === 'port' ? 'port' : 'database'}`
      : 'no address'
    return remark(
      `spec.secret.data[${JSON.stringify(key)}] uses {${missing}}, but Credential ${credential} has ${lack}`,
      `set the annotation credentials.cozystack.io/address of its Secret, or spec.server of its AccountSet. Or write the value in place of {${missing}}`,
    )
  }
  return undefined
}
