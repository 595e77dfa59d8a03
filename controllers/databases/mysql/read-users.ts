/** Reads users, their ownership markers and their privileges from the server's own tables. */
import { shortList } from '../../../src/core/lists.ts'
import { settleAll } from '../../core/settle.ts'
import { type FoundRole, type FoundUser, UNRETAINABLE } from '../found-user.ts'
import { type OwnershipMarker, readMarker } from '../ownership-marker.ts'
import type { Privilege } from '../privilege.ts'
import { identifier } from './client.ts'
import { onReplicaWithoutTable } from './marker-table.ts'
import { accountOf, COLUMNS, DB_HOST_IS_ANY, patternOf, printSql } from './names.ts'
import type { Server } from './server.ts'

interface UserRow {
  readonly name: string
  readonly host: string
  /** The user has SUPER, CREATE USER or MySQL's SYSTEM_USER, directly or through a role. */
  readonly isSuperuser: number
  readonly isLocked: number
  /** The server expires its password by age, through its own interval or through `default_password_lifetime`. */
  readonly hasLifetime: number
  /** The user's own PASSWORD EXPIRE INTERVAL, or zero if it has none. */
  readonly ownLifetimeDays: number
  readonly plugin: string
  readonly requiresOnlyTls: number
  /** The password has not expired and, on MySQL, the user has PASSWORD REQUIRE CURRENT, as a mint leaves it. */
  readonly hasSettings: number
  readonly firstVerifier: string | null
  /** Null if the user has only one way to log in. Empty if the other way is not a password of the usual plugin. */
  readonly secondVerifier: string | null
  readonly note?: string | null
}

interface RoleRow {
  readonly name: string
  readonly role: string
  readonly isDefault: number
}

const withMarkers = (users: string): string => `
  SELECT found.*, note FROM (${users}) found
  LEFT JOIN mintonce.users ON username = CAST(CONVERT(found.name USING utf8mb4) AS BINARY)`

const GRANTS = `SELECT * FROM mysql.db WHERE ${DB_HOST_IS_ANY} AND User IN (?)`
type GrantRow = Readonly<Record<string, string>> & { readonly User: string; readonly Db: string }

export async function findUsers(
  server: Server,
  usernames: readonly string[],
): Promise<Map<string, FoundUser>> {
  const { query, dialect } = server
  const byName = async <Row extends { name: string }>(sql: string | undefined) =>
    Map.groupBy(sql === undefined ? [] : await query<Row>(sql, [usernames]), (row) => row.name)
  const [users, roles, grantRows] = await settleAll([
    byName<UserRow>(withMarkers(dialect.users)).catch((error: unknown) =>
      onReplicaWithoutTable(server, error, () => byName<UserRow>(dialect.users)),
    ),
    byName<RoleRow>(dialect.roles),
    query<GrantRow>(GRANTS, [usernames]),
  ])
  const grants = Map.groupBy(grantRows, (row) => row.User)

  const found = new Map<string, FoundUser>()
  for (const [name, rows] of users) {
    const own = rows.find((row) => row.host === '%')
    const memberships = roles.get(name) ?? []
    const ownGrants = grants.get(name) ?? []
    const privileges = ownGrants
      .filter((row) => isExact(server, row))
      .flatMap((row) => privilegesIn(server, row))
    const toPrivilege = (row: RoleRow): Privilege => ({ memberOf: row.role })
    found.set(name, {
      ineligibility: findIneligibility(server, rows),
      isLocked: rows.every((row) => row.isLocked),
      openHosts: rows.filter((row) => !row.isLocked).map(({ host }) => host),
      ...readPasswords(server, own),
      otherPlugin: own?.plugin === dialect.plugin ? undefined : own?.plugin,
      ...readLifetime(own),
      ...(own?.requiresOnlyTls && { requiresOnlyTls: true }),
      marker: withStoredNames(server, readMarker(rows[0]?.note)),
      actsAs: [],
      privileges: [...memberships.map(toPrivilege), ...privileges],
      wildcardWarning: warnOfWildcard(server, name, ownGrants),
      inactivePrivileges: memberships.filter((row) => !row.isDefault).map(toPrivilege),
    })
  }
  return found
}

