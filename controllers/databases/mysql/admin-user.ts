/** Checks whether the admin user and the server are set up for revoking passwords. */
import { fieldAt, message } from '../../core/message.ts'
import { settleAll } from '../../core/settle.ts'
import {
  cannotTerminateSessions,
  Denied,
  Missing,
  notPrepared,
  Outage,
  Rejection,
  readOnly,
} from '../errors.ts'
import { WRITE_MARKER } from './alter-user.ts'
import { isPrimary, withMarkerTable } from './marker-table.ts'
import { findReadOnlyFlag, type Server } from './server.ts'

export async function requireWritable(server: Pick<Server, 'query' | 'host'>): Promise<void> {
  const flag = await findReadOnlyFlag(server)
  if (flag === undefined) return
  throw readOnly(
    server.host,
    message`Its ${flag} is on. Set ${fieldAt('server.host')} to the primary, or turn that off.`,
  )
}

/** How the admin user can terminate the sessions of other users, and whether it has SUPER. */
export interface AdminCapabilities {
  readonly canTerminateSessions: boolean
  readonly isSuperuser: boolean
  /** The procedure with which a managed service terminates sessions. Set only if the admin user may not use KILL. */
  readonly killProcedure?: string | undefined
}

/**
 * Creates the admin user check for one connection. Each call reads the global privileges. After a success, the other
 * checks run again only if those privileges have changed.
 */
export function createAdminUserCheck(server: Server): () => Promise<AdminCapabilities> {
  let last: { readonly privileges: string; readonly capabilities: AdminCapabilities } | undefined
  return async () => {
    const held = await findGlobalPrivileges(server)
    const privileges = held.join()
    if (last?.privileges !== privileges)
      last = { privileges, capabilities: await checkAdminUser(server, held) }
    return last.capabilities
  }
}

/** Returns the admin user's global privileges, including those of its active roles. */
async function findGlobalPrivileges({ query }: Server): Promise<readonly string[]> {
  const grants = (await query<object>('SHOW GRANTS')).map((row) => String(Object.values(row)[0]))
  return grants.flatMap((grant) => /^GRANT ([A-Z0-9_, ]+) ON \*\.\* /.exec(grant)?.[1]?.split(/, ?/) ?? [])
}

async function checkAdminUser(server: Server, held: readonly string[]): Promise<AdminCapabilities> {
  const { query, dialect, endpoint, host, adminUser } = server
  const has = (privilege: string) => held.includes(privilege) || held.includes('ALL PRIVILEGES')
  const grant = (privileges: readonly string[]) =>
    `GRANT ${privileges.join(', ')} ON *.* TO ${adminUser.account};`

  const mayKill = has(dialect.connectionAdmin) || (server.superTerminatesSessions && has('SUPER'))
  const killProcedure = mayKill ? undefined : await findKillProcedure(server)
  const canTerminateSessions = mayKill || killProcedure !== undefined

  // Without PROCESS, the server would hide all sessions, and a revocation would appear to be finished.
  const missing = ['CREATE USER', 'PROCESS'].filter((privilege) => !has(privilege))
  if (missing.length > 0) throw notPrepared(host, `Run as an administrator: ${grant(missing)}`)
  if (!canTerminateSessions && !endpoint.allowOpenSessions)
    throw cannotTerminateSessions(host, grant([dialect.connectionAdmin]))

  async function checkSetup(): Promise<void> {
    const setup = await dialect.findMissingSetup?.(query, adminUser.account)
    if (setup !== undefined) throw notPrepared(host, setup)
  }
  await settleAll([mayKill && !has('SUPER') && checkSetup(), checkTables(server, mayKill)])
  return { canTerminateSessions, killProcedure, isSuperuser: has('SUPER') }
}

/** The procedures that terminate a session on RDS and Aurora, and on Azure. Each takes the id of a connection. */
const KILL_PROCEDURES = ['mysql.rds_kill', 'mysql.az_kill']

/**
 * Returns the kill procedure that the admin user may call, if any. It calls each one without an argument, which
 * terminates nothing. The server reports the missing argument only if the admin user may call the procedure.
 */
async function findKillProcedure({ query }: Server): Promise<string | undefined> {
  for (const procedure of KILL_PROCEDURES) {
    try {
      await query(`CALL ${procedure}()`)
    } catch (error) {
      if (!(error instanceof Rejection)) throw error
      if (!(error instanceof Denied || error instanceof Missing)) return procedure
    }
  }
  return undefined
}

/**
 * Checks that the admin user can read the grant tables and, on the primary, read and write the marker table. With
 * `canTerminateSessions`, a failure is a `PartlyPrepared`.
 */
async function checkTables(server: Server, canTerminateSessions: boolean): Promise<void> {
  const { query, host, adminUser } = server
  async function probe(advice: string, read: () => Promise<unknown>): Promise<void> {
    try {
      await read()
    } catch (error) {
      if (error instanceof Rejection)
        throw notPrepared(host, `${error.message} ${advice}`, { canTerminateSessions })
      // A read-only server may reject the test of writing a marker, which does not mean that a privilege is missing.
      if (!(error instanceof Outage && error.reason === 'ReadOnly')) throw error
    }
  }
  const ofGrants = probe(`Run: GRANT SELECT ON mysql.* TO ${adminUser.account};`, () =>
    query('SELECT 1 FROM mysql.db LIMIT 0'),
  )
  // The operator does not need the markers on a replica.
  if (!isPrimary(server)) return ofGrants
  const forMarkerTable = `Create that table if it is missing, and run: GRANT SELECT, INSERT, UPDATE ON mintonce.users TO ${adminUser.account};`
  const probeMarkers = (sql: string, values?: readonly string[]) =>
    probe(forMarkerTable, () => withMarkerTable(server, () => query(sql, values)))
  await settleAll([
    ofGrants,
    probeMarkers('SELECT username, note FROM mintonce.users LIMIT 0'),
    probeMarkers(`EXPLAIN ${WRITE_MARKER}`, ['', '', '']),
  ])
}
