/** Lists and terminates PostgreSQL sessions, and implements the operator's mutexes as advisory locks. */

import { fingerprint } from '../../../src/core/text.ts'
import { settleAll } from '../../core/settle.ts'
import type { Connection, Peer, Session } from '../connection.ts'
import { TRY_LOCK, UNLOCK } from './advisory-locks.ts'
import type { Query } from './client.ts'

/** A query for the sessions of the users $1. It omits parallel workers, which terminate with their leader. */
const SESSIONS = `
  SELECT pid AS id, usename AS username, coalesce(host(client_addr), 'local') AS address
  FROM pg_stat_activity WHERE usename = ANY($1::text[]) AND leader_pid IS NULL`

/**
 * A query for the connections that are still logging in. A login runs in a transaction, so it holds a lock before
 * pg_stat_activity shows its user. With `post_auth_delay`, a client can stay in that state after its password was
 * accepted.
 */
const STARTING = `
  SELECT DISTINCT pid AS id, 'starting' AS is FROM pg_locks LEFT JOIN pg_stat_activity activity USING (pid)
  WHERE locktype = 'virtualxid' AND pid IS NOT NULL AND (activity.pid IS NULL OR state = 'starting')`

/**
 * A query for the connections that have logged in. It avoids the column `usename`, for which the server would scan all
 * roles. $1 is a constant, passed as a parameter because the client keeps the plans only of queries with parameters. A
 * session that is newer than the query may have a role that the query cannot see yet.
 */
const LOGGED_IN = `
  SELECT pid AS id, CASE WHEN rolname IS NULL THEN 'dropped' ELSE $1::text END AS is, rolname AS username
  FROM pg_stat_activity LEFT JOIN LATERAL (SELECT rolname FROM pg_roles WHERE oid = usesysid LIMIT 1) r ON TRUE
  WHERE rolname IS NOT NULL OR (usesysid IS NOT NULL AND backend_start < statement_timestamp())`

/** A query for the session that holds a mutex. `isOperator` means that it has logged in as the admin user. */
const MUTEX_HOLDER = `
  SELECT pid AS id, usename = session_user AS "isOperator",
    coalesce(extract(epoch FROM clock_timestamp() - state_change), 0)::float8 AS "silentSeconds"
  FROM pg_locks JOIN pg_stat_activity USING (pid)
  WHERE locktype = 'advisory' AND granted AND database = datid AND datname = current_database()
    AND classid = $1::int::oid AND objid = $2::int::oid AND objsubid = 2`

/** The two numbers of an advisory lock. The first is "mint" in ASCII. */
const mutexKey = (name: string) => [0x6d696e74, Number.parseInt(fingerprint(name).slice(-7), 16)]

interface Holder {
  readonly id: number
  readonly isOperator: boolean
  readonly silentSeconds: number
}

export function sessionCalls(query: Query, canHoldLocks: boolean) {
  return {
    findSessions: (usernames) => query<Session>(SESSIONS, [usernames]),
    async findPeers({ needsOnlyKnown } = {}) {
      // In the other order, a connection that finishes authenticating between the two queries would be in neither.
      const starting = needsOnlyKnown ? [] : query<Peer>(STARTING)
      return (await settleAll([starting, query<Peer>(LOGGED_IN, ['known'])])).flat()
    },
    async terminateSessions(ids, only) {
      const condition = only ? ` WHERE pid IN (SELECT id FROM (${STARTING}) starting)` : ''
      await query(`SELECT pg_terminate_backend(pid) FROM unnest($1::int[]) pid${condition}`, [ids])
    },
    async tryMutex(name) {
      if (!canHoldLocks) return { is: 'unavailable' }
      const taken = await query(TRY_LOCK, mutexKey(name))
      if (taken.length > 0) return { is: 'taken' }
      const holders = await query<Holder>(MUTEX_HOLDER, mutexKey(name))
      // `held` means that an operator has the mutex, or has just released it. `unavailable` means that some other user has
      // it.
      return holders.every((holder) => holder.isOperator)
        ? { is: 'held', by: holders[0] }
        : { is: 'unavailable' }
    },
    async releaseMutex(name) {
      await query(UNLOCK, mutexKey(name))
    },
  } satisfies Partial<Connection>
}
