/**
 * Decides whether a grant could give an account a path to a more privileged role. The operator and the SQL that it prints
 * both follow these decisions. Each one is about the state after the grants, including memberships that are still to come.
 *
 * The policy only withholds. It never revokes an existing privilege, because an application may depend on it.
 * `escalations.ts` warns about those instead. For the few privileges that the operator does revoke, see `bypasses/`.
 */
import { Rejection } from '../errors.ts'
import { identifier, type Query } from './client.ts'
import { type DatabaseContext, type Level, levelsOf } from './database-context.ts'
import { findObjects, type Group } from './findings.ts'
import { isAdministrative, isOurUser, roleId, viewsReaching } from './objects.ts'
import { POOLER_ROLE } from './pooler/names.ts'
import { DEFINER_CODE, HIJACKABLE_BY_WRITES, IS_PRIVILEGED, openFunctionsFor } from './privileged-code.ts'
import type { Actor } from './set-role.ts'
import { isServiceRoleId } from './supabase.ts'

/** A role with which a session can create objects. More privileged code could then use them in place of its own. */
export interface Creator {
  readonly name: string
  readonly hasTemp: boolean
  /** A schema in which it can create objects. */
  readonly schema: string | null
}

/** Why `write` must not modify an admin's tables. */
export type WriteRisk =
  | { readonly is: 'functions'; readonly names: readonly string[] }
  | { readonly is: 'creator'; readonly creator: Creator }
  | { readonly is: 'temporaryObjects'; readonly owner: string }

export interface GrantPolicy {
  /** Empty if `write` may modify an admin's tables. */
  readonly writeRisks: readonly WriteRisk[]
}

/** Finds the risks that keep `write` from modifying an admin's tables in this database. */
export async function decidePolicy(context: DatabaseContext): Promise<GrantPolicy> {
  const { query, catalog } = context
  const { write } = catalog.roles
  if (write.marker === undefined) return { writeRisks: [] }
  const hijackable = await findFunctions(context, HIJACKABLE_BY_WRITES)
  const [creator] = await findCreators(context, 'write')
  const [temporary] = await query<{ owner: string }>(TEMPORARY_OBJECTS, [write.name])

  const writeRisks: WriteRisk[] = []
  if (hijackable.length > 0) writeRisks.push({ is: 'functions', names: hijackable })
  if (creator) writeRisks.push({ is: 'creator', creator })
  else if (temporary) writeRisks.push({ is: 'temporaryObjects', owner: temporary.owner })
  return { writeRisks }
}

export const mayWriteTablesOf = ({ writeRisks }: GrantPolicy, owner: Actor): boolean =>
  !owner.isAdministrative || writeRisks.length === 0

/**
 * A query for a non-admin member of the role $1 that still owns temporary objects, which a session keeps after TEMP is
 * revoked. pg_type also covers tables, because each table has a type.
 */
const TEMPORARY_OBJECTS = `
  SELECT pg_get_userbyid(typowner) AS owner FROM pg_type
  WHERE typnamespace IN (SELECT oid FROM pg_namespace WHERE starts_with(nspname, 'pg_temp_'))
    AND pg_has_role(typowner, $1, 'MEMBER') AND NOT ${isAdministrative('typowner')} LIMIT 1`

/**
 * A query for the `Creator`s that are available to sessions with the level role $1 and the `memberOf` roles $2. A session
 * can use each role of which its user is a member, even without inheriting from it.
 */
const CREATORS = `
  WITH RECURSIVE reachable AS (
    SELECT oid AS id, rolname AS origin FROM pg_roles WHERE rolname = $1 OR rolname = ANY($2::text[])
    UNION SELECT member, NULL FROM pg_auth_members WHERE pg_get_userbyid(roleid) = $1 AND ${isOurUser('member')}
    UNION SELECT roleid, origin FROM pg_auth_members JOIN reachable ON member = id
  ), abilities AS (
    SELECT coalesce(origin, pg_get_userbyid(id)) AS name, origin, has_database_privilege(id, current_database(), 'TEMP') AS "hasTemp",
      has_database_privilege(id, current_database(), 'CREATE') AS "createsSchemas",
      (SELECT min(quote_ident(nspname)) FROM pg_namespace n
        WHERE nspname !~ '^pg_' AND has_schema_privilege(id, n.oid, 'CREATE')) AS schema
    FROM reachable)
  SELECT name, bool_or("hasTemp") AS "hasTemp", min(schema) AS schema FROM abilities
  WHERE "hasTemp" OR "createsSchemas" OR schema IS NOT NULL
  GROUP BY name ORDER BY name <> $1, bool_and(origin IS NULL), name`

