/**
 * The interface that each kind of server implements for `access` and `createDatabase`. A *preparation* is the background
 * work that creates the application's databases and, on PostgreSQL, the level roles and their grants.
 */
import type { Access, UserStatus } from '../../src/k8s/crds/account-set.ts'
import type { Repair } from './database.ts'
import type { LevelPrivileges } from './desired-user.ts'
import type { Endpoint } from './endpoint.ts'
import { isTimeout, isUnreachable, Outage } from './errors.ts'

/** What an AccountSet asks of the application's database. */
export interface DesiredAccess {
  readonly database: string
  /** The application's other databases. The list has no duplicates and does not include `database`. */
  readonly additionalDatabases: readonly string[]
  /** PostgreSQL: `server.owners`, the roles that the AccountSet names as owners of the application's objects. */
  readonly owners: readonly string[]
  readonly createsDatabase: boolean
  /** The access levels that the AccountSet's entries use. */
  readonly levels: readonly Access[]
  /** The roles that the AccountSet's accounts name in `role`. */
  readonly roles: readonly string[]
  /** The roles that the entries with each access level add in `memberOf`. */
  readonly memberOf: Readonly<Record<Exclude<Access, 'owner'>, readonly string[]>>
  /**
   * What the entries outside teams use: whether one has `read`, and their roles in `role` and `memberOf`. The server cannot
   * show this yet, because their users may get these roles only after the preparation.
   */
  readonly ofEntries: { readonly hasRead: boolean; readonly roles: readonly string[] }
}

export const databasesOf = ({ database, additionalDatabases }: DesiredAccess): readonly string[] => [
  database,
  ...additionalDatabases,
]

/** The application's databases as the server stores their names, each once. The first is `server.database`. */
export function listDatabasesOf(
  { database, additionalDatabases = [] }: Endpoint,
  lowersNames: boolean,
): readonly string[] {
  const names = database === undefined ? [] : [database, ...additionalDatabases]
  return [...new Set(names.map((name) => (lowersNames ? name.toLowerCase() : name)))]
}

/** A preparation has failed in this database. `cause` says why. */
export class DatabaseFailure extends Error {
  readonly database: string
  constructor(database: string, cause: unknown) {
    super('a preparation has failed', { cause })
    this.database = database
  }
}

/**
 * Runs `work` for each database, and continues after a failure so that one broken database does not block the others.
 * Then rejects with a `DatabaseFailure`, if there is one: the first that was `Interrupted`, or else the first of all.
 */
export async function inEachDatabase(
  databases: readonly string[],
  work: (database: string) => Promise<void>,
): Promise<void> {
  const failures: DatabaseFailure[] = []
  for (const database of databases)
    await work(database).catch((error: unknown) => failures.push(new DatabaseFailure(database, error)))
  const failure = failures.find(({ cause }) => cause instanceof Interrupted) ?? failures[0]
  if (failure) throw failure
}

/** The current state of one access level on the server. */
export interface FoundLevel {
  /** What the access level resolves to, in the fields of an account. Absent until the server has its role. */
  readonly privileges?: LevelPrivileges | undefined
  /** A preparation has granted the access level its privileges, or it needs no preparation. */
  readonly isReady: boolean
  /** The access level has no role because the database does not exist. The database's name may have a typo. */
  readonly lacksDatabase?: boolean
  /** Why the operator must not use the role of the access level, and what to do. */
  readonly rejection?: string | undefined
}

export interface FoundAccess {
  /** Whether the markers record that each database has existed on this server. Only `createDatabase` records this. */
  readonly hasSeenDatabase: boolean
  /** Changes when a database is dropped or created, if the access levels depend on that. */
  readonly databaseId?: string | undefined
  /** PostgreSQL: those of the databases that do not exist. On MySQL and MariaDB, the survey finds them. */
  readonly missingDatabases?: readonly string[] | undefined
  /** Tells an administrator how to create missing databases. The text starts with "run" and ends with SQL. */
  readonly adviseCreation?: (databases: readonly string[]) => string
  readonly levels: Readonly<Record<Access, FoundLevel>>
}

