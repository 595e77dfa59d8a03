/** The entry point of each kind of server, and the time limits that all of them apply. */

import type { AdminClient } from './connection.ts'
import type { Endpoint, HostAndPort } from './endpoint.ts'
import type { Setting } from './setting.ts'

/** Builds the SQL for settings that messages suggest to an administrator. */
export interface SettingSql {
  readonly set: (role: string, setting: Setting) => string
  readonly reset: (role: string, setting: Setting) => string
  /** Returns the SQL that resets a database's setting, except for the part that an extension needs. */
  readonly resetOnDatabase: (setting: Setting) => string
  /** Whether installing an extension explains how a database's setting differs from the default or from a known one. */
  readonly isSetByExtension: (setting: Setting, isKnown: (earlier: Setting) => boolean) => boolean
  /** Joins statements into a script that is safe to paste. */
  readonly print: (statements: readonly string[]) => string
}

/** One kind of server. Only `connect` loads its library. */
export interface Driver {
  /** Matches a well-formed verifier. */
  readonly verifier: RegExp
  /** The role fields of an entry that this kind of server supports. */
  readonly roleFields: readonly ('role' | 'memberOf')[]
  /** Matches the server's own roles, whose names are reserved. */
  readonly builtInRoles?: RegExp
  /** The privileges on a database that the operator can grant. */
  readonly privileges: readonly string[]
  /** Absent if users have no settings. */
  readonly settingSql?: SettingSql
  /** Joins statements into a script for a message. */
  readonly printSql: (statements: readonly string[]) => string
  /** The SQL with which an administrator locks a user. `hosts` is for MySQL and MariaDB. */
  readonly lockSql: (username: string, hosts: readonly string[]) => string
  readonly findNameProblem: (name: string) => string | undefined
  /** Logs in to `host` as the admin user. Rejects with an `Outage` on failure. */
  readonly connect: (endpoint: Endpoint, host: HostAndPort) => Promise<AdminClient>
}

export const CONNECT_MS = 15_000
/** How long the server may take for its next answer, also within a batch. */
export const QUERY_MS = 20_000
/** How long a statement waits for another transaction. */
export const LOCK_WAIT_SECONDS = 2
/** How long the server keeps an idle connection open. The limit releases the mutexes of an operator that has vanished. */
export const IDLE_SECONDS = 120
