/** Creates a database that the server has never had, and notes that it has seen it. */

import type { Wish } from '../access.ts'
import { Denied, Refusal, refusalOf } from '../errors.ts'
import type { Login } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { type Catalog, readCatalog, roleNameOf, runTogether, toKeepRole } from './level-roles.ts'
import { printSql } from './printed-sql.ts'
import { type Actor, adviseSet, findActors, runAs, toJoin } from './set-role.ts'

/**
 * CREATE DATABASE cannot be part of a transaction. So the new database admits nobody, until one transaction closes it to
 * PUBLIC, opens it and notes it. A later call finishes that. Resolves to true if this call has opened the database.
 */
export async function createDatabase(query: Query, login: Login, wish: Wish, name: string): Promise<boolean> {
  let catalog = await readCatalog(query, name)
  const { note, refusal } = catalog.roles.notes
  if (refusal !== undefined) throw new Refusal('Failed', refusal)
  if (note?.creation === 'seen') return false
  // Each database has its own notes, but they all belong to the owner role of the first.
  const first = await readCatalog(query, wish.database)
  const owner = first.roles.owner.name
  if (catalog.database === null) {
    await begin(query, login, first, catalog)
    catalog = await readCatalog(query, name)
  }
  const opening = isUnfinished(catalog, owner) ? await toOpen(query, login, name, owner) : []
  await runTogether(query, [...opening, ...toKeepRole(catalog, 'notes', { creation: 'seen' })])
  return opening.length > 0
}

const isUnfinished = ({ database, roles }: Catalog, owner: string): boolean =>
  roles.notes.note?.creation === 'begun' && database?.owner === owner && !database.allowsConnections

const MAY_CREATE = 'SELECT FROM pg_roles WHERE rolname = session_user AND (rolcreatedb OR rolsuper)'

async function begin(query: Query, login: Login, first: Catalog, catalog: Catalog): Promise<void> {
  const { owner } = first.roles
  if (owner.refusal !== undefined) throw new Refusal('Failed', owner.refusal)
  if ((await query(MAY_CREATE)).length === 0) {
    const advice = `Create the database yourself, or run as an administrator: ${printSql([`ALTER ROLE ${identifier(login.name)} CREATEDB`])}`
    throw new Refusal('Failed', `The operator's login may not create databases. ${advice}`)
  }
  await runTogether(query, [
    ...toKeepRole(first, 'owner'),
    ...toKeepRole(catalog, 'notes', { creation: 'begun' }),
  ])
  await joinOwnRole(query, login, owner.name)
  // Any session in template1 would block a copy of it.
  await query(`CREATE DATABASE ${identifier(catalog.name)} OWNER ${identifier(owner.name)}
    TEMPLATE template0 ALLOW_CONNECTIONS false`)
}

async function toOpen(query: Query, login: Login, name: string, owner: string): Promise<readonly string[]> {
  const database = identifier(name)
  return runAs(await joinOwnRole(query, login, owner), [
    `REVOKE ALL ON DATABASE ${database} FROM PUBLIC`,
    `GRANT CONNECT ON DATABASE ${database} TO SESSION_USER`,
    `ALTER DATABASE ${database} ALLOW_CONNECTIONS true`,
  ])
}

const MAY_CLOSE_PUBLIC = `
  SELECT FROM pg_namespace WHERE nspname = 'public' AND has_schema_privilege('public', oid, 'CREATE')
    AND current_setting('is_superuser')::boolean`

/** PostgreSQL 14 lets everybody create objects in `public`. In a new database, nothing depends on that yet. */
export async function closePublicSchema(inDatabase: Query, { database }: Wish): Promise<void> {
  if ((await inDatabase(MAY_CLOSE_PUBLIC)).length === 0) return
  const owner = identifier(roleNameOf(database, 'owner'))
  await inDatabase(`GRANT ALL ON SCHEMA public TO ${owner}; REVOKE CREATE ON SCHEMA public FROM PUBLIC`)
}

/** Lets the login act as the role DATABASE_owner, which must exist. */
export async function joinOwnRole(query: Query, login: Login, role: string): Promise<Actor> {
  const [actor] = await findActors(query, login, [role])
  if (actor === undefined) throw new Refusal('Pending', `The role ${identifier(role)} has just been dropped.`)
  if (actor.loginMaySet) return actor
  const refusal = await refusalOf(query(toJoin(login, role)))
  // Another login has created the role.
  if (refusal instanceof Denied && login.needsAdmin)
    throw new Refusal('Failed', `${refusal.message} ${adviseSet(login, actor, true)}`)
  if (refusal !== undefined) throw refusal
  return { ...actor, loginMaySet: true }
}
