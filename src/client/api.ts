/** The response types of the `v1alpha1` API, which the mint service and its clients share. */

/** Who has the password of an account, and since when. Never the password. */
export interface Credential {
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly uid: string
    readonly resourceVersion: string
  }
  readonly spec: {
    /** The application that the account belongs to. Absent if there is none, as when a Secret declares the account. */
    readonly application?: { readonly apiGroup: string; readonly kind: string; readonly name: string }
    /** The account's user. */
    readonly user: string
    /** `NAMESPACE/NAME` of the Login that gets the password, if the account's Secret names one. */
    readonly deliverTo?: string
    /** The format that the account's Secret declares. On a platform, the format of the last write. */
    readonly format?: string
    /** Whether the stored value is part of a file, such as an htpasswd file or a template. Only set with `deliverTo`. */
    readonly inFile?: true
    /** The maximum TTL of a new password, from the annotation `max-ttl`. It is also the default TTL. */
    readonly maxExpirationSeconds?: number
    /** The end date of the account or its team, in UTC. No password works after it, and none can be minted. */
    readonly notAfter?: string
    /** The server address, such as `postgresql://orders.db.svc:5432/app`, if the account Secret specifies one. */
    readonly address?: string
    /** The AccountSet that applies its passwords. */
    readonly accountSet?: string
    /** The TLS settings for clients, if the account Secret specifies them. */
    readonly tls?: ClientTls
    /** The Service through which people reach the server, if its AccountSet names one. */
    readonly tunnel?: Tunnel
    /** The name of the team Credential. Set on the team itself and on the accounts of its members. */
    readonly team?: string
    /** The Kubernetes user who owns this account. When you get a team by name, this is your own username. */
    readonly person?: string
    /** The number of the slot, if this account holds parallel passwords of `person`. */
    readonly slot?: number
    /** Whether a reason is required to mint a password. */
    readonly requireReason?: true
  }
  readonly status: {
    readonly password: {
      /**
       * Where the password came from: `NotIssued`, `Migrated`, `Minted` or `Revoked`. For any other value, assume that
       * somebody knows the password.
       */
      readonly origin: string
      /**
       * Identifies the password. It matches `status.id` in the response to a mint or revoke request, as long as the
       * Secret holds that value.
       */
      readonly id?: string
      /** When the password was set. */
      readonly at?: string
      /** The Kubernetes user who asked for it. */
      readonly by?: string
      /** When mintonce revokes the password. Absent if it does not expire. */
      readonly expiresAt?: string
      /** Set if `expiresAt` has passed and the password is not revoked yet. */
      readonly overdue?: true
      /**
       * Set if an AccountSet has found that the user can log in, although the origin is `NotIssued` or the password is
       * `Stale`.
       */
      readonly setElsewhere?: true
      /** Set if the stored value was replaced, removed or copied after mintonce wrote it. See `message` for details. */
      readonly changedOutside?: true
      /** Describes a change to the Secret or its declaration that needs attention. */
      readonly message?: string
    }
    /** The ten most recent operations, newest first. */
    readonly history: readonly {
      readonly operation: string
      readonly at: string
      readonly by: string
      /** The real caller, if the request used impersonation. */
      readonly impersonator?: string
      /** The expiry time of the password that this operation minted. */
      readonly expiresAt?: string
      /** The reason that the caller provided. */
      readonly reason?: string
      /** For a revocation of an account that names a Login: whether that Login revoked a password it did not need. */
      readonly isRetirement?: boolean
    }[]
    readonly conditions?: readonly Condition[]
    /**
     * Set if the account belongs to an AccountSet, but the operator cannot terminate sessions when a password is
     * revoked.
     */
    readonly keepsSessions?: true
    /** The replicas on which a revoked password and its sessions may still work, although the primary is up to date. */
    readonly uncheckedReplicas?: readonly string[]
    /**
     * Set if PostgreSQL has standbys that the AccountSet does not list, where sessions may survive a revocation. The
     * condition `Applied` of a revoked password is then `True` with the reason `UnlistedReplicas`.
     */
    readonly hasUnlistedReplicas?: true
    /** Set if an unfinished revocation keeps the user locked, so that none of its passwords works. */
    readonly staysLocked?: true
    /** Set if the deleted AccountSet has left the user locked. On a team, it applies to every member. */
    readonly lockedAt?: string
    /**
     * For a team: the number of member accounts, including slots, in the operator's last report. If fewer are listed, a
     * Secret was deleted and its user may not be locked yet.
     */
    readonly reportedMembers?: number
    /** For a team: set if a member's Secret may have been deleted, and the operator has yet to lock their user. */
    readonly mayHaveLostMembers?: true
    /** `spec.server.clientHost` of the AccountSet. If this is a connection pooler, its idle clients stay connected after revocation. */
    readonly clientHost?: string
    /** The objects that the access level of the account cannot read or write. */
    readonly missingRights?: string
    /** How the two users of the account's entry in an AccountSet differ, if a rotation could break the application. */
    readonly unequalUsers?: string
    /** The access that the account's user has and the other user of its entry lacks. It blocks a scheduled rotation. */
    readonly exclusiveAccess?: string
    /** A rotation had retired the password, and a restore has brought it back. Its Login rotates once. */
    readonly hasRetiredPassword?: boolean
    /** Stored code that would block the revocation of the password, if a Login uses the account. */
    readonly blockingCode?: string
    /** The user's open sessions. An AccountSet reports them while a Login moves between its accounts. */
    readonly sessions?: {
      readonly count: number
      readonly addresses: readonly string[]
      readonly checkedAt: string
    }
  }
}

