/** Who else can get in: the accounts that are not locked, and have some privilege on the application's data. */
import type { AccountRow, OtherUserRow } from '../connection.ts'
import { ownerInNote } from '../note.ts'
import { bytes } from './names.ts'
import type { Server } from './server.ts'

const isOfAccount = (table: string, user = 'User', host = 'Host'): string =>
  `${bytes(`${table}.${user}`)} = ${bytes('account.User')} AND ${bytes(`${table}.${host}`)} = ${bytes('account.Host')}`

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

/** A grant to the anonymous user, or to MariaDB's PUBLIC, reaches every account. Any role may have a grant. */
function hasRightOn({ dialect }: Server, count: number): string {
  const matchesOne = Array.from({ length: count }, () => `${bytes('?')} LIKE ${bytes('granted.Db')}`).join(
    ' OR ',
  )
  const onObjects = (table: string) =>
    `EXISTS (SELECT 1 FROM mysql.${table} granted WHERE ${isOfAccount('granted')} AND (${matchesOne}))`
  const { table, user, host } = dialect.memberships
  return `EXISTS (SELECT 1 FROM mysql.user granted WHERE ${isOfAccount('granted')}
      AND 'Y' IN (${GLOBAL_PRIVILEGES.map((name) => `CAST(${name}_priv AS BINARY)`).join(', ')}))
    OR EXISTS (SELECT 1 FROM mysql.db granted
      WHERE (${isOfAccount('granted')} OR ${bytes('granted.User')} IN ('', 'PUBLIC')) AND (${matchesOne}))
    OR ${onObjects('tables_priv')} OR ${onObjects('procs_priv')}
    OR EXISTS (SELECT 1 FROM ${table} membership WHERE ${isOfAccount('membership', user, host)})`
}

const WITH_NOTE = `LEFT JOIN mintonce.users notes
  ON notes.username = ${bytes('account.User')} AND ${bytes('account.Host')} = '%'`

export function findOtherUsers(server: Server, owner: string, databases: readonly string[]) {
  const sql = `
    SELECT account.User AS username, account.Host AS host, note
    FROM (SELECT User, Host FROM ${server.dialect.unlocked}) account ${WITH_NOTE}
    WHERE (note IS NULL OR LOCATE(?, note) = 0)
      AND (${databases.length > 0 ? hasRightOn(server, databases.length) : 'TRUE'})`
  return server.query<OtherUserRow>(sql, [ownerInNote(owner), ...databases, ...databases, ...databases])
}

export function findAccounts({ query, dialect }: Server, usernames: readonly string[]) {
  const sql = `
    SELECT account.User AS username, account.Host AS host, note,
      (account.User, account.Host) IN (SELECT User, Host FROM ${dialect.unlocked} AND User IN (?)) AS canLogIn
    FROM (SELECT User, Host FROM ${dialect.accounts} AND User IN (?)) account ${WITH_NOTE}`
  return query<AccountRow>(sql, [usernames, usernames])
}
