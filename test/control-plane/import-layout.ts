/** What import.test.ts needs to know about a server, and about a layout on it. */
import type { Client, DatabaseServer, Login } from '../support/databases/server.ts'

/** A user that somebody has made by hand. */
interface HandMade extends Login {
  /** As `status.otherUsers` would name it. */
  readonly account: string
  readonly usesSocket?: boolean
}

export interface Host {
  readonly server: DatabaseServer
  /** Its login is in the admin Secret. */
  readonly admin: Login
  /** Each layout adds its own. */
  readonly handMade: HandMade[]
  /** The folder of the server's client programs. */
  readonly bin: string
}

export interface Workload {
  readonly name: string
  readonly login: Login
  /** What each of its pods repeats. The first statement takes a lock, as a tool for migrations does. */
  readonly statements: readonly string[]
}

export interface Layout {
  readonly name: string
  /** The first workload is the one that migrates. */
  readonly build: (host: Host, database: string) => Promise<readonly [Workload, ...Workload[]]>
  /** The application keeps the administrator's login, and `import` gets `--owners`. */
  readonly isOnlyForReaders?: boolean
}

/** What differs between PostgreSQL, and MySQL or MariaDB. */
export interface Family {
  readonly layouts: readonly Layout[]
  /** Creates this table with one row, and changes the old objects. */
  readonly migration: (table: string) => readonly string[]
  /** What the administrator does after the team has got its rights. */
  readonly laterByAdministrator: readonly string[]
  /** Relations of the old application that a member must be able to read. */
  readonly oldRelations: readonly string[]
  /** The statements that the server must refuse to a member. `roles` are all but those that it was given. */
  readonly beyond: (level: 'read' | 'write', roles: readonly string[]) => readonly string[]
  readonly listOtherRoles: (member: Client) => Promise<readonly string[]>
  /** Returns what the server's own tool prints. */
  readonly dump: (host: Host, database: string, login: Login) => Promise<string>
}

export const enter = ({ server }: Host, database: string, { username, password }: Login): Promise<Client> =>
  server.connect(username, password, { database })
