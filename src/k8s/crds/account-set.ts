/** The resource AccountSet, as `deploy/operator/crd.yaml` defines it. */
import type { TlsMode } from '../../core/client-tls.ts'

const GROUP = 'delivery.credentials.cozystack.io'
export const ACCOUNT_SETS = { group: GROUP, version: 'v1alpha1', plural: 'accountsets' } as const
export const ACCOUNT_SET_API_VERSION = `${GROUP}/${ACCOUNT_SETS.version}` as const

/** On an account Secret that shares its user with another one. It outlasts the account's entry in the list. */
export const DUAL_PASSWORD = `${GROUP}/dual-password`

export interface AccountSet {
  readonly metadata: {
    readonly namespace: string
    readonly name: string
    readonly uid: string
    readonly generation: number
    readonly resourceVersion: string
  }
  readonly spec: {
    readonly server: ServerSpec
    readonly accounts?: readonly AccountSpec[]
    readonly teams?: readonly TeamSpec[]
  }
  readonly status?: AccountSetStatus
}

export interface ServerSpec {
  readonly engine: 'postgresql' | 'mysql' | 'mariadb'
  /** The admin Secret, in the AccountSet's namespace. */
  readonly adminSecret: string
  /** The keys in that Secret, if they do not have the usual names. */
  readonly adminSecretKeys?: Readonly<
    Partial<Record<'username' | 'password' | 'host' | 'port' | 'database', string>>
  >
  /** For a Secret without a username, such as those that Bitnami's charts create. */
  readonly adminUser?: string
  readonly host?: string
  readonly port?: number
  /** The application's database. */
  readonly database?: string
  /** Creates that database if the server has never had it. */
  readonly createDatabase?: boolean
  /** Each `access` and `createDatabase` hold in these too. */
  readonly additionalDatabases?: readonly string[]
  /** PostgreSQL: the roles that own the objects in those databases. */
  readonly owners?: readonly string[]
  /** PostgreSQL: the database that the operator connects to. The default is `postgres`. */
  readonly adminDatabase?: string
  /** HOST or HOST:PORT for the accounts' address, such as a pooler's. */
  readonly clientHost?: string
  /**
   * Other servers, as HOST or HOST:PORT, whose sessions are counted and terminated too. A hostname stands for all its
   * addresses.
   */
  readonly replicas?: readonly string[]
  /** Tells this cluster's AccountSets from those of another cluster that uses the same server. */
  readonly clusterName?: string
  readonly tls?: {
    readonly mode?: TlsMode
    readonly caSecret?: string
  }
  /** If the admin user cannot terminate sessions, revoking a password only locks the user. */
  readonly allowOpenSessions?: boolean
  /** How the accounts' clients use TLS. Without `caSecret`, they get the operator's own CA. */
  readonly clientTLS?: { readonly mode: TlsMode; readonly caSecret?: string }
  /** With `token`, the password in the admin Secret is a short-lived token from a cloud provider. */
  readonly adminAuth?: 'password' | 'token'
  /** PostgreSQL: maintains a table of verifiers, which this user reads for PgBouncer. */
  readonly poolerAuth?: { readonly user: string }
  /** The Service, in the AccountSet's namespace, through which people open tunnels to the server. */
  readonly tunnel?: { readonly service: string; readonly port: number }
}

/** What an account may do in the application's database. Each access level includes the one before. */
export const ACCESS_LEVELS = ['read', 'write', 'owner'] as const
export type Access = (typeof ACCESS_LEVELS)[number]

export interface AccountSpec {
  /** The Credential is SET.NAME, or with two users SET.NAME-a and SET.NAME-b. */
  readonly name: string
  /** The user's name in place of `name`. Two users get -a and -b after it. */
  readonly username?: string
  /** The default is 2 with `deliverTo`, and otherwise 1. */
  readonly users?: 1 | 2
  readonly access?: Access
  readonly role?: string
  readonly memberOf?: readonly string[]
  readonly privileges?: readonly string[]
  readonly deliverTo?: string
  readonly maxTTL?: string
  readonly adopt?: boolean
  /** MySQL and MariaDB: SET.NAME-a and SET.NAME-b are two passwords of one user. */
  readonly dualPassword?: boolean
  readonly requireReason?: boolean
}

/** The fields that define a user's privileges. */
export type PrivilegeSpec = Pick<AccountSpec, 'access' | 'role' | 'memberOf' | 'privileges'>

/** Everyone who mints the Credential SET.NAME gets a user of their own, with these privileges. */
export interface TeamSpec extends PrivilegeSpec {
  readonly name: string
  readonly maxTTL: string
  readonly requireReason?: boolean
}

interface Naming extends Pick<AccountSpec, 'name'> {
  readonly username?: string | undefined
  readonly users?: number | undefined
  readonly deliverTo?: string | undefined
  readonly dualPassword?: boolean | undefined
}

/** Whether the entry makes the users NAME-a and NAME-b. */
export const hasTwoUsers = ({ users, deliverTo, dualPassword }: Naming): boolean =>
  !dualPassword && (users ?? (deliverTo ? 2 : 1)) === 2

