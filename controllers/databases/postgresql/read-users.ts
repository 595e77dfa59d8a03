/** Reads users and roles from PostgreSQL's catalog. */

import type { Connection } from '../connection.ts'
import type { PeopleFilter } from '../database.ts'
import type { Identity } from '../desired-user.ts'
import { Denied } from '../errors.ts'
import type { AccountRow, FoundRole, FoundUser } from '../found-user.ts'
import {
  filterInMarker,
  MARKER_START,
  type MarkerRow,
  type MarkerScope,
  openMarkersIn,
  ownerInMarker,
  readDatabaseMarker,
  readMarker,
} from '../ownership-marker.ts'
import type { Setting } from '../setting.ts'
import { type AdminUser, adviseAdminOption } from './admin-user.ts'
import { identifier, literal, type Query } from './client.ts'
import { isAdministrative } from './objects.ts'
import { POOLER_ROLE } from './pooler/names.ts'
import { printSql } from './printed-sql.ts'
import { locksOutCurrentUser, usesIam } from './rds-iam.ts'
import { isGrantedToAdmin, uncopiableSettings, warnOfUncopiable } from './restricted-settings.ts'

interface UserRow {
  readonly name: string
  readonly isAdminUser: boolean
  readonly isSuperuser: boolean
  readonly managesUsers: boolean
  readonly canLogIn: boolean
  readonly replicates: boolean
  readonly bypassesRowSecurity: boolean
  readonly createsDatabases: boolean
  readonly createsRoles: boolean
  readonly hasAdminOption: boolean
  readonly locksOutAdmin: boolean
  readonly adminIsSuperuser: boolean
  readonly validUntil: number | null
  readonly comment: string | null
  /** Null if the admin user cannot read it. */
  readonly verifier: string | null
  readonly memberOf: readonly string[]
  /** The settings of the user and of its roles. */
  readonly settings: readonly SettingRow[] | null
}

interface SettingRow {
  readonly role: string
  /** NAME=VALUE */
  readonly setting: string
  readonly database: string | null
  /** True for a setting of the database itself. `role` is then the owner of that database. */
  readonly isOfDatabase?: true
  readonly isGrantedToAdmin?: boolean
}

/**
 * A query that looks up each of the roles $1 by name. With IN, the server might scan all roles. With ANY, it might
 * compare each role with each name.
 */
const ROLES_BY_NAME = `
  SELECT found.* FROM (SELECT DISTINCT unnest($1::text[])) given (name),
    LATERAL (SELECT oid, rolname, rolcanlogin, rolreplication, rolbypassrls, rolcreatedb, rolcreaterole, rolvaliduntil
      FROM pg_roles WHERE rolname = given.name LIMIT 1) found`

/** The comment on a role. With `shobj_description`, the server would plan that function's body in each statement. */
const commentOn = (id: string): string =>
  `(SELECT description FROM pg_shdescription WHERE objoid = ${id} AND classoid = 'pg_authid'::regclass)`

/**
 * A query for the `UserRow` of each name in $1. `verifier` is the SQL expression for that column. `isSuperuser` and
 * `managesUsers` include the user's roles, because a member can become its role.
 *
 * The query first selects the rows that it needs through indexes, so that its cost does not depend on the number of other
 * roles. The index of pg_db_role_setting starts with the database.
 */
