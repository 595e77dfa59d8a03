/** Finds *promoted roles*: the application's own roles that count as admins only because of a membership or an attribute. */
import { identifier } from './client.ts'
import type { DatabaseContext } from './database-context.ts'
import { isAdministrative } from './objects.ts'
import { printSql } from './printed-sql.ts'

export interface PromotedRole {
  readonly name: string
  /** Why the role counts as an admin. Each phrase follows the role's name in a message, such as "has CREATEROLE". */
  readonly causes: readonly string[]
  /** The statements that remove the causes. */
  readonly statements: readonly string[]
}

/**
 * A query for the `PromotedRole`s among the roles $1. Only $2, the role that accounts with `access: owner` act as, is
 * certain to create tables. Any other role is skipped if it owns no relation, because it may be meant for monitoring.
 */
const CAUSES = `
  SELECT rolname AS name, array_agg(DISTINCT cause) AS causes, array_agg(DISTINCT statement) AS statements
  FROM pg_roles r, LATERAL (
    SELECT format('is a member of %I', pg_get_userbyid(roleid)), format('REVOKE %I FROM %I', pg_get_userbyid(roleid), rolname)
      || CASE WHEN current_setting('server_version_num')::int < 160000 THEN '' ELSE format(' GRANTED BY %I', pg_get_userbyid(grantor)) END
    FROM pg_auth_members WHERE member = r.oid AND ${isAdministrative('roleid')}
    UNION ALL SELECT 'has ' || attribute, format('ALTER ROLE %I NO%s', rolname, attribute)
    FROM (VALUES ('CREATEROLE', rolcreaterole), ('REPLICATION', rolreplication), ('BYPASSRLS', rolbypassrls)) attributes (attribute, is_set)
    WHERE is_set) found (cause, statement)
  WHERE rolname = ANY($1::text[]) AND (rolname = $2 OR EXISTS (SELECT FROM pg_class WHERE relowner = r.oid))
  GROUP BY rolname ORDER BY rolname`

/**
 * Finds the promoted roles among those that accounts act as. It skips superusers and roles that can log in, such as a
 * master user, because those are meant to be admins.
 */
export async function findPromotedRoles(context: DatabaseContext): Promise<readonly PromotedRole[]> {
  const { query, actors, assignedRoles, catalog } = context
  const names = actors
    .filter(({ isAdministrative, isSuperuser, canLogIn }) => isAdministrative && !isSuperuser && !canLogIn)
    .map(({ name }) => name)
    .filter((name) => assignedRoles.includes(name))
  if (names.length === 0) return []
  return query<PromotedRole>(CAUSES, [names, catalog.roles.markerRole.marker?.ownerRole ?? null])
}

export const warnOfPromotedRole = ({ name, causes, statements }: PromotedRole): string =>
  `The role ${identifier(name)} counts as an administrator, because it ${causes.join(' and ')}. The operator cannot safely give read and write the tables of an administrator: see docs/databases/access-levels.md#administrators. Move the work that needs this privilege to a separate entry, and run as a superuser: ${printSql(statements)}`
