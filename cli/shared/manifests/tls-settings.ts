/**
 * Recognizes TLS settings in connection strings and containers, for the warnings of `check` and `import`. Libraries have
 * no common syntax, so a setting is recognized by its words.
 */

export const RECIPES = 'examples/libraries/README.md'

/** The form of the keys `uri` and `jdbc-uri` on PostgreSQL, which takes the options `sslmode` and `sslrootcert`. */
export const POSTGRESQL_URI = /^(jdbc:)?postgres(ql)?:\/\//

/** A URI, or the DSN of Go's MySQL driver. */
const URI = /(postgres|mysql|mariadb)[\w+]{0,20}:\/\/|@tcp\(/i
/** Matches the keyword lists of libpq and .NET, and option files. */
const KEYWORDS = /(^|[\s;])(host|server) ?=/i
/** A proxy in the pod, or a Unix socket. The proxy is then responsible for TLS. */
const LOCAL = /[@/(=] ?(localhost|127\.0\.0\.1|\[?::1\]?)(?![-.\w])|(host|socket\w*)=(\/|%2F)|socketFactory=/i
/** Matches a TLS option with its `=` or `:`. A colon before a port belongs to a hostname, and does not count. */
const TLS_OPTION = /(ssl|tls)[-\w. ]{0,40}["']?(=|:(?!\d|\{port\}))/i
const TLS_OFF = /\b(ssl[-_ ]?mode|(use)?ssl|tls)=(0|false|no|none|off|disabled?)(?![-\w])/i
const TLS_OPTIONAL = /\b(ssl[-_ ]?mode|ssl|tls)=(allow|prefer|preferred)\b/i
/**
 * The options with which libpq, pgx and pgJDBC still fall back to plaintext, because they only name a file or its password.
 * `sslrootcert=system` is the exception: it implies `verify-full`.
 */
const LIBPQ_FILE_OPTIONS = /\bssl(rootcert(?!=system\b)|cert|key|password|crl|crldir)=[^\s&;"']*/gi
const MYSQL_URI = /(mysql|mariadb)[\w+]{0,20}:\/\/|@tcp\(/i

/** Describes why a template of a Login does not ask for TLS. Undefined if it may, or if it is not a connection string. */
export function describeMissingTls(template: string): string | undefined {
  const isConnectionString =
    URI.test(template) || (KEYWORDS.test(template) && template.includes('{password}'))
  if (!isConnectionString || isLocal(template)) return undefined
  if (TLS_OFF.test(template)) return 'turns TLS off'
  if (TLS_OPTIONAL.test(template)) return 'allows plaintext'
  if (!hasTlsOption(template)) return 'has no TLS option'
  const asksForTls = MYSQL_URI.test(template) || hasTlsOption(template.replace(LIBPQ_FILE_OPTIONS, ''))
  return asksForTls ? undefined : 'allows plaintext without an sslmode'
}

export const isLocal = (connection: string): boolean => LOCAL.test(connection)

const VERIFYING_MODE = /verify[-_ ]?(full|ca|identity)|[?&]tls=true\b/i

export const namesVerifyingMode = (text: string): boolean => VERIFYING_MODE.test(text)

export const hasTlsOption = (text: string): boolean => TLS_OPTION.test(text)

/** What a variable or a command line does for a connection to the database. */
export interface TlsSetting {
  readonly turnsOn: boolean
  /** It names a mode that checks the server's certificate. */
  readonly verifies?: boolean
  /** It names a CA. That alone does not make a driver use TLS. */
  readonly namesCa: boolean
  /** It is one of libpq's variables, which JDBC and the drivers for MySQL ignore. */
  readonly isOfLibpq: boolean
}

const OF_DATABASE =
  /(^|_)(PG|DB|DATABASE|DATASOURCE|JDBC|POSTGRES[A-Z]*|(MY|PG)?SQL(ALCHEMY)?|MARIADB|TYPEORM)(_|SSL|TLS)/
const LIBPQ_VARIABLE = /\bPG(SSL|REQUIRESSL)/
const SWITCH = /(SSL|TLS)(_?(MODE|ENABLED?|REQUIRED?))?$/
const NEGATED = /(^|_)(DISABLE|NO|SKIP|INSECURE)_/
const GENERAL_SWITCH = /^(USE_)?(SSL|TLS)(_?MODE)?$/
const CA = /TRUST_?STORE|(^|_|SSL|TLS)CA(_|$|CERT|FILE)|ROOT_?CERT/
const GENERAL_CA = /^(NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|(SSL|TLS)_?(CA|ROOT_?CERT))$/
const ALLOWS_PLAINTEXT = /^(|0|f|false|n|no|none|off|disabled?|allow|prefer(red)?)$/i

/** Reads a variable, by its name or else by the options in its value. A value that is not known may turn TLS on. */
export function readTlsVariable(name: string, value: string | undefined): TlsSetting | undefined {
  const words = name.replace(/(?<=[a-z])(?=[A-Z])|[-.]/g, '_').toUpperCase()
  const isOfLibpq = LIBPQ_VARIABLE.test(words)
  const isOfDatabase = isOfLibpq || OF_DATABASE.test(words)
  const isSwitch = GENERAL_SWITCH.test(words) || (isOfDatabase && SWITCH.test(words) && !NEGATED.test(words))
  const turnsOn = isSwitch && (value === undefined || !ALLOWS_PLAINTEXT.test(value))
  const namesCa = GENERAL_CA.test(words) || (isOfDatabase && CA.test(words))
  if (turnsOn || namesCa) return { turnsOn, verifies: namesVerifyingMode(value ?? ''), namesCa, isOfLibpq }
  // The options of a complete URI apply only to that URI.
  return value === undefined || /^[\w+:]+:\/\/(?!.*\$\()/.test(value) ? undefined : readTlsOptions(value)
}

const SWITCH_OPTION =
  /(?:ssl[-_]?mode[= ]|[?&](?:use)?(?:ssl|tls)=|--ssl=)["']?([^\s"'&;]*)|--ssl(?![-=\w])/gi
const CA_OPTION = /ssl[-_]?(ca|root_?cert)|trustStore|NODE_EXTRA_CA_CERTS|SSL_CERT_FILE/i

/** Reads the options in a command line, or in a value such as `$(URL)?sslmode=require`. */
export function readTlsOptions(text: string): TlsSetting | undefined {
  const turnsOn = [...text.matchAll(SWITCH_OPTION)].some(([, value = 'on']) => !ALLOWS_PLAINTEXT.test(value))
  const namesCa = CA_OPTION.test(text)
  if (!turnsOn && !namesCa) return undefined
  return { turnsOn, verifies: namesVerifyingMode(text), namesCa, isOfLibpq: LIBPQ_VARIABLE.test(text) }
}

const appliesTo = (connection: string, { isOfLibpq }: TlsSetting): boolean =>
  !isOfLibpq || !(/jdbc:/i.test(connection) || MYSQL_URI.test(connection))

/**
 * Whether a container with these settings may use TLS for a connection string that does not ask for it. An option in
 * the string takes precedence, so nothing makes up for one that allows plaintext.
 */
export const configuresTls = (settings: readonly TlsSetting[], connection: string): boolean =>
  !TLS_OFF.test(connection) &&
  !TLS_OPTIONAL.test(connection) &&
  settings.some((setting) => setting.turnsOn && appliesTo(connection, setting))

/** Whether a container with these settings may find the CA without a path in the connection string. */
export const suppliesCa = (settings: readonly TlsSetting[], connection: string): boolean =>
  settings.some((setting) => setting.namesCa && appliesTo(connection, setting))
