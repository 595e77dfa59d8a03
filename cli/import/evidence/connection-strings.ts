/** Reads URIs and other connection strings, and puts a Login's placeholders in place of their credentials. */

export interface ConnectionString {
  /** The scheme, in lower case. Empty for a form that has none. */
  readonly scheme: string
  readonly username: string | undefined
  /** The password as written, and decoded as a part of a URI or of a form. Drivers disagree on which one they use. */
  readonly passwords: readonly string[]
  readonly hosts: readonly string[]
  readonly database: string | undefined
  /** PostgreSQL's `options`, such as `-c search_path=store`. */
  readonly options: string | undefined
  /**
   * The string with placeholders, for a Login's `spec.secret.data`. Undefined if it could hold another secret, or would
   * not mean the same there.
   */
  readonly template: string | undefined
  /** The names of the options that prevent a template. */
  readonly rejectedOptions?: readonly string[]
}

/** The maximum length of a connection string. Longer text is treated as a configuration file. */
const MAX_LENGTH = 2048

/** SCHEME://[USER[:PASSWORD]@]HOSTS[/DATABASE][?OPTIONS]. The last "@" ends the password. */
const URI =
  /^(?<start>(?:[a-z][\w+.-]*:)+\/\/)(?:(?<user>[^:@/?]*)(?::(?<password>.*))?@)?(?<place>[^@?;\s]*)(?<query>[?;].*)?$/is
/** The DSN of Go's MySQL driver, with the same groups as `URI`. */
const GO_DSN = /^(?<start>)(?<user>[^:@/]+):(?<password>.*)@(?<place>tcp\([^@?]*)(?<query>\?.*)?$/is
/** A line of a .pgpass file. */
const PGPASS = /^(?<host>[-.\w*]+):(?:\d+|\*):(?<database>[^:\s]+):(?<user>[^:\s]+):(?<password>[^\n]+)$/

/** The options whose text is copied. Any other text could be a secret. */
const TEXT_OPTION = new RegExp(
  `^(${[
    'host|server|port|dbname|database|schema|currentSchema|search_?path',
    'ssl|ssl[-_ ]?(mode|ca|rootcert|cert|key|accept|factory)|tls|channel_binding',
    'application_?name|target_session_attrs|targetServerType|charset|collation|(client_|character)?encoding',
    '(server)?timezone|loc|serverVersion|\\w*timeout|pool(_\\w+)?',
  ].join('|')})$`,
  'i',
)
/** A boolean, or a short number with an optional unit of time. */
const SCALAR = /^(true|false|yes|no|on|off|-?\d{1,8}(\.\d{1,3})?(ms|s|m|min|h)?)$/i
const SECRET_NAME = /pass|pw|secret|token|cred|salt|otp|(auth|pin|(?<!uni)code|(?<!^ssl.?)key)(?![a-z])/i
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

/** Parses a URI, a list of keywords or a .pgpass line. Undefined unless the whole value is one connection string. */
export function parseConnectionString(value: string): ConnectionString | undefined {
  const text = value.trim()
  if (text.length > MAX_LENGTH || text.includes('\n') || text.split('://').length > 2) return undefined
  return parseUri(text) ?? parseKeywords(text) ?? parsePgpass(text)
}

/**
 * Finds the connection strings in any text, such as a configuration file, a script or a list of URIs. One that is only
 * a part of the text has no template.
 */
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
    return found ? { ...found, template: undefined, rejectedOptions: [] } : []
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
  const options = readOptions(splitOptions(query.slice(1), URI_SYNTAX))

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
    rejectedOptions: options.rejectedOptions,
    template:
      isPlainPlace && !hasTwoPasswords && options.template !== undefined ? withPassword(template) : undefined,
  }
}

/** Parses a list of KEY=VALUE options: that of libpq with spaces, or that of .NET with semicolons. */
function parseKeywords(text: string): ConnectionString | undefined {
  if (!/^\w[\w ]{0,30}=/.test(text)) return undefined
  const unquoted = text.replace(/=\s*'(?:\\.|[^'\\])*'/g, '=')
  const hasSemicolons = /;\s*(\w+|[A-Z][\w ]*|user id|data source)\s*=|;$/.test(unquoted)
  const found = readOptions(splitOptions(text, hasSemicolons ? DOTNET_SYNTAX : LIBPQ_SYNTAX))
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

