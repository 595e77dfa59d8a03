/** `access` and `createDatabase` on MySQL and MariaDB, where an access level is a list of privileges. */
import {
  type AccessCalls,
  type DesiredAccess,
  databasesOf,
  type FoundAccess,
  inEachDatabase,
} from '../access.ts'
import { Denied, Rejection, rejectionOf } from '../errors.ts'
import { writeDatabaseMarker } from '../ownership-marker.ts'
import { storeMarker } from './alter-user.ts'
import { identifier } from './client.ts'
import { withMarkerTable } from './marker-table.ts'
import { patternOf } from './names.ts'
import type { Server } from './server.ts'

const READ = ['SELECT', 'SHOW VIEW']
const WRITE = [...READ, 'INSERT', 'UPDATE', 'DELETE', 'EXECUTE', 'CREATE TEMPORARY TABLES', 'LOCK TABLES']

export const LEVEL_PRIVILEGES = { read: READ, write: WRITE, owner: ['ALL'] } as const

function toLevels({ additionalDatabases }: DesiredAccess): FoundAccess['levels'] {
  const withPrivileges = (privileges: readonly string[]) => ({
    isReady: true,
    privileges: { privileges, additionalDatabases },
  })
  const { read, write, owner } = LEVEL_PRIVILEGES
  return { read: withPrivileges(read), write: withPrivileges(write), owner: withPrivileges(owner) }
}

/** Returns the key of a database's marker in mintonce.users. The leading space prevents a collision with any username. */
const keyOf = (database: string): string => ` database ${database}`

/** Whether each of the databases has a marker, which records that it has existed on this server. */
async function hasSeen(server: Server, databases: readonly string[]): Promise<boolean> {
  const read = () =>
    server.query('SELECT 1 FROM mintonce.users WHERE username IN (?)', [databases.map(keyOf)])
  return (await withMarkerTable(server, read)).length === databases.length
}

const adviseCreation = (databases: readonly string[]): string =>
  `run as an administrator: ${databases.map((name) => `CREATE DATABASE ${identifier(name)};`).join(' ')}`

export function accessCalls(
  server: Server,
  onSecondConnection: (signal: AbortSignal, work: (second: Server) => Promise<void>) => Promise<void>,
): AccessCalls {
  return {
    hasLevelRoles: false,
    async findAccess(desiredAccess) {
      const hasSeenDatabase =
        desiredAccess.createsDatabase && (await hasSeen(server, databasesOf(desiredAccess)))
      return { levels: toLevels(desiredAccess), hasSeenDatabase, adviseCreation }
    },
    // This runs only with `createDatabase`, because the access levels need no preparation here.
    async prepare(desiredAccess, signal) {
      await inEachDatabase(databasesOf(desiredAccess), (database) =>
        onSecondConnection(signal, (second) => createDatabase(second, database)),
      )
      return {}
    },
  }
}

/** Creates the database if it is missing, and writes its marker. A database with a marker is never created again. */
async function createDatabase(server: Server, database: string): Promise<void> {
  const { query, adminUser } = server
  if (await hasSeen(server, [database])) return
  const name = identifier(database)
  const exists = (await rejectionOf(query(`SHOW CREATE DATABASE ${name}`))) === undefined
  const rejection = exists ? undefined : await rejectionOf(query(`CREATE DATABASE IF NOT EXISTS ${name}`))
  if (rejection instanceof Denied) {
    const grant = `GRANT ALL ON ${identifier(patternOf(server, database))}.* TO ${adminUser.account} WITH GRANT OPTION;`
    throw new Rejection('Failed', `${rejection.message} Run as an administrator: ${grant}`)
  }
  if (rejection !== undefined) throw rejection
  await storeMarker(server, keyOf(database), writeDatabaseMarker({ database, is: 'notes', creation: 'seen' }))
}
