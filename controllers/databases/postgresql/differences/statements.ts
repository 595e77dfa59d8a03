/** Turns the rows about two users into differences, with statements that are safe to paste. */
import type { Comparison, Difference } from '../../comparison.ts'
import { rolesAmong } from '../../privilege.ts'
import type { AdminUser } from '../admin-user.ts'
import { identifier, literal } from '../client.ts'
import { comparisonsIn, lookUpRole, type ObjectRow, toParameter, UNSHARED_HERE } from './objects.ts'
import { adviseOnOwnership, isLargeObject } from './ownership.ts'

/**
 * Rewrites a statement as an escaped DO block unless it is all printable ASCII. Whoever creates an object chooses its
 * name. A status cannot show a control character, and a character beyond ASCII could close the name's quotes in a client
 * encoding that the database's owner has chosen.
 */
function toAscii(statement: string): string {
  if (!/[^ -~]/.test(statement)) return statement
  const toEscape = (character: string) => `\\U${character.codePointAt(0)?.toString(16).padStart(8, '0')}`
  return `DO ${literal(`BEGIN ${statement.replace(/;$/, '')}; END`).replace(/[^ -~]/gu, toEscape)}`
}

/** One statement that finds and copies the grants and policies of an entry's users, up to `MAX_DEPENDENCIES` for each. */
export function toCopyScript(holder: string, comparisons: readonly Comparison[]): string {
  const ofEntry = comparisons.filter((each) => each.holder === holder || each.other === holder)
  const query = `WITH ${comparisonsIn(literal(toParameter(ofEntry)))} SELECT statement FROM (${UNSHARED_HERE}) found`
  const body = `DECLARE s text; BEGIN FOR s IN ${query} LOOP EXECUTE s; END LOOP; END`
  return `DO ${literal(body.replace(/\s*\n\s*/g, ' '))}`
}

/**
 * Above this total length, one script replaces a user's plain statements. Plain statements are easier to review, but
 * after a GRANT … ON ALL TABLES they would not fit into a message.
 */
const MAX_PLAIN_CHARACTERS = 3500

function withScriptIfLong(
  rows: readonly ObjectRow[],
  comparisons: readonly Comparison[],
): readonly ObjectRow[] {
  const isCopied = ({ isOwnership, isShared }: ObjectRow) => !isOwnership && !isShared
  return [...Map.groupBy(rows, ({ holder }) => holder)].flatMap(([holder, own]) => {
    const length = own.filter(isCopied).reduce((sum, { statement }) => sum + (statement?.length ?? 0), 0)
    if (length <= MAX_PLAIN_CHARACTERS) return own
    const statement = toCopyScript(holder, comparisons)
    return own.map((row) => (isCopied(row) ? { ...row, statement } : row))
  })
}

/** One row for all of a user's large objects, so that the warning does not change with each new one. */
function withLargeObjectsCombined(rows: readonly ObjectRow[]): readonly ObjectRow[] {
  const byHolder = new Map(rows.filter(isLargeObject).map((row) => [row.holder, row]))
  const combined = [...byHolder.values()].map((row) => ({ ...row, what: 'ownership of its large objects' }))
  return [...rows.filter((row) => !isLargeObject(row)), ...combined]
}

/**
 * The catalogs of the objects on which a user with an access level should have no grant of its own. Copying such a grant
 * to the partner still leaves the warning of `warnOfPrivilegesBeyondLevel`.
 */
const CATALOGS_OF_LEVELS = ['pg_class', 'pg_namespace', 'pg_proc']

const adviseOnGrant = ({ levelRole, actsAsRole }: Comparison, { catalog }: ObjectRow): string | undefined =>
  levelRole !== undefined && !actsAsRole && CATALOGS_OF_LEVELS.includes(catalog)
    ? 'The status warns about grants beyond the access level, so afterward grant them to a role in memberOf, and revoke them from both users.'
    : undefined

/** Turns `ObjectRow`s into differences with their remedies. `database` is the database in which the query ran. */
export function toObjectDifferences(
  adminUser: AdminUser,
  allRows: readonly ObjectRow[],
  comparisons: readonly Comparison[],
  database: string,
): readonly Difference[] {
  const rows = withScriptIfLong(withLargeObjectsCombined(allRows), comparisons)
  return comparisons.flatMap((comparison) => {
    const { holder, other } = comparison
    const owned = rows.filter((row) => row.isOwnership && [holder, other].includes(row.holder))
    const own = rows.filter((row) => row.holder === holder).toSorted((a, b) => (a.what < b.what ? -1 : 1))
    return own.map((row) => {
      const { what, statement, isShared, isAccess } = row
      const place = isShared
        ? { what }
        : { what: `${what} in the database ${identifier(database)}`, database }
      const remedy =
        statement === null
          ? adviseOnOwnership(adminUser, comparison, row, owned)
          : { statements: [statement], manualStep: adviseOnGrant(comparison, row) }
      return { holder, isAccess, ...place, ...remedy, statements: remedy.statements.map(toAscii) }
    })
  })
}

export interface AttributeRow {
  readonly holder: string
  readonly other: string
  readonly attribute: string
}

/**
 * A query for `AttributeRow`s, which requires the WITH clause of `comparisonsIn`. If the users act as a role, only
 * REPLICATION counts, because the server checks it against the user that logs in.
 */
export const ATTRIBUTES = `
  SELECT holder, other, attribute FROM compared, ${lookUpRole('oid = holder_id')} h, ${lookUpRole('oid = other_id')} o,
    LATERAL (VALUES ('BYPASSRLS', h.rolbypassrls > o.rolbypassrls), ('CREATEDB', h.rolcreatedb > o.rolcreatedb),
      ('INHERIT', h.rolinherit > o.rolinherit AND current_setting('server_version_num')::int < 160000),
      ('REPLICATION', h.rolreplication > o.rolreplication)) attributes (attribute, differs)
  WHERE differs AND (NOT acts_as_role OR attribute = 'REPLICATION') ORDER BY 1, 3`

export function toAttributeDifference({ holder, other, attribute }: AttributeRow): Difference {
  const found = { holder, what: `the attribute ${attribute}`, isAccess: true }
  if (attribute !== 'REPLICATION')
    return { ...found, statements: [`ALTER ROLE ${identifier(other)} ${attribute}`] }
  // Before version 16, only a superuser can lock such a user.
  const manualStep =
    'Prefer a separate account for REPLICATION, which may keep the admin user from revoking a password.'
  return { ...found, statements: [], manualStep }
}

/**
 * One difference for each role that `holder` has and `other` lacks, and that the operator did not grant
 * (`extraPrivileges`).
 */
export const toRoleDifferences = ({ holder, other, extraPrivileges }: Comparison): readonly Difference[] =>
  rolesAmong(extraPrivileges).map((role) => ({
    holder,
    what: `the role ${identifier(role)}`,
    isAccess: true,
    statements: [toAscii(`GRANT ${identifier(role)} TO ${identifier(other)}`)],
    manualStep: `Also add ${JSON.stringify(role)} to memberOf in the entry.`,
  }))
