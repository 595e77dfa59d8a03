/** The longer scripts that messages print. They look up their objects or roles when they run, so any number fits. */
import { visible } from '../../../src/core/text.ts'
import { identifier, literal } from './client.ts'
import { type DatabaseContext, LEVELS, type Level, levelsOf } from './database-context.ts'
import { type Grant, type Job, KINDS } from './level-privileges.ts'
import { RELATION_NAME, RELATIONS, roleId } from './objects.ts'
import { printSql, toDoBlock } from './printed-sql.ts'
import { isGrantableSchema } from './unsafe-grants.ts'

const toScript = (body: string): string => printSql([toDoBlock(body.trim().replace(/\n\s*/g, ' '))])

const NAMED_OBJECTS = 5

/** The SQL for a job that concerns one access level and about `count` relations. Undefined if none is left. */
export async function toGrantSql(
  context: DatabaseContext,
  level: Level,
  job: Job,
  count: number,
): Promise<string | undefined> {
  if (count > NAMED_OBJECTS) return toJobScript(context, job, [level])
  const objects = await context.query<{ name: string; schema: string; relkind: string }>(
    `SELECT ${RELATION_NAME} AS name, quote_ident(nspname) AS schema, relkind FROM ${RELATIONS} AND ${job.condition} AND ${isGrantableSchema(context)} ORDER BY 1`,
  )
  if (objects.length === 0) return undefined
  // The status replaces invisible characters, which would corrupt such a name. The script looks the names up itself.
  if (objects.some(({ name }) => visible(name) !== name)) return toJobScript(context, job, [level])
  const schemas = [...new Set(objects.map(({ schema }) => schema))]
  const grants = objects.flatMap(({ name, relkind }) =>
    (relkind === 'S' ? job.onSequences : job.onTables).map((grant) => grant.join(` ${name} `)),
  )
  const role = identifier(context.catalog.roles[level].name)
  return printSql([`GRANT USAGE ON SCHEMA ${schemas.join(', ')} TO ${role}`, ...grants])
}

/**
 * A script that runs `statement` for each relation that meets the condition. It uses one transaction for each relation,
 * and locks a table first, so that it disturbs the application as little as the operator does.
 */
const forEachRelation = (columns: string, condition: string, statement: string): string =>
  toScript(`DECLARE o record; BEGIN
    FOR o IN SELECT c.oid, ${RELATION_NAME} AS name, relkind, ${columns} FROM ${RELATIONS} AND ${condition} LOOP
      IF o.relkind IN ('r', 'p') AND has_table_privilege(o.oid, 'UPDATE') THEN EXECUTE format('LOCK ONLY %s IN ROW EXCLUSIVE MODE', o.name); END IF;
      EXECUTE ${statement};
      COMMIT;
    END LOOP; END`)

/**
 * A script that makes the grants of a job, and grants USAGE on the schemas. It checks that each schema is grantable when
 * it runs, because an admin may run it again for later tables.
 */
export function toJobScript(context: DatabaseContext, job: Job, levels = levelsOf(context)): string {
  const grantees = levels.map((level) => identifier(context.catalog.roles[level].name)).join(', ')
  const toText = (grants: readonly Grant[]) => {
    const statements = grants.map(([before, after]) => `${before} %1$s ${after.replaceAll('%', '%%')}`)
    return literal(
      [...statements, `GRANT USAGE ON SCHEMA %2$I TO ${grantees.replaceAll('%', '%%')}`].join('; '),
    )
  }
  return forEachRelation(
    'nspname',
    `${job.condition} AND ${isGrantableSchema(context)}`,
    `format(CASE o.relkind WHEN 'S' THEN ${toText(job.onSequences)} ELSE ${toText(job.onTables)} END, o.name, o.nspname)`,
  )
}

/**
 * A script that revokes privileges from the role on each matching relation. `privileges` is an SQL expression on the
 * relation `c`.
 */
export const toRevokeOnRelations = (role: string, privileges: string, condition: string): string =>
  forEachRelation(
    `${privileges} AS privileges`,
    condition,
    `format('REVOKE %s ON %s FROM %I CASCADE', o.privileges, o.name, ${literal(role)})`,
  )

/** A statement that stops a script in any other database, such as the original of a copy, where it would cause an outage. */
const requireDatabase = (name: string): string =>
  `IF current_database() <> ${literal(name)} THEN RAISE 'connect to the database % first', ${literal(name)}; END IF;`

/**
 * A script that revokes the database-wide default privileges of the roles, and their privileges on relations, routines and
 * schemas, in one database. DROP OWNED would be shorter, but it also revokes CONNECT on the other databases.
 */