/**
 * Reports whether the password expires by age. The operator overrides the server's default (`hasLifetime`), but only
 * warns about an interval that an administrator has set for this user.
 */
function readLifetime(row: UserRow | undefined): Pick<FoundUser, 'hasLifetime' | 'lifetimeWarning'> {
  if (!row?.ownLifetimeDays) return { hasLifetime: Boolean(row?.hasLifetime) }
  const cause = `The user has its own PASSWORD EXPIRE INTERVAL ${row.ownLifetimeDays} DAY.`
  const harm = 'Each password expires at that age, and its Credential does not show this.'
  const sql = `ALTER USER ${accountOf(row.name)} PASSWORD EXPIRE NEVER;`
  const message = `${cause} ${harm} Mint or rotate before then, or run as an administrator: ${sql}`
  return { lifetimeWarning: { message, sql } }
}

type Passwords = Pick<FoundUser, 'verifier' | 'verifiers' | 'whyUnretainable' | 'lacksPasswordSettings'>

/**
 * Reads the passwords of the account at '%', which is `row` if it exists. An empty `verifier` matches no minted password,
 * so that the operator sets the password again.
 */
function readPasswords({ dialect }: Server, row: UserRow | undefined): Passwords {
  if (row === undefined) return { verifier: '' }
  const { name, plugin, hasSettings, firstVerifier, secondVerifier } = row
  const first = firstVerifier ?? ''
  const all = secondVerifier === null ? [first] : [first, secondVerifier]
  if (plugin !== dialect.plugin || !all.every((each) => dialect.retainable.test(each))) {
    const sql = `ALTER USER ${accountOf(name)} ${dialect.manualPasswordClause} 'ITS PRESENT PASSWORD';`
    const whyUnretainable = `The server can keep the user's current password alongside a new one only if the user has the plugin ${dialect.plugin} and no other. Run as an administrator: ${sql}`
    return { verifier: '', verifiers: [UNRETAINABLE], whyUnretainable }
  }
  return {
    verifier: hasSettings && secondVerifier === null ? first : '',
    verifiers: all.filter((each) => each.toLowerCase() !== dialect.noPassword).sort(),
    lacksPasswordSettings: !hasSettings,
  }
}

/** Implements `Connection.findRoles`. On MySQL, a role is an account like any other, and is usually locked. */
export async function findRoles(
  { query, dialect }: Server,
  names: readonly string[],
): Promise<readonly FoundRole[]> {
  const rows = await query<UserRow>(dialect.users, [names])
  return rows.filter((row) => row.host === '%').map(({ name, isLocked }) => ({ name, canLogIn: !isLocked }))
}

/** The verifiers of the accounts with these names, at any host. Never log or show them. */
export async function findVerifiers({ query, dialect }: Server, usernames: readonly string[]) {
  const rows = await query<UserRow>(dialect.users, [usernames])
  return rows.flatMap(({ name, firstVerifier, secondVerifier }) =>
    [firstVerifier, secondVerifier].flatMap((verifier) => (verifier ? { username: name, verifier } : [])),
  )
}

/** The hosts at which this name exists, '%' first. */
export async function findHosts({ query, dialect }: Server, username: string): Promise<readonly string[]> {
  const hosts = (await query<UserRow>(dialect.users, [[username]])).map(({ host }) => host)
  return [...hosts.filter((host) => host === '%'), ...hosts.filter((host) => host !== '%')]
}

const MATCHING = `${GRANTS} AND CAST(CONVERT(? USING utf8mb4) AS BINARY) LIKE CAST(CONVERT(Db USING utf8mb4) AS BINARY)`

/**
 * Returns the privileges that the user has on the database through a wildcard grant, such as `shop%`. The server uses
 * only the most specific matching grant, so the first grant on exactly this database would hide them. Empty if that exists.
 */
