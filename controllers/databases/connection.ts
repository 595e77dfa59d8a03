/** The calls that the operator makes over a connection as the admin user. Each kind of server implements them. */

import type { AccessCalls } from './access.ts'
import type { ServerCertificates } from './certificates.ts'
import type { Change } from './change.ts'
import type { Comparison } from './comparison.ts'
import type { PeopleFilter } from './database.ts'
import type { Endpoint } from './endpoint.ts'
import type { AccountRow, FoundRole, FoundUser, OtherUserRow } from './found-user.ts'
import type { MarkerRow, MarkerScope } from './ownership-marker.ts'
import type { Scans } from './scans.ts'
import type { DefinerRequest, ScheduledJobs, Survey } from './survey.ts'

export interface Session {
  readonly id: number
  readonly username: string
  readonly address: string
}

/** A connection to the server, of any user. It is `known` if there is no doubt about whose session it is. */
export type Peer = { readonly id: number } & (
  | { readonly is: 'known'; readonly username: string }
  /** The connection is still logging in. */
  | { readonly is: 'starting' }
  /** PostgreSQL: the session's user has been dropped. It keeps the privileges of any role that it has set. */
  | { readonly is: 'dropped' }
  /** The connection may be running a stored program. The server then shows the program's definer in place of the user. */
  | { readonly is: 'masked' }
  /** A running event. The name is its definer's, or that of the definer of a program that it has called. */
  | { readonly is: 'event'; readonly username: string }
)

/** Stored code that could set its user's password again, once a new password has unlocked that user. */
export interface StoredCode {
  /** A description for messages, such as "the event `shop`.`nightly`". */
  readonly name: string
  /** What an administrator can do about it, as a sentence. */
  readonly remedy: string
}

/** Runs work that opens further connections, after freeing what they may need: see `locksReserveConnection`. */
export type MakeRoom = <T>(work: () => Promise<T>) => Promise<T>

export type MutexAnswer =
  /** This connection has acquired the lock. */
  | { readonly is: 'taken' }
  /** The server has no named locks, or a user other than the admin user holds this one. */
  | { readonly is: 'unavailable' }
  /**
   * Another connection of the admin user holds the lock, or held it a moment ago. `by` is that connection, and
   * `silentSeconds` is how long it has been in its current state, such as idle.
   */
  | { readonly is: 'held'; readonly by?: { readonly id: number; readonly silentSeconds: number } | undefined }

/** A password that PgBouncer must accept. Never log or show this: it has the verifier. */
export interface PoolerRow {
  readonly username: string
  readonly passwordId: string
  readonly verifier: string
}

export interface PoolerRequest {
  readonly owner: string
  /** The users of this sweep. */
  readonly usernames: readonly string[]
  /** One row for each of those users that has a password. */
  readonly rows: readonly PoolerRow[]
  /** Whether to sync the AccountSet's other rows too. A new password should not have to wait for that work. */
  readonly isThorough: boolean
}

/**
 * An `AdminClient` that is bound to one AccountSet. Its calls fail with a `Rejection` or an `Outage`, which `prepare` may
 * wrap in a `DatabaseFailure`. Calls may overlap, and then share round trips. Their first queries run in the order of the calls.
 */
