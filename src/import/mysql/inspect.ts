/** Reads the users of MySQL or MariaDB, and their privileges. The number of queries is fixed, and none returns a verifier's column. */
import { Denied, Rejection } from '../../operator/servers/errors.ts'
import { identifier, openClient, type Query } from '../../operator/servers/mysql/client.ts'
import { COLUMNS, PRIVILEGES } from '../../operator/servers/mysql/names.ts'
import { readMarker } from '../../operator/servers/ownership-marker.ts'
import type { ConnectedServer } from '../connect.ts'
import { type Findings, ImportError, type Sessions, type User } from '../findings.ts'
import { countOf, listOf } from '../wording.ts'
import { exactnessOf, type Grant, matches, readGrants } from './grants.ts'

export interface MysqlUser extends User {
  readonly host: string
  /** The server can keep its password beside a minted one. */
  readonly hasUsualPlugin: boolean
  /** Those that an entry can name, for each of the application's databases. */
  readonly privileges: readonly (readonly string[])[]
  /** The privileges that an entry cannot express, such as "the role admin". */
  readonly otherPrivileges: readonly string[]
  /** Those that it has only through a pattern, which the operator's grant on the exact name will hide. */
  readonly hiddenPrivileges: readonly string[]
}

interface AdminUser {
  readonly name: string
  /** NAME@HOST, in SQL. */
  readonly account: string
  readonly grants: readonly Grant[]
  readonly hasActiveRole: boolean
  /** That of a managed service, which ends a session. */
  readonly hasKillProcedure: boolean
  readonly hasMarkerTable: boolean
}

export interface MysqlFindings extends Findings {
  readonly users: readonly MysqlUser[]
  /** Of all users, also of those that are locked or have no privilege here. */
  readonly accounts: readonly Account[]
  readonly admin: AdminUser
  readonly hasWildcards: boolean
}

interface Account {
  readonly User: string
  readonly Host: string
}
type Flags = Account & Readonly<Record<string, string>>
type UserRow = Flags & { readonly plugin: string; readonly isLocked: number }

const GLOBAL = { ...COLUMNS, SUPER: 'Super_priv', 'CREATE USER': 'Create_user_priv' }
/** What a row of mysql.db can have apart from the privileges that an entry can name. */
const UNNAMED = {
  'GRANT OPTION': 'Grant_priv',
  'DELETE HISTORY': 'Delete_history_priv',
  'SHOW CREATE ROUTINE': 'Show_create_routine_priv',
}

const COLUMN_LIST = Object.values(GLOBAL).join(', ')

/** MariaDB's view mysql.user shows neither a lock nor a second way to log in. */
const DIALECTS = {
  mysql: {
    title: 'MySQL',
    users: `SELECT User, Host, plugin, account_locked = 'Y' AS isLocked, ${COLUMN_LIST} FROM mysql.user`,
    roles: 'SELECT TO_USER AS User, TO_HOST AS Host, FROM_USER AS role FROM mysql.role_edges',
    plugin: 'caching_sha2_password',
  },
  mariadb: {
    title: 'MariaDB',
    users: `SELECT User, Host, IF(JSON_EXISTS(Priv, '$.auth_or[1]'), 'several', JSON_VALUE(Priv, '$.plugin')) AS plugin,
        JSON_CONTAINS(Priv, 'true', '$.account_locked') IS TRUE OR JSON_EXISTS(Priv, '$.is_role') AS isLocked, ${COLUMN_LIST}
      FROM mysql.user JOIN mysql.global_priv USING (User, Host)`,
    roles: 'SELECT User, Host, Role AS role FROM mysql.roles_mapping',
    plugin: 'mysql_native_password',
  },
}

const SERVER = `
  SELECT CURRENT_USER() AS login, VERSION() AS version, IFNULL(CURRENT_ROLE(), 'NONE') <> 'NONE' AS hasActiveRole,
    EXISTS (SELECT 1 FROM information_schema.ROUTINES
      WHERE ROUTINE_SCHEMA = 'mysql' AND ROUTINE_NAME IN ('rds_kill', 'az_kill')) AS hasKillProcedure`

const ON_OBJECTS = `
  SELECT User, Host, Db, 'tables' AS kind FROM mysql.tables_priv UNION SELECT User, Host, Db, 'routines' FROM mysql.procs_priv`

