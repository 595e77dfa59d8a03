/**
 * Finds out whether anything but a team member would lose a privilege that the operator takes away. An application may
 * depend on a bypass, as a backup does on reading each partition, so the operator then leaves the decision to the owner.
 */
import type { DatabaseContext } from '../database-context.ts'
import { isOurUser } from '../objects.ts'

const isTeamMember = (id: string): string =>
  `coalesce(shobj_description(${id}, 'pg_authid'), '') LIKE '{"mintonce":%"identity":%'`

/**
 * The memberships that give privileges. From version 16 on, the creator of a role gets one with only the ADMIN option.
 * Earlier versions lack the two columns.
 */
const MEMBERSHIPS = `memberships AS MATERIALIZED (SELECT member, roleid FROM pg_auth_members m
  WHERE NOT to_jsonb(m) @> '{"inherit_option": false, "set_option": false}')`

/** A condition on the role `r`: it is neither the admin user nor a superuser, whom no REVOKE affects. */
const IS_ORDINARY = 'NOT rolsuper AND rolname <> session_user'

/** A query for one direct or indirect member of the role $1 that is not a team member. */
const OTHER_MEMBER = `
  WITH RECURSIVE ${MEMBERSHIPS}, members AS (
    SELECT member AS id FROM memberships WHERE roleid = (SELECT oid FROM pg_roles WHERE rolname = $1)
    UNION SELECT member FROM memberships JOIN members ON roleid = id)
  SELECT FROM members JOIN pg_roles r ON r.oid = id WHERE ${IS_ORDINARY} AND NOT ${isTeamMember('r.oid')} LIMIT 1`

/** Whether only team members have `read`, including the entries whose users have yet to get their roles. */
export async function hasOnlyTeamsInRead(context: DatabaseContext): Promise<boolean> {
  const { ofEntries } = context.desiredAccess
  const { name } = context.catalog.roles.read
  if (ofEntries.hasRead || ofEntries.roles.includes(name)) return false
  return (await context.query(OTHER_MEMBER, [name])).length === 0
}

/**
 * A query for one role that inherits from neither $1 nor $2, and as which an application's SQL can run. Those are the users
 * outside teams that may connect, the roles in $3, whatever they can switch to, and the owners of objects, as whom a definer
 * routine or a cascading foreign key runs. A locked user of an AccountSet counts, because its next password unlocks it.
 */
const OTHER_CALLER = `
  WITH RECURSIVE ${MEMBERSHIPS}, callers AS (
    SELECT r.oid AS id FROM pg_roles r WHERE CASE WHEN ${IS_ORDINARY} AND NOT ${isTeamMember('r.oid')} THEN
      rolname = ANY($3::text[])
      OR r.oid IN (SELECT DISTINCT relowner FROM pg_class UNION SELECT DISTINCT proowner FROM pg_proc)
      OR (rolcanlogin OR ${isOurUser('r.oid')}) AND has_database_privilege(r.oid, current_database(), 'CONNECT') END
    UNION SELECT roleid FROM memberships JOIN callers ON member = id)
  SELECT FROM callers JOIN pg_roles r ON r.oid = id
  WHERE rolname !~ '^pg_' AND NOT pg_has_role(id, $1::name, 'USAGE') AND NOT pg_has_role(id, $2::name, 'USAGE') LIMIT 1`

/** Whether only team members would notice if nobody but `write` and the owner could call a routine of this owner. */
export async function hasOnlyTeamsBelowWrite(context: DatabaseContext, owner: string): Promise<boolean> {
  const { ofEntries } = context.desiredAccess
  const { write } = context.catalog.roles
  if (ofEntries.hasRead) return false
  return (await context.query(OTHER_CALLER, [write.name, owner, ofEntries.roles])).length === 0
}
