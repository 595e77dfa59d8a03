/** Who else can get in: the accounts without a note that are not locked, and have some right on the application's data. */
import type { OtherUsers } from '../../account-set.ts'
import { MAX_OTHER_USERS } from '../connection.ts'
import type { Server } from './server.ts'

/** The system tables have different collations. */
const bytes = (column: string): string => `CAST(CONVERT(${column} USING utf8mb4) AS BINARY)`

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

/** Each name is USER@HOST. */
export async function findOtherUsers(server: Server, databases: readonly string[]): Promise<OtherUsers> {
  const sql = `
    SELECT account.User AS user, account.Host AS host FROM (SELECT User, Host FROM ${server.dialect.unlocked}) account
    WHERE NOT (${bytes('account.Host')} = '%' AND EXISTS (SELECT 1 FROM mintonce.users WHERE username = ${bytes('account.User')}))
      AND (${databases.length > 0 ? hasRightOn(server, databases.length) : 'TRUE'})`
  const rows = await server.query<{ user: string; host: string }>(sql, [
    ...databases,
    ...databases,
    ...databases,
  ])
  const names = rows.map(({ user, host }) => `${user}@${host}`).sort()
  return { count: names.length, names: names.slice(0, MAX_OTHER_USERS) }
}
