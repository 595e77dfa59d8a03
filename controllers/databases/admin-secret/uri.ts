/**
 * Reads the connection URI of an admin Secret. An ambiguous URI is rejected, because a password that is not percent-encoded
 * can be mistaken for a host, a port and a database. It would then leak through the messages and addresses that show those.
 */

export interface UriParts {
  readonly username?: string | undefined
  readonly password?: string | undefined
  readonly host?: string | undefined
  readonly port?: string | undefined
  readonly database?: string | undefined
}

/** The parts of a URI, or a problem that completes the sentence "The URI …". A problem never quotes the URI. */
export type UriReading =
  | { readonly parts: UriParts; readonly problem?: undefined }
  | { readonly parts?: undefined; readonly problem: string }

const NOT_VALID = {
  problem: 'is not SCHEME://USER:PASSWORD@HOST:PORT/DATABASE with one host and a percent-encoded password',
}
const AMBIGUOUS = { problem: 'has an "@" after a "/", "?" or "#", so the end of its password is not clear' }

/**
 * Splits a URI into its decoded parts. `knownPassword` comes from another key of the Secret. If the URI has the same
 * password, the end of that password is certain, and the URI is not ambiguous.
 */
export function readUri(text: string, knownPassword?: string): UriReading {
  if (!URL.canParse(text)) return NOT_VALID
  const url = new URL(text)
  // In jdbc:postgresql://… or USER:PASSWORD@HOST, everything after the first colon counts as the path.
  if (!url.href.startsWith(`${url.protocol}/`)) return NOT_VALID
  const parts = decodeAll({
    username: url.username,
    password: url.password,
    host: url.hostname,
    port: url.port,
    database: url.pathname.slice(1),
  })
  if (!parts) return NOT_VALID
  const isConfirmed = knownPassword !== undefined && parts.password === knownPassword
  return isConfirmed || !mayHaveLongerPassword(text, url) ? { parts } : AMBIGUOUS
}

/** Like `readUri`, but also reads what `psql` accepts: a "#" in the password, and the options `user` and `password`. */
export function readLenientUri(text: string, knownPassword?: string): UriReading {
  const encoded = text.replace(/\/\/[^/?]*@/, (userInfo) => userInfo.replaceAll('#', '%23'))
  const reading = readUri(encoded, knownPassword)
  if (!reading.parts) return reading
  const [, query = ''] = /\?(.*)/.exec(encoded.trim()) ?? []
  const option = (name: string) => new RegExp(`(?:^|&)${name}=([^&]*)`).exec(query)?.[1] ?? ''
  const options = decodeAll({ username: option('user'), password: option('password') })
  if (!options) return NOT_VALID
  const { username = options.username, password = options.password } = reading.parts
  return { parts: { ...reading.parts, username, password } }
}

/**
 * Matches the likely name of a query option: a known name, or a word of six letters or more. A password rarely contains such
 * a word between "?" or "&" and "=".
 */
const OPTION_NAME = /^(user|host|role|ssl\w+|[a-z][-a-z_.]{5,}\d*)$/i

/** Whether an "@" in this part of the query belongs to the option's value, and does not end the password. */
function isOption(text: string): boolean {
  const [, name = '', value = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  const isFile = value.startsWith('/')
  const looksLikeHostAndDatabase = /@.*\//s.test(value)
  return OPTION_NAME.test(name) && (isFile || !looksLikeHostAndDatabase)
}

/** Whether the password could end at a later "@" than the one that the URL parser chose. */
function mayHaveLongerPassword(text: string, { pathname, search, hash }: URL): boolean {
  const hasRoomForPassword = /:.*@/s.test(text.replace(/^[^:]*:\/\//, ''))
  const options = search.slice(1).split('&')
  const otherOptions = options.filter((option) => !isOption(option))
  return hasRoomForPassword && [pathname, ...otherOptions, hash].some((part) => part.includes('@'))
}

/** Percent-decodes each part, and turns an empty one into undefined. Returns undefined if any escape is invalid. */
function decodeAll(parts: Readonly<Record<string, string>>): UriParts | undefined {
  try {
    return Object.fromEntries(
      Object.entries(parts).map(([name, part]) => [name, decodeURIComponent(part) || undefined]),
    )
  } catch {
    return undefined
  }
}