/**
 * Finds the roles with which a session of the access level can create objects. The level role comes first, then the roles
 * in `memberOf`, and then the level's users and their other roles.
 */
export const findCreators = ({ query, catalog, desiredAccess }: DatabaseContext, level: Level) =>
  query<Creator>(CREATORS, [catalog.roles[level].name, desiredAccess.memberOf[level]])

const NAMED_FUNCTIONS = 20

/** Resolves to the names of the first few functions. `functions` is the SQL after FROM that lists them as `p`. */
async function findFunctions({ query }: DatabaseContext, functions: string): Promise<readonly string[]> {
  const found = await query<{ name: string }>(
    `SELECT p.oid::regprocedure::text AS name FROM ${functions} ORDER BY 1 LIMIT ${NAMED_FUNCTIONS}`,
  )
  return found.map(({ name }) => name)
}

/** A condition on the relation `c`: `write` can modify it. */
const isWritable = ({ catalog }: DatabaseContext): string =>
  `relkind <> 'S' AND has_table_privilege(${roleId(catalog.roles.write.name)}, c.oid, 'INSERT, UPDATE, DELETE')`

export const findWritableAdminTables = async (context: DatabaseContext): Promise<readonly Group[]> =>
  (await findObjects(context, isWritable(context))).filter((group) => group.isAdministrative)

/** The roles in `memberOf` that would let a user with `write` create objects, while it can modify an admin's tables. */
export async function findUnsafeMemberships(context: DatabaseContext): Promise<readonly string[]> {
  const { desiredAccess, catalog } = context
  if (desiredAccess.memberOf.write.length === 0) return []
  const creators = (await findCreators(context, 'write')).map(({ name }) => name)
  // If the access level itself can create objects, another role adds nothing.
  if (creators.includes(catalog.roles.write.name)) return []
  const unsafe = desiredAccess.memberOf.write.filter((role) => creators.includes(role))
  return unsafe.length > 0 && (await findWritableAdminTables(context)).length > 0 ? unsafe : []
}

const FORBIDDEN_ROLES = `
  SELECT r.rolname AS name, reached.rolsuper AS "isSuperuser" FROM pg_roles r
  JOIN pg_roles reached ON (reached.rolsuper OR reached.rolname = ANY($2::text[])) AND pg_has_role(r.oid, reached.oid, 'MEMBER')
  WHERE r.rolname = ANY($1::text[]) ORDER BY 2 DESC LIMIT 1`

/**
 * Rejects if one of the roles leads to a superuser or to a role behind `poolerAuth`. Call this before granting the roles,
 * because the user's current password would have their privileges at once.
 */
export async function requireOrdinaryRoles(
  query: Query,
  roles: readonly string[],
  lookupUser: string | undefined,
): Promise<void> {
  const poolerRoles = [POOLER_ROLE].concat(lookupUser ?? [])
  const [role] = await query<{ name: string; isSuperuser: boolean }>(FORBIDDEN_ROLES, [roles, poolerRoles])
  if (role === undefined) return
  const power = role.isSuperuser ? 'become a superuser' : "gain access to PgBouncer's table of verifiers"
  const cause = `A member of ${identifier(role.name)} can ${power}, so the operator does not grant that role.`
  throw new Rejection('Failed', `${cause} Remove it from the entry.`)
}

/** Why `write` must not get TEMP, as the end of a sentence. */
export async function findTempRisk(
  context: DatabaseContext,
  sources: readonly Actor[],
): Promise<string | undefined> {
  if (sources.some((source) => source.isAdministrative)) return "it gets privileges on an admin's tables"
  const [open] = await findFunctions(context, openFunctionsFor('write'))
  return open && `the function ${open} would use them with its owner's privileges`
}

/** A SECURITY DEFINER routine or an event trigger that belongs to an admin. */
export interface AdminCode {
  /** Such as "the routine public.f()". */
  readonly description: string
  /** It belongs to Supabase, so the user cannot change it. */
  readonly isOfService: boolean
}

/**
 * Finds one piece of `AdminCode`, preferably one that the user can change. If one exists, the role behind `owner` must not
 * get CREATE, because that code could run its objects. Even a fixed search_path proves nothing, because a qualified name can
 * be overloaded too. The handover.sql of `mintonce import` has the same check.
 */
