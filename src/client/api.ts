/** The response types of the `v1alpha1` API. */

/** Who has the password of an account, and since when. Never the password. */
export interface Credential {
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly uid: string
    readonly resourceVersion: string
  }
  readonly spec: {
    /** Absent if the account belongs to no application, as when a Secret declares it. */
    readonly application?: { readonly apiGroup: string; readonly kind: string; readonly name: string }
    /** The account's user. */
    readonly user: string
    /** `NAMESPACE/NAME` of the Login that gets the password, if the account's Secret names one. */
    readonly deliverTo?: string
    /** The format that the account's Secret declares. On a platform, the format of the last write. */
    readonly format?: string
    /** Only with `deliverTo`: the value is part of a file, such as an htpasswd file or a template. */
    readonly inFile?: true
    /** The maximum TTL of a new password, from the annotation `max-ttl`. A mint that names none gets this one. */
    readonly maxExpirationSeconds?: number
    /** Where the account logs in, such as `postgresql://orders.db.svc:5432/app`, if its Secret says. */
    readonly address?: string
    /** The AccountSet that applies its passwords. */
    readonly accountSet?: string
    /** How clients use TLS, if its Secret says. */
    readonly tls?: ClientTls
    /** The Service through which people reach the server, if its AccountSet names one. */
    readonly tunnel?: Tunnel
    /** The name of a team's Credential, on the team itself and on its people's accounts. */
    readonly team?: string
    /** The Kubernetes user whose account this is. A team has it only if you ask for the team by name: then it is you. */
    readonly person?: string
    /** A mint must give a reason. */
    readonly requireReason?: true
  }
  readonly status: {
    readonly password: {
      /** `NotIssued`, `Migrated`, `Minted` or `Revoked`. For any other value, assume that somebody knows the password. */
      readonly origin: string
      /** Equals `status.id` of a mint or revoke for as long as the Secret holds its value. */
      readonly id?: string
      /** When the password was set. */
      readonly at?: string
      /** The Kubernetes user who asked for it. */
      readonly by?: string
      /** When mintonce revokes the password. Absent if it does not expire. */
      readonly expiresAt?: string
      /** `expiresAt` has passed, and the password is not revoked yet. */
      readonly overdue?: true
      /** The origin is `NotIssued`, but an AccountSet has found that the user can log in. */
      readonly setElsewhere?: true
      /** Somebody has replaced, removed or copied the stored value since mintonce wrote it. `message` says which. */
      readonly changedOutside?: true
      /** Set if the Secret or its declaration was changed in a way that needs attention. */
      readonly message?: string
    }
    /** The newest ten operations, the newest first. */
    readonly history: readonly {
      readonly operation: string
      readonly at: string
      readonly by: string
      /** The real caller, if the request used impersonation. */
      readonly impersonator?: string
      /** The expiry time that this mint gave the password. */
      readonly expiresAt?: string
      /** Why the caller asked for it, in their own words. */
      readonly reason?: string
    }[]
    readonly conditions?: readonly Condition[]
    /** The account has an AccountSet, but its operator cannot end sessions at a revoke. */
    readonly keepsSessions?: true
    /** Its AccountSet's `spec.server.clientHost`. If that is a connection pooler, a revoke does not disconnect its idle clients. */
    readonly clientHost?: string
    /** What the account's `access` in its AccountSet cannot read or write. */
    readonly missingRights?: string
    /** The user's open sessions. An AccountSet reports them while a Login moves between its accounts. */
    readonly sessions?: {
      readonly count: number
      readonly addresses: readonly string[]
      readonly checkedAt: string
    }
  }
}

/**
 * A Kubernetes condition. The type `Applied` says whether the engine has applied the stored password.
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
  /** `continue` is set if there are more pages. */
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string }
  readonly items: readonly Credential[]
}

/** The result of a revoke or a dry run, which has no password. `issuedAt` is UTC, to the second. */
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
    /** Where the account logs in, if its Secret says. */
    readonly address?: string
    /** The AccountSet that applies the change. Only then does a revoke end the user's sessions. */
    readonly accountSet?: string
    /** Only with `waitSeconds`: whether the engine has confirmed the change. If not, `conditions` says why. */
    readonly applied?: boolean
    readonly conditions?: readonly Condition[]
    /** How clients use TLS, if the account's Secret says. */
    readonly tls?: ClientTls
    /** The Service through which people reach the server, if the account's AccountSet names one. */
    readonly tunnel?: Tunnel
    /** Only if the account is a person's in a team: the Kubernetes user whose it is. */
    readonly person?: string
    /** Only for a revoke: the format of the account's verifier. */
    readonly format?: string
    /** Only for a revoke that is stored without a wait: the Credential's `status.clientHost`. */
    readonly clientHost?: string
    /** Only for a revoke, including a dry run: the caller has no account in this team, so there is nothing to revoke. */
    readonly unchanged?: true
  }
}

/** The result of a mint. The old password works until the engine has applied the new one. */
export interface Minted extends Issued {
  /** The password is shown this once. */
  readonly status: Issued['status'] & { readonly password: string }
}

/** The result of a sync: a `metav1.Status` with one cause per counter. */
export interface Synced {
  readonly message: string
  readonly details: { readonly causes: readonly { readonly reason: string; readonly message: string }[] }
}
