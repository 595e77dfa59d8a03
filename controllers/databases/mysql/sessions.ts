/** Lists and terminates sessions on MySQL and MariaDB, and implements the operator's mutexes with named locks. */

import { fingerprint } from '../../../src/core/text.ts'
import { settleAll } from '../../core/settle.ts'
import type { Connection, MutexAnswer, Peer, Session } from '../connection.ts'
import { Denied, Missing, Rejection } from '../errors.ts'
import type { Server } from './server.ts'

/**
 * Selects the sessions of the given users. `HOST` is normally the client's address and port. A `%` in it means that the
 * session is running a stored program and shows the definer's account, so such rows are excluded.
 */
const SESSIONS = `
  SELECT ID AS id, USER AS username, HOST AS address FROM information_schema.PROCESSLIST
  WHERE USER IN (?) AND LOCATE('%', HOST) = 0`

/**
 * Selects all connections as `Peer`s. In a stored program, a session shows the definer's account: a host such as %, or
 * exactly the host of an account. On a Unix socket the host has no port, so every busy session of root@localhost looks
 * masked too. An event is recognized by its command, `Connect`.
 */
const PEERS = `
  SELECT ID AS id, peer.USER AS username, CASE
      WHEN peer.USER = 'unauthenticated user' THEN 'starting'
      WHEN COMMAND IN ('Sleep', 'Daemon') OR COMMAND LIKE 'Binlog Dump%' OR ID = CONNECTION_ID() THEN 'known'
      WHEN LOCATE('%', peer.HOST) > 0 OR EXISTS (
        SELECT 1 FROM mysql.user account WHERE CAST(account.User AS BINARY) = CAST(peer.USER AS BINARY)
          AND LOCATE(CAST(CONCAT(account.Host, ':') AS BINARY), CAST(CONCAT(peer.HOST, ':') AS BINARY)) = 1
      ) THEN IF(COMMAND = 'Connect', 'event', 'masked')
      ELSE 'known' END AS \`is\`
  FROM information_schema.PROCESSLIST peer`

/**
 * Implements `Connection.findPeers`. On MySQL, `trueUsers` reveals the users of masked sessions. MariaDB has no such
 * query, so they stay masked.
 */
async function findPeers({ query, dialect }: Server): Promise<readonly Peer[]> {
  const peers = await query<Peer>(PEERS)
  if (dialect.trueUsers === undefined || peers.every((peer) => peer.is === 'known')) return peers
  const rows = await query<{ id: number; username: string }>(dialect.trueUsers)
  const names = new Map(rows.map(({ id, username }) => [id, username]))
  return peers.map((peer) => {
    // Without `findStoredCode` (on MySQL), stored code cannot change a password, so it does not matter whether the event
    // shows its own definer or that of a program that it has called.
    if (peer.is === 'event' && dialect.findStoredCode === undefined) return { ...peer, is: 'known' }
    const username = peer.is === 'masked' ? names.get(peer.id) : undefined
    return username === undefined ? peer : { id: peer.id, is: 'known', username }
  })
}

/** The statement that terminates a session: KILL, or a call of the managed service's `procedure` if that is set. */
const toKill = (procedure: string | undefined, id: number | '?'): string =>
  procedure === undefined ? `KILL ${id}` : `CALL ${procedure}(${id})`

/** Tries to terminate each of the sessions, and then throws the first failure. */
async function terminateSessions(
  server: Server,
  procedure: string | undefined,
  ids: readonly number[],
): Promise<void> {
  const terminate = (id: number) =>
    server.query(toKill(procedure, '?'), [id]).catch((error: unknown) => {
      if (!(error instanceof Rejection)) throw error
      // The session has already ended.
      if (error instanceof Missing) return
      const remedy = error instanceof Denied ? ` Run as an administrator: ${toKill(procedure, id)};` : ''
      throw new Rejection(
        error.state,
        `The connection ${id} could not be terminated. ${error.message}${remedy}`,
      )
    })
  await settleAll(ids.map(terminate))
}

const MUTEX_HOLDER = `
  SELECT ID AS id, USER AS name, TIME AS silentSeconds FROM information_schema.PROCESSLIST WHERE ID = IS_USED_LOCK(?)`
const mutexKey = (name: string) => `mintonce.${fingerprint(name)}`

async function tryMutex({ query, adminUser }: Server, name: string): Promise<MutexAnswer> {
  try {
    const [row] = await query<{ isTaken: number }>('SELECT GET_LOCK(?, 0) AS isTaken', [mutexKey(name)])
    if (row?.isTaken === 1) return { is: 'taken' }
  } catch (error) {
    // Percona XtraDB Cluster rejects GET_LOCK by default.
    if (error instanceof Rejection) return { is: 'unavailable' }
    throw error
  }
  const [holder] = await query<{ id: number; name: string; silentSeconds: number }>(MUTEX_HOLDER, [
    mutexKey(name),
  ])
  const isOfOtherUser = holder !== undefined && holder.name !== adminUser.name
  return isOfOtherUser ? { is: 'unavailable' } : { is: 'held', by: holder }
}

/**
 * Implements the session and mutex calls of a `Connection`. `killProcedure` returns the procedure that the last check of
 * the admin user chose.
 */
export function sessionCalls(server: Server, killProcedure: () => string | undefined) {
  const { query } = server
  return {
    async findSessions(usernames) {
      const rows = await query<Session>(SESSIONS, [usernames])
      // The process list compares usernames case-insensitively, and appends the port to each address.
      return rows
        .filter((row) => usernames.includes(row.username))
        .map((row) => ({ ...row, address: row.address.replace(/:\d+$/, '') }))
    },
    findPeers: () => findPeers(server),
    terminateSessions: (ids) => terminateSessions(server, killProcedure(), ids),
    findKillSql: async (id) => toKill(killProcedure(), id),
    tryMutex: (name) => tryMutex(server, name),
    async releaseMutex(name) {
      await query('DO RELEASE_LOCK(?)', [mutexKey(name)])
    },
  } satisfies Partial<Connection>
}
