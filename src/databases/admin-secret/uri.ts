/**
 * Reads the connection URI of an admin Secret. A password that is not percent-encoded can look like a host, a port and
 * a database, and those are shown in many places. So a URI that can be read in two ways is not read at all.
 */

export interface UriParts {
  readonly username?: string | undefined
  readonly password?: string | undefined
  readonly host?: string | undefined
  readonly port?: string | undefined
  readonly database?: string | undefined
}

/** A problem completes the sentence "The URI …". It quotes nothing. */
export type UriReading =
  | { readonly parts: UriParts; readonly problem?: undefined }
  | { readonly parts?: undefined; readonly problem: string }

const NOT_VALID = {
  problem: 'is not SCHEME://USER:PASSWORD@HOST:PORT/DATABASE with one host and a percent-encoded password',
}
const AMBIGUOUS = { problem: 'has an "@" after a "/", "?" or "#", so the end of its password is not clear' }

/** `knownPassword` is from another key of the Secret. If the URI has the same one, its end is clear. */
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

/** Also reads what `psql` accepts: a "#" in the password, and the options `user` and `password`. */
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

/** A password hardly ever has "?" or "&", then a word of six letters or more, and then "=". An option's name does. */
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

/** Undefined if a "%" is not part of a valid escape. An empty part becomes undefined. */
function decodeAll(parts: Readonly<Record<string, string>>): UriParts | undefined {
  try {
    return Object.fromEntries(
      Object.entries(parts).map(([name, part]) => [name, decodeURIComponent(part) || undefined]),
    )
  } catch {
    return undefined
  }
}
