// Code generated from deploy/operator/crd.yaml by `npm run generate`. DO NOT EDIT.

/**
 * The database server and its desired users.
 */
export interface AccountSetSpec {
  readonly server: ServerSpec
  /**
   * The accounts to manage. An entry for a person creates one account, and an entry for an application
   * creates two. Each account has its own Secret and Credential. When you remove an entry, the operator
   * locks its users and deletes their Secrets. It keeps a password that a Login uses until that Login is
   * gone too.
   */
  readonly accounts?: readonly AccountSpec[]
  /**
   * Groups of people. Everyone who mints the Credential of a team gets a personal user with the
   * privileges of that team. An AccountSet can have teams without any accounts. When you remove a team,
   * the operator locks the users of its members and deletes their Secrets. See docs/people/teams.md.
   */
  readonly teams?: readonly TeamSpec[]
}
/**
 * The database server and the operator's connection settings. Fields set here take precedence over the
 * admin Secret.
 */
export interface ServerSpec {
  /**
   * The type of database server. This field is immutable.
   */
  readonly engine: 'postgresql' | 'mysql' | 'mariadb'
  /**
   * The name of the Secret that contains the admin credentials. It must be in the same namespace as the
   * AccountSet. The operator rereads it every 30 seconds and after any failure, so changes do not
   * require a restart. See docs/reference/accountset.md#the-admin-secret for its keys.
   */
  readonly adminSecret: string
  /**
   * Overrides the names of the keys in the admin Secret.
   */
  readonly adminSecretKeys?: {
    /**
     * The key that contains the username.
     */
    readonly username?: string
    /**
     * The key that contains the password.
     */
    readonly password?: string
    /**
     * The key that contains the host.
     */
    readonly host?: string
    /**
     * The key that contains the port.
     */
    readonly port?: string
    /**
     * The key that contains the database name.
     */
    readonly database?: string
  }
  /**
   * The name of the admin user. Set it if the admin Secret contains only a password.
   */
  readonly adminUser?: string
  /**
   * The host of the primary server. It should not be a connection pooler such as PgBouncer. Defaults to
   * the host in the admin Secret. A name without a dot, other than `localhost`, refers to a Service in
   * the same namespace. For example, `orders-rw` in the namespace `db` resolves to `orders-rw.db.svc`.
   */
  readonly host?: string
  /**
   * The port of the server. Defaults to the port in the admin Secret, or otherwise to 5432 for
   * PostgreSQL and 3306 for MySQL and MariaDB.
   */
  readonly port?: number
  /**
   * The application's database. Defaults to the database in the admin Secret. The status shows a warning
   * if the database does not exist. On MySQL and MariaDB, the operator can detect this only if the admin
   * user has a privilege on that database name.
   */
  readonly database?: string
  /**
   * If true, the operator creates `spec.server.database` if it is missing. It never recreates a database
   * that it has seen before, and never alters or drops it. See docs/databases/access-levels.md.
   */
  readonly createDatabase?: boolean
  /**
   * Other databases that the application uses. Access levels and `createDatabase` apply to all of them.
   * The account address includes only `spec.server.database`. See docs/databases/access-levels.md.
   */
  readonly additionalDatabases?: readonly string[]
  /**
   * PostgreSQL only. The roles that own the objects in an existing database. The `read` and `write`
   * access levels cover the objects of each role. `owner` acts as the first role that is not an
   * administrator, unless the operator has already selected a role. The operator never changes the owner
   * of an object. See docs/databases/access-levels.md.
   */
  readonly owners?: readonly string[]
  /**
   * PostgreSQL only. The database that the operator connects to. Defaults to `postgres`.
   */
  readonly adminDatabase?: string
  /**
   * The `HOST` or `HOST:PORT` that clients connect to, such as a connection pooler. It becomes part of
   * the account address, for example `postgresql://orders.db.svc:5432/app`. Defaults to the host and
   * port that the operator connects to. A name without a dot refers to a Service in the same namespace.
   * See docs/mint-service/accounts-and-engines.md#connection-address.
   */
  readonly clientHost?: string
  /**
   * The replicas of the server, each as `HOST` or `HOST:PORT`. A hostname covers all of its IP
   * addresses, which may include the primary. The operator counts sessions on these servers and
   * terminates them when a password is revoked. A name without a dot refers to a Service in the same
   * namespace. If the primary reports more replicas than this list resolves to, the operator warns, and
   * on PostgreSQL, `kubectl revoke` fails because sessions may survive there. An empty list states that
   * no replica serves clients. MySQL and MariaDB cannot distinguish a replica from other binary log
   * consumers such as Debezium. See docs/databases/accountsets.md#replicas-and-clusters.
   */
  readonly replicas?: readonly string[]
  /**
   * A name for this Kubernetes cluster, for clusters that share a server on purpose. With a unique name,
   * each copy of the AccountSet has its own users. Otherwise, only one cluster manages them. This field
   * is immutable. See docs/operations/backup-and-restore.md.
   */
  readonly clusterName?: string
  /**
   * If true, the operator continues even if the admin user cannot terminate sessions. Revoking a
   * password then locks the user but leaves its sessions open. See
   * docs/databases/admin-user.md#if-the-admin-user-cannot-terminate-sessions.
   */
  readonly allowOpenSessions?: boolean
  /**
   * The TLS settings for connections from the operator to the server.
   */
  readonly tls?: {
    /**
     * `verify-full` (the default) verifies the server certificate and hostname. `verify-ca` verifies only
     * that your CA signed the certificate, and requires a `ca.crt`. Use it for certificates that do not
     * include the hostname, such as the one that MySQL generates. `require` encrypts the connection
     * without verification. `disable` turns encryption off.
     */
    readonly mode?: 'verify-full' | 'require' | 'disable' | 'verify-ca'
    /**
     * The name of a Secret in the same namespace that contains the server's CA certificate in the key
     * `ca.crt`. Defaults to that key of the admin Secret. Requires the mode `verify-full` or `verify-ca`.
     */
    readonly caSecret?: string
  }
  /**
   * The TLS settings for clients. Logins, `kubectl mint` and the web UI pass the mode and the CA to
   * clients. Defaults to the mode and the CA of `spec.server.tls`, unless that mode is `disable`,
   * `clientHost` is a loopback address, or the users already have passwords without TLS. See
   * docs/databases/tls-for-clients.md.
   */
  readonly clientTLS?: {
    /**
     * The TLS mode for clients. With `unspecified`, URIs have no TLS option, and each client uses its own
     * default, which is often plaintext. The other values have the same meaning as in
     * `spec.server.tls.mode`.
     */
    readonly mode: 'verify-full' | 'verify-ca' | 'require' | 'disable' | 'unspecified'
    /**
     * The name of a Secret in the same namespace that contains the CA certificate for clients in the key
     * `ca.crt`, such as the CA of a pooler. Defaults to the CA that the operator uses. Requires the mode
     * `verify-full` or `verify-ca`.
     */
    readonly caSecret?: string
  }
  /**
   * The type of credential in the admin Secret. `password` (the default) is an ordinary password.
   * `token` is a short-lived token from a cloud provider, which a CronJob must refresh, and requires the
   * TLS mode `verify-full` or `verify-ca`. See docs/databases/admin-user.md.
   */
  readonly adminAuth?: 'password' | 'token'
  /**
   * On PostgreSQL, maintains a table of usernames and verifiers in the admin database, which PgBouncer
   * reads with `auth_query`. Use it if PgBouncer cannot read `pg_shadow`, as on managed services. See
   * docs/databases/pgbouncer.md.
   */
  readonly poolerAuth?: {
    /**
     * PgBouncer's `auth_user`. Only this user can look up the AccountSet's verifiers. It must exist, and
     * must not be the admin user or an account.
     */
    readonly user: string
  }
  /**
   * The Service through which `kubectl mint` opens a tunnel to the server, such as a relay to a private
   * database. Applications do not use it. See docs/databases/managed-services.md.
   */
  readonly tunnel?: {
    /**
     * The name of a Service in the AccountSet's namespace.
     */
    readonly service: string
    /**
     * The port of that Service.
     */
    readonly port: number
  }
}
export interface AccountSpec {
  /**
   * The name of the entry, consisting of lowercase letters, digits and `-`. In the AccountSet `orders`,
   * the entry `jane` has the Credential `orders.jane` and the user `jane`. With two users, these names
   * have the suffixes `-a` and `-b`.
   */
  readonly name: string
  /**
   * The database username, if it differs from `name`. Use it for names such as `app_user` that are not
   * valid in a Credential name. With two users, `-a` and `-b` are appended. This field is immutable.
   */
  readonly username?: string
  /**
   * The number of users. Defaults to 2 with `deliverTo`, which allows zero-downtime rotation between
   * alternating users, and to 1 otherwise. On PostgreSQL, set it to 1 if the application requires a
   * fixed username. See docs/applications/logins-and-rotation.md#use-a-single-account.
   */
  readonly users?: 1 | 2
  /**
   * The access level in `spec.server.database`. `read` allows reading current and future tables, `write`
   * also allows modifying rows, and `owner` also allows changing the schema. Mutually exclusive with
   * `role` and `privileges`. See docs/databases/access-levels.md.
   */
  readonly access?: 'read' | 'write' | 'owner'
  /**
   * PostgreSQL only. The role that the user acts as in every session, including through a pooler. This
   * role owns the objects that the user creates.
   */
  readonly role?: string
  /**
   * PostgreSQL and MySQL only. The roles whose privileges the user inherits.
   */
  readonly memberOf?: readonly string[]
  /**
   * MySQL and MariaDB only. The privileges of the user on `spec.server.database`, such as `SELECT` or
   * `ALL`.
   */
  readonly privileges?: readonly string[]
  /**
   * The Login that is allowed to receive the passwords, as `NAMESPACE/NAME`.
   */
  readonly deliverTo?: string
  /**
   * The maximum TTL of a minted password, such as `30m` or `30d`. Must be at least `10s`. Mutually
   * exclusive with `deliverTo`. See docs/people/offboarding-and-access-reviews.md.
   */
  readonly maxTTL?: string
  /**
   * The end date of the account, as an RFC 3339 time with a zone, such as `2030-06-28T17:00:00Z`. At
   * that time, its password expires and its sessions are terminated, and no password can be minted
   * afterward. Moving or removing the date never restores a password. Mutually exclusive with
   * `deliverTo`. See docs/people/offboarding-and-access-reviews.md.
   */
  readonly notAfter?: string
  /**
   * If true, the operator takes over an existing user. The user keeps its password until you first mint
   * or revoke one. See docs/databases/importing-an-existing-database.md.
   */
  readonly adopt?: boolean
  /**
   * MySQL and MariaDB only. If true, the `-a` and `-b` Credentials are two passwords of a single user,
   * and the username stays the same during a rotation. This field is immutable, and mutually exclusive
   * with `users`. See docs/applications/logins-and-rotation.md.
   */
  readonly dualPassword?: boolean
  /**
   * If true, mint requests must include a reason, for example with `kubectl mint --reason`. Revocations
   * and Logins never require a reason.
   */
  readonly requireReason?: boolean
}
export interface TeamSpec {
  /**
   * The name of the team, consisting of lowercase letters, digits and `-`. In the AccountSet `orders`,
   * the team `analysts` has the Credential `orders.analysts`. It must differ from the names in
   * `spec.accounts`.
   */
  readonly name: string
  /**
   * The access level of each member in `spec.server.database`, with the same values as for an account.
   * Mutually exclusive with `role` and `privileges`. See docs/databases/access-levels.md.
   */
  readonly access?: 'read' | 'write' | 'owner'
  /**
   * PostgreSQL only. The role that each member acts as. This role owns the objects that members create.
   */
  readonly role?: string
  /**
   * PostgreSQL and MySQL only. The roles whose privileges each member inherits.
   */
  readonly memberOf?: readonly string[]
  /**
   * MySQL and MariaDB only. The privileges of each member on `spec.server.database`, such as `SELECT`.
   */
  readonly privileges?: readonly string[]
  /**
   * The maximum TTL of a member's password, such as `8h`. Must be at least `10s`. It is required because
   * Kubernetes cannot detect when someone leaves a group. See
   * docs/people/offboarding-and-access-reviews.md.
   */
  readonly maxTTL: string
  /**
   * The end date of the team, as an RFC 3339 time with a zone, such as `2030-06-28T17:00:00Z`. At that
   * time, the passwords of all members expire and their sessions are terminated, and no password can be
   * minted afterward. Moving or removing the date never restores a password. See
   * docs/people/offboarding-and-access-reviews.md.
   */
  readonly notAfter?: string
  /**
   * If true, mint requests must include a reason, for example with `kubectl mint --reason`. Revocations
   * never require a reason.
   */
  readonly requireReason?: boolean
}

