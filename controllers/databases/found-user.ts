/** Users and roles as the operator finds them on the server. */

import type { OwnershipMarker } from './ownership-marker.ts'
import type { Privilege } from './privilege.ts'
import type { Setting } from './setting.ts'

/** An account on the server. MySQL and MariaDB have one for each host of a username. */
export interface AccountRow {
  readonly username: string
  readonly host?: string | undefined
  /** The text that may hold an ownership marker. On MySQL and MariaDB, only the account at the host '%' has the marker. */
  readonly note: string | null
  readonly canLogIn: boolean | number
}

/** An account that can log in. */
export type OtherUserRow = Omit<AccountRow, 'canLogIn'>

export interface FoundRole {
  readonly name: string
  readonly canLogIn: boolean
  /** PostgreSQL: it owns a database or a table. */
  readonly isOwner?: boolean
  /** PostgreSQL: the roles in the same result whose privileges this role has. */
  readonly includes?: readonly string[]
  /** PostgreSQL: the server's own roles of which it is a member, at any depth. */
  readonly predefinedRoles?: readonly string[]
  /** PostgreSQL: its members count as administrators. */
  readonly isAdministrative?: boolean
  /** PostgreSQL: it is a member of `rds_iam`. */
  readonly rejectsPasswords?: boolean
  /** PostgreSQL: set if it has settings that the admin user may not copy to users. The text includes a remedy. */
  readonly settingsWarning?: string | undefined
}

/**
 * A placeholder in `FoundUser.verifiers` for an authentication method that the server cannot keep beside a minted
 * password, as `dualPassword` would require.
 */
export const UNRETAINABLE = 'unkeepable'

/** A warning about one user. */
interface UserWarning {
  /** The text of the warning. It ends with `sql`, if that is set. */
  readonly message: string
  readonly sql?: string
}

/** A user as the server has it. Never log or show this: it may have the verifier. */
export interface FoundUser {
  /**
   * Why the operator must not adopt this user or give it a password. `otherHost` means that the name exists at a host
   * other than '%'. `levelRole` stands for any of the operator's own PostgreSQL roles, including that of `poolerAuth`.
   */
  readonly ineligibility?: 'superuser' | 'adminUser' | 'otherHost' | 'levelRole' | undefined
  /** The user can manage other users, so the operator must not adopt it. */
  readonly managesUsers?: boolean | undefined
  /** What an administrator must do before the admin user can lock this user. */
  readonly cannotBeLocked?: string | undefined
  /** Whether the user is locked. On MySQL and MariaDB, the username must be locked at every host. */
  readonly isLocked: boolean
  /** MySQL and MariaDB: the hosts at which this name is not locked. */
  readonly openHosts?: readonly string[] | undefined
  readonly marker?: OwnershipMarker | undefined
  /** PostgreSQL: the verifier, if the admin user can read it. Unlike `verifier`, a difference causes only a warning. */
  readonly observedVerifier?: string | undefined
  /**
   * The user's only verifier. On PostgreSQL, absent unless it is readable and the marker has `enforcesVerifier`. On MySQL
   * and MariaDB, empty if the account at '%' is missing, has another way to log in, or `lacksPasswordSettings`.
   */
  readonly verifier?: string | undefined
  /** MySQL and MariaDB: the verifiers of all passwords of the account at '%', or only `UNRETAINABLE`. */
  readonly verifiers?: readonly string[] | undefined
  /** With `UNRETAINABLE`: the reason and a remedy, as sentences. */
  readonly whyUnretainable?: string | undefined
  /** MySQL and MariaDB: its password has expired or, on MySQL, the user lacks PASSWORD REQUIRE CURRENT. */
  readonly lacksPasswordSettings?: boolean | undefined
  /** MySQL and MariaDB: the user has REQUIRE SSL, and no stricter requirement such as X509. */
  readonly requiresOnlyTls?: boolean | undefined
  /** The user's authentication plugin, if minting would replace it. */
  readonly otherPlugin?: string | undefined
  /** The server's default password lifetime would expire the user's password. */
  readonly hasLifetime?: boolean | undefined
  /**
   * Set if the user has its own password expiry interval, which the operator keeps. The text gives the impact and a
   * remedy.
   */
  readonly lifetimeWarning?: UserWarning | undefined
  /**
   * PostgreSQL: set if the user has an attribute such as BYPASSRLS. The text is for a user with the access level `read`
   * or `write`, and includes a remedy.
   */
  readonly attributeWarning?: UserWarning | undefined
  /** PostgreSQL: set if the user has such an attribute, but the attribute has no effect because the user acts as a role. */
  readonly unusedAttributeWarning?: UserWarning | undefined
  /** When the password expires, in milliseconds. May be infinite. Absent if the server does not support expiry times. */
  readonly validUntil?: number | undefined
  /** The roles that the user's sessions start as. An item without `database` applies to all databases. */
  readonly actsAs: readonly { readonly role: string; readonly database?: string | undefined }[]
  readonly settings?: readonly Setting[] | undefined
  /** The settings of each role in `privileges`. A session does not get them. */
  readonly settingsOfRoles?: ReadonlyMap<string, readonly Setting[]> | undefined
  /** The settings of the databases that each of those roles owns. */
  readonly settingsOfDatabases?: ReadonlyMap<string, readonly Setting[]> | undefined
  /** The names of those settings that the admin user may set because of a GRANT SET ON PARAMETER. */
  readonly grantedSettings?: readonly string[] | undefined
  readonly privileges: readonly Privilege[]
  /**
   * MySQL and MariaDB: set if the user has a grant on a pattern of database names, which `privileges` omits. The text may
   * include a remedy.
   */
  readonly wildcardWarning?: UserWarning | undefined
  /** Those of `privileges` that a new session does not get: on MySQL, the roles that are not default roles. */
  readonly inactivePrivileges?: readonly Privilege[] | undefined
}
