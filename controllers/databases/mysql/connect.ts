/**
 * Connects to MySQL or MariaDB, and assembles the `Connection` from the other files in this directory. Each managed user
 * is NAME@'%', and its ownership marker is a row of the table mintonce.users.
 */
import { fieldAt, type Message, message } from '../../core/message.ts'
import { settleAll } from '../../core/settle.ts'
import { runStep } from '../access.ts'
import type { AdminClient, Connection } from '../connection.ts'
import { IDLE_SECONDS, LOCK_WAIT_SECONDS } from '../driver.ts'
import type { Endpoint, HostAndPort } from '../endpoint.ts'
import { nameOf, notPrepared, Outage, Rejection, rejectionOf } from '../errors.ts'
import { tryEachPassword } from '../passwords.ts'
import { accessCalls } from './access.ts'
import { type AdminCapabilities, createAdminUserCheck, requireWritable } from './admin-user.ts'
import { applyChange } from './alter-user.ts'
import { identifier, openClient, type Query } from './client.ts'
import { findOpenMarkers, withMarkerTable } from './marker-table.ts'
import { findAccounts, findNamesAtOtherHosts, findOtherUsers } from './other-users.ts'
import { findRoles, findUsers } from './read-users.ts'
import { followRenames } from './renames.ts'
import { mayBeBehind, readPosition } from './replication.ts'
import { type Dialect, isReadOnly, type Server } from './server.ts'
import { sessionCalls } from './sessions.ts'
import { createSurvey, hasDatabase } from './survey.ts'

/**
 * Initializes a session. SET NAMES is needed because the server's configuration can override the character set that a
 * client requests when it logs in.
 */
const SET_UP = `SET NAMES utf8mb4, SESSION autocommit = 1, wait_timeout = ${IDLE_SECONDS},
  lock_wait_timeout = ${LOCK_WAIT_SECONDS}, innodb_lock_wait_timeout = ${LOCK_WAIT_SECONDS}`

const DEFAULT_MAX_CONNECTIONS = 151

export async function connectWith(
  dialect: Dialect,
  endpoint: Endpoint,
  host: HostAndPort,
): Promise<AdminClient> {
  const client = await openClient(endpoint, host, { sendsBatches: true })
  const { query, remoteAddress, certificates, giveWayOn, closed, close } = client
  try {
    // The wrong engine rejects the SQL mode, so the check of the version comes first in the list.
    const [, settings, , { adminUser, processId }] = await settleAll([
      query(SET_UP),
      readSettings(query).then((found) => {
        checkVersion(dialect, host, found.version)
        return found
      }),
      query(`SET SESSION sql_mode = '${dialect.sqlMode}'`),
      readSession(query),
    ])
    const serverId = JSON.stringify(IDENTITY.map((name) => settings[name]))
    const server = {
      serverId,
      query,
      dialect,
      host,
      adminUser,
      superTerminatesSessions: superTerminatesSessions(dialect, settings.version),
      hasWildcards: settings.partial_revokes !== 'ON',
      lowersDatabaseNames: Number(settings.lower_case_table_names) > 0,
      isGalera: settings.wsrep_on === 'ON',
      isAurora: settings.aurora_version !== undefined,
    }
    return {
      instanceId: `${serverId} ${processId}`,
      remoteAddress,
      maxConnections: Number(settings.max_connections ?? DEFAULT_MAX_CONNECTIONS),
      requireWritable: () => requireWritable(server),
      bind: (binding) => operations({ ...server, ...binding }, certificates),
      giveWayOn,
      closed,
      close,
    }
  } catch (error) {
    const explained =
      error instanceof Rejection ? explainRejectedSetUp(query, host, error) : Promise.resolve(error)
    throw await explained.finally(close)
  }
}

/** The first queries are a batch. Proxies reject one with various errors, so this tries whether that was the cause. */
async function explainRejectedSetUp(query: Query, host: HostAndPort, rejection: Rejection): Promise<Outage> {
  const accepts = async (sql: string) => (await rejectionOf(query(sql))) === undefined
  if ((await accepts('SELECT 1; SELECT 1')) || !(await accepts('SELECT 1')))
    return notPrepared(host, rejection.message)
  return new Outage(
    'NotPrepared',
    message`The server ${nameOf(host)} rejects several statements in one query, as some proxies do. Allow multi-statement queries in the proxy, or set ${fieldAt('server.host')} to the server itself, and ${fieldAt('server.clientHost')} to the proxy.`,
  )
}

/** Opens a second connection to the same server. The password or token may have changed since the first one. */
const connectAgain = ({ endpoint, host }: Server) => tryEachPassword(openClient)(endpoint, host)

/** Runs the only step of a preparation on a second connection. */
function onSecondConnection(server: Server, signal: AbortSignal, work: (second: Server) => Promise<void>) {
  return runStep('creating the database', connectAgain(server), signal, async ({ query }) => {
    await query(`${SET_UP}, sql_mode = '${server.dialect.sqlMode}'`)
    await work({ ...server, query })
  })
}

