/**
 * The server address of an account, such as `postgresql://orders.db.svc:5432/app`. The mint service, the Login
 * controller and the plugins read it.
 */
import { type TlsWithFile, withTlsOptions } from './tls-options.ts'

export interface ServerAddress {
  readonly scheme: string
  /** The hostname or IP address. An IPv6 address has no brackets here. */
  readonly host: string
  readonly port: number | undefined
  /** The name of the database, or empty if the address names none. */
  readonly database: string
  /** What follows "://", without any option that holds a password. */
  readonly rest: string
}

export const ADDRESS_FORM =
  'SCHEME://HOST[:PORT][/DATABASE][?OPTIONS], without a user or a password, such as postgresql://orders.db.svc:5432/app'

/** Matches an address. It allows only characters that are plain text in a URI, a variable and a client's option file. */
const ADDRESS =
  /^([a-z][a-z0-9+]*):\/\/((?:([A-Za-z0-9][-.\w]*)|\[([0-9A-Fa-f:.]+)\])(?::(\d{1,5}))?(?:\/([-.~%\w]*))?(?:\?[-.~%=&+/:,\w]+)?)$/
const PASSWORD_OPTION = /^(password|pwd)=/i
const MAX_LENGTH = 1024
const HIGHEST_PORT = 65_535
const DEFAULT_PORTS = new Map([
  ['postgresql', 5432],
  ['postgres', 5432],
  ['mysql', 3306],
  ['mariadb', 3306],
])

/** Parses an address. Returns undefined if the text is missing or does not have `ADDRESS_FORM`. */
export function parseServerAddress(text: string | undefined): ServerAddress | undefined {
  const match = text !== undefined && text.length <= MAX_LENGTH && ADDRESS.exec(text)
  if (!match) return undefined
  const [, scheme = '', rest = '', name, ipv6, digits, path = ''] = match
  const port = digits === undefined ? DEFAULT_PORTS.get(scheme) : Number(digits)
  const database = decodeDatabase(path)
  if (database === undefined || port === 0 || (port ?? 0) > HIGHEST_PORT) return undefined
  return { scheme, host: name ?? ipv6 ?? '', port, database, rest: withoutPassword(rest) }
}

/**
 * Removes the options `password` and `pwd`. Anyone who can read the Credential can see the address, and a client would
 * prefer such an option to the minted password.
 */
function withoutPassword(rest: string): string {
  const [place = '', query] = rest.split('?')
  const options = query?.split('&').filter((option) => !PASSWORD_OPTION.test(option))
  return options?.length ? `${place}?${options.join('&')}` : place
}

function decodeDatabase(path: string): string | undefined {
  try {
    const name = decodeURIComponent(path)
    return /[\p{Cc}{}]/u.test(name) ? undefined : name
  } catch {
    return undefined
  }
}

/** Returns the connection URI, with the placeholders `{username}` and `{password}`. */
export const uriTemplate = (address: ServerAddress, tls?: TlsWithFile): string =>
  `${address.scheme}://{username}:{password}@${withTlsOptions(address, 'uri', tls)}`

export const ADDRESS_KEYS: readonly string[] = ['host', 'port', 'dbname', 'uri', 'jdbc-uri']

/** The keys that a Login adds for an account with this address. CloudNativePG's Secrets have the same ones. */
export function addressTemplates(
  text: string | undefined,
  tls?: TlsWithFile,
): Readonly<Record<string, string>> {
  const address = parseServerAddress(text)
  if (!address) return {}
  const { scheme, host, port, database } = address
  const rest = withTlsOptions(address, 'jdbc', tls)
  const driver = scheme === 'postgres' ? 'postgresql' : scheme
  const separator = rest.includes('?') ? '&' : '?'
  // PostgreSQL's driver needs the slash even without a database.
  const target = rest.replace(/^[^/?]*(?=\?|$)/, '$&/')
  return {
    host,
    ...(port && { port: String(port) }),
    ...(database && { dbname: database }),
    uri: uriTemplate(address, tls),
    ...(DEFAULT_PORTS.has(scheme) && {
      'jdbc-uri': `jdbc:${driver}://${target}${separator}password={password}&user={username}`,
    }),
  }
}
