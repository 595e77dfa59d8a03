/**
 * The query for the grants, policies and objects that only one user of an entry has. All databases share pg_shdepend,
 * which leads from a role to those objects without a scan. Their names and privileges exist only in their own database.
 */
import { shortDigest } from '../../../../src/credentials/secret/value-location.ts'
import type { Comparison } from '../../comparison.ts'
import { rolesAmong } from '../../privilege.ts'

/** A grant, a policy or an owned object that `holder` has and its partner lacks. */
export interface ObjectRow {
  readonly holder: string
  readonly what: string
  /** The statement that gives the partner the same. Null for ownership: see `ownership.ts`. */
  readonly statement: string | null
  readonly isOwnership: boolean
  /** See `Difference`. */
  readonly isAccess: boolean
  /** For ownership: an existing role of both users that can take over any of their objects. */
  readonly commonOwner: string | null
  /** The catalog that has the object, such as `pg_class`. */
  readonly catalog: string
  /** Whether the object belongs to the whole server, and not to one database. */
  readonly isShared: boolean
}

/**
 * The name suggested for a new role that owns the objects of both users. It is the same in both directions of a
 * comparison, and the digest keeps it from matching an unrelated role.
 */
export const sharedRoleOf = ({ holder, other }: Comparison): string =>
  `shared_${shortDigest('shared role', JSON.stringify([holder, other].sort()))}`

/** Encodes the comparisons as the JSON parameter that `comparisonsIn` reads. */
export const toParameter = (comparisons: readonly Comparison[]): string =>
  JSON.stringify(
    comparisons.map((comparison) => ({
      holder: comparison.holder,
      other: comparison.other,
      roles: rolesAmong(comparison.otherPrivileges),
      acts_as_role: comparison.actsAsRole,
      has_role: comparison.role !== undefined,
      shared_role: sharedRoleOf(comparison),
    })),
  )

/** A FROM item that looks up one role. With a plain join, the server would scan all roles. */
export const lookUpRole = (condition: string): string =>
  `LATERAL (SELECT * FROM pg_roles WHERE ${condition} LIMIT 1)`

/**
 * Limits the rows of pg_shdepend for each user. A user may own millions of large objects, and a revocation is reported
 * only after this query.
 */
const MAX_DEPENDENCIES = 10_000

/**
 * Defines `compared` and `held` for a WITH clause. A row of `compared` asks what the user `holder` has and its partner,
 * `other`, lacks. `role_ids` are the partner's roles. `has_role` means that the entry sets a role to act as, and
 * `acts_as_role` that the sessions of both users act as one, for that reason or because both already have a `role` setting.
 *
 * `held` has the users' rows of pg_shdepend, where `a` is a grant, `r` a policy, and `o` ownership. With = in place of
 * BETWEEN, the planner would expect as many rows as the role of an access level has, and scan the whole table.
 */
export const comparisonsIn = (parameter: string): string => `
  compared AS MATERIALIZED (
    SELECT given.*, h.oid AS holder_id, o.oid AS other_id, ARRAY(SELECT oid FROM pg_roles WHERE rolname = ANY(roles)) AS role_ids
    FROM json_to_recordset(${parameter}::json) given (holder name, other name, roles name[], acts_as_role boolean, has_role boolean, shared_role name),
      ${lookUpRole('rolname = holder')} h, ${lookUpRole('rolname = other')} o),
  held AS MATERIALIZED (
    SELECT own.* FROM compared, LATERAL (
      SELECT * FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid BETWEEN holder_id AND holder_id
        AND deptype IN ('a', 'r', 'o') LIMIT ${MAX_DEPENDENCIES}) own)`

/** The catalog of each kind of object that has privileges, their column, and the kind's name in a GRANT. */
const KINDS = [
  ['pg_class', 'relacl', 'TABLE'],
  ['pg_namespace', 'nspacl', 'SCHEMA'],
  ['pg_proc', 'proacl', 'ROUTINE'],
  ['pg_type', 'typacl', 'TYPE'],
  ['pg_language', 'lanacl', 'LANGUAGE'],
  ['pg_foreign_server', 'srvacl', 'FOREIGN SERVER'],
  ['pg_foreign_data_wrapper', 'fdwacl', 'FOREIGN DATA WRAPPER'],
  ['pg_database', 'datacl', 'DATABASE'],
  ['pg_tablespace', 'spcacl', 'TABLESPACE'],
] as const

/**
 * A query for the object in a row of `held`. Its columns are the object's ACL, the ACL that also covers it (for a column,
 * this adds the table's), and the text of a GRANT before and after the privileges.
 */
const GRANTABLE = [
  ...KINDS.map(
    ([catalog, acl, kind]) =>
      `SELECT ${acl}, ${acl}, 'GRANT ', ' ON ${kind} ' || identity FROM ${catalog} WHERE classid = '${catalog}'::regclass AND oid = objid AND objsubid = 0`,
  ),
  `SELECT attacl, attacl || relacl, 'GRANT ', format(' (%I) ON TABLE %s', attname, attrelid::regclass)
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE classid = 'pg_class'::regclass AND attrelid = objid AND attnum = objsubid`,
  `SELECT lomacl, lomacl, 'GRANT ', ' ON LARGE OBJECT ' || objid FROM pg_largeobject_metadata WHERE classid = 'pg_largeobject'::regclass AND oid = objid`,
  `SELECT defaclacl, defaclacl,
      format('ALTER DEFAULT PRIVILEGES FOR ROLE %s%s GRANT ', defaclrole::regrole, ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace),
      ' ON ' || upper(substring(identity FROM '.* on (.*)'))
    FROM pg_default_acl WHERE classid = 'pg_default_acl'::regclass AND oid = objid`,
].join(' UNION ALL ')

