/** The queries that describe what a session can do. They read only the catalog, and any user may run them. */
import {
  IS_USER_SCHEMA,
  inExtension,
  viewsReaching,
} from '../../../controllers/databases/postgresql/objects.ts'

/** The first OID of user-defined objects. Those with a lower one belong to the server itself. */
const FIRST_USER_OID = 16_384

/** The privileges that the role $1 has, according to a function such as has_table_privilege. */
const held = (test: string, object: string, privileges: string): string => `
  ARRAY(SELECT privilege FROM unnest(${privileges}) privilege WHERE ${test}($1::name, ${object}, privilege))`

const extensionOf = (catalog: string, id: string): string => `(
  SELECT extname::text FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
  WHERE classid = '${catalog}'::regclass AND objid = ${id} AND deptype = 'e')`

const ownership = (owner: string): string =>
  `CASE WHEN pg_has_role($1::name, ${owner}, 'USAGE') THEN '{ownership}'::text[] END`

/**
 * The privileges to check on a view, according to the bits of pg_relation_is_updatable. A privilege to write means
 * nothing on a view that accepts no writes.
 */
const VIEW_PRIVILEGES = `ARRAY(SELECT name FROM (VALUES ('SELECT', 0), ('UPDATE', 4), ('INSERT', 8), ('DELETE', 16)) p (name, bit),
  pg_relation_is_updatable(c.oid, true) bits WHERE bits & bit = bit)`

const RELATION_PRIVILEGES = `CASE relkind
  WHEN 'm' THEN '{SELECT}'::text[]
  WHEN 'v' THEN ${VIEW_PRIVILEGES}
  ELSE '{SELECT,INSERT,UPDATE,DELETE,TRUNCATE,REFERENCES,TRIGGER,"SELECT WITH GRANT OPTION"}' END`

const RELATION_KIND = `CASE relkind
  WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' WHEN 'S' THEN 'sequence' WHEN 'f' THEN 'foreign table' ELSE 'table' END`

/**
 * Lists the privileges of the role $1, with one row for each object, also if it has none there. `isSystem` marks the
 * server's own functions, and the views that read the catalog or an extension's table.
 */
export const GRANTS = `
  WITH relations AS MATERIALIZED (
    SELECT c.oid, relkind, relowner, format('%I.%I', nspname, relname) AS name,
      ${extensionOf('pg_class', 'c.oid')} AS extension, c.oid IN (${viewsReaching('false')}) AS is_system
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE c.oid >= ${FIRST_USER_OID} AND ${IS_USER_SCHEMA} AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S'))
  SELECT ${RELATION_KIND} AS kind, c.oid::text AS id, name, extension, is_system AS "isSystem",
    CASE relkind
      WHEN 'S' THEN ${held('has_sequence_privilege', 'c.oid', "'{USAGE,SELECT,UPDATE}'::text[]")}
      ELSE ${held('has_table_privilege', 'c.oid', RELATION_PRIVILEGES)}
    END || ${ownership('relowner')} AS privileges
  FROM relations c
  UNION ALL
  SELECT 'column', format('%s.%s', c.oid, attnum), format('%s.%I', name, attname), extension, is_system,
    ${held('has_column_privilege', 'c.oid, attnum', "'{SELECT,INSERT,UPDATE,REFERENCES}'::text[]")}
  FROM relations c JOIN pg_attribute ON attrelid = c.oid
  WHERE attacl IS NOT NULL AND NOT attisdropped
  UNION ALL
  SELECT 'schema', n.oid::text, quote_ident(nspname), ${extensionOf('pg_namespace', 'n.oid')}, false,
    ${held('has_schema_privilege', 'n.oid', "'{USAGE,CREATE}'::text[]")} || ${ownership('nspowner')}
  FROM pg_namespace n WHERE ${IS_USER_SCHEMA}
  UNION ALL
  SELECT 'function', p.oid::text, p.oid::regprocedure::text, ${extensionOf('pg_proc', 'p.oid')}, p.oid < ${FIRST_USER_OID},
    ${held('has_function_privilege', 'p.oid', "'{EXECUTE}'::text[]")} || ${ownership('proowner')}
  FROM pg_proc p WHERE p.oid >= ${FIRST_USER_OID} OR proacl IS NOT NULL
  UNION ALL
  SELECT 'type', t.oid::text, t.oid::regtype::text, ${extensionOf('pg_type', 't.oid')}, false,
    ${held('has_type_privilege', 't.oid', "'{USAGE}'::text[]")} || ${ownership('typowner')}
  FROM pg_type t WHERE t.oid >= ${FIRST_USER_OID} AND typtype IN ('e', 'd', 'r')
  UNION ALL
  SELECT 'foreign server', s.oid::text, quote_ident(srvname), NULL, false,
    ${held('has_server_privilege', 's.oid', "'{USAGE}'::text[]")}
  FROM pg_foreign_server s
  UNION ALL
  SELECT 'database', d.oid::text, quote_ident(datname), NULL, false,
    ${held('has_database_privilege', 'd.oid', "'{CREATE,TEMPORARY}'::text[]")} || ${ownership('datdba')}
  FROM pg_database d WHERE datname = current_database()`