interface Syntax {
  /** Matches one option. Failing that, it matches a separator or malformed text, so that nothing is skipped. */
  readonly item: RegExp
  /** What a value without its quotes can mean, with the most likely meaning first. */
  readonly decode: (value: string) => readonly string[]
}

const URI_SYNTAX: Syntax = {
  item: /(?<key>[a-z][-\w.]{0,63})=(?<bare>[^&;]*)|(?<separator>[&;])|[^&;]+/gi,
  decode: (value) => readings(value),
}
const LIBPQ_SYNTAX: Syntax = {
  item: /(?<key>[a-z][-\w.]{0,63})\s*=\s*(?:(?<quote>')(?<quoted>(?:\\.|[^'\\])*)'|(?<bare>(?:\\.|\S)*))|(?<separator>\s+)|\S+/gi,
  decode: (value) => [value.replace(/\\(.)/g, '$1'), value],
}
const DOTNET_SYNTAX: Syntax = {
  item: /(?<key>[a-z][-\w. ]{0,63}?)\s*=\s*(?:(?<quote>['"])(?<quoted>.*?)\k<quote>(?=\s*(?:;|$))|(?<bare>[^;]*))|(?<separator>[;\s]+)|[^;]+/gi,
  decode: (value) => [value, value.replace(/(['"])\1/g, '$1')],
}

interface Item {
  /** The name of the option. Empty if the item is not an option. */
  readonly key: string
  readonly values: readonly string[]
  /** Its text, with a placeholder for a credential. Undefined unless it is known to be harmless. */
  readonly template: string | undefined
}

function splitOptions(text: string, { item, decode }: Syntax): readonly Item[] {
  return [...text.matchAll(item)].map(({ 0: whole, groups = {} }) => {
    const { key, quote = '', quoted, bare = '', separator } = groups
    if (key === undefined) return { key: '', values: [], template: separator }
    const values = [...new Set(decode(quoted ?? bare))]
    // Drivers disagree on where such a value ends.
    if (/(?<!\\)[\s'"]/.test(bare)) return { key, values, template: undefined }
    const credential = (['username', 'password'] as const).find((name) => OPTION_NAMES[name].test(key))
    if (credential) return { key, values, template: `${key}=${quote}{${credential}}${quote}` }
    return { key, values, template: isHarmless(key, quoted ?? bare) ? whole : undefined }
  })
}

function isHarmless(key: string, value: string): boolean {
  if (SECRET_NAME.test(key) || /[{}\p{C}]|\$\(/u.test(value)) return false
  if (!OPTION_NAMES.options.test(key)) return TEXT_OPTION.test(key) || SCALAR.test(value)
  return decodeForm(value).replace(HARMLESS_SETTING, '').trim() === ''
}

function readOptions(items: readonly Item[]): Required<Omit<ConnectionString, 'scheme'>> {
  const valuesOf = (name: RegExp) => items.filter(({ key }) => name.test(key)).map(({ values }) => values)
  const passwords = valuesOf(OPTION_NAMES.password)
  const rejected = items.filter(({ template }) => template === undefined)
  const isCopied = passwords.length <= 1 && rejected.length === 0
  return {
    username: valuesOf(OPTION_NAMES.username)[0]?.[0],
    passwords: passwords.flat(),
    hosts: valuesOf(OPTION_NAMES.host).flatMap(([value = '']) => value.split(',').map(withoutPort)),
    database: valuesOf(OPTION_NAMES.database)[0]?.[0],
    // Some drivers read a plus sign as a space.
    options: valuesOf(OPTION_NAMES.options)[0]?.[0]?.replace(/(?<=-c)\+|\+(?=-)/g, ' '),
    template: isCopied ? items.map(({ template }) => template).join('') : undefined,
    rejectedOptions: rejected.map(({ key }) => key).filter((key) => key && !OPTION_NAMES.password.test(key)),
  }
}

const decodeForm = (value: string): string => percentDecode(value.replaceAll('+', ' '))

const withPassword = (template: string): string | undefined =>
  template.includes('{password}') ? template : undefined

const readings = (password: string): readonly string[] => [
  ...new Set([percentDecode(password), password, decodeForm(password)]),
]

export const withoutPort = (address: string): string =>
  address.replace(/^\[(.*)\](:\d+)?$|^([^:]*):\d*$/, '$1$3')
