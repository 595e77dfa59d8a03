/** Reads users and roles from PostgreSQL's catalog. */

import type { OtherUsers } from '../../account-set.ts'
import type { Scope } from '../../database.ts'
import { type FoundRole, type FoundUser, MAX_OTHER_USERS, type NoteRow, type Setting } from '../connection.ts'
import { openNotesIn, ownerInNote, readDatabaseNote, readNote } from '../note.ts'
import { identifier, type Query } from './client.ts'
import { adviseAdmin, type Login } from './login.ts'
import { printSql } from './printed-sql.ts'
import { locksOutCurrentUser, usesIam } from './rds-iam.ts'

interface UserRow {
  readonly name: string
  readonly isOwnLogin: boolean
  readonly isSuperuser: boolean
  readonly managesUsers: boolean
  readonly canLogIn: boolean
  readonly replicates: boolean
  readonly loginHasAdmin: boolean
  readonly locksOutLogin: boolean
  readonly loginIsSuperuser: boolean
  readonly validUntil: number | null
  readonly comment: string | null
  readonly memberOf: readonly string[]
  /** Those of the user and of its roles. */
  readonly settings: readonly SettingRow[] | null
}

interface SettingRow {
  readonly role: string
  /** NAME=VALUE */
  readonly setting: string
  readonly database: string | null
  /** It is a setting of the database itself, and `role` owns that database. */
  readonly isOfDatabase?: true
}

/**
 * A member of a role can become that role, and so gets its attributes. The server would scan its catalogs of memberships and
 * settings again for each user, so the query first picks the rows that it needs.
 */
const USERS = `
  WITH administrators AS MATERIALIZED (SELECT oid, rolsuper FROM pg_roles WHERE rolsuper OR rolcreaterole),
    wanted AS MATERIALIZED (SELECT oid FROM pg_roles WHERE rolname = ANY($1::text[])),
    memberships AS MATERIALIZED (SELECT DISTINCT member, roleid FROM pg_auth_members WHERE member = ANY(ARRAY(TABLE wanted))),
    stored AS MATERIALIZED (
      SELECT setrole, json_build_object('role', pg_get_userbyid(setrole), 'setting', setting, 'database', datname) AS setting
      FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
      WHERE setrole = ANY(ARRAY(TABLE wanted UNION SELECT roleid FROM memberships))
      UNION ALL SELECT datdba, json_build_object('role', pg_get_userbyid(datdba), 'setting', setting, 'database', datname, 'isOfDatabase', TRUE)
      FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting WHERE setrole = 0)
  SELECT rolname AS name, rolname = session_user AS "isOwnLogin", rolcanlogin AS "canLogIn",
    power."isSuperuser", power."managesUsers", rolreplication AS replicates,
    pg_has_role(r.oid, 'MEMBER WITH ADMIN OPTION') AS "loginHasAdmin",
    ${locksOutCurrentUser('r.oid')} AS "locksOutLogin",
    current_setting('is_superuser')::boolean AS "loginIsSuperuser",
    extract(epoch FROM rolvaliduntil)::float8 * 1000 AS "validUntil",
    shobj_description(r.oid, 'pg_authid') AS comment,
    ARRAY(SELECT pg_get_userbyid(roleid)::text FROM memberships WHERE member = r.oid ORDER BY 1) AS "memberOf",
    (SELECT json_agg(setting) FROM stored
      WHERE setrole = ANY(ARRAY(SELECT r.oid UNION ALL SELECT roleid FROM memberships WHERE member = r.oid))) AS settings
  FROM pg_roles r, LATERAL (
    SELECT bool_or(a.rolsuper) IS TRUE AS "isSuperuser", count(*) > 0 AS "managesUsers"
    FROM administrators a WHERE pg_has_role(r.oid, a.oid, 'MEMBER')) power
  WHERE rolname = ANY($1::text[])`

export async function findUsers(query: Query, login: Login, usernames: readonly string[]) {
  const rows = await query<UserRow>(USERS, [usernames])
  return new Map(rows.map((row) => [row.name, toUser(login, row)]))
}

function toUser(login: Login, row: UserRow): FoundUser {
  return {
    unfit: whyUnfit(row),
    managesUsers: row.managesUsers,
    cannotBeLocked: adviseOnLocking(login, row),
    isLocked: !row.canLogIn,
    note: readNote(row.comment),
    validUntil: row.validUntil ?? Number.POSITIVE_INFINITY,
    ...readSettings(row),
    rights: row.memberOf.map((memberOf) => ({ memberOf })),
  }
}

/** These say who a session is. They are never copied. */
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

function whyUnfit(row: UserRow): FoundUser['unfit'] {
  if (row.isOwnLogin) return 'ownLogin'
  if (row.isSuperuser) return 'superuser'
  return readDatabaseNote(row.comment) ? 'levelRole' : undefined
}

/** Undefined if the login may alter the user. */
function adviseOnLocking(login: Login, row: UserRow): string | undefined {
  if (row.loginIsSuperuser) return undefined
  if (login.needsAdmin) return row.loginHasAdmin ? undefined : adviseAdmin(login, [row])
  return row.replicates
    ? `Run as a superuser: ${printSql([`ALTER ROLE ${identifier(row.name)} NOREPLICATION`])}`
    : undefined
}

const openNotes = (scope: Scope): string => `
  SELECT rolname::text AS username, note, rolcanlogin AS "canLogIn"
  FROM (SELECT objoid, description AS note FROM pg_shdescription WHERE classoid = 'pg_authid'::regclass) comments
  JOIN pg_roles r ON r.oid = objoid
  WHERE strpos(note, $1) > 0 AND ${openNotesIn(scope, 'rolcanlogin')}`

export const findOpenNotes = (query: Query, owner: string, scope: Scope) =>
  query<NoteRow>(openNotes(scope), [ownerInNote(owner)])

const OTHER_USERS = `
  SELECT rolname::text AS name, count(*) OVER ()::int AS count FROM pg_roles r
  WHERE rolcanlogin AND NOT EXISTS (SELECT FROM pg_shdescription
      WHERE objoid = r.oid AND classoid = 'pg_authid'::regclass AND starts_with(description, '{"mintonce":'))
    AND (cardinality($1::text[]) = 0 OR EXISTS (SELECT FROM pg_database d
      WHERE datname = ANY($1::text[]) AND has_database_privilege(r.oid, d.oid, 'CONNECT')))
  ORDER BY rolname LIMIT ${MAX_OTHER_USERS}`

export async function findOtherUsers(query: Query, databases: readonly string[]): Promise<OtherUsers> {
  const rows = await query<{ name: string; count: number }>(OTHER_USERS, [databases])
  return { count: rows[0]?.count ?? 0, names: rows.map(({ name }) => name) }
}

const ROLES = `
  SELECT rolname AS name, rolcanlogin AS "canLogIn",
    EXISTS (SELECT FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid AND deptype = 'o'
      AND classid IN ('pg_database'::regclass, 'pg_class'::regclass)) AS "isOwner",
    ARRAY(SELECT other.rolname::text FROM pg_roles other
      WHERE other.rolname = ANY($1::text[]) AND pg_has_role(r.oid, other.oid, 'USAGE')) AS includes,
    NOT rolsuper AND ${usesIam('r.oid')} AS "rejectsPasswords"
  FROM pg_roles r WHERE rolname = ANY($1::text[])`

export const findRoles = (query: Query, names: readonly string[]) => query<FoundRole>(ROLES, [names])
