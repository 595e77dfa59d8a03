/**
 * Surveys MySQL or MariaDB: the warnings about the server as a whole, whether the application's databases exist, the
 * definers of stored code, and the differences between partners.
 */
import { settleAll } from '../../core/settle.ts'
import { listDatabasesOf } from '../access.ts'
import { countAuroraReaders, type ReaderCount, STALE_SECONDS } from '../aurora.ts'
import type { Connection } from '../connection.ts'
import { Missing, Rejection } from '../errors.ts'
import { PROBE_SECONDS } from '../probe.ts'
import type { Survey } from '../survey.ts'
import { identifier, type Query } from './client.ts'
import { findDefiners } from './definers.ts'
import { findDifferences, listGrantees } from './differences/differences.ts'
import { type GrantRow, queryGrants, readGrants } from './differences/grants.ts'
import { findUsersWithGrant } from './grantees.ts'
import { HAS_PUBLIC, warnOfPublicWrites } from './public-grants.ts'
import type { Dialect, Server } from './server.ts'

interface Row {
  /** The number of connections that stream the binary log. */
  readonly replicas: number
  /** The hosts that have an anonymous user, one on each line. */
  readonly anonymousHosts: string | null
  /** Nonzero if the server expires the admin password by age. */
  readonly adminHasLifetime: number | null
  /** Nonzero if PUBLIC may have privileges, which take further queries to check. */
  readonly hasPublic: number
}

/**
 * Builds the query for a `Row`. Anonymous users matter because the server picks the account with the most specific host,
 * so an anonymous user at a named host takes precedence over NAME@'%'.
 */
const surveyWith = ({ engine, accounts, hasLifetime }: Dialect): string => `
  SELECT (SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%') AS replicas,
    (SELECT GROUP_CONCAT(Host ORDER BY Host SEPARATOR '\n') FROM mysql.user WHERE LENGTH(User) = 0 AND Host NOT IN ('%', '')) AS anonymousHosts,
    (SELECT ${hasLifetime} FROM ${accounts} AND User = ? AND Host = ?) AS adminHasLifetime,
    ${engine === 'mariadb' ? HAS_PUBLIC : 'FALSE'} AS hasPublic`

interface Statement {
  readonly sql: string
  readonly values: readonly unknown[]
}

/** Combines two queries into one. Each row of `survey` appears with each row of `more`, or once if `more` has no rows. */
const join = (survey: Statement, more: Statement): Statement => ({
  sql: `SELECT * FROM (${survey.sql}) survey LEFT JOIN (${more.sql}) more ON TRUE`,
  values: [...survey.values, ...more.values],
})

/** Returns an empty list if the server rejects a query. A warning must not prevent a revocation from being reported. */
const unlessRejected = <T>(reading: Promise<readonly T[]>): Promise<readonly T[]> =>
  reading.catch((error: unknown) => {
    if (error instanceof Rejection) return []
    throw error
  })

type Connect = () => Promise<{ readonly query: Query; readonly close: () => void }>

/**
 * Implements `Connection.survey`. The grants for the comparisons are joined to the main query, which saves a statement.
 * `connectAgain` is called only on Aurora.
 */
export function createSurvey(server: Server, connectAgain: Connect): Connection['survey'] {
  const { query, dialect, adminUser } = server
  const basic = { sql: surveyWith(dialect), values: [adminUser.name, adminUser.host] }

  const tryQuery = <More>({ sql, values }: Statement) => unlessRejected(query<Row & More>(sql, values))

  async function readRows(grantees: readonly string[]): Promise<readonly (Row & Partial<GrantRow>)[]> {
    const withGrants =
      grantees.length > 0 ? await tryQuery<GrantRow>(join(basic, queryGrants(server, grantees))) : []
    // The join has at least one row, so no rows mean that it was not needed or was rejected.
    return withGrants.length > 0 ? withGrants : query<Row>(basic.sql, basic.values)
  }

  return async (database, usernames, definerRequest, comparisons) => {
    const [rows, databaseState, missingAdditional, otherNodes, definers] = await settleAll([
      readRows(listGrantees(comparisons)),
      database === undefined ? undefined : findDatabaseState(server, database),
      findMissingAdditional(server),
      countOtherNodes(server, connectAgain),
      definerRequest && database !== undefined ? findDefiners(server, database, definerRequest) : [],
    ])
    const grants = readGrants(rows)
    const row = rows[0] as Row
    const missingMain = database !== undefined && databaseState === 'missing' ? [database] : []
    const survey = {
      databaseState,
      missingDatabases: [...missingMain, ...missingAdditional],
      warnings: [...(await warnOfServer(server, row)), ...missingAdditional.map(warnOfAdditionalDatabase)],
      otherServers: row.replicas + otherNodes,
      definers,
      differences: comparisons.flatMap((comparison) => findDifferences(server, grants, comparison)),
    }
    // If the database is missing or hidden, look for grants on it, which show that its name is not a typo.
    if (database === undefined || survey.databaseState === undefined) return survey
    const isListed = survey.databaseState === 'hidden' && (await hasDatabase(server, database))
    const state = isListed ? 'listed' : survey.databaseState
    return { ...survey, usersWithGrant: await findUsersWithGrant(server, usernames, database, state) }
  }
}

