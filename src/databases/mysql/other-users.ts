/** Finds other users with access: the accounts that are not locked and have a privilege on the application's data. */
import type { AccountRow, OtherUserRow } from '../connection.ts'
import { ownerInMarker } from '../ownership-marker.ts'
import { bytes } from './names.ts'
import type { Server } from './server.ts'

const GLOBAL_PRIVILEGES = [
  'Select',
  'Insert',
  'Update',
  'Delete',
  'Create',
  'Drop',
  'Alter',
  'Super',
  'Create_user',
]

/** A grant to the anonymous user, or to MariaDB's PUBLIC, reaches every account. */
const EVERYBODY = ['', 'PUBLIC']

interface Grantee {
  readonly username: string
  readonly host: string
  readonly isOnDatabase: number
}

/** Those of the users that have a privilege on one of the databases, or a role, since any role may have one. */
function findGrantees(
  { query, dialect }: Server,
  usernames: readonly string[],
  databases: readonly string[],
) {
  const text = (column: string) => `CONVERT(${column} USING utf8mb4) COLLATE utf8mb4_bin`
  const from = (table: string, condition: string, { user, host } = { user: 'User', host: 'Host' }) => `
    SELECT ${text(user)} AS username, ${text(host)} AS host, ${table === 'mysql.db'} AS isOnDatabase
    FROM ${table} WHERE ${user} IN (?) AND (${condition})`
  const isGlobal = `'Y' IN (${GLOBAL_PRIVILEGES.map((name) => `CAST(${name}_priv AS BINARY)`).join(', ')})`
  const matchesOne = databases.map(() => `${bytes('?')} LIKE ${bytes('Db')}`).join(' OR ')
  const onDatabases = ['mysql.db', 'mysql.tables_priv', 'mysql.procs_priv']
  const selects = [
    from('mysql.user', isGlobal),
    from(dialect.memberships.table, 'TRUE', dialect.memberships),
    ...onDatabases.map((table) => from(table, matchesOne)),
  ]
  const names = [...usernames, ...EVERYBODY]
  return query<Grantee>(selects.join(' UNION '), [
    names,
    names,
    ...onDatabases.flatMap(() => [names, ...databases]),
  ])
}

const MARKER = `(SELECT note FROM mintonce.users
  WHERE username = ${bytes('account.User')} AND ${bytes('account.Host')} = '%')`

/** The server could not use an index to join the system tables, and would need seconds for a thousand accounts. */
export async function findOtherUsers(
  server: Server,
  owner: string,
  databases: readonly string[],
): Promise<readonly OtherUserRow[]> {
  const sql = `
    SELECT account.User AS username, account.Host AS host, ${MARKER} AS note
    FROM (SELECT User, Host FROM ${server.dialect.unlocked}) account WHERE COALESCE(LOCATE(?, ${MARKER}), 0) = 0`
  const accounts = await server.query<OtherUserRow>(sql, [ownerInMarker(owner)])
  if (databases.length === 0) return accounts

  const grantees = await findGrantees(
    server,
    accounts.map(({ username }) => username),
    databases,
  )
  if (grantees.some(({ username, isOnDatabase }) => isOnDatabase && EVERYBODY.includes(username)))
    return accounts
  const keyOf = ({ username, host }: Omit<OtherUserRow, 'note'>) => JSON.stringify([username, host])
  const granted = new Set(grantees.map(keyOf))
  return accounts.filter((account) => granted.has(keyOf(account)))
}

export function findAccounts({ query, dialect }: Server, usernames: readonly string[]) {
  const sql = `
    SELECT account.User AS username, account.Host AS host, ${MARKER} AS note,
      (account.User, account.Host) IN (SELECT User, Host FROM ${dialect.unlocked} AND User IN (?)) AS canLogIn
    FROM (SELECT User, Host FROM ${dialect.accounts} AND User IN (?)) account`
  return query<AccountRow>(sql, [usernames, usernames])
}

export async function findNamesAtOtherHosts({ query, dialect }: Server, owner: string) {
  const sql = `
    SELECT CONVERT(username USING utf8mb4) AS username FROM mintonce.users
    WHERE username IN (SELECT ${bytes('User')} FROM ${dialect.unlocked} AND Host <> '%') AND LOCATE(?, note) > 0`
  const rows = await query<{ username: string }>(sql, [ownerInMarker(owner)])
  return rows.map(({ username }) => username)
}
