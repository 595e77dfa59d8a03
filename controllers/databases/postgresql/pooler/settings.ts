/** The PgBouncer settings that the status prints. See docs/databases/pgbouncer.md. */
import { visible } from '../../../../src/core/text.ts'
import type { Endpoint } from '../../endpoint.ts'
import { LOOKUP_FUNCTION } from './names.ts'

/** PgBouncer's name for the admin database. */
const AUTH_DATABASE = 'mintonce_auth'

const quoteIfNeeded = (value: string): string =>
  /^[\w.:-]+$/.test(value) ? value : `'${value.replaceAll("'", "''")}'`

export function printPoolerSettings(
  { host, port, adminDatabase = 'postgres' }: Endpoint,
  user: string,
): string {
  const lines = [
    '[databases]',
    `${AUTH_DATABASE} = host=${host} port=${port} dbname=${quoteIfNeeded(adminDatabase)}`,
    '[pgbouncer]',
    'auth_type = scram-sha-256',
    `auth_user = ${user}`,
    `auth_dbname = ${AUTH_DATABASE}`,
    `auth_query = SELECT username, verifier FROM ${LOOKUP_FUNCTION}($1)`,
    'server_idle_timeout = 30',
    'client_idle_timeout = 60',
    'server_login_retry = 1',
  ]
  return lines.map((line) => `${visible(line)}\n`).join('')
}
