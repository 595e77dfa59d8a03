/** The context that the grants and checks of the access levels share: one database, and the roles that matter there. */

import type { DesiredAccess } from '../access.ts'
import type { Repair } from '../database.ts'
import type { AdminUser } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import type { Catalog } from './level-roles.ts'
import type { Actor } from './set-role.ts'

export type Level = 'read' | 'write'
export const LEVELS: readonly Level[] = ['read', 'write']

export interface DatabaseContext {
  /** Runs SQL in the database `catalog.databaseName`. */
  readonly query: Query
  readonly adminUser: AdminUser
  readonly desiredAccess: DesiredAccess
  readonly catalog: Catalog
  readonly databaseOwner: Actor
  /** The database's owner, the roles in `server.owners`, and the roles that accounts act as, if they exist. */
  readonly actors: readonly Actor[]
  /** The names of the roles that accounts act as. */
  readonly assignedRoles: readonly string[]
  readonly onRepair: (repair: Repair) => void
}

/** A role on whose objects `read` and `write` get their privileges: see `sources.ts`. */
export interface Source extends Actor {
  /**
   * `ordinary`: the source's existing objects get grants and a marker grant, and default privileges cover its later ones.
   *
   * `legacy`: version 0.4.0 granted all objects of this source at once, without marker grants. A table that lacks a grant
   * therefore counts as hidden (see `level-privileges.ts`).
   *
   * `administrator`: the source is an admin. The operator sets no default privileges for it, because they would also apply
   * to any view of the catalog that it creates later.
   */
  readonly kind: 'ordinary' | 'legacy' | 'administrator'
  /** The operator's roles (`read`, `write` and the marker role) that appear in the source's default privileges. */
  readonly defaultsFor: readonly string[]
  /** The roles in `defaultsFor` that get default privileges on tables. */
  readonly tableDefaultsFor: readonly string[]
  /** Whether the operator has finished granting the source's existing objects: see `source-progress.ts`. */
  readonly isSettled: boolean
}

/** Whether the context's database is `server.database`, as opposed to an additional database. */
export const isMainDatabase = ({ catalog }: DatabaseContext): boolean => catalog.databaseName === catalog.name

/** Those of `read` and `write` whose role the operator has created, whether or not this AccountSet uses them. */
export const levelsOf = ({ catalog }: DatabaseContext): readonly Level[] =>
  LEVELS.filter((level) => catalog.roles[level].marker !== undefined)

/**
 * The phrase that tells the reader of a message where to run its SQL. It names psql, which sends each statement
 * separately, as a script with COMMIT requires.
 */
export const whereToRun = ({ catalog }: DatabaseContext, who = 'an administrator'): string =>
  `in psql as ${who} in the database ${identifier(catalog.databaseName)}`

/** The phrase that names the database in a message. Empty for `server.database`. */
export const whereIs = (context: DatabaseContext): string =>
  isMainDatabase(context) ? '' : ` in the database ${identifier(context.catalog.databaseName)}`
