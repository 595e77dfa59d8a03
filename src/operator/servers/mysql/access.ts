/** `access` and `createDatabase` on MySQL and MariaDB, where a level is a list of privileges. */
import { type AccessCalls, databasesOf, type FoundAccess, inEachDatabase, type Wish } from '../access.ts'
import { Denied, Refusal, refusalOf } from '../errors.ts'
import { writeDatabaseNote } from '../ownership-marker.ts'
import { WRITE_NOTE } from './alter-user.ts'
import { identifier } from './client.ts'
import { withNotesTable } from './marker-table.ts'
import { patternOf } from './names.ts'
import type { Server } from './server.ts'

const READ = ['SELECT', 'SHOW VIEW']
const WRITE = [...READ, 'INSERT', 'UPDATE', 'DELETE', 'EXECUTE', 'CREATE TEMPORARY TABLES', 'LOCK TABLES']

export const LEVEL_PRIVILEGES = { read: READ, write: WRITE, owner: ['ALL'] } as const

function toLevels({ additionalDatabases }: Wish): FoundAccess['levels'] {
  const withPrivileges = (privileges: readonly string[]) => ({
    isReady: true,
    rights: { privileges, additionalDatabases },
  })
  const { read, write, owner } = LEVEL_PRIVILEGES
  return { read: withPrivileges(read), write: withPrivileges(write), owner: withPrivileges(owner) }
}

/** The database's row in mintonce.users. No user's name starts with a space. */
const keyOf = (database: string): string => ` database ${database}`

async function hasSeen(server: Server, databases: readonly string[]): Promise<boolean> {
  const read = () =>
    server.query('SELECT 1 FROM mintonce.users WHERE username IN (?)', [databases.map(keyOf)])
  return (await withNotesTable(server, read)).length === databases.length
}

export function accessCalls(
  server: Server,
  onSecondConnection: (signal: AbortSignal, work: (second: Server) => Promise<void>) => Promise<void>,
): AccessCalls {
  return {
    hasLevelRoles: false,
    async findAccess(wish) {
      const hasSeenDatabase = wish.createsDatabase && (await hasSeen(server, databasesOf(wish)))
      return { levels: toLevels(wish), hasSeenDatabase }
    },
    async prepare(wish, signal) {
      await onSecondConnection(signal, (second) =>
        inEachDatabase(databasesOf(wish), (database) => createDatabase(second, database)),
      )
      return {}
    },
  }
}

async function createDatabase(server: Server, database: string): Promise<void> {
  const { query, login } = server
  if (await hasSeen(server, [database])) return
  const name = identifier(database)
  const exists = (await refusalOf(query(`SHOW CREATE DATABASE ${name}`))) === undefined
  const refusal = exists ? undefined : await refusalOf(query(`CREATE DATABASE IF NOT EXISTS ${name}`))
  if (refusal instanceof Denied) {
    const grant = `GRANT ALL ON ${identifier(patternOf(server, database))}.* TO ${login.account} WITH GRANT OPTION;`
    throw new Refusal('Failed', `${refusal.message} Run as an administrator: ${grant}`)
  }
  if (refusal !== undefined) throw refusal
  const note = writeDatabaseNote({ database, is: 'notes', creation: 'seen' })
  await query(WRITE_NOTE, [keyOf(database), note, note])
}
