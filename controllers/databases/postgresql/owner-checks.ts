/** Asks the server what the role behind `owner` cannot alter, and how it could reach an admin's privileges. */
import { identifier, literal } from './client.ts'
import { type DatabaseContext, whereIs } from './database-context.ts'
import { countObjects, findObjects, type Group, isApplications, RECOMMEND_HANDOVER } from './findings.ts'
import { RELATIONS, roleId } from './objects.ts'
import type { Owner } from './owner-role.ts'
import { HAS_UNSAFE_PATH, IS_ADMIN_DEFINER } from './privileged-code.ts'
import { adviseSetup } from './setup-advice.ts'
import { isServiceRole } from './supabase.ts'
import { callableBy } from './unsafe-grants.ts'

const HIJACKABLE = `
  SELECT p.oid::regprocedure::text AS name, pg_get_userbyid(proowner) AS owner FROM pg_proc p
  WHERE CASE WHEN ${IS_ADMIN_DEFINER} THEN ${HAS_UNSAFE_PATH} END
    AND (has_database_privilege($1, current_database(), 'CREATE, TEMP')
      OR EXISTS (SELECT FROM pg_namespace n WHERE nspname !~ '^pg_' AND has_schema_privilege($1, n.oid, 'CREATE')))
    AND (has_function_privilege($1, p.oid, 'EXECUTE') OR p.oid IN (SELECT tgfoid FROM pg_trigger UNION ALL SELECT evtfoid FROM pg_event_trigger))
  ORDER BY 1`

/**
 * Warns about a function that runs as an admin, and that the role could hijack by creating objects. This happens if an
 * admin added the function after the role got CREATE, or if an earlier version made that grant.
 */
export async function warnOfAdminCode(context: DatabaseContext, role: string): Promise<readonly string[]> {
  const functions = await context.query<{ name: string; owner: string }>(HIJACKABLE, [role])
  // A function that the user cannot change must not hide one that they can.
  const own = functions.find(({ owner }) => !isServiceRole(owner, context.desiredAccess.owners))
  const found = own ?? functions[0]
  if (found === undefined) return []
  const remedy = own
    ? 'Make the function SECURITY INVOKER, give it another owner, or set its search_path to pg_catalog, pg_temp and qualify the names in it.'
    : 'It belongs to Supabase, so this warning stays unless you turn off the feature that it is part of.'
  return [
    `The function ${found.name}${whereIs(context)} runs as an admin, and ${identifier(role)} can create objects that it would use in place of its own. ${remedy}`,
  ]
}

/**
 * Warns about a function that the role can call, and that runs with an admin's privileges. The warning suggests no SQL,
 * because the application may be the intended caller.
 */
export async function warnOfCallableCode(context: DatabaseContext, role: string): Promise<readonly string[]> {
  const functions = await context.query<{ name: string }>(`
    SELECT p.oid::regprocedure::text AS name FROM ${callableBy([role])} AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
      AND has_schema_privilege(${roleId(role)}, pronamespace, 'USAGE') ORDER BY 1 LIMIT 1`)
  return functions.map(
    ({ name }) =>
      `The user acts as ${identifier(role)}, which can call ${name}${whereIs(context)}. That function runs with an admin's privileges. Unless that is intended, revoke EXECUTE on it from PUBLIC and from that role.`,
  )
}

/** A condition on a relation. It is false if the role does not exist yet. */
const mayAlter = (role: string): string =>
  `(pg_has_role((SELECT to_regrole(${literal(identifier(role))})), relowner, 'USAGE') IS TRUE)`

/**
 * Finds the application's relations that the role cannot alter. No message may suggest a new owner for the others. Supabase's
 * services need theirs, and the rules that one of mintonce's users has written would run with the new owner's privileges.
 */
export async function findForeign(
  context: DatabaseContext,
  role: string,
  condition = 'TRUE',
): Promise<readonly Group[]> {
  const groups = await findObjects(context, `NOT ${mayAlter(role)} AND ${condition}`)
  return groups.filter((group) => isApplications(context, group))
}

/**
 * Explains why accounts must not start to act as this role, if all tables belong to other roles. An application would then
 * find nothing that it can use. The advice never lists an admin in `server.owners`, because `owner` does not act as one.
 */
export async function findWrongChoice(context: DatabaseContext, role: string): Promise<Owner | undefined> {
  const foreign = await findForeign(context, role)
  if (foreign.length === 0) return undefined
  const ownsAny = (await context.query(`SELECT FROM ${RELATIONS} AND ${mayAlter(role)} LIMIT 1`)).length > 0
  if (ownsAny) return undefined
  const harm = `The account would act as ${identifier(role)}, which cannot migrate ${countObjects(foreign)}${whereIs(context)}.`
  const ordinary = foreign.filter((group) => !group.isAdministrative)
  if (ordinary.length === 0) return { role, failure: `${harm} ${RECOMMEND_HANDOVER}` }
  const { advice, suggestsOwners } = await adviseSetup(context, undefined, ordinary)
  const handover = foreign[0]?.isAdministrative ? ` Most of them are an admin's. ${RECOMMEND_HANDOVER}` : ''
  return { role, failure: `${harm}${handover} ${advice}`, suggestsOwners }
}
