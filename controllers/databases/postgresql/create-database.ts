/**
 * Creates a database that the server has never had. The marker role's `creation` records the progress: `begun` before
 * CREATE DATABASE, and `seen` once the database exists, after which it is never created again.
 */

import type { DesiredAccess } from '../access.ts'
import { Denied, Rejection, rejectionOf } from '../errors.ts'
import { roleNameOf } from '../level-role-names.ts'
import type { AdminUser } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { type Catalog, readCatalog, runInTransaction, toEnsureRole } from './level-roles.ts'
import { printSql, toPrintable } from './printed-sql.ts'
import { admitPublicOwner } from './public-schema.ts'
import { type Actor, adviseSet, findActors, runAs, toJoin } from './set-role.ts'

/**
 * Creates the database unless the server has had it before. Resolves to true if this call has opened it for connections.
 *
 * CREATE DATABASE cannot be part of a transaction. The new database therefore allows no connections until one transaction
 * revokes PUBLIC's privileges, allows connections and updates the marker. A later call finishes an interrupted one.
 */
export async function createDatabase(
  query: Query,
  adminUser: AdminUser,
  desiredAccess: DesiredAccess,
  name: string,
): Promise<boolean> {
  let catalog = await readCatalog(query, name)
  const { marker, rejection } = catalog.roles.markerRole
  if (rejection !== undefined) throw new Rejection('Failed', rejection)
  if (marker?.creation === 'seen') return false
  // Each database has its own marker role, but all databases belong to the owner role of `server.database`.
  const first = await readCatalog(query, desiredAccess.database)
  const owner = first.roles.owner.name
  if (catalog.database === null) {
    await begin(query, adminUser, first, catalog)
    catalog = await readCatalog(query, name)
  }
  const opening = isUnfinished(catalog, owner) ? await toOpen(query, adminUser, name, owner) : []
  await runInTransaction(query, [...opening, ...toEnsureRole(catalog, 'markerRole', { creation: 'seen' })])
  return opening.length > 0
}

/** Whether the operator has created the database, but has not opened it for connections yet. */
const isUnfinished = ({ database, roles }: Catalog, owner: string): boolean =>
  roles.markerRole.marker?.creation === 'begun' && database?.owner === owner && !database.allowsConnections

const MAY_CREATE = 'SELECT FROM pg_roles WHERE rolname = session_user AND (rolcreatedb OR rolsuper)'

/** Creates the closed database of `catalog`. `first` is the catalog of `server.database`, whose owner role will own it. */
async function begin(query: Query, adminUser: AdminUser, first: Catalog, catalog: Catalog): Promise<void> {
  const { owner } = first.roles
  if (owner.rejection !== undefined) throw new Rejection('Failed', owner.rejection)
  if ((await query(MAY_CREATE)).length === 0) {
    const advice = `Create the database yourself, or run as an administrator: ${printSql([`ALTER ROLE ${identifier(adminUser.name)} CREATEDB`])}`
    throw new Rejection('Failed', `The admin user is not allowed to create databases. ${advice}`)
  }
  await runInTransaction(query, [
    ...toEnsureRole(first, 'owner'),
    ...toEnsureRole(catalog, 'markerRole', { creation: 'begun' }),
  ])
  await joinOwnRole(query, adminUser, owner.name)
  // This copies template0, because any session in template1 would block a copy of template1.
  await query(`CREATE DATABASE ${identifier(catalog.name)} OWNER ${identifier(owner.name)}
    TEMPLATE template0 ALLOW_CONNECTIONS false`)
}

async function toOpen(
  query: Query,
  adminUser: AdminUser,
  name: string,
  owner: string,
): Promise<readonly string[]> {
  const database = identifier(name)
  return runAs(adminUser, await joinOwnRole(query, adminUser, owner), [
    `REVOKE ALL ON DATABASE ${database} FROM PUBLIC`,
    `GRANT CONNECT ON DATABASE ${database} TO ${identifier(adminUser.name)}`,
    `ALTER DATABASE ${database} ALLOW_CONNECTIONS true`,
  ])
}

/**
 * Advises the SQL that creates databases as the operator would have. They belong to the role that `owner` acts as, or else
 * to DATABASE_owner. Without either role, the operator has only found them, and their users may rely on PUBLIC's privileges.
 */
export function adviseCreation(adminUser: AdminUser, { roles }: Catalog, names: readonly string[]): string {
  const chosen = roles.markerRole.marker?.ownerRole ?? roles.owner.name
  const hasOwner = chosen !== roles.owner.name || roles.owner.marker !== undefined
  const quote = (name: string) => toPrintable(identifier(name))
  const [owner, databases] = [quote(chosen), names.map(quote)]
  const statements = hasOwner
    ? [
        ...databases.map((database) => `CREATE DATABASE ${database} OWNER ${owner} TEMPLATE template0`),
        `SET ROLE ${owner}`,
        `REVOKE ALL ON DATABASE ${databases.join(', ')} FROM PUBLIC`,
        `GRANT CONNECT ON DATABASE ${databases.join(', ')} TO ${quote(adminUser.name)}`,
        'RESET ROLE',
      ]
    : databases.map((database) => `CREATE DATABASE ${database}`)
  return `run in psql, as a superuser or as an admin user with CREATEDB: ${printSql(statements)}`
}

const IS_PUBLIC_OPEN = `
  SELECT pg_has_role(nspowner, 'USAGE') AS "mayClose" FROM pg_namespace
  WHERE nspname = 'public' AND has_schema_privilege('public', oid, 'CREATE')`

/**
 * Revokes CREATE on the schema `public` from PUBLIC, which has it by default on PostgreSQL 14. Nothing in a new database
 * depends on that privilege yet. If the admin user lacks the privileges of the schema's owner, the status has a warning.
 */
export async function closePublicSchema(
  inDatabase: Query,
  adminUser: AdminUser,
  { database }: DesiredAccess,
): Promise<void> {
  const [open] = await inDatabase<{ mayClose: boolean }>(IS_PUBLIC_OPEN)
  if (open === undefined) return
  const owner = roleNameOf(database, 'owner')
  if (!open.mayClose)
    return admitPublicOwner(inDatabase, adminUser, await joinOwnRole(inDatabase, adminUser, owner))
  await inDatabase(
    `GRANT ALL ON SCHEMA public TO ${identifier(owner)}; REVOKE CREATE ON SCHEMA public FROM PUBLIC`,
  )
}

/** Lets the admin user act as the role DATABASE_owner, which must exist. */
export async function joinOwnRole(query: Query, adminUser: AdminUser, role: string): Promise<Actor> {
  const [actor] = await findActors(query, adminUser, [role])
  if (actor === undefined)
    throw new Rejection('Pending', `The role ${identifier(role)} has just been dropped.`)
  if (actor.adminMaySet) return actor
  const rejection = await rejectionOf(query(toJoin(adminUser, role)))
  // From version 16 on, the GRANT needs the ADMIN option, which the admin user lacks if another admin user has created the
  // role.
  if (rejection instanceof Denied && adminUser.needsAdminOption)
    throw new Rejection('Failed', `${rejection.message} ${adviseSet(adminUser, [actor], [role])}`)
  if (rejection !== undefined) throw rejection
  return { ...actor, adminMaySet: true }
}
