/** The role that `owner` acts as: which one it is, the rights that it needs, and what it cannot alter. */
import type { Wish } from '../access.ts'
import { findActors, mayActAs, runAs } from './acting.ts'
import { identifier, type Query } from './client.ts'
import { countObjects, findObjects, type Group, RECOMMEND_HANDOVER } from './findings.ts'
import { callableBy, findCreateRisk } from './grant-policy.ts'
import { type Catalog, runTogether } from './level-roles.ts'
import type { Login } from './login.ts'
import { RELATIONS, roleId } from './objects.ts'
import { ADVISE_ON_OTHER_DATABASE, describeOtherDatabase, findOtherDatabases } from './other-databases.ts'
import { printSql } from './printed-sql.ts'
import { HAS_UNSAFE_PATH, IS_ADMIN_DEFINER } from './privileged-code.ts'
import { isMainDatabase, runThere, type Site, whereIs } from './site.ts'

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

/** The line that makes these owners sources. `owner` could come to act as one, so it leaves out another database's roles. */
export async function adviseOwners(
  { query, wish, databaseOwner }: Site,
  groups: readonly Group[],
): Promise<string> {
  const ordinary = groups.filter((group) => !group.isAdministrative).map(({ owner }) => owner)
  const shared = (await findOtherDatabases(query, wish, ordinary)).filter(
    ({ role, isOwner }) => isOwner || role !== databaseOwner.name,
  )
  const suggested = groups
    .map(({ owner }) => owner)
    .filter((owner) => !shared.some(({ role }) => role === owner))
  const owners = [...new Set([...wish.owners, ...suggested])].map((role) => JSON.stringify(role))
  const sentences = shared
    .slice(0, 1)
    .map(
      (other) =>
        `${describeOtherDatabase(other)} Listing that role in server.owners could let an account change or delete data there. ${ADVISE_ON_OTHER_DATABASE}`,
    )
  if (suggested.length > 0) sentences.push(`Add this line to spec.server: owners: [${owners.join(', ')}]`)
  return sentences.join(' ')
}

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

const HIJACKABLE = `
  SELECT p.oid::regprocedure::text AS name FROM pg_proc p
  WHERE CASE WHEN ${IS_ADMIN_DEFINER} THEN ${HAS_UNSAFE_PATH} END
    AND (has_database_privilege($1, current_database(), 'CREATE, TEMP')
      OR EXISTS (SELECT FROM pg_namespace n WHERE nspname !~ '^pg_' AND has_schema_privilege($1, n.oid, 'CREATE')))
    AND (has_function_privilege($1, p.oid, 'EXECUTE') OR p.oid IN (SELECT tgfoid FROM pg_trigger UNION ALL SELECT evtfoid FROM pg_event_trigger))
  ORDER BY 1 LIMIT 1`

/** The role can create objects already: an admin has added the function later, or an earlier version has made the grant. */
export async function warnOfAdminCode(site: Site, role: string): Promise<readonly string[]> {
  const functions = await site.query<{ name: string }>(HIJACKABLE, [role])
  return functions.map(
    ({ name }) =>
      `The function ${name}${whereIs(site)} runs as an admin, and ${identifier(role)} can create objects that it would use in place of its own. Make the function SECURITY INVOKER, give it another owner, or set its search_path to pg_catalog, pg_temp and qualify the names in it.`,
  )
}

/** No SQL, because the application may be the caller that the function is for. */
export async function warnOfCallableCode(site: Site, role: string): Promise<readonly string[]> {
  const functions = await site.query<{ name: string }>(`
    SELECT p.oid::regprocedure::text AS name FROM ${callableBy([role])} AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
      AND has_schema_privilege(${roleId(role)}, pronamespace, 'USAGE') ORDER BY 1 LIMIT 1`)
  return functions.map(
    ({ name }) =>
      `The user acts as ${identifier(role)}, which can call ${name}${whereIs(site)}. That function runs with an admin's privileges. Unless that is intended, revoke EXECUTE on it from PUBLIC and from that role.`,
  )
}

const mayAlter = (role: string): string => `pg_has_role(${roleId(role)}, relowner, 'USAGE')`

/** Leaves out what one of our users has left behind. With another owner, its rules would run with that owner's rights. */
async function findForeign(site: Site, role: string, condition = 'TRUE'): Promise<readonly Group[]> {
  const groups = await findObjects(site, `NOT ${mayAlter(role)} AND ${condition}`)
  return groups.filter((group) => !group.isOfOurUser)
}

const isUnreadable = (role: string): string =>
  `NOT (has_schema_privilege(${roleId(role)}, n.oid, 'USAGE') AND has_table_privilege(${roleId(role)}, c.oid, 'SELECT'))`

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
  const advice = await adviseOwners(site, foreign)
  return foreign.every((group) => group.isAdministrative)
    ? `${harm} ${RECOMMEND_HANDOVER} ${advice}`
    : `${harm} ${advice}`
}

/** No SQL, because a change of the owner would lock out whatever uses those tables now. */
export async function warnOfForeignObjects(site: Site, role: string): Promise<readonly string[]> {
  const foreign = await findForeign(site, role)
  if (foreign.length === 0) return []
  const unreadable = await findForeign(site, role, isUnreadable(role))
  if (unreadable.length > 0) {
    const harm = `The user acts as ${identifier(role)}, which cannot alter ${countObjects(foreign)}${whereIs(site)}. It cannot even read ${countObjects(unreadable)}.`
    return [
      `${harm} If the application uses them, its queries fail: an admin must then make ${identifier(role)} their owner. If it owned them before, somebody has dropped the role and the operator has created it again.`,
    ]
  }
  const harm = `The user acts as ${identifier(role)}, which cannot alter ${countObjects(foreign)}${whereIs(site)}.`
  const advice = foreign.every((group) => group.isAdministrative)
    ? `That matters only if a migration must change them. An administrator can then make ${identifier(role)} their owner.`
    : 'That matters only if a migration must change them. Give it another entry, with their owner as its role.'
  return [`${harm} ${advice}`]
}
