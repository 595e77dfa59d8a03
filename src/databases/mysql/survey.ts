/** Queries MySQL or MariaDB for every condition that causes a warning. */
import { listDatabasesOf } from '../access.ts'
import type { Connection, Definer, Survey } from '../connection.ts'
import { Missing, Rejection } from '../errors.ts'
import { identifier } from './client.ts'
import { type DefinerRow, queryDefiners, readDefiners } from './definers.ts'
import { findUsersWithGrant } from './grantees.ts'
import { bytes } from './names.ts'
import type { Server } from './server.ts'

interface Row {
  readonly replicas: number
  readonly anonymousHost: string | null
  readonly adminHasLifetime: number | null
  /** A pattern of database names. */
  readonly writableByPublic: string | null
}

const CAN_WRITE =
  "User = 'PUBLIC' AND Host = '' AND 'Y' IN (Insert_priv, Update_priv, Delete_priv, Create_priv, Drop_priv, Alter_priv)"

/** From MariaDB 10.11 on, every user has the privileges of PUBLIC. Each database is a parameter. */
const writableByPublic = (databases: readonly string[]): string => `
  SELECT CONVERT(MIN(pattern) USING utf8mb4) FROM (
    SELECT ${bytes('Db')} AS pattern FROM mysql.db WHERE ${CAN_WRITE} UNION ALL SELECT ${bytes("'%'")} FROM mysql.user WHERE ${CAN_WRITE}) granted
  WHERE ${['FALSE', ...databases.map(() => `${bytes('?')} LIKE pattern`)].join(' OR ')}`

/** A client gets the account with the most exact host, so an anonymous user at a named host wins over NAME@'%'. */
const surveyWith = (users: string, databases: readonly string[]): string => `
  SELECT (SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%') AS replicas,
    (SELECT MIN(Host) FROM mysql.user WHERE LENGTH(User) = 0 AND CAST(Host AS BINARY) NOT IN ('%', '')) AS anonymousHost,
    (SELECT hasLifetime FROM (${users}) found WHERE CAST(host AS BINARY) = ?) AS adminHasLifetime,
    (${writableByPublic(databases)}) AS writableByPublic`

/**
 * The query for stored code opens each table of the database. It must not delay the status of a revocation for long.
 */
const DEFINERS_SECONDS = 2

/** For one connection. It looks for definers only once, and adds no statement for that. */
export function createSurvey(server: Server): Connection['survey'] {
  const { query, dialect, adminUser } = server
  const databases = listDatabasesOf(server.endpoint, server.lowersDatabaseNames)
  const sql = surveyWith(dialect.users, databases)
  const values = [[adminUser.name], adminUser.host, ...databases]
  let known: readonly Definer[] | undefined

  async function queryWithDefiners() {
    const definers = queryDefiners(server, databases)
    const both = `SELECT * FROM (${sql}) survey LEFT JOIN (${definers.sql}) definers ON TRUE`
    const limited = dialect.limitTime(both, DEFINERS_SECONDS)
    return query<Row & DefinerRow>(limited, [...values, ...definers.values]).catch((error: unknown) => {
      if (error instanceof Rejection) return []
      throw error
    })
  }

  return async (database, usernames, needsDefiners) => {
    const mustQueryDefiners = needsDefiners && known === undefined && database !== undefined
    const rows = mustQueryDefiners ? await queryWithDefiners() : []
    if (mustQueryDefiners) known = readDefiners(rows, database)
    const [row] = rows.length > 0 ? rows : await query<Row>(sql, values)
    const survey = { ...(await toSurvey(server, database, row as Row)), definers: known ?? [] }
    if (database === undefined || survey.databaseState === undefined) return survey
    return {
      ...survey,
      usersWithGrant: await findUsersWithGrant(server, usernames, database, survey.databaseState),
    }
  }
}

async function toSurvey(server: Server, database: string | undefined, row: Row): Promise<Survey> {
  const { replicas, anonymousHost, adminHasLifetime } = row
  const warnings: string[] = []
  if (anonymousHost !== null) warnings.push(warnOfAnonymousUser(anonymousHost))
  if (row.writableByPublic !== null)
    warnings.push(
      `PUBLIC can change data in the databases that match ${identifier(row.writableByPublic)}, and so can this user, whatever its entry says. Grant those privileges to the users that need them, and revoke them from PUBLIC.`,
    )
  if (adminHasLifetime) warnings.push(warnOfLifetime(server.adminUser.account))
  for (const name of server.endpoint.additionalDatabases ?? []) {
    if ((await findDatabaseState(server, name)) === 'missing')
      warnings.push(
        `The database ${JSON.stringify(name)} does not exist. Create it, or correct server.additionalDatabases.`,
      )
  }
  return {
    databaseState: database === undefined ? undefined : await findDatabaseState(server, database),
    otherServers: replicas + (await countOtherNodes(server)),
    warnings,
  }
}

const warnOfAnonymousUser = (host: string): string =>
  `The server has an anonymous user, which keeps this user out from the host ${identifier(host)}. A tunnel comes from localhost. Run as an administrator: DROP USER ''@${identifier(host)};`

const warnOfLifetime = (account: string): string =>
  `The admin password will expire, after which the operator cannot revoke passwords. Run as an administrator: ALTER USER ${account} PASSWORD EXPIRE NEVER;`

async function countOtherNodes({ query, isGalera }: Server): Promise<number> {
  if (!isGalera) return 0
  const [size] = await query<{ Value: string }>("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'")
  return Math.max(Number(size?.Value ?? 1) - 1, 0)
}

/** Unlike `hasDatabase`, this distinguishes a missing database from one on which the admin user has no privilege. */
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
