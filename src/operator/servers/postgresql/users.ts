/** Reads users and roles from PostgreSQL's catalog. */
import type { FoundRole, FoundUser, NoteRow } from '../connection.ts'
import { OPEN_PERSON, readDatabaseNote, readNote } from '../note.ts'
import { identifier, type Query } from './client.ts'
import { adviseAdmin, type Login } from './login.ts'

interface UserRow {
  readonly name: string
  readonly isOwnLogin: boolean
  readonly isSuperuser: boolean
  readonly managesUsers: boolean
  readonly canLogIn: boolean
  readonly replicates: boolean
  readonly loginHasAdmin: boolean
  readonly loginIsSuperuser: boolean
  readonly validUntil: number | null
  readonly comment: string | null
  readonly memberOf: readonly string[]
  readonly actsAs: readonly { readonly role: string; readonly database: string | null }[] | null
}

/** A member of a role can become that role, and so gets its attributes. */
const USERS = `
  WITH administrators AS MATERIALIZED (SELECT oid, rolsuper FROM pg_roles WHERE rolsuper OR rolcreaterole)
  SELECT rolname AS name, rolname = session_user AS "isOwnLogin", rolcanlogin AS "canLogIn",
    power."isSuperuser", power."managesUsers", rolreplication AS replicates,
    pg_has_role(r.oid, 'MEMBER WITH ADMIN OPTION') AS "loginHasAdmin",
    current_setting('is_superuser')::boolean AS "loginIsSuperuser",
    extract(epoch FROM rolvaliduntil)::float8 * 1000 AS "validUntil",
    shobj_description(r.oid, 'pg_authid') AS comment,
    ARRAY(SELECT DISTINCT pg_get_userbyid(roleid)::text FROM pg_auth_members WHERE member = r.oid) AS "memberOf",
    (SELECT json_agg(json_build_object('role', substr(setting, 6), 'database', datname))
      FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
      WHERE setrole = r.oid AND setting LIKE 'role=%') AS "actsAs"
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
    actsAs: (row.actsAs ?? []).map(({ role, database }) => ({ role, database: database ?? undefined })),
    rights: row.memberOf.map((memberOf) => ({ memberOf })),
  }
}

function whyUnfit(row: UserRow): FoundUser['unfit'] {
  if (row.isOwnLogin) return 'ownLogin'
  if (row.isSuperuser) return 'superuser'
  return readDatabaseNote(row.comment) ? 'levelRole' : undefined
}

/** Undefined if the login may alter the user. */
function adviseOnLocking(login: Login, row: UserRow): string | undefined {
  if (row.loginIsSuperuser) return undefined
  if (login.needsAdmin) return row.loginHasAdmin ? undefined : adviseAdmin(login, [row.name])
  return row.replicates ? `Run as a superuser: ALTER ROLE ${identifier(row.name)} NOREPLICATION;` : undefined
}

const OPEN_NOTES = `
  SELECT pg_get_userbyid(objoid)::text AS username, note
  FROM (SELECT objoid, description AS note FROM pg_shdescription WHERE classoid = 'pg_authid'::regclass) comments
  WHERE ${OPEN_PERSON}`

export const findOpenNotes = (query: Query) => query<NoteRow>(OPEN_NOTES)

const ROLES = `
  SELECT rolname AS name, rolcanlogin AS "canLogIn",
    EXISTS (SELECT FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid AND deptype = 'o'
      AND classid IN ('pg_database'::regclass, 'pg_class'::regclass)) AS "isOwner",
    ARRAY(SELECT other.rolname::text FROM pg_roles other
      WHERE other.rolname = ANY($1::text[]) AND pg_has_role(r.oid, other.oid, 'USAGE')) AS includes
  FROM pg_roles r WHERE rolname = ANY($1::text[])`

export const findRoles = (query: Query, names: readonly string[]) => query<FoundRole>(ROLES, [names])