/** The Credentials of one entry in `spec.accounts`, each with its user. */
export function listCredentials(
  set: string,
  account: Naming,
): readonly { readonly credential: string; readonly username: string }[] {
  const { name, username, dualPassword } = account
  const suffixes = dualPassword || hasTwoUsers(account) ? ['-a', '-b'] : ['']
  return suffixes.map((suffix) => ({
    credential: `${set}.${name}${suffix}`,
    username: `${username || name}${dualPassword ? '' : suffix}`,
  }))
}

export interface AccountSetStatus {
  readonly observedGeneration: number
  readonly users?: readonly UserStatus[]
  readonly teams?: readonly TeamStatus[]
  readonly strayUsers?: readonly StrayUser[]
  readonly removed?: Removals
  readonly otherUsers?: OtherUsers
  readonly repairs?: readonly RepairedUser[]
  readonly poolerAuth?: PoolerAuthStatus
  /** `Ready` comes first. If the server cannot be used, its reason and message say why. */
  readonly conditions?: readonly {
    readonly type: 'Ready' | 'Stalled' | 'RepeatedRepairs'
    readonly status: 'True' | 'False'
    readonly reason: string
    readonly message: string
    readonly observedGeneration: number
    readonly lastTransitionTime: string
  }[]
}

export interface PoolerAuthStatus {
  /** The lines for pgbouncer.ini. */
  readonly settings: string
  /** Why the operator cannot maintain the table, and what to do. */
  readonly message?: string
}

/** What something other than the operator has done to a user. */
export type Drift =
  | 'Dropped'
  | 'Unlocked'
  | 'Locked'
  | 'Password'
  | 'Expiry'
  | 'Privileges'
  | 'Role'
  | 'Session'
  | 'Marker'
  | 'Renamed'

/** A user whose latest change the operator has undone. */
export interface RepairedUser {
  readonly username: string
  readonly change: Drift
  /** The repairs in a row, each of which followed the previous one closely. */
  readonly count: number
  readonly repairedAt: string
}

/** A user without an entry that can log in, and has this AccountSet's ownership marker or the name of a former user. */
export interface StrayUser {
  readonly username: string
  /** Only if the operator has tried to lock the user, and could not. */
  readonly state?: 'Pending' | 'Failed'
  readonly message: string
}

/** What has left the AccountSet, the newest last. It is kept in Kubernetes, because a restore takes the database back. */
export interface Removals {
  readonly users?: readonly { readonly username: string; readonly revokeId: string }[]
  readonly teams?: readonly string[]
  /** Teams that version 0.5.0 removed have no entry here. */
  readonly teamTimes?: readonly { readonly name: string; readonly removedAt: string }[]
}

/** The users that can log in to the application's databases, and that no AccountSet manages. */
export interface OtherUsers {
  readonly count: number
  /** At most 20. */
  readonly names?: readonly string[]
  /** Up to 20 of the counted users, whose ownership marker names an AccountSet that does not manage this server. */
  readonly orphaned?: readonly { readonly name: string; readonly accountSet: string }[]
}

/** `state` describes the team's Secret and privileges, not its members. The mint service reads this too. */
export interface TeamStatus
  extends Pick<
    UserStatus,
    'credential' | 'secretVersion' | 'state' | 'message' | 'warnings' | 'missingRights' | 'keepsSessions'
  > {
  readonly name: string
  /** How many people have a Secret. */
  readonly people: number
  /**
   * The resourceVersion of each person's Secret that is applied, with spaces between them. Rows would slow down
   * minting.
   */
  readonly appliedVersions?: string
  /** The `uncheckedReplicas` of all its people. */
  readonly uncheckedReplicas?: readonly string[]
  /** Like `appliedVersions`, for the people who have an unchecked replica. */
  readonly uncheckedVersions?: string
  /** The first few people who are not applied. */
  readonly unapplied?: readonly Pick<UserStatus, 'credential' | 'secretVersion' | 'state' | 'message'>[]
}

/** The mint service reads this for the Credential's Applied condition: see `src/engines/account-set.ts`. */
export interface UserStatus {
  /** The Credential's name. */
  readonly credential: string
  readonly username: string
  /** The resourceVersion of the account Secret that `state` is about. Absent if the operator could not create that Secret. */
  readonly secretVersion?: string
  /** `Pending`: the operator tries again by itself, as when the server is down. `Failed`: a person must act. */
  readonly state: 'Applied' | 'Pending' | 'Failed'
  /** Why it is not applied, and what to do. */
  readonly message?: string
  readonly warnings?: readonly string[]
  /** What its `access` cannot read or write. The Credential shows this, so it has no SQL and no remedy. */
  readonly missingRights?: string
  /** The Secret has no password yet, but the user can log in with one from elsewhere, as after `adopt`. */
  readonly hasOtherPassword?: true
  /** Revoking the password does not terminate this user's sessions: see `allowOpenSessions`. */
  readonly keepsSessions?: true
  /** The primary has this version of the Secret, but a revoked password may still work on these replicas. */
  readonly uncheckedReplicas?: readonly string[]
  /** With `dualPassword`: the password is revoked, but the user has another one, and so is not locked. */
  readonly afterRevoke?: 'SessionsEnded' | 'SessionsKept'
  /** Set only while both users of a Login's account have a live password. Absent if the last session count failed. */
  readonly sessions?: {
    readonly count: number
    /** At most five. */
    readonly addresses: readonly string[]
    /** When the count began, in RFC 3339 with milliseconds. It changes with each count. */
    readonly checkedAt: string
  }
}
