/**
 * Implements the server interface of `import`, `verify` and `finish` for MySQL and MariaDB. It never logs in as an
 * application.
 */
import { openClient, type Query } from '../../../controllers/databases/mysql/client.ts'
import type { ConnectedServer } from '../connect.ts'
import { ImportError } from '../findings.ts'
import type { ImportServer, StoredConnection } from '../server.ts'
import { readStoredPasswords, toSql } from './accounts.ts'
import { isAdminUser } from './assess.ts'
import { type Catalog, readCatalog } from './catalog.ts'
import { compareUsers } from './compare.ts'
import { decideForMysql } from './decide.ts'
import { inspectMysql, readSessions } from './inspect.ts'
import { checkPassword } from './passwords.ts'
import { accountsOf } from './profile.ts'

const FEDERATED_SERVERS = `
  SELECT CONCAT('the server ', Server_name, ' in mysql.servers') AS place, CONCAT('user=', Username, ' password=', Password) AS text
  FROM mysql.servers`

export async function openMysql(
  { endpoint, host }: ConnectedServer,
  databases: readonly string[],
): Promise<ImportServer> {
  const engine = endpoint.engine === 'mysql' ? 'mysql' : 'mariadb'

  /**
   * Runs `work` on a new connection of the admin user. Connections are not reused, because `finish` can wait for
   * minutes between two calls.
   */
  async function asAdmin<T>(
    work: (query: Query) => Promise<T>,
    mode: 'READ ONLY' | 'READ WRITE' = 'READ ONLY',
  ): Promise<T> {
    const { query, close } = await openClient(endpoint, host)
    try {
      // These settings decide how SHOW GRANTS quotes a name.
      await query("SET NAMES utf8mb4, SESSION sql_mode = '', SESSION sql_quote_show_create = 1")
      await query(`SET SESSION TRANSACTION ${mode}`)
      return await work(query)
    } finally {
      close()
    }
  }
  const withCatalog = <T>(work: (catalog: Catalog) => Promise<T>, mode?: 'READ WRITE') =>
    asAdmin(async (query) => work(await readCatalog(query, engine, databases)), mode)

  const { found, stored } = await withCatalog(async (catalog) => ({
    found: await inspectMysql(catalog),
    stored: await readStoredPasswords(catalog.query, engine),
  }))
  return {
    endpoint,
    found,
    checkPassword: (credentials) => checkPassword(stored, credentials),
    plan: (request) => withCatalog((catalog) => decideForMysql(catalog, found, request)),
    compare: (comparison) => withCatalog((catalog) => compareUsers(catalog, comparison)),
    readStoredConnections: () => asAdmin((query) => query<StoredConnection>(FEDERATED_SERVERS)),
    readSessions: () => asAdmin(readSessions),
    canLogIn: (username) =>
      withCatalog(async (catalog) => accountsOf(catalog, username).some(({ isLocked }) => !isLocked)),
    lock: (username) => withCatalog((catalog) => lockEverywhere(catalog, username), 'READ WRITE'),
  }
}

async function lockEverywhere(catalog: Catalog, username: string): Promise<void> {
  // The user may have been promoted since the plan was written.
  if (isAdminUser(catalog, username))
    throw new ImportError(
      `${username} is an admin user, which import never locks. Change its password manually`,
    )
  for (const account of accountsOf(catalog, username))
    await catalog.query(`ALTER USER ${toSql(account)} ACCOUNT LOCK`)
}
