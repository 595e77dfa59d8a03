/** A client that names no database connects to the one with its user's name. A new user would look for another one. */
import { titleOf } from '../cluster/workloads.ts'
import type { Client } from '../evidence/clients.ts'
import type { Copy } from '../evidence/copies.ts'
import { runsLibpqTool } from '../evidence/text.ts'
import { ImportError } from '../findings.ts'
import { type ClientObstacle, describeEdits } from '../plan.ts'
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

const hasBareString = ({ copies }: Client): boolean =>
  copies.some(({ string }) => string && string.database === undefined)

/** Other drivers may ignore PGDATABASE, even if a script runs psql in the same container. */
const isForLibpqTool = ({ container, input, parameter }: Copy): boolean =>
  (parameter?.name === 'PGPASSWORD' || (input.type === 'file' && input.path.includes('pgpass'))) &&
  container.inputs.some(({ literal }) => runsLibpqTool(literal))

function toObstacle(client: Client): ClientObstacle {
  const title = titleOf(client.workload)
  const usesLibpq = client.copies.every(isForLibpqTool)
  return {
    title,
    reason:
      hasBareString(client) && !usesLibpq
        ? `${title} names no database, so a new user would look for one with its own name`
        : `import cannot tell which database ${title} uses, and the default changes with the username`,
    edit: usesLibpq
      ? 'set PGDATABASE to the database that it uses'
      : 'name the database in the connection string, or in a variable that the application reads',
  }
}

export const findImplicitDatabases = (
  clients: readonly Client[],
  found: PostgresqlFindings,
): readonly ClientObstacle[] => clients.filter((each) => mayRelyOnUsername(each, found)).map(toObstacle)

/** `verify` always names the database when it logs in. It would not notice, so `--strategy new` cannot override this. */
export function requireNamedDatabase(clients: readonly Client[], found: PostgresqlFindings): void {
  const obstacles = findImplicitDatabases(clients.filter(hasBareString), found)
  if (obstacles[0])
    throw new ImportError(`nothing was written, because ${obstacles[0].reason}. ${describeEdits(obstacles)}`)
}
