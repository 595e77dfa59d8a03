/** The changes that the operator can make to a user. */

import type { TlsRequirement } from './desired-user.ts'
import type { OwnershipMarker } from './ownership-marker.ts'
import type { Privilege } from './privilege.ts'
import type { Setting } from './setting.ts'

/** One change of a user. A step with a `marker` stores that too. */
export type Change =
  /** Creates the user, locked and without a usable password. */
  | { readonly do: 'create'; readonly marker: OwnershipMarker; readonly tlsRequirement?: TlsRequirement }
  /**
   * Locks the user with a minimal statement that no password policy can reject. Applies to every host, or only to '%'
   * with `sparesOtherHosts`. With `skipsFlush`, PostgreSQL does not wait for the disk. The revocation's next commit makes the
   * lock durable, and a revocation that a crash interrupts starts again.
   */
  | { readonly do: 'lock'; readonly sparesOtherHosts?: true; readonly skipsFlush?: true }
  /** Removes the user's password. The user stays locked. */
  | { readonly do: 'removePassword'; readonly marker: OwnershipMarker }
  /** Exempts the user from the server's default password lifetime. */
  | { readonly do: 'removeLifetime' }
  /** MySQL and MariaDB: removes REQUIRE SSL. */
  | { readonly do: 'allowPlaintext' }
  /** With `validUntil`, PostgreSQL also gets that expiry time for the current password, in the same transaction. */
  | { readonly do: 'writeMarker'; readonly marker: OwnershipMarker; readonly validUntil?: number }
  | {
      readonly do: 'grant' | 'revokePrivileges'
      readonly privileges: readonly Privilege[]
      /** The other user of the entry. It is not changed, but SQL for an administrator covers it too. */
      readonly partner?: string | undefined
    }
  /** Sets or resets the role that the user's sessions start as, and removes any override of that role in `databases`. */
  | { readonly do: 'actAs'; readonly role: string | undefined; readonly databases: readonly string[] }
  /** Resets and sets the user's settings. The server may reject individual settings, which the user then lacks. */
  | {
      readonly do: 'copySettings'
      readonly reset: readonly Setting[]
      readonly set: readonly Setting[]
      readonly marker: OwnershipMarker
    }
  /** Sets settings that the server has rejected in `copySettings`. It may reject them again. */
  | { readonly do: 'retrySettings'; readonly set: readonly Setting[] }
  /** One statement sets the verifier (on PostgreSQL, with its expiry time), unlocks the user and removes other passwords. */
  | {
      readonly do: 'setPassword'
      readonly verifier: string
      readonly validUntil: number
      readonly marker: OwnershipMarker
    }
  /** With `dualPassword`: one statement leaves the user exactly these verifiers, the newest last. It can be repeated. */
  | {
      readonly do: 'setPasswords'
      readonly verifiers: readonly string[]
      readonly isLocked: boolean
      readonly marker: OwnershipMarker
    }
  | { readonly do: 'unlock' }
