/** How the operator's login acts as another role. A GRANT that runs as a role can give only what that role has. */

import type { Login } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { isAdministrative } from './objects.ts'
import { printSql } from './printed-sql.ts'
import { adviseOnIam, locksOutCurrentUser } from './rds-iam.ts'

export interface Actor {
  readonly name: string
  readonly canLogIn: boolean
  /** It is a superuser, or a member of one. */
  readonly isSuperuser: boolean
  readonly isAdministrative: boolean
  readonly loginMaySet: boolean
  /** As its member, the admin user could no longer log in with a password. */
  readonly locksOutLogin: boolean
}

const ACTORS = `
  SELECT rolname AS name, rolcanlogin AS "canLogIn", ${isAdministrative('r.oid')} AS "isAdministrative",
    EXISTS (SELECT FROM pg_roles s WHERE s.rolsuper AND pg_has_role(r.oid, s.oid, 'MEMBER')) AS "isSuperuser",
    pg_has_role(r.oid, $2::text) AS "loginMaySet", ${locksOutCurrentUser('r.oid')} AS "locksOutLogin"
  FROM pg_roles r WHERE rolname = ANY($1::text[]) ORDER BY rolname`

/** Those of the roles that exist. */
export const findActors = (query: Query, login: Login, names: readonly string[]) =>
  query<Actor>(ACTORS, [names, login.needsAdmin ? 'SET' : 'MEMBER'])

/** Before version 16, CREATEROLE lets the login join a role. From then on, an administrator decides that. */
export const mayActAs = (login: Login, actor: Actor): boolean =>
  actor.loginMaySet || (!login.needsAdmin && !actor.isAdministrative)

/** The statements, run as `actor`. A membership that they need ends within their transaction. */
export function runAs(actor: Actor, statements: readonly string[]): readonly string[] {
  if (statements.length === 0) return []
  const role = identifier(actor.name)
  const acting = [`SET LOCAL ROLE ${role}`, ...statements, 'SET LOCAL ROLE NONE']
  if (actor.loginMaySet) return acting
  return [`GRANT ${role} TO SESSION_USER`, ...acting, `REVOKE ${role} FROM SESSION_USER`]
}

/** Lets the login act as a role that it has created. */
export const toJoin = (login: Login, role: string): string =>
  `GRANT ${identifier(role)} TO SESSION_USER${login.needsAdmin ? ' WITH INHERIT FALSE, SET TRUE' : ''}`

/** `isHandedOut` means that accounts act as the role, so the login needs ADMIN on it too. */
export function adviseSet(login: Login, role: Actor, isHandedOut: boolean): string {
  if (role.locksOutLogin) return adviseOnIam(role.name)
  const options = `${isHandedOut ? 'ADMIN TRUE, ' : ''}INHERIT FALSE, SET TRUE`
  const grant = `GRANT ${identifier(role.name)} TO ${identifier(login.name)} WITH ${options}`
  return `Run as an administrator: ${printSql([grant])}`
}
