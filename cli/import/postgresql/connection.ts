/** Read-only sessions on the AccountSet's server: as the admin user, or as an application would open them. */
import { explain } from '../../../controllers/databases/causes.ts'
import { CONNECT_MS, QUERY_MS } from '../../../controllers/databases/driver.ts'
import { Outage, safeMessage, WrongPassword, withTimeout } from '../../../controllers/databases/errors.ts'
import { type AdminUser, READ_ADMIN_USER } from '../../../controllers/databases/postgresql/admin-user.ts'
import {
  type Client,
  type ClientOptions,
  createDriverClient,
  openClient,
  type Query,
  tlsOf,
} from '../../../controllers/databases/postgresql/client.ts'
import { POSTGRESQL_ERRORS } from '../../../controllers/databases/postgresql/errors.ts'
import { overrideOwnerSettings } from '../../../controllers/databases/postgresql/owner-settings.ts'
import {
  createPipeline,
  type Frame,
  NO_FRAME,
  toTransaction,
} from '../../../controllers/databases/postgresql/pipeline.ts'
import type { ConnectedServer } from '../connect.ts'
import type { UserCredentials } from '../credentials.ts'
import { ImportError } from '../findings.ts'
import type { Connection } from '../plan.ts'

export const APPLICATION_NAME = 'mintonce-import'
/** The SQLSTATE of a session that the server has terminated. */
const ADMIN_SHUTDOWN = '57P01'

/** The admin user of each server, which is read only once. */
const adminUsers = new WeakMap<ConnectedServer, AdminUser>()

async function readAdminUser(connected: ConnectedServer): Promise<AdminUser> {
  const read = async (query: Query) => (await query<AdminUser>(READ_ADMIN_USER))[0] as AdminUser
  const adminUser = adminUsers.get(connected) ?? (await asAdmin(connected, undefined, read))
  adminUsers.set(connected, adminUser)
  return adminUser
}

/**
 * Runs `read` in a read-only session of the admin user. Without `database`, the session is in the admin database. In any
 * other, it ignores the settings of the database's owner, as the operator does.
 */
export async function asAdmin<T>(
  connected: ConnectedServer,
  database: string | undefined,
  read: (query: Query) => Promise<T>,
): Promise<T> {
  const { endpoint, host } = connected
  const adminDatabase = database ?? endpoint.adminDatabase
  const options: ClientOptions =
    adminDatabase === endpoint.adminDatabase ? {} : overrideOwnerSettings(await readAdminUser(connected))
  const { query, close } = await openClient({ ...endpoint, adminDatabase }, host, {
    ...options,
    settings: { ...options.settings, default_transaction_read_only: 'on' },
  })
  try {
    return await read(query)
  } finally {
    close()
  }
}

/**
 * Runs `list` as the admin user in this database. The result is empty if the server rejects the connection, as a
 * managed service does for its own databases despite CONNECT.
 */
export async function listIfAdmitted<T>(
  connected: ConnectedServer,
  database: string,
  list: (query: Query) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  try {
    return await asAdmin(connected, database, list)
  } catch (error) {
    if (error instanceof Outage && error.reason === 'LoginRefused') return []
    throw error
  }
}

export interface LoginFailure {
  /** The SQLSTATE. Undefined if the driver gave up, for example on the authentication method. */
  readonly code: string | undefined
  /** Whether the server, or a pooler in front of it, has rejected the password. */
  readonly isWrongPassword: boolean
  /** Why the login failed. It is safe to show. */
  readonly message: string
}

/** The session of a test login. `query` runs with the application's own settings. */
export interface TestSession extends Client {
  /** Runs one statement in a read-only transaction, with settings that are safe for reading the catalog. */
  readonly queryCatalog: Query
}

/**
 * The statements that start a read-only transaction for reading the catalog. The settings are local, because a pooler
 * may give the session to the application next.
 */
const BEGIN_READING = [
  'BEGIN ISOLATION LEVEL READ COMMITTED, READ ONLY',
  'SET LOCAL search_path = pg_catalog, pg_temp',
  'SET LOCAL jit = off',
  'SET LOCAL statement_timeout = 0',
  'SET LOCAL lock_timeout = 0',
  'SET LOCAL idle_in_transaction_session_timeout = 0',
]

