/** What the operator learns about the server as a whole. Most of it leads to warnings. */

import type { Difference } from './comparison.ts'
import type { Converged } from './results.ts'

/** A user whose privileges some stored code runs with. A list can have several items for one user. */
export interface Definer {
  readonly username: string
  /** One example, such as "the view `totals`". An event is preferred. */
  readonly code: string
  /** The code could set the user's password, and would therefore block a revocation. See `StoredCode`. */
  readonly canSetPassword: boolean
  /**
   * What an administrator can do about code that could set the password. Set only if the code caused a warning when
   * found.
   */
  readonly remedy?: string | undefined
}

/** Asks a survey to find definers. The fields determine whether the result of the last search can be reused. */
export interface DefinerRequest {
  /** Identifies the revocations that the status does not show as applied yet. */
  readonly revocations: readonly string[]
  /** Whether this definer would appear in a warning. While one does, the search is repeated sooner. */
  readonly causesWarning: (definer: Definer) => boolean
}

/** The active jobs that a scheduler inside the server runs as one role. */
export interface ScheduledJobs {
  /** Such as "pg_cron". */
  readonly scheduler: string
  /** The database that stores the jobs. They may run in another database. */
  readonly database: string
  readonly role: string
  readonly count: number
  readonly firstId: string
}

/**
 * What the server reports about itself. It leads to warnings. `databaseState` and `usersWithGrant` also decide whether
 * clients may move to a new address. It never affects a password or a revocation.
 */
export interface Survey {
  readonly databaseState?: Converged['databaseState']
  /** MySQL and MariaDB: those of the application's databases that are known not to exist. */
  readonly missingDatabases?: readonly string[]
  readonly usersWithGrant?: Converged['usersWithGrant']
  /** The number of replicas and other cluster nodes that the server knows of, and on which clients can have sessions. */
  readonly otherServers: number
  /** The warnings that apply to every user. */
  readonly warnings: readonly string[]
  /** The users that may not connect to the database, each with its warning. */
  readonly cannotConnect?: ReadonlyMap<string, string>
  /** The answers to the comparisons. */
  readonly differences?: readonly Difference[]
  /** MySQL and MariaDB: the definers of stored code, if the survey had a `DefinerRequest`. They may be ten minutes old. */
  readonly definers?: readonly Definer[]
}