/** A kind of object through which an access level can exceed its limits on PostgreSQL. */
export type Bypass = NonNullable<UserStatus['bypasses']>[number]

/** What a preparation has found in the database for one access level. */
export interface LevelReport {
  /** Why the accounts with this access level cannot do their work, and what to do. */
  readonly failure?: string | undefined
  readonly warnings: readonly string[]
  /** What the access level cannot read or write. Unlike the warnings, this is shown to the people who mint its passwords. */
  readonly missingRights?: readonly string[] | undefined
  /** The reasons for those of the `warnings` that are about a bypass. */
  readonly bypasses?: readonly Bypass[] | undefined
  /** Warnings for individual users of the access level, by username. */
  readonly warningsOfUsers?: ReadonlyMap<string, string> | undefined
  /**
   * The roles in `memberOf` that the operator does not grant to users with this access level, because the combination
   * would lead to an administrator's privileges.
   */
  readonly withheldRoles?: readonly string[] | undefined
  /** An object was locked, so the next reconciliation should try again. */
  readonly isUnfinished?: boolean | undefined
}

export type LevelReports = { readonly [level in Access]?: LevelReport }

export interface AccessCalls {
  /** True on PostgreSQL. False on MySQL and MariaDB, where an access level is only a list of privileges. */
  readonly hasLevelRoles: boolean
  /** Reads the state of the access levels, normally with one query at most. The database's owner cannot block it. */
  readonly findAccess: (desiredAccess: DesiredAccess) => Promise<FoundAccess>
  /**
   * Runs a preparation, which creates what is missing and otherwise writes nothing. It can be slow, so it opens its own
   * connections, one at a time, which close when `signal` fires. `onRepair` is called for each write that restores one of
   * the operator's roles.
   */
  readonly prepare: (
    desiredAccess: DesiredAccess,
    signal: AbortSignal,
    onRepair: (repair: Repair) => void,
  ) => Promise<LevelReports>
}

/** A step of a preparation has logged in, and has then lost its connection. The step may have crashed the server. */
export class Interrupted extends Outage {
  constructor(step: string, cause: unknown) {
    const what = isTimeout(cause) ? 'The server stopped answering' : 'The connection was lost'
    super(
      'Unreachable',
      `${what} while the operator was ${step}. If that repeats, look for a crash in the server's log.`,
    )
  }
}

/**
 * Runs a step of a preparation with the client from `opening`. Closes the client afterwards, or as soon as `signal` fires.
 * `step` names it in messages, as in "creating the database".
 */
export async function runStep<Client extends { readonly close: () => void }, T>(
  step: string,
  opening: Promise<Client>,
  signal: AbortSignal,
  work: (client: Client) => Promise<T>,
): Promise<T> {
  const client = await opening
  signal.addEventListener('abort', client.close)
  try {
    signal.throwIfAborted()
    return await work(client)
  } catch (error) {
    throw isUnreachable(error) ? new Interrupted(step, error) : error
  } finally {
    signal.removeEventListener('abort', client.close)
    client.close()
  }
}

/** Matches the databases that belong to the server or to mintonce, except `postgres`. The CRD has the same pattern. */
export const OWN_DATABASES = /^(mysql|mintonce|sys|(information|performance)_schema|template[01])$/i

/**
 * Whether the name is in `OWN_DATABASES`. Ignores case, accents and trailing spaces, because a server may ignore them
 * when it compares database names.
 */
export const isOwnDatabase = (name: string): boolean =>
  OWN_DATABASES.test(name.normalize('NFKD').replace(/\p{M}/gu, '').trimEnd())

/**
 * Returns a warning if a database name looks like a pattern or a list. Servers accept such names, so `createDatabase`
 * would create a database that is literally called `*`.
 */
export function warnOfDatabaseName(name: string, field: string): string | undefined {
  if (!/[*%,]/.test(name)) return undefined
  return `${field} takes ${JSON.stringify(name)} for the name of one database, and not for a pattern or a list. To use several, list the others in additionalDatabases.`
}
