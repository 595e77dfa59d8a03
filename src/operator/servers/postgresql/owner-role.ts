/** The role that `owner` acts as: which one it is, the rights that it needs, and what it cannot alter. */
import type { Wish } from '../access.ts'
import { findActors, mayActAs, runAs } from './acting.ts'
import { identifier, type Query } from './client.ts'
import { adviseOwners, countObjects, findObjects } from './findings.ts'
import { type Catalog, runTogether } from './level-roles.ts'
import type { Login } from './login.ts'
import { RELATIONS, roleId } from './objects.ts'
import { runThere, type Site, whereIs } from './site.ts'

/** The role that `owner` acts as, or why there is none. */
export interface Owner {
  readonly role?: string | undefined
  readonly isNoted?: boolean
  readonly failure?: string | undefined
}

/** A noted choice stays, also if the database gets another owner, because the chosen role owns the tables. */
export async function chooseOwner(query: Query, login: Login, catalog: Catalog, wish: Wish): Promise<Owner> {
  const { owner, notes } = catalog.roles
  const noted = notes.note?.ownerRole
  const databaseOwner = catalog.database?.owner ?? ''
  const found = await findActors(query, login, [noted ?? '', databaseOwner, ...wish.owners])
  const find = (name: string | undefined) => found.find((role) => role.name === name)
  if (find(noted)) return { role: noted, isNoted: true }
  if (!wish.levels.includes('owner')) return {}
  if (notes.refusal !== undefined) return { failure: notes.refusal }

  // The choice stays, so a misspelt name must not pass it on to the next role.
  const listed = wish.owners.find((name) => !find(name)?.isAdministrative)
  if (listed !== undefined) return find(listed) ? { role: listed } : { failure: describeMissingOwner(listed) }
  const { canLogIn = true, isAdministrative } = find(databaseOwner) ?? {}
  if (wish.owners.length === 0 && !canLogIn && !isAdministrative) return { role: databaseOwner }
  return owner.refusal === undefined ? { role: owner.name } : { failure: owner.refusal }
}

export const describeMissingOwner = (role: string): string =>
  `The role ${identifier(role)} does not exist. Correct server.owners.`

const OWNER_LACKS = `
  SELECT NOT (has_database_privilege($1, current_database(), 'CREATE')
      AND has_database_privilege($1, current_database(), 'CONNECT')) AS "lacksDatabase",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND NOT has_schema_privilege($1, oid, 'CREATE')) AS "lacksPublic",
    current_setting('is_superuser')::boolean AS "loginIsSuperuser",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND pg_has_role($2, nspowner, 'USAGE')) AS "ownerHasPublic"`

type OwnerRow = Readonly<
  Record<'lacksDatabase' | 'lacksPublic' | 'loginIsSuperuser' | 'ownerHasPublic', boolean>
>

/**
 * Gives the role what it needs to migrate, even if it does not own the database. In `server.database`, a role that was there
 * first keeps the rights that it has. Returns what the login may not grant, and what to do.
 */
export async function grantOwner(site: Site, role: string): Promise<string | undefined> {
  const { query, login, catalog, databaseOwner } = site
  const isOwnRole = role === catalog.roles.owner.name && catalog.roles.owner.note !== undefined
  if (!isOwnRole && catalog.databaseName === catalog.name) return undefined

  const [row] = await query<OwnerRow>(OWNER_LACKS, [role, databaseOwner.name])
  const { lacksDatabase, lacksPublic, loginIsSuperuser, ownerHasPublic } = row as OwnerRow
  const statements = [
    ...(lacksDatabase
      ? [`GRANT ALL ON DATABASE ${identifier(catalog.databaseName)} TO ${identifier(role)}`]
      : []),
    ...(lacksPublic ? [`GRANT ALL ON SCHEMA public TO ${identifier(role)}`] : []),
  ]
  if (statements.length === 0) return undefined
  const mayGrantAsOwner = mayActAs(login, databaseOwner) && (ownerHasPublic || !lacksPublic)
  if (!loginIsSuperuser && !mayGrantAsOwner)
    return `The operator's login may not give ${identifier(role)} its rights. Run ${runThere(site)}: ${statements.join('; ')};`
  await runTogether(query, loginIsSuperuser ? statements : runAs(databaseOwner, statements))
  return undefined
}

const mayAlter = (role: string): string => `pg_has_role(${roleId(role)}, relowner, 'USAGE')`

/** Leaves out what one of our users has left behind. With another owner, its rules would run with that owner's rights. */
const findForeign = (site: Site, role: string) =>
  findObjects(site, `NOT ${mayAlter(role)}`).then((groups) => groups.filter((group) => !group.isOfOurUser))

const HAND_OVER =
  'To give them to that role, run "mintonce import" with another --name, and then the handover.sql that it writes.'

/**
 * Why accounts must not start to act as this role: all the tables belong to somebody else, and the AccountSet does not
 * say that it knows. An application would find nothing that it can use.
 */
export async function findWrongChoice(site: Site, role: string): Promise<string | undefined> {
  if (site.wish.owners.length > 0) return undefined
  const foreign = await findForeign(site, role)
  if (foreign.length === 0) return undefined
  const ownsAny = (await site.query(`SELECT FROM ${RELATIONS} AND ${mayAlter(role)} LIMIT 1`)).length > 0
  if (ownsAny) return undefined
  const harm = `The account would act as ${identifier(role)}, which cannot migrate ${countObjects(foreign)}${whereIs(site)}.`
  const advice = adviseOwners(site, foreign)
  return foreign.every((group) => group.isAdministrative)
    ? `${harm} ${HAND_OVER} ${advice}`
    : `${harm} ${advice}`
}

/** No SQL, because a change of the owner would lock out whatever uses those tables now. */
export async function warnOfForeignObjects(site: Site, role: string): Promise<readonly string[]> {
  const foreign = await findForeign(site, role)
  if (foreign.length === 0) return []
  const harm = `The user acts as ${identifier(role)}, which cannot alter ${countObjects(foreign)}${whereIs(site)}.`
  const advice = foreign.every((group) => group.isAdministrative)
    ? `That matters only if a migration must change them. An administrator can then make ${identifier(role)} their owner.`
    : 'That matters only if a migration must change them. Give it another entry, with their owner as its role.'
  return [`${harm} ${advice}`]
}
