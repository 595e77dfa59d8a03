/** Finds the privileges that the role of an access level has beyond its definition. */

import { shortList } from '../../../src/core/lists.ts'
import { identifier } from './client.ts'
import { type DatabaseContext, type Level, whereIs, whereToRun } from './database-context.ts'
import { countObjects, findObjects } from './findings.ts'
import { KINDS, type Kind, PRIVILEGES } from './level-privileges.ts'
import { roleId } from './objects.ts'
import { printSql } from './printed-sql.ts'
import { toRevokeOnRelations } from './scripts.ts'

/**
 * Warns about the excess privileges of a level role. They are not revoked, because an admin may have granted them on
 * purpose.
 */
export async function warnOfExcessPrivileges(
  context: DatabaseContext,
  level: Level,
): Promise<readonly string[]> {
  return [...(await warnOfRelations(context, level)), ...(await warnOfOtherGrants(context, level))]
}

const allowed = (level: Level, kind: Kind): string =>
  PRIVILEGES[level][kind]
    .split(', ')
    .map((privilege) => `'${privilege}'`)
    .join(', ')

/** A query for the privileges of the grantee on the relation `c` or its columns that the access level does not include. */
const excessOf = (grantee: string, level: Level): string => `
  SELECT privilege_type FROM (SELECT relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = c.oid AND attacl IS NOT NULL) lists (acl), aclexplode(acl)
  WHERE grantee = ${grantee} AND grantee <> relowner AND privilege_type <> ALL(CASE relkind
    WHEN 'S' THEN ARRAY[${allowed(level, 'SEQUENCE')}] ELSE ARRAY[${allowed(level, 'TABLE')}] END)`

async function warnOfRelations(context: DatabaseContext, level: Level): Promise<readonly string[]> {
  const { name } = context.catalog.roles[level]
  const warnings: string[] = []
  const harm = `The role ${identifier(name)} has more privileges than access: ${level} includes`

  const direct = excessOf(roleId(name), level)
  const granted = await findObjects(context, `EXISTS (${direct})`)
  if (granted.length > 0) {
    const privileges = `(SELECT string_agg(DISTINCT privilege_type, ', ') FROM (${direct}) excess)`
    const sql = toRevokeOnRelations(name, privileges, `EXISTS (${direct})`)
    warnings.push(
      `${harm}, on ${countObjects(granted)}${whereIs(context)}. Unless that is intended, run ${whereToRun(context)}: ${sql}`,
    )
  }

  // This warning suggests no SQL, because other roles may depend on a grant to PUBLIC. The grantee 0 is PUBLIC.
  const open = await findObjects(context, `EXISTS (${excessOf('0', level)})`)
  if (open.length > 0)
    warnings.push(
      `${harm}, because PUBLIC has them on ${countObjects(open)}${whereIs(context)}. Grant them to the roles that need them, and revoke them from PUBLIC.`,
    )
  return warnings
}

const DEFAULT_ACL_TYPES: Readonly<Record<Kind, string>> = { SCHEMA: 'n', TABLE: 'r', SEQUENCE: 'S' }

/**
 * A query for the excess memberships, attributes, CREATE privileges and default privileges of the role $1. Each row
 * describes one of them, and has the statement that revokes it.
 */
const otherGrants = (level: Level): string => `
  WITH level AS (SELECT * FROM pg_roles WHERE rolname = $1)
  SELECT format('the role %I', pg_get_userbyid(roleid)) AS what,
    format('REVOKE %I FROM %I', pg_get_userbyid(roleid), rolname)
      || CASE WHEN current_setting('server_version_num')::int < 160000 THEN '' ELSE format(' GRANTED BY %I', pg_get_userbyid(grantor)) END AS revoke
  FROM pg_auth_members JOIN level ON level.oid = member
  UNION ALL SELECT 'the attribute ' || attribute, format('ALTER ROLE %I NO%s', rolname, attribute)
  FROM level, LATERAL (VALUES ('SUPERUSER', rolsuper), ('CREATEROLE', rolcreaterole), ('CREATEDB', rolcreatedb),
    ('REPLICATION', rolreplication), ('BYPASSRLS', rolbypassrls)) attributes (attribute, is_set) WHERE is_set
  UNION ALL SELECT 'CREATE on the database', format('REVOKE CREATE ON DATABASE %I FROM %I', datname, rolname)
  FROM pg_database, aclexplode(datacl) JOIN level ON level.oid = grantee WHERE datname = current_database() AND privilege_type = 'CREATE'
  UNION ALL SELECT format('CREATE on the schema %I', nspname), format('REVOKE CREATE ON SCHEMA %I FROM %I', nspname, rolname)
  FROM pg_namespace, aclexplode(nspacl) JOIN level ON level.oid = grantee WHERE privilege_type = 'CREATE'
  UNION ALL SELECT format('%s on the future %s of %s', privilege_type, lower(kinds), defaclrole::regrole),
    format('ALTER DEFAULT PRIVILEGES FOR ROLE %s%s REVOKE %s ON %s FROM %I', defaclrole::regrole,
      ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace, privilege_type, kinds, rolname)
  FROM pg_default_acl JOIN (VALUES ${KINDS.map((kind) => `('${DEFAULT_ACL_TYPES[kind]}', '${kind}S', ARRAY[${allowed(level, kind)}])`).join(', ')})
      included (type, kinds, privileges) ON type = defaclobjtype::text,
    aclexplode(defaclacl) JOIN level ON level.oid = grantee
  WHERE privilege_type <> ALL(privileges)
  ORDER BY 1, 2`

const NAMED_GRANTS = 3
const PRINTED_STATEMENTS = 20

async function warnOfOtherGrants(context: DatabaseContext, level: Level): Promise<readonly string[]> {
  const { name } = context.catalog.roles[level]
  const grants = await context.query<{ what: string; revoke: string }>(otherGrants(level), [name])
  if (grants.length === 0) return []
  const names = grants.map(({ what }) => what)
  const sql = printSql(grants.slice(0, PRINTED_STATEMENTS).map(({ revoke }) => revoke))
  return [
    `The role ${identifier(name)} has more than access: ${level} includes${whereIs(context)}, namely ${shortList(names, NAMED_GRANTS)}. Unless that is intended, run ${whereToRun(context)}: ${sql}`,
  ]
}
