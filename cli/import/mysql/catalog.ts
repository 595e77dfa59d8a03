/** A snapshot of the server's accounts and of the settings that determine their privileges. */
import { isOwnDatabase } from '../../../controllers/databases/access.ts'
import { Denied } from '../../../controllers/databases/errors.ts'
import type { Query } from '../../../controllers/databases/mysql/client.ts'
import { accountOf, PRIVILEGES } from '../../../controllers/databases/mysql/names.ts'
import { matchesPattern } from '../../../controllers/databases/mysql/patterns.ts'
import { ImportError } from '../findings.ts'
import { type MysqlAccount, readAccounts, toSql } from './accounts.ts'
import { type AccountName, type Grants, parseGrants } from './grants.ts'
import type { HostRules, MysqlEngine } from './patterns.ts'

export interface Catalog extends HostRules {
  readonly query: Query
  /** The account of this session. */
  readonly admin: AccountName
  readonly accounts: readonly MysqlAccount[]
  /** The application's databases, as the server spells them. */
  readonly databases: readonly string[]
  /**
   * The databases that the admin user sees, without the server's own. The server hides one on which it has no
   * privilege.
   */
  readonly visibleDatabases: readonly string[]
  /** Whether % and _ are wildcards in a grant. They are ordinary characters if `partial_revokes` is on. */
  readonly hasWildcards: boolean
  readonly lowersDatabaseNames: boolean
  /** Reads the grants of an account. Without one, it reads those of this session, with its active roles. */
  readonly readGrants: (account?: AccountName) => Promise<Grants>
}

const SETTINGS = `
  SHOW GLOBAL VARIABLES WHERE Variable_name IN ('partial_revokes', 'lower_case_table_names', 'skip_name_resolve')`

/** The privileges on a database that only MariaDB has, by their columns in mysql.db. An entry cannot name them. */
const MARIADB_PRIVILEGES = {
  Delete_history_priv: 'DELETE HISTORY',
  Show_create_routine_priv: 'SHOW CREATE ROUTINE',
}

export async function readCatalog(
  query: Query,
  engine: MysqlEngine,
  databases: readonly string[],
): Promise<Catalog> {
  const readColumn = async (sql: string) =>
    (await query<object>(sql)).map((row) => String(Object.values(row)[0]))
  const [currentUser = ''] = await readColumn('SELECT CURRENT_USER()')
  const [, name = '', host = ''] = /^(.*)@(.*)$/s.exec(currentUser) ?? []
  const accounts = await readAccounts(query, engine).catch((error: unknown) => {
    if (!(error instanceof Denied)) throw error
    const admin = accountOf(name, host)
    throw new ImportError(
      `the user ${admin} may not read the server's users. Give an administrator's Secret in --admin-secret, or add --admin-user root if the Secret has its password too. For a least-privilege admin user, run as an administrator: GRANT SELECT ON mysql.* TO ${admin};`,
    )
  })

  const rows = await query<{ Variable_name: string; Value: string }>(SETTINGS)
  const settings = new Map(rows.map((row) => [row.Variable_name, row.Value]))
  const lowersDatabaseNames = settings.get('lower_case_table_names') !== '0'
  const columns = await readColumn('SHOW COLUMNS FROM mysql.db')
  const extras = Object.entries(MARIADB_PRIVILEGES).filter(([column]) => columns.includes(column))
  const allOnDatabase = [...PRIVILEGES, ...extras.map(([, privilege]) => privilege)]
  return {
    query,
    engine,
    admin: { name, host },
    accounts,
    databases: lowersDatabaseNames ? databases.map((each) => each.toLowerCase()) : databases,
    visibleDatabases: (await readColumn('SHOW DATABASES')).filter((each) => !isOwnDatabase(each)),
    hasWildcards: settings.get('partial_revokes') !== 'ON',
    resolvesNames: settings.get('skip_name_resolve') !== 'ON',
    lowersDatabaseNames,
    readGrants: async (account) =>
      parseGrants(
        await readColumn(account ? `SHOW GRANTS FOR ${toSql(account)}` : 'SHOW GRANTS'),
        allOnDatabase,
      ),
  }
}

/** Whether a grant on this pattern applies to the database. */
export const coversDatabase = (
  { hasWildcards }: Pick<Catalog, 'hasWildcards'>,
  pattern: string,
  database: string,
) => (hasWildcards ? matchesPattern(pattern, database) : pattern === database)
