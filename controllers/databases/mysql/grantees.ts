/**
 * Finds the users that have a grant on a missing or hidden database. MySQL and MariaDB accept a grant on a database that
 * does not exist yet, or that the admin user cannot see.
 */
import { matchesPattern, partsOf, withoutEscapes } from './patterns.ts'
import { findUsers } from './read-users.ts'
import type { Server } from './server.ts'

const GRANTS = ['mysql.db', 'mysql.tables_priv'].map(
  (table) => `SELECT User, Db FROM ${table} WHERE User IN (?)`,
)

/** A hidden database is `listed` if the admin user can at least see that it exists. */
type State = 'missing' | 'hidden' | 'listed'

/**
 * Whether a grant's pattern names the database. `_` is taken literally. `%` is a wildcard only if the database is known
 * to exist, because it would also match a typo, as `shop\_%` matches shop_prdo.
 */
function matches({ hasWildcards }: Server, pattern: string, database: string, state: State): boolean {
  if (!hasWildcards) return pattern === database
  if (state !== 'listed') return withoutEscapes(pattern) === database
  const escaped = partsOf(pattern).map((part) => (part === '_' ? '\\_' : part))
  return matchesPattern(escaped.join(''), database)
}

/**
 * Those of the users that have a privilege on the database or one of its tables, directly or through one of their roles.
 * Direct grants do not count if the operator has made one of them, because it repeats any typo in the AccountSet.
 */
export async function findUsersWithGrant(
  server: Server,
  usernames: readonly string[],
  name: string,
  state: State,
): Promise<readonly string[]> {
  if (usernames.length === 0) return []
  const { query, dialect, lowersDatabaseNames } = server
  const database = lowersDatabaseNames ? name.toLowerCase() : name
  const { table, user, role } = dialect.memberships
  const memberships = await query<{ member: string; role: string }>(
    `SELECT ${user} AS \`member\`, ${role} AS role FROM ${table} WHERE ${user} IN (?)`,
    [usernames],
  )
  const names = [...usernames, ...memberships.map((each) => each.role)]
  const grantees = new Set<string>()
  for (const sql of GRANTS)
    for (const { User, Db } of await query<{ User: string; Db: string }>(sql, [names]))
      if (matches(server, Db, database, state)) grantees.add(User)

  // The operator cannot have granted anything on a hidden database, although a marker may list its attempt.
  if (state === 'missing')
    for (const [username, { marker }] of await findUsers(server, usernames))
      if (marker?.rights?.some((grant) => 'database' in grant && grant.database === database))
        grantees.delete(username)
  const members = memberships.filter((each) => grantees.has(each.role)).map(({ member }) => member)
  return usernames.filter((username) => grantees.has(username) || members.includes(username))
}
