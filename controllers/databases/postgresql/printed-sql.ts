/** All SQL that mintonce asks a user to run on PostgreSQL goes through this file. */
import { visible } from '../../../src/core/text.ts'
import { literal } from './client.ts'

/**
 * The first statement of all printed SQL. Without it, any account that can create objects could overload a function or an
 * operator on the admin's search path. It must be a separate statement, because the server resolves the names in a
 * statement before running it.
 */
export const SAFE_SEARCH_PATH = 'SET search_path = pg_catalog, pg_temp;'

/** Makes the statements safe for a superuser to paste into psql. They must qualify every name that is not in pg_catalog. */
export const toSafeStatements = (statements: readonly string[]): readonly string[] => [
  SAFE_SEARCH_PATH,
  ...statements.map((statement) => (statement.endsWith(';') ? statement : `${statement};`)),
]

/** Returns the result of `toSafeStatements` on one line, for a message. */
export const printSql = (statements: readonly string[]): string => toSafeStatements(statements).join(' ')

/** Prefixes a quoted identifier or a string constant with U&, and escapes its invisible characters, if it has any. */
function escapeInvisible(quoted: string): string {
  if (visible(quoted) === quoted) return quoted
  const escaped = [...quoted].map((each) =>
    visible(each) === each && each !== '\\' ? each : `\\${each.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
  return `U&${escaped.join('')}`
}

/**
 * Escapes the invisible characters in the quoted identifiers of a name. The status would replace them, and the SQL would then
 * name another object.
 */
export const toPrintable = (name: string): string => name.replace(/"(?:[^"]|"")*"/g, escapeInvisible)

/** Like `toPrintable`, for a name in a string constant. */
export const toPrintableLiteral = (name: string): string =>
  visible(name) === name ? literal(name) : escapeInvisible(`'${name.replaceAll("'", "''")}'`)

/** Wraps `body` in a DO statement, with a dollar-quote tag that no name in `body` can close. */
export function toDoBlock(body: string): string {
  let tag = '$$'
  for (let count = 1; body.includes(tag); count++) tag = `$sql${count}$`
  return `DO ${tag} ${body} ${tag}`
}
