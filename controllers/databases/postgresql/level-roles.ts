/**
 * Reads and creates the level roles and the marker role of a database. The system catalogs that this file reads are
 * shared, so its queries can run in any database.
 */
import type { FoundAccess, FoundLevel } from '../access.ts'
import { type Kind, roleNameOf, SUFFIXES, toStoredKind } from '../level-role-names.ts'
import { type DatabaseMarker, readDatabaseMarker, writeDatabaseMarker } from '../ownership-marker.ts'
import { identifier, literal, type Query } from './client.ts'

interface RoleRow {
  readonly name: string
  readonly comment: string | null
  /** Whether any default privileges in the database grant something to this role. */
  readonly hasDefaults: boolean
}

interface Row {
  readonly database: {
    readonly id: string
    readonly owner: string
    readonly allowsConnections: boolean
    readonly adminMayConnect: boolean
    readonly connectionLimit: number
  } | null
  readonly roles: readonly RoleRow[] | null
}

const CATALOG = `
  SELECT (SELECT json_build_object('id', oid::text, 'owner', pg_get_userbyid(datdba), 'allowsConnections', datallowconn,
      'connectionLimit', datconnlimit, 'adminMayConnect', has_database_privilege(oid, 'CONNECT')) FROM pg_database WHERE datname = $1) AS database,
    (SELECT json_agg(json_build_object('name', rolname, 'comment', shobj_description(r.oid, 'pg_authid'),
      'hasDefaults', EXISTS (SELECT FROM pg_shdepend JOIN pg_database d ON d.oid = dbid
        WHERE datname = $1 AND classid = 'pg_default_acl'::regclass AND deptype = 'a'
          AND refclassid = 'pg_authid'::regclass AND refobjid = r.oid)))
      FROM pg_roles r WHERE rolname = ANY($2::text[])) AS roles`

interface LevelRole {
  readonly name: string
  /** The state that the role's comment stores. Absent if the role is missing, or is not the operator's. */
  readonly marker: DatabaseMarker | undefined
  /** The error message if a role with this name exists, but the operator did not create it. */
  readonly rejection: string | undefined
  readonly hasDefaults: boolean
}

/** A snapshot of one database, and of the roles that the operator keeps for it. */
export interface Catalog {
  /** The name of the database after which the roles are named. */
  readonly name: string
  /** The name of the database that `database` and `hasDefaults` describe. It may be an additional database. */
  readonly databaseName: string
  /** Null if the database does not exist. */
  readonly database: Row['database']
  readonly roles: Readonly<Record<Kind, LevelRole>>
}

export async function readCatalog(query: Query, name: string, databaseName = name): Promise<Catalog> {
  const kinds = Object.keys(SUFFIXES) as readonly Kind[]
  const [row] = await query<Row>(CATALOG, [databaseName, kinds.map((kind) => roleNameOf(name, kind))])
  const { database, roles } = row as Row

  function roleOf(kind: Kind): LevelRole {
    const roleName = roleNameOf(name, kind)
    const found = roles?.find((role) => role.name === roleName)
    const marker = readDatabaseMarker(found?.comment)
    const isOurs = marker?.database === name && marker.is === toStoredKind(kind)
    return {
      name: roleName,
      marker: isOurs ? marker : undefined,
      rejection: found && !isOurs ? describeForeign(roleName) : undefined,
      hasDefaults: found?.hasDefaults ?? false,
    }
  }
  return {
    name,
    databaseName,
    database,
    roles: {
      read: roleOf('read'),
      write: roleOf('write'),
      owner: roleOf('owner'),
      markerRole: roleOf('markerRole'),
    },
  }
}

const describeForeign = (role: string): string =>
  `The operator needs a role named ${identifier(role)}, but one exists that it did not create. Rename that role with ALTER ROLE … RENAME TO, or use role or memberOf in place of access and createDatabase.`

/**
 * Derives the state of each access level from the catalog. `additional` has the catalog of each additional database, read
 * under that database's own name.
 */
export function toFoundAccess(main: Catalog, additional: readonly Catalog[] = []): FoundAccess {
  const { database, roles } = main
  const { ownerRole, creation } = roles.markerRole.marker ?? {}
  const levelRoles = [roles.read.name, roles.write.name, ...(ownerRole ? [ownerRole] : [])]
  function toLevel({ name, marker, rejection, hasDefaults }: LevelRole): FoundLevel {
    if (marker === undefined) return { isReady: false, lacksDatabase: database === null, rejection }
    // `grants` records the progress of the first grants. A role of 0.4.0 lacks it, and is ready if it has default
    // privileges.
    const hasPrivileges = marker.grants === undefined ? hasDefaults : marker.grants === 'done'
    // Nothing can be granted in a database that is gone. The survey warns of that.
    const isReady = hasPrivileges || database === null
    return { privileges: { memberOf: [name], settingsOf: name, levelRoles }, isReady }
  }
  const owner: FoundLevel = ownerRole
    ? { privileges: { role: ownerRole, levelRoles }, isReady: true }
    : { isReady: false, rejection: roles.markerRole.rejection }
  return {
    hasSeenDatabase:
      creation === 'seen' && additional.every((each) => each.roles.markerRole.marker?.creation === 'seen'),
    databaseId: [database, ...additional.map((each) => each.database)].map((each) => each?.id).join(),
    missingDatabases: [main, ...additional].flatMap((each) => (each.database ? [] : each.databaseName)),
    levels: { read: toLevel(roles.read), write: toLevel(roles.write), owner },
  }
}

/** The statements that create the role if it is missing, and store its marker. They must run in one transaction. */
export function toEnsureRole(
  catalog: Catalog,
  kind: Kind,
  facts: Partial<DatabaseMarker> = {},
): readonly string[] {
  const { name, marker } = catalog.roles[kind]
  const text = writeDatabaseMarker({ ...marker, ...facts, database: catalog.name, is: toStoredKind(kind) })
  const comment = `COMMENT ON ROLE ${identifier(name)} IS ${literal(text)}`
  if (marker === undefined) return [`CREATE ROLE ${identifier(name)} NOLOGIN`, comment]
  return text === writeDatabaseMarker(marker) ? [] : [comment]
}

/** Runs the statements as one query, which PostgreSQL executes as one transaction. */
export async function runInTransaction(query: Query, statements: readonly string[]): Promise<void> {
  if (statements.length > 0) await query(statements.join('; '))
}