/**
 * The variables that make up `serverId`. Several are needed, because MariaDB has no server_uuid and the nodes of a Galera
 * cluster may share their server_id.
 */
const IDENTITY = ['server_uuid', 'server_id', 'hostname', 'port'] as const
const SETTINGS = [
  ...IDENTITY,
  'version',
  'partial_revokes',
  'lower_case_table_names',
  'wsrep_on',
  'aurora_version',
  'max_connections',
] as const
type Settings = { readonly [name in (typeof SETTINGS)[number]]?: string }

/**
 * Reads the global variables in `SETTINGS`. Unlike a SELECT, SHOW omits a variable that the server lacks instead of
 * failing.
 */
async function readSettings(query: Query): Promise<Settings> {
  const sql = 'SHOW GLOBAL VARIABLES WHERE Variable_name IN (?)'
  const rows = await query<{ Variable_name: string; Value: string }>(sql, [SETTINGS])
  return Object.fromEntries(rows.map((row) => [row.Variable_name, row.Value]))
}

/**
 * Throws if the server is the wrong engine or too old. MySQL and MariaDB use the same protocol, so a connection to the
 * wrong one would succeed, and later errors would suggest SQL that the server cannot run.
 */
function checkVersion({ engine, versions }: Dialect, host: HostAndPort, version: string | undefined): void {
  if (version === undefined) return
  const unsupported = (why: Message) => new Outage('NotPrepared', message`The server ${nameOf(host)} ${why}.`)
  const found = version.includes('MariaDB') ? 'mariadb' : 'mysql'
  if (found !== engine) {
    const remedy = { inStatus: 'create the AccountSet again with the engine', inCommand: 'use --engine' }
    throw unsupported(message`is not ${engine}: ${remedy} ${found}`)
  }
  if (isOlder(version, versions.usable))
    throw unsupported(`is too old. The operator needs ${versions.supported} or newer`)
}

const isOlder = (version: string, other: string): boolean =>
  version.localeCompare(other, 'en', { numeric: true }) < 0

/** Whether SUPER includes the privilege to terminate sessions. A server that hides its version counts as a recent one. */
function superTerminatesSessions({ superIsSplitFrom }: Dialect, version: string | undefined): boolean {
  if (superIsSplitFrom === undefined) return true
  return version !== undefined && isOlder(version, superIsSplitFrom)
}

/**
 * Selects the admin user's account and an id for the server's process. The id is the end of a UUID, which consists of a
 * random number that the server chose at startup and its MAC address.
 */
const SESSION = 'SELECT CURRENT_USER() AS adminUser, RIGHT(UUID(), 17) AS processId'

async function readSession(query: Query) {
  const [{ adminUser = '', processId = '' } = {}] = await query<{ adminUser?: string; processId?: string }>(
    SESSION,
  )
  const at = adminUser.lastIndexOf('@')
  const [name, host] = [adminUser.slice(0, at), adminUser.slice(at + 1)]
  return { adminUser: { name, host, account: `${identifier(name)}@${identifier(host)}` }, processId }
}

function operations(server: Server, certificates: Connection['certificates']): Connection {
  const { serverId, query, dialect, lowersDatabaseNames } = server
  const checkAdminUser = createAdminUserCheck(server)
  let capabilities: AdminCapabilities | undefined
  return {
    serverId,
    certificates,
    lowersDatabaseNames,
    isReadOnly: () => isReadOnly(server),
    readPosition: () => readPosition(server),
    mayBeBehind: (position) => mayBeBehind(server, position),
    requireWritable: () => requireWritable(server),
    async checkAdminUser() {
      capabilities = await checkAdminUser()
      return capabilities
    },
    findUsers: (usernames) => withMarkerTable(server, () => findUsers(server, usernames)),
    findOpenMarkers: (owner, scope, people) => findOpenMarkers(server, owner, scope, people),
    findAccounts: (usernames) => findAccounts(server, usernames),
    findNamesAtOtherHosts: (owner) => findNamesAtOtherHosts(server, owner),
    followRenames: (owner, usernames) => followRenames(server, owner, usernames),
    findOtherUsers: (owner, databases, isNeighbor) => findOtherUsers(server, owner, databases, isNeighbor),
    findRoles: (names) => findRoles(server, names),
    hasDatabase: (name) => hasDatabase(server, name),
    survey: createSurvey(server, () => connectAgain(server)),
    findStoredCode: async (username) => (await dialect.findStoredCode?.(query, username)) ?? [],
    change: (username, change) => applyChange(server, username, change),
    ...sessionCalls(server, () => capabilities?.killProcedure),
    ...accessCalls(server, (signal, work) => onSecondConnection(server, signal, work)),
  }
}