const FUTURE_OBJECTS = `concat(
  CASE defaclobjtype WHEN 'r' THEN 'tables' WHEN 'S' THEN 'sequences' WHEN 'f' THEN 'functions' WHEN 'T' THEN 'types'
    WHEN 'n' THEN 'schemas' ELSE 'large objects' END,
  ' in ' || nullif(defaclnamespace, 0)::regnamespace)`

/**
 * Lists the traits of a session that `GRANTS` does not cover, each as a phrase that follows a username. $1 is the role
 * that the session acts as, and $2 the role whose memberships it has. $3 is true for a user that does not exist yet,
 * and will be an ordinary member of $2. `power` is set if an admin user is meant to lose the trait, and `subject` is
 * then the name to list. SET ROLE NONE gives any session the attributes and privileges of its own user, so those count
 * too.
 */
export const TRAITS = `
  WITH acting AS (SELECT * FROM pg_roles WHERE rolname = $1::name),
    session AS (SELECT * FROM pg_roles WHERE rolname = $2::name),
    own AS (SELECT * FROM session WHERE NOT $3::boolean),
    restricted AS (
      SELECT c.oid FROM pg_class c, acting
      WHERE relrowsecurity AND NOT (rolsuper OR rolbypassrls)
        AND (relforcerowsecurity OR NOT pg_has_role(acting.oid, relowner, 'USAGE')))
  SELECT 'privileges' AS topic, format('has the attribute %s', name) AS text, 'attributes' AS power, name AS subject
  FROM acting LEFT JOIN own ON true, LATERAL (VALUES
    ('SUPERUSER', acting.rolsuper OR own.rolsuper), ('BYPASSRLS', acting.rolbypassrls OR own.rolbypassrls),
    ('CREATEDB', acting.rolcreatedb OR own.rolcreatedb), ('CREATEROLE', acting.rolcreaterole OR own.rolcreaterole),
    ('REPLICATION', own.rolreplication)) attribute (name, is_set)
  WHERE is_set
  UNION ALL
  SELECT 'login', format('has CONNECTION LIMIT %s', rolconnlimit), 'attributes', 'CONNECTION LIMIT' FROM own WHERE rolconnlimit >= 0
  UNION ALL
  SELECT 'privileges', format('is a member of %I', r.rolname), 'roles', r.rolname::text
  FROM pg_roles r, acting, session
  WHERE r.oid NOT IN (acting.oid, session.oid) AND pg_has_role(session.oid, r.oid, 'MEMBER')
  UNION ALL
  SELECT 'privileges', format('has its own privileges on the %s %s', type, identity), 'own privileges', identity
  FROM pg_shdepend, pg_identify_object(classid, objid, objsubid)
  WHERE refobjid = (SELECT oid FROM own WHERE rolname <> $1::name) AND deptype IN ('a', 'o')
    AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
    AND identity !~ '^pg_(toast_)?temp' AND classid <> 'pg_default_acl'::regclass
    -- A privilege adds nothing if the role that the session acts as owns the object.
    AND NOT (deptype = 'a' AND (classid, objid) IN (
      SELECT tableoid, oid FROM pg_class WHERE pg_has_role($1::name, relowner, 'USAGE')
      UNION ALL SELECT tableoid, oid FROM pg_namespace WHERE pg_has_role($1::name, nspowner, 'USAGE')))
  UNION ALL
  SELECT 'login', format('may connect to the database %I', datname),
    CASE WHEN datname <> current_database() THEN 'databases' END, datname::text
  FROM pg_database d, session WHERE datallowconn AND has_database_privilege(session.oid, d.oid, 'CONNECT')
  UNION ALL
  SELECT 'privileges', format('owns the database %I', datname), 'databases', datname::text
  FROM pg_database, acting WHERE datname <> current_database() AND NOT datistemplate AND pg_has_role(acting.oid, datdba, 'USAGE')
  UNION ALL
  SELECT 'row-security', format('is subject to row-level security on %s', oid::regclass), NULL, NULL FROM restricted
  UNION ALL
  SELECT 'row-security', format('has the policy %I on %s', polname, polrelid::regclass), NULL, NULL
  FROM pg_policy, acting
  WHERE polrelid IN (TABLE restricted)
    AND EXISTS (SELECT FROM unnest(polroles) role WHERE CASE role WHEN 0 THEN true ELSE pg_has_role(acting.oid, role, 'USAGE') END)
  UNION ALL
  SELECT 'privileges', format('has a user mapping for the foreign server %I', srvname), NULL, NULL
  FROM pg_user_mappings, acting WHERE umuser = acting.oid
  UNION ALL
  SELECT 'privileges',
    format('grants %s on its new %s to %s', privilege_type, ${FUTURE_OBJECTS}, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC')),
    NULL, NULL
  FROM pg_default_acl, aclexplode(defaclacl), acting
  WHERE defaclrole = acting.oid AND grantee <> acting.oid
    -- The operator maintains those of the access levels.
    AND coalesce(shobj_description(grantee, 'pg_authid'), '') NOT LIKE '{"mintonce":{"database":%'
  UNION ALL
  SELECT 'privileges', format('gets %s on the new %s of %s', privilege_type, ${FUTURE_OBJECTS}, defaclrole::regrole),
    'future objects', pg_get_userbyid(defaclrole)::text
  FROM pg_default_acl, aclexplode(defaclacl), acting
  WHERE grantee <> defaclrole AND defaclrole <> acting.oid
    AND CASE grantee WHEN 0 THEN false ELSE pg_has_role(acting.oid, grantee, 'USAGE') END`