export function toRevokeAll(database: string, roles: readonly string[]): string {
  const grantees = literal(roles.map(identifier).join(', '))
  const from = (statement: string) => `EXECUTE format('${statement} FROM %s', o.name, ${grantees});`
  const isIn = (acl: string) =>
    `EXISTS (SELECT FROM aclexplode(${acl}) WHERE grantee IN (${roles.map(roleId).join(', ')}))`
  return toScript(`DECLARE o record; BEGIN ${requireDatabase(database)}
    FOR o IN SELECT DISTINCT defaclrole::regrole::text AS name FROM pg_default_acl WHERE ${isIn('defaclacl')} LOOP
      ${KINDS.map((kind) => from(`ALTER DEFAULT PRIVILEGES FOR ROLE %s REVOKE ALL ON ${kind}S`)).join(' ')} END LOOP;
    FOR o IN SELECT c.oid::regclass::text AS name, relkind FROM pg_class c
      WHERE ${isIn('relacl')} OR c.oid IN (SELECT attrelid FROM pg_attribute WHERE ${isIn('attacl')}) LOOP
      IF o.relkind IN ('r', 'p') THEN EXECUTE format('LOCK ONLY %s IN ROW EXCLUSIVE MODE', o.name); END IF;
      ${from('REVOKE ALL ON %s')} COMMIT; END LOOP;
    FOR o IN SELECT oid::regprocedure::text AS name FROM pg_proc WHERE ${isIn('proacl')} LOOP
      ${from('REVOKE ALL ON ROUTINE %s')} END LOOP;
    FOR o IN SELECT quote_ident(nspname) AS name FROM pg_namespace WHERE ${isIn('nspacl')} LOOP
      ${from('REVOKE ALL ON SCHEMA %s')} END LOOP; END`)
}

/**
 * A query for the role's objects in the current database that can get another owner. The new owner needs a schema before its
 * contents, and the sequence of a column moves with its table.
 */
const ownedHere = (role: string): string => `
  SELECT replace(replace(type, 'statistics object', 'statistics'), '-', ' ') AS kind, identity
  FROM pg_shdepend JOIN pg_database d ON d.oid = dbid, pg_identify_object(classid, objid, 0)
  WHERE datname = current_database() AND refobjid = ${roleId(role)} AND deptype = 'o'
    AND type NOT IN ('default acl', 'extension', 'user mapping') AND identity !~ '^pg_temp'
  ORDER BY type <> 'schema', type = 'sequence'`

/**
 * A script that runs the statements in `first`, and then gives the objects of one role in one database to another role. REASSIGN
 * OWNED would also move whole databases.
 */
export const toTransferAll = (database: string, from: string, to: string, first: readonly string[]): string =>
  toScript(`DECLARE o record; BEGIN ${[requireDatabase(database), ...first].join(' ')}
    FOR o IN ${ownedHere(from)} LOOP
      EXECUTE format('ALTER %s %s OWNER TO %I', o.kind, o.identity, ${literal(to)}); COMMIT;
    END LOOP; END`)

/**
 * Runs the statements with the privileges of the role that the query `owner` names. A cloud's master user lacks those
 * privileges, and its REVOKE would only warn. A membership that it needs lasts only until the end of the script.
 */
const asOwner = (owner: string, statements: string): string => `
  DECLARE owner name := pg_get_userbyid((${owner})); acts boolean := NOT pg_has_role(owner, 'USAGE');
    joins boolean := acts AND NOT pg_has_role(owner, CASE WHEN current_setting('server_version_num')::int < 160000 THEN 'MEMBER' ELSE 'SET' END);
  BEGIN
    IF joins THEN EXECUTE format('GRANT %I TO %I', owner, session_user); END IF;
    IF acts THEN EXECUTE format('SET LOCAL ROLE %I', owner); END IF;
    ${statements}
    IF acts THEN SET LOCAL ROLE NONE; END IF;
    IF joins THEN EXECUTE format('REVOKE %I FROM %I', owner, session_user); END IF;
  END`

/**
 * A script that revokes a privilege, such as `TEMP ON DATABASE shop`, from PUBLIC and the access levels. It first grants
 * the privilege to the other roles by name, except those whose comment shows a team member, a user to which the operator
 * has granted a role, `read`, `write` or a marker role. It also skips any group that would give the privilege back to a
 * user with an access level. `owner` is a query for the oid of the object's owner.
 */
export function toRevokeFromPublic(context: DatabaseContext, privilege: string, owner: string): string {
  const levelRoles = LEVELS.map((level) => context.catalog.roles[level].name)
  const markerOf = (id: string) => `coalesce(shobj_description(${id}, 'pg_authid'), '')`
  const closed = levelsOf(context).map((level) => identifier(context.catalog.roles[level].name))
  const close = `DECLARE keeper name; BEGIN
    FOR keeper IN SELECT rolname FROM pg_roles r WHERE NOT rolsuper AND rolname !~ '^pg_'
      AND ${markerOf('r.oid')} !~ '"memberOf"|"identity"|"is":"(read|write|notes)"'
      AND NOT EXISTS (SELECT FROM pg_auth_members WHERE pg_get_userbyid(roleid) IN (${levelRoles.map(literal).join(', ')})
        AND ${markerOf('member')} ~ '"memberOf"' AND pg_has_role(member, r.oid, 'USAGE'))
    LOOP EXECUTE ${literal(`GRANT ${privilege} TO `)} || quote_ident(keeper); END LOOP;
    REVOKE ${privilege} FROM ${['PUBLIC', ...closed].join(', ')}; END;`
  return toScript(asOwner(owner, close))
}
