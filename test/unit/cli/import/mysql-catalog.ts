/** A MariaDB server with one application user, for the tests that need a plan but no real server. */
import type { MysqlAccount } from '../../../../cli/import/mysql/accounts.ts'
import type { Catalog } from '../../../../cli/import/mysql/catalog.ts'
import { decideForMysql } from '../../../../cli/import/mysql/decide.ts'
import { parseGrants } from '../../../../cli/import/mysql/grants.ts'
import type { MysqlFindings } from '../../../../cli/import/mysql/inspect.ts'
import type { Plan, Request } from '../../../../cli/import/plan.ts'
import { PRIVILEGES } from '../../../../controllers/databases/mysql/names.ts'

export interface MysqlServer extends MysqlFindings {
  readonly account: MysqlAccount
}

/** The user has all privileges on the database `shop`. */
export function mysql(changes: Partial<MysqlAccount> = {}): MysqlServer {
  const account: MysqlAccount = {
    name: 'app',
    host: '%',
    isLocked: false,
    hasUsualPlugin: true,
    hasTwoPasswords: false,
    secondPasswordProblem: undefined,
    hasAdminPrivilege: false,
    onAllDatabases: [],
    roles: [],
    defaultRoles: [],
    tls: undefined,
    limits: [],
    ...changes,
  }
  const { name, host, hasAdminPrivilege: isAdministrator } = account
  return {
    version: 'MariaDB 10.11',
    contents: [],
    users: [
      { name, account: `${name}@${host}`, isAdministrator, privilegeSummary: 'ALL', managedBy: undefined },
    ],
    sessions: [],
    takenNames: [name],
    hasMarkerTable: false,
    account,
  }
}

export function planForMysql(server: MysqlServer, request: Request): Promise<Plan> {
  const catalog: Catalog = {
    query: async () => [],
    engine: 'mariadb',
    admin: { name: 'root', host: '%' },
    accounts: [server.account],
    databases: request.databases,
    visibleDatabases: request.databases,
    hasWildcards: true,
    resolvesNames: false,
    lowersDatabaseNames: false,
    async readGrants(account) {
      const ofUser = 'GRANT ALL PRIVILEGES ON `shop`.* TO `app`@`%`'
      return parseGrants(
        [account ? ofUser : 'GRANT ALL PRIVILEGES ON *.* TO `root`@`%` WITH GRANT OPTION'],
        PRIVILEGES,
      )
    },
  }
  return decideForMysql(catalog, server, request)
}