/** Those of the schemas $2 that the role $1 can use, in order. */
export const USABLE_SCHEMAS = `
  SELECT nspname AS name
  FROM unnest($2::text[]) WITH ORDINALITY path (name, position) JOIN pg_namespace n ON nspname = name
  WHERE has_schema_privilege($1::name, n.oid, 'USAGE') GROUP BY nspname ORDER BY min(position)`

/**
 * Patterns for `session_user` and `current_user` as the server stores them in a parsed expression: as a keyword, or as
 * a call of the function with that OID. Unlike pg_get_expr, a search of the stored form takes no locks. A string, such
 * as the name of a setting, is stored as its bytes.
 */
const SESSION_USER = `SQLVALUEFUNCTION :op 12 |:funcid (746|6311) | ${Buffer.from('session_authorization').join(' ')} `
const CURRENT_USER = 'SQLVALUEFUNCTION :op (9|10|11) |:funcid (710|745) '

/**
 * The stored code whose result can depend on a user's name. For `current_user`, only code that can filter rows counts.
 * A default or a trigger merely records the name.
 */
export const USERNAME_READERS = `
  WITH code (name, filters_rows, tree) AS (
    SELECT format('the policy %I on %s', polname, polrelid::regclass), true, concat(polqual, polwithcheck) FROM pg_policy
    UNION ALL
    SELECT format('the view or rule %s', ev_class::regclass), true, concat(ev_action, ev_qual)
    FROM pg_rewrite WHERE ev_class >= ${FIRST_USER_OID} AND NOT ${inExtension('pg_class', 'ev_class')}
    UNION ALL
    SELECT format('a column default of %s', adrelid::regclass), false, adbin::text FROM pg_attrdef
    UNION ALL
    SELECT format('the constraint %I', conname), false, conbin::text FROM pg_constraint WHERE oid >= ${FIRST_USER_OID}
    UNION ALL
    SELECT format('the trigger %I on %s', tgname, tgrelid::regclass), false, tgqual::text FROM pg_trigger
    UNION ALL
    SELECT format('the domain %s', oid::regtype), false, typdefaultbin::text FROM pg_type WHERE typdefaultbin IS NOT NULL
  ), functions AS (
    SELECT format('the function %s', oid::regprocedure) AS name, prosrc AS source, concat(prosqlbody, proargdefaults) AS tree,
      prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype) AND NOT prosecdef AS filters_rows
    FROM pg_proc p WHERE oid >= ${FIRST_USER_OID} AND NOT ${inExtension('pg_proc', 'p.oid')})
  SELECT name, 'session_user' AS reads FROM code WHERE tree ~ '${SESSION_USER}'
  UNION
  SELECT name, 'current_user' FROM code WHERE filters_rows AND tree ~ '${CURRENT_USER}'
  UNION
  SELECT name, 'session_user' FROM functions
  WHERE source ~* '[[:<:]](session_user|system_user|session_authorization)[[:>:]]' OR tree ~ '${SESSION_USER}'
  UNION
  SELECT name, 'current_user' FROM functions
  WHERE filters_rows AND (source ~* '[[:<:]](current_user|current_role|getpgusername)[[:>:]]' OR tree ~ '${CURRENT_USER}')
  ORDER BY 1`
