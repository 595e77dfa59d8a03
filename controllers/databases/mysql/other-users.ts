/**
 * Finds other users with access: the unlocked accounts without this AccountSet's ownership marker that may have a
 * privilege on the application's data. Also looks up accounts by name, for the search for stray users.
 */
import type { AccountRow, OtherUserRow } from '../found-user.ts'
import { MARKER_START, ownerInMarker } from '../ownership-marker.ts'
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

interface Account {
  readonly username: string
  readonly host: string
}

interface Grantee extends Account {
  /** Nonzero for a grant on a whole database, as opposed to a global grant, a grant on an object, or a role. */
  readonly isOnDatabase: number
}

const ANONYMOUS_USERNAME = ''
/** MariaDB stores the grants to PUBLIC under this account. */
const PUBLIC: Account = { username: 'PUBLIC', host: '' }

/** Every account has all grants of PUBLIC, and the anonymous user's grants on whole databases. */
const appliesToEverybody = ({ username, host, isOnDatabase }: Grantee): boolean =>
  username === ANONYMOUS_USERNAME
    ? Boolean(isOnDatabase)
    : username === PUBLIC.username && host === PUBLIC.host

const usernamesOf = (accounts: readonly Account[]) => accounts.map(({ username }) => username)

/**
 * Returns the distinct hosts, to narrow a query. The only index of the accounts starts with the host, so a search by name
 * alone would read all accounts.
 */
const hostsOf = (accounts: readonly Account[]) => [...new Set(accounts.map(({ host }) => host))]

/**
 * Returns the accounts that have a privilege on one of the databases, one of `GLOBAL_PRIVILEGES`, or any role, since a
 * role may have such a privilege. The result also covers PUBLIC and the anonymous user.
 */
function findGrantees(
  { query, dialect }: Server,
  accounts: readonly Account[],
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
    from('mysql.user', `Host IN (?) AND ${isGlobal}`),
    from(dialect.memberships.table, 'TRUE', dialect.memberships),
    ...onDatabases.map((table) => from(table, matchesOne)),
  ]
  const names = [...usernamesOf(accounts), PUBLIC.username, ANONYMOUS_USERNAME]
  return query<Grantee>(selects.join(' UNION '), [
    names,
    hostsOf([...accounts, PUBLIC]),
    names,
    ...onDatabases.flatMap(() => [names, ...databases]),
  ])
}

const MARKER = `(SELECT note FROM mintonce.users
  WHERE username = ${bytes('account.User')} AND ${bytes('account.Host')} = '%')`

/**
 * Returns the unlocked accounts, grouped by owner. The owner is null unless the account's marker begins with
 * `MARKER_START`.
 */
async function scanUsersByOwner({ query, dialect }: Server) {
  const sql = `
    SELECT account.User AS username, account.Host AS host, IF(${bytes('account.Host')} = '%' AND ${bytes('LEFT(note, ?)')} = ?,
      SUBSTRING_INDEX(SUBSTRING_INDEX(note, '"', 6), '"', -1), NULL) AS owner
    FROM (SELECT User, Host FROM ${dialect.unlocked}) account
    LEFT JOIN mintonce.users ON username = ${bytes('account.User')}`
  const rows = await query<Account & { owner: string | null }>(sql, [MARKER_START.length, MARKER_START])
  return [...Map.groupBy(rows, ({ owner }) => owner)].map(([owner, group]) => ({
    owner,
    accounts: group.map(({ username, host }) => ({ username, host })),
  }))
}

/**
 * Implements `Connection.findOtherUsers`. The shared scan only selects candidates, which are read again because one may
 * have been locked or adopted since. Their grants need a separate query, because the server could not use an index to
 * join the system tables.
 */
export async function findOtherUsers(
  server: Server,
  owner: string,
  databases: readonly string[],
  isNeighbor: (owner: string) => boolean,
): Promise<readonly OtherUserRow[]> {
  const groups = await server.scans.shared('users by owner', () => scanUsersByOwner(server))
  const candidates = groups
    .filter((group) => group.owner === null || !(group.owner === owner || isNeighbor(group.owner)))
    .flatMap((group) => group.accounts)
  if (candidates.length === 0) return []

  const sql = `
    SELECT account.User AS username, account.Host AS host, ${MARKER} AS note
    FROM (SELECT User, Host FROM ${server.dialect.unlocked} AND Host IN (?) AND User IN (?)) account`
  const rows = await server.query<OtherUserRow & Account>(sql, [hostsOf(candidates), usernamesOf(candidates)])
  const accounts = rows.filter(({ note }) => !note?.includes(ownerInMarker(owner)))
  if (databases.length === 0 || accounts.length === 0) return accounts

  const grantees = await findGrantees(server, accounts, databases)
  if (grantees.some(appliesToEverybody)) return accounts
  const keyOf = ({ username, host }: Account) => JSON.stringify([username, host])
  const granted = new Set(grantees.map(keyOf))
  return accounts.filter((account) => granted.has(keyOf(account)))
}

export function findAccounts({ query, dialect }: Server, usernames: readonly string[]) {
  const sql = `
    SELECT account.User AS username, account.Host AS host, ${MARKER} AS note,
      (SELECT COUNT(*) FROM ${dialect.unlocked} AND Host = account.Host AND User = account.User) AS canLogIn
    FROM (SELECT User, Host FROM ${dialect.accounts} AND User IN (?)) account`
  return query<AccountRow>(sql, [usernames])
}

export async function findNamesAtOtherHosts({ query, dialect }: Server, owner: string) {
  const sql = `
    SELECT CONVERT(username USING utf8mb4) AS username FROM mintonce.users
    WHERE username IN (SELECT ${bytes('User')} FROM ${dialect.unlocked} AND Host <> '%') AND LOCATE(?, note) > 0`
  const rows = await query<{ username: string }>(sql, [ownerInMarker(owner)])
  return rows.map(({ username }) => username)
}