const usersWith = (adminUser: AdminUser, verifier: string): string => `
  WITH RECURSIVE wanted AS MATERIALIZED (${ROLES_BY_NAME}),
    memberships AS MATERIALIZED (
      SELECT DISTINCT member, roleid FROM pg_auth_members WHERE member = ANY(ARRAY(SELECT oid FROM wanted))),
    reachable (id) AS (
      SELECT oid FROM wanted UNION SELECT unnest(ARRAY(SELECT roleid FROM pg_auth_members WHERE member = id)) FROM reachable),
    administrators AS MATERIALIZED (
      SELECT oid, rolsuper FROM pg_roles WHERE oid = ANY(ARRAY(TABLE reachable)) AND (rolsuper OR rolcreaterole)),
    setting_rows AS MATERIALIZED (
      SELECT * FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = ANY(ARRAY(TABLE reachable))
      UNION ALL SELECT * FROM pg_db_role_setting WHERE setdatabase > 0),
    stored AS MATERIALIZED (
      SELECT setrole, json_build_object('role', pg_get_userbyid(setrole), 'setting', setting, 'database', datname,
        'isGrantedToAdmin', ${isGrantedToAdmin(adminUser, "split_part(setting, '=', 1)")}) AS setting
      FROM setting_rows LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
      WHERE setrole IN (TABLE reachable)
      UNION ALL SELECT datdba, json_build_object('role', pg_get_userbyid(datdba), 'setting', setting, 'database', datname, 'isOfDatabase', TRUE)
      FROM setting_rows JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting WHERE setrole = 0)
  SELECT rolname AS name, rolname = session_user AS "isAdminUser", rolcanlogin AS "canLogIn",
    power."isSuperuser", power."managesUsers", rolreplication AS replicates,
    rolbypassrls AS "bypassesRowSecurity", rolcreatedb AS "createsDatabases", rolcreaterole AS "createsRoles",
    pg_has_role(r.oid, 'MEMBER WITH ADMIN OPTION') AS "hasAdminOption",
    ${locksOutCurrentUser('r.oid')} AS "locksOutAdmin",
    current_setting('is_superuser')::boolean AS "adminIsSuperuser",
    extract(epoch FROM rolvaliduntil)::float8 * 1000 AS "validUntil",
    ${commentOn('r.oid')} AS comment, ${verifier} AS verifier,
    ARRAY(SELECT pg_get_userbyid(roleid)::text FROM memberships WHERE member = r.oid ORDER BY 1) AS "memberOf",
    (SELECT json_agg(setting) FROM stored
      WHERE setrole = ANY(ARRAY(SELECT r.oid UNION ALL SELECT roleid FROM memberships WHERE member = r.oid))) AS settings
  FROM wanted r, LATERAL (
    SELECT bool_or(a.rolsuper) IS TRUE AS "isSuperuser", count(*) > 0 AS "managesUsers"
    FROM administrators a WHERE pg_has_role(r.oid, a.oid, 'MEMBER')) power`

const VERIFIER = "(SELECT coalesce(rolpassword, '') FROM pg_authid WHERE oid = r.oid)"

/** Implements `findUsers` for one connection, and remembers whether the admin user can read verifiers. */
export function createUserReader(query: Query, adminUser: AdminUser): Connection['findUsers'] {
  let readsVerifiers = adminUser.mayReadVerifiers

  async function read(usernames: readonly string[]): Promise<readonly UserRow[]> {
    try {
      return await query<UserRow>(usersWith(adminUser, readsVerifiers ? VERIFIER : 'NULL'), [usernames])
    } catch (error) {
      // Losing that privilege must not block a revocation.
      if (!(readsVerifiers && error instanceof Denied)) throw error
      readsVerifiers = false
      return read(usernames)
    }
  }
  return async (usernames) =>
    new Map((await read(usernames)).map((row) => [row.name, toUser(adminUser, row)]))
}

function toUser(adminUser: AdminUser, row: UserRow): FoundUser {
  const marker = readMarker(row.comment)
  const observedVerifier = row.verifier ?? undefined
  const settings = readSettings(row)
  return {
    ineligibility: findIneligibility(row, marker),
    managesUsers: row.managesUsers,
    cannotBeLocked: adviseOnLocking(adminUser, row),
    isLocked: !row.canLogIn,
    attributeWarning: warnOfAttributes(row),
    unusedAttributeWarning: warnOfUnusedAttributes(row, settings.actsAs),
    marker,
    observedVerifier,
    // The operator undoes a change of `verifier`, but only warns about `observedVerifier`. `enforcesVerifier` means that
    // the admin user could read the verifier when it set this password.
    verifier: marker?.enforcesVerifier ? observedVerifier : undefined,
    validUntil: row.validUntil ?? Number.POSITIVE_INFINITY,
    ...settings,
    grantedSettings: row.settings
      ?.filter((each) => each.isGrantedToAdmin)
      .map((each) => toSetting(each).name),
    privileges: row.memberOf.map((memberOf) => ({ memberOf })),
  }
}

const attributesOf = (row: UserRow): readonly string[] => [
  ...(row.bypassesRowSecurity ? ['BYPASSRLS'] : []),
  ...(row.createsDatabases ? ['CREATEDB'] : []),
  ...(row.createsRoles ? ['CREATEROLE'] : []),
  ...(row.replicates ? ['REPLICATION'] : []),
]

const toRemoveAttributes = ({ name }: UserRow, attributes: readonly string[]): string =>
  printSql([`ALTER ROLE ${identifier(name)} ${attributes.map((each) => `NO${each}`).join(' ')}`])

