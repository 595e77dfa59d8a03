/** Reads object ownership and the roles that can log in from PostgreSQL. It runs a few queries, plus five per database. */

import { roleNameOf } from '../../../controllers/databases/level-role-names.ts'
import { readMarker } from '../../../controllers/databases/ownership-marker.ts'
import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import { PUBLIC_PRIVILEGES } from '../../../controllers/databases/postgresql/escalations.ts'
import { isAdministrative, RELATIONS, SCHEMAS } from '../../../controllers/databases/postgresql/objects.ts'
import { printSql } from '../../../controllers/databases/postgresql/printed-sql.ts'
import { DEFINER_CODE, openFunctionsFor } from '../../../controllers/databases/postgresql/privileged-code.ts'
import { locksOutCurrentUser } from '../../../controllers/databases/postgresql/rds-iam.ts'
import { IS_SERVICE_SCHEMA, isServiceRoleId } from '../../../controllers/databases/postgresql/supabase.ts'
import { countOf } from '../../../src/core/text.ts'
import type { ConnectedServer } from '../connect.ts'
import { type Findings, ImportError, type Sessions, type User } from '../findings.ts'
import { runAll } from '../stops.ts'
import { listOf } from '../wording.ts'
import { APPLICATION_NAME, asAdmin } from './connection.ts'
import { readHbaRules, trustsNetwork } from './hba.ts'
import { readVerifiers } from './password-check.ts'
import { quoteName } from './quote.ts'

export interface Role {
  readonly name: string
  /** Whether it can log in to one of the application's databases. */
  readonly canLogIn: boolean
  readonly isAdministrator: boolean
  readonly isSuperuser: boolean
  /** Whether it can become a superuser or create roles. The operator never adopts such a user. */
  readonly managesUsers: boolean
  readonly replicates: boolean
  /** Whether it can read the statistics of all sessions. */
  readonly monitors: boolean
  readonly comment: string | null
  /** The role that its sessions act as in the first database, through its own setting or that of the database. */
  readonly actsAs: string | null
  /** Its own `search_path` setting in the first database. */
  readonly searchPath: string | null
  /** The databases, apart from the application's, that it owns or has tables in. */
  readonly otherDatabases: readonly string[]
  /** Whether it has the privileges of the role that a handover creates. */
  readonly inheritsNewOwner: boolean
  readonly adminHasAdminOption: boolean
  readonly adminMaySet: boolean
  readonly adminInherits: boolean
  /** Whether the admin user could no longer log in with a password as a member of this role. */
  readonly locksOutAdmin: boolean
}

interface AdminUser {
  readonly name: string
  readonly version: string
  readonly isSuperuser: boolean
  /** Whether it needs ADMIN and SET on each role, as an admin user that is not a superuser does from version 16 on. */
  readonly needsAdmin: boolean
  readonly createsRoles: boolean
  readonly seesSessions: boolean
  readonly canTerminateSessions: boolean
}

interface Owner {
  readonly name: string
  readonly tables: number
  readonly views: number
  readonly sequences: number
  readonly schemas: number
}

/** On how many tables and views a user has each privilege. */
interface TableAccess {
  readonly name: string
  readonly reads: number
  readonly writes: number
  readonly owns: number
}

/** Something that belongs to a role, and needs a person's attention. */
export interface SpecialObject {
  readonly kind: 'routine' | 'event trigger' | 'forced row security'
  readonly owner: string
  readonly name: string
}

/** The privileges that every user has in one database, and that the access levels therefore have too. */
interface PublicPrivileges {
  readonly hasTemp: boolean
  readonly isPublicOpen: boolean
  /** The functions that run with an owner's privileges, and would use a session's temporary table. */
  readonly openFunctions: readonly string[]
}

export interface PostgresqlFindings extends Findings {
  readonly admin: AdminUser
  readonly roles: readonly Role[]
  /** All databases of the server. */
  readonly allDatabases: readonly string[]
  readonly databaseOwners: readonly string[]
  /** The users with an md5 verifier, if the admin user may read that. */
  readonly md5Users: readonly string[]
  /** The owners of the objects. The one with the most tables comes first. */
  readonly owners: readonly Owner[]
  readonly tableAccess: readonly TableAccess[]
  readonly specialObjects: readonly SpecialObject[]
  readonly publicPrivileges: readonly PublicPrivileges[]
}

