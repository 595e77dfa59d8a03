/** The code on MariaDB that could set its definer's password, and what to do about it. */
import type { StoredCode } from '../connection.ts'
import { identifier, type Query } from './client.ts'
import { accountOf, COLUMNS, DB_HOST_IS_ANY, DEFINER_NAME, printSql } from './names.ts'

/**
 * Selects the stored code that could set its definer's password, which MariaDB cannot forbid. Only SET PASSWORD and GRANT
 * … IDENTIFIED can set it, and not in a function, a trigger or a view. A procedure, package or event can hide those
 * statements behind EXECUTE or CALL, or behind a bare procedure name in ORACLE mode.
 */
export const STORED_CODE = `
  SELECT kind, db, name, definer, on_completion FROM (
    SELECT 'EVENT' AS kind, db, name, definer, body, sql_mode, on_completion FROM mysql.event
    UNION ALL
    SELECT type, db, name, definer, body, sql_mode, NULL FROM mysql.proc WHERE type IN ('PROCEDURE', 'PACKAGE BODY')
  ) code
  WHERE body REGEXP '(?i)(?<![a-z_])(PASSWORD|IDENTIFIED|EXECUTE|CALL)(?![a-z_])' OR LOCATE('ORACLE', sql_mode) > 0`

const OF_USER = `
  SELECT kind, db, name, on_completion AS onCompletion FROM (${STORED_CODE}) risky
  WHERE CAST(${DEFINER_NAME} AS BINARY) = CAST(? AS BINARY) ORDER BY kind, db, name`

interface CodeRow {
  readonly kind: string
  readonly db: string
  readonly name: string
  readonly onCompletion: 'DROP' | 'PRESERVE' | null
}

const GRANTS = `SELECT * FROM mysql.db WHERE ${DB_HOST_IS_ANY} AND User = ? ORDER BY Db`
type GrantRow = Readonly<Record<string, string>> & { readonly Db: string }

/** No password has this verifier. */
export const NO_PASSWORD = `*${'0'.repeat(40)}`

export async function findStoredCode(query: Query, username: string): Promise<readonly StoredCode[]> {
  const rows = await query<CodeRow>(OF_USER, [username])
  const grants = rows.some(({ kind }) => kind === 'EVENT') ? await query<GrantRow>(GRANTS, [username]) : []
  return rows.map((row) => {
    const { kind } = row
    // Only an event has a statement that changes its definer.
    const keep =
      kind === 'EVENT'
        ? `give it to a locked user with the same privileges on databases. Run as an administrator: ${printSql(toMoveEvent(username, grants, row))}`
        : 'create it again with another definer.'
    return {
      name: `the ${kind.toLowerCase()} ${fullNameOf(row)}`,
      remedy: `If you trust it, ${keep} Otherwise run: DROP ${kind} ${fullNameOf(row)};`,
    }
  })
}

const fullNameOf = ({ db, name }: CodeRow): string => `${identifier(db)}.${identifier(name)}`

/**
 * Returns the SQL that gives an event to a new, locked definer with the user's privileges on databases. The definer must
 * not have more privileges than the user, because the application can replace a procedure that the event calls.
 */
function toMoveEvent(username: string, grants: readonly GrantRow[], event: CodeRow): readonly string[] {
  const definer = accountOf(`${username}-definer`, 'localhost')
  // ALTER EVENT needs a clause. This one repeats the current value.
  const clause = `ON COMPLETION ${event.onCompletion === 'PRESERVE' ? '' : 'NOT '}PRESERVE`
  return [
    `CREATE USER IF NOT EXISTS ${definer} IDENTIFIED BY PASSWORD '${NO_PASSWORD}' ACCOUNT LOCK`,
    ...grants.flatMap((grant) => toGrant(grant, definer)),
    `ALTER DEFINER = ${definer} EVENT ${fullNameOf(event)} ${clause}`,
  ]
}

function toGrant(grant: GrantRow, account: string): readonly string[] {
  const all = Object.entries(COLUMNS)
  const held = all.filter(([, column]) => grant[column] === 'Y').map(([privilege]) => privilege)
  if (held.length === 0) return []
  return [
    `GRANT ${held.length === all.length ? 'ALL' : held.join(', ')} ON ${identifier(grant.Db)}.* TO ${account}`,
  ]
}