const SESSIONS = `
  SELECT USER AS username, DB AS \`database\`, REGEXP_REPLACE(HOST, ':[0-9]+$', '') AS address, COUNT(*) AS count
  FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID() GROUP BY 1, 2, 3 ORDER BY 1, 2, 3`

const TABLES = `
  SELECT TABLE_SCHEMA AS name, COUNT(*) AS count FROM information_schema.TABLES WHERE TABLE_SCHEMA IN (?) GROUP BY 1`

const MARKERS = 'SELECT CONVERT(username USING utf8mb4) AS username, note FROM mintonce.users'

export async function inspectMysql(
  { endpoint, host }: ConnectedServer,
  databases: readonly string[],
): Promise<MysqlFindings> {
  const { query, close } = await openClient(endpoint, host)
  try {
    await query("SET NAMES utf8mb4, SESSION sql_mode = ''")
    await query('SET SESSION TRANSACTION READ ONLY')
    return await inspect(query, DIALECTS[endpoint.engine === 'mysql' ? 'mysql' : 'mariadb'], databases)
  } finally {
    close()
  }
}

type Dialect = (typeof DIALECTS)['mysql']

async function inspect(query: Query, dialect: Dialect, names: readonly string[]): Promise<MysqlFindings> {
  const [server = {}] = await query<Readonly<Record<string, string | number>>>(SERVER)
  const [, name = '', adminHost = ''] = /^(.*)@(.*)$/s.exec(String(server.login)) ?? []
  const account = `${identifier(name)}@${identifier(adminHost)}`
  const rows = await query<UserRow>(dialect.users).catch((error: unknown) => {
    if (!(error instanceof Denied)) throw error
    throw new ImportError(
      `the user ${account} may not read the server's users. Give an administrator's Secret in --admin-secret, or add --admin-user root if the Secret has its password too. For a login of the operator's, run as an administrator: GRANT SELECT ON mysql.* TO ${account};`,
    )
  })
  const settings = await readSettings(query)
  const hasWildcards = settings.get('partial_revokes') !== 'ON'
  const databases =
    settings.get('lower_case_table_names') === '0' ? names : names.map((each) => each.toLowerCase())
  const grants = readGrants((await query<object>('SHOW GRANTS')).map((row) => String(Object.values(row)[0])))
  await requireDatabases(query, databases, account)

  const markers = await query<{ username: string; note: string }>(MARKERS).catch((error: unknown) => {
    if (!(error instanceof Rejection)) throw error
  })
  const tables = await query<{ name: string; count: number }>(TABLES, [databases])
  const grantTables: GrantTables = {
    databases,
    hasWildcards,
    rows,
    plugin: dialect.plugin,
    owners: new Map(markers?.map(({ username, note }) => [username, readMarker(note)?.owner])),
    onDatabases: await query('SELECT * FROM mysql.db'),
    onObjects: await query(ON_OBJECTS),
    roles: await query(dialect.roles),
  }
  const countTables = (database: string) => tables.find((each) => each.name === database)?.count ?? 0
  return {
    version: `${dialect.title} ${String(server.version).split('-')[0]}`,
    contents: databases.map((each) => `${each} has ${countOf(countTables(each), 'table')}`),
    users: rows.filter(({ isLocked }) => !isLocked).flatMap((row) => toUser(row, grantTables) ?? []),
    sessions: (await query<Sessions>(SESSIONS)).map((each) => ({
      ...each,
      address: toAddress(each.address),
    })),
    takenNames: rows.map(({ User }) => User),
    accounts: rows.map(({ User, Host }) => ({ User, Host })),
    hasWildcards,
    admin: {
      name,
      account,
      grants,
      hasMarkerTable: markers !== undefined,
      hasActiveRole: Boolean(server.hasActiveRole),
      hasKillProcedure: Boolean(server.hasKillProcedure),
    },
  }
}

async function readSettings(query: Query): Promise<ReadonlyMap<string, string>> {
  const sql = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('partial_revokes', 'lower_case_table_names')"
  const rows = await query<{ Variable_name: string; Value: string }>(sql)
  return new Map(rows.map((row) => [row.Variable_name, row.Value]))
}

