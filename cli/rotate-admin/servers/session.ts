/**
 * What `mintonce rotate-admin` needs from a database server. `postgresql.ts` and `mysql.ts` implement it. The *rotation
 * lock* is a lock in the database that keeps two runs from changing the admin password at once.
 */
import type { Endpoint, HostAndPort } from '../../../controllers/databases/endpoint.ts'
import type { MarkerRow } from '../../../controllers/databases/ownership-marker.ts'

export interface AdminAccount {
  /** It is a superuser or a cloud provider's master user, whose password no other user may be able to reset. */
  readonly isSuperuser: boolean
  readonly warnings: readonly string[]
}

/**
 * One connection as the admin user. It never reconnects: the lock belongs to the connection, so a run that has lost
 * the lock can no longer change the password.
 */
export interface Session {
  /** Inspects the admin user. Rejects if the password cannot be changed safely through this connection. */
  readonly inspect: () => Promise<AdminAccount>
  /**
   * Tries to take the rotation lock. Resolves to undefined if it did or a pooler rules locks out, and otherwise to a
   * description of the holder.
   */
  readonly tryLock: () => Promise<string | undefined>
  /** Behind a pooler: the lock reserves a server connection, for which any other session may have to wait. */
  readonly locksReserveConnection?: boolean | undefined
  /** Reads the ownership markers of the AccountSet `owner`. */
  readonly findMarkers: (owner: string) => Promise<readonly Pick<MarkerRow, 'username' | 'note'>[]>
  readonly setVerifier: (verifier: string) => Promise<void>
  readonly close: () => void
}

export type OpenSession = (endpoint: Endpoint, host: HostAndPort) => Promise<Session>

/** The database connection that holds the rotation lock. */
export interface LockHolder {
  readonly id: number
  readonly username: string
}

export const describeHolder = (holder: LockHolder | undefined): string =>
  holder ? `connection ${holder.id} of the user ${JSON.stringify(holder.username)}` : 'another connection'
