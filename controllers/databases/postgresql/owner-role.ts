/** The role that `owner` acts as: which one it is, and the privileges that it needs. */
import type { DesiredAccess } from '../access.ts'
import type { AdminUser } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { type DatabaseContext, isMainDatabase, whereIs, whereToRun } from './database-context.ts'
import { type Catalog, runInTransaction } from './level-roles.ts'
import { describeSharedOwner, findOtherDatabases } from './other-databases.ts'
import { printSql } from './printed-sql.ts'
import { admitPublicOwner, findPublicOwner } from './public-schema.ts'
import { findActors, mayActAs, runAs } from './set-role.ts'
import { type AdminCode, findCreateRisk } from './unsafe-grants.ts'

/** The role that `owner` acts as, or why there is none. */
export interface Owner {
  readonly role?: string | undefined
  /** Whether the marker role records this choice. Accounts act as the role only from then on. */
  readonly isRecorded?: boolean
  /** Whether it is DATABASE_owner, and has yet to be created. */
  readonly isMissing?: boolean
  readonly failure?: string | undefined
  /** Whether `failure` suggests `server.owners`. It then includes the grants that `read` and `write` need too. */
  readonly suggestsOwners?: boolean
}

/**
 * Chooses the role that `owner` acts as. In order of preference, that is the recorded role if it still exists, the first
 * non-admin in `server.owners`, the database's owner (if `server.owners` is empty, and it is a non-admin that cannot log in),
 * or DATABASE_owner. A recorded choice stays even if the database gets another owner, because that role owns the tables.
 */
export async function chooseOwner(
  query: Query,
  adminUser: AdminUser,
  catalog: Catalog,
  desiredAccess: DesiredAccess,
): Promise<Owner> {
  const { owner, markerRole } = catalog.roles
  const recorded = markerRole.marker?.ownerRole
  const databaseOwner = catalog.database?.owner ?? ''
  const found = await findActors(query, adminUser, [recorded ?? '', databaseOwner, ...desiredAccess.owners])
  const find = (name: string | undefined) => found.find((role) => role.name === name)
  if (find(recorded)) return { role: recorded, isRecorded: true }
  if (!desiredAccess.levels.includes('owner')) return {}
  if (markerRole.rejection !== undefined) return { failure: markerRole.rejection }

  // The choice is permanent, so a misspelled name must fail instead of falling through to the next role.
  const listed = desiredAccess.owners.find((name) => !find(name)?.isAdministrative)
  // `startOwner` decides whether a DATABASE_owner that is listed but missing may be created.
  const mayCreate = listed === owner.name && recorded === undefined
  if (listed !== undefined)
    return find(listed) || mayCreate ? { role: listed } : { failure: describeMissingOwner(listed) }
  const { canLogIn = true, isAdministrative } = find(databaseOwner) ?? {}
  if (desiredAccess.owners.length === 0 && !canLogIn && !isAdministrative) {
    const [other] = await findOtherDatabases(query, desiredAccess, [databaseOwner])
    // Fail only if the role owns another whole database. DATABASE_owner is exempt, because it owns the additional
    // databases that the operator has created, even after they leave the list.
    if (!other?.isOwner || databaseOwner === owner.name) return { role: databaseOwner }
    const harm = 'An account that acts as that role could change or delete data there.'
    return { failure: await describeSharedOwner({ query, adminUser, desiredAccess, catalog }, other, harm) }
  }
  return owner.rejection === undefined ? { role: owner.name } : { failure: owner.rejection }
}

export const describeMissingOwner = (role: string): string =>
  `The role ${identifier(role)} does not exist. Correct server.owners.`

/** A query for what the role $1 lacks. */
const OWNER_LACKS = `
  SELECT NOT has_database_privilege($1, current_database(), 'CONNECT') AS "lacksConnect",
    NOT has_database_privilege($1, current_database(), 'CREATE') AS "lacksCreate",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND NOT has_schema_privilege($1, oid, 'CREATE')) AS "lacksPublic",
    current_setting('is_superuser')::boolean AS "adminIsSuperuser"`