/** A condition on a role's oid: the other user is that role, or inherits its privileges. The role 0 is PUBLIC. */
const reachesOther = (role: string): string =>
  `(${role} IN (0, other_id) OR EXISTS (SELECT FROM unnest(role_ids) role_id WHERE pg_has_role(role_id, ${role}, 'USAGE')))`

const isOther = (role: string): string => `${role} = other_id`

/** A condition on a role's oid: no session of either user can act as that role. */
const isForeign = (role: string): string =>
  `NOT (pg_has_role(holder_id, ${role}, 'MEMBER') OR pg_has_role(other_id, ${role}, 'MEMBER'))`

/**
 * A query for the holder's privileges that the other user lacks. `isEnough` tests whether a grant to a role covers the
 * other user. If the users act as a role, only CONNECT counts, because the server checks everything else against that
 * role.
 */
const grants = (isEnough: (role: string) => string): string => `
  SELECT privileges || ' on the ' || description AS what, before_privileges || listed || ' TO ' || quote_ident(other) AS statement, NULL::name, is_access
  FROM (${GRANTABLE}) object (acl, including, before_privileges, after_privileges), LATERAL (
    SELECT string_agg(DISTINCT privilege_type, ', ') AS privileges, bool_or(${isForeign('own.grantor')}) AS is_access
    FROM aclexplode(acl) own
    WHERE grantee = holder_id AND (NOT acts_as_role OR privilege_type = 'CONNECT')
      AND NOT EXISTS (SELECT FROM aclexplode(including) g WHERE g.privilege_type = own.privilege_type AND ${isEnough('g.grantee')})
  ) lacking, LATERAL (
    SELECT CASE WHEN objsubid = 0 THEN privileges
      ELSE replace(privileges, ',', format(' (%I),', (SELECT attname FROM pg_attribute WHERE attrelid = objid AND attnum = objsubid)))
      END || after_privileges AS listed) printed
  WHERE deptype = 'a' AND privileges IS NOT NULL`

const policies = (isEnough: (role: string) => string): string => `
  SELECT 'the ' || description, format('ALTER POLICY %I ON %s TO %s', polname, polrelid::regclass,
    array_to_string((polroles || other_id)::regrole[], ', ')), NULL::name,
    (SELECT ${isForeign('relowner')} FROM pg_class WHERE oid = polrelid)
  FROM pg_policy WHERE deptype = 'r' AND oid = objid AND NOT acts_as_role
    AND NOT EXISTS (SELECT FROM unnest(polroles) listed WHERE ${isEnough('listed')})`

/**
 * A condition on a row of `held`: the user owns a large object, although its entry has a role. Sessions that began before
 * the entry had the role still create large objects as their user, and no later session can read those.
 */
export const IS_STRANDED_LARGE_OBJECT =
  "(has_role AND deptype = 'o' AND classid = 'pg_largeobject'::regclass)"

/**
 * A query for the holder's ownership of an object. It skips temporary objects, which last only for their session, and
 * default privileges, whose future objects are reported once they exist.
 */
const OWNERSHIP = `
  SELECT 'ownership of the ' || description, NULL, coalesce(
    (SELECT pg_get_userbyid(datdba) FROM pg_database WHERE oid = dbid AND datdba <> other_id
      AND pg_has_role(holder_id, datdba, 'USAGE') AND ${reachesOther('datdba')}),
    (SELECT rolname FROM pg_roles r WHERE rolname = shared_role
      AND pg_has_role(holder_id, r.oid, 'USAGE') AND pg_has_role(other_id, r.oid, 'USAGE'))), false
  WHERE deptype = 'o' AND (NOT acts_as_role OR ${IS_STRANDED_LARGE_OBJECT}) AND classid <> 'pg_default_acl'::regclass
    AND NOT starts_with(coalesce(schema, ''), 'pg_temp')`

const CURRENT_DATABASE = '(SELECT oid FROM pg_database WHERE datname = current_database())'

/** The maximum number of rows for each user, which is more than a message can hold. */
const MAX_ROWS = 500

/**
 * Builds a query for `ObjectRow`s from `parts`. It skips objects without an identity, which were dropped during the
 * query.
 */
const objectRows = (databases: string, parts: readonly string[], limit: number | 'ALL'): string => `
  SELECT holder, own.* FROM compared, LATERAL (
    SELECT found.*, deptype = 'o' AS "isOwnership", dbid = 0 AS "isShared", classid::regclass::text AS catalog
    FROM held, pg_identify_object(classid, objid, objsubid), pg_describe_object(classid, objid, objsubid) description,
      LATERAL (${parts.join(' UNION ALL ')}) found (what, statement, "commonOwner", "isAccess")
    WHERE refobjid = holder_id AND dbid IN (${databases}) AND identity IS NOT NULL AND what IS NOT NULL LIMIT ${limit}) own`

const ALL_PARTS = [grants(reachesOther), policies(reachesOther), OWNERSHIP]

/** These are queries for `ObjectRow`s, and need `comparisonsIn`. The first includes the objects that belong to the server. */
export const HERE_AND_SHARED = objectRows(`0, ${CURRENT_DATABASE}`, ALL_PARTS, MAX_ROWS)
export const HERE = objectRows(CURRENT_DATABASE, ALL_PARTS, MAX_ROWS)

/**
 * The grants and policies in `held` that name the holder but not the other user, even if that user has the same through a
 * role. `MAX_ROWS` does not apply, but `held` stops at `MAX_DEPENDENCIES` for each user.
 */
export const UNSHARED_HERE = objectRows(CURRENT_DATABASE, [grants(isOther), policies(isOther)], 'ALL')
