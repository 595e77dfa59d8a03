/** What the operator's login is, and whether it and the server are fit for a revoke. */

import type { Endpoint, HostAndPort } from '../../database.ts'
import { cannotEndSessions, notPrepared, readOnly } from '../errors.ts'
import { identifier, type Query } from './client.ts'
import { printSql } from './printed-sql.ts'
import { adviseOnIam } from './rds-iam.ts'

export interface Login {
  readonly name: string
  /** From version 16 on, CREATEROLE reaches only the roles on which the login has ADMIN. */
  readonly needsAdmin: boolean
  readonly serverId: string
}

const LOGIN = `
  SELECT current_user AS name, current_setting('server_version_num')::int >= 160000 AS "needsAdmin",
    extract(epoch FROM pg_postmaster_start_time())::text AS "serverId"`

export async function readLogin(query: Query): Promise<Login> {
  const [login] = await query<Login>(LOGIN)
  return login as Login
}

const READ_ONLY = `SELECT pg_is_in_recovery() AS "isStandby" WHERE current_setting('transaction_read_only')::boolean`

export async function requireWritable(query: Query, host: HostAndPort): Promise<void> {
  const [found] = await query<{ isStandby: boolean }>(READ_ONLY)
  if (found === undefined) return
  if (found.isStandby) throw readOnly(host, 'It is a standby. Set server.host to the primary.')
  const where = "for the server, the operator's login or its database"
  throw readOnly(host, `It is a primary, but default_transaction_read_only is on ${where}. Turn that off.`)
}

interface Rights {
  readonly createsRoles: boolean
  readonly seesSessions: boolean
  readonly endsSessions: boolean
}

const RIGHTS = `
  SELECT rolcreaterole OR rolsuper AS "createsRoles", pg_has_role('pg_read_all_stats', 'USAGE') AS "seesSessions",
    pg_has_role('pg_signal_backend', 'USAGE') AS "endsSessions"
  FROM pg_roles WHERE rolname = current_user`

/** The master user of a managed service often has ADMIN on only one of the two. */
const OR_MONITOR = 'If you may not grant pg_read_all_stats, grant pg_monitor, which includes it.'

export async function checkLogin(query: Query, login: Login, endpoint: Endpoint, host: HostAndPort) {
  const [rights] = await query<Rights>(RIGHTS)
  const { createsRoles = false, seesSessions = false, endsSessions = false } = rights ?? {}
  const name = identifier(login.name)
  const toEndSessions = `GRANT pg_signal_backend TO ${name};`
  const mustEndSessions = !endsSessions && !endpoint.allowOpenSessions

  if (createsRoles && seesSessions) {
    if (mustEndSessions) throw cannotEndSessions(host, printSql([toEndSessions]))
    return { endsSessions }
  }
  const sql = printSql([
    ...(mustEndSessions ? [toEndSessions] : []),
    ...(seesSessions ? [] : [`GRANT pg_read_all_stats TO ${name}`]),
    ...(createsRoles ? [] : [`ALTER ROLE ${name} CREATEROLE`]),
  ])
  const advice = `Run as an administrator: ${sql}${seesSessions ? '' : ` ${OR_MONITOR}`}`
  throw notPrepared(host, advice, { endsSessions })
}

/** The login can then manage the roles, but does not have their rights. A member keeps SET, which the levels' grants need. */
export function adviseAdmin(
  login: Login,
  roles: readonly { readonly name: string; readonly locksOutLogin: boolean }[],
  isMember = false,
): string {
  const harmful = roles.find((role) => role.locksOutLogin)
  if (harmful) return adviseOnIam(harmful.name)
  const grant = `GRANT ${roles.map(({ name }) => identifier(name)).join(', ')} TO ${identifier(login.name)}`
  return `Run as an administrator: ${printSql([`${grant} WITH ADMIN TRUE${isMember ? '' : ', INHERIT FALSE, SET FALSE'}`])}`
}