type OwnerRow = Readonly<Record<'lacksConnect' | 'lacksCreate' | 'lacksPublic' | 'adminIsSuperuser', boolean>>

export interface OwnerGrants {
  /** What the admin user may not grant, and what to do. */
  readonly problem?: string | undefined
  /** Why the operator has withheld CREATE from the role, and what to do. */
  readonly withheld?: string | undefined
  readonly hasGranted?: true
}

/**
 * Grants the role what it needs to migrate, even if it does not own the database, but withholds CREATE if `findCreateRisk`
 * finds a risk. In `server.database`, it grants nothing to a role that the operator did not create.
 */
export async function grantOwner(context: DatabaseContext, role: string): Promise<OwnerGrants> {
  const { query, adminUser, catalog, databaseOwner } = context
  const isOwnRole = role === catalog.roles.owner.name && catalog.roles.owner.marker !== undefined
  if (!isOwnRole && isMainDatabase(context)) return {}

  const [row] = await query<OwnerRow>(OWNER_LACKS, [role])
  const { lacksConnect, lacksCreate, lacksPublic, adminIsSuperuser } = row as OwnerRow
  const grantOnDatabase = (privileges: string) =>
    `GRANT ${privileges} ON DATABASE ${identifier(catalog.databaseName)} TO ${identifier(role)}`
  const grantCreate = lacksCreate ? [grantOnDatabase('ALL')] : []
  const grantPublic = lacksPublic ? [`GRANT ALL ON SCHEMA public TO ${identifier(role)}`] : []

  const risk = lacksCreate || lacksPublic ? await findCreateRisk(context) : undefined
  const withheld = risk && describeCreateRisk(context, role, risk, [...grantCreate, ...grantPublic])
  const grantConnect = lacksConnect ? [grantOnDatabase('CONNECT')] : []
  const onDatabase = lacksCreate && !withheld ? grantCreate : grantConnect
  const onSchema = withheld ? [] : grantPublic
  const statements = [...onDatabase, ...onSchema]
  if (statements.length === 0) return { withheld }
  const permitted = adminIsSuperuser ? statements : await toGrantAsOwners(context, onDatabase, onSchema)
  if (permitted === undefined) {
    if (isOwnRole && databaseOwner.name === role) await admitPublicOwner(query, adminUser, databaseOwner)
    const problem = `The admin user is not allowed to grant ${identifier(role)} its privileges. Run ${whereToRun(context)}: ${printSql(statements)}`
    return { problem, withheld }
  }
  await runInTransaction(query, permitted)
  return { withheld, hasGranted: true }
}

/**
 * Wraps the grants on the database and on the schema `public`, so that each runs as the owner of its object. Undefined if the
 * admin user may not act as one of those.
 */
async function toGrantAsOwners(
  { query, adminUser, databaseOwner }: DatabaseContext,
  onDatabase: readonly string[],
  onSchema: readonly string[],
): Promise<readonly string[] | undefined> {
  const schemaOwner = (await findPublicOwner(query, adminUser)) ?? databaseOwner
  const parts = [
    { owner: databaseOwner, grants: onDatabase },
    { owner: schemaOwner, grants: onSchema },
  ].filter(({ grants }) => grants.length > 0)
  if (!parts.every(({ owner }) => mayActAs(adminUser, owner))) return undefined
  return parts.flatMap(({ owner, grants }) => runAs(adminUser, owner, grants))
}

/** Explains why the role may not create objects. `grants` are the statements that the operator has withheld. */
function describeCreateRisk(
  context: DatabaseContext,
  role: string,
  { description, isOfService }: AdminCode,
  grants: readonly string[],
): string {
  const cause = `The operator does not let ${identifier(role)} create objects${whereIs(context)}, because ${description} runs as an admin, and could be made to run them.`
  return isOfService
    ? `${cause} That code belongs to Supabase, so leave it as it is. If you trust the users with access: owner as much as the user postgres, run ${whereToRun(context)}: ${printSql(grants)}`
    : `${cause} Make that code SECURITY INVOKER, give it another owner, or disable it. If you have checked that it is safe, grant CREATE on the database and on the schema public yourself.`
}
