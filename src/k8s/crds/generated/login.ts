// Code generated from deploy/logins/crd.yaml by `npm run generate`. DO NOT EDIT.

/**
 * The accounts, the target Secret and the rotation settings.
 */
export interface LoginSpec {
  /**
   * The accounts whose passwords the Login delivers. Each account Secret must reference this Login in
   * the `credentials.cozystack.io/deliver-to` annotation.
   */
  readonly credentials: {
    /**
     * The namespace of the Credentials. Defaults to the namespace of the Login.
     */
    readonly namespace?: string
    /**
     * One Credential, or two that alternate. Zero-downtime rotation requires two. If neither is in use
     * yet, the first one is delivered first. The name of a Credential is the name of its account Secret
     * without the `.account` suffix.
     */
    readonly names: readonly string[]
  }
  /**
   * The Secret that the application reads. It always contains the keys `username` and `password`. If the
   * account has an address, it also contains `host`, `port`, `dbname`, `uri` and `jdbc-uri`. If the
   * account has a CA, it is stored in `ca.crt`.
   */
  readonly secret?: {
    /**
     * The name of the Secret. Defaults to the name of the Login. It cannot be changed after the first
     * delivery, because pods may still use that Secret.
     */
    readonly name?: string
    /**
     * The type of the Secret: `Opaque` (the default), `kubernetes.io/basic-auth` or
     * `servicebinding.io/TYPE`. The last type also adds the `type` key that the Service Binding
     * specification requires.
     */
    readonly type?: string
    /**
     * Labels for the Secret. Keys under `credentials.cozystack.io` are reserved and rejected.
     */
    readonly labels?: {
      readonly [k: string]: string
    }
    /**
     * Annotations for the Secret. Keys under `credentials.cozystack.io` are reserved and rejected.
     */
    readonly annotations?: {
      readonly [k: string]: string
    }
    /**
     * Additional keys for the Secret. In their values, the controller replaces `{username}` and
     * `{password}`, as well as `{host}`, `{port}` and `{dbname}` from the account address. Within a longer
     * value, replacements are percent-encoded to keep URIs valid, and an IPv6 host is enclosed in
     * brackets. A placeholder that is the entire value is not encoded. `{rawUsername}` is the username
     * without any encoding or escaping, for files such as `pg_service.conf`. This is not a template
     * language: any other word in braces, such as `{user}`, is rejected. All other braces are literal
     * text, which allows JSON values.
     */
    readonly data?: {
      readonly [k: string]: string
    }
    /**
     * The path at which the application's pods mount the `ca.crt` key. If the TLS mode of the account
     * verifies the certificate, the `uri` and `jdbc-uri` keys reference this file. See
     * docs/databases/tls-for-clients.md.
     */
    readonly caFile?: string
  }
  /**
   * The rotation settings. If this field is not set, the Login delivers one password and keeps it.
   */
  readonly rotation?: {
    /**
     * The rotation schedule in CronJob format: five fields, or a macro such as `@monthly`. If several
     * scheduled times are missed, the Login rotates once. A step must not exceed the range of its field.
     * For example, `* /90` for days is rejected, because it looks quarterly but a CronJob would run it
     * every month.
     */
    readonly schedule?: string
    /**
     * The time zone of the schedule, such as `Europe/Berlin`. Defaults to UTC.
     */
    readonly timeZone?: string
    /**
     * If true, the schedule is suspended. Requested rotations still run. If a scheduled time passes during
     * the suspension, the Login rotates once when it is resumed.
     */
    readonly suspend?: boolean
    /**
     * Change this value to rotate immediately, even while the schedule is suspended. Removing it does not
     * trigger a rotation. Quote numbers with more than 15 digits to prevent rounding.
     */
    readonly request?: string | number
    /**
     * If true, the controller rotates without checking whether the rotation can finish, and omits the
     * `Rotatable` condition and its warnings. See docs/applications/rotation-problems.md.
     */
    readonly skipChecks?: boolean
    /**
     * How long a rotation waits for the sessions of the old account to close, after the old pods have
     * stopped or the overlap has ended. The controller then revokes the old password, which terminates
     * those sessions. This locks out a client that does not reread the Secret, such as Debezium. By
     * default, the rotation waits indefinitely. The maximum is 30 days. It applies only to the accounts of
     * an AccountSet, and not with `dualPassword`. See
     * docs/applications/rotation-problems.md#limiting-the-wait-for-sessions.
     */
    readonly sessionTimeoutSeconds?: number
  }
  /**
   * Whether the controller restarts the workloads that reference the Secret. Defaults to true. It
   * restarts Deployments, StatefulSets and DaemonSets by setting the
   * `login.credentials.cozystack.io/LOGIN` annotation on their pod templates, where `LOGIN` is the name
   * of the Login. It restarts Argo Rollouts by setting `spec.restartAt`. See
   * docs/applications/logins-and-rotation.md#rotation-without-restarts.
   */
  readonly restart?: boolean
  /**
   * With `restart: false`, how long the old password remains valid. Defaults to 300. The maximum is 30
   * days.
   */
  readonly overlapSeconds?: number
  /**
   * How many seconds the controller waits between minting a password and writing the Secret, if the
   * engine does not report when the password is applied. Defaults to 10. See
   * docs/mint-service/accounts-and-engines.md.
   */
  readonly settleSeconds?: number
  /**
   * If true, a Login with `restart: false` becomes ready as soon as the Secret contains the new
   * password.
   */
  readonly readyDuringOverlap?: boolean
  /**
   * An additional delay between the engine applying the new password and the controller writing the
   * Secret, which gives a standby time to catch up. Defaults to 0. See
   * docs/applications/rotation-problems.md#the-application-connects-to-a-lagging-standby.
   */
  readonly standbyLagSeconds?: number
}

