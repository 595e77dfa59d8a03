/** Warns about the first rule in pg_hba.conf that lets a client in over TCP without a password. */
import { Rejection } from '../errors.ts'
import type { Scans } from '../scans.ts'
import type { Query } from './client.ts'

/**
 * A condition: the current user may read pg_hba_file_rules. Querying the view without permission would log a server
 * error.
 */
export const MAY_READ_RULES = `has_table_privilege('pg_catalog.pg_hba_file_rules', 'SELECT')
  AND has_function_privilege('pg_catalog.pg_hba_file_rules()', 'EXECUTE')`

/**
 * A query for the first `trust` rule for TCP. It skips rules for replication alone, which let nobody act as another user.
 */
const RULES = `
  SELECT line_number AS line, address FROM pg_catalog.pg_hba_file_rules
  WHERE auth_method = 'trust' AND type <> 'local' AND database <> '{replication}' ORDER BY line_number LIMIT 1`

export async function warnOfTrust(query: Query, scans: Scans): Promise<readonly string[]> {
  const readRules = () =>
    query<{ readonly line: number; readonly address: string }>(RULES).catch((error: unknown) => {
      // The view reads the file, which may be gone. A warning must not prevent a revocation from being reported.
      if (error instanceof Rejection) return []
      throw error
    })
  // Only an empty result is reused, because a rule that another AccountSet has found may have been removed since.
  const rules = await scans.shared('trust rules', readRules, (last) => last.length === 0)
  return rules.map(
    ({ line, address }) =>
      `Line ${line} of pg_hba.conf trusts connections from ${address} without a password. A tunnel arrives from the server's own address, so anyone who may open one may be able to log in as any user. Replace trust with scram-sha-256 in each rule for TCP.`,
  )
}