export async function findPrivilegesByWildcard(server: Server, username: string, database: string) {
  if (!server.hasWildcards) return []
  const rows = await server.query<GrantRow>(MATCHING, [[username], database])
  if (rows.some((row) => row.Db === patternOf(server, database))) return []
  const firstWildcard = ({ Db }: GrantRow) => Db.replace(/\\./g, 'x').search(/[_%]|$/)
  const [inUse] = rows.toSorted((a, b) => firstWildcard(b) - firstWildcard(a))
  return inUse ? privilegeNamesIn(inUse) : []
}

function findIneligibility(server: Server, rows: readonly UserRow[]): FoundUser['ineligibility'] {
  if (rows.some((row) => row.name === server.adminUser.name)) return 'adminUser'
  if (rows.some((row) => row.isSuperuser)) return 'superuser'
  return rows.some((row) => row.host !== '%') ? 'otherHost' : undefined
}

/**
 * Converts the database names in a marker to lower case if the server stores them that way. A marker may spell a name as
 * the AccountSet does.
 */
function withStoredNames(
  { lowersDatabaseNames }: Server,
  marker: OwnershipMarker | undefined,
): OwnershipMarker | undefined {
  if (marker === undefined || !lowersDatabaseNames) return marker
  const lower = (grant: Privilege) =>
    'database' in grant ? { ...grant, database: grant.database.toLowerCase() } : grant
  return { ...marker, rights: marker.rights?.map(lower) }
}

const privilegeNamesIn = (row: GrantRow): readonly string[] =>
  Object.entries(COLUMNS).flatMap(([privilege, column]) => (row[column] === 'Y' ? privilege : []))

const databaseOf = ({ hasWildcards }: Server, { Db }: GrantRow): string =>
  hasWildcards ? Db.replace(/\\(.)/g, '$1') : Db

/** Whether the grant names exactly one database, without an unescaped wildcard. */
const isExact = (server: Server, row: GrantRow): boolean =>
  patternOf(server, databaseOf(server, row)) === row.Db

const privilegesIn = (server: Server, row: GrantRow): readonly Privilege[] =>
  privilegeNamesIn(row).map((privilege) => ({ privilege, database: databaseOf(server, row) }))

/**
 * The names that cause no wildcard warning. Monitoring tools document their GRANT without escaping the `_`, and no other
 * database has a similar name.
 */
const SYSTEM_SCHEMAS = ['performance_schema', 'information_schema']

/**
 * Returns a warning if the user has grants with wildcards. Most come from a GRANT on a name such as my_app, whose author
 * did not know that `_` is a wildcard.
 */
function warnOfWildcard(
  server: Server,
  username: string,
  grants: readonly GrantRow[],
): FoundUser['wildcardWarning'] {
  const rows = grants.filter((each) => !isExact(server, each) && !SYSTEM_SCHEMAS.includes(each.Db))
  if (rows.length === 0) return undefined
  const patterns = shortList(rows.map(({ Db }) => identifier(Db)))
  const what = `The user also has a grant on ${patterns}, which reaches other databases too, because _ and % are wildcards there.`
  // Without a grant on exactly its database, the user may depend on the wildcard grants, so do not suggest revoking them.
  const hasExactGrant = grants.some(
    (each) => isExact(server, each) && databaseOf(server, each) === server.endpoint.database,
  )
  if (!hasExactGrant) return { message: what }
  const sql = printSql(rows.flatMap((row) => toRevokeAll(username, row)))
  return { message: `${what} If the user needs none of those, run as an administrator: ${sql}`, sql }
}

/** Returns the statements that revoke a grant. The grant option needs its own, because ALL PRIVILEGES omits it. */
const toRevokeAll = (username: string, { Db, Grant_priv }: GrantRow): readonly string[] =>
  ['ALL PRIVILEGES', ...(Grant_priv === 'Y' ? ['GRANT OPTION'] : [])].map(
    (privileges) => `REVOKE ${privileges} ON ${identifier(Db)}.* FROM ${accountOf(username)}`,
  )
