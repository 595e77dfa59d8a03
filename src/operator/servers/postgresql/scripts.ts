/** The SQL that a message prints. Each script is complete for any number of objects, and keeps the application working. */
import { identifier, literal } from './client.ts'
import type { Group } from './findings.ts'
import { type Grant, KINDS, PRIVILEGES } from './grant-statements.ts'
import type { Job } from './level-grants.ts'
import { isGranted, RELATION_NAME, RELATIONS } from './objects.ts'
import { LEVELS, type Level, levelsOf, type Site } from './site.ts'

/** A DO statement on one line. No name in `body` can end its quotes. */
function toScript(body: string): string {
  let tag = '$$'
  for (let count = 1; body.includes(tag); count++) tag = `$sql${count}$`
  return `DO ${tag} ${body.trim().replace(/\n\s*/g, ' ')} ${tag};`
}

const NAMED_OBJECTS = 5

/** The SQL that gives a level the relations that meet the condition. Undefined if none is left. */
export async function toShow(
  site: Site,
  level: Level,
  condition: string,
  [group]: readonly Group[],
): Promise<string | undefined> {
  const role = identifier(site.catalog.roles[level].name)
  const onTables: Grant = [`GRANT ${PRIVILEGES[level].TABLE} ON TABLE`, `TO ${role}`]
  const onSequences: Grant = [`GRANT ${PRIVILEGES[level].SEQUENCE} ON SEQUENCE`, `TO ${role}`]
  if ((group?.count ?? 0) > NAMED_OBJECTS)
    return toLoop({ condition, onTables: [onTables], onSequences: [onSequences] }, role)

  const objects = await site.query<{ name: string; schema: string; relkind: string }>(
    `SELECT ${RELATION_NAME} AS name, quote_ident(nspname) AS schema, relkind FROM ${RELATIONS} AND ${condition} ORDER BY 1`,
  )
  if (objects.length === 0) return undefined
  const schemas = [...new Set(objects.map(({ schema }) => schema))]
  const grants = objects.map(({ name, relkind }) =>
    (relkind === 'S' ? onSequences : onTables).join(` ${name} `),
  )
  return `GRANT USAGE ON SCHEMA ${schemas.join(', ')} TO ${role}; ${grants.join('; ')};`
}

export const toJobScript = (site: Site, job: Job): string =>
  toLoop(
    job,
    levelsOf(site)
      .map((level) => identifier(site.catalog.roles[level].name))
      .join(', '),
  )

/** One object in each transaction, behind a lock, so that it disturbs the application as little as the operator does. */
function toLoop({ condition, onTables, onSequences }: Job, grantees: string): string {
  const toText = (grants: readonly Grant[]) => {
    const statements = grants.map(([before, after]) => `${before} %1$s ${after.replaceAll('%', '%%')}`)
    return literal(
      [...statements, `GRANT USAGE ON SCHEMA %2$I TO ${grantees.replaceAll('%', '%%')}`].join('; '),
    )
  }
  return toScript(`DECLARE o record; BEGIN
    FOR o IN SELECT ${RELATION_NAME} AS name, nspname, relkind FROM ${RELATIONS} AND ${condition} LOOP
      IF o.relkind IN ('r', 'p') THEN EXECUTE format('LOCK ONLY %s IN ROW EXCLUSIVE MODE', o.name); END IF;
      EXECUTE format(CASE o.relkind WHEN 'S' THEN ${toText(onSequences)} ELSE ${toText(onTables)} END, o.name, o.nspname);
      COMMIT;
    END LOOP; END`)
}

/** DROP OWNED would be shorter, but it also takes away CONNECT on the other databases. */
export function toRevokeAll(role: string): string {
  const from = (statement: string) => `EXECUTE format('${statement} FROM %I', o.name, ${literal(role)});`
  return toScript(`DECLARE o record; BEGIN
    FOR o IN SELECT DISTINCT defaclrole::regrole::text AS name FROM pg_default_acl WHERE ${isGranted('defaclacl', role)} LOOP
      ${KINDS.map((kind) => from(`ALTER DEFAULT PRIVILEGES FOR ROLE %s REVOKE ALL ON ${kind}S`)).join(' ')} END LOOP;
    FOR o IN SELECT c.oid::regclass::text AS name, relkind FROM pg_class c WHERE ${isGranted('relacl', role)} LOOP
      IF o.relkind IN ('r', 'p') THEN EXECUTE format('LOCK ONLY %s IN ROW EXCLUSIVE MODE', o.name); END IF;
      ${from('REVOKE ALL ON %s')} COMMIT; END LOOP;
    FOR o IN SELECT quote_ident(nspname) AS name FROM pg_namespace WHERE ${isGranted('nspacl', role)} LOOP
      ${from('REVOKE ALL ON SCHEMA %s')} END LOOP; END`)
}

/**
 * Runs the statements with the rights of the role that the query `owner` names. A cloud's master user lacks those rights,
 * and its REVOKE would do nothing but warn. A membership that it needs ends with the script.
 */
const asOwner = (owner: string, statements: string): string => `
  DECLARE owner name := pg_get_userbyid((${owner})); acts boolean := NOT pg_has_role(owner, 'USAGE');
    joins boolean := acts AND NOT pg_has_role(owner, CASE WHEN current_setting('server_version_num')::int < 160000 THEN 'MEMBER' ELSE 'SET' END);
  BEGIN
    IF joins THEN EXECUTE format('GRANT %I TO SESSION_USER', owner); END IF;
    IF acts THEN EXECUTE format('SET LOCAL ROLE %I', owner); END IF;
    ${statements}
    IF acts THEN SET LOCAL ROLE NONE; END IF;
    IF joins THEN EXECUTE format('REVOKE %I FROM SESSION_USER', owner); END IF;
  END`

/**
 * Takes a right away from PUBLIC and the levels, such as `TEMP ON DATABASE shop`. Every other role that is there now gets
 * it by name first. A group of a level's user would hand it back, so only that group's other members get it.
 * `owner` is a query for the oid of the object's owner.
 */
export function toClose(site: Site, right: string, owner: string): string {
  const levelRoles = LEVELS.map((level) => site.catalog.roles[level].name)
  const noteOf = (id: string) => `coalesce(shobj_description(${id}, 'pg_authid'), '')`
  const closed = levelsOf(site).map((level) => identifier(site.catalog.roles[level].name))
  const close = `DECLARE keeper name; BEGIN
    FOR keeper IN SELECT rolname FROM pg_roles r WHERE NOT rolsuper AND rolname !~ '^pg_'
      AND ${noteOf('r.oid')} !~ '"memberOf"|"identity"|"is":"(read|write|notes)"'
      AND NOT EXISTS (SELECT FROM pg_auth_members WHERE pg_get_userbyid(roleid) IN (${levelRoles.map(literal).join(', ')})
        AND ${noteOf('member')} ~ '"memberOf"' AND pg_has_role(member, r.oid, 'USAGE'))
    LOOP EXECUTE ${literal(`GRANT ${right} TO `)} || quote_ident(keeper); END LOOP;
    REVOKE ${right} FROM ${['PUBLIC', ...closed].join(', ')}; END;`
  return toScript(asOwner(owner, close))
}
