/** Whether the operator's login and the server are fit for a revoke. */
import { cannotEndSessions, Denied, Missing, notPrepared, Outage, Refusal, readOnly } from '../errors.ts'
import { WRITE_NOTE } from './alter-user.ts'
import { withNotesTable } from './marker-table.ts'
import { isReadOnly, type Server } from './server.ts'

export async function requireWritable(server: Server): Promise<void> {
  if (!(await isReadOnly(server))) return
  throw readOnly(server.host, 'Its read_only is on. Set server.host to the primary, or turn that off.')
}

/** How the login can end the sessions of other users. */
export interface Powers {
  readonly endsSessions: boolean
  /** The procedure of a managed service that does it, if the login may not KILL. */
  readonly killProcedure?: string | undefined
}

/** Checks the global privileges each time, and everything else once for this connection. */
export function createLoginCheck(server: Server): () => Promise<Powers> {
  let last: { readonly privileges: string; readonly powers: Powers } | undefined
  return async () => {
    const held = await findGlobalPrivileges(server)
    const privileges = held.join()
    if (last?.privileges !== privileges) last = { privileges, powers: await checkLogin(server, held) }
    return last.powers
  }
}

/** Includes those of the login's active roles. */
async function findGlobalPrivileges({ query }: Server): Promise<readonly string[]> {
  const grants = (await query<object>('SHOW GRANTS')).map((row) => String(Object.values(row)[0]))
  return grants.flatMap((grant) => /^GRANT ([A-Z0-9_, ]+) ON \*\.\* /.exec(grant)?.[1]?.split(/, ?/) ?? [])
}

async function checkLogin(server: Server, held: readonly string[]): Promise<Powers> {
  const { query, dialect, endpoint, host, login } = server
  const has = (privilege: string) => held.includes(privilege) || held.includes('ALL PRIVILEGES')
  const grant = (privileges: readonly string[]) =>
    `GRANT ${privileges.join(', ')} ON *.* TO ${login.account};`

  const mayKill = has(dialect.connectionAdmin) || (server.superEndsSessions && has('SUPER'))
  const killProcedure = mayKill ? undefined : await findKillProcedure(server)
  const endsSessions = mayKill || killProcedure !== undefined

  // Without PROCESS, the server would hide all sessions, and a revoke would look finished.
  const missing = ['CREATE USER', 'PROCESS'].filter((privilege) => !has(privilege))
  if (missing.length > 0) throw notPrepared(host, `Run as an administrator: ${grant(missing)}`)
  if (!endsSessions && !endpoint.allowOpenSessions)
    throw cannotEndSessions(host, grant([dialect.connectionAdmin]))

  const setup = mayKill && !has('SUPER') ? await dialect.findMissingSetup?.(query, login.account) : undefined
  if (setup !== undefined) throw notPrepared(host, setup)
  await checkTables(server, mayKill)
  return { endsSessions, killProcedure }
}

/** Of RDS and Aurora, and of Azure. Each takes the id of a connection. */
const KILL_PROCEDURES = ['mysql.rds_kill', 'mysql.az_kill']

/** A call without its argument ends no session. The server objects to that only if the login may call the procedure. */
async function findKillProcedure({ query }: Server): Promise<string | undefined> {
  for (const procedure of KILL_PROCEDURES) {
    try {
      await query(`CALL ${procedure}()`)
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      if (!(error instanceof Denied || error instanceof Missing)) return procedure
    }
  }
  return undefined
}

async function checkTables(server: Server, endsSessions: boolean): Promise<void> {
  const { query, host, login } = server
  async function probe(advice: string, read: () => Promise<unknown>): Promise<void> {
    try {
      await read()
    } catch (error) {
      if (error instanceof Refusal) throw notPrepared(host, `${error.message} ${advice}`, { endsSessions })
      // A replica needs to write no note.
      if (!(error instanceof Outage && error.reason === 'ReadOnly')) throw error
    }
  }
  await probe(`Run: GRANT SELECT ON mysql.* TO ${login.account};`, () =>
    query('SELECT 1 FROM mysql.db LIMIT 0'),
  )
  const forNotes = `Create that table if it is missing, and run: GRANT SELECT, INSERT, UPDATE ON mintonce.users TO ${login.account};`
  await probe(forNotes, () =>
    withNotesTable(server, () => query('SELECT username, note FROM mintonce.users LIMIT 0')),
  )
  await probe(forNotes, () => query(`EXPLAIN ${WRITE_NOTE}`, ['', '', '']))
}
