/** Creates a database that the server has never had, and notes that it has seen it. */
import { Denied, Refusal, refusalOf } from '../errors.ts'
import { type Actor, adviseSet, findActors, runAs, toJoin } from './acting.ts'
import { identifier, type Query } from './client.ts'
import { type Catalog, readCatalog, runTogether, toKeepRole } from './level-roles.ts'
import type { Login } from './login.ts'

/**
 * CREATE DATABASE cannot be part of a transaction. So the new database admits nobody, until one transaction closes it to
 * PUBLIC, opens it and notes it. A later call finishes that.
 */
export async function createDatabase(query: Query, login: Login, name: string): Promise<void> {
  let catalog = await readCatalog(query, name)
  const { note, refusal } = catalog.roles.notes
  if (refusal !== undefined) throw new Refusal('Failed', refusal)
  if (note?.creation === 'seen') return
  if (catalog.database === null) {
    await begin(query, login, catalog)
    catalog = await readCatalog(query, name)
  }
  const opening = isUnfinished(catalog) ? await toOpen(query, login, catalog) : []
  await runTogether(query, [...opening, ...toKeepRole(catalog, 'notes', { creation: 'seen' })])
}

const isUnfinished = ({ database, roles }: Catalog): boolean =>
  roles.notes.note?.creation === 'begun' &&
  database?.owner === roles.owner.name &&
  !database.allowsConnections

const MAY_CREATE = 'SELECT FROM pg_roles WHERE rolname = session_user AND (rolcreatedb OR rolsuper)'

async function begin(query: Query, login: Login, catalog: Catalog): Promise<void> {
  const { owner } = catalog.roles
  if (owner.refusal !== undefined) throw new Refusal('Failed', owner.refusal)
  if ((await query(MAY_CREATE)).length === 0) {
    const advice = `Create the database yourself, or run as an administrator: ALTER ROLE ${identifier(login.name)} CREATEDB;`
    throw new Refusal('Failed', `The operator's login may not create databases. ${advice}`)
  }
  await runTogether(query, [
    ...toKeepRole(catalog, 'owner'),
    ...toKeepRole(catalog, 'notes', { creation: 'begun' }),
  ])
  await joinOwnRole(query, login, owner.name)
  // Any session in template1 would block a copy of it.
  await query(`CREATE DATABASE ${identifier(catalog.name)} OWNER ${identifier(owner.name)}
    TEMPLATE template0 ALLOW_CONNECTIONS false`)
}

async function toOpen(query: Query, login: Login, catalog: Catalog): Promise<readonly string[]> {
  const database = identifier(catalog.name)
  return runAs(await joinOwnRole(query, login, catalog.roles.owner.name), [
    `REVOKE ALL ON DATABASE ${database} FROM PUBLIC`,
    `GRANT CONNECT ON DATABASE ${database} TO SESSION_USER`,
    `ALTER DATABASE ${database} ALLOW_CONNECTIONS true`,
  ])
}

/** Lets the login act as the role DATABASE_owner, which must exist. */
export async function joinOwnRole(query: Query, login: Login, role: string): Promise<Actor> {
  const [actor] = await findActors(query, login, [role])
  if (actor === undefined) throw new Refusal('Pending', `The role ${identifier(role)} has just been dropped.`)
  if (actor.loginMaySet) return actor
  const refusal = await refusalOf(query(toJoin(login, role)))
  // Another login has created the role.
  if (refusal instanceof Denied && login.needsAdmin)
    throw new Refusal('Failed', `${refusal.message} ${adviseSet(login, role, true)}`)
  if (refusal !== undefined) throw refusal
  return { ...actor, loginMaySet: true }
}
