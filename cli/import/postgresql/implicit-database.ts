/**
 * Finds the clients that name no database. They connect to the one with their user's name, so a new user would look for
 * another one.
 */
import { titleOf } from '../cluster/workloads.ts'
import type { Client } from '../evidence/clients.ts'
import type { Copy } from '../evidence/copies.ts'
import { runsLibpqTool } from '../evidence/text.ts'
import { ImportError } from '../findings.ts'
import { type ClientProblem, describeEdits } from '../plan.ts'
import type { PostgresqlFindings } from './inspect.ts'

/**
 * Whether the client may rely on its username as the name of the database. If it has sessions only in other databases,
 * it must name the database in a place that import does not recognize.
 */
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

/**
 * Whether the copy is PGPASSWORD or a .pgpass file in a container that runs a libpq tool. Other drivers may ignore
 * PGDATABASE, even if a script runs psql in the same container.
 */
const isForLibpqTool = ({ container, input, parameter }: Copy): boolean =>
  (parameter?.name === 'PGPASSWORD' || (input.type === 'file' && input.path.includes('pgpass'))) &&
  container.inputs.some(({ literal }) => runsLibpqTool(literal))

function toProblem(client: Client): ClientProblem {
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
): readonly ClientProblem[] => clients.filter((each) => mayRelyOnUsername(each, found)).map(toProblem)

/**
 * Throws if a client with a connection string that names no database may rely on its username for it. `--strategy new`
 * cannot override this, because `verify` always names the database when it logs in, and would not notice.
 */
export function requireNamedDatabase(clients: readonly Client[], found: PostgresqlFindings): void {
  const problems = findImplicitDatabases(clients.filter(hasBareString), found)
  if (problems[0])
    throw new ImportError(`nothing was written, because ${problems[0].reason}. ${describeEdits(problems)}`)
}
