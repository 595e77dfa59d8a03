/** The state that users and teams should have on the server, which is the input of `Database.converge`. */

import type { AccountSpec, PrivilegeSpec } from '../../src/k8s/crds/account-set.ts'

/** The position of a password or a revocation in the history of its account. */
export interface Moment {
  /**
   * The name of the account's Credential. Absent for a user without an account, whose revocation applies to all accounts
   * with that username.
   */
  readonly credential?: string | undefined
  /** RFC 3339 in UTC, to the second, by the API server's clock. Empty if the history is empty. */
  readonly at: string
  /** The ids of the revocations that precede it in the history. */
  readonly follows: readonly string[]
}

/** A revocation that a restore must not undo. That is every revocation except a Login's retirement. */
export interface Revocation extends Moment {
  readonly id: string
  /** The history has no entry for this revocation, as for a removed account. Its time is when the operator applies it. */
  readonly isUndated?: true
  /** The AccountSet was deleted. */
  readonly isDeletion?: true
}

/** The password state that an account should have on the server. Never log or show this: it has the verifier. */
export type DesiredPassword =
  /**
   * Nobody has minted or revoked the account's password yet, or the operator ignores a stale one. Either way, the user
   * keeps any password that it has.
   */
  | { readonly is: 'notIssued' }
  /** The password was revoked or has expired, or its account has been removed from the spec. */
  | {
      readonly is: 'revoked'
      readonly id: string
      readonly revocation?: Revocation | undefined
      /** The Secret does not record this revocation, because an end date has caused it, or the Secret was lost. See `end-date.ts`. */
      readonly isExpired?: true
    }
  | {
      readonly is: 'live'
      /** Differs for each verifier. */
      readonly id: string
      readonly verifier: string
      readonly expiresAt?: string | undefined
      /**
       * The id of the newest revocation in the history. If the database has not seen it, the earlier sessions are
       * terminated.
       */
      readonly lastRevokeId?: string | undefined
      readonly minted?: Moment | undefined
      /** The newest `Revocation` in the history. */
      readonly revocation?: Revocation | undefined
    }

/** One of the accounts that share a user with `dualPassword`. */
export interface DualAccount {
  readonly credential: string
  readonly password: DesiredPassword
  readonly secretVersion: string
  /** The id of its newest revocation that must terminate the user's sessions. A Login's retirement does not. */
  readonly fullRevokeId?: string | undefined
  readonly isRemoved?: boolean
  /** Its Secret predates a revocation that the marker records, so the revocations in that Secret are not new. */
  readonly isStale?: true
}

/** The desired passwords of a user with `dualPassword`, which several accounts share. */
export interface DualPassword {
  readonly is: 'dual'
  readonly accounts: readonly DualAccount[]
}

/** The password of each of the user's accounts. */
export const passwordsOf = ({ password }: Pick<DesiredUser, 'password'>): readonly DesiredPassword[] =>
  password.is === 'dual' ? password.accounts.map((account) => account.password) : [password]

/** The id of the newest revocation, even if a password has been minted since. */
export function lastRevokeOf(password: DesiredPassword): string | undefined {
  if (password.is === 'notIssued') return undefined
  return password.is === 'revoked' ? password.id : password.lastRevokeId
}

/** Whether nobody may log in as the user. */
export const isRevoked = (user: Pick<DesiredUser, 'password'>): boolean =>
  passwordsOf(user).every(({ is }) => is === 'revoked')

/** The team member to whom a database user belongs. `person` is the full name of a Kubernetes user. */
export interface Identity {
  readonly team: string
  readonly person: string
}

/** What an access level resolves to on one server. */
export interface LevelPrivileges extends Pick<PrivilegeSpec, 'role' | 'memberOf' | 'privileges'> {
  /** The `privileges` hold in these databases too. */
  readonly additionalDatabases?: readonly string[]
  /** The role of the access level, whose settings a new user gets. Otherwise it gets those of `role`. */
  readonly settingsOf?: string
  /**
   * The roles in `memberOf` that are not granted, because they would lead to an administrator's privileges. A user that
   * already has both such a role and the level role keeps them.
   */
  readonly withheldRoles?: readonly string[]
  /** PostgreSQL: the roles of all access levels that have one, lowest first. */
  readonly levelRoles?: readonly string[]
}

