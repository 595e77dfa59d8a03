/** One of the application's databases, and the roles that matter there. */

import type { DesiredAccess } from '../access.ts'
import type { Repair } from '../database.ts'
import type { AdminUser } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import type { Catalog } from './level-roles.ts'
import type { Actor } from './set-role.ts'

export type Level = 'read' | 'write'
export const LEVELS: readonly Level[] = ['read', 'write']

export interface DatabaseContext {
  /** Runs in that database. */
  readonly query: Query
  readonly adminUser: AdminUser
  readonly desiredAccess: DesiredAccess
  readonly catalog: Catalog
  readonly databaseOwner: Actor
  /** The database's owner, the roles in `server.owners`, and the roles that accounts act as. */
  readonly actors: readonly Actor[]
  /** The names of the roles that accounts act as. */
  readonly assignedRoles: readonly string[]
  readonly onRepair: (repair: Repair) => void
}

/** A role on whose objects `read` and `write` get their privileges: see `sources.ts`. */
export interface Source extends Actor {
  /**
   * `legacy`: version 0.4.0 granted all its objects in one transaction, without markers. A table that lacks a grant
   * is hidden. `administrator`: it gets no default privileges, because they would apply to a later view of the
   * catalog.
   */
  readonly kind: 'ordinary' | 'legacy' | 'administrator'
  /** Those of the operator's roles that its default privileges name. */
  readonly defaultsFor: readonly string[]
  /** Those that they name for tables. */
  readonly tableDefaultsFor: readonly string[]
  /** The operator has finished granting its objects: see `source-progress.ts`. */
  readonly isSettled: boolean
}

/** Whether it is `server.database`. */
export const isMainDatabase = ({ catalog }: DatabaseContext): boolean => catalog.databaseName === catalog.name

/** The access levels whose role exists. */
export const levelsOf = ({ catalog }: DatabaseContext): readonly Level[] =>
  LEVELS.filter((level) => catalog.roles[level].marker !== undefined)

/** How a message introduces its SQL. psql sends each statement separately, which a script with COMMIT needs. */
export const whereToRun = ({ catalog }: DatabaseContext, who = 'an administrator'): string =>
  `in psql as ${who} in the database ${identifier(catalog.databaseName)}`

/** How a message names a database that is not `server.database`. */
export const whereIs = (context: DatabaseContext): string =>
  isMainDatabase(context) ? '' : ` in the database ${identifier(context.catalog.databaseName)}`
