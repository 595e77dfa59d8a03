/** Roles belong to the whole server. This finds the databases that a role reaches, but that the AccountSet does not list. */
import { type DesiredAccess, databasesOf } from '../access.ts'
import { identifier, type Query } from './client.ts'
import { adviseOwnOwner, type Context } from './copied-database.ts'
import type { DatabaseContext, Level } from './database-context.ts'
import type { TableOwner } from './findings.ts'
import { toRevokeAll } from './scripts.ts'

export interface OtherDatabase {
  readonly role: string
  readonly name: string
  /** Whether the role owns the database itself, and not only objects in it. */
  readonly isOwner: boolean
}

/** A member of a role can become that role, so the query includes what each of its roles owns. */
const OWNED_ELSEWHERE = `
  WITH owned AS MATERIALIZED (
    SELECT datdba AS owner, oid AS id, TRUE AS "isOwner" FROM pg_database
    UNION SELECT refobjid, dbid, FALSE FROM pg_shdepend
    WHERE deptype = 'o' AND classid IN ('pg_class'::regclass, 'pg_namespace'::regclass))
  SELECT DISTINCT ON (rolname) rolname AS role, datname AS name, "isOwner"
  FROM pg_roles r JOIN owned ON pg_has_role(r.oid, owner, 'MEMBER') JOIN pg_database d ON d.oid = id
  WHERE rolname = ANY($1::text[]) AND datname <> ALL($2::text[]) ORDER BY rolname, NOT "isOwner", datname`

/** Finds, for each role, at most one unlisted database that it or one of its roles owns, or has relations or schemas in. */
export const findOtherDatabases = (query: Query, desiredAccess: DesiredAccess, roles: readonly string[]) =>
  query<OtherDatabase>(OWNED_ELSEWHERE, [roles, databasesOf(desiredAccess)])

const describeOtherDatabase = ({ role, name, isOwner }: OtherDatabase): string =>
  `The role ${identifier(role)} also owns ${isOwner ? '' : 'objects in '}the database ${identifier(name)}, which this AccountSet does not list.`

const ADVISE_ON_OTHER_DATABASE =
  'If one is a copy of the other, as staging is of production, give the copy and its objects their own owner with ALTER … OWNER TO. Do not use REASSIGN OWNED, which also moves whole databases. Add that database to server.additionalDatabases only if these accounts are meant to use it.'

/** Explains why the accounts should not start to use a role that reaches another database, and what to do instead. */
export const describeSharedOwner = async (
  context: Context,
  other: OtherDatabase,
  harm: string,
): Promise<string> =>
  [
    describeOtherDatabase(other),
    harm,
    ADVISE_ON_OTHER_DATABASE,
    ...(await adviseOwnOwner(context, other.role)),
  ].join(' ')

/**
 * Suggests the `server.owners` line that makes the owners of these groups sources. A non-admin that also owns an unlisted
 * database or objects in one is left out, because `owner` could come to act as it and reach that data. The first such role
 * gets a warning. This database's owner is left out only if it owns another whole database.
 */
export async function adviseOwners(
  context: Context,
  groups: readonly TableOwner[],
): Promise<{ readonly advice: string; readonly suggested: readonly string[] }> {
  const { query, desiredAccess, catalog } = context
  const ordinary = groups.filter((group) => !group.isAdministrative).map(({ owner }) => owner)
  const shared = (await findOtherDatabases(query, desiredAccess, ordinary)).filter(
    ({ role, isOwner }) => isOwner || role !== catalog.database?.owner,
  )
  const suggested = groups
    .map(({ owner }) => owner)
    .filter((owner) => !shared.some(({ role }) => role === owner))
  const owners = [...new Set([...desiredAccess.owners, ...suggested])].map((role) => JSON.stringify(role))
  const harm = 'Listing that role in server.owners could let an account change or delete data there.'
  const sentences = shared[0] ? [await describeSharedOwner(context, shared[0], harm)] : []
  if (suggested.length > 0) sentences.push(`Add this line to spec.server: owners: [${owners.join(', ')}]`)
  return { advice: sentences.join(' '), suggested }
}

/** Warns if `role`, which `owner` acts as, also owns an unlisted database or objects in one. */
export async function warnOfOwnedDatabase(
  { query, desiredAccess }: DatabaseContext,
  role: string,
): Promise<readonly string[]> {
  const others = await findOtherDatabases(query, desiredAccess, [role])
  return others.map(
    (other) =>
      `${describeOtherDatabase(other)} This user acts as that role, and can change or delete data there. ${ADVISE_ON_OTHER_DATABASE}`,
  )
}

/**
 * A query for a database outside the list $1 in which both the level role $2 and the marker role $3 have privileges. The
 * marker role shows that the operator has made grants there.
 */
const LEFT_DATABASES = `
  SELECT datname AS name FROM pg_database d WHERE datname <> ALL($1::text[])
    AND (SELECT count(DISTINCT refobjid) FROM pg_shdepend JOIN pg_roles r ON r.oid = refobjid
      WHERE dbid = d.oid AND rolname IN ($2, $3)) = 2
  ORDER BY 1 LIMIT 1`

/**
 * Warns if the level role still has privileges in a database that the AccountSet does not list. The operator revokes
 * nothing there, because another AccountSet may share the roles and still list that database.
 */
export async function warnOfLeftDatabase(
  { query, desiredAccess, catalog }: DatabaseContext,
  level: Level,
): Promise<readonly string[]> {
  const { name } = catalog.roles[level]
  const rows = await query<{ name: string }>(LEFT_DATABASES, [
    databasesOf(desiredAccess),
    name,
    catalog.roles.markerRole.name,
  ])
  return rows.map(
    (database) =>
      `The role ${identifier(name)} still has privileges in the database ${identifier(database.name)}, which server.additionalDatabases does not list. List it, or run there as a superuser: ${toRevokeAll(database.name, [name])}`,
  )
}
