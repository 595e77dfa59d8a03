/**
 * How the admin user acts as another role. A GRANT that runs as a role can give only what that role has.
 *
 * All SQL names its grantees. A keyword such as SESSION_USER crashes a Supabase server with supautils before 3.2.3.
 */

import type { AdminUser } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { isAdministrative } from './objects.ts'
import { printSql } from './printed-sql.ts'
import { adviseOnIam, locksOutCurrentUser } from './rds-iam.ts'

/** A role as which the admin user may need to run statements. `mayActAs` tells whether it can. */
export interface Actor {
  readonly name: string
  readonly canLogIn: boolean
  /** Whether the role is a superuser, or a member of one. */
  readonly isSuperuser: boolean
  readonly isAdministrative: boolean
  /** Whether the admin user can run SET ROLE to this role without a further grant. */
  readonly adminMaySet: boolean
  /** Whether the admin user has the ADMIN option on this role. */
  readonly adminMayGrant: boolean
  /** Whether joining this role would keep the admin user from logging in with a password: see `rds-iam.ts`. */
  readonly locksOutAdmin: boolean
}

const ACTORS = `
  SELECT rolname AS name, rolcanlogin AS "canLogIn", ${isAdministrative('r.oid')} AS "isAdministrative",
    EXISTS (SELECT FROM pg_roles s WHERE s.rolsuper AND pg_has_role(r.oid, s.oid, 'MEMBER')) AS "isSuperuser",
    pg_has_role(r.oid, $2::text) AS "adminMaySet", pg_has_role(r.oid, 'MEMBER WITH ADMIN OPTION') AS "adminMayGrant",
    ${locksOutCurrentUser('r.oid')} AS "locksOutAdmin"
  FROM pg_roles r WHERE rolname = ANY($1::text[]) ORDER BY rolname`

/** Reads the named roles, and omits those that do not exist. */
export const findActors = (query: Query, adminUser: AdminUser, names: readonly string[]) =>
  query<Actor>(ACTORS, [names, adminUser.needsAdminOption ? 'SET' : 'MEMBER'])

/**
 * Whether `runAs` can be used with this actor. Before version 16, CREATEROLE lets the admin user join a role itself,
 * which it does only for a role that is not an admin. From version 16 on, an administrator must grant the membership.
 */
export const mayActAs = (adminUser: AdminUser, actor: Actor): boolean =>
  actor.adminMaySet || (!adminUser.needsAdminOption && !actor.isAdministrative)

/**
 * Wraps the statements so that they run as `actor`. Run the result in one transaction, which also grants and revokes the
 * membership if the admin user lacks it.
 */
export function runAs(adminUser: AdminUser, actor: Actor, statements: readonly string[]): readonly string[] {
  if (statements.length === 0) return []
  const role = identifier(actor.name)
  const acting = [`SET LOCAL ROLE ${role}`, ...statements, 'SET LOCAL ROLE NONE']
  if (actor.adminMaySet) return acting
  const admin = identifier(adminUser.name)
  return [`GRANT ${role} TO ${admin}`, ...acting, `REVOKE ${role} FROM ${admin}`]
}

/** Lets the admin user act as a role that it has created. */
export const toJoin = (adminUser: AdminUser, role: string): string =>
  `GRANT ${identifier(role)} TO ${identifier(adminUser.name)}${adminUser.needsAdminOption ? ' WITH INHERIT FALSE, SET TRUE' : ''}`

/**
 * Advises the GRANTs that let the admin user act as the roles, followed by the statements in `more`. Accounts act as the
 * roles in `assigned`, so the admin user also needs the ADMIN option on those. Empty if there is nothing to advise.
 */
export function adviseSet(
  adminUser: AdminUser,
  roles: readonly Actor[],
  assigned: readonly string[],
  more: readonly string[] = [],
): string {
  const grants = roles
    .filter(({ locksOutAdmin }) => !locksOutAdmin)
    .map(({ name, adminMayGrant }) => {
      // The server rejects an ADMIN option that a master user grants to itself.
      const options = `${assigned.includes(name) && !adminMayGrant ? 'ADMIN TRUE, ' : ''}INHERIT FALSE, SET TRUE`
      return `GRANT ${identifier(name)} TO ${identifier(adminUser.name)} WITH ${options}`
    })
  const statements = [...grants, ...more]
  return [
    ...roles.filter(({ locksOutAdmin }) => locksOutAdmin).map(({ name }) => adviseOnIam(name)),
    ...(statements.length > 0 ? [`Run as an administrator: ${printSql(statements)}`] : []),
  ].join(' ')
}