/**
 * The observed state of the database.
 */
export interface AccountSetStatus {
  /**
   * The `metadata.generation` that this status describes, or -1 if the operator has not yet reconciled
   * the AccountSet.
   */
  readonly observedGeneration: number
  /**
   * The state of the database user of each account.
   */
  readonly users?: readonly UserStatus[]
  /**
   * The state of each team, with one entry per team regardless of its size. Members are not listed in
   * `status.users` and do not affect whether the AccountSet is ready.
   */
  readonly teams?: readonly TeamStatus[]
  /**
   * Up to 20 users that can log in without an entry, and have the name of a former user, or the
   * ownership marker of this AccountSet or of a deleted one. See
   * docs/reference/database-users.md#removed-users-that-reappear.
   */
  readonly strayUsers?: readonly StrayUser[]
  readonly removed?: Removals
  readonly otherUsers?: OtherUsers
  /**
   * Up to 20 users that were modified externally and repaired by the operator. An entry remains until a
   * later repair replaces the list. See docs/reference/database-users.md#repairs.
   */
  readonly repairs?: readonly RepairedUser[]
  readonly poolerAuth?: PoolerAuthStatus
  readonly replicas?: ReplicasStatus
  /**
   * An opaque ID of the running server and the admin user. AccountSets with the same ID share an admin
   * user, which `mintonce rotate-admin` checks. It changes when the server restarts, and is absent while
   * the operator cannot use the server.
   */
  readonly adminUserId?: string
  /**
   * Whether the admin user is a superuser or, on PostgreSQL, a member of one. On MySQL and MariaDB, this
   * means that it has `SUPER` or `ALL PRIVILEGES` on `*.*`. The master user of a managed service is not
   * a superuser. Absent until the operator has been able to use the server, and unchanged while it
   * cannot. See docs/databases/admin-user.md.
   */
  readonly adminIsSuperuser?: boolean
  readonly cluster?: ClusterStatus
  /**
   * The TLS mode that clients inherit from `spec.server.tls`. Absent if `spec.server.clientTLS` is set,
   * or if they inherit nothing.
   */
  readonly inheritedClientTLS?: 'verify-full' | 'verify-ca' | 'require'
  /**
   * True if clients do not inherit TLS because the users already had passwords without it. Set
   * `spec.server.clientTLS`. See docs/databases/tls-for-clients.md.
   */
  readonly needsClientTLS?: boolean
  /**
   * The overall state of the AccountSet.
   */
  readonly conditions?: readonly AccountSetCondition[]
}
export interface UserStatus {
  /**
   * The name of the Credential for this user.
   */
  readonly credential: string
  /**
   * The database username.
   */
  readonly username: string
  /**
   * The `resourceVersion` of the account Secret that `state` describes.
   */
  readonly secretVersion?: string
  /**
   * `Applied` means that the database matches the account Secret. `Pending` means that the operator will
   * retry automatically, for example when the server is down. `Failed` means that manual intervention is
   * required. While the operator cannot use the server, an applied user remains `Applied` until its
   * account Secret changes.
   */
  readonly state: 'Applied' | 'Pending' | 'Failed'
  /**
   * Why the user is not applied, and how to fix it. For example, it includes any `GRANT` statement that
   * the admin user requires.
   */
  readonly message?: string
  /**
   * Problems that do not prevent the user from being applied, but may cause unexpected results when
   * connecting, running queries or revoking the password.
   */
  readonly warnings?: readonly string[]
  /**
   * The objects that the access level cannot read or write. The Credential also shows this field. See
   * `warnings` for the fix.
   */
  readonly missingRights?: string
  /**
   * On PostgreSQL, the kinds of objects through which the access level can exceed its limits:
   * `Partition`, `DefinerRoutine` or `View`. For each, `warnings` names the objects and has the SQL that
   * closes or accepts them.
   */
  readonly bypasses?: readonly ('Partition' | 'DefinerRoutine' | 'View')[]
  /**
   * How the two users of the entry differ, if a rotation could break the application. The Credential
   * also shows this field. The `warnings` of the first user have the complete fix. See
   * docs/applications/rotation-problems.md#unequal-users.
   */
  readonly unequalUsers?: string
  /**
   * The grants, roles, policies and `pg_hba.conf` rules that this user has and the other user of the
   * entry lacks. While it is present, a Login does not start a scheduled rotation away from this user.
   * The Credential also shows this field. See `unequalUsers` for the fix.
   */
  readonly exclusiveAccess?: string
  /**
   * On MariaDB, an event or a procedure of a Login's user that would block the revocation of its
   * password. The Credential also shows this field. See `warnings` for the fix.
   */
  readonly blockingCode?: string
  /**
   * True if the user can log in with a password that the account Secret does not have, for example after
   * `adopt` or the deletion of the Secret. Present only if no password has been minted yet, or with
   * `hasStalePassword`.
   */
  readonly hasOtherPassword?: true
  /**
   * True if the password is not applied because the account was revoked after it was minted. See
   * docs/operations/backup-and-restore.md#revoked-passwords.
   */
  readonly hasStalePassword?: true
  /**
   * True if the password is stale because the AccountSet was deleted. The locked user counts as
   * `Applied`.
   */
  readonly isEndedByDeletion?: true
  /**
   * True if a rotation had retired the password, and a restore has brought it back. The password works,
   * and its Login rotates once. The Credential also shows this field.
   */
  readonly hasRetiredPassword?: boolean
  /**
   * The time at which the operator ended the password because of `notAfter`. The password stays expired
   * if the date is moved or removed.
   */
  readonly expiredAt?: string
  /**
   * True if an unfinished revocation keeps the user locked, so that none of its passwords works. The
   * Credential also shows this field. See `message` for the cause.
   */
  readonly staysLocked?: true
  /**
   * True if revoking the password does not terminate the sessions of this user. See
   * `spec.server.allowOpenSessions`.
   */
  readonly keepsSessions?: true
  /**
   * The replicas on which a revoked password and its sessions may still work, although the primary is up
   * to date. See docs/installation/production-checklist.md#an-unavailable-replica.
   */
  readonly uncheckedReplicas?: readonly string[]
  /**
   * Whether the sessions of the user were terminated. Present with `dualPassword` if this password is
   * revoked and the user remains unlocked because it has another one. See
   * docs/applications/logins-and-rotation.md.
   */
  readonly afterRevoke?: 'SessionsEnded' | 'SessionsKept'
  /**
   * The open sessions of the user. Present only while both passwords of a Login work.
   */
  readonly sessions?: {
    /**
     * The number of sessions.
     */
    readonly count: number
    /**
     * Up to five client addresses of these sessions.
     */
    readonly addresses: readonly string[]
    /**
     * The time at which the operator counted the sessions.
     */
    readonly checkedAt: string
  }
}
export interface TeamStatus {
  /**
   * The name of the team. A team that was removed from `spec.teams` remains listed until its last member
   * is locked.
   */
  readonly name: string
  /**
   * The name of the Credential for this team.
   */
  readonly credential: string
  /**
   * The `resourceVersion` of the team's Secret that `state` describes.
   */
  readonly secretVersion?: string
  /**
   * The state of the team's Secret and privileges, which problems with individual members do not affect.
   * `Pending` means that the operator will retry automatically, or is still applying a change to the
   * members. `Failed` means that manual intervention is required.
   */
  readonly state: 'Applied' | 'Pending' | 'Failed'
  /**
   * Why the team is not applied, and how to fix it.
   */
  readonly message?: string
  /**
   * Problems that do not prevent the team from being applied. Each is listed once, regardless of how
   * many members it affects. An additional warning names the first member with an individual problem and
   * counts the others.
   */
  readonly warnings?: readonly string[]
  /**
   * The objects that the access level cannot read or write. The Credentials of the team also show this
   * field. See `warnings` for the fix.
   */
  readonly missingRights?: string
  /**
   * On PostgreSQL, the kinds of objects through which the access level can exceed its limits:
   * `Partition`, `DefinerRoutine` or `View`. For each, `warnings` names the objects and has the SQL that
   * closes or accepts them.
   */
  readonly bypasses?: readonly ('Partition' | 'DefinerRoutine' | 'View')[]
  /**
   * True if revoking a member's password does not terminate their sessions. See
   * `spec.server.allowOpenSessions`.
   */
  readonly keepsSessions?: true
  /**
   * True if a member's Secret may have been deleted, and the operator has yet to find and lock their
   * user.
   */
  readonly mayHaveLostMembers?: true
  /**
   * The number of members who have an account. Run `kubectl get credentials` to list them.
   */
  readonly people: number
  /**
   * A space-separated list with the `resourceVersion` of each applied member Secret. The mint service
   * uses it to compute the `Applied` condition of their Credentials.
   */
  readonly appliedVersions?: string
  /**
   * The replicas on which a revoked password of a member and its sessions may still work.
   */
  readonly uncheckedReplicas?: readonly string[]
  /**
   * A space-separated list with the `resourceVersion` of each member Secret that `uncheckedReplicas`
   * applies to.
   */
  readonly uncheckedVersions?: string
  /**
   * A space-separated list with the `resourceVersion` of each member Secret whose password is not
   * applied because the account was revoked after it was minted.
   */
  readonly staleVersions?: string
  /**
   * Those of `staleVersions` whose password ended when the AccountSet was deleted.
   */
  readonly endedByDeletionVersions?: string
  /**
   * The passwords of members that the operator has ended because of `notAfter`.
   */
  readonly expired?: readonly {
    /**
     * The time at which the operator ended them.
     */
    readonly at: string
    /**
     * A space-separated list with the `resourceVersion` of each of their Secrets.
     */
    readonly versions: string
  }[]
  /**
   * Up to 20 members whose latest password or revocation is not applied, with failures first.
   */
  readonly unapplied?: readonly {
    /**
     * The name of the member's Credential.
     */
    readonly credential: string
    /**
     * The `resourceVersion` of the member's Secret.
     */
    readonly secretVersion?: string
    /**
     * `Pending` means that the operator will retry automatically. `Failed` means that manual intervention
     * is required.
     */
    readonly state: 'Pending' | 'Failed'
    /**
     * Why the change is not applied, and how to fix it.
     */
    readonly message?: string
  }[]
}
export interface StrayUser {
  /**
   * The database username.
   */
  readonly username: string
  /**
   * Present if the operator failed to lock the user. `Pending` means that it will retry automatically.
   * `Failed` means that manual intervention is required.
   */
  readonly state?: 'Pending' | 'Failed'
  /**
   * The deleted AccountSet to which the user belonged. Absent for a user of this AccountSet.
   */
  readonly accountSet?: string
  /**
   * How to revoke the password of this user.
   */
  readonly message: string
}
/**
 * The users and teams that were removed from this AccountSet. If one of these users can log in again,
 * for example after a database restore, the operator locks it again.
 */