interface Database {
  readonly name: string
  readonly owner: string
  readonly adminMayConnect: boolean
}

const ADMIN_USER = `
  SELECT rolname AS name, split_part(current_setting('server_version'), ' ', 1) AS version, rolsuper AS "isSuperuser",
    current_setting('server_version_num')::int >= 160000 AND NOT rolsuper AS "needsAdmin",
    rolcreaterole OR rolsuper AS "createsRoles", pg_has_role('pg_read_all_stats', 'USAGE') AS "seesSessions",
    pg_has_role('pg_signal_backend', 'USAGE') AS "canTerminateSessions",
    (SELECT json_agg(json_build_object('name', datname, 'owner', pg_get_userbyid(datdba),
      'adminMayConnect', has_database_privilege(oid, 'CONNECT')) ORDER BY datname)
      FROM pg_database WHERE NOT datistemplate) AS databases
  FROM pg_roles WHERE rolname = current_user`

/**
 * Returns the SQL for the value of a setting for these roles in the first database. A role's setting overrides that of
 * the database, and one for the database overrides one for all databases.
 */
const settingOf = (name: string, roles: string): string => `(
  SELECT substr(setting, length('${name}=') + 1)
  FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
  WHERE setrole IN (${roles}) AND starts_with(setting, '${name}=') AND (setdatabase = 0 OR datname = ($1::text[])[1])
  ORDER BY setrole DESC, setdatabase DESC LIMIT 1)`

const ROLES = `
  WITH uses AS MATERIALIZED (
    SELECT role, datname FROM pg_database d JOIN (
      SELECT refobjid, dbid FROM pg_shdepend WHERE deptype = 'o' AND classid = 'pg_class'::regclass
      UNION SELECT datdba, oid FROM pg_database) owned (role, dbid) ON dbid = d.oid
    WHERE datname <> ALL($1::text[]) AND NOT datistemplate)
  SELECT rolname AS name, ${isAdministrative('r.oid')} AS "isAdministrator", rolsuper AS "isSuperuser",
    rolcanlogin AND EXISTS (SELECT FROM pg_database d
      WHERE datname = ANY($1::text[]) AND has_database_privilege(r.oid, d.oid, 'CONNECT')) AS "canLogIn",
    shobj_description(r.oid, 'pg_authid') AS comment, rolreplication AS replicates,
    pg_has_role(r.oid, 'pg_read_all_stats', 'MEMBER') AS monitors,
    EXISTS (SELECT FROM pg_roles a WHERE (a.rolsuper OR a.rolcreaterole) AND pg_has_role(r.oid, a.oid, 'MEMBER')) AS "managesUsers",
    (SELECT a.rolname FROM pg_roles a
      WHERE a.rolname = ${settingOf('role', 'r.oid, 0')} AND a.oid <> r.oid AND pg_has_role(r.oid, a.oid, 'MEMBER')) AS "actsAs",
    ${settingOf('search_path', 'r.oid')} AS "searchPath",
    ARRAY(SELECT datname::text FROM uses WHERE role = r.oid ORDER BY 1) AS "otherDatabases",
    EXISTS (SELECT FROM pg_roles o WHERE o.rolname = $3::name AND pg_has_role(r.oid, o.oid, 'USAGE')) AS "inheritsNewOwner",
    pg_has_role(r.oid, 'MEMBER WITH ADMIN OPTION') AS "adminHasAdminOption", pg_has_role(r.oid, $2::text) AS "adminMaySet",
    pg_has_role(r.oid, 'USAGE') AS "adminInherits", ${locksOutCurrentUser('r.oid')} AS "locksOutAdmin"
  FROM pg_roles r WHERE NOT starts_with(rolname, 'pg_') ORDER BY rolname`

/**
 * Counts the client sessions by user, database and address. Without pg_read_all_stats, the address and the type of
 * another user's session are null.
 */
export const SESSIONS = `
  SELECT usename AS username, datname AS database, host(client_addr) AS address, count(*)::int AS count,
    bool_and(state = 'idle') AS "isIdle"
  FROM pg_stat_activity
  WHERE usename IS NOT NULL AND datname IS NOT NULL AND application_name NOT IN ('mintonce-operator', '${APPLICATION_NAME}')
    AND coalesce(backend_type, 'client backend') = 'client backend'
  GROUP BY 1, 2, 3 ORDER BY 1, 2, 3`

