/** Queries PostgreSQL, in a single statement, for every condition that causes a warning. */

import { toTimestamp } from '../../core/text.ts'
import type { Survey } from '../connection.ts'
import type { AdminUser } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { printSql } from './printed-sql.ts'

interface Row {
  readonly hasDatabase: boolean
  readonly standbys: number
  readonly adminValidUntil: number | null
  readonly withoutConnect: readonly string[]
}

/** Of those that stream from the server, a backup replays nothing, and a logical subscriber has a database. */
const SURVEY = `
  SELECT EXISTS (SELECT FROM pg_database WHERE datname = $1) AS "hasDatabase",
    (SELECT count(*)::int FROM pg_stat_replication JOIN pg_stat_activity USING (pid)
      WHERE replay_lsn IS NOT NULL AND datid IS NULL) AS standbys,
    (SELECT extract(epoch FROM rolvaliduntil)::float8 * 1000 FROM pg_roles
      WHERE rolname = session_user AND isfinite(rolvaliduntil)) AS "adminValidUntil",
    ARRAY(SELECT rolname::text FROM pg_roles r, pg_database d
      WHERE rolname IN (SELECT unnest($2::text[])) AND datname = $1 AND NOT has_database_privilege(r.oid, d.oid, 'CONNECT')
    ) AS "withoutConnect"`

export async function survey(
  query: Query,
  adminUser: AdminUser,
  database: string | undefined,
  usernames: readonly string[],
): Promise<Survey> {
  const [row] = await query<Row>(SURVEY, [database ?? null, usernames])
  const { hasDatabase, standbys, adminValidUntil, withoutConnect } = row as Row
  return {
    databaseState: database === undefined || hasDatabase ? undefined : 'missing',
    otherServers: standbys,
    warnings: adminValidUntil === null ? [] : [warnOfExpiry(adminUser, adminValidUntil)],
    cannotConnect: new Map(withoutConnect.map((name) => [name, warnOfConnect(name, database ?? '')])),
  }
}

const warnOfExpiry = ({ name }: AdminUser, ends: number): string =>
  `The admin password expires at ${toTimestamp(ends)}, after which the operator cannot revoke passwords. Replace it before then, or run: ${printSql([`ALTER ROLE ${identifier(name)} VALID UNTIL 'infinity'`])}`

const warnOfConnect = (username: string, database: string): string =>
  `The user is not allowed to connect to its database. Grant that privilege to one of its roles, or run as the database's owner: ${printSql([`GRANT CONNECT ON DATABASE ${identifier(database)} TO ${identifier(username)}`])}`
