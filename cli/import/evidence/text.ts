/** Finds passwords and usernames in free text, such as a configuration file or a script. */
import { findConnectionStrings } from './connection-strings.ts'
import { decodeBase64Parts, isPassword, unescaped } from './escapes.ts'

const ASSIGNED_PASSWORD =
  /(?:password|passwd|pass|pwd)['"]?(?:\s{0,8}(?:=>|[=:,>])\s{0,8}| )(?:"((?:[^"\\\n]|\\.){1,256})"|'((?:[^'\n]|(?<=\\)'|''){1,256})'|([^\s"'<]{1,256}))/gi
/** Matches a password that is attached to -p, as the mysql client takes it. */
const ATTACHED_PASSWORD = /(?<=\s)-p(?:"([^"\n]{1,256})"|'([^'\n]{1,256})'|(\S{1,256}))/g

/** The values that stand where a password would: in a connection string, or after a name such as `password`. */
export function findPasswordValues(text: string): readonly string[] {
  const assigned = [...text.matchAll(ASSIGNED_PASSWORD), ...text.matchAll(ATTACHED_PASSWORD)]
    .map(([, double, single, bare]) => double ?? single ?? bare ?? '')
    .flatMap((value) => [value, unescaped(value), value.replace(/[,;&].*/, '')])
  return [...new Set([...findConnectionStrings(text).flatMap(({ passwords }) => passwords), ...assigned])]
}

const MIN_DISTINCTIVE_LENGTH = 12

/**
 * Whether the password is too short or too plain to be distinctive. Such a password also occurs by chance, for example
 * as a username or within a hostname.
 */
export const isCommonPassword = (password: string, username: string): boolean =>
  password.length < MIN_DISTINCTIVE_LENGTH || /^[a-z]+$/.test(password) || username.includes(password)

/** Whether the text has the password where a password would stand, with or without escapes. */
export const hasPasswordValue = (text: string, password: string): boolean =>
  [text, ...decodeBase64Parts(text)].flatMap(findPasswordValues).some((value) => isPassword(value, password))

/** What precedes a username: -U, or a name such as `user`. */
export const BEFORE_USERNAME = String.raw`(?:\s-u\s*|(?:user|user_?name|login|uid)['"]?\s{0,8}(?:=>|[=:,> ])\s{0,8})['"]?`

/** Removes the pg_isready commands from the text. That program takes a username, but does not log in. */
export const withoutReadinessChecks = (text: string): string => text.replace(/pg_isready[^;|&\n]*/g, '')

/** Whether the text runs one of the PostgreSQL programs that take their defaults from PGUSER and PGDATABASE. */
export const runsLibpqTool = (text: string): boolean =>
  /\b(psql|pg_dump|pg_restore|vacuumdb|reindexdb)(\s|$)/.test(text)

/** Replaces each `${NAME:-default}` with its default, unless the container sets that variable. */
export const withShellDefaults = (text: string, isSet: (name: string) => boolean): string =>
  text.replace(/\$\{(\w+):?[-=]([^}]{1,256})\}/g, (whole, name: string, fallback: string) =>
    isSet(name) ? whole : fallback,
  )

/** Whether the text has the name where a username would stand: after -U or a name such as `user`, or in a URI. */
export function namesUser(text: string, username: string): boolean {
  if (!text.includes(username)) return false
  const name = RegExp.escape(username)
  // In http://NAME:3000, the name is a host.
  const inUri = String.raw`//${name}(?:@|:(?!\d+(?:[/\s"']|$)))`
  const pattern = new RegExp(String.raw`${BEFORE_USERNAME}${name}(?![-\w.@])|${inUri}|^"${name}" `, 'im')
  return pattern.test(withoutReadinessChecks(text))
}

/**
 * Whether the value is a reference to a password that a webhook or a wrapper resolves, such as
 * `vault:secret/shop#password`.
 */
export const isPlaceholder = (value: string): boolean =>
  /^(vault:|ref\+|secret:|sm:|gcp:|arn:|op:|<path:|\$[({A-Z_]|\{\{|%\()|@azurekeyvault/.test(value)
