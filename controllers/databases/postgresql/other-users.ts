/** Finds the roles that can log in to the application's databases, except the users of this AccountSet and its neighbors. */
import type { Connection } from '../connection.ts'
import type { OtherUserRow } from '../found-user.ts'
import { MARKER_START, ownerInMarker } from '../ownership-marker.ts'
import type { Scans } from '../scans.ts'
import type { Query } from './client.ts'

interface OwnerRow {
  /** Null for the roles whose comment does not begin with `MARKER_START`. */
  readonly owner: string | null
  /** The oids of the roles, separated by commas. The operator only passes them back to the server. */
  readonly roleIds: string
}

const ROLES_BY_OWNER = `
  SELECT CASE WHEN starts_with(description, $1) THEN split_part(description, '"', 6) END AS owner,
    string_agg(r.oid::text, ',') AS "roleIds"
  FROM pg_roles r LEFT JOIN pg_shdescription ON objoid = r.oid AND classoid = 'pg_authid'::regclass
  WHERE rolcanlogin GROUP BY 1`

/**
 * A query for the roles among $3 that can log in, lack the ownership marker text $1, and may connect to one of the
 * databases $2, if any are given. LIMIT keeps the planner from replacing the index lookups with scans of all roles.
 */
const OTHER_USERS = `
  SELECT rolname::text AS username, description AS note FROM unnest($3::oid[]) id
  JOIN LATERAL (SELECT rolname FROM pg_roles WHERE oid = id AND rolcanlogin LIMIT 1) r ON TRUE
  LEFT JOIN LATERAL (
    SELECT description FROM pg_shdescription WHERE objoid = id AND classoid = 'pg_authid'::regclass LIMIT 1) marker ON TRUE
  WHERE (description LIKE '{"mintonce":%}}' AND strpos(description, $1) > 0) IS NOT TRUE
    AND (cardinality($2::text[]) = 0 OR EXISTS (
      SELECT FROM unnest(ARRAY(SELECT oid FROM pg_database WHERE datname = ANY($2::text[]))) database_id
      WHERE has_database_privilege(id, database_id, 'CONNECT')))`

/**
 * Implements `findOtherUsers`. A scan that AccountSets share selects the candidates, which are then read again, because
 * one may have been locked or adopted since.
 */
export function createOtherUserReader(query: Query, scans: Scans): Connection['findOtherUsers'] {
  // `owner` is the AccountSet that an ownership marker names.
  return async (owner, databases, isNeighbor) => {
    const rows = await scans.shared('users by owner', () => query<OwnerRow>(ROLES_BY_OWNER, [MARKER_START]))
    const candidates = rows.filter(
      (row) => row.owner === null || !(row.owner === owner || isNeighbor(row.owner)),
    )
    const ids = `{${candidates.map(({ roleIds }) => roleIds).join()}}`
    return query<OtherUserRow>(OTHER_USERS, [ownerInMarker(owner), databases, ids])
  }
}
