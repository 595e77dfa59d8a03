/** Reads URIs and other connection strings, and puts a Login's placeholders in place of their credentials. */

export interface ConnectionString {
  /** Lower case. Empty for a form that has none. */
  readonly scheme: string
  readonly username: string | undefined
  /** As written, and decoded as a part of a URI or of a form. Drivers disagree on which one they use. */
  readonly passwords: readonly string[]
  readonly hosts: readonly string[]
  readonly database: string | undefined
  /** PostgreSQL's `options`, such as `-c search_path=store`. */
  readonly options: string | undefined
  /** For a Login's `spec.secret.data`. Undefined if it could hold another secret, or would not mean the same there. */
  readonly template: string | undefined
}

/** Longer text is a configuration file. */
const MAX_LENGTH = 2048

/** SCHEME://[USER[:PASSWORD]@]HOSTS[/DATABASE][?OPTIONS]. The last "@" ends the password. */
const URI =
  /^(?<start>(?:[a-z][\w+.-]*:)+\/\/)(?:(?<user>[^:@/?]*)(?::(?<password>.*))?@)?(?<place>[^@?;\s]*)(?<query>[?;].*)?$/is
/** The same for Go's MySQL driver. */
const GO_DSN = /^(?<start>)(?<user>[^:@/]+):(?<password>.*)@(?<place>tcp\([^@?]*)(?<query>\?.*)?$/is
/** A line of a .pgpass file. */
const PGPASS = /^(?<host>[-.\w*]+):(?:\d+|\*):(?<database>[^:\s]+):(?<user>[^:\s]+):(?<password>[^\n]+)$/

/** Only options with these names are copied, because any other text could be a secret, or the rest of a password. */
const KNOWN_OPTION = new RegExp(
  `^(${[
    'host|server|port|dbname|database|schema|currentSchema|search_?path',
    'ssl|ssl[-_ ]?(mode|ca|rootcert|cert|key|accept|factory)|tls|useSSL|requireSSL|verifyServerCertificate|channel_binding',
    'application_?name|target_session_attrs|targetServerType|charset|collation|(client_|character)?encoding|useUnicode',
    '(server)?timezone|loc|parseTime|serverVersion|pool|pooling|pgbouncer|connection_limit|(auto)?reconnect',
    'allowPublicKeyRetrieval|multiStatements|binary_parameters|\\w*timeout|pool_\\w+|(max|min)(imum)? ?pool ?size',
  ].join('|')})$`,
  'i',
)
const OPTION_NAMES = {
  username: /^(user|username|user id|uid)$/i,
  password: /^(password|pwd)$/i,
  host: /^(host|server|data source)$/i,
  database: /^(dbname|database)$/i,
  options: /^options$/i,
}

/** The settings in PostgreSQL's `options` that are never secret. An application's own setting could be. */
const HARMLESS_SETTING =
  /(?:-c\s*|--)(?:role|search[-_]path|timezone|datestyle|jit|work[-_]mem|default[-_]transaction[-_]\w+|\w+[-_]timeout)=[-\w,./+$"]+(?=\s|$)/gi

export const keepHarmlessSettings = (options: string): string =>
  options.match(HARMLESS_SETTING)?.join(' ') ?? ''

export function percentDecode(text: string): string {
  return text.replace(/(%[0-9a-f]{2})+/gi, (escapes) => {
    try {
      return decodeURIComponent(escapes)
    } catch {
      return escapes
    }
  })
}

/** Undefined unless the whole value is one connection string. */
export function parseConnectionString(value: string): ConnectionString | undefined {
  const text = value.trim()
  if (text.length > MAX_LENGTH || text.includes('\n') || text.split('://').length > 2) return undefined
  return parseUri(text) ?? parseKeywords(text) ?? parsePgpass(text)
}

/** The connection strings in any text, such as a configuration file, a script or a list of URIs. They have no template. */
export function findConnectionStrings(text: string): readonly ConnectionString[] {
  const whole = parseConnectionString(text)
  if (whole) return [whole]
  const uris = text.split(
    /[\s"'<>`=]+(?=[a-z][\w+.:-]{0,40}:\/\/)|[,;](?=[a-z][\w+.:-]{0,40}:\/\/)|[\s"'<>`]+/i,
  )
  const parts = [
    ...uris.filter((part) => part.includes('://')),
    ...text.split('\n').filter((line) => PGPASS.test(line)),
  ]
  return parts.flatMap((part) => {
    const found = parseConnectionString(part)
    return found ? { ...found, template: undefined } : []
  })
}

function parseUri(text: string): ConnectionString | undefined {
  // An "@" in an option is not the end of the credentials.
  const hasOnlyOptions = /^[^@]*[?;](?:[^@]*[&;])?(user|username|password)=/i.test(text)
  const withoutUserInfo = hasOnlyOptions
    ? /^(?<start>[^/]*\/\/)(?<place>[^?;]*)(?<query>.*)$/s.exec(text)
    : undefined
  const groups = (withoutUserInfo ?? URI.exec(text) ?? GO_DSN.exec(text))?.groups
  if (!groups) return undefined
  const { start = '', user, password, place = '', query = '' } = groups
  const [authority = '', ...path] = place.replace(/^tcp\((.*)\)/, '$1').split('/')
  const options = parseOptions(query.slice(1), /[&;]/)

  const userInfo =
    user === undefined ? '' : `${user && '{username}'}${password === undefined ? '' : ':{password}'}@`
  const isPlainPlace = /^[-\w.,:%/()[\]]*$/.test(place)
  const hasTwoPasswords = password !== undefined && options.passwords.length > 0
  const template = `${start}${userInfo}${place}${query.slice(0, 1)}${options.template}`
  return {
    scheme: start.replace(/:\/\/$/, '').toLowerCase(),
    username: user ? percentDecode(user) : options.username,
    passwords: [...(password === undefined ? [] : readings(password)), ...options.passwords],
    hosts: [...authority.split(',').filter(Boolean).map(withoutPort), ...options.hosts],
    database: percentDecode(path.join('/')) || options.database,
    options: options.options,
    template:
      isPlainPlace && !hasTwoPasswords && options.template !== undefined ? withPassword(template) : undefined,
  }
}

/** libpq's list with spaces, and that of .NET with semicolons. */
function parseKeywords(text: string): ConnectionString | undefined {
  if (!/^\w[\w ]{0,30}=/.test(text)) return undefined
  const found = parseOptions(text, text.includes(';') ? /;/ : /\s+/)
  if (found.hosts.length === 0 && found.username === undefined) return undefined
  return { scheme: '', ...found, template: withPassword(found.template ?? '') }
}

function parsePgpass(text: string): ConnectionString | undefined {
  const { host = '', database, user, password = '' } = PGPASS.exec(text)?.groups ?? {}
  if (user === undefined) return undefined
  const place = text.split(':').slice(0, 3).join(':')
  return {
    scheme: '',
    username: user === '*' ? undefined : user,
    passwords: [password.replace(/\\(.)/g, '$1')],
    hosts: host === '*' ? [] : [host],
    database: database === '*' ? undefined : database,
    options: undefined,
    template: /[{}]/.test(place) ? undefined : `${place}:${user === '*' ? user : '{username}'}:{password}\n`,
  }
}

/** `template` is the same text with placeholders. It is undefined unless every other option is known to be harmless. */
function parseOptions(text: string, separator: RegExp): Omit<ConnectionString, 'scheme'> {
  // The odd items are the separators.
  const items = text.split(new RegExp(`(${separator.source})`))
  const options = items.map((item) => /^(\s*)([^=]+)=(.*)$/s.exec(item) ?? [])
  const valuesOf = (name: RegExp) =>
    options.flatMap(([, , key = '', value = '']) => (name.test(key) ? value : []))
  const firstOf = (name: RegExp) => valuesOf(name).map(percentDecode)[0]

  const parts = items.map((item, index) => {
    const [, space, key, value = ''] = options[index] ?? []
    if (index % 2 === 1 || item.trim() === '') return item
    if (key === undefined || /[\s'"]/.test(value)) return undefined
    if (OPTION_NAMES.username.test(key)) return `${space}${key}={username}`
    if (OPTION_NAMES.password.test(key)) return `${space}${key}={password}`
    const isHarmless = OPTION_NAMES.options.test(key)
      ? hasOnlyHarmlessSettings(value)
      : KNOWN_OPTION.test(key)
    return isHarmless && !/[{}\p{C}]|\$\(/u.test(value) ? item : undefined
  })
  const passwords = valuesOf(OPTION_NAMES.password)
  return {
    username: firstOf(OPTION_NAMES.username),
    passwords: passwords.flatMap((value) => readings(value.replace(/^(['"])(.*)\1$/, '$2'))),
    hosts: valuesOf(OPTION_NAMES.host).flatMap((value) => value.split(',').map(withoutPort)),
    database: firstOf(OPTION_NAMES.database),
    options: valuesOf(OPTION_NAMES.options).map(decodeOptions)[0],
    template: passwords.length <= 1 && !parts.includes(undefined) ? parts.join('') : undefined,
  }
}

const decodeOptions = (value: string): string => percentDecode(value.replaceAll('+', ' '))

const hasOnlyHarmlessSettings = (value: string): boolean =>
  decodeOptions(value).replace(HARMLESS_SETTING, '').trim() === ''

const withPassword = (template: string): string | undefined =>
  template.includes('{password}') ? template : undefined

const readings = (password: string): readonly string[] => [
  ...new Set([percentDecode(password), password, percentDecode(password.replaceAll('+', ' '))]),
]

export const withoutPort = (address: string): string =>
  address.replace(/^\[(.*)\](:\d+)?$|^([^:]*):\d*$/, '$1$3')
