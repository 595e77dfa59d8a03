/** The text of handover.sql. Only its first statement has names from the database, so the rest is the same for all. */

import { writeDatabaseMarker } from '../../operator/servers/ownership-marker.ts'
import { roleNameOf } from '../../operator/servers/postgresql/level-roles.ts'
import { SAFE_SEARCH_PATH } from '../../operator/servers/postgresql/printed-sql.ts'
import { DEFINER_CODE } from '../../operator/servers/postgresql/privileged-code.ts'
import { MOVE } from './handover-move.ts'
import { quoteText } from './quote.ts'

const INTRODUCTION = `-- Written by "mintonce import". Run it with psql in the application's database, as the administrator named below or as a superuser.
--
-- It gives that administrator's objects in this one database to a role that cannot log in. The administrator keeps its
-- rights, and the application can keep running: each object moves in its own transaction, which waits at most 200 ms for a lock.
-- You can interrupt it and run it again. Do so after a restore, and whenever the administrator has created more objects.
\\set ON_ERROR_STOP on
\\set QUIET on
\\set SHOW_CONTEXT never
SET client_encoding = 'UTF8';
${SAFE_SEARCH_PATH}
SET statement_timeout = 0;
SET lock_timeout = '200ms';
SET jit = off;`

const CHECK = `-- Stop while code runs with the administrator's rights. If it touched a moved table, the new owner could get those rights.
DO $$
DECLARE
  code text;
BEGIN
  SELECT string_agg(CASE kind WHEN 'routine' THEN format('ALTER ROUTINE %s SECURITY INVOKER;', name)
    ELSE format('ALTER EVENT TRIGGER %s DISABLE;', name) END, E'\\n' ORDER BY name) INTO code
  FROM (${DEFINER_CODE}) found, names
  WHERE pg_get_userbyid(owner) = old_owner;
  IF code IS NOT NULL THEN
    RAISE 'Nothing has moved, because this database has code that runs as the administrator.'
      USING DETAIL = E'Give that code another owner. Or, if only the application needs it, run this and start again:\\n${SAFE_SEARCH_PATH}\\n' || code,
        HINT = 'A routine then moves with the rest, and you can make it SECURITY DEFINER again.';
  END IF;
END $$;`

const CREATE_OWNER = `-- Create the new owner as the operator would. The administrator joins it, and so keeps its rights on all that moves.
DO $$
DECLARE
  n names := names FROM names;
  has_options boolean := current_setting('server_version_num')::int >= 160000;
  other text;
BEGIN
  IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = n.new_owner) THEN
    EXECUTE format('CREATE ROLE %1$I NOLOGIN; COMMENT ON ROLE %1$I IS %2$L', n.new_owner, n.note);
  ELSIF (SELECT shobj_description(oid, 'pg_authid') FROM pg_roles WHERE rolname = n.new_owner) IS DISTINCT FROM n.note THEN
    RAISE 'The role % exists, and mintonce did not create it. Rename that role.', quote_ident(n.new_owner);
  END IF;
  -- A superuser joins too, so that its members keep their rights.
  IF NOT pg_has_role(n.old_owner, n.new_owner, 'USAGE') OR NOT EXISTS (SELECT FROM pg_auth_members
    WHERE (pg_get_userbyid(roleid), pg_get_userbyid(member)) = (n.new_owner, n.old_owner)) THEN
    EXECUTE format('GRANT %I TO %I', n.new_owner, n.old_owner) || CASE WHEN has_options THEN ' WITH INHERIT TRUE, SET TRUE' ELSE '' END;
  END IF;
  IF NOT pg_has_role(n.old_owner, n.new_owner, 'USAGE') THEN
    RAISE 'The administrator would lose its tables. Run first: ALTER ROLE % INHERIT;', quote_ident(n.old_owner);
  END IF;
  IF has_options AND NOT pg_has_role(n.operator_login, n.new_owner, 'MEMBER WITH ADMIN OPTION') THEN
    EXECUTE format('GRANT %I TO %I WITH ADMIN TRUE, INHERIT FALSE, SET TRUE', n.new_owner, n.operator_login);
  END IF;
  -- The application could use the tables of these roles too.
  FOREACH other IN ARRAY n.other_owners LOOP
    IF pg_has_role(n.old_owner, other, 'USAGE') AND NOT pg_has_role(n.new_owner, other, 'USAGE') THEN
      EXECUTE format('GRANT %I TO %I', other, n.new_owner);
    END IF;
  END LOOP;
  EXECUTE format('GRANT ALL ON DATABASE %I TO %I', current_database(), n.new_owner);
END $$;`