export interface Removals {
  /**
   * The users of the last 200 accounts that were removed from `spec.accounts`.
   */
  readonly users?: readonly {
    /**
     * The database username.
     */
    readonly username: string
    /**
     * The ID of the revocation that locked the user.
     */
    readonly revokeId: string
  }[]
  /**
   * The names of the last 200 teams that were removed from `spec.teams`.
   */
  readonly teams?: readonly string[]
  /**
   * When those teams were removed. The operator does not revoke passwords that were set after that time.
   */
  readonly teamTimes?: readonly {
    /**
     * The name of the team.
     */
    readonly name: string
    /**
     * The time at which its last member was locked.
     */
    readonly removedAt: string
  }[]
}
/**
 * The users that can log in to the application's databases but are not managed by any AccountSet,
 * including the admin user. This is not a warning, because every server has such users.
 */
export interface OtherUsers {
  /**
   * The number of such users.
   */
  readonly count: number
  /**
   * The first 20 of these users, sorted by name.
   */
  readonly names?: readonly string[]
  /**
   * Up to 20 of them whose ownership marker names an AccountSet that does not exist in this cluster, or
   * that manages another server. See docs/reference/database-users.md#who-can-log-in.
   */
  readonly orphaned?: readonly {
    /**
     * The user, as in `names`.
     */
    readonly name: string
    /**
     * The AccountSet in the marker, as `NAMESPACE/NAME` or `CLUSTER/NAMESPACE/NAME`.
     */
    readonly accountSet: string
  }[]
}
export interface RepairedUser {
  /**
   * The database username.
   */
  readonly username: string
  /**
   * The change that the last repair reverted, such as `Unlocked` or `Password`.
   */
  readonly change:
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
  /**
   * The number of consecutive repairs that were less than 30 minutes apart.
   */
  readonly count: number
  /**
   * The time of the last repair.
   */
  readonly repairedAt: string
}
/**
 * Present if `spec.server.poolerAuth` is set. See docs/databases/pgbouncer.md.
 */
