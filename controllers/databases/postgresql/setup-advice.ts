/**
 * Builds one message with everything that an existing database needs before the admin user can prepare it. The operator
 * meets these problems one at a time, but each round of SQL may need a ticket for a DBA. The queries read only shared
 * catalogs, so they also work while the admin user may not connect to the database.
 */
import { databasesOf } from '../access.ts'
import type { AdminUser } from './admin-user.ts'
import { identifier, literal } from './client.ts'
import type { Context } from './copied-database.ts'
import { isApplications, type TableOwner } from './findings.ts'
import { isAdministrative, isOurUser } from './objects.ts'
import { adviseOwners } from './other-databases.ts'
import { toDoBlock } from './printed-sql.ts'
import { type Actor, adviseSet, findActors } from './set-role.ts'

const DATABASES = `
  SELECT datname AS name, pg_get_userbyid(datdba) AS owner, has_database_privilege(oid, 'CONNECT') AS "adminMayConnect"
  FROM pg_database WHERE datname = ANY($1::text[]) ORDER BY 1`

/**
 * Advises the missing grants, and then the line that adds `newOwners` to `server.owners`. `ownerRole` is the role that
 * `owner` acts as unless that line changes it.
 */
export async function adviseSetup(
  context: Context,
  ownerRole: string | undefined,
  newOwners: readonly TableOwner[],
): Promise<{ readonly advice: string; readonly suggestsOwners: boolean }> {
  const { query, adminUser, desiredAccess } = context
  const { advice, suggested } = await adviseOwners(context, newOwners)
  const databases = await query<{ name: string; owner: string; adminMayConnect: boolean }>(DATABASES, [
    databasesOf(desiredAccess),
  ])
  const assigned = [suggested[0] ?? ownerRole ?? '', ...desiredAccess.roles]
  const owners = [...databases.map(({ owner }) => owner), ...desiredAccess.owners, ...suggested]
  const actors = await findActors(query, adminUser, [...owners, ...assigned])

  // Nobody should give the admin user an admin's role, or a role that `adviseOwners` has just advised against.
  const isUnsafe = ({ name, isAdministrative }: Actor) =>
    isAdministrative || (newOwners.some(({ owner }) => owner === name) && !suggested.includes(name))
  const isLacking = ({ name, adminMaySet, adminMayGrant }: Actor) =>
    adminUser.needsAdminOption && (!adminMaySet || (assigned.includes(name) && !adminMayGrant))
  const lacking = actors.filter((actor) => isLacking(actor) && !isUnsafe(actor))
  const toConnect = databases
    .filter(({ adminMayConnect }) => !adminMayConnect)
    .map(({ name, owner }) =>
      toGrantConnect(
        adminUser,
        name,
        actors.find((actor) => actor.name === owner),
      ),
    )
  return {
    advice: `${adviseSet(adminUser, lacking, assigned, toConnect)} ${advice}`.trim(),
    suggestsOwners: suggested.length > 0,
  }
}

/**
 * The statement that lets the admin user connect. It needs the privileges of the database's owner. A master user may
 * lack those even for a role that it has created, in which case it joins the role for this statement only.
 */
function toGrantConnect(adminUser: AdminUser, database: string, owner: Actor | undefined): string {
  const grant = `GRANT CONNECT ON DATABASE ${identifier(database)} TO ${identifier(adminUser.name)}`
  if (owner === undefined || owner.isAdministrative) return grant
  const name = literal(owner.name)
  const ifJoining = (sql: string) => `IF joins THEN EXECUTE format('${sql}', ${name}, session_user); END IF;`
  return toDoBlock(
    [
      `DECLARE joins boolean := NOT pg_has_role(${name}, '${adminUser.needsAdminOption ? 'USAGE, SET' : 'MEMBER'}');`,
      `BEGIN ${ifJoining('GRANT %I TO %I')}`,
      `IF NOT pg_has_role(${name}, 'USAGE') THEN SET LOCAL ROLE ${identifier(owner.name)}; END IF;`,
      `${grant}; SET LOCAL ROLE NONE; ${ifJoining('REVOKE %I FROM %I')} END`,
    ].join(' '),
  )
}

/** A query for the roles that own relations in the database $1, the one with the most first. */
const TABLE_OWNERS = `
  SELECT pg_get_userbyid(refobjid) AS owner, ${isAdministrative('refobjid')} AS "isAdministrative",
    ${isOurUser('refobjid')} AS "isOfOurUser"
  FROM pg_shdepend JOIN pg_database d ON d.oid = dbid
  WHERE datname = $1 AND classid = 'pg_class'::regclass AND deptype = 'o' GROUP BY refobjid ORDER BY count(*) DESC, 1`

/**
 * Predicts the owner that `findWrongChoice` would suggest in place of `role`, without connecting to the database. It
 * returns at most one, because this catalog also counts temporary tables.
 */
export async function predictNewOwners(context: Context, role: string): Promise<readonly TableOwner[]> {
  const all = await context.query<TableOwner>(TABLE_OWNERS, [context.catalog.databaseName])
  if (all.some(({ owner }) => owner === role)) return []
  const [first] = all.filter((each) => isApplications(context, each))
  return first && !first.isAdministrative ? [first] : []
}