export interface Connection extends AccessCalls {
  /** Identifies the server. Two connections to the same running server have the same id. */
  readonly serverId: string
  /** The certificates that the server presented when this connection logged in. */
  readonly certificates: ServerCertificates
  /** The server stores the names of databases in lower case. */
  readonly lowersDatabaseNames: boolean
  /**
   * The connection leads through a pooler, and a named lock reserves one of the pooler's server connections. That may be
   * its only one, so the holder of a lock must never wait for another connection.
   */
  readonly locksReserveConnection?: boolean | undefined
  /** Whether the server is read-only. Implemented only for servers whose replicas can accept writes. */
  readonly isReadOnly?: () => Promise<boolean>
  /**
   * Returns the replication position of the primary's last write, if there is one. Implemented only for servers whose
   * replicas can filter out the markers.
   */
  readonly readPosition?: () => Promise<string | undefined>
  /**
   * Whether this replica may lag behind the primary's `position`. False only if no change to a user up to that position
   * can still arrive.
   */
  readonly mayBeBehind: (position: string | undefined) => Promise<boolean>
  /** Rejects if the server is read-only. */
  readonly requireWritable: () => Promise<void>
  /**
   * Rejects if the admin user lacks a privilege that a revocation needs. `canTerminateSessions` can be false only with
   * `allowOpenSessions`.
   */
  readonly checkAdminUser: () => Promise<{
    readonly canTerminateSessions: boolean
    readonly isSuperuser?: boolean
  }>
  /** Reads the users that exist, by username. The number of queries does not depend on the number of names. */
  readonly findUsers: (usernames: readonly string[]) => Promise<ReadonlyMap<string, FoundUser>>
  /** Returns the markers of the AccountSet `owner` that may belong to an `OpenUser`, as selected by `openMarkersIn`. */
  readonly findOpenMarkers: (
    owner: string,
    scope: MarkerScope,
    people?: readonly PeopleFilter[],
  ) => Promise<readonly MarkerRow[]>
  /** Reads only the marker of each account with these names, and whether it can log in. Much cheaper than `findUsers`. */
  readonly findAccounts: (usernames: readonly string[]) => Promise<readonly AccountRow[]>
  /** For servers with hosts: the names that have this owner's marker and are unlocked at a host other than '%'. */
  readonly findNamesAtOtherHosts?: (owner: string) => Promise<readonly string[]>
  /**
   * The users without this owner's marker that can log in and, if `databases` is not empty, may have access to one of
   * them. It may leave out the users of an owner for which `isNeighbor` is true, and those that have appeared in the last
   * 30 seconds. The rows that it returns are current.
   */
  readonly findOtherUsers: (
    owner: string,
    databases: readonly string[],
    isNeighbor: (owner: string) => boolean,
  ) => Promise<readonly OtherUserRow[]>
  /**
   * If one of these missing users was renamed, copies its ownership marker to the new name. Implemented only for servers
   * that store markers by username.
   */
  readonly followRenames?: (owner: string, usernames: readonly string[]) => Promise<void>
  /**
   * Returns warnings about server settings that let one person log in as another. Called only for an AccountSet with a
   * team.
   */
  readonly warnOfTeams?: () => Promise<readonly string[]>
  readonly hasDatabase: (name: string) => Promise<boolean>
  /** Reads the named roles, and omits those that do not exist. */
  readonly findRoles: (names: readonly string[]) => Promise<readonly FoundRole[]>
  /**
   * Surveys the server and `database`, which is `server.database`. `usernames` are the users whose access to it is
   * checked.
   */
  readonly survey: (
    database: string | undefined,
    usernames: readonly string[],
    definerRequest: DefinerRequest | undefined,
    comparisons: readonly Comparison[],
  ) => Promise<Survey>
  /**
   * PostgreSQL: returns the scheduled jobs that the admin user can see. The result may be ten minutes old, or one minute
   * if it causes a warning.
   */
  readonly findJobs?: (
    causesWarning: (jobs: readonly ScheduledJobs[]) => boolean,
  ) => Promise<readonly ScheduledJobs[]>
  /** If the search needs further connections, it opens them within `makeRoom`. */
  readonly findStoredCode: (username: string, makeRoom: MakeRoom) => Promise<readonly StoredCode[]>
  readonly change: (username: string, change: Change) => Promise<void>
  /** PostgreSQL: updates the table behind `poolerAuth`. Without that field, a thorough call removes the owner's rows. */
  readonly syncPoolerAuth?: (request: PoolerRequest) => Promise<void>
  readonly findSessions: (usernames: readonly string[]) => Promise<readonly Session[]>
  /** All connections to the server, of any user. With `needsOnlyKnown`, it may leave out the peers that are not `known`. */
  readonly findPeers: (options?: { readonly needsOnlyKnown?: boolean }) => Promise<readonly Peer[]>
  /**
   * Terminates the sessions, without waiting for them to exit. With `'starting'`, PostgreSQL spares those that have finished
   * logging in by the time that the statement runs, which can be seconds later if commits are slow.
   */
  readonly terminateSessions: (ids: readonly number[], only?: 'starting') => Promise<void>
  /** MySQL and MariaDB: the statement with which `terminateSessions` would terminate this session. */
  readonly findKillSql?: (id: number) => Promise<string>
  /** Tries to take the named lock, which is released when the connection closes. */
  readonly tryMutex: (name: string) => Promise<MutexAnswer>
  readonly releaseMutex: (name: string) => Promise<void>
}

/** The settings and state of one AccountSet, which `AdminClient.bind` combines with a shared client. */
export interface Binding {
  readonly endpoint: Endpoint
  readonly scans: Scans
  /**
   * Runs brief work that opens a connection of its own, such as to the application's database. The work waits until the
   * connection pool's limit for the server allows another connection.
   */
  readonly inspect: <T>(work: () => Promise<T>) => Promise<T>
  /** Like `inspect`, for work that no sweep waits for. It always leaves a connection free for `inspect`. */
  readonly inBackground: <T>(work: () => Promise<T>) => Promise<T>
}

/** A connection as the admin user. It keeps nothing about an AccountSet, so several can use it in turn. */
export interface AdminClient extends Pick<Connection, 'requireWritable'> {
  /** Identifies the server's process. Unlike `serverId`, it also differs between unrelated servers that are set up alike. */
  readonly instanceId: string
  /** The IP address that the hostname has resolved to. */
  readonly remoteAddress: string | undefined
  /** The server's `max_connections`. */
  readonly maxConnections: number
  /** Resolves when either side has closed the connection. */
  readonly closed: Promise<unknown>
  readonly bind: (binding: Binding) => Connection
  /**
   * Once this signal has fired, a failed query also fails the waiting ones, with the signal's reason. Each of them could
   * otherwise be blocked for as long. The signal replaces the previous one.
   */
  readonly giveWayOn: (signal: AbortSignal) => void
  readonly close: () => void
}