/**
 * The delivered password and the progress of any rotation. `retiring`, `claim` and `delivering` are
 * present only during a delivery or rotation. They allow the controller to resume after a crash or the
 * loss of the Secret.
 */
export interface LoginStatus {
  /**
   * The `metadata.generation` that this status describes, or -1 if the controller has not yet reconciled
   * the Login.
   */
  readonly observedGeneration: number
  /**
   * The most recently delivered password.
   */
  readonly active?:
    | {
        /**
         * The namespace of its Credential.
         */
        readonly namespace: string
        /**
         * The name of its Credential.
         */
        readonly name: string
        /**
         * The ID of the password, which was `status.password.id` of the Credential at the time of delivery. It
         * is not secret.
         */
        readonly id: string
        /**
         * The number of deliveries so far.
         */
        readonly revision: number
      }
    | undefined
  /**
   * The old passwords that the controller still has to revoke. If one of them has been replaced, the
   * newer password is not revoked.
   */
  readonly retiring?:
    | readonly {
        /**
         * The namespace of the Credential.
         */
        readonly namespace: string
        /**
         * The name of the Credential.
         */
        readonly name: string
        /**
         * The ID of the password, as in `status.password.id` of the Credential.
         */
        readonly id: string
      }[]
    | undefined
  /**
   * The Credential that a controller is about to mint before the Secret first exists. The claim prevents
   * a second controller from minting it too.
   */
  readonly claim?:
    | {
        /**
         * The namespace of the Credential.
         */
        readonly namespace: string
        /**
         * The name of the Credential.
         */
        readonly name: string
        /**
         * The controller process that made the claim.
         */
        readonly helper: string
      }
    | undefined
  /**
   * The passwords that the controller is about to write to the Secret. This record allows it to revoke
   * them even if the Secret is lost.
   */
  readonly delivering?:
    | readonly {
        /**
         * The namespace of the Credential.
         */
        readonly namespace: string
        /**
         * The name of the Credential.
         */
        readonly name: string
        /**
         * The ID of the password, as in `status.password.id` of the Credential.
         */
        readonly id: string
      }[]
    | undefined
  /**
   * The workloads that have yet to serve with the new password for 30 seconds, whoever restarts them. At
   * most 30 are listed.
   */
  readonly restarts?: readonly WorkloadRestart[] | undefined
  /**
   * The last `spec.rotation.request` that the controller observed. A request that follows a revocation
   * of the active password appears only once the controller has served it, or a later revocation has
   * overruled it.
   */
  readonly observedRequest?: string | undefined
  /**
   * The time of the last delivery.
   */
  readonly lastRotationTime?: string | undefined
  /**
   * The time of the next scheduled rotation.
   */
  readonly nextRotationTime?: string | undefined
  /**
   * The object that the controller is waiting for, such as `pod/orders-1`.
   */
  readonly waitingFor?: string | undefined
  /**
   * True if the controller is waiting for old pods, and some of them have a password that no longer
   * works. The `Degraded` condition reports this only if their replacement stalls.
   */
  readonly hasLockedOutPods?: true | undefined
  /**
   * The state of the Login and of its next rotation.
   */
  readonly conditions?: readonly LoginCondition[] | undefined
}
export interface WorkloadRestart {
  /**
   * The workload, such as `deployment/orders`.
   */
  readonly workload: string
  /**
   * If false, the workload is not reported as down. The controller sets it to true in every entry that
   * it adds.
   */
  readonly wasServing: boolean
  /**
   * Whether it has a ready pod now.
   */
  readonly hasReadyPod: boolean
}
export interface LoginCondition {
  /**
   * `Ready`, `Stalled`, `Rotatable` or `Degraded`. See docs/reference/login.md#conditions.
   */
  readonly type: 'Ready' | 'Stalled' | 'Rotatable' | 'Degraded'
  /**
   * The status of the condition.
   */
  readonly status: 'True' | 'False' | 'Unknown'
  /**
   * A machine-readable reason, such as `Delivered` or `WaitingForPods`. See
   * docs/reference/login.md#conditions.
   */
  readonly reason: string
  /**
   * A human-readable explanation, including any action to take.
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
