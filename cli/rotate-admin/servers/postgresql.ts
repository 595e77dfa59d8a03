/** Changes the admin user's own password on PostgreSQL. */

import {
  type AdminUser,
  READ_ADMIN_USER,
  requireWritable,
} from '../../../controllers/databases/postgresql/admin-user.ts'
import { TRY_LOCK, UNLOCK } from '../../../controllers/databases/postgresql/advisory-locks.ts'
import {
  identifier,
  literal,
  openClient,
  type Query,
} from '../../../controllers/databases/postgresql/client.ts'
import { findOpenMarkers } from '../../../controllers/databases/postgresql/read-users.ts'
import { fingerprint } from '../../../src/core/text.ts'
import { describeHolder, type LockHolder, type OpenSession } from './session.ts'

/**
 * The query that returns a row for a superuser or a cloud provider's master user. The roles are those of RDS, Cloud
 * SQL, AlloyDB, Neon and Azure. The names are those of Supabase, DigitalOcean and Aiven.
 */
const IS_SUPERUSER = `
  SELECT FROM pg_roles WHERE rolname = session_user AND (rolsuper OR rolname IN ('postgres', 'doadmin', 'avnadmin'))
  UNION ALL
  SELECT FROM pg_roles WHERE pg_has_role(session_user, oid, 'MEMBER')
    AND rolname IN ('rds_superuser', 'cloudsqlsuperuser', 'alloydbsuperuser', 'neon_superuser', 'azure_pg_admin')`

const OTHER_HOLDERS = `
  SELECT pid AS id, usename AS username FROM pg_locks LEFT JOIN pg_stat_activity USING (pid)
  WHERE locktype = 'advisory' AND granted AND pid IS DISTINCT FROM pg_backend_pid()
    AND classid = $1::int::oid AND objid = $2::int::oid AND objsubid = 2`

/** The two numbers of an advisory lock. The first is "mina" in ASCII, and differs from that of the operator's locks. */
const lockKey = (username: string) => [0x6d696e61, Number.parseInt(fingerprint(username).slice(-7), 16)]

/**
 * Tries to take the rotation lock, and returns undefined or a description of its holder. An advisory lock excludes only
 * the sessions of one database, and two AccountSets can have different admin databases. Each run therefore takes its
 * lock first, and then looks for the same lock in all databases.
 */
async function tryLock(query: Query, username: string): Promise<string | undefined> {
  const key = lockKey(username)
  const isTaken = (await query(TRY_LOCK, key)).length > 0
  const [holder] = await query<LockHolder>(OTHER_HOLDERS, key)
  if (isTaken && holder === undefined) return undefined
  if (isTaken) await query(UNLOCK, key)
  return describeHolder(holder)
}

export const openPostgresqlSession: OpenSession = async (endpoint, host) => {
  const { query, canHoldLocks, locksReserveConnection, firstRows, close } = await openClient(endpoint, host, {
    firstQuery: READ_ADMIN_USER,
  })
  // A pooler may log in under another name than `endpoint.username`.
  const { name } = firstRows[0] as AdminUser
  return {
    async inspect() {
      await requireWritable(query, host)
      return { isSuperuser: (await query(IS_SUPERUSER)).length > 0, warnings: [] }
    },
    tryLock: async () => (canHoldLocks ? tryLock(query, endpoint.username) : undefined),
    locksReserveConnection,
    findMarkers: (owner) => findOpenMarkers(query, owner, 'closedToo'),
    async setVerifier(verifier) {
      await query(`ALTER ROLE ${identifier(name)} PASSWORD ${literal(verifier)}`, [], verifier)
    },
    close,
  }
}
