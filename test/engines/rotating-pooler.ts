/** A real PgBouncer that drops the settings of its clients, rotates through its sessions, and never resets one. */
import { onTestFinished } from 'vitest'
import { iniIgnoringOptions, startPgbouncer } from '../support/databases/pgbouncer.ts'
import type { DatabaseServer, Login } from '../support/databases/server.ts'

export const POOL_SIZE = 6

/** Resolves to its port. It runs until the test ends. `lines` are further settings. */
export async function startRotatingPooler(
  server: DatabaseServer,
  lookupUser: Login,
  lines: readonly string[],
): Promise<number> {
  const ini = iniIgnoringOptions(server, [
    `auth_user = ${lookupUser.username}`,
    'auth_dbname = template1',
    `default_pool_size = ${POOL_SIZE}`,
    'server_round_robin = 1',
    'server_reset_query =',
    'max_prepared_statements = 0',
    ...lines,
  ])
  const { port, stop } = await startPgbouncer(server, { users: [lookupUser], ini })
  onTestFinished(stop)
  return port
}
