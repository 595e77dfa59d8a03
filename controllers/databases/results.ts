/** What `Database.converge` reports about the server and each user. */

import type {
  ClusterStatus,
  OtherUsers,
  PoolerAuthStatus,
  ReplicasStatus,
  UserStatus,
} from '../../src/k8s/crds/account-set.ts'
import type { DesiredUser, Identity } from './desired-user.ts'

/** A user that can log in, has a session, or whose revocation is unfinished. It has the AccountSet's marker, or `foreign`. */
export interface OpenUser {
  readonly username: string
  /** Only for one of a team's people. */
  readonly identity?: Identity | undefined
  readonly canLogIn: boolean
  /** This field and the next four come from its ownership marker. */
  readonly passwordId?: string | undefined
  readonly revokeId?: string | undefined
  readonly expiresAt?: string | undefined
  readonly passwordSetAt?: number | undefined
  /** With `dualPassword`, in place of `passwordId`. */
  readonly passwordIds?: readonly string[] | undefined
  /** The user is locked and its revocation is finished, but it still has a session. */
  readonly hasOnlySessions?: true
  /**
   * Set if the user lacks this AccountSet's ownership marker, but has the name of a removed user (`wasRemoved`) or of a
   * marked user at another host. `lockSql` is the SQL with which an administrator can lock it.
   */
  readonly foreign?: { readonly wasRemoved: boolean; readonly lockSql: string }
}

export interface OpenPerson extends OpenUser {
  readonly identity: Identity
}

export interface FoundOtherUsers extends OtherUsers {
  /** Those whose AccountSet is gone (see `UserDirectory.isAbandoned`), each with the SQL that locks it. */
  readonly abandoned?: readonly {
    readonly username: string
    readonly accountSet: string
    readonly lockSql: string
  }[]
}

/** The part of a result that applies to only one account of a user with `dualPassword`. */
export type AccountResult = Partial<
  Pick<
    UserStatus,
    | 'secretVersion'
    | 'state'
    | 'message'
    | 'warnings'
    | 'hasOtherPassword'
    | 'hasStalePassword'
    | 'isEndedByDeletion'
    | 'hasRetiredPassword'
    | 'afterRevoke'
    | 'expiredAt'
  >
>

export interface UserResult extends Omit<UserStatus, 'credential'>, Pick<DesiredUser, 'identity'> {
  /** With `dualPassword`, by Credential. */
  readonly accounts?: ReadonlyMap<string, AccountResult>
  /**
   * For a team member who is being removed: what the removal leaves on the server. This is separate from the warnings,
   * which disappear with the member's Secret.
   */
  readonly leftBehind?: string
  /** The account has been removed from the spec, and the operator has not touched its user. */
  readonly isLeftAlone?: true
  /** The database has not been inspected yet, so `warnings`, `missingRights` and `bypasses` lack what that would find. */
  readonly awaitsInspection?: true
}

/** The result for a team: the problems that would affect each of its members. */
export type TeamResult = Pick<
  UserResult,
  'state' | 'message' | 'warnings' | 'missingRights' | 'bypasses' | 'keepsSessions' | 'awaitsInspection'
>

/** Why the whole server cannot be used. The message is safe to show, and says what to do. */
export interface ServerProblem {
  readonly reason:
    | 'Unreachable'
    | 'TimedOut'
    | 'CertificateRefused'
    | 'LoginRefused'
    | 'ReadOnly'
    | 'NotPrepared'
    | 'OtherCluster'
  readonly message: string
  /** With `OtherCluster`, if this cluster knows its id. */
  readonly cluster?: ClusterStatus | undefined
}

/** The result of `Database.converge`, if the server could be used. */
export interface Converged {
  /** One result for each user. Use `indexByUser` to look one up. */
  readonly results: readonly UserResult[]
  /** By the team's name. Absent without teams. */
  readonly teams?: ReadonlyMap<string, TeamResult> | undefined
  /** The open users that remain after the writes. Absent unless `searchScope` is set. */
  readonly openUsers?: readonly OpenUser[] | undefined
  /**
   * The users outside the AccountSet that have access. Absent unless `countsOtherUsers` is set and the admin user may
   * read them.
   */
  readonly otherUsers?: FoundOtherUsers | undefined
  /**
   * Why the admin user would be unable to revoke one of the passwords, although all of them may work. The text includes
   * the fix.
   */
  readonly cannotRevoke?: string | undefined
  /** Why the database of `createDatabase` is not there yet. */
  readonly lacksDatabase?: string | undefined
  /** Absent if the server has the database. `hidden` means that the admin user cannot find out. */
  readonly databaseState?: 'missing' | 'hidden' | undefined
  /**
   * MySQL and MariaDB, with `databaseState`: the users that have a privilege on the database from somebody other than the
   * operator. Such a grant shows that the database's name is not a typo.
   */
  readonly usersWithGrant?: readonly string[] | undefined
  /** While the database is missing or hidden: the users that would otherwise be applied. Their passwords are set. */
  readonly usersAwaitingDatabase?: readonly string[] | undefined
  /** Absent without `poolerAuth`. */
  readonly poolerAuth?: PoolerAuthStatus | undefined
  readonly adminUserId?: string | undefined
  /** Clients verify the name in `clientHost`, and the server's certificate does not have it. */
  readonly lacksClientHost?: boolean | undefined
  /** Absent if the operator can terminate sessions on every replica. */
  readonly replicas?: ReplicasStatus | undefined
  readonly adminIsSuperuser?: boolean | undefined
  /** Absent if `status.cluster` is to stay as it is. */
  readonly cluster?: ClusterStatus | undefined
}