/**
 * A Kubernetes condition. The type `Applied` indicates whether the engine has applied the stored password.
 *
 * @example
 * ```ts
 * const read = await mintonce.get(address)
 * const applied = read.ok ? read.value.status.conditions?.find(({ type }) => type === 'Applied') : undefined
 * if (applied?.status === 'False') console.warn(applied.message)
 * ```
 */
export interface Condition {
  readonly type: string
  readonly status: 'True' | 'False' | 'Unknown'
  readonly reason: string
  readonly message: string
}

/** How the clients of an account use TLS. */
export interface ClientTls {
  /** `verify-full`, `verify-ca`, `require` or `disable`, as in libpq. Treat any other value as `verify-full`. */
  readonly mode: string
  /** The certificates of the server's CA, in PEM. If it is absent, a client trusts its usual CAs. */
  readonly ca?: string
}

/** The Service through which people open a tunnel to the server, such as a relay to a private database. */
export interface Tunnel {
  /** A Service in the Credential's namespace. */
  readonly service: string
  readonly port: number
  /** The server at the end of the tunnel, whose hostname a client verifies. If absent, the account's address applies. */
  readonly address?: string
  /** How clients use TLS through the tunnel. If absent, the account's TLS settings apply. */
  readonly tls?: ClientTls
}

/** One page of Credentials. */
export interface CredentialList {
  /** The version of the list, and a `continue` token if there are more pages. */
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string }
  readonly items: readonly Credential[]
}

/** The response to a revoke request or a dry run. It contains no password. `issuedAt` is UTC, to the second. */
export interface Issued {
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly status: {
    /** The name to log in with. */
    readonly username: string
    readonly password?: string
    readonly issuedAt: string
    /** When mintonce revokes the password. Only with `expirationSeconds`, or if the account has a `max-ttl`. */
    readonly expiresAt?: string
    /** Identifies this password, and is not secret. Absent in a dry run. */
    readonly id?: string
    /** The server address, if the account Secret specifies one. */
    readonly address?: string
    /** The AccountSet that applies the change. Revoking a password terminates sessions only if this is set. */
    readonly accountSet?: string
    /**
     * With `waitSeconds`: whether the engine has confirmed the change. Without it: false if the change is known to have no
     * effect, and otherwise absent. If it is false, see `conditions` for the reason.
     */
    readonly applied?: boolean
    /**
     * The condition `Applied`. Without `applied`, it is present only if an AccountSet cannot apply a revocation now, or does
     * not exist (the reason `AccountSetMissing`). Assume that the password still works.
     */
    readonly conditions?: readonly Condition[]
    /** The TLS settings for clients, if the account Secret specifies them. */
    readonly tls?: ClientTls
    /** The Service through which people reach the server, if the account's AccountSet names one. */
    readonly tunnel?: Tunnel
    /** The Kubernetes user who owns the account. Set only for team members. */
    readonly person?: string
    /** The number of the slot, if the account is one. See the option `parallel`. */
    readonly slot?: number
    /** The verifier format of the account. Set only when revoking. */
    readonly format?: string
    /** `status.clientHost` of the Credential. Set only when a revocation is stored without waiting. */
    readonly clientHost?: string
    /** `status.keepsSessions` of the Credential. Set only when a revocation is stored without waiting. */
    readonly keepsSessions?: true
    /** `status.hasUnlistedReplicas` of the Credential. Set only when a revocation is stored without waiting. */
    readonly hasUnlistedReplicas?: true
    /**
     * Set if the AccountSet no longer lists the account or its team, so that the operator deletes the Credential once it
     * has applied the revocation. Set only when a revocation is stored without waiting.
     */
    readonly isRemoved?: true
    /**
     * Indicates that there is nothing to revoke, because the caller has no account in this team. Set only when
     * revoking, including dry runs.
     */
    readonly unchanged?: true
    /** The texts of the response's Warning headers. Absent if there are none. */
    readonly warnings?: readonly string[]
    /** Those of `warnings` that a program can recognize by a reason. */
    readonly notices?: readonly Notice[]
  }
}

/** A warning with a stable reason, such as `SlotsInUse`. Its wording can change in any release. */
export interface Notice {
  readonly reason: string
  readonly message: string
}

/** The response to a mint request. The old password works until the engine has applied the new one. */
export interface Minted extends Issued {
  /** The new password. It cannot be retrieved again. */
  readonly status: Issued['status'] & { readonly password: string }
}

/** The result of a sync: a `metav1.Status` with one cause per counter. */
export interface Synced {
  readonly message: string
  readonly details: { readonly causes: readonly { readonly reason: string; readonly message: string }[] }
}
