/** How the operator reaches a server and logs in to it. */

import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import type { Message } from '../core/message.ts'

export interface HostAndPort {
  readonly host: string
  readonly port: number
  /** One of the host's IP addresses, to connect to in its place. The certificate must still have the host's name. */
  readonly address?: string | undefined
  /** How messages name the server, if `port` and `address` are those of a tunnel. */
  readonly displayName?: string
}

/** The address of a server and the admin credentials for it. Never log or show this. */
export interface Endpoint extends HostAndPort {
  readonly engine: ServerSpec['engine']
  readonly username: string
  readonly password?: string | undefined
  /** A likely cause if the server rejects the password. It is a whole sentence, and safe to show. */
  readonly passwordHint?: Message | undefined
  /** The operator tries these if the server rejects `password`. */
  readonly otherPasswords?: readonly string[] | undefined
  /** Supersedes the three fields above, because the admin password can change while a connection is open. */
  readonly passwordSource?: PasswordSource | undefined
  /**
   * The AccountSet's status reports that the server has already rejected these passwords, as before a restart of the
   * operator. The connection pool then treats them as failing instead of untried.
   */
  readonly wasRejected?: boolean | undefined
  /**
   * Called when a call has waited long in the connection pool's queue for this server. The operator then stops counting
   * the reconciliation against its concurrency limit, so that a slow server does not delay the others.
   */
  readonly onQueued?: (() => void) | undefined
  /**
   * Whether the AccountSet has no reason to retry a password that the server rejected at this time (`performance.now`).
   * The connection pool then waits longer after each rejection.
   */
  readonly isQuietSince?: ((rejectedAt: number) => boolean) | undefined
  /** The application's database. */
  readonly database?: string | undefined
  readonly additionalDatabases?: readonly string[] | undefined
  readonly owners?: readonly string[] | undefined
  readonly createDatabase?: boolean | undefined
  /** PostgreSQL: the database that the admin user connects to. Defaults to `postgres`. */
  readonly adminDatabase?: string | undefined
  readonly replicas: readonly HostAndPort[]
  /** Whether the AccountSet states that no replica serves clients, with an empty list rather than none. */
  readonly hasOnlyIdleReplicas?: boolean | undefined
  readonly allowOpenSessions?: boolean | undefined
  readonly adminAuth?: ServerSpec['adminAuth']
  readonly poolerAuth?: ServerSpec['poolerAuth']
  /** A warning that applies to the whole AccountSet. It is safe to show. */
  readonly warning?: string | undefined
  /** `ca`, `cert` and `key` are in PEM format. */
  readonly tls: {
    readonly mode: 'verify-full' | 'verify-ca' | 'require' | 'disable'
    readonly ca?: string | undefined
    readonly cert?: string | undefined
    readonly key?: string | undefined
  }
}

export type AdminPasswords = Pick<Endpoint, 'password' | 'otherPasswords' | 'passwordHint'>

export interface PasswordSource {
  /** What the admin Secret held when it was last read. */
  readonly current: () => AdminPasswords
  /** Reads the admin Secret again. Never rejects. */
  readonly refresh: () => Promise<void>
}
