/**
 * The `Database` interface, through which the operator manages a server, and its options. It is implemented in
 * `controllers/operator/connections/open-database.ts`, by code that does not call Kubernetes itself.
 */

import type { ClusterStatus, Drift, PrivilegeSpec } from '../../src/k8s/crds/account-set.ts'
import type { DesiredTeam, DesiredUser, Identity } from './desired-user.ts'
import type { Converged, OpenPerson, ServerProblem } from './results.ts'

/** Which of an AccountSet's users to look for: those of `spec.accounts`, the members of its teams (`people`), or both. */
export type Scope = 'accounts' | 'people' | 'all'

/** People to look for in addition to a `Scope`: all members of a team, or one person in every team. */
export type PeopleFilter = Pick<Identity, 'team'> | Pick<Identity, 'person'>

/** A write that has undone a change by something other than the operator. */
export interface Repair {
  readonly username: string
  readonly change: Drift
}

/**
 * The desired state that the server was last seen to hold for a user. A write that is needed although the desired state is
 * still the same counts as a `Repair`. Never log or show this.
 */
export interface Baseline {
  readonly password: DesiredUser['password']
  /** Absent until the user's privileges have been compared, which does not happen while the user is revoked. */
  readonly privileges?: { readonly desired: object; readonly generation: number | undefined } | undefined
}

/** Observes the sweeps of one AccountSet, including a sweep that an outage interrupts. */
export interface Observer {
  /** The baseline of each user, by username. The sweeps update this map. */
  readonly baselines: Map<string, Baseline>
  /** Whether the status describes this server. False after `spec.server` has changed. */
  readonly trustsStatus: boolean
  /** Asks Kubernetes whether the AccountSet still has this spec. Resolves to undefined if the call fails. */
  readonly isSpecCurrent: () => Promise<boolean | undefined>
  readonly onServer: (serverId: string) => void
  readonly onRepair: (repair: Repair) => void
}

/** What Kubernetes knows about the users that a sweep is not asked about. */
export interface UserDirectory {
  /** The names in `status.removed`. */
  readonly removed: readonly string[]
  /** Whether an account or a team member of this AccountSet has that username. */
  readonly isListed: (username: string) => boolean
  /** Whether the AccountSet that an ownership marker names exists and manages this server. */
  readonly managesServer: (owner: string) => boolean
  /** Whether that AccountSet is known to be gone. `holder` is the id of the cluster in the marker. */
  readonly isAbandoned?: (owner: string, holder: string | undefined) => boolean
}

/** How an AccountSet's clients verify the server. */
export interface ClientTrust {
  /** The CA bundle, in PEM format. Absent if the clients use the public CAs. */
  readonly ca?: string | undefined
  /** The name in `clientHost`, which may be that of a pooler. */
  readonly host?: string | undefined
  /** The clients also compare the certificate with the name that they connect to. */
  readonly checksHost?: boolean
}

/** What Kubernetes knows about this cluster's claim to the users. See `holder.ts`. */
export interface Claim {
  /** The id of this cluster. Undefined if it may not be read. */
  readonly id: string | undefined
  /** The value of the annotation `TAKE_OVER`. */
  readonly takeOver: string | undefined
  /** The last `status.cluster`, unless it was restored from another cluster. */
  readonly last: ClusterStatus | undefined
  /** The last status reports that another cluster holds the users. */
  readonly wasStopped: boolean
  /** The status has an applied account or team. */
  readonly hasServed: boolean
  /** This cluster served the users before the markers named any cluster, and has never held them. */
  readonly mayShare: boolean
  /** The AccountSet has been deleted. It then never takes users over or back, and never goes on beside another holder. */
  readonly isDeleted?: true
  /** Whether an account Secret in this cluster has or had the password with this id. */
  readonly knowsPassword: (id: string) => boolean
}

/** Revoked users that wait for a later reconciliation. This one only locks them, and reports no result for them. */
export interface Backlog {
  /** Returns those for which `onLockTried` has not been called. */
  readonly list: () => readonly DesiredUser[]
  readonly onLockTried: (username: string) => void
}

/** Options that change what a reconciliation waits for and reports, and whether it may write at all. */
export interface ReconcileOptions {
  /** Decides whether this cluster may manage the users. Without it, the clusters in the markers are ignored. */
  readonly claim?: Claim
  /** The AccountSet's generation. When it changes, the operator checks the application's database again. */
  readonly generation?: number
  /** The privileges of all accounts, if `users` has only some of them. The access levels must still serve the others. */
  readonly entries?: readonly PrivilegeSpec[] | undefined
  /** The API server's clock, which dates the passwords and revocations. Defaults to the local clock. */
  readonly clusterNow?: () => number
  /**
   * Fires when a new password or a revocation may be waiting. The reconciliation then stops waiting for the
   * preparation.
   */
  readonly stopWaiting?: AbortSignal | undefined
  /** Fires when another reconciliation of the AccountSet is waiting for this one. */
  readonly outdated?: AbortSignal | undefined
  /** Fires when the waiting reconciliation (see `outdated`) may have to lock a user. */
  readonly revocationWaiting?: AbortSignal | undefined
  readonly backlog?: Backlog
  /** Which users to search for `openUsers`. Without this option, the result has no `openUsers`. */
  readonly searchScope?: Scope
  readonly searchPeople?: readonly PeopleFilter[]
  /**
   * Makes a thorough search, which adds `otherUsers` to the result and removes stale rows of `poolerAuth`. With a
   * `directory`, `openUsers` then also includes the users that have `foreign` or `hasOnlySessions`.
   */
  readonly countsOtherUsers?: boolean
  readonly directory?: UserDirectory
  /** Absent unless the clients verify the server. */
  readonly clientTrust?: ClientTrust | undefined
  readonly observer?: Observer
}

export interface Database {
  /**
   * Brings these users to their desired state, and writes nothing if they already have it. Never rejects. `owner`
   * identifies the AccountSet.
   */
  readonly converge: (
    owner: string,
    users: readonly DesiredUser[],
    teams?: readonly DesiredTeam[],
    options?: ReconcileOptions,
  ) => Promise<Converged | { readonly problem: ServerProblem }>
  /** Returns the open users of this AccountSet's team members. Undefined if they cannot be read. Never rejects. */
  readonly findOpenPeople: (owner: string) => Promise<readonly OpenPerson[] | undefined>
  /**
   * Whether the ownership markers record inherited TLS, for the users of this AccountSet and the `adopted` ones that have a
   * password. `inheritsTls` is undefined if none has one. With `hasPlaintextEntry`, the user of some entry has no such record.
   * Never rejects.
   */
  readonly findInheritedTls: (
    owner: string,
    adopted: readonly string[],
  ) => Promise<
    | { readonly inheritsTls: boolean | undefined; readonly hasPlaintextEntry?: boolean }
    | { readonly problem: ServerProblem }
  >
  /** Whether the admin user sees a database with exactly this name. Never rejects. */
  readonly hasDatabase: (name: string) => Promise<boolean | { readonly problem: ServerProblem }>
  readonly close: () => Promise<void>
}