export interface PoolerAuthStatus {
  /**
   * The lines to add to `pgbouncer.ini`. They contain no password.
   */
  readonly settings: string
  /**
   * Why the operator cannot maintain the table, and what to do. Absent if the table is ready.
   */
  readonly message?: string
}
/**
 * The replicas on which the operator cannot terminate sessions. Absent if there are none, or if it
 * cannot terminate sessions on any server. Unchanged while it cannot use the server.
 */
export interface ReplicasStatus {
  /**
   * The number of replicas that the primary reports beyond those in `spec.server.replicas`. Absent if
   * that is an empty list. See docs/databases/accountsets.md#replicas-and-clusters.
   */
  readonly unlisted?: number
  /**
   * Why the operator cannot use one of the listed replicas, and what to do.
   */
  readonly unreachable?: string
}
/**
 * Whether this cluster holds the users. Absent until the operator has read their ownership markers and
 * the namespace `kube-system`. See docs/operations/backup-and-restore.md.
 */
export interface ClusterStatus {
  /**
   * The ID of this cluster, which is the UID of the namespace `kube-system`.
   */
  readonly id: string
  /**
   * The host and port at which this cluster has last held the users. If the markers there stop listing
   * this cluster, as after a restore of the database, it takes the users back.
   */
  readonly heldAt?: string
  /**
   * Present if another cluster holds the users. If this cluster replaces that one, set the annotation
   * `credentials.cozystack.io/take-over` to this value. A separate environment needs
   * `spec.server.clusterName` instead.
   */
  readonly takeOver?: string
  /**
   * True if this cluster keeps managing the users although another one holds them, because it already
   * did before their markers named a cluster.
   */
  readonly isShared?: boolean
}
export interface AccountSetCondition {
  /**
   * `Ready`, `Stalled` or `RepeatedRepairs`. `Stalled` is present only while a user or team is `Failed`,
   * and tells GitOps tools to stop waiting. `RepeatedRepairs` is present while the operator keeps
   * repairing the same user, and does not affect `Ready`.
   */
  readonly type: 'Ready' | 'Stalled' | 'RepeatedRepairs'
  /**
   * The status of the condition. The operator sets only `True` or `False`.
   */
  readonly status: 'True' | 'False'
  /**
   * A machine-readable reason, such as `Applied` or `Unreachable`. See
   * docs/reference/accountset.md#reasons.
   */
  readonly reason: string
  /**
   * A description of the problem and how to fix it. If there is no problem, it contains the number of
   * users and up to one warning.
   */
  readonly message: string
  /**
   * The `metadata.generation` that the condition describes.
   */
  readonly observedGeneration: number
  /**
   * The time at which the `status` of the condition last changed.
   */
  readonly lastTransitionTime: string
}
