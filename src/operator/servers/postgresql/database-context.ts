/** One of the application's databases, and the roles that matter there. */
import type { Repair } from '../../database.ts'
import type { Wish } from '../access.ts'
import type { Login } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import type { Catalog } from './level-roles.ts'
import type { Actor } from './set-role.ts'

export type Level = 'read' | 'write'
export const LEVELS: readonly Level[] = ['read', 'write']

export interface Site {
  /** Runs in that database. */
  readonly query: Query
  readonly login: Login
  readonly wish: Wish
  readonly catalog: Catalog
  readonly databaseOwner: Actor
  /** The database's owner, the roles in `server.owners`, and the roles that accounts act as. */
  readonly actors: readonly Actor[]
  /** The names of the latter. */
  readonly handedOut: readonly string[]
  readonly onRepair: (repair: Repair) => void
}

/** Whether it is `server.database`. */
export const isMainDatabase = ({ catalog }: Site): boolean => catalog.databaseName === catalog.name

/** The levels that have their role. */
export const levelsOf = ({ catalog }: Site): readonly Level[] =>
  LEVELS.filter((level) => catalog.roles[level].note !== undefined)

/** How a message introduces its SQL. psql sends each statement separately, which a script with COMMIT needs. */
export const runThere = ({ catalog }: Site, who = 'an administrator'): string =>
  `in psql as ${who} in the database ${identifier(catalog.databaseName)}`

/** How a message names a database that is not `server.database`. */
export const whereIs = (site: Site): string =>
  isMainDatabase(site) ? '' : ` in the database ${identifier(site.catalog.databaseName)}`
