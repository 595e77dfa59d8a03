/** The results of inspecting a server of any kind. Every name in them is untrusted text. */
import { ExplainedError } from '../../core/message.ts'

export interface User {
  readonly name: string
  /** As `status.otherUsers` shows it: on MySQL and MariaDB, NAME@HOST. */
  readonly account: string
  readonly isAdministrator: boolean
  /** What it may do in the application's databases, in a few words. */
  readonly privilegeSummary: string
  /** It has no privilege on the tables here, so it is probably another database's user. */
  readonly canOnlyConnect?: boolean
  /** The AccountSet in its ownership marker. */
  readonly managedBy: string | undefined
}

/** The sessions of one user from one address, in one database. */
export interface Sessions {
  readonly username: string
  readonly database: string | null
  /** Null on a Unix socket, and if the admin user may not see it. */
  readonly address: string | null
  readonly count: number
  /** None of them is running a statement or a transaction. Undefined if the admin user may not see that. */
  readonly isIdle?: boolean | null
}

export interface Findings {
  /** Such as "PostgreSQL 18.6". */
  readonly version: string
  /** What is in the databases, in one line for each owner. */
  readonly contents: readonly string[]
  /** Those that can log in to the application's databases. */
  readonly users: readonly User[]
  /** In all databases, because revoking the password terminates them all. */
  readonly sessions: readonly Sessions[]
  /** It lets some clients on the network in without a password, so a wrong one may work too. */
  readonly trustsClients?: boolean
  /** Undefined if the server may hide some from the admin user. */
  readonly allDatabases?: readonly string[]
  /** The names of all users and roles of the server. */
  readonly takenNames: readonly string[]
}

/** `import` cannot continue. The message is safe to show and explains what to do. */
export class ImportError extends ExplainedError {}

export const countSessions = (all: readonly Sessions[]) => all.reduce((sum, { count }) => sum + count, 0)
