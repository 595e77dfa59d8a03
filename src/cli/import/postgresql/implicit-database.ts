/** A client that names no database connects to the one with its user's name. A new user would look for another one. */
import { titleOf } from '../cluster/workloads.ts'
import type { Client } from '../evidence/clients.ts'
import { ImportError } from '../findings.ts'
import type { PostgresqlFindings } from './inspect.ts'

/** The name may also be in a place that import does not recognize. Sessions in other databases show that it is. */
function mayRelyOnUsername(client: Client, { allDatabases }: PostgresqlFindings): boolean {
  const { username, connections, sessions, databases } = client
  return (
    allDatabases.includes(username) &&
    connections.some(({ database }) => database === undefined) &&
    (sessions === 0 || databases.includes(username))
  )
}

const describe = ({ workload }: Client): string =>
  `${titleOf(workload)} names no database, so a new user would look for one with its own name`

/** Why the clients cannot get a new user, as a clause. */
export function findImplicitDatabase(
  clients: readonly Client[],
  found: PostgresqlFindings,
): string | undefined {
  const client = clients.find((each) => mayRelyOnUsername(each, found))
  return client && describe(client)
}

/** `verify` always names the database when it logs in. It would not notice, so `--strategy new` cannot override this. */
export function requireNamedDatabase(clients: readonly Client[], found: PostgresqlFindings): void {
  const hasBareString = ({ copies }: Client) =>
    copies.some(({ string }) => string && string.database === undefined)
  const client = clients.find((each) => mayRelyOnUsername(each, found) && hasBareString(each))
  if (client)
    throw new ImportError(
      `nothing was written, because ${describe(client)}. Add the database ${client.username} to its connection string, and import again`,
    )
}
