/** Pieces of SQL about the application's objects. They have no parameters, because messages print them too. */
import { identifier, literal } from './client.ts'
import { POOLER_SCHEMA } from './pooler/names.ts'

export const roleId = (role: string): string => `${literal(identifier(role))}::regrole`

export const inExtension = (catalog: string, id: string): string =>
  `EXISTS (SELECT FROM pg_depend WHERE classid = '${catalog}'::regclass AND objid = ${id} AND deptype = 'e')`

/**
 * A condition on a schema: it is not a system schema. It also excludes the schema behind `poolerAuth`, because the admin
 * database may be the application's database.
 */
export const IS_USER_SCHEMA = `nspname !~ '^pg_|^information_schema$|^${POOLER_SCHEMA}$'`

/** The application's schemas, as `n`. A query can add conditions with AND. */
export const SCHEMAS = `pg_namespace n WHERE ${IS_USER_SCHEMA} AND NOT ${inExtension('pg_namespace', 'n.oid')}`

/** The application's tables, views and sequences outside extensions, as `c`, in their schemas `n`. Extend it with AND. */
export const RELATIONS = `pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE ${IS_USER_SCHEMA} AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND NOT ${inExtension('pg_class', 'c.oid')}`

export const RELATION_NAME = "format('%I.%I', nspname, relname)"

/** A condition: the list `acl` has an entry for the role. */
export const isGranted = (acl: string, role: string, privilege?: string): string =>
  `EXISTS (SELECT FROM aclexplode(${acl}) WHERE grantee = ${roleId(role)}${privilege ? ` AND privilege_type = '${privilege}'` : ''})`

/**
 * A query for the views and rules that reach, at any depth, the catalog, an extension's relation, or a relation that
 * meets the condition. `others` is a query for further relations to include, along with whatever reaches them.
 *
 * pg_depend has no row for a catalog, so this reads the rules' own text. An oid below 16384 belongs to a built-in object.
 */
export const viewsReaching = (condition: string, others?: string): string => `
  WITH RECURSIVE uses AS (
    SELECT DISTINCT ev_class AS rel, m[1]::oid AS used
    FROM pg_rewrite, regexp_matches(ev_action::text || ev_qual::text, ':relid ([0-9]+)', 'g') m
    WHERE ev_class >= 16384 AND m[1]::oid NOT IN (0, ev_class)
  ), unsafe AS (
    SELECT rel FROM uses JOIN pg_class target ON target.oid = used
    WHERE used < 16384 OR ${condition} OR ${inExtension('pg_class', 'used')}${others ? ` UNION ${others}` : ''}
    UNION SELECT uses.rel FROM uses JOIN unsafe ON used = unsafe.rel
  ) SELECT rel FROM unsafe`

/**
 * A condition on a role's oid: it can become a role with a dangerous attribute, or a predefined role such as pg_monitor.
 * Comments and messages call such a role an *admin* or an *administrator*, which is not the same as the admin user.
 */
export const isAdministrative = (id: string): string => `EXISTS (SELECT FROM pg_roles a
  WHERE (a.rolsuper OR a.rolcreaterole OR a.rolreplication OR a.rolbypassrls
      OR (starts_with(a.rolname, 'pg_') AND a.rolname <> 'pg_database_owner'))
    AND pg_has_role(${id}, a.oid, 'MEMBER'))`

/** A condition on a role's oid: it has a user's ownership marker, from any AccountSet. */
export const isOurUser = (id: string): string =>
  `coalesce(shobj_description(${id}, 'pg_authid'), '') LIKE '{"mintonce":%"owner":%'`