export async function findCreateRisk({
  query,
  desiredAccess,
}: DatabaseContext): Promise<AdminCode | undefined> {
  const [code] = await query<AdminCode>(`
    SELECT format('the %s %s', kind, name) AS description, ${isServiceRoleId('code.owner', desiredAccess.owners)} AS "isOfService"
    FROM (${DEFINER_CODE}) code WHERE ${isAdministrative('code.owner')} ORDER BY 2, name LIMIT 1`)
  return code
}

/**
 * A query for the views that call a SECURITY DEFINER or privileged function. Such a call needs no USAGE on the function's
 * schema.
 */
const CALLING_VIEWS = `SELECT ev_class FROM pg_rewrite w JOIN pg_depend ON (classid, objid) = (w.tableoid, w.oid)
  JOIN pg_proc p ON (p.tableoid, p.oid) = (refclassid, refobjid) WHERE prosecdef OR ${IS_PRIVILEGED}`

/**
 * A query for the foreign tables and all their ancestors. Reading a table also reads its partitions and children, without
 * checking their privileges.
 */
const PARENTS_OF_FOREIGN_TABLES = `(WITH RECURSIVE parents AS (
  SELECT oid AS id FROM pg_class WHERE relkind = 'f' UNION SELECT inhparent FROM pg_inherits JOIN parents ON inhrelid = id) TABLE parents)`

/**
 * A condition on the function `f`: it might read anything. That is any added function except an immutable one in C, and a
 * built-in one that is volatile or, going by its name, can read tables or the server's state.
 */
const IS_OPAQUE = `CASE WHEN f.oid < 16384 THEN provolatile = 'v' OR proname ~ '_to_xml|^pg_|^current_setting'
  ELSE provolatile <> 'i' OR prolang NOT IN (SELECT oid FROM pg_language WHERE lanname = 'c') END`

/**
 * A query for the materialized views that call an opaque function, directly or through a view. They store what the
 * function has returned to their owner. Valid only inside `viewsReaching`, which defines `uses`.
 */
const OPAQUE_SNAPSHOTS = `(WITH RECURSIVE opaque AS (
  SELECT ev_class AS id FROM pg_rewrite, regexp_matches(ev_action::text, ':(?:funcid|opfuncid|aggfnoid) ([0-9]+)', 'g') m
    JOIN pg_proc f ON f.oid = m[1]::oid WHERE ev_class >= 16384 AND ${IS_OPAQUE}
  UNION SELECT rel FROM uses JOIN opaque ON used = id) SELECT id FROM opaque JOIN pg_class ON oid = id WHERE relkind = 'm')`

/**
 * A query for the relations that are unsafe to grant if an admin owns them, because a view reads with its owner's
 * privileges.
 */
const UNSAFE_RELATIONS = viewsReaching(
  "relkind = 'f' OR relrowsecurity",
  [CALLING_VIEWS, PARENTS_OF_FOREIGN_TABLES, OPAQUE_SNAPSHOTS].join(' UNION '),
)

/** A condition on the relation `c`: it is safe to grant to an access level, even if an admin owns it. */
export const IS_HARMLESS = `relkind <> 'f' AND c.oid NOT IN (${UNSAFE_RELATIONS})`

/** A condition on `c`: it belongs to this owner, and an access level may get it. */
export function isGrantableOf(owner: Actor): string {
  const isOwn = `relowner = ${roleId(owner.name)}`
  return owner.isAdministrative ? `${isOwn} AND ${IS_HARMLESS}` : isOwn
}

/** The privileged functions, as `p`, that one of the roles could call if it had USAGE on their schema. */
export function callableBy(roles: readonly string[]): string {
  const mayExecute = roles.map((role) => `has_function_privilege(${roleId(role)}, p.oid, 'EXECUTE')`)
  return `pg_proc p WHERE ${IS_PRIVILEGED} AND (${mayExecute.join(' OR ')})`
}

/** A condition on the schema `n`: USAGE on it gives the access levels no privileged function that they lack now. */
export function isGrantableSchema(context: DatabaseContext): string {
  const roles = levelsOf(context).map((level) => context.catalog.roles[level].name)
  return `(has_schema_privilege('public', n.oid, 'USAGE') OR n.oid NOT IN (SELECT pronamespace FROM ${callableBy(roles)}))`
}
