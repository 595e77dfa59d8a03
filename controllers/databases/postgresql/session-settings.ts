/**
 * The settings of the admin user's sessions, and the ways to apply them. A client sends them when it logs in. If a pooler
 * drops them, as PgBouncer does with `ignore_startup_parameters = options`, each transaction applies them instead.
 */
import { IDLE_SECONDS, LOCK_WAIT_SECONDS, QUERY_MS } from '../driver.ts'

/** By name. The values are constants without quotes or backslashes, and a comma separates the items of a list. */
export type Settings = Readonly<Record<string, string>>

/**
 * The settings of every session. They override `ALTER DATABASE … SET`, with which a database's owner could run code as
 * the admin user or block it.
 */
export const SETTINGS = {
  search_path: 'pg_catalog,pg_temp',
  role: 'none',
  // A serializable transaction can be made to wait for any other one, and a standby rejects it.
  default_transaction_isolation: 'read committed',
  // The planner overestimates queries of the catalog. Compiling one would take far longer than running it.
  jit: 'off',
  lock_timeout: `${LOCK_WAIT_SECONDS}s`,
  statement_timeout: `${QUERY_MS}ms`,
  idle_session_timeout: `${IDLE_SECONDS}s`,
} as const satisfies Settings

/** The counterparts, within a transaction, of the settings that have no effect once it has begun. */
const WITHIN_TRANSACTION: Readonly<Record<string, string>> = {
  default_transaction_isolation: 'transaction_isolation',
  default_transaction_read_only: 'transaction_read_only',
  idle_session_timeout: 'idle_in_transaction_session_timeout',
}

/** The value of the startup parameter `options`. */
export const toStartupOptions = (settings: Settings): string =>
  Object.entries(settings)
    .map(([name, value]) => `-c ${name}=${value.replaceAll(' ', '\\ ')}`)
    .join(' ')

/** The statements that apply the settings until the transaction ends, so that a pooler's other clients never get them. */
export const toSetLocally = (settings: Settings): readonly string[] =>
  Object.entries(settings).map(
    ([name, value]) => `SET LOCAL ${WITHIN_TRANSACTION[name] ?? name} = '${value.replaceAll(',', "', '")}'`,
  )

/**
 * Like `toSetLocally`, but for a pipeline without BEGIN, where the server would log a warning for each SET LOCAL. The modes of
 * the transaction must precede any query, and end with it even without LOCAL.
 */
export function toSetWithoutBegin(settings: Settings): readonly string[] {
  const modes: string[] = []
  const calls: string[] = []
  for (const [name, value] of Object.entries(settings)) {
    const localName = WITHIN_TRANSACTION[name] ?? name
    if (name.startsWith('default_transaction_')) modes.push(`SET ${localName} = '${value}'`)
    else calls.push(`pg_catalog.set_config('${localName}', '${value}', true)`)
  }
  return [...modes, `SELECT ${calls.join(', ')}`]
}

/**
 * The rows of pg_settings, which a hardened server may not let the admin user select from. The queries that read them can
 * run before the search path is set, so they qualify every function and operator.
 */
const ALL_SETTINGS = 'pg_catalog.pg_show_all_settings()'

/**
 * A condition: one of the settings has not reached the server with the login. It tests the source and not the value, because
 * behind a pooler, the next transaction may run in a session that has other values.
 */
export const isAnyDropped = (settings: Settings): string => `EXISTS (SELECT FROM ${ALL_SETTINGS}
  WHERE name OPERATOR(pg_catalog.=) ANY ('{${Object.keys(settings)}}') AND source OPERATOR(pg_catalog.<>) 'client')`

/**
 * A query that resets the database's own settings to their built-in defaults, and lists their names. If the condition
 * `isLocal` holds, that lasts only until the transaction ends. The encoding must remain the one that the driver expects.
 */
export const toResetDatabaseSettings = (isLocal: string): string => `
  SELECT name, pg_catalog.set_config(name, boot_val, ${isLocal}) FROM ${ALL_SETTINGS}
  WHERE source OPERATOR(pg_catalog.=) 'database' AND context OPERATOR(pg_catalog.=) 'user'
    AND name OPERATOR(pg_catalog.<>) 'client_encoding'`