/** The server hides a database on which the admin user has no privilege. */
async function requireDatabases(query: Query, databases: readonly string[], account: string): Promise<void> {
  const visible = (await query<{ Database: string }>('SHOW DATABASES')).map((row) => row.Database)
  const missing = databases.find((name) => !visible.includes(name))
  if (missing === undefined) return
  const grant = `GRANT ALL ON ${identifier(missing.replace(/[\\_%]/g, '\\$&'))}.* TO ${account} WITH GRANT OPTION;`
  throw new ImportError(
    `the login sees no database ${identifier(missing)}, only ${listOf(visible)}: correct --database or --additional-databases. If it exists, run as an administrator: ${grant}`,
  )
}

/** Unless skip_name_resolve is on, the server shows a pod by a name such as 10-244-0-7.web.shop.svc. */
const toAddress = (host: string | null): string | null =>
  host?.replace(/^(\d+)-(\d+)-(\d+)-(\d+)\..*/, '$1.$2.$3.$4').replace(/^::ffff:/, '') || null

interface GrantTables {
  readonly databases: readonly string[]
  readonly hasWildcards: boolean
  readonly plugin: string
  readonly rows: readonly UserRow[]
  readonly owners: ReadonlyMap<string, string | undefined>
  readonly onDatabases: readonly (Flags & { readonly Db: string })[]
  readonly onObjects: readonly (Account & { readonly Db: string; readonly kind: string })[]
  readonly roles: readonly (Account & { readonly role: string })[]
}

const heldIn = (row: Flags | undefined, columns: Readonly<Record<string, string>>): readonly string[] =>
  Object.keys(columns).filter((privilege) => row?.[columns[privilege] ?? ''] === 'Y')

/** Undefined if the user has no privilege that could reach the application's databases. */
function toUser(row: UserRow, grantTables: GrantTables): MysqlUser | undefined {
  const { databases, hasWildcards } = grantTables
  const isOwn = ({ User, Host }: Account) => User === row.User && Host === row.Host
  const own = grantTables.onDatabases.filter(isOwn).toSorted((a, b) => exactnessOf(b.Db) - exactnessOf(a.Db))
  const inEffect = databases.map((name) => own.find(({ Db }) => matches(Db, name, hasWildcards)))
  const privileges = inEffect.map((grant) => heldIn(grant, COLUMNS))
  const global = heldIn(row, COLUMNS)
  const roles = grantTables.roles.filter(isOwn).map(({ role }) => role)
  const onObjects = grantTables.onObjects.filter(isOwn)
  const isHere = ({ Db }: { Db: string }) => databases.includes(Db)
  if ([...privileges.flat(), ...global, ...roles, ...onObjects.filter(isHere)].length === 0) return undefined

  const isPattern = (grant: Flags) => hasWildcards && exactnessOf(grant.Db ?? '') < Number.MAX_SAFE_INTEGER
  const patterns = inEffect.flatMap((grant) => (grant && isPattern(grant) ? grant : []))
  const otherPrivileges = [
    ...(global.length > 0 ? [`${describeList(global)} on all databases`] : []),
    ...own.filter((grant) => patterns.includes(grant) || !inEffect.includes(grant)).map(describeGrant),
    ...onObjects.map(({ Db, kind }) => `rights on single ${kind} of ${Db}`),
    ...roles.map((role) => `the role ${role}`),
  ]
  const isAdministrator = administers(row, grantTables)
  const [here = []] = privileges
  return {
    name: row.User,
    host: row.Host,
    account: `${row.User}@${row.Host}`,
    isAdministrator,
    privilegeSummary: isAdministrator ? 'administrator' : describeList(here) || (otherPrivileges[0] ?? ''),
    managedBy: row.Host === '%' ? grantTables.owners.get(row.User) : undefined,
    hasUsualPlugin: row.plugin === grantTables.plugin,
    privileges,
    otherPrivileges,
    hiddenPrivileges: patterns.flatMap((grant) => heldIn(grant, UNNAMED)),
  }
}

/** Also through its roles, at any depth. */
function administers(user: UserRow, { rows, roles }: GrantTables): boolean {
  const connected = new Set([user])
  for (const { User, Host } of connected) {
    const names = roles.filter((each) => each.User === User && each.Host === Host).map(({ role }) => role)
    for (const row of rows) if (names.includes(row.User)) connected.add(row)
  }
  return [...connected].some((row) => row.Super_priv === 'Y' || row.Create_user_priv === 'Y')
}

const describeList = (privileges: readonly string[]): string =>
  privileges.length === PRIVILEGES.length ? 'ALL' : listOf(privileges)

const describeGrant = (grant: Flags): string => `${describeList(heldIn(grant, COLUMNS))} on ${grant.Db}`