const COPY_SETTINGS = `-- Copy the administrator's settings, which the operator passes on to each new user. A setting that the new owner has stays.
DO $$
DECLARE
  n names := names FROM names;
  has_own_schema boolean := EXISTS (SELECT FROM pg_namespace WHERE nspname = n.old_owner);
  setting record;
BEGIN
  FOR setting IN
    WITH stored AS (
      SELECT CASE setrole WHEN 0 THEN '' ELSE pg_get_userbyid(setrole) END AS role, setdatabase <> 0 AS is_local,
        name, substr(entry, length(name) + 2) AS value
      FROM pg_db_role_setting, unnest(setconfig) entry, split_part(entry, '=', 1) name
      WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
    ), wanted AS (
      SELECT name, value, CASE WHEN is_local THEN 1 ELSE 2 END AS rank FROM stored WHERE role = n.old_owner
      -- In a search_path from anywhere else, "$user" would now mean another schema.
      UNION ALL SELECT name, value, 3 FROM stored WHERE role = '' AND name = 'search_path' AND has_own_schema
      UNION ALL SELECT name, reset_val, 4 FROM pg_settings WHERE name = 'search_path' AND has_own_schema
    )
    SELECT DISTINCT ON (name) name,
      CASE WHEN name IN ('search_path', 'temp_tablespaces', 'session_preload_libraries', 'local_preload_libraries')
        THEN coalesce((SELECT string_agg(quote_literal(CASE WHEN item = '$user' AND has_own_schema THEN n.old_owner ELSE item END), ', ')
          FROM regexp_matches(value, '"((?:[^"]|"")*)"|([^,[:space:]]+)', 'g') m,
            coalesce(replace(m[1], '""', '"'), lower(m[2])) item), '''''')
        ELSE quote_literal(value) END AS value
    FROM wanted
    WHERE name NOT IN ('role', 'session_authorization') AND name NOT IN (SELECT name FROM stored WHERE role = n.new_owner)
    ORDER BY name, rank
  LOOP
    BEGIN
      EXECUTE format('ALTER ROLE %I IN DATABASE %I SET %s = %s', n.new_owner, current_database(),
        (SELECT string_agg(quote_ident(part), '.') FROM unnest(string_to_array(setting.name, '.')) part), setting.value);
    EXCEPTION WHEN insufficient_privilege THEN
      RAISE WARNING 'Only a superuser can copy the setting % to %.', setting.name, quote_ident(n.new_owner);
    END;
  END LOOP;
END $$;`

const REPORT = `-- Name what stays with the administrator.
DO $$
DECLARE
  n names := names FROM names;
  kept record;
BEGIN
  FOR kept IN
    SELECT what, count(*) AS count, array_to_string((array_agg(name ORDER BY name))[1:20], ', ') AS names FROM (
      SELECT CASE WHEN relkind IN ('v', 'm') THEN 'Views that would lose rows or rights'
        ELSE 'Foreign tables, tables with rules that reach the catalog, and new tables' END, name
      FROM relations WHERE relkind <> 'S'
      UNION ALL SELECT 'Routines that only a superuser may create', objid::regprocedure::text
      FROM owned WHERE classid = 'pg_proc'::regclass
      UNION ALL SELECT 'Extensions, with their objects', quote_ident(extname) FROM pg_extension
      WHERE pg_get_userbyid(extowner) = n.old_owner AND extname <> 'plpgsql'
      UNION ALL SELECT 'Publications', quote_ident(pubname) FROM pg_publication WHERE pg_get_userbyid(pubowner) = n.old_owner
      UNION SELECT 'Default privileges, which do not apply to what the new owner creates, for', grantee::regrole::text
      FROM pg_default_acl, aclexplode(defaclacl) WHERE pg_get_userbyid(defaclrole) = n.old_owner AND grantee NOT IN (0, defaclrole)
    ) found (what, name) GROUP BY what ORDER BY what
  LOOP
    RAISE NOTICE 'Left with %. %: %', quote_ident(n.old_owner), kept.what,
      kept.names || CASE WHEN kept.count > 20 THEN format(' and %s more', kept.count - 20) ELSE '' END;
  END LOOP;
END $$;`

interface Names {
  /** The AccountSet's first database, after which its roles are named. */
  readonly database: string
  readonly administrator: string
  /** The operator's. */
  readonly login: string
  /** The ordinary roles that own objects here too. */
  readonly otherOwners: readonly string[]
}

function declareNames({ database, administrator, login, otherOwners }: Names): string {
  const names = {
    old_owner: administrator,
    new_owner: roleNameOf(database, 'owner'),
    read_role: roleNameOf(database, 'read'),
    write_role: roleNameOf(database, 'write'),
    mark_role: roleNameOf(database, 'notes'),
    operator_login: login,
    database,
    note: writeDatabaseMarker({ database, is: 'owner' }),
  }
  const columns = Object.entries(names).map(([column, name]) => `  ${quoteText(name)}::text AS ${column},`)
  const others = `  ARRAY[${otherOwners.map(quoteText).join(', ')}]::text[] AS other_owners;`
  return ['CREATE TEMP VIEW names AS SELECT', ...columns, others].join('\n')
}

export const writeHandover = (names: Names): string =>
  `${[INTRODUCTION, declareNames(names), CHECK, CREATE_OWNER, COPY_SETTINGS, MOVE, REPORT].join('\n\n')}\n`
