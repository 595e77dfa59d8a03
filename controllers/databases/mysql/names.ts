/** The names of privileges, users and databases in MySQL and MariaDB. */
import { identifier } from './client.ts'
import type { Server } from './server.ts'

/** The privileges on a database that the operator can grant, and their columns in mysql.db. */
export const COLUMNS: Readonly<Record<string, string>> = {
  SELECT: 'Select_priv',
  INSERT: 'Insert_priv',
  UPDATE: 'Update_priv',
  DELETE: 'Delete_priv',
  CREATE: 'Create_priv',
  DROP: 'Drop_priv',
  REFERENCES: 'References_priv',
  INDEX: 'Index_priv',
  ALTER: 'Alter_priv',
  'CREATE TEMPORARY TABLES': 'Create_tmp_table_priv',
  'LOCK TABLES': 'Lock_tables_priv',
  'CREATE VIEW': 'Create_view_priv',
  'SHOW VIEW': 'Show_view_priv',
  'CREATE ROUTINE': 'Create_routine_priv',
  'ALTER ROUTINE': 'Alter_routine_priv',
  EXECUTE: 'Execute_priv',
  EVENT: 'Event_priv',
  TRIGGER: 'Trigger_priv',
}
export const PRIVILEGES: readonly string[] = Object.keys(COLUMNS)

/** The process list shows these names for threads that belong to no user. */
const RESERVED = ['unauthenticated user', 'system user', 'event_scheduler']

export function findNameProblem(name: string, maxCharacters: number): string | undefined {
  if (/[\u{10000}-\u{10ffff}]/u.test(name)) return 'contains a character that needs four bytes in UTF-8'
  if (name.length > maxCharacters) return `is longer than ${maxCharacters} characters`
  if (name.trim() !== name) return 'starts or ends with a space'
  return RESERVED.includes(name) ? 'is reserved by the server' : undefined
}

export const accountOf = (name: string, host = '%'): string => `${identifier(name)}@${identifier(host)}`

export const printSql = (statements: readonly string[]): string =>
  statements.map((statement) => `${statement};`).join(' ')

export const lockSql = (name: string, hosts: readonly string[]): string =>
  hosts.map((host) => `ALTER USER ${accountOf(name, host)} ACCOUNT LOCK;`).join(' ')

/** Casts an SQL expression to UTF-8 bytes, so that columns of the system tables can be compared despite their collations. */
export const bytes = (column: string): string => `CAST(CONVERT(${column} USING utf8mb4) AS BINARY)`

/**
 * The condition Host = '%' for mysql.db, with a cast so that the server uses the index of usernames. With a plain
 * comparison, MariaDB may prefer the index that starts with the host, and read the grants of all users.
 */
export const DB_HOST_IS_ANY = "CAST(Host AS BINARY) = '%'"

/**
 * An SQL expression for the column `definer` without its host. It splits at the last @, because a username may contain
 * one.
 */
export const DEFINER_NAME =
  "LEFT(definer, CHAR_LENGTH(definer) - CHAR_LENGTH(SUBSTRING_INDEX(definer, '@', -1)) - 1)"

/** Returns the pattern with which a GRANT names exactly this database, by escaping any wildcards. */
export const patternOf = ({ hasWildcards }: Pick<Server, 'hasWildcards'>, database: string): string =>
  hasWildcards ? database.replace(/[\\_%]/g, '\\$&') : database