/** MySQL and MariaDB: how to decide whether a new user rejects plaintext connections. */
export interface TlsRequirement {
  /** The users whose decision it copies, in order of preference, because the same application uses them. */
  readonly like: readonly string[]
  /** The decision if the AccountSet has had none of those users. */
  readonly byDefault: boolean
}

export interface DesiredTls {
  /** Whether the clients inherit the operator's TLS mode. Undefined if the ownership marker is to stay as it is. */
  readonly isInherited: boolean | undefined
  /** Absent if the clients are not told to use TLS. */
  readonly requirement?: TlsRequirement
}

/** The state that one database user should have, according to the AccountSet and the account Secrets. */
export interface DesiredUser extends PrivilegeSpec, LevelPrivileges, Pick<AccountSpec, 'adopt'> {
  readonly username: string
  /** Only for one of a team's people. */
  readonly identity?: Identity
  readonly password: DesiredPassword | DualPassword
  /** The version of the Secret that `password` comes from. Empty with `dualPassword`, whose accounts have their own. */
  readonly secretVersion: string
  /** The account has been removed from the spec, so its privileges are unknown and stay as they are. */
  readonly isRemoved?: boolean
  /**
   * The databases to which the user's privileges would move, but which the operator cannot find. The privileges stay
   * where they are.
   */
  readonly missingDatabases?: readonly string[]
  /**
   * Set if the account has `deliverTo`. A Login then rotates the password of this one user, or alternates between the two
   * users of the entry.
   */
  readonly rotates?: 'oneUser' | 'twoUsers' | undefined
  /** The end date of its entry or team, in UTC. */
  readonly notAfter?: string
  /** The other user of its entry, if that has two. */
  readonly partner?: string
  /** If this is absent, the user's TLS settings stay as they are. */
  readonly tls?: DesiredTls
  /** Set with `partner` if the AccountSet has a `clientHost`. */
  readonly hasClientHost?: true
  /** Whether the result should include a summary of the user's sessions. */
  readonly countsSessions: boolean
  /** The `versionOf` that is known to have been applied for the current spec, usually from the status. */
  readonly appliedVersion?: string | undefined
  /** The user has no Secret any more, and an earlier reconciliation has finished revoking it. */
  readonly wasRevoked?: true
  /** For a revoked team member: a missing user is not created again. See `mayStayDropped` in `teams/members.ts`. */
  readonly mayStayDropped?: true
  /** For a team member: the time to store in the ownership marker together with a new password, in milliseconds. */
  readonly requestedAt?: number
  /**
   * Reads the Secret again, without a cache. Undefined if it is gone. Call this under the user's mutex, before each
   * write.
   */
  readonly reread: () => Promise<Pick<DesiredUser, 'password' | 'secretVersion'> | undefined>
}

/** Identifies the state of the user's Secrets. */
export const versionOf = ({
  password,
  secretVersion,
}: Pick<DesiredUser, 'password' | 'secretVersion'>): string =>
  password.is === 'dual' ? password.accounts.map((account) => account.secretVersion).join() : secretVersion

/** A team's privileges. A team has no user of its own, so the operator only checks that it could grant them to members. */
export interface DesiredTeam extends PrivilegeSpec, Pick<LevelPrivileges, 'settingsOf'> {
  readonly name: string
}

type Named = Pick<DesiredUser, 'username' | 'identity'>

/**
 * Returns a unique key for a desired user. The username is not enough, because two people, or a person and an account,
 * can ask for the same username. Only one of them gets it.
 */
const fullName = ({ username, identity }: Named): string =>
  JSON.stringify([username, identity?.team, identity?.person])

/** Returns a function that finds the entry for a user. */
export function indexByUser<T extends Named>(entries: readonly T[]): (user: Named) => T | undefined {
  const byName = new Map(entries.map((entry) => [fullName(entry), entry]))
  return (user) => byName.get(fullName(user))
}
