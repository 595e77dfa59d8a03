/**
 * Separates a copy of another database on the same server, such as one from CREATE DATABASE … TEMPLATE, from the original. The
 * objects of a copy keep their owners and their privileges, and PUBLIC may connect to it.
 */

import { roleNameOf } from '../level-role-names.ts'
import { readDatabaseMarker } from '../ownership-marker.ts'
import { identifier, literal } from './client.ts'
import { type DatabaseContext, LEVELS, whereToRun } from './database-context.ts'
import { toEnsureRole } from './level-roles.ts'
import { isGranted } from './objects.ts'
import { toRevokeAll, toTransferAll } from './scripts.ts'
import { findActors } from './set-role.ts'
import { toSourceKey } from './source-progress.ts'

export type Context = Pick<DatabaseContext, 'query' | 'adminUser' | 'desiredAccess' | 'catalog'>

/**
 * The sentences with the SQL that gives this database its own owner in place of `shared`, a role that also owns another one.
 * Empty if it is unclear which role that should be.
 */
export async function adviseOwnOwner(context: Context, shared: string): Promise<readonly string[]> {
  const { query, adminUser, desiredAccess, catalog } = context
  const { owner: own, markerRole } = catalog.roles
  const [current] = await findActors(query, adminUser, [catalog.database?.owner ?? ''])
  const keepsOwner = current !== undefined && current.name !== shared && !current.isAdministrative
  const recorded = markerRole.marker?.ownerRole
  const target = recorded ?? (keepsOwner ? current.name : own.name)
  if (target === shared || (recorded === undefined && desiredAccess.owners.length > 0)) return []
  if (target === own.name && own.rejection !== undefined) return []

  const [database, role] = [identifier(catalog.databaseName), identifier(target)]
  const script = toTransferAll(catalog.databaseName, shared, target, [
    ...(target === own.name && own.marker === undefined ? [toCreateOwnRole(context)] : []),
    ...(keepsOwner ? [] : [`ALTER DATABASE ${database} OWNER TO ${role};`]),
  ])
  return [
    `If ${database} is the copy, and nothing uses it as ${identifier(shared)}, give it to ${role}. Run in psql as an administrator in the database ${database}: ${script}`,
  ]
}

/** Creates DATABASE_owner as the operator would. A master user must join it to give it objects, and cannot grant itself ADMIN. */
function toCreateOwnRole({ adminUser, catalog }: Context): string {
  const { name } = catalog.roles.owner
  const admit = `IF session_user <> ${literal(adminUser.name)} THEN
    GRANT ${identifier(name)} TO ${identifier(adminUser.name)} WITH ADMIN TRUE, INHERIT FALSE, SET TRUE; END IF;`
  return `IF to_regrole(${literal(identifier(name))}) IS NULL THEN ${toEnsureRole(catalog, 'owner').join('; ')};
    IF NOT pg_has_role(${literal(name)}, 'USAGE') THEN EXECUTE format('GRANT %I TO %I', ${literal(name)}, session_user); END IF;
    ${adminUser.needsAdminOption ? admit : ''} END IF;`
}

/**
 * A query for the operator's roles that have privileges on relations in this database, and can connect only through PUBLIC.
 * The operator grants CONNECT in each database that an AccountSet lists, and a copy does not inherit that grant.
 */
const UNADMITTED_ROLES = `
  SELECT rolname AS name, comment FROM pg_roles r, shobj_description(r.oid, 'pg_authid') comment, pg_database d
  WHERE datname = current_database() AND has_database_privilege('public', d.oid, 'CONNECT')
    AND CASE WHEN starts_with(comment, '{"mintonce":{"database":') THEN
      NOT EXISTS (SELECT FROM aclexplode(datacl) WHERE grantee = r.oid) AND EXISTS (SELECT FROM pg_shdepend
        WHERE (refclassid, refobjid, dbid, classid, deptype) = ('pg_authid'::regclass, r.oid, d.oid, 'pg_class'::regclass, 'a')) END
  ORDER BY name`

/**
 * Finds the databases of other AccountSets that this one is a copy of, with their level roles that still have privileges here.
 * Manual grants lack the marker grant, and those for `additionalDatabases` are recorded in the marker role's comment.
 */
async function findOriginals({ query, catalog }: DatabaseContext) {
  const roles = await query<{ name: string; comment: string }>(UNADMITTED_ROLES)
  const originals: { database: string; levelRoles: readonly string[] }[] = []
  for (const { name, comment } of roles) {
    const marker = readDatabaseMarker(comment)
    if (marker?.is !== 'notes' || [catalog.name, catalog.databaseName].includes(marker.database)) continue
    const { database, sources = {} } = marker
    const owners = await query<{ owner: string }>(
      `SELECT DISTINCT pg_get_userbyid(relowner) AS owner FROM pg_class WHERE ${isGranted('relacl', name)}`,
    )
    if (owners.some(({ owner }) => toSourceKey(catalog.databaseName, owner) in sources)) continue
    const levelRoles = LEVELS.map((level) => roleNameOf(database, level))
    originals.push({
      database,
      levelRoles: levelRoles.filter((role) => roles.some((each) => each.name === role)),
    })
  }
  return originals
}

/** Warns about the roles through which the users of the original can use this copy. */
export async function warnOfCopiedRoles(context: DatabaseContext): Promise<readonly string[]> {
  const { catalog, desiredAccess, databaseOwner } = context
  const warnings: string[] = []
  for (const { database, levelRoles } of await findOriginals(context)) {
    const harm = `The users of the AccountSet for ${identifier(database)} can use the database ${identifier(catalog.databaseName)} through`
    if (levelRoles.length > 0)
      warnings.push(
        `${harm} ${levelRoles.map(identifier).join(' and ')}, whose privileges were copied with the tables. To revoke them in this copy only, run ${whereToRun(context)}: ${toRevokeAll(catalog.databaseName, levelRoles)}`,
      )
    // `chooseOwner` reports this if an entry has `owner`.
    if (databaseOwner.name === roleNameOf(database, 'owner') && !desiredAccess.levels.includes('owner')) {
      const advice = await adviseOwnOwner(context, databaseOwner.name)
      warnings.push([`${harm} its owner, ${identifier(databaseOwner.name)}.`, ...advice].join(' '))
    }
  }
  return warnings
}
