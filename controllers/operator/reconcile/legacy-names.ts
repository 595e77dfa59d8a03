/**
 * Resolves *legacy names*: a username or database name in the admin Secret that starts with a byte order mark. Version
 * 0.5.0 treated the mark as part of the name. Such a user or database may still be in use, so the operator asks the
 * server.
 */
import type { Database } from '../../databases/database.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import type { ServerProblem } from '../../databases/results.ts'

/** The names including their byte order mark. Each is set only if it differs from the name in the endpoint. */
export interface LegacyNames {
  readonly username: string | undefined
  readonly database: string | undefined
}

type Resolved = { readonly endpoint: Endpoint } | { readonly problem: ServerProblem }

/**
 * Returns the endpoint to use. It has the legacy database name if that database exists, and the legacy username if the
 * server accepts only that one. Connects only if there is a legacy name.
 */
export async function resolveLegacyNames(
  openDatabase: (endpoint: Endpoint) => Database,
  clean: Endpoint,
  legacy: LegacyNames,
): Promise<Resolved> {
  if (legacy.username === undefined && legacy.database === undefined) return { endpoint: clean }

  async function probe(endpoint: Endpoint): Promise<Resolved> {
    const server = openDatabase(endpoint)
    // Without a legacy database name, this call only tests the login.
    const answer = await server.hasDatabase(legacy.database ?? '').finally(server.close)
    if (typeof answer !== 'boolean') return answer
    if (!answer || legacy.database === undefined) return { endpoint }
    const warning = `The name of the database in the admin Secret starts with an invisible byte order mark, and a database with that name exists. The operator keeps using it. To use ${JSON.stringify(clean.database)} instead, rename or move that database, and remove the mark from the Secret.`
    return { endpoint: { ...endpoint, database: legacy.database, warning } }
  }

  const resolved = await probe(clean)
  const isRejected = 'problem' in resolved && resolved.problem.reason === 'LoginRefused'
  if (!isRejected || legacy.username === undefined) return resolved
  const withLegacyUser = await probe({ ...clean, username: legacy.username })
  return 'problem' in withLegacyUser ? resolved : withLegacyUser
}