function warnOfAttributes(row: UserRow): FoundUser['attributeWarning'] {
  const attributes = attributesOf(row)
  if (attributes.length === 0) return undefined
  const sql = toRemoveAttributes(row, attributes)
  const message = `The user has ${attributes.join(', ')}, which its access level does not include. For work that needs this, use an entry without access, and list the role of the access level in its memberOf. To remove this from the user, run as a superuser: ${sql}`
  return { message, sql }
}

/**
 * Warns about attributes that have no effect because the user's sessions act as a role. REPLICATION is the exception,
 * because the server checks it against the user that logs in.
 */
function warnOfUnusedAttributes(
  row: UserRow,
  [actsAs]: FoundUser['actsAs'],
): FoundUser['unusedAttributeWarning'] {
  const attributes = attributesOf(row).filter((each) => each !== 'REPLICATION')
  if (actsAs === undefined || attributes.length === 0) return undefined
  const unsafe = attributes.filter((each) => each !== 'CREATEDB').join(' or ')
  const sql = toRemoveAttributes(row, attributes)
  const sentences = [
    `The user has ${attributes.join(', ')}, which has no effect because its sessions act as ${identifier(actsAs.role)}.`,
    ...(row.createsDatabases
      ? [
          'You can give CREATEDB to that role instead, and list each database that it creates in server.additionalDatabases.',
        ]
      : []),
    ...(unsafe
      ? [
          `With ${unsafe}, that role would count as an administrator, so use a separate entry without access or role for that work.`,
        ]
      : []),
    `To remove the unused attributes, run as a superuser: ${sql}`,
  ]
  return { message: sentences.join(' '), sql }
}

/**
 * The settings that determine the identity of a session. They are left out of the settings that the operator copies to
 * users.
 */
const IDENTITY = ['role', 'session_authorization']

function readSettings(
  row: UserRow,
): Pick<FoundUser, 'actsAs' | 'settings' | 'settingsOfRoles' | 'settingsOfDatabases'> {
  const byRole = Map.groupBy(row.settings ?? [], ({ role }) => role)
  const rowsOf = (role: string) => byRole.get(role) ?? []
  const settingsOf = (role: string) =>
    rowsOf(role)
      .filter((each) => !each.isOfDatabase)
      .map(toSetting)
  const ofDatabases = (role: string) =>
    rowsOf(role)
      .filter((each) => each.isOfDatabase)
      .map(toSetting)
  const othersOf = (role: string) => settingsOf(role).filter(({ name }) => !IDENTITY.includes(name))
  const roleSettings = settingsOf(row.name).filter(({ name }) => name === 'role')
  return {
    actsAs: roleSettings.map(({ value, database }) => ({ role: value, database })),
    settings: othersOf(row.name),
    settingsOfRoles: new Map(row.memberOf.map((role) => [role, othersOf(role)])),
    settingsOfDatabases: new Map(row.memberOf.map((role) => [role, ofDatabases(role)])),
  }
}

const SEARCH_PATHS = `
  SELECT setting, datname AS database FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
  WHERE pg_get_userbyid(setrole) = $1 AND starts_with(setting, 'search_path=')`

export const findSearchPaths = async (query: Query, role: string): Promise<readonly Setting[]> =>
  (await query<SettingRow>(SEARCH_PATHS, [role])).map(toSetting)

function toSetting({ setting, database }: SettingRow): Setting {
  const end = setting.indexOf('=')
  return { name: setting.slice(0, end), value: setting.slice(end + 1), database: database ?? undefined }
}

/**
 * Why the operator must not manage this role as a user. `levelRole` stands for any role that the operator keeps for
 * itself.
 */
function findIneligibility(row: UserRow, marker: FoundUser['marker']): FoundUser['ineligibility'] {
  if (row.isAdminUser) return 'adminUser'
  if (row.isSuperuser) return 'superuser'
  if (row.name === POOLER_ROLE) return 'levelRole'
  return marker === undefined && readDatabaseMarker(row.comment) ? 'levelRole' : undefined
}

/**
 * Explains how to allow the admin user to lock this user. Undefined if it already can. From version 16 on, it needs the
 * ADMIN option. Before that, only a superuser can alter a user with REPLICATION.
 */
function adviseOnLocking(adminUser: AdminUser, row: UserRow): string | undefined {
  if (row.adminIsSuperuser) return undefined
  if (adminUser.needsAdminOption) return row.hasAdminOption ? undefined : adviseAdminOption(adminUser, [row])
  return row.replicates
    ? `Run as a superuser: ${printSql([`ALTER ROLE ${identifier(row.name)} NOREPLICATION`])}`
    : undefined
}

