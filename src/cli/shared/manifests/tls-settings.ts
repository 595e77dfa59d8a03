/**
 * Recognizes TLS settings in connection strings and containers, for the warnings of `check` and `import`. Libraries have
 * no common syntax, so anything that looks like a TLS setting counts as one.
 */

export const RECIPES = 'docs/applications/connecting-your-application.md'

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
const TLS_OFF = /\b(ssl[-_ ]?mode=disabled?|(use)?ssl=false|tls=false)\b/i
const TLS_OPTIONAL = /\b(ssl[-_ ]?mode|tls)=(allow|prefer|preferred)\b/i

/** Describes why a template of a Login does not ask for TLS. Undefined if it may, or if it is not a connection string. */
export function describeMissingTls(template: string): string | undefined {
  const isConnectionString =
    URI.test(template) || (KEYWORDS.test(template) && template.includes('{password}'))
  if (!isConnectionString || LOCAL.test(template)) return undefined
  if (TLS_OFF.test(template)) return 'turns TLS off'
  if (TLS_OPTIONAL.test(template)) return 'allows plaintext'
  return hasTlsOption(template) ? undefined : 'has no TLS option'
}

export const hasTlsOption = (text: string): boolean => TLS_OPTION.test(text)

const ABOUT_TLS = /ssl|tls|trust_?store|(^|[_.])ca([_.]|$|cert|file)|root_?cert/i
const ABOUT_DATABASE = /^pg|(^|[_.])pg[_.]|db|database|datasource|postgres|sql|maria|typeorm/i
const FOR_ANY_CONNECTION =
  /^(NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|(USE_)?(SSL|TLS)(_?(MODE|CA|ROOT_?CERT))?)$/i

/** Whether a variable may make the database connection use TLS. `SMTP_TLS` and `PGSSLMODE=disable`, for example, do not. */
export function isTlsVariable(name: string, value = ''): boolean {
  const allowsPlaintext = /(ssl|tls)_?mode$/i.test(name) && /^(disabled?|allow|prefer(red)?)$/i.test(value)
  if (allowsPlaintext) return false
  return FOR_ANY_CONNECTION.test(name) || (ABOUT_TLS.test(name) && ABOUT_DATABASE.test(name))
}

/** Whether a command line or the value of a variable has a TLS setting, as in `$(URL)?sslmode=require`. */
export const hasTlsSetting = (text: string): boolean =>
  /ssl[-_]?(mode|ca|root_?cert)|[?&](use)?(ssl|tls)=|--ssl\b|trustStore|NODE_EXTRA_CA_CERTS|SSL_CERT_FILE/i.test(
    text,
  )
