/**
 * SQL that finds the code that runs with more privileges than its caller has. Messages print some of it, so it has no
 * parameters. `p` is a row of pg_proc, and an oid below 16384 belongs to a built-in object.
 */
import { inExtension, isAdministrative } from './objects.ts'

/**
 * A query for the `kind`, `owner` and `name` of each SECURITY DEFINER routine and enabled event trigger outside
 * extensions.
 */
export const DEFINER_CODE = `SELECT 'routine' AS kind, proowner AS owner, p.oid::regprocedure::text AS name FROM pg_proc p
    WHERE prosecdef AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = p.tableoid AND objid = p.oid AND deptype = 'e')
    UNION ALL SELECT 'event trigger', evtowner, quote_ident(evtname) FROM pg_event_trigger e
    WHERE evtenabled <> 'D' AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = e.tableoid AND objid = e.oid AND deptype = 'e')`

/** A condition on the function `p`: it runs as an admin, and no extension has installed it. */
export const IS_ADMIN_DEFINER = `p.oid >= 16384 AND prosecdef AND ${isAdministrative('proowner')} AND NOT ${inExtension('pg_proc', 'p.oid')}`

/**
 * A condition on the function `run`: it runs as an admin or uses an untrusted language, and no extension has installed
 * it. Aggregates and the constructors of range types are excluded, because the server itself creates them in such a
 * language.
 */
const RUNS_PRIVILEGED = `run.oid >= 16384 AND run.prokind <> 'a'
  AND (run.prosecdef AND ${isAdministrative('run.proowner')} OR run.prolang IN (SELECT oid FROM pg_language WHERE NOT lanpltrusted))
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = run.tableoid AND objid = run.oid AND deptype IN ('e', 'i'))`

/**
 * A condition on `p`: its caller gets an admin's privileges, or those of the server's process. The caller of an aggregate
 * needs no privilege on the functions behind it.
 */
export const IS_PRIVILEGED = `p.oid >= 16384 AND EXISTS (SELECT FROM pg_proc run
  WHERE run.oid = ANY(p.oid || ARRAY(SELECT refobjid FROM pg_depend WHERE p.prokind = 'a' AND (classid, objid, refclassid) = (p.tableoid, p.oid, p.tableoid)))
    AND ${RUNS_PRIVILEGED})`

/**
 * A condition on a function: it resolves names at run time, as any function that is not compiled code can. That includes
 * a body with BEGIN ATOMIC. Its own names are bound, but the triggers and functions that it runs use the caller's
 * search_path.
 */
const RESOLVES_NAMES = "prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('c', 'internal'))"

/**
 * A condition on a function: its search_path ends with pg_temp. Otherwise, it finds a session's temporary table or type
 * before the intended one.
 */
const ENDS_WITH_TEMP = `EXISTS (SELECT FROM unnest(proconfig) setting
  WHERE setting ~ '^search_path=(.*, *)?(pg_temp|"pg_temp")$' AND setting !~ 'pg_temp.*pg_temp')`

/**
 * A condition on a function: a role that is not an admin can create objects in a schema on its search_path, or can create
 * such a schema because it is missing. That role could overload what the function calls.
 */
const SEARCHES_WRITABLE_SCHEMA = `EXISTS (
  SELECT FROM unnest(proconfig) setting, regexp_matches(substr(setting, 13), '"((?:[^"]|"")+)"|([^", ]+)', 'g') item
    LEFT JOIN pg_namespace searched ON searched.nspname = coalesce(replace(item[1], '""', '"'), item[2]), pg_roles creator
  WHERE CASE WHEN NOT starts_with(setting, 'search_path=') OR item[2] IN ('pg_catalog', 'pg_temp') OR creator.rolname ~ '^pg_' THEN FALSE
    WHEN coalesce(has_schema_privilege(creator.oid, searched.oid, 'CREATE'), has_database_privilege(creator.oid, current_database(), 'CREATE'))
    THEN NOT ${isAdministrative('creator.oid')} END)`

/** A condition on `p`: a role that is not an admin could make it use that role's objects. */
export const HAS_UNSAFE_PATH = `${RESOLVES_NAMES} AND (NOT ${ENDS_WITH_TEMP} OR ${SEARCHES_WRITABLE_SCHEMA})`

/** A condition on `p`: a trigger, constraint, default or index of a table `t` that meets the condition calls it. */
const isCalledByTable = (condition: string): string => `p.oid IN (
  SELECT called.refobjid FROM pg_depend called JOIN pg_depend part USING (classid, objid) JOIN pg_class t ON t.oid = part.refobjid
  WHERE called.refclassid = 'pg_proc'::regclass AND called.refobjid >= 16384 AND part.refclassid = 'pg_class'::regclass AND ${condition})`

/** A condition on the table `t`: it has a cascading foreign key, which changes the table with its owner's privileges. */
const HAS_CASCADE = `t.oid IN (SELECT conrelid FROM pg_constraint
  WHERE contype = 'f' AND (confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd')))`

/**
 * The functions, as `p`, through which an access level with temporary tables could run code with an owner's
 * privileges.
 */
export function openFunctionsFor(level: 'read' | 'write'): string {
  const runsAsOwner = level === 'write' ? `(prosecdef OR ${isCalledByTable(HAS_CASCADE)})` : 'prosecdef'
  return `pg_proc p WHERE p.oid >= 16384 AND ${runsAsOwner} AND ${RESOLVES_NAMES} AND NOT ${ENDS_WITH_TEMP}`
}

/** The functions, as `p`, that a write to an admin's table can run as an admin, and that the writer could hijack. */
export const HIJACKABLE_BY_WRITES = `pg_proc p WHERE p.oid >= 16384
  AND CASE WHEN ${isCalledByTable(`${HAS_CASCADE} AND ${isAdministrative('t.relowner')}`)}
      OR (prosecdef AND ${isAdministrative('proowner')} AND ${isCalledByTable(isAdministrative('t.relowner'))})
    THEN ${HAS_UNSAFE_PATH} END`
