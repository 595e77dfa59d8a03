/**
 * Deals with the owner of the schema `public`. From version 15 on, that is normally the database's owner. On Azure, it is
 * `azure_pg_admin` in every database, and older versions of other services have a similar role.
 */
import type { AdminUser } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { runInTransaction } from './level-roles.ts'
import { type Actor, findActors, runAs } from './set-role.ts'

/** A query for the schema's owner, unless the database's owner has that role's privileges. */
const OTHER_OWNER = `
  SELECT pg_get_userbyid(nspowner) AS name, datname AS database, has_database_privilege(nspowner, d.oid, 'CONNECT') AS "mayConnect"
  FROM pg_namespace, pg_database d
  WHERE nspname = 'public' AND datname = current_database() AND NOT pg_has_role(datdba, nspowner, 'USAGE')`

interface OtherOwner {
  readonly name: string
  readonly database: string
  readonly mayConnect: boolean
}

/** Finds the role that can grant privileges on the schema. Undefined if the database's owner can. */
export async function findPublicOwner(query: Query, adminUser: AdminUser): Promise<Actor | undefined> {
  const [owner] = await query<OtherOwner>(OTHER_OWNER)
  return owner && (await findActors(query, adminUser, [owner.name]))[0]
}

/**
 * Lets the schema's owner connect to a database that the operator has created, and closed to PUBLIC. A master user is a
 * member of that role, and could otherwise not run the SQL for the schema that the status shows.
 */
export async function admitPublicOwner(
  query: Query,
  adminUser: AdminUser,
  databaseOwner: Actor,
): Promise<void> {
  const [owner] = await query<OtherOwner>(OTHER_OWNER)
  if (owner === undefined || owner.mayConnect) return
  const grant = `GRANT CONNECT ON DATABASE ${identifier(owner.database)} TO ${identifier(owner.name)}`
  await runInTransaction(query, runAs(adminUser, databaseOwner, [grant]))
}