/** The relations, as `c`, without those of Supabase's services. */
const OWN_RELATIONS = `${RELATIONS} AND NOT ${isServiceRoleId('relowner', [])}`

/**
 * Counts the objects of each owner. The schema `public` is left out, because every database has it, and its owner
 * reveals nothing about the application.
 */
const OWNERS = `
  SELECT pg_get_userbyid(owner) AS name, count(*) FILTER (WHERE kind IN ('r', 'p', 'f'))::int AS tables,
    count(*) FILTER (WHERE kind IN ('v', 'm'))::int AS views, count(*) FILTER (WHERE kind = 'S')::int AS sequences,
    count(*) FILTER (WHERE kind = 'n')::int AS schemas
  FROM (SELECT relowner, relkind::text FROM ${OWN_RELATIONS}
    UNION ALL SELECT nspowner, 'n' FROM ${SCHEMAS} AND nspname <> 'public'
      AND NOT ${IS_SERVICE_SCHEMA}
  ) objects (owner, kind) GROUP BY owner`

/**
 * Counts the tables and views that each user reads, writes and owns. Those with the same schema, owner and grants give
 * the same privileges, so only one of them is checked.
 */
const TABLE_ACCESS = `
  WITH alike AS MATERIALIZED (
    SELECT min(c.oid) AS id, relnamespace, relowner, count(*) AS size FROM ${OWN_RELATIONS}
      AND relkind <> 'S' GROUP BY relnamespace, relowner, relacl::text)
  SELECT rolname AS name,
    coalesce(sum(size) FILTER (WHERE has_table_privilege(r.oid, id, 'SELECT')), 0)::int AS reads,
    coalesce(sum(size) FILTER (WHERE has_table_privilege(r.oid, id, 'INSERT, UPDATE, DELETE')), 0)::int AS writes,
    coalesce(sum(size) FILTER (WHERE pg_has_role(r.oid, relowner, 'USAGE')), 0)::int AS owns
  FROM pg_roles r JOIN alike ON has_schema_privilege(r.oid, relnamespace, 'USAGE')
  WHERE rolcanlogin OR rolname IN (SELECT substr(setting, length('role=') + 1) FROM pg_db_role_setting, unnest(setconfig) setting)
  GROUP BY 1`

const SPECIAL_OBJECTS = `
  SELECT kind, pg_get_userbyid(owner) AS owner, name FROM (${DEFINER_CODE}
    UNION ALL SELECT 'forced row security', relowner, c.oid::regclass::text FROM ${RELATIONS} AND relforcerowsecurity
  ) found ORDER BY 1, 3`

const OPEN_FUNCTIONS = `SELECT p.oid::regprocedure::text AS name FROM ${openFunctionsFor('write')} ORDER BY 1`

export async function inspectPostgresql(
  connected: ConnectedServer,
  names: readonly [string, ...string[]],
): Promise<PostgresqlFindings> {
  const { databases, ...ofServer } = await asAdmin(connected, undefined, (query) =>
    inspectServer(query, names),
  )
  const { roles } = ofServer
  const insides = []
  for (const name of names) insides.push(await asAdmin(connected, name, inspectDatabase))
  const owners = sumByName(insides.flatMap((each) => each.owners)).toSorted(
    (a, b) => b.tables - a.tables || a.name.localeCompare(b.name),
  )
  const tableAccess = sumByName(insides.flatMap((each) => each.tableAccess))
  const relations = owners.reduce((sum, { tables, views }) => sum + tables + views, 0)
  return {
    ...ofServer,
    owners,
    tableAccess,
    version: `PostgreSQL ${ofServer.admin.version}`,
    contents: owners.map(describeOwner),
    users: roles.filter(({ canLogIn }) => canLogIn).map((role) => toUser(role, tableAccess, relations)),
    takenNames: roles.map(({ name }) => name),
    databaseOwners: databases.map(({ owner }) => owner),
    specialObjects: insides.flatMap((each) => each.specialObjects),
    publicPrivileges: insides.map((each) => each.publicPrivileges),
  }
}

