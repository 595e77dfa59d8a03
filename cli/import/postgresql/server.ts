/** Implements the server interface of `import`, `verify` and `finish` for PostgreSQL. */

import type { ConnectedServer } from '../connect.ts'
import type { Sessions } from '../findings.ts'
import type { ImportServer } from '../server.ts'
import { compareUsers, predictDifferences } from './compare.ts'
import { asAdmin } from './connection.ts'
import { decideForPostgresql } from './decide.ts'
import { inspectPostgresql, SESSIONS } from './inspect.ts'
import { createPasswordCheck } from './password-check.ts'
import { readStoredConnections } from './stored-connections.ts'

const CAN_LOG_IN = 'SELECT FROM pg_roles WHERE rolname = $1::name AND rolcanlogin'

export async function openPostgresql(
  connected: ConnectedServer,
  databases: readonly [string, ...string[]],
): Promise<ImportServer> {
  const found = await inspectPostgresql(connected, databases)
  return {
    endpoint: connected.endpoint,
    found,
    checkPassword: createPasswordCheck(connected, databases[0]),
    plan: (request) =>
      decideForPostgresql(found, request, (prediction) => predictDifferences(connected, prediction)),
    compare: (comparison) => compareUsers(connected, comparison),
    readStoredConnections: () => readStoredConnections(connected),
    readSessions: () => asAdmin(connected, undefined, (query) => query<Sessions>(SESSIONS)),
    canLogIn: (username) =>
      asAdmin(connected, undefined, async (query) => (await query(CAN_LOG_IN, [username])).length > 0),
  }
}
