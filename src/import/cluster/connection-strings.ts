/** Finds the credentials in a URI or another connection string, and puts a Login's placeholders in their place. */

export interface ConnectionString {
  readonly username: string
  /** Everything except the credentials. It may name the host and the database. */
  readonly rest: string
  /** For a Login's `spec.secret.data`. Undefined if it could hold a secret, or would not mean the same there. */
  readonly template: string | undefined
}

/** SCHEME://USER:PASSWORD@…, and the same without a scheme for Go's MySQL driver. The last "@" ends the password. */
const USER_INFO = /^((?:[a-z][\w+.-]*:)+\/\/|(?=.*@tcp\())([^:@/]+):.*@([^@]+)$/is

/** In a query, in libpq's list with spaces, and in that of .NET with semicolons. */
const USER_OPTION = /((?:^|[?&;\s])(?:user|username|user id|uid)=)([^&;\s'"]+)/i
const PASSWORD_OPTION = /((?:^|[?&;\s])(?:password|pwd)=)[^&;\s'"]+(?=$|[&;\s])/i

/** Only options with these names are copied, because any other text could be the rest of a password. */
const KNOWN_OPTION = new RegExp(
  `^(${[
    'host|server|port|dbname|database|user|username|user id|uid|password|pwd|options|schema|currentSchema|search_?path',
    'ssl|ssl[-_ ]?(mode|ca|rootcert|cert|key|accept|factory)|tls|useSSL|requireSSL|verifyServerCertificate|channel_binding',
    'application_?name|target_session_attrs|targetServerType|charset|collation|(client_|character)?encoding|useUnicode',
    '(server)?timezone|loc|parseTime|serverVersion|pool|pooling|pgbouncer|connection_limit|(auto)?reconnect',
    'allowPublicKeyRetrieval|multiStatements|\\w*timeout|pool_\\w+|(max|min)(imum)? ?pool ?size',
  ].join('|')})=\\S*$`,
  'i',
)

/** The scheme, the host and the database, and then the options. */
const PLACE_AND_OPTIONS = /^((?:[\w+.:-]+\/\/)?(?:\{username\}:\{password\}@)?[-\w.,:%/()[\]]*)(?:[?;](.*))?$/

export function readConnectionString(value: string): ConnectionString | undefined {
  const text = value.trim()
  const [, , optionUser] = USER_OPTION.exec(text) ?? []
  if (optionUser && /(password|pwd)=/i.test(text))
    return toResult(
      optionUser,
      text.replace(USER_OPTION, '$1{username}').replace(PASSWORD_OPTION, '$1{password}'),
    )
  const [, scheme, user, rest] = USER_INFO.exec(text) ?? []
  if (scheme === undefined || !user || !rest) return undefined
  return toResult(user, `${scheme}{username}:{password}@${rest}`)
}

function toResult(user: string, template: string): ConnectionString {
  const rest = template.replace('{username}', '').replace('{password}', '')
  const [, place, afterPlace = ''] = PLACE_AND_OPTIONS.exec(template) ?? []
  const options = place === undefined ? template : afterPlace
  const parts = options.split(/[&;]/.test(options) ? /[&;]/ : /\s+/).map((part) => part.trim())
  const hasOnlyKnownOptions = parts.every((part) => part === '' || KNOWN_OPTION.test(part))
  const hasOtherPassword = /(password|pwd)=(?!\{password\})/i.test(template)
  const isPlain = !/[{}\p{C}]|\$\(/u.test(rest)
  const isSafe = template.includes('{password}') && hasOnlyKnownOptions && !hasOtherPassword && isPlain
  return { username: decode(user), rest, template: isSafe ? template : undefined }
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
