/** The server information that the files in this directory share. */

import type { Binding, StoredCode } from '../connection.ts'
import type { HostAndPort } from '../endpoint.ts'
import type { Query } from './client.ts'

/** A table of grants that has the columns `User` and `Host`, and an expression for each part of a grant that it has. */
export interface GrantSource {
  readonly table: string
  readonly level: string
  readonly database?: string
  readonly object?: string
  readonly column?: string
  readonly privileges: string
  /** A condition: the grantee has made the grant itself. */
  readonly isOwn?: string
}

/** The differences between MySQL and MariaDB. */
export interface Dialect {
  readonly engine: 'mysql' | 'mariadb'
  /**
   * `usable` is the first version that has the statements and tables that the operator needs, and older ones are rejected.
   * `supported` is the version that the error recommends.
   */
  readonly versions: { readonly usable: string; readonly supported: string }
  /** The sql_mode of the operator's sessions. It must not contain NO_BACKSLASH_ESCAPES or ANSI_QUOTES. */
  readonly sqlMode: string
  /** The name of the privilege to terminate the sessions of other users. */
  readonly connectionAdmin: string
  /** The first version in which SUPER does not include that privilege. */
  readonly superIsSplitFrom?: string
  /** Returns instructions if an admin user without SUPER needs more setup before it can terminate sessions safely. */
  readonly findMissingSetup?: (query: Query, account: string) => Promise<string | undefined>
  /** A query for the `UserRow`s of the names in `?`, without their markers. */
  readonly users: string
  /** An SQL fragment, "table WHERE condition", that selects all accounts. The table has the columns `User` and `Host`. */
  readonly accounts: string
  /** Like `accounts`, but selects only the accounts that are not locked. */
  readonly unlocked: string
  /** A condition on a row of `accounts`: the server expires its password by age. */
  readonly hasLifetime: string
  /** The table of roles' members, and its columns for the member and the role. */
  readonly memberships: Readonly<Record<'table' | 'user' | 'host' | 'role', string>>
  /** MySQL: a query for the `RoleRow`s of the names in `?`. */
  readonly roles?: string
  /** The grants that only this kind of server has. */
  readonly otherGrants: GrantSource
  /** The authentication plugin that a user gets with a minted password. */
  readonly plugin: string
  /** A verifier that no password matches. A user without a verifier would admit everybody once it is unlocked. */
  readonly noPassword: string
  /** The clause that gives a user this verifier. */
  readonly identified: (verifier: string) => string
  /** What must follow that clause in ALTER USER, so that the user has no other password. */
  readonly discardOthers: (account: string) => string
  /** What follows ALTER USER, so that the user has exactly these one or two verifiers, whatever it has now. */
  readonly setBoth: (account: string, newer: string, older: string | undefined) => string
  /** Matches a verifier of `plugin`, as the query `users` shows it, that `setBoth` can keep beside a new password. */
  readonly retainable: RegExp
  /** The clause that gives a user a password for `plugin`, for a person to complete. */
  readonly manualPasswordClause: string
  /**
   * MySQL: a query for the `id` and the `username` that each session has logged in as. The process list shows the definer
   * instead while a session runs a stored program.
   */
  readonly trueUsers?: string
  readonly replication: {
    /** A query for the `position` of the last write, as GTIDs. */
    readonly position: string
    /** A query that returns a row if a replica has applied the position in `?`. */
    readonly hasApplied: string
    /** A query that returns a row if the server is a replica, even a stopped one. */
    readonly hasSource: string
  }
  /** Adds a server-side time limit to a SELECT. */
  readonly limitTime: (select: string, seconds: number) => string
  /** A query for the `kind`, `name` and `definer` of all code that `findStoredCode` would report. */
  readonly storedCode?: string
  /**
   * Finds the user's stored code that could set its password. Absent if stored code cannot do that on this kind of
   * server.
   */
  readonly findStoredCode?: (query: Query, username: string) => Promise<readonly StoredCode[]>
}

/** An open connection to a server, with what was detected at login and the settings of the AccountSet that uses it. */
export interface Server extends Binding {
  readonly serverId: string
  readonly query: Query
  readonly dialect: Dialect
  /** The server that this connection goes to, which may be a replica. `endpoint` always names the primary. */
  readonly host: HostAndPort
  readonly adminUser: { readonly name: string; readonly host: string; readonly account: string }
  /** SUPER includes the privilege to terminate the sessions of other users. */
  readonly superTerminatesSessions: boolean
  /** In a GRANT, `_` and `%` in a database's name match other names, unless MySQL's `partial_revokes` is on. */
  readonly hasWildcards: boolean
  readonly lowersDatabaseNames: boolean
  readonly isGalera: boolean
  readonly isAurora: boolean
}

/** A reader of Amazon Aurora has only the second of these on. */
const READ_ONLY_FLAGS =
  'SELECT @@global.read_only AS read_only, @@global.innodb_read_only AS innodb_read_only'

/**
 * Returns the name of the variable that makes the server read-only, if any does. A test write would not reveal that, because
 * the privilege to terminate sessions also allows writes despite `read_only`.
 */
export async function findReadOnlyFlag({ query }: Pick<Server, 'query'>): Promise<string | undefined> {
  const [flags = {}] = await query<Readonly<Record<string, number | string>>>(READ_ONLY_FLAGS)
  return Object.keys(flags).find((name) => flags[name] !== 0 && flags[name] !== 'OFF')
}

export const isReadOnly = async (server: Pick<Server, 'query'>): Promise<boolean> =>
  (await findReadOnlyFlag(server)) !== undefined
