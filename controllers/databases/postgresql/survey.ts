/**
 * Runs the survey. One statement checks the database, the standbys, the admin password's expiry time and each user's CONNECT
 * privilege, and compares the two users of each entry. Differences inside a database need more queries: see `differences/`.
 * The results lead to warnings, and a missing database can also keep clients from moving to it.
 */

import { toTimestamp } from '../../../src/core/text.ts'
import { STALE_SECONDS } from '../aurora.ts'
import type { Comparison } from '../comparison.ts'
import type { Connection } from '../connection.ts'
import { Rejection } from '../errors.ts'
import type { AdminUser } from './admin-user.ts'
import { identifier, type Query, type QueryIn } from './client.ts'
import { type ComparedRow, comparedRow, createComparer } from './differences/differences.ts'
import { admitsNeither } from './differences/hba.ts'
import { toParameter } from './differences/objects.ts'
import { printSql } from './printed-sql.ts'

interface Row {
  readonly hasDatabase: boolean
  readonly standbys: number
  readonly adminValidUntil: number | null
  readonly withoutConnect: readonly string[]
  readonly compared?: ComparedRow
}

/** A condition on a row of pg_stat_replication: it is not Azure's high-availability standby, which accepts no clients. */
const IS_NOT_AZURE_STANDBY = `NOT EXISTS (
  SELECT FROM pg_replication_slots WHERE active_pid = pid AND starts_with(slot_name, 'azure_standby'))`

/** The query for Aurora's readers. It runs on the writer, whose own row has that session id. */
export const AURORA_READERS = `
  SELECT count(DISTINCT server_id)::int AS readers FROM aurora_replica_status()
  WHERE session_id <> 'MASTER_SESSION_ID' AND last_update_timestamp > now() - interval '${STALE_SECONDS} s'`

/**
 * The query for a `Row`. The count of standbys excludes backups, which replay nothing, and logical subscribers, which are
 * connected to a database.
 */
const surveyFor = ({ isAzure }: AdminUser): string => `
  SELECT EXISTS (SELECT FROM pg_database WHERE datname = $1) AS "hasDatabase",
    (SELECT count(*)::int FROM pg_stat_replication JOIN pg_stat_activity USING (pid)
      WHERE replay_lsn IS NOT NULL AND datid IS NULL${isAzure ? ` AND ${IS_NOT_AZURE_STANDBY}` : ''}) AS standbys,
    (SELECT extract(epoch FROM rolvaliduntil)::float8 * 1000 FROM pg_roles
      WHERE rolname = session_user AND isfinite(rolvaliduntil)) AS "adminValidUntil",
    ARRAY(SELECT rolname::text FROM pg_roles r, pg_database d
      WHERE rolname IN (SELECT unnest($2::text[])) AND datname = $1 AND NOT has_database_privilege(r.oid, d.oid, 'CONNECT')
    ) AS "withoutConnect"`

/**
 * Implements `survey` for one connection. If the server rejects the query, it is retried without pg_hba.conf, and then
 * without the comparisons. `countReaders` is called only on Aurora.
 */
export function createSurvey(
  query: Query,
  adminUser: AdminUser,
  queryIn: QueryIn,
  countReaders: () => Promise<number>,
): Connection['survey'] {
  const survey = surveyFor(adminUser)
  const compare = createComparer(query, adminUser, queryIn)
  let readsRules = adminUser.mayReadRules

  async function readRow(values: readonly unknown[], comparisons: readonly Comparison[]): Promise<Row> {
    if (comparisons.length === 0) return (await query<Row>(survey, values))[0] as Row
    try {
      const withComparisons = `${survey}, ${comparedRow('$3', readsRules)} AS compared`
      return (await query<Row>(withComparisons, [...values, toParameter(comparisons)]))[0] as Row
    } catch (error) {
      // A warning must not prevent a revocation from being reported. pg_hba.conf may have become unreadable.
      if (!(error instanceof Rejection)) throw error
      if (!readsRules) return readRow(values, [])
      readsRules = false
      return readRow(values, comparisons)
    }
  }

  return async (database, usernames, _definerRequest, comparisons) => {
    const row = await readRow([database ?? null, usernames], comparisons)
    const { hasDatabase, standbys, adminValidUntil, withoutConnect, compared } = row
    // The suggested GRANT also covers the other user of the entry.
    const withPartner = (name: string) => [
      name,
      ...comparisons.filter(({ holder }) => holder === name).map(({ other }) => other),
    ]
    const shutOut = comparisons.filter((each) => compared && admitsNeither(compared, each, database))
    return {
      databaseState: database === undefined || hasDatabase ? undefined : 'missing',
      // Aurora has no other standbys, so any that `standbys` counts would be the same readers.
      otherServers: adminUser.isAurora ? Math.max(standbys, await countReaders()) : standbys,
      warnings: adminValidUntil === null ? [] : [warnOfExpiry(adminUser, adminValidUntil)],
      // The server checks pg_hba.conf first, so that warning replaces the other one.
      cannotConnect: new Map([
        ...withoutConnect.map(
          (name) => [name, warnOfConnect(withPartner(name).sort(), database ?? '')] as const,
        ),
        ...shutOut.map(({ holder }) => [holder, warnOfRules(withPartner(holder).sort(), database)] as const),
      ]),
      differences: compared ? await compare(compared, comparisons) : [],
    }
  }
}

const warnOfExpiry = ({ name }: AdminUser, ends: number): string =>
  `The admin password expires at ${toTimestamp(ends)}, after which the operator cannot revoke passwords. Replace it before then, or run: ${printSql([`ALTER ROLE ${identifier(name)} VALID UNTIL 'infinity'`])}`

const warnOfRules = (usernames: readonly string[], database: string | undefined): string =>
  `No rule in pg_hba.conf lets an application log in${database === undefined ? '' : ` to the database ${identifier(database)}`} as ${usernames.map(identifier).join(' or ')} with a password. Add one for both users, before any rule that rejects them, and reload the server.`

const warnOfConnect = (usernames: readonly string[], database: string): string =>
  `The user is not allowed to connect to its database. Grant that privilege to one of its roles, or run as the database's owner: ${printSql([`GRANT CONNECT ON DATABASE ${identifier(database)} TO ${usernames.map(identifier).join(', ')}`])}`
