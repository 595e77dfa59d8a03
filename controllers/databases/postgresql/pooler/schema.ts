/** Creates and repairs the schema from which PgBouncer reads verifiers. */
import { Rejection } from '../../errors.ts'
import type { AdminUser } from '../admin-user.ts'
import { identifier, literal, type Query } from '../client.ts'
import { printSql, toDoBlock } from '../printed-sql.ts'
import { LOOKUP_FUNCTION, LOOKUP_USERS, POOLER_ROLE, POOLER_SCHEMA, VERIFIERS } from './names.ts'

/**
 * A condition on the row `v`: its role `r` can log in, and the ownership marker names the row's password. Every version
 * of the operator maintains the marker, so a row that nothing has deleted cannot keep an old password usable.
 */
export const IS_CURRENT = `r.rolname = v.username AND r.rolcanlogin
  AND strpos(shobj_description(r.oid, 'pg_authid'), '"passwordId":"' || v.password_id || '"') > 0`

const zeros = (bytes: number): string => btoa('\0'.repeat(bytes))

/**
 * A verifier that no password matches. The lookup returns it for any name without a current row, even that of a dropped or
 * renamed role, because PgBouncer 1.24 does not reliably reject a user that it has seen before if the query returns no
 * row.
 */
const NO_PASSWORD = `SCRAM-SHA-256$4096:${zeros(16)}$${zeros(32)}:${zeros(32)}`

/**
 * The body of the function that PgBouncer calls to look up a verifier. Only the AccountSet's lookup user
 * (`poolerAuth.user`) gets a real one. The check uses `session_user`, so that a member of that user gets none, even after
 * SET ROLE.
 */
const LOOKUP_BODY = `
  SELECT $1, coalesce((
    SELECT v.verifier FROM ${VERIFIERS} v JOIN ${LOOKUP_USERS} USING (account_set) JOIN pg_roles r ON ${IS_CURRENT}
    WHERE v.username = $1 AND lookup_user = session_user AND (r.rolvaliduntil IS NULL OR r.rolvaliduntil > now())
  ), '${NO_PASSWORD}')`

export const SCHEMA_TARGET = `SCHEMA ${POOLER_SCHEMA}`
export const FUNCTION_TARGET = `FUNCTION ${LOOKUP_FUNCTION}(name)`

/**
 * The statements that create a table that only its owner can use. Row security without a policy excludes everyone else,
 * including pg_read_all_data and pg_write_all_data.
 */
const defineTable = (table: string, columns: readonly string[]): readonly string[] => [
  `CREATE TABLE IF NOT EXISTS ${table} (${columns.join(', ')})`,
  `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`,
]

/** The statements that create or repair each object, by its name in a GRANT. */
const DEFINITIONS: Readonly<Record<string, readonly string[]>> = {
  [`TABLE ${VERIFIERS}`]: defineTable(VERIFIERS, [
    'username name',
    'password_id text',
    'verifier text NOT NULL',
    'account_set text NOT NULL',
    // With the id in the key, an operator that is behind cannot overwrite the row of a newer password.
    'PRIMARY KEY (username, password_id)',
  ]),
  [`TABLE ${LOOKUP_USERS}`]: defineTable(LOOKUP_USERS, [
    'account_set text PRIMARY KEY',
    'lookup_user name NOT NULL',
  ]),
  [FUNCTION_TARGET]: [
    `CREATE OR REPLACE ${FUNCTION_TARGET} RETURNS TABLE (username name, verifier text)
      LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS ${literal(LOOKUP_BODY)}`,
  ],
}

/**
 * Aborts the transaction with a division by zero unless the schema has the right owner. The owner of the database could
 * otherwise create a schema of that name, and receive verifiers or run a trigger as the admin user.
 */
export const REQUIRE_OWN_SCHEMA = `SELECT 1 / count(*) FROM pg_namespace
  WHERE nspname = '${POOLER_SCHEMA}' AND pg_get_userbyid(nspowner) = '${POOLER_ROLE}'`

export interface SchemaObject {
  /** Its name in a GRANT, such as `SCHEMA x`. */
  readonly target: string
  readonly owner: string
  /** False if a table has lost its row security, or the function has another body or is not SECURITY DEFINER. */
  readonly isIntact: boolean
  /** The grants to roles other than the owner. A null grantee is PUBLIC. */
  readonly grants: readonly { readonly grantee: string | null; readonly privilege: string }[]
}

export interface SchemaState {
  readonly database: string
  readonly mayCreateSchema: boolean
  readonly hasRole: boolean
  /**
   * Whether the admin user is a member of `POOLER_ROLE`. Even a superuser needs an explicit membership, because it has to
   * trust the other members.
   */
  readonly isMember: boolean
  /** Null if the lookup user does not exist. */
  readonly lookupUser: {
    readonly canLogIn: boolean
    readonly mayConnect: boolean
    readonly comment: string | null
  } | null
  readonly objects: readonly SchemaObject[]
}

