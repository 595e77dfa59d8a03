/** Finds the rules in pg_hba.conf that let a client in over TCP without a password. */
import { Rejection } from '../errors.ts'
import type { Query } from './client.ts'

/** Querying the view without these privileges would put an error into the server's log. */
export const MAY_READ_RULES = `has_table_privilege('pg_catalog.pg_hba_file_rules', 'SELECT')
  AND has_function_privilege('pg_catalog.pg_hba_file_rules()', 'EXECUTE')`

const MAY_READ = `SELECT ${MAY_READ_RULES} AS "mayRead"`

/** A rule for replication alone is left out: it lets nobody act as another user. */
const RULES = `
  SELECT line_number AS line, address FROM pg_catalog.pg_hba_file_rules
  WHERE auth_method = 'trust' AND type <> 'local' AND database <> '{replication}' ORDER BY line_number LIMIT 1`

export async function warnOfTrust(query: Query): Promise<readonly string[]> {
  const [privileges] = await query<{ readonly mayRead: boolean }>(MAY_READ)
  if (!privileges?.mayRead) return []
  const rules = await query<{ readonly line: number; readonly address: string }>(RULES).catch(
    (error: unknown) => {
      // The view reads the file, which may be gone. A warning must not prevent a revocation from being reported.
      if (error instanceof Rejection) return []
      throw error
    },
  )
  return rules.map(
    ({ line, address }) =>
      `Line ${line} of pg_hba.conf trusts connections from ${address} without a password. A tunnel arrives from the server's own address, so anyone who may open one may be able to log in as any user. Replace trust with scram-sha-256 in each rule for TCP.`,
  )
}