export type LoginAttempt = {
  /** Whether the server asked for the password. A `trust` rule accepts any password without asking for it. */
  readonly wasAskedForPassword: boolean
} & ({ readonly session: TestSession; readonly failure?: undefined } | { readonly failure: LoginFailure })

/** Returns the `Outage` if the connection broke or timed out without an error from the server, and otherwise undefined. */
function findLostConnection(error: unknown, connected: ConnectedServer): Outage | undefined {
  if (POSTGRESQL_ERRORS.codeOf(error) !== undefined) return undefined
  const cause = explain(POSTGRESQL_ERRORS, error, { ...connected, isLogin: true })
  return cause instanceof Outage && ['Unreachable', 'TimedOut'].includes(cause.reason) ? cause : undefined
}

/**
 * Tries to log in with these credentials, and returns the session or the failure. The host and the TLS settings are
 * always the AccountSet's, because the author of a workload must not choose where a password is sent. The admin user's
 * client certificate is not presented.
 *
 * Rejects with an `Outage` if the connection is lost, because that proves nothing about the user.
 */
export async function logIn(
  { endpoint, host }: ConnectedServer,
  { username, password }: UserCredentials,
  { database, options }: Connection,
): Promise<LoginAttempt> {
  const { mode, ca } = endpoint.tls
  let wasAskedForPassword = false
  const { client, close } = await createDriverClient({
    host: host.address ?? host.host,
    port: host.port,
    user: username,
    password: () => {
      wasAskedForPassword = true
      return password
    },
    database,
    application_name: APPLICATION_NAME,
    // In place of an empty value, the driver would use PGOPTIONS. PgBouncer rejects a blank one.
    options: options || `-c application_name=${APPLICATION_NAME}`,
    ssl: tlsOf({ ...endpoint, tls: { mode, ...(ca && { ca }) } }, host),
  })

  // Hiding the pieces of a password such as "authentication" would reveal it, and the server never quotes one.
  const describe = (error: unknown) => safeMessage(error, [])
  const sendBatch = createPipeline(client)
  async function readRows<Row>(frame: Frame, ...[sql, values]: Parameters<Query>): Promise<readonly Row[]> {
    try {
      const { results, error } = await withTimeout(
        host,
        QUERY_MS,
        sendBatch([toTransaction(sql, values)], frame),
      )
      if (error !== undefined) throw error
      return results[0] as readonly Row[]
    } catch (error) {
      const outage = findLostConnection(error, { endpoint, host })
      if (outage) throw outage
      const advice =
        POSTGRESQL_ERRORS.codeOf(error) === ADMIN_SHUTDOWN
          ? 'This happens if the server restarts, or if another command revokes this password. Run the command again'
          : 'Check that this user can read pg_catalog, and run the command again'
      throw new ImportError(
        `a query of the catalog failed in a session of ${username}: ${describe(error)}. ${advice}`,
      )
    }
  }
  const query: Query = (sql, values) => readRows(NO_FRAME, sql, values)
  // The transaction takes one round trip, because a pooler in statement mode allows no more.
  const queryCatalog: Query = (sql, values) =>
    readRows({ before: BEGIN_READING, after: ['COMMIT'] }, sql, values)

  try {
    await withTimeout(host, CONNECT_MS, client.connect())
    return { wasAskedForPassword, session: { query, queryCatalog, close } }
  } catch (error) {
    close()
    const outage = findLostConnection(error, { endpoint, host })
    if (outage) throw outage
    // The application has a password, even if the admin user has a token.
    const context = { endpoint: { ...endpoint, adminAuth: 'password' as const }, host, isLogin: true }
    const isWrongPassword = explain(POSTGRESQL_ERRORS, error, context) instanceof WrongPassword
    const code = POSTGRESQL_ERRORS.codeOf(error)?.toString()
    return { wasAskedForPassword, failure: { code, isWrongPassword, message: describe(error) } }
  }
}
