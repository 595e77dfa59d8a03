/** The interface through which `import`, `verify` and `finish` access a database server of any kind. */

import type { Endpoint } from '../../controllers/databases/endpoint.ts'
import type { CheckPassword, UserCredentials } from './credentials.ts'
import type { Findings, Sessions } from './findings.ts'
import type { Connection, Plan, Request } from './plan.ts'

export interface ImportServer {
  /** The endpoint, with the admin password that the server has accepted. */
  readonly endpoint: Endpoint
  readonly found: Findings
  readonly checkPassword: CheckPassword
  readonly plan: (request: Request) => Promise<Plan>
  readonly compare: (comparison: Comparison) => Promise<ComparisonResult>
  /** The connection settings in the catalog that the admin user may see. */
  readonly readStoredConnections: () => Promise<readonly StoredConnection[]>
  readonly readSessions: () => Promise<readonly Sessions[]>
  /** Asks the server whether the user can log in now. False if the user is locked at every host, or does not exist. */
  readonly canLogIn: (username: string) => Promise<boolean>
  /** MySQL and MariaDB: locks a user that the operator cannot adopt, at every host. */
  readonly lock?: (username: string) => Promise<void>
}

/** The settings with which the server connects to a database, as for a foreign table. */
export interface StoredConnection {
  /** Where the settings are stored, such as "the subscription orders". */
  readonly place: string
  /** The text of the settings. Never log or show it, because it can contain a password. */
  readonly text: string
}

/** An old user, and the users that replace it. */
export interface Comparison {
  readonly oldUsername: string
  /** The old user's password. Undefined if the cluster no longer has it. */
  readonly oldPassword: string | undefined
  /** The credentials that the Login's Secret holds. */
  readonly active: UserCredentials
  readonly idleUsernames: readonly string[]
  readonly connections: readonly Connection[]
  /** The addresses of the application's pods. */
  readonly addresses: readonly string[]
  /** Whether the old user is an admin user, whose powers the application is meant to lose. */
  readonly dropsAdminPowers: boolean
}

export interface Difference {
  /** The first part of the finding's id. */
  readonly topic: 'login' | 'privileges' | 'settings' | 'row-security' | 'identity' | 'jobs'
  /** The difference, as a clause without a period, such as "web-a lacks INSERT on the table public.orders". */
  readonly text: string
  /** Whether it is one of the admin powers that the plan removes. */
  readonly isIntended?: boolean
}

export interface ComparisonResult {
  readonly differences: readonly Difference[]
  /** The checks that could not run, and why, as sentences. */
  readonly skipped: readonly string[]
}
