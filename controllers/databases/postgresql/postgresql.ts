/**
 * The driver for PostgreSQL 14 and newer, which assembles a `Connection` from the other files in this folder. A user's
 * ownership marker is the comment on its role.
 */
import { countBytes } from '../../../src/core/text.ts'
import { scramSha256 } from '../../../src/formats/scram-sha-256.ts'
import { listDatabasesOf } from '../access.ts'
import { countAuroraReaders, type ReaderCount } from '../aurora.ts'
import type { AdminClient, Binding, Connection } from '../connection.ts'
import type { Driver } from '../driver.ts'
import type { Endpoint, HostAndPort } from '../endpoint.ts'
import { MAX_NAME_BYTES } from '../level-role-names.ts'
import { tryEachPassword } from '../passwords.ts'
import { PROBE_SECONDS } from '../probe.ts'
import { accessCalls } from './access.ts'
import { type AdminUser, checkAdminUser, READ_ADMIN_USER, requireWritable } from './admin-user.ts'
import { type ClientOptions, type InDatabase, openClient, type Query, type QueryIn } from './client.ts'
import { readCatalog } from './level-roles.ts'
import { createOtherUserReader } from './other-users.ts'
import { overrideOwnerSettings } from './owner-settings.ts'
import { poolerAwareCalls } from './pooler/calls.ts'
import { printSql } from './printed-sql.ts'
import { createUserReader, findAccounts, findOpenMarkers, findRoles, lockSql } from './read-users.ts'
import { createJobFinder } from './scheduled-jobs.ts'
import { sessionCalls } from './sessions.ts'
import { settingSql } from './settings.ts'
import { findStoredCode } from './stored-code.ts'
import { AURORA_READERS, createSurvey } from './survey.ts'
import { warnOfTrust } from './trust.ts'

export const postgresql: Driver = {
  verifier: scramSha256.canonical,
  roleFields: ['role', 'memberOf'],
  builtInRoles: /^pg_\w{1,60}$/,
  privileges: [],
  settingSql,
  printSql,
  lockSql,
  findNameProblem(name) {
    if (countBytes(name) > MAX_NAME_BYTES) return `is longer than ${MAX_NAME_BYTES} bytes`
    const isReserved = name.startsWith('pg_') || name === 'public' || name === 'none'
    return isReserved ? 'is reserved by PostgreSQL' : undefined
  },
  connect,
}

async function connect(endpoint: Endpoint, host: HostAndPort): Promise<AdminClient> {
  const client = await openClient(endpoint, host, {
    keepsPlans: true,
    commitsLocally: true,
    sendsBatches: true,
    firstQuery: READ_ADMIN_USER,
  })
  const {
    query,
    remoteAddress,
    certificates,
    firstRows,
    canHoldLocks,
    locksReserveConnection,
    giveWayOn,
    closed,
    close,
  } = client
  const adminUser = firstRows[0] as AdminUser
  const findUsers = createUserReader(query, adminUser)
  const server = { query, host, certificates, adminUser, canHoldLocks, locksReserveConnection, findUsers }
  return {
    instanceId: adminUser.serverId,
    remoteAddress,
    maxConnections: adminUser.maxConnections,
    requireWritable: () => requireWritable(query, host),
    bind: (binding) => bind(server, binding),
    giveWayOn,
    closed,
    close,
  }
}

interface Server extends Pick<Connection, 'findUsers' | 'certificates' | 'locksReserveConnection'> {
  readonly query: Query
  readonly host: HostAndPort
  readonly adminUser: AdminUser
  readonly canHoldLocks: boolean
}

/** Builds the `Connection` through which one AccountSet uses a pooled client, with that AccountSet's own settings. */
function bind(
  { query, host, adminUser, canHoldLocks, locksReserveConnection, findUsers, certificates }: Server,
  binding: Binding,
): Connection {
  const { endpoint, scans, inspect } = binding
  // Further connections try each known admin password, because it may have changed since this connection logged in.
  // Outside the admin database, they override the settings that the database's owner may have made.
  const logIn = tryEachPassword((candidate, _host, options: ClientOptions) => {
    const overrides =
      candidate.adminDatabase === endpoint.adminDatabase ? {} : overrideOwnerSettings(adminUser)
    return openClient(candidate, host, { commitsLocally: true, ...overrides, ...options })
  })
  const connectTo = (adminDatabase = endpoint.adminDatabase, options: ClientOptions = {}) =>
    logIn({ ...endpoint, adminDatabase }, host, options)
  // `inspect` waits until the connection limit for this server allows a further connection.
  const inDatabase: InDatabase = (database, work, options) =>
    inspect(async () => {
      const client = await connectTo(database, options)
      return work(client.query).finally(client.close)
    })
  const queryIn: QueryIn = (database, sql, values) =>
    inDatabase(database, (inside) => inside(sql, values), { isStateless: true })
  async function queryAuroraReaders() {
    const client = await connectTo()
    const limit = `SET LOCAL statement_timeout = '${PROBE_SECONDS}s'`
    return client.query<ReaderCount>(`${limit}; ${AURORA_READERS}`).finally(client.close)
  }
  // The warnings about `trust` rules in pg_hba.conf are read once for each connection. A connection lasts about a minute,
  // so a new password rarely waits for that query.
  let trustWarnings: readonly string[] | undefined
  return {
    serverId: adminUser.serverId,
    certificates,
    lowersDatabaseNames: false,
    locksReserveConnection,
    // A standby replays the markers. Any other server, such as a logical subscriber, never receives roles.
    mayBeBehind: async () => (await query('SELECT WHERE pg_is_in_recovery()')).length > 0,
    requireWritable: () => requireWritable(query, host),
    checkAdminUser: () => checkAdminUser(query, adminUser, endpoint, host),
    findUsers,
    findAccounts: (usernames) => findAccounts(query, usernames),
    findOpenMarkers: (owner, scope, people) => findOpenMarkers(query, owner, scope, people),
    async warnOfTeams() {
      trustWarnings ??= adminUser.mayReadRules ? await warnOfTrust(query, scans) : []
      return trustWarnings
    },
    findOtherUsers: createOtherUserReader(query, scans),
    hasDatabase: async (name) => (await readCatalog(query, name)).database !== null,
    findRoles: (names) => findRoles(query, adminUser, names),
    survey: createSurvey(query, adminUser, queryIn, () => countAuroraReaders(binding, queryAuroraReaders)),
    findJobs: createJobFinder(query, inDatabase, scans, listDatabasesOf(endpoint, false)),
    findStoredCode: (username, makeRoom) => findStoredCode(query, username, queryIn, makeRoom),
    ...poolerAwareCalls(query, adminUser, endpoint),
    ...sessionCalls(query, canHoldLocks),
    ...accessCalls(query, adminUser, connectTo),
  }
}
