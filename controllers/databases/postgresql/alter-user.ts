/** Builds and runs the SQL for each `Change` of a user, such as creating it, setting its password or locking it. */

import { toTimestamp } from '../../../src/core/text.ts'
import type { Change } from '../change.ts'
import { Blocked, Denied, Rejection, rejectionOf } from '../errors.ts'
import { writeMarker } from '../ownership-marker.ts'
import { rolesAmong } from '../privilege.ts'
import { type AdminUser, adviseAdminOption } from './admin-user.ts'
import { identifier, literal, type Query } from './client.ts'
import { printSql } from './printed-sql.ts'
import { locksOutCurrentUser } from './rds-iam.ts'
import { adviseSet, findActors } from './set-role.ts'
import { resetSetting, setSetting } from './settings.ts'
import { requireOrdinaryRoles } from './unsafe-grants.ts'

/**
 * The main statements of a change. `applyChange` adds the ownership marker and copies settings, so some changes have none.
 */
function statementsOf(user: string, change: Change): readonly string[] {
  switch (change.do) {
    case 'create':
      return [`CREATE ROLE ${user} NOLOGIN`]
    case 'lock':
      return [
        `ALTER ROLE ${user} NOLOGIN`,
        ...(change.skipsFlush ? ['SET LOCAL synchronous_commit = off'] : []),
      ]
    case 'removePassword':
      return [`ALTER ROLE ${user} NOLOGIN PASSWORD NULL`]
    case 'writeMarker':
      return change.validUntil === undefined ? [] : [`ALTER ROLE ${user} ${validUntil(change.validUntil)}`]
    case 'copySettings':
    case 'retrySettings':
    case 'removeLifetime':
    case 'allowPlaintext':
      return []
    case 'setPasswords':
    case 'unlock':
      throw new Rejection('Failed', 'PostgreSQL has only one password for each user. Remove dualPassword.')
    case 'grant':
      return rolesAmong(change.privileges).map((role) => `GRANT ${identifier(role)} TO ${user}`)
    case 'revokePrivileges':
      return rolesAmong(change.privileges).map((role) => `REVOKE ${identifier(role)} FROM ${user}`)
    case 'actAs':
      return [
        `ALTER ROLE ${user} ${change.role === undefined ? 'RESET role' : `SET role = ${literal(change.role)}`}`,
        ...change.databases.map((name) => `ALTER ROLE ${user} IN DATABASE ${identifier(name)} RESET role`),
      ]
    case 'setPassword':
      return [
        `ALTER ROLE ${user} LOGIN PASSWORD ${literal(change.verifier)} ${validUntil(change.validUntil)}`,
      ]
  }
}

const validUntil = (time: number): string =>
  `VALID UNTIL ${literal(Number.isFinite(time) ? toTimestamp(time) : 'infinity')}`

/**
 * How long a change waits for a lock. `ofLocking` applies to locking a user. Any user can block changes to itself with an
 * open transaction, and other AccountSets may be waiting for this connection, so the operator gives up soon and retries
 * later.
 */
const LOCK_TIMEOUT_MS = { ofLocking: 100, usual: 400 }

const withLockTimeout = (statements: readonly string[], milliseconds = LOCK_TIMEOUT_MS.usual) => [
  `SET LOCAL lock_timeout = ${milliseconds}`,
  ...statements,
]

interface ChangeOptions {
  /** More statements for the same transaction. */
  readonly alsoRuns?: readonly string[]
  /** `poolerAuth.user`, which PgBouncer logs in as to read verifiers. No user may become a member of it. */
  readonly lookupUser?: string
}

export async function applyChange(
  query: Query,
  adminUser: AdminUser,
  username: string,
  change: Change,
  { alsoRuns = [], lookupUser }: ChangeOptions = {},
): Promise<void> {
  // From version 16 on (`needsAdminOption`), each grantor's grant must be revoked separately. Before that, one REVOKE is
  // enough.
  if (change.do === 'revokePrivileges' && adminUser.needsAdminOption)
    return revokeGrants(query, username, rolesAmong(change.privileges), change.partner)
  if (change.do === 'grant') await requireOrdinaryRoles(query, rolesAmong(change.privileges), lookupUser)
  if (change.do === 'retrySettings') return copySettings(query, username, { reset: [], set: change.set })
  if (change.do === 'copySettings') await copySettings(query, username, change)
  const user = identifier(username)
  const comment =
    'marker' in change ? [`COMMENT ON ROLE ${user} IS ${literal(writeMarker(change.marker))}`] : []
  try {
    // The statements of one query are one transaction.
    const sql = [...statementsOf(user, change), ...comment, ...alsoRuns]
    const timeoutMs = LOCK_TIMEOUT_MS[change.do === 'lock' ? 'ofLocking' : 'usual']
    await query(withLockTimeout(sql, timeoutMs), [], 'verifier' in change ? change.verifier : undefined)
  } catch (error) {
    if (error instanceof Blocked) throw (await findPreparedTransactions(query)) ?? error
    if (!(error instanceof Denied)) throw error
    const roles = 'privileges' in change ? rolesAmong(change.privileges) : [username]
    throw new Rejection('Failed', `${error.message} ${await adviseGrant(query, adminUser, roles)}`)
  }
}

/**
 * Resets and sets the user's settings one at a time, because only a superuser may change some of them. A rejected setting
 * is skipped, and the status warns about it.
 */
