/** Asks MySQL or MariaDB for everything that leads to a warning. */
import type { Survey } from '../connection.ts'
import { Missing, Refusal } from '../errors.ts'
import { identifier } from './client.ts'
import type { Server } from './server.ts'

interface Row {
  readonly replicas: number
  readonly anonymousHost: string | null
  readonly loginHasLifetime: number | null
}

/** A client gets the account with the most exact host, so an anonymous user at a named host wins over NAME@'%'. */
const surveyWith = (users: string): string => `
  SELECT (SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%') AS replicas,
    (SELECT MIN(Host) FROM mysql.user WHERE LENGTH(User) = 0 AND CAST(Host AS BINARY) NOT IN ('%', '')) AS anonymousHost,
    (SELECT hasLifetime FROM (${users}) found WHERE CAST(host AS BINARY) = ?) AS loginHasLifetime`

export async function survey(server: Server, database: string | undefined): Promise<Survey> {
  const { query, dialect, login } = server
  const [row] = await query<Row>(surveyWith(dialect.users), [[login.name], login.host])
  const { replicas, anonymousHost, loginHasLifetime } = row as Row
  const warnings: string[] = []
  if (anonymousHost !== null) warnings.push(warnOfAnonymousUser(anonymousHost))
  if (loginHasLifetime) warnings.push(warnOfLifetime(login.account))
  return {
    isDatabaseMissing: database !== undefined && (await isDatabaseMissing(server, database)),
    otherServers: replicas + (await countOtherNodes(server)),
    warnings,
  }
}

const warnOfAnonymousUser = (host: string): string =>
  `The server has an anonymous user, which keeps this user out from the host ${identifier(host)}. A tunnel comes from localhost. Run as an administrator: DROP USER ''@${identifier(host)};`

const warnOfLifetime = (account: string): string =>
  `The password of the operator's login will expire, and no revoke will work after that. Run as an administrator: ALTER USER ${account} PASSWORD EXPIRE NEVER;`

async function countOtherNodes({ query, isGalera }: Server): Promise<number> {
  if (!isGalera) return 0
  const [size] = await query<{ Value: string }>("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'")
  return Math.max(Number(size?.Value ?? 1) - 1, 0)
}

async function isDatabaseMissing({ query }: Server, database: string): Promise<boolean> {
  try {
    await query(`SHOW CREATE DATABASE ${identifier(database)}`)
    return false
  } catch (error) {
    if (error instanceof Refusal) return error instanceof Missing
    throw error
  }
}
