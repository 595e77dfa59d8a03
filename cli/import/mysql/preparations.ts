/** The SQL that an administrator must run before the operator can serve the proposed AccountSet. */
import { identifier } from '../../../controllers/databases/mysql/client.ts'
import { CREATE_TABLE } from '../../../controllers/databases/mysql/marker-table.ts'
import { accountOf, patternOf } from '../../../controllers/databases/mysql/names.ts'
import type { Entry, Request } from '../plan.ts'
import { distinct } from '../wording.ts'
import { toSql } from './accounts.ts'
import { type Catalog, coversDatabase } from './catalog.ts'
import { expandSpec } from './copy.ts'
import type { Grant } from './grants.ts'
import type { MysqlFindings } from './inspect.ts'
import { toPrintable } from './sql.ts'

/**
 * Reads whether the session has an active role, and whether the server has a managed service's procedure that
 * terminates a session.
 */
const SESSION = `
  SELECT IFNULL(CURRENT_ROLE(), 'NONE') <> 'NONE' AS hasActiveRole,
    EXISTS (SELECT 1 FROM information_schema.ROUTINES
      WHERE ROUTINE_SCHEMA = 'mysql' AND ROUTINE_NAME IN ('rds_kill', 'az_kill')) AS hasKillProcedure`

const includes = (grants: readonly Grant[], privilege: string): boolean =>
  grants.some(({ privileges }) => privileges.includes(privilege) || privileges.includes('ALL PRIVILEGES'))

/**
 * Returns the SQL that gives the admin user what it lacks for these entries. The operator's own check cannot be used,
 * because it creates the table of ownership markers.
 */
export async function findPreparations(
  catalog: Catalog,
  { hasMarkerTable }: MysqlFindings,
  { server }: Request,
  entries: readonly Entry[],
): Promise<readonly string[]> {
  const isMysql = catalog.engine === 'mysql'
  const account = toSql(catalog.admin)
  const [session] = await catalog.query<{ hasActiveRole: number; hasKillProcedure: number }>(SESSION)
  const own = await catalog.readGrants()
  const grants = own.grants.filter(({ isRevoke }) => !isRevoke)
  const global = grants.filter(({ level }) => level === 'global')
  const has = (privilege: string) => includes(global, privilege)
  const on = (name: string) => [
    ...global,
    ...grants.filter(
      ({ level, database = '' }) => level === 'database' && coversDatabase(catalog, database, name),
    ),
  ]

  const connectionAdmin = isMysql ? 'CONNECTION_ADMIN' : 'CONNECTION ADMIN'
  // From MariaDB 11 on, SUPER no longer includes that privilege.
  const superKills = isMysql && has('SUPER')
  const needsKill = !superKills && !session?.hasKillProcedure && !server.allowOpenSessions
  const missing = ['CREATE USER', 'PROCESS', ...(needsKill ? [connectionAdmin] : [])].filter(
    (each) => !has(each),
  )
  const kills = !superKills && (needsKill || has(connectionAdmin))
  const lacksRole = isMysql && kills && !session?.hasActiveRole

  const handedOut = distinct(entries.flatMap((entry) => expandSpec(entry.account)))
  const mayGrant = (database: string) =>
    on(database).some(({ hasGrantOption }) => hasGrantOption) &&
    handedOut.every((each) => includes(on(database), each))
  const closed = handedOut.length > 0 ? catalog.databases.filter((database) => !mayGrant(database)) : []
  const mayGrantRole = (role: string) =>
    has('SUPER') ||
    has('ROLE_ADMIN') ||
    own.roles.some(({ name, hasAdminOption }) => name === role && hasAdminOption)
  const closedRoles = distinct(entries.flatMap((entry) => entry.account.memberOf ?? [])).filter(
    (role) => !mayGrantRole(role),
  )

  const statements = [
    ...(missing.length > 0 ? [`GRANT ${missing.join(', ')} ON *.* TO ${account}`] : []),
    ...(lacksRole ? giveActiveRole(account) : []),
    ...(hasMarkerTable || includes(on('mintonce'), 'CREATE') ? [] : createMarkerTable(account)),
    ...closed.map(
      (name) => `GRANT ALL ON ${identifier(patternOf(catalog, name))}.* TO ${account} WITH GRANT OPTION`,
    ),
    ...closedRoles.map((role) => `GRANT ${accountOf(role)} TO ${account} WITH ADMIN OPTION`),
  ]
  return statements.map(toPrintable)
}

/** Returns the SQL that gives the account an active role. Without one, terminating a session can deadlock MySQL. */
const giveActiveRole = (account: string): readonly string[] => [
  'CREATE ROLE IF NOT EXISTS mintonce_role',
  `GRANT mintonce_role TO ${account}`,
  `SET DEFAULT ROLE mintonce_role TO ${account}`,
]

const createMarkerTable = (account: string): readonly string[] => [
  'CREATE DATABASE IF NOT EXISTS mintonce',
  CREATE_TABLE.replace(/\s+/g, ' '),
  `GRANT SELECT, INSERT, UPDATE ON mintonce.users TO ${account}`,
]
