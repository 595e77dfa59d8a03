/** The interface through which `import`, `verify` and `finish` access a database server of any kind. */

import type { Endpoint } from '../../databases/endpoint.ts'
import type { CheckPassword, UserCredentials } from './credentials.ts'
import type { Findings, Sessions } from './findings.ts'
import type { Connection, Plan, Request } from './plan.ts'

export interface ImportServer {
  /** Has the admin password that the server has accepted. */
  readonly endpoint: Endpoint
  readonly found: Findings
  readonly checkPassword: CheckPassword
  readonly plan: (request: Request) => Promise<Plan>
  readonly compare: (comparison: Comparison) => Promise<ComparisonResult>
  /** The connection settings in the catalog that the admin user may see. */
  readonly readStoredConnections: () => Promise<readonly StoredConnection[]>
  readonly readSessions: () => Promise<readonly Sessions[]>
  /** Asks the server now. False if the user is locked at every host, or does not exist. */
  readonly canLogIn: (username: string) => Promise<boolean>
  /** MySQL and MariaDB: locks a user that the operator cannot adopt, at every host. */
  readonly lock?: (username: string) => Promise<void>
}

/** The settings with which the server connects to a database, as for a foreign table. */
export interface StoredConnection {
  /** Such as "the subscription orders". */
  readonly place: string
  /** Never log or show this: it can have a password. */
  readonly text: string
}

/** An old user, and the users that replace it. */
export interface Comparison {
  readonly oldUsername: string
  /** Undefined if the cluster no longer has it. */
  readonly oldPassword: string | undefined
  /** What the Login's Secret holds. */
  readonly active: UserCredentials
  readonly idleUsernames: readonly string[]
  readonly connections: readonly Connection[]
  /** Those of the application's pods. */
  readonly addresses: readonly string[]
  /** The old user is an admin user, and the application is meant to lose its powers. */
  readonly dropsAdminPowers: boolean
}

export interface Difference {
  /** The first part of the finding's id. */
  readonly topic: 'login' | 'privileges' | 'settings' | 'row-security' | 'identity' | 'jobs'
  /** A clause without a period, such as "web-a lacks INSERT on the table public.orders". */
  readonly text: string
  /** It is one of the admin powers that the plan removes. */
  readonly isIntended?: boolean
}

export interface ComparisonResult {
  readonly differences: readonly Difference[]
  /** The checks that could not run, and why, as sentences. */
  readonly skipped: readonly string[]
}
