/** Runs SQL on the temporary PostgreSQL server, to set up a sandbox with a database and for `mintonce demo`. */
import pg from 'pg'
import { DATABASE } from '../../sandbox/database-example.ts'
import type { Credentials, TemporaryServer } from './postgresql.ts'

export type Row = Readonly<Record<string, unknown>>

/** Runs one statement in a new session, like `psql -c`. Rejects with the server's error. */
export async function runQuery(
  { host, port }: TemporaryServer,
  { username, password }: Credentials,
  sql: string,
): Promise<readonly Row[]> {
  // With a function, the driver never looks for a password in ~/.pgpass.
  const client = new pg.Client({
    host,
    port,
    database: DATABASE,
    user: username,
    password: () => password,
    ssl: false,
  })
  // The query reports a broken connection.
  client.on('error', () => undefined)
  try {
    await client.connect()
    return (await client.query(sql)).rows
  } finally {
    await client.end()
  }
}

/**
 * Removes all PG* variables from the environment of this process. The driver takes its defaults from variables such as
 * PGOPTIONS and PGSSLNEGOTIATION, which describe other servers.
 */
export function clearPostgresqlVariables(): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('PG')) delete process.env[name]
}
