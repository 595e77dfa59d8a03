/** An application on PostgreSQL: it logs in and runs its queries. It shares no code with `cli/import`. */
import type { Client, DatabaseServer, Login } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'

export interface Credentials extends Login {
  /** Like every driver, the application falls back on the username. */
  readonly database?: string | undefined
}

export function parseUrl(text = ''): Credentials {
  const { username, password, pathname } = new URL(text)
  return {
    username: decodeURIComponent(username),
    password: decodeURIComponent(password),
    database: pathname.slice(1) || undefined,
  }
}

/** By query, the rows of its last statement, or the SQLSTATE of its error. A failed login has only the key `login`. */
export type Observations = Readonly<Record<string, unknown>>

const describeError = (error: unknown): string => `error ${(error as { code?: string }).code ?? error}`

/** Each query is rolled back. Its statements are separated by semicolons. */
async function attempt(client: Client, query: string): Promise<unknown> {
  const statements = query.split('; ')
  try {
    await client.query(['BEGIN', ...statements.slice(0, -1)].join('; '))
    return await client.query(statements.at(-1) ?? '')
  } catch (error) {
    return describeError(error)
  } finally {
    await client.query('ROLLBACK')
  }
}

/** The session has ended when this returns, so `finish` does not find it. */
export async function observe(
  server: DatabaseServer,
  { username, password, database = username }: Credentials,
  queries: readonly string[],
): Promise<Observations> {
  const client = await server.connect(username, password, { database }).catch(describeError)
  if (typeof client === 'string') return { login: client }

  const observations: Record<string, unknown> = {}
  const [{ pid } = {}] = await client.query('SELECT pg_backend_pid() AS pid')
  for (const query of queries) observations[query] = await attempt(client, query)
  client.close()
  await eventually('the session has ended', async () => {
    return (await server.asAdmin(`SELECT FROM pg_stat_activity WHERE pid = ${pid}`)).length === 0
  })
  return observations
}