const STATE = `
  WITH own_schema AS (SELECT oid, nspowner, nspacl FROM pg_namespace WHERE nspname = '${POOLER_SCHEMA}'),
    own_role AS (SELECT oid FROM pg_roles WHERE rolname = '${POOLER_ROLE}'),
    objects (target, owner, acl, is_intact) AS (
      SELECT '${SCHEMA_TARGET}', nspowner, nspacl, TRUE FROM own_schema
      UNION ALL SELECT 'TABLE ' || oid::regclass, relowner, relacl, relrowsecurity FROM pg_class
        WHERE relname IN ('verifiers', 'lookup_users') AND relnamespace = (SELECT oid FROM own_schema)
      UNION ALL SELECT 'FUNCTION ' || oid::regprocedure, proowner, coalesce(proacl, acldefault('f', proowner)),
          prosecdef AND prosrc = ${literal(LOOKUP_BODY)}
        FROM pg_proc WHERE proname = 'lookup' AND pronamespace = (SELECT oid FROM own_schema))
  SELECT current_database() AS database,
    has_database_privilege(current_database(), 'CREATE') AS "mayCreateSchema",
    EXISTS (TABLE own_role) AS "hasRole",
    EXISTS (SELECT FROM pg_auth_members JOIN own_role ON own_role.oid = roleid
      WHERE pg_get_userbyid(member) = session_user AND pg_has_role(roleid, 'USAGE')) AS "isMember",
    (SELECT json_build_object('canLogIn', rolcanlogin, 'mayConnect', has_database_privilege(oid, current_database(), 'CONNECT'),
        'comment', shobj_description(oid, 'pg_authid'))
      FROM pg_roles WHERE rolname = $1::text) AS "lookupUser",
    ARRAY(SELECT json_build_object('target', target, 'owner', pg_get_userbyid(owner), 'isIntact', is_intact, 'grants', ARRAY(
      SELECT json_build_object('grantee', pg_get_userbyid(nullif(grantee, 0::oid)), 'privilege', privilege_type)
      FROM aclexplode(acl) WHERE grantee <> owner)) FROM objects) AS objects`

export async function readSchema(query: Query, lookupUser: string | undefined): Promise<SchemaState> {
  const [state] = await query<SchemaState>(STATE, [lookupUser ?? null])
  return state as SchemaState
}

const findForeignObject = ({ objects }: SchemaState) => objects.find(({ owner }) => owner !== POOLER_ROLE)

const listRepairs = ({ objects }: SchemaState): readonly string[] =>
  Object.entries(DEFINITIONS).flatMap(([target, statements]) =>
    objects.some((object) => object.target === target && object.isIntact) ? [] : statements,
  )

/** Whether the admin user can safely write rows. */
export const isUsable = (state: SchemaState): boolean =>
  state.isMember && findForeignObject(state) === undefined && listRepairs(state).length === 0

/** Makes the schema usable, or rejects with the SQL that an administrator must run. */
export async function prepareSchema(query: Query, adminUser: AdminUser, state: SchemaState): Promise<void> {
  const where = `Run as an administrator in the database ${identifier(state.database)}`
  const foreign = findForeignObject(state)
  if (foreign !== undefined) {
    const cause = `${foreign.target} belongs to ${identifier(foreign.owner)} instead of ${POOLER_ROLE}.`
    const sql = printSql([`DROP SCHEMA ${POOLER_SCHEMA} CASCADE`])
    throw new Rejection('Failed', `${cause} Drop the schema, unless something else uses it. ${where}: ${sql}`)
  }

  const hasSchema = state.objects.length > 0
  const options = adminUser.needsAdminOption ? ' WITH INHERIT TRUE, SET TRUE' : ''
  const createRole = state.hasRole ? [] : [`CREATE ROLE ${POOLER_ROLE}`]
  const join = state.isMember ? [] : [`GRANT ${POOLER_ROLE} TO ${identifier(adminUser.name)}${options}`]
  const createSchema = `CREATE SCHEMA IF NOT EXISTS ${POOLER_SCHEMA} AUTHORIZATION ${POOLER_ROLE}`

  // An existing role may have other admin users as members, so the admin user never joins it without an administrator.
  const needsConsent = state.hasRole && !state.isMember
  if (needsConsent || !(hasSchema || state.mayCreateSchema)) {
    const cause = needsConsent
      ? `The admin user is not a member of ${POOLER_ROLE}. Members can run code as each other, so they must trust each other.`
      : 'The admin user cannot create a schema.'
    // A master user can create a schema only for a role of which it is a member.
    const asMember = toDoBlock(
      `BEGIN EXECUTE format('GRANT ${POOLER_ROLE} TO %I', current_user); ${createSchema}; EXECUTE format('REVOKE ${POOLER_ROLE} FROM %I', current_user); END`,
    )
    const needsSchema = !hasSchema && !state.mayCreateSchema
    const sql = printSql([...createRole, ...join, ...(needsSchema ? [asMember] : [])])
    throw new Rejection('Failed', `${cause} ${where}: ${sql}`)
  }

  const statements = [
    ...createRole,
    ...join,
    ...(hasSchema ? [] : [createSchema]),
    REQUIRE_OWN_SCHEMA,
    `SET LOCAL ROLE ${POOLER_ROLE}`,
    ...listRepairs(state),
  ]
  await query(statements.join('; '))
}
