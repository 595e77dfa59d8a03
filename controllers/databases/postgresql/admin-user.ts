/** Reads the admin user, and checks whether it and the server are set up for revoking passwords. */

import { fieldAt, message } from '../../core/message.ts'
import type { Endpoint, HostAndPort } from '../endpoint.ts'
import { cannotTerminateSessions, notPrepared, readOnly } from '../errors.ts'
import { identifier, type Query } from './client.ts'
import { printSql } from './printed-sql.ts'
import { adviseOnIam } from './rds-iam.ts'
import { MAY_READ_RULES } from './trust.ts'

export interface AdminUser {
  readonly name: string
  /**
   * True from version 16 on, where CREATEROLE applies only to the roles on which the admin user has the ADMIN option.
   * Other code also uses this as its test for version 16.
   */
  readonly needsAdminOption: boolean
  /** Whether the admin user was allowed to read the rules of pg_hba.conf when it connected. */
  readonly mayReadRules: boolean
  /**
   * Whether it was allowed to read verifiers, as usually only a superuser is. No catalog that other users can read shows
   * that a password has changed.
   */
  readonly mayReadVerifiers: boolean
  /** The start time of the server, which identifies the running instance. */
  readonly serverId: string
  readonly maxConnections: number
  /** Whether the server has the setting `transaction_timeout`, which exists from version 17 on. */
  readonly hasTransactionTimeout: boolean
  /** Whether the server has GRANT SET ON PARAMETER, which exists from version 15 on. */
  readonly hasParameterGrants: boolean
  /** Whether the server has a function that only Amazon Aurora has. */
  readonly isAurora: boolean
  /** Whether the server has a role that only Azure has. */
  readonly isAzure: boolean
}

/** A query whose only row is the `AdminUser`. */
export const READ_ADMIN_USER = `
  SELECT current_user AS name, current_setting('server_version_num')::int >= 160000 AS "needsAdminOption",
    extract(epoch FROM pg_postmaster_start_time())::text AS "serverId", ${MAY_READ_RULES} AS "mayReadRules",
    has_table_privilege('pg_catalog.pg_authid', 'SELECT') AS "mayReadVerifiers",
    current_setting('max_connections')::int AS "maxConnections",
    current_setting('server_version_num')::int >= 170000 AS "hasTransactionTimeout",
    current_setting('server_version_num')::int >= 150000 AS "hasParameterGrants",
    to_regproc('pg_catalog.aurora_replica_status') IS NOT NULL AS "isAurora",
    to_regrole('azure_pg_admin') IS NOT NULL AS "isAzure"`

const READ_ONLY = `SELECT pg_is_in_recovery() AS "isStandby" WHERE current_setting('transaction_read_only')::boolean`

export async function requireWritable(query: Query, host: HostAndPort): Promise<void> {
  const [found] = await query<{ isStandby: boolean }>(READ_ONLY)
  if (found === undefined) return
  if (found.isStandby)
    throw readOnly(host, message`It is a standby. Set ${fieldAt('server.host')} to the primary.`)
  const where = 'for the server, the admin user or its database'
  throw readOnly(host, `It is a primary, but default_transaction_read_only is on ${where}. Turn that off.`)
}

interface AdminPrivileges {
  readonly createsRoles: boolean
  readonly seesSessions: boolean
  readonly canTerminateSessions: boolean
  /** Also true for a member of a superuser, which can become it with SET ROLE. */
  readonly isSuperuser: boolean
}

/** $1 is the kind of membership that allows SET ROLE. Since PostgreSQL 16, the creator of a role is a member without it. */
const ADMIN_PRIVILEGES = `
  SELECT rolcreaterole OR rolsuper AS "createsRoles", pg_has_role('pg_read_all_stats', 'USAGE') AS "seesSessions",
    pg_has_role('pg_signal_backend', 'USAGE') AS "canTerminateSessions",
    EXISTS (SELECT FROM pg_roles r WHERE r.rolsuper AND pg_has_role(r.oid, $1::text)) AS "isSuperuser"
  FROM pg_roles WHERE rolname = current_user`

/** Offers an alternative, because the master user of a managed service often has ADMIN on only one of these two roles. */
const OR_MONITOR = 'If you may not grant pg_read_all_stats, grant pg_monitor, which includes it.'

/**
 * Rejects, with the SQL that fixes it, unless the admin user can create roles, see all sessions and terminate them. With
 * `allowOpenSessions`, terminating sessions is optional.
 */
export async function checkAdminUser(
  query: Query,
  adminUser: AdminUser,
  endpoint: Endpoint,
  host: HostAndPort,
) {
  const [privileges] = await query<AdminPrivileges>(ADMIN_PRIVILEGES, [
    adminUser.needsAdminOption ? 'SET' : 'MEMBER',
  ])
  const { createsRoles = false, seesSessions = false, canTerminateSessions = false } = privileges ?? {}
  const name = identifier(adminUser.name)
  const toTerminateSessions = `GRANT pg_signal_backend TO ${name};`
  const mustTerminateSessions = !canTerminateSessions && !endpoint.allowOpenSessions

  if (createsRoles && seesSessions) {
    if (mustTerminateSessions) throw cannotTerminateSessions(host, printSql([toTerminateSessions]))
    return { canTerminateSessions, isSuperuser: privileges?.isSuperuser === true }
  }
  const sql = printSql([
    ...(mustTerminateSessions ? [toTerminateSessions] : []),
    ...(seesSessions ? [] : [`GRANT pg_read_all_stats TO ${name}`]),
    ...(createsRoles ? [] : [`ALTER ROLE ${name} CREATEROLE`]),
  ])
  const advice = `Run as an administrator: ${sql}${seesSessions ? '' : ` ${OR_MONITOR}`}`
  throw notPrepared(host, advice, { canTerminateSessions })
}

/**
 * Advises granting the admin user the ADMIN option, so that it can manage the roles without inheriting their privileges.
 * If it is already a member (`isMember`), it keeps SET, which it needs to grant privileges to the access levels.
 * `locksOutAdmin` means that the grant would end its password logins: see `rds-iam.ts`.
 */
export function adviseAdminOption(
  adminUser: AdminUser,
  roles: readonly { readonly name: string; readonly locksOutAdmin: boolean }[],
  isMember = false,
): string {
  const harmful = roles.find((role) => role.locksOutAdmin)
  if (harmful) return adviseOnIam(harmful.name)
  const grant = `GRANT ${roles.map(({ name }) => identifier(name)).join(', ')} TO ${identifier(adminUser.name)}`
  return `Run as an administrator: ${printSql([`${grant} WITH ADMIN TRUE${isMember ? '' : ', INHERIT FALSE, SET FALSE'}`])}`
}