async function inspectServer(query: Query, names: readonly [string, ...string[]]) {
  const [row] = await query<AdminUser & { databases: readonly Database[] }>(ADMIN_USER)
  const { databases: all, ...admin } = row as NonNullable<typeof row>
  requireAdministrator(admin)
  const verifiers = await readVerifiers(query)
  return {
    admin,
    databases: await runAll(names.map((name) => async () => requireDatabase(all, name, admin))),
    allDatabases: all.map(({ name }) => name),
    roles: await query<Role>(ROLES, [
      names,
      admin.needsAdmin ? 'SET' : 'MEMBER',
      roleNameOf(names[0], 'owner'),
    ]),
    md5Users: [...verifiers.keys()].filter((name) => verifiers.get(name)?.startsWith('md5')),
    trustsClients: (await readHbaRules(query))?.some(trustsNetwork) ?? false,
    sessions: await query<Sessions>(SESSIONS),
  }
}

const inspectDatabase = async (query: Query) => ({
  owners: await query<Owner>(OWNERS),
  tableAccess: await query<TableAccess>(TABLE_ACCESS),
  specialObjects: await query<SpecialObject>(SPECIAL_OBJECTS),
  publicPrivileges: await findPublicPrivileges(query),
})

async function findPublicPrivileges(query: Query): Promise<PublicPrivileges> {
  const [publicPrivileges] = await query<PublicPrivileges>(PUBLIC_PRIVILEGES, ['public'])
  const functions = await query<{ name: string }>(OPEN_FUNCTIONS)
  return { ...(publicPrivileges as PublicPrivileges), openFunctions: functions.map(({ name }) => name) }
}

/**
 * Throws unless the admin user can create roles. The usual mistake is to give the application's own Secret, whose user
 * must not get CREATEROLE.
 */
function requireAdministrator({ name, createsRoles }: AdminUser): void {
  if (createsRoles) return
  throw new ImportError(
    `the user ${quoteName(name)} may not create users. Give an administrator's Secret in --admin-secret, or its name in --admin-user. docs/databases/admin-user.md explains which Secret that is and how to create an admin user for the operator`,
  )
}

function requireDatabase(all: readonly Database[], name: string, admin: AdminUser): Database {
  const database = all.find((each) => each.name === name)
  if (!database) {
    const others = listOf(all.map((each) => each.name))
    throw new ImportError(
      `the server has no database ${quoteName(name)}, only ${others}: correct --database or --additional-databases`,
    )
  }
  if (database.adminMayConnect) return database
  const grant = `GRANT CONNECT ON DATABASE ${quoteName(name)} TO ${quoteName(admin.name)};`
  throw new ImportError(
    `the admin user may not connect to the database. Run as its owner: ${printSql([grant])}`,
  )
}

/** Adds up the rows that several databases have for one role. */
function sumByName<Row extends Owner | TableAccess>(rows: readonly Row[]): readonly Row[] {
  const add = (sum: Row, row: Row): Row => {
    const counts = Object.entries(row).filter(([key]) => key !== 'name')
    return {
      ...sum,
      ...Object.fromEntries(counts.map(([key, count]) => [key, count + sum[key as keyof Row]])),
    }
  }
  return [...Map.groupBy(rows, ({ name }) => name).values()].map((same) => same.reduce(add))
}

function describeOwner({ name, tables, views, sequences, schemas }: Owner): string {
  const counts = Object.entries({ table: tables, view: views, sequence: sequences, schema: schemas })
  return `${name} owns ${listOf(counts.filter(([, count]) => count > 0).map(([noun, count]) => countOf(count, noun)))}`
}

function toUser(role: Role, tableAccess: readonly TableAccess[], relations: number): User {
  const { name, isAdministrator, actsAs } = role
  const access = tableAccess.find((each) => each.name === name)
  const privileges = actsAs ? `acts as ${actsAs}` : describeTableAccess(access, relations)
  const title = role.isSuperuser ? 'superuser' : 'administrator'
  const managedBy = readMarker(role.comment)?.owner
  return {
    name,
    account: name,
    isAdministrator,
    privilegeSummary: isAdministrator ? title : privileges,
    canOnlyConnect: !actsAs && (access?.reads ?? 0) + (access?.writes ?? 0) === 0,
    managedBy,
  }
}

function describeTableAccess(access: TableAccess | undefined, relations: number): string {
  const { owns = 0, writes = 0, reads = 0 } = access ?? {}
  const share = (count: number) => (count === relations ? 'all tables' : 'some tables')
  if (owns > 0) return `owns ${share(owns)}`
  if (writes > 0) return `writes ${share(writes)}`
  return reads > 0 ? `reads ${share(reads)}` : 'can only connect'
}
