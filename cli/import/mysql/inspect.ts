/** Lists the users of MySQL or MariaDB that can reach the application's databases, and their sessions. */

import { Rejection } from '../../../controllers/databases/errors.ts'
import { identifier, type Query } from '../../../controllers/databases/mysql/client.ts'
import { PRIVILEGES, patternOf } from '../../../controllers/databases/mysql/names.ts'
import { readMarker } from '../../../controllers/databases/ownership-marker.ts'
import { countOf } from '../../../src/core/text.ts'
import type { Findings, Sessions, User } from '../findings.ts'
import { stopFor } from '../stops.ts'
import { listOf } from '../wording.ts'
import { expandRoles, heldIn, isAdministrator, type MysqlAccount, toSql, toTitle } from './accounts.ts'
import { type Catalog, coversDatabase } from './catalog.ts'
import { bestOf, rankPattern } from './patterns.ts'

export interface MysqlFindings extends Findings {
  readonly hasMarkerTable: boolean
}

type GrantRow = Readonly<Record<string, string>> & {
  readonly User: string
  readonly Host: string
  readonly Db: string
}

interface GrantTables {
  readonly onDatabases: readonly GrantRow[]
  readonly onObjects: readonly GrantRow[]
}

const TITLES = { mysql: 'MySQL', mariadb: 'MariaDB' }

const ON_OBJECTS =
  'SELECT User, Host, Db FROM mysql.tables_priv UNION SELECT User, Host, Db FROM mysql.procs_priv'

const SESSIONS = `
  SELECT USER AS username, DB AS \`database\`, REGEXP_REPLACE(HOST, ':[0-9]+$', '') AS address, COUNT(*) AS count
  FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID() GROUP BY 1, 2, 3 ORDER BY 1, 2, 3`

const TABLES = `
  SELECT TABLE_SCHEMA AS name, COUNT(*) AS count FROM information_schema.TABLES WHERE TABLE_SCHEMA IN (?) GROUP BY 1`

const MARKERS = 'SELECT CONVERT(username USING utf8mb4) AS username, note FROM mintonce.users'

/**
 * Reads the users, sessions and table counts of the server. The number of queries does not depend on the number of
 * users.
 */
export async function inspectMysql(catalog: Catalog): Promise<MysqlFindings> {
  const { query, databases, accounts } = catalog
  requireDatabases(catalog)
  const [server] = await query<{ version: string }>('SELECT VERSION() AS version')
  const markers = await query<{ username: string; note: string }>(MARKERS).catch((error: unknown) => {
    if (!(error instanceof Rejection)) throw error
  })
  const owners = new Map(markers?.map(({ username, note }) => [username, readMarker(note)?.owner]))
  const tables = await query<{ name: string; count: number }>(TABLES, [databases])
  const countTables = (database: string) => tables.find((each) => each.name === database)?.count ?? 0
  const sessions = await readSessions(query)
  const grantTables: GrantTables = {
    onDatabases: await query('SELECT * FROM mysql.db'),
    onObjects: await query(ON_OBJECTS),
  }

  const toUser = (account: MysqlAccount): User | readonly [] => {
    const isAdmin = isAdministrator(accounts, account)
    // A grant to PUBLIC or a mandatory role applies to every user, so only a session shows who depends on it.
    const hasSession = sessions.some(
      (each) => each.username === account.name && databases.includes(each.database ?? ''),
    )
    const summary = isAdmin ? 'administrator' : summarizePrivileges(catalog, grantTables, account)
    if (summary === undefined && !hasSession) return []
    return {
      name: account.name,
      account: toTitle(account),
      isAdministrator: isAdmin,
      privilegeSummary: summary ?? 'no grants of its own',
      managedBy: account.host === '%' ? owners.get(account.name) : undefined,
    }
  }
  return {
    version: `${TITLES[catalog.engine]} ${server?.version.split('-')[0]}`,
    contents: databases.map((each) => `${each} has ${countOf(countTables(each), 'table')}`),
    users: accounts.filter(({ name, isLocked }) => name !== '' && !isLocked).flatMap(toUser),
    sessions,
    takenNames: accounts.map(({ name }) => name),
    hasMarkerTable: markers !== undefined,
  }
}

function requireDatabases(catalog: Catalog): void {
  const { databases, visibleDatabases, admin } = catalog
  const others = visibleDatabases.length > 0 ? `, only ${listOf(visibleDatabases)}` : ''
  function describe(missing: string): string {
    const grant = `GRANT ALL ON ${identifier(patternOf(catalog, missing))}.* TO ${toSql(admin)} WITH GRANT OPTION;`
    return `the admin user sees no database ${identifier(missing)}${others}: correct --database or --additional-databases. If it exists, run as an administrator: ${grant}`
  }
  stopFor(databases.filter((name) => !visibleDatabases.includes(name)).map(describe))
}

export const readSessions = async (query: Query): Promise<readonly Sessions[]> =>
  (await query<Sessions>(SESSIONS)).map((each) => ({ ...each, address: toAddress(each.address) }))

/**
 * Returns the client's IP address where the host shows it, and otherwise the host. Unless skip_name_resolve is on, the
 * server shows a pod by a name such as 10-244-0-7.web.shop.svc.
 */
const toAddress = (host: string | null): string | null =>
  host?.replace(/^(\d+)-(\d+)-(\d+)-(\d+)\..*/, '$1.$2.$3.$4').replace(/^::ffff:/, '') || null

/**
 * Summarizes the account's privileges in the application's databases. Undefined if neither the account nor any of its
 * roles has any.
 */
function summarizePrivileges(
  catalog: Catalog,
  tables: GrantTables,
  account: MysqlAccount,
): string | undefined {
  const own = summarizeOwnPrivileges(catalog, tables, account)
  if (own !== undefined) return own
  const role = expandRoles(catalog.accounts, account.roles).find((each) =>
    summarizeOwnPrivileges(catalog, tables, each),
  )
  return role && `the role ${role.name}`
}

function summarizeOwnPrivileges(
  catalog: Catalog,
  tables: GrantTables,
  account: MysqlAccount,
): string | undefined {
  const isOwn = ({ User, Host }: GrantRow) => User === account.name && Host === account.host
  const own = tables.onDatabases.filter(isOwn)
  const inEffect = catalog.databases.flatMap((database) =>
    bestOf(
      own.filter(({ Db }) => coversDatabase(catalog, Db, database)),
      ({ Db }) => rankPattern(catalog.engine, Db),
    ),
  )
  const onDatabase = inEffect.map(heldIn).find(({ length }) => length > 0)
  if (onDatabase) return describeList(onDatabase)
  if (account.onAllDatabases.length > 0) return `${describeList(account.onAllDatabases)} on all databases`
  const hasObjects = tables.onObjects.some((row) => isOwn(row) && catalog.databases.includes(row.Db))
  return hasObjects ? 'privileges on single tables or routines' : undefined
}

const describeList = (privileges: readonly string[]): string =>
  privileges.length === PRIVILEGES.length ? 'ALL' : listOf(privileges)
