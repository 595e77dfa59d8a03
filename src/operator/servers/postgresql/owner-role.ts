/** The role that `owner` acts as: which one it is, and the privileges that it needs. */
import type { Wish } from '../access.ts'
import type { Login } from './admin-user.ts'
import { identifier, type Query } from './client.ts'
import { isMainDatabase, runThere, type Site, whereIs } from './database-context.ts'
import { findCreateRisk } from './grant-policy.ts'
import { type Catalog, runTogether } from './level-roles.ts'
import { ADVISE_ON_OTHER_DATABASE, describeOtherDatabase, findOtherDatabases } from './other-databases.ts'
import { printSql } from './printed-sql.ts'
import { findActors, mayActAs, runAs } from './set-role.ts'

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
  if (wish.owners.length === 0 && !canLogIn && !isAdministrative) {
    const [other] = await findOtherDatabases(query, wish, [databaseOwner])
    if (!other?.isOwner || databaseOwner === owner.name) return { role: databaseOwner }
    const harm = 'An account that acts as that role could change or delete data there.'
    return { failure: `${describeOtherDatabase(other)} ${harm} ${ADVISE_ON_OTHER_DATABASE}` }
  }
  return owner.refusal === undefined ? { role: owner.name } : { failure: owner.refusal }
}

export const describeMissingOwner = (role: string): string =>
  `The role ${identifier(role)} does not exist. Correct server.owners.`

const OWNER_LACKS = `
  SELECT NOT has_database_privilege($1, current_database(), 'CONNECT') AS "lacksConnect",
    NOT has_database_privilege($1, current_database(), 'CREATE') AS "lacksCreate",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND NOT has_schema_privilege($1, oid, 'CREATE')) AS "lacksPublic",
    current_setting('is_superuser')::boolean AS "loginIsSuperuser",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND pg_has_role($2, nspowner, 'USAGE')) AS "ownerHasPublic"`

type OwnerRow = Readonly<
  Record<'lacksConnect' | 'lacksCreate' | 'lacksPublic' | 'loginIsSuperuser' | 'ownerHasPublic', boolean>
>

export interface OwnerGrants {
  /** What the login may not grant, and what to do. */
  readonly problem?: string | undefined
  /** What the policy does not allow, and what to do. */
  readonly withheld?: string | undefined
  readonly hasGranted?: true
}

/**
 * Gives the role what it needs to migrate, even if it does not own the database. In `server.database`, a role that was there
 * first keeps the rights that it has.
 */
export async function grantOwner(site: Site, role: string): Promise<OwnerGrants> {
  const { query, login, catalog, databaseOwner } = site
  const isOwnRole = role === catalog.roles.owner.name && catalog.roles.owner.note !== undefined
  if (!isOwnRole && isMainDatabase(site)) return {}

  const [row] = await query<OwnerRow>(OWNER_LACKS, [role, databaseOwner.name])
  const { lacksConnect, lacksCreate, lacksPublic, loginIsSuperuser, ownerHasPublic } = row as OwnerRow
  const risk = lacksCreate || lacksPublic ? await findCreateRisk(site) : undefined
  const withheld = risk && describeCreateRisk(site, role, risk)
  const grantsPublic = lacksPublic && !withheld
  const grantsDatabase = lacksConnect || (lacksCreate && !withheld)
  const onDatabase = `${lacksCreate && !withheld ? 'ALL' : 'CONNECT'} ON DATABASE ${identifier(catalog.databaseName)}`
  const statements = [
    ...(grantsDatabase ? [`GRANT ${onDatabase} TO ${identifier(role)}`] : []),
    ...(grantsPublic ? [`GRANT ALL ON SCHEMA public TO ${identifier(role)}`] : []),
  ]
  if (statements.length === 0) return { withheld }
  const mayGrantAsOwner = mayActAs(login, databaseOwner) && (ownerHasPublic || !grantsPublic)
  if (!loginIsSuperuser && !mayGrantAsOwner) {
    const problem = `The operator's login may not give ${identifier(role)} its rights. Run ${runThere(site)}: ${printSql(statements)}`
    return { problem, withheld }
  }
  await runTogether(query, loginIsSuperuser ? statements : runAs(databaseOwner, statements))
  return { withheld, hasGranted: true }
}

const describeCreateRisk = (site: Site, role: string, code: string): string =>
  `The operator does not let ${identifier(role)} create objects${whereIs(site)}, because ${code} runs as an admin, and could be made to run them. Make that code SECURITY INVOKER, give it another owner, or disable it. If you have checked that it is safe, grant CREATE on the database and on the schema public yourself.`