async function copySettings(
  query: Query,
  username: string,
  { reset, set }: Pick<Extract<Change, { do: 'copySettings' }>, 'reset' | 'set'>,
) {
  const resets = reset.map((setting) => resetSetting(username, setting))
  for (const sql of [...resets, ...set.map((setting) => setSetting(username, setting))]) {
    const rejection = await rejectionOf(query(withLockTimeout([sql])))
    if (rejection instanceof Blocked) throw rejection
  }
}

const GRANTS = `
  SELECT rolname AS member, pg_get_userbyid(roleid) AS role, pg_get_userbyid(grantor) AS grantor, pg_has_role(grantor, 'USAGE') AS "mayRevoke"
  FROM pg_auth_members JOIN pg_roles r ON r.oid = member
  WHERE rolname = $1 AND pg_get_userbyid(roleid) = ANY($2::text[]) ORDER BY 2, 3`

interface Grant {
  readonly member: string
  readonly role: string
  readonly grantor: string
  /** The admin user has the grantor's privileges, as a superuser always does. */
  readonly mayRevoke: boolean
}

/**
 * Revokes the roles from the user, once for each grantor, because a plain REVOKE silently removes only the admin user's
 * grant. If any grants remain, rejects with the SQL for a superuser, which also covers the partner.
 */
async function revokeGrants(
  query: Query,
  username: string,
  roles: readonly string[],
  partner: string | undefined,
): Promise<void> {
  const toRevoke = ({ member, role, grantor }: Grant) =>
    `REVOKE ${identifier(role)} FROM ${identifier(member)} GRANTED BY ${identifier(grantor)};`
  const grants = await query<Grant>(GRANTS, [username, roles])
  const own = grants.filter(({ mayRevoke }) => mayRevoke)
  if (own.length > 0) await query(withLockTimeout(own.map(toRevoke)))

  const others = grants.filter(({ mayRevoke }) => !mayRevoke)
  const [first] = others
  if (first === undefined) return
  const cause = `The user still has the role ${identifier(first.role)}, because the admin user cannot revoke what ${identifier(first.grantor)} has granted.`
  const ofPartner = partner === undefined ? [] : await query<Grant>(GRANTS, [partner, roles])
  const remaining = [...others, ...ofPartner.filter(({ mayRevoke }) => !mayRevoke)]
  throw new Rejection('Failed', `${cause} Run as a superuser: ${printSql(remaining.map(toRevoke))}`)
}

const WITHOUT_ADMIN = `
  SELECT rolname AS name, pg_has_role(oid, 'MEMBER') AS "isMember", ${locksOutCurrentUser('r.oid')} AS "locksOutAdmin",
    EXISTS (SELECT FROM pg_shdescription WHERE classoid = 'pg_authid'::regclass AND starts_with(description, '{"mintonce":')
      AND strpos(description, '"ownerRole":' || to_json(rolname)) > 0) AS "isOwnerRole"
  FROM pg_roles r
  WHERE rolname = ANY($1::text[]) AND NOT rolsuper AND NOT pg_has_role(oid, 'USAGE WITH ADMIN OPTION')`

interface UngrantableRole {
  readonly name: string
  readonly isMember: boolean
  readonly locksOutAdmin: boolean
  /** Whether a marker role records it as the role that `owner` acts as. */
  readonly isOwnerRole: boolean
}

/** Explains what to do after the server has denied the admin user a change to these roles. */
async function adviseGrant(query: Query, adminUser: AdminUser, roles: readonly string[]): Promise<string> {
  const missing = await query<UngrantableRole>(WITHOUT_ADMIN, [roles])
  // Before version 16, CREATEROLE is enough for every role that a GRANT could help with.
  if (!adminUser.needsAdminOption || missing.length === 0)
    return 'Only a superuser may change or grant this role.'
  // `read` and `write` ask for SET TRUE on the role of `owner`, which advice with SET FALSE would undo.
  if (missing.every(({ isOwnerRole, isMember }) => isOwnerRole && !isMember)) {
    const names = missing.map(({ name }) => name)
    return adviseSet(adminUser, await findActors(query, adminUser, names), names)
  }
  return adviseAdminOption(
    adminUser,
    missing,
    missing.every((row) => row.isMember),
  )
}

/**
 * A query for the prepared transactions that have changed a role. Their locks have no pid, so the query finds them
 * through the lock that each transaction holds on its own id.
 */
const PREPARED = `
  SELECT DISTINCT gid, prepared.database FROM pg_prepared_xacts prepared
  JOIN pg_locks own ON own.transactionid = prepared.transaction AND own.pid IS NULL
  JOIN pg_locks other ON other.virtualtransaction = own.virtualtransaction AND other.pid IS NULL
  WHERE other.relation IN ('pg_authid'::regclass, 'pg_db_role_setting'::regclass, 'pg_auth_members'::regclass)
    AND other.mode = 'RowExclusiveLock'
  LIMIT 3`

async function findPreparedTransactions(query: Query): Promise<Rejection | undefined> {
  const rows = await query<{ gid: string; database: string }>(PREPARED)
  if (rows.length === 0) return undefined
  const commands = rows.map(
    ({ gid, database }) =>
      `in the database ${identifier(database)}: ${printSql([`ROLLBACK PREPARED ${literal(gid)}`])}`,
  )
  const what =
    'A prepared transaction that changes a role blocks this user, and the operator is not allowed to roll it back.'
  return new Blocked('Failed', `${what} Run in psql as a superuser, ${commands.join(' ')}`)
}
