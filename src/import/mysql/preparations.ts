/** The SQL that an administrator must run before the operator can serve the proposed AccountSet. */
import { expandPrivilege } from '../../operator/servers/index.ts'
import { LEVEL_PRIVILEGES } from '../../operator/servers/mysql/access.ts'
import { identifier } from '../../operator/servers/mysql/client.ts'
import { CREATE_TABLE } from '../../operator/servers/mysql/marker-table.ts'
import { PRIVILEGES, patternOf } from '../../operator/servers/mysql/names.ts'
import type { Entry, Request } from '../plan.ts'
import { distinct } from '../wording.ts'
import { matches } from './grants.ts'
import type { MysqlFindings } from './inspect.ts'

/** The operator's own check would do, but it creates the table of ownership markers. */
export function findPreparations(
  { admin, hasWildcards }: MysqlFindings,
  { server, databases }: Request,
  entries: readonly Entry[],
): readonly string[] {
  const { account, grants } = admin
  const global = grants.filter(({ pattern }) => pattern === undefined)
  const has = (privilege: string) =>
    global.some(({ privileges }) => privileges.includes(privilege) || privileges.includes('ALL'))
  const on = (database: string) =>
    grants.filter(({ pattern }) => pattern === undefined || matches(pattern, database, hasWildcards))

  const connectionAdmin = server.engine === 'mysql' ? 'CONNECTION_ADMIN' : 'CONNECTION ADMIN'
  // From MariaDB 11 on, SUPER no longer includes that privilege.
  const superKills = server.engine === 'mysql' && has('SUPER')
  const needsKill = !superKills && !admin.hasKillProcedure && !server.allowOpenSessions
  const missing = ['CREATE USER', 'PROCESS', ...(needsKill ? [connectionAdmin] : [])].filter(
    (each) => !has(each),
  )
  const kills = !superKills && (needsKill || has(connectionAdmin))
  const lacksRole = server.engine === 'mysql' && kills && !admin.hasActiveRole
  const mayCreateMarkerTable = on('mintonce').some(({ privileges }) => privileges.includes('CREATE'))

  const words = entries.flatMap(({ account: { access, privileges } }) =>
    access ? LEVEL_PRIVILEGES[access] : (privileges ?? []),
  )
  const handedOut = distinct(words.flatMap((word) => expandPrivilege(PRIVILEGES, word)))
  const mayGrant = (database: string) =>
    on(database).some(({ hasGrantOption }) => hasGrantOption) &&
    handedOut.every((each) => on(database).some(({ privileges }) => privileges.includes(each)))
  const closed = handedOut.length > 0 ? databases.filter((database) => !mayGrant(database)) : []

  return [
    ...(missing.length > 0 ? [`GRANT ${missing.join(', ')} ON *.* TO ${account};`] : []),
    ...(lacksRole ? giveActiveRole(account) : []),
    ...(admin.hasMarkerTable || mayCreateMarkerTable ? [] : createMarkerTable(account)),
    ...closed.map(
      (name) =>
        `GRANT ALL ON ${identifier(patternOf({ hasWildcards }, name))}.* TO ${account} WITH GRANT OPTION;`,
    ),
  ]
}

/** Without one, ending a session can deadlock MySQL. */
const giveActiveRole = (account: string): readonly string[] => [
  'CREATE ROLE IF NOT EXISTS mintonce_role;',
  `GRANT mintonce_role TO ${account};`,
  `SET DEFAULT ROLE mintonce_role TO ${account};`,
]

const createMarkerTable = (account: string): readonly string[] => [
  'CREATE DATABASE IF NOT EXISTS mintonce;',
  `${CREATE_TABLE.replace(/\s+/g, ' ')};`,
  `GRANT SELECT, INSERT, UPDATE ON mintonce.users TO ${account};`,
]
