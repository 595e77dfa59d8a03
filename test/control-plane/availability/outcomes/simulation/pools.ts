/** The connections of the containers to the real database. Containers with the same URI share one, to save CPU time. */
import type { Client, ClientOptions, DatabaseServer } from '../../../../support/databases/server.ts'
import { NO_LOGIN } from '../../../import-shop.ts'
import type { Shape } from '../shape.ts'

export type Failure = 'password' | 'privilege' | 'certificate'

const FAILURES: readonly (readonly [Failure, RegExp])[] = [
  ['password', NO_LOGIN],
  ['privilege', /permission denied|command denied|pg_hba\.conf rejects/],
  ['certificate', /certificate/],
]
/** A revocation can terminate a session between the login and the query. */
const TERMINATED = /terminat|killed|closed|ECONNRESET|EPIPE|not queryable/

interface Pool {
  session?: Client
  failure?: Failure | undefined
}

/** `readSettings` returns the current query, and the CA if the containers verify the server. */
export function createPools(
  server: DatabaseServer,
  connections: Shape['connections'],
  readSettings: () => { readonly query: string; readonly ca: string },
) {
  const pools = new Map<string, Pool>()

  async function connect(uri: string): Promise<Client> {
    const { username, password, pathname } = new URL(uri)
    const { query, ca } = readSettings()
    const tls = ca ? { ssl: { ca, checkServerIdentity: () => undefined } } : {}
    const options = { database: pathname.slice(1), ...tls } as ClientOptions
    const session = await server.connect(username, password, options)
    await session.query(query).catch((error) => {
      session.close()
      throw error
    })
    return session
  }

  /** Replaces the session with a new one. If the login fails, the old session stays open. */
  async function logIn(uri: string): Promise<void> {
    const pool = pools.get(uri) ?? {}
    pools.set(uri, pool)
    try {
      const session = await connect(uri)
      pool.session?.close()
      if (connections === 'per-request') session.close()
      else pool.session = session
      pool.failure = undefined
    } catch (error) {
      const [failure] = FAILURES.find(([, pattern]) => pattern.test(String(error))) ?? []
      if (!failure && !TERMINATED.test(String(error))) throw error
      pool.failure = failure ?? pool.failure
    }
  }

  return {
    logIn,
    has: (uri: string) => pools.has(uri),
    failureOf: (uri: string) => pools.get(uri)?.failure,
    keepOnly(uris: ReadonlySet<string>): void {
      for (const [uri, { session }] of pools) {
        if (uris.has(uri)) continue
        session?.close()
        pools.delete(uri)
      }
    },
  }
}
