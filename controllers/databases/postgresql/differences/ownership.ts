/** The remedy for the objects that only one user of an entry owns. It lasts only if both users then act as the new owner. */
import { CONFIRM_ADVICE } from '../../../core/confirmation.ts'
import type { Comparison, Difference } from '../../comparison.ts'
import { rolesAmong } from '../../privilege.ts'
import type { AdminUser } from '../admin-user.ts'
import { identifier, literal } from '../client.ts'
import { roleId } from '../objects.ts'
import { toDoBlock } from '../printed-sql.ts'
import { setSetting } from '../settings.ts'
import { type ObjectRow, sharedRoleOf } from './objects.ts'

type Remedy = Pick<Difference, 'statements' | 'manualStep'>

export const isLargeObject = ({ isOwnership, catalog }: ObjectRow): boolean =>
  isOwnership && catalog === 'pg_largeobject'

/**
 * Returns the remedy for one owned object. `ofEntry` has everything that either user owns, so that all of it gets the
 * same new owner.
 */
export function adviseOnOwnership(
  adminUser: AdminUser,
  comparison: Comparison,
  row: ObjectRow,
  ofEntry: readonly ObjectRow[],
): Remedy {
  // REASSIGN OWNED skips user mappings.
  if (row.catalog === 'pg_user_mapping')
    return { statements: [], manualStep: 'Create the same user mapping for both users.' }

  const existing = comparison.role ?? row.commonOwner ?? findLevelOwner(comparison, ofEntry)
  const owner = existing ?? sharedRoleOf(comparison)
  const statements = [
    ...(existing === undefined ? toCreateSharedRole(adminUser, comparison) : []),
    isLargeObject(row)
      ? toReassignLargeObjects(row.holder, owner)
      : `REASSIGN OWNED BY ${identifier(row.holder)} TO ${identifier(owner)}`,
  ]
  // If the entry already has a role to act as (`comparison.role`), new objects belong to it, and the entry needs no edit.
  if (comparison.role !== undefined) return { statements }
  const lacksRoles =
    owner !== sharedRoleOf(comparison) &&
    rolesAmong(comparison.otherPrivileges).some((role) => role !== owner)
  const first = lacksRoles ? 'run the SQL and grant their other roles to the new owner' : 'run the SQL first'
  const manualStep = `So that new objects belong to both users, ${first}, then set role: ${JSON.stringify(owner)} in the entry in place of access and memberOf, and restart the application. The users' own grants then have no effect, so first give them to that role.`
  return { statements, manualStep: `${manualStep} ${CONFIRM_ADVICE}.` }
}

/**
 * Returns the level role as the new owner if the users own only large objects, which are data that the users of an access
 * level may share. Undefined if the users have another role, whose privileges they would lose by acting as the level role.
 */
function findLevelOwner({ levelRole, otherPrivileges }: Comparison, ofEntry: readonly ObjectRow[]) {
  const hasOnlyLevel = rolesAmong(otherPrivileges).every((role) => role === levelRole)
  return hasOnlyLevel && ofEntry.every(isLargeObject) ? levelRole : undefined
}

/**
 * The statements that create a new owner for the objects of both users, with what the entry needs to use it as its
 * `role`. An existing role would be unsafe: a view or a function runs with its owner's privileges, and the other members
 * of that role would own the objects too.
 */
function toCreateSharedRole(adminUser: AdminUser, comparison: Comparison): readonly string[] {
  const name = sharedRoleOf(comparison)
  const users = [comparison.holder, comparison.other].sort().map(identifier).join(', ')
  const roles = rolesAmong(comparison.otherPrivileges).map(identifier).sort().join(', ')
  const forAdminUser = `GRANT ${identifier(name)} TO ${identifier(adminUser.name)} WITH ADMIN TRUE, INHERIT FALSE, SET TRUE`
  return [
    `CREATE ROLE ${identifier(name)} NOLOGIN${roles && ` IN ROLE ${roles}`} ROLE ${users}`,
    ...(adminUser.needsAdminOption ? [forAdminUser] : []),
    ...comparison.levelSettings.map((setting) => setSetting(name, setting)),
  ]
}

/** The batch size for reassigning large objects. Each one takes a lock, and the server has room for only a few thousand. */
const OBJECTS_PER_TRANSACTION = 1000

function toReassignLargeObjects(holder: string, owner: string): string {
  const objects = `SELECT oid, row_number() OVER () AS n FROM pg_largeobject_metadata WHERE lomowner = ${roleId(holder)}`
  const reassign = `EXECUTE format('ALTER LARGE OBJECT %s OWNER TO %I', o.oid, ${literal(owner)})`
  const commit = `IF o.n % ${OBJECTS_PER_TRANSACTION} = 0 THEN COMMIT; END IF`
  return toDoBlock(`DECLARE o record; BEGIN FOR o IN ${objects} LOOP ${reassign}; ${commit}; END LOOP; END`)
}
