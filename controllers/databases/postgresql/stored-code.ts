/** Finds the functions that could set a user's password after it has been revoked. */
import type { MakeRoom, StoredCode } from '../connection.ts'
import { Outage } from '../errors.ts'
import { identifier, type Query, type QueryIn } from './client.ts'
import { printSql } from './printed-sql.ts'

/**
 * A query for the databases in which the user $1 owns functions. All databases share pg_shdepend, but each has its own
 * pg_proc.
 */
const DATABASES_WITH_FUNCTIONS = `
  SELECT DISTINCT datname AS database FROM pg_shdepend JOIN pg_database d ON d.oid = dbid JOIN pg_roles r ON r.oid = refobjid
  WHERE rolname = $1 AND deptype = 'o' AND classid = 'pg_proc'::regclass ORDER BY 1`

/**
 * A query for the SECURITY DEFINER functions of the user $1. They run as that user, and every role may change its own
 * password.
 */
const DEFINER_FUNCTIONS = `
  SELECT p.oid::regprocedure::text AS name FROM pg_proc p JOIN pg_roles r ON r.oid = proowner
  WHERE rolname = $1 AND prosecdef ORDER BY 1`

export async function findStoredCode(
  query: Query,
  username: string,
  queryIn: QueryIn,
  makeRoom: MakeRoom,
): Promise<readonly StoredCode[]> {
  const rows = await query<{ database: string }>(DATABASES_WITH_FUNCTIONS, [username])
  const databases = rows.map(({ database }) => database)
  return databases.length > 0 ? makeRoom(() => findDefinerFunctions(queryIn, username, databases)) : []
}

async function findDefinerFunctions(
  queryIn: QueryIn,
  username: string,
  databases: readonly string[],
): Promise<readonly StoredCode[]> {
  const found: StoredCode[] = []
  for (const database of databases) {
    const place = `in the database ${identifier(database)}`
    try {
      for (const { name } of await queryIn<{ name: string }>(database, DEFINER_FUNCTIONS, [username])) {
        const remedy = `If you trust it, give it another owner. Otherwise run there: ${printSql([`DROP ROUTINE ${name}`])}`
        found.push({ name: `the SECURITY DEFINER function ${name} ${place}`, remedy })
      }
    } catch (error) {
      // The database's owner can shut the operator out, which must not look like an outage of the server.
      if (!(error instanceof Outage)) throw error
      const remedy = `Let the operator connect to that database, so that it can check. ${error.message}`
      found.push({ name: `a function ${place}`, remedy })
    }
  }
  return found
}