/**
 * A query for the AccountSet's ownership markers whose users may still have access. `scope` selects accounts, team members
 * or both, and $2 and $5 add the members with those `fieldsOf`. No index covers role comments, so the most selective condition
 * comes first, and only its rows are joined. A marker that the operator has written is decided by its first characters
 * (the patterns $3 and $4), which is much faster than searching all of it for $1.
 */
const openMarkers = (scope: MarkerScope): string => `
  WITH own AS MATERIALIZED (
    SELECT objoid, description AS note FROM pg_shdescription
    WHERE classoid = 'pg_authid'::regclass
      AND CASE WHEN description LIKE $3 THEN description LIKE $4 ELSE strpos(description, $1) > 0 END)
  SELECT rolname::text AS username, note, rolcanlogin AS "canLogIn"
  FROM own, LATERAL (SELECT rolname, rolcanlogin FROM pg_roles WHERE oid = objoid LIMIT 1) r
  WHERE ${openMarkersIn(scope, `${fieldIn('team')} = ANY($2::text[]) OR ${fieldIn('person')} = ANY($5::text[])`, 'rolcanlogin')}`

export const findOpenMarkers = (
  query: Query,
  owner: string,
  scope: MarkerScope,
  people: readonly PeopleFilter[] = [],
) =>
  query<MarkerRow>(openMarkers(scope), [
    ownerInMarker(owner),
    fieldsOf(people, 'team'),
    `${MARKER_START}%`,
    `${escapeLike(`${MARKER_START}${owner}"`)}%`,
    fieldsOf(people, 'person'),
  ])

/** A field of the marker's identity, up to its first double quote. Searching for each of a hundred names is much slower. */
const fieldIn = (key: keyof Identity): string => `split_part(split_part(note, '"${key}":"', 2), '"', 1)`

/** What `fieldIn` returns for the people that these filters select. */
const fieldsOf = (people: readonly PeopleFilter[], key: keyof Identity) =>
  people.flatMap((filter) => (key in filter ? filterInMarker(filter).split('"')[3] : []))

const escapeLike = (text: string): string => text.replace(/[\\_%]/g, '\\$&')

const ACCOUNTS = `
  SELECT rolname::text AS username, ${commentOn('r.oid')} AS note, rolcanlogin AS "canLogIn"
  FROM pg_roles r WHERE rolname = ANY($1::text[])`

export const findAccounts = (query: Query, usernames: readonly string[]) =>
  query<AccountRow>(ACCOUNTS, [usernames])

/** The SQL that a message prints, so that an administrator can lock a user and terminate its sessions manually. */
export const lockSql = (username: string): string =>
  printSql([
    `ALTER ROLE ${identifier(username)} NOLOGIN`,
    `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = ${literal(username)}`,
  ])

const rolesFor = (adminUser: AdminUser): string => `
  SELECT rolname AS name, rolcanlogin AS "canLogIn", ${isAdministrative('r.oid')} AS "isAdministrative",
    EXISTS (SELECT FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid AND deptype = 'o'
      AND classid IN ('pg_database'::regclass, 'pg_class'::regclass)) AS "isOwner",
    ARRAY(SELECT other.rolname::text FROM pg_roles other
      WHERE other.rolname = ANY($1::text[]) AND pg_has_role(r.oid, other.oid, 'USAGE')) AS includes,
    ARRAY(SELECT predefined.rolname::text FROM pg_roles predefined WHERE predefined.oid < 16384 AND NOT r.rolsuper
      AND predefined.oid <> r.oid AND pg_has_role(r.oid, predefined.oid, 'MEMBER') ORDER BY 1) AS "predefinedRoles",
    NOT rolsuper AND ${usesIam('r.oid')} AS "rejectsPasswords", ${uncopiableSettings(adminUser)} AS uncopiable
  FROM pg_roles r WHERE rolname = ANY($1::text[])`

export async function findRoles(
  query: Query,
  adminUser: AdminUser,
  names: readonly string[],
): Promise<readonly FoundRole[]> {
  const rows = await query<FoundRole & { uncopiable: readonly string[] }>(rolesFor(adminUser), [names])
  return rows.map(({ uncopiable, ...role }) => ({
    ...role,
    settingsWarning: warnOfUncopiable(adminUser, role.name, uncopiable),
  }))
}
