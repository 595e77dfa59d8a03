/**
 * Compares the two users of each entry, because a rotation switches the application from one to the other. The first query
 * is a part of the survey. Further queries run only if a user has its own grants, policies or objects.
 */
import type { Comparison, Difference } from '../../comparison.ts'
import type { AdminUser } from '../admin-user.ts'
import type { Query, QueryIn } from '../client.ts'
import type { Rule } from '../hba.ts'
import { createDatabaseComparer, DATABASES, type DatabaseRow } from './databases.ts'
import { compareRules, RULES } from './hba.ts'
import { comparisonsIn } from './objects.ts'
import { ATTRIBUTES, type AttributeRow, toAttributeDifference, toRoleDifferences } from './statements.ts'

export interface ComparedRow {
  readonly attributes: readonly AttributeRow[]
  readonly databases: readonly DatabaseRow[]
  readonly rules: readonly Rule[]
  /** The address from which the operator is connected. Null for a Unix socket. */
  readonly adminAddress: string | null
}

const asList = (query: string): string => `(SELECT coalesce(json_agg(listed), '[]') FROM (${query}) listed)`

/** An expression for a `ComparedRow`. Without permission to read the rules, the server rejects any query that names them. */
export const comparedRow = (parameter: string, readsRules: boolean): string => `(
  WITH ${comparisonsIn(parameter)}
  SELECT json_build_object('attributes', ${asList(ATTRIBUTES)}, 'databases', ${asList(DATABASES)},
    'rules', ${readsRules ? asList(RULES) : "'[]'::json"}, 'adminAddress', host(inet_client_addr())))`

/**
 * Creates the function that turns a `ComparedRow` into differences. Create one for each connection, because it has a
 * cache.
 */
export function createComparer(query: Query, adminUser: AdminUser, queryIn: QueryIn) {
  const compareDatabases = createDatabaseComparer(query, adminUser, queryIn)
  return async (row: ComparedRow, comparisons: readonly Comparison[]): Promise<readonly Difference[]> => [
    ...comparisons.flatMap((comparison) => compareRules(row.rules, comparison)),
    ...comparisons.flatMap(toRoleDifferences),
    ...row.attributes.map(toAttributeDifference),
    ...(await compareDatabases(row.databases, comparisons)),
  ]
}