async function warnOfServer(server: Server, row: Row): Promise<readonly string[]> {
  const { anonymousHosts, adminHasLifetime, hasPublic } = row
  const databases = listDatabasesOf(server.endpoint, server.lowersDatabaseNames)
  const warnings: string[] = []
  if (anonymousHosts !== null) warnings.push(warnOfAnonymousUsers(anonymousHosts.split('\n').map(identifier)))
  if (hasPublic && databases.length > 0)
    warnings.push(...(await unlessRejected(warnOfPublicWrites(server, databases))))
  if (adminHasLifetime) warnings.push(warnOfLifetime(server.adminUser.account))
  return warnings
}

async function findMissingAdditional(server: Server): Promise<readonly string[]> {
  const { additionalDatabases = [] } = server.endpoint
  const states = await settleAll(additionalDatabases.map((name) => findDatabaseState(server, name)))
  return additionalDatabases.filter((_, index) => states[index] === 'missing')
}

const warnOfAdditionalDatabase = (name: string): string =>
  `The database ${JSON.stringify(name)} does not exist. Create it, or correct server.additionalDatabases.`

const warnOfAnonymousUsers = (hosts: readonly string[]): string =>
  `The server has an anonymous user, which keeps this user out from the host ${hosts.join(' and ')}. A tunnel comes from localhost. Run as an administrator: DROP USER ${hosts.map((host) => `''@${host}`).join(', ')};`

const warnOfLifetime = (account: string): string =>
  `The admin password will expire, after which the operator cannot revoke passwords. Run as an administrator: ALTER USER ${account} PASSWORD EXPIRE NEVER;`

/** The query for Aurora's readers. A deleted reader can stay in the table with a lag of 15 minutes (sysown/proxysql 2336). */
const AURORA_READERS = `
  SELECT COUNT(DISTINCT SERVER_ID) AS readers FROM information_schema.replica_host_status
  WHERE SESSION_ID <> 'MASTER_SESSION_ID' AND LAST_UPDATE_TIMESTAMP > NOW() - INTERVAL ${STALE_SECONDS} SECOND
    AND REPLICA_LAG_IN_MILLISECONDS <= 600000`

/** Counts the other members of a Galera or Aurora cluster, which do not stream the binary log. */
async function countOtherNodes(server: Server, connectAgain: Connect): Promise<number> {
  const { query, dialect, isAurora, isGalera } = server
  if (isAurora) {
    return countAuroraReaders(server, async () => {
      const client = await connectAgain()
      return client.query<ReaderCount>(dialect.limitTime(AURORA_READERS, PROBE_SECONDS)).finally(client.close)
    })
  }
  if (!isGalera) return 0
  const [size] = await query<{ Value: string }>("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'")
  return Math.max(Number(size?.Value ?? 1) - 1, 0)
}

/**
 * Returns undefined if the admin user can access the database. Unlike `hasDatabase`, this distinguishes a `missing`
 * database from a `hidden` one, on which the admin user has no privilege.
 */
async function findDatabaseState({ query }: Server, database: string): Promise<Survey['databaseState']> {
  try {
    await query(`SHOW CREATE DATABASE ${identifier(database)}`)
    return undefined
  } catch (error) {
    if (error instanceof Rejection) return error instanceof Missing ? 'missing' : 'hidden'
    throw error
  }
}

/**
 * Whether the server lists the database, for which the SHOW DATABASES privilege is sufficient. The names are compared
 * here, because the server ignores some invisible characters.
 */
export async function hasDatabase({ query, lowersDatabaseNames }: Server, name: string): Promise<boolean> {
  const rows = await query<{ name: string }>('SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA')
  return rows.some((row) => row.name === (lowersDatabaseNames ? name.toLowerCase() : name))
}
