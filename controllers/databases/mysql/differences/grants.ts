/** Reads and prints the grants of some users and roles, from global to column level. PROXY grants are left out. */
import { identifier } from '../client.ts'
import { bytes, COLUMNS, DB_HOST_IS_ANY } from '../names.ts'
import type { GrantSource, Server } from '../server.ts'

export interface GrantRow {
  readonly grantee: string
  readonly grantLevel: Grant['level']
  readonly grantDatabase: string
  readonly grantObject: string
  readonly grantColumn: string
  /** A comma-separated list. */
  readonly grantPrivileges: string
  readonly grantIsOwn?: number
}

/** One privilege. The names that do not apply to its level are empty. */
export interface Grant {
  readonly grantee: string
  /** `ROLE` stands for a user's default role on MariaDB. */
  readonly level: 'GLOBAL' | 'DATABASE' | 'TABLE' | 'COLUMN' | 'ROLE' | RoutineType
  /** At the level DATABASE, this is a pattern. */
  readonly database: string
  /** The name of the table, the routine or the role. */
  readonly object: string
  readonly column: string
  readonly privilege: string
  /** The server has granted it automatically, because the grantee created the routine. */
  readonly isOwn?: true
}

type RoutineType = 'FUNCTION' | 'PROCEDURE' | 'PACKAGE' | 'PACKAGE BODY'

/**
 * The global privileges to compare, and their columns in mysql.user. Administrative ones, such as SHUTDOWN, are omitted.
 * A user with SUPER or CREATE USER gets no password from the operator anyway.
 */
const GLOBAL_COLUMNS: Readonly<Record<string, string>> = {
  ...COLUMNS,
  FILE: 'File_priv',
  PROCESS: 'Process_priv',
  RELOAD: 'Reload_priv',
  'REPLICATION CLIENT': 'Repl_client_priv',
  'REPLICATION SLAVE': 'Repl_slave_priv',
  'SHOW DATABASES': 'Show_db_priv',
}

const listOf = (columns: Readonly<Record<string, string>>): string => {
  const names = Object.entries(columns).map(
    ([privilege, column]) => `IF(CAST(${column} AS BINARY) = 'Y', '${privilege}', NULL)`,
  )
  return `CONCAT_WS(',', ${names.join(', ')})`
}

/** `Grantor` has the form USER@HOST. */
const IS_OWN_GRANT = `LOCATE(CONCAT(${bytes('User')}, '@'), ${bytes('Grantor')}) = 1`

// biome-ignore format: a table
const SOURCES: readonly GrantSource[] = [
  { table: 'mysql.user', level: "'GLOBAL'", privileges: listOf(GLOBAL_COLUMNS) },
  { table: 'mysql.db', level: "'DATABASE'", database: 'Db', privileges: listOf(COLUMNS) },
  { table: 'mysql.tables_priv', level: "'TABLE'", database: 'Db', object: 'Table_name', privileges: 'Table_priv' },
  { table: 'mysql.columns_priv', level: "'COLUMN'", database: 'Db', object: 'Table_name', column: 'Column_name', privileges: 'Column_priv' },
  { table: 'mysql.procs_priv', level: 'Routine_type', database: 'Db', object: 'Routine_name', privileges: 'Proc_priv', isOwn: IS_OWN_GRANT },
]

/** Converts an expression to one common collation, because a UNION would reject the different ones of the system tables. */
const text = (expression = "''"): string => `CONVERT(${bytes(expression)} USING utf8mb4)`

/** The grantees to read: `accounts` have the host '%', and the `roles` of MariaDB have none. */
type GranteeKind = 'accounts' | 'roles'

function hostCondition(kind: GranteeKind, table: string): string {
  if (kind === 'roles') return "Host = ''"
  return table === 'mysql.db' ? DB_HOST_IS_ANY : "Host = '%'"
}

const select = (
  kind: GranteeKind,
  { table, level, database, object, column, privileges, isOwn = 'FALSE' }: GrantSource,
): string => `
  SELECT ${text('User')} AS grantee, ${text(level)} AS grantLevel, ${text(database)} AS grantDatabase,
    ${text(object)} AS grantObject, ${text(column)} AS grantColumn, ${text(privileges)} AS grantPrivileges, ${isOwn} AS grantIsOwn
  FROM ${table} WHERE ${hostCondition(kind, table)} AND User IN (?) AND LENGTH(${privileges}) > 0`

/** A query for `GrantRow`s. */
export function queryGrants(
  { dialect }: Server,
  grantees: readonly string[],
  kind: GranteeKind = 'accounts',
) {
  const sources = [...SOURCES, dialect.otherGrants]
  return {
    sql: sources.map((source) => select(kind, source)).join(' UNION ALL '),
    values: sources.map(() => grantees),
  }
}

/** Whether the row holds a grant. The survey's join returns one row of nulls if it finds no grant. */
const isGrantRow = (row: Partial<GrantRow>): row is GrantRow => typeof row.grantee === 'string'

/**
 * Converts rows to sorted grants, without the duplicates that a join may produce. The grant option is omitted, because no
 * application needs it.
 */
export function readGrants(rows: readonly Partial<GrantRow>[]): readonly Grant[] {
  const grants = rows.filter(isGrantRow).flatMap(({ grantee, ...row }): readonly Grant[] => {
    const { grantLevel: level, grantDatabase: database, grantObject: object, grantColumn: column } = row
    const own = Number(row.grantIsOwn) ? ({ isOwn: true } as const) : {}
    return row.grantPrivileges
      .toUpperCase()
      .replace('DELETE VERSIONING ROWS', 'DELETE HISTORY')
      .split(',')
      .filter((privilege) => privilege !== 'GRANT')
      .map((privilege) => ({ grantee, level, database, object, column, privilege, ...own }))
  })
  const byText = new Map(grants.map((grant) => [JSON.stringify(grant), grant]))
  return [...byText.keys()].sort().flatMap((key) => byText.get(key) ?? [])
}

/** Returns what follows ON in a GRANT or a REVOKE. */
export function targetOf({ level, database, object }: Grant): string {
  if (level === 'GLOBAL') return '*.*'
  if (level === 'DATABASE') return `${identifier(database)}.*`
  const name = `${identifier(database)}.${identifier(object)}`
  return level === 'TABLE' || level === 'COLUMN' ? name : `${level} ${name}`
}

/** Returns what precedes ON in a GRANT or a REVOKE. The grants must have the same target. */
export const listPrivileges = (grants: readonly Grant[]): string =>
  grants
    .map(({ level, privilege, column }) =>
      level === 'COLUMN' ? `${privilege} (${identifier(column)})` : privilege,
    )
    .join(', ')
