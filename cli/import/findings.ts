/** The results of inspecting a server of any kind. Every name in them is untrusted text. */
import { ExplainedError } from '../../controllers/core/message.ts'

export interface User {
  readonly name: string
  /** The account as `status.otherUsers` shows it: on MySQL and MariaDB, NAME@HOST. */
  readonly account: string
  readonly isAdministrator: boolean
  /** What it may do in the application's databases, in a few words. */
  readonly privilegeSummary: string
  /** Whether it can neither read nor write the tables here. It is then probably another database's user. */
  readonly canOnlyConnect?: boolean
  /** The AccountSet in its ownership marker. */
  readonly managedBy: string | undefined
}

/** The sessions of one user from one address, in one database. */
export interface Sessions {
  readonly username: string
  readonly database: string | null
  /** The client's address. Null on a Unix socket, and if the admin user may not see it. */
  readonly address: string | null
  readonly count: number
  /**
   * Whether none of the sessions is running a statement or a transaction. Null if the admin user may not see that, and
   * undefined on MySQL and MariaDB.
   */
  readonly isIdle?: boolean | null
}

export interface Findings {
  /** The server's product and version, such as "PostgreSQL 18.6". */
  readonly version: string
  /** What is in the databases: one line for each owner on PostgreSQL, and for each database on MySQL and MariaDB. */
  readonly contents: readonly string[]
  /** The users that can log in to the application's databases. */
  readonly users: readonly User[]
  /** The sessions in all databases of the server, because revoking a password terminates them all. */
  readonly sessions: readonly Sessions[]
  /** Whether the server lets some clients on the network in without a password. A wrong one may then work too. */
  readonly trustsClients?: boolean
  /** The names of the server's databases. Undefined if the server may hide some from the admin user. */
  readonly allDatabases?: readonly string[]
  /** The names of all users and roles of the server. */
  readonly takenNames: readonly string[]
}

/** An error that stops `import`. The message is safe to show and explains what to do. */
export class ImportError extends ExplainedError {}

export const countSessions = (all: readonly Sessions[]) => all.reduce((sum, { count }) => sum + count, 0)
