-- Written by "mintonce import". Run it with psql in the application's database, as the admin user named below or as a superuser.
--
-- It transfers that user's objects in this one database to a role that cannot log in. The admin user keeps its privileges,
-- and the application can keep running: each object moves in its own transaction, which waits at most 200 ms for a lock.
-- You can interrupt it and run it again. Do so after a restore, and whenever the admin user has created more objects.
--
--   1. Names                 The only part that differs from one database to the next
--   2. Safety check          Stops before any change if code runs as the admin user
--   3. The new owner         Creates the role
--   4. Settings              Copies the admin user's settings to it
--   5. The objects           Temporary views and functions that describe what moves
--   6. The steps             One temporary view for each step, with one row for each transaction
--   7. Running the steps
--   8. Report                Lists what stays with the admin user
\set ON_ERROR_STOP on
\set QUIET on
\set SHOW_CONTEXT never
SET client_encoding = 'UTF8';
SET search_path = pg_catalog, pg_temp;
SET statement_timeout = 0;
SET lock_timeout = '200ms';
SET jit = off;


-- 1. Names

CREATE TEMP VIEW names AS SELECT
  :'old_owner'::text AS old_owner,
  :'new_owner'::text AS new_owner,
  :'read_role'::text AS read_role,
  :'write_role'::text AS write_role,
  -- A grant to this role marks an object whose access levels have received their privileges.
  :'marker_role'::text AS marker_role,
  -- The user that the AccountSet operator connects as.
  :'operator_user'::text AS operator_user,
  :'database'::text AS database,
  -- The comment by which the operator recognizes the new owner as its own role.
  :'ownership_marker'::text AS ownership_marker,
  -- The ordinary roles that also own objects in this database.
  ARRAY[:other_owners]::text[] AS other_owners;


-- 2. Safety check

-- If code that runs as the admin user touched a moved table, the new owner could obtain the admin user's privileges.
DO $$
DECLARE
  fix text;
BEGIN
  SELECT string_agg(
    CASE kind
      WHEN 'routine' THEN format('ALTER ROUTINE %s SECURITY INVOKER;', name)
      ELSE format('ALTER EVENT TRIGGER %s DISABLE;', name)
    END,
    E'\n' ORDER BY name)
  INTO fix
  FROM names, (
    SELECT 'routine' AS kind, proowner AS owner, p.oid::regprocedure::text AS name
    FROM pg_proc p
    WHERE prosecdef
      AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = p.tableoid AND objid = p.oid AND deptype = 'e')
    UNION ALL
    SELECT 'event trigger', evtowner, quote_ident(evtname)
    FROM pg_event_trigger e
    WHERE evtenabled <> 'D'
      AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = e.tableoid AND objid = e.oid AND deptype = 'e')
  ) definer_code
  WHERE pg_get_userbyid(owner) = old_owner;

  IF fix IS NOT NULL THEN
    RAISE 'Nothing has moved, because this database has code that runs as the administrator.'
      USING
        DETAIL = E'Give that code another owner. Or, if only the application needs it, run this and start again:\nSET search_path = pg_catalog, pg_temp;\n' || fix,
        HINT = 'A routine then moves with the rest, and you can make it SECURITY DEFINER again.';
  END IF;
END $$;


-- 3. The new owner

DO $$
DECLARE
  n names := names FROM names;
  has_grant_options boolean := current_setting('server_version_num')::int >= 160000;
  other_owner text;
BEGIN
  -- Create the role as the operator would.
  IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = n.new_owner) THEN
    EXECUTE format('CREATE ROLE %1$I NOLOGIN; COMMENT ON ROLE %1$I IS %2$L', n.new_owner, n.ownership_marker);
  ELSIF (SELECT shobj_description(oid, 'pg_authid') FROM pg_roles WHERE rolname = n.new_owner) IS DISTINCT FROM n.ownership_marker THEN
    RAISE 'The role % exists, and mintonce did not create it. Rename that role.', quote_ident(n.new_owner);
  END IF;

  -- The admin user becomes a member, which preserves its privileges on everything that moves. A superuser does too,
  -- because its own members do not inherit its attributes.
  IF NOT pg_has_role(n.old_owner, n.new_owner, 'USAGE')
    OR NOT EXISTS (SELECT FROM pg_auth_members WHERE (pg_get_userbyid(roleid), pg_get_userbyid(member)) = (n.new_owner, n.old_owner))
  THEN
    EXECUTE format('GRANT %I TO %I', n.new_owner, n.old_owner)
      || CASE WHEN has_grant_options THEN ' WITH INHERIT TRUE, SET TRUE' ELSE '' END;
  END IF;
  IF NOT pg_has_role(n.old_owner, n.new_owner, 'USAGE') THEN
    RAISE 'The administrator would lose its tables. Run first: ALTER ROLE % INHERIT;', quote_ident(n.old_owner);
  END IF;

  -- The operator must be able to grant the role to the application's new users.
  IF has_grant_options AND NOT pg_has_role(n.operator_user, n.new_owner, 'MEMBER WITH ADMIN OPTION') THEN
    EXECUTE format('GRANT %I TO %I WITH ADMIN TRUE, INHERIT FALSE, SET TRUE', n.new_owner, n.operator_user);
  END IF;

  -- As the admin user, the application could also use the tables of these roles.
  FOREACH other_owner IN ARRAY n.other_owners LOOP
    IF pg_has_role(n.old_owner, other_owner, 'USAGE') AND NOT pg_has_role(n.new_owner, other_owner, 'USAGE') THEN
      EXECUTE format('GRANT %I TO %I', other_owner, n.new_owner);
    END IF;
  END LOOP;

  EXECUTE format('GRANT ALL ON DATABASE %I TO %I', current_database(), n.new_owner);
END $$;


-- 4. Settings

-- The operator copies the new owner's settings to each new user. A setting that the new owner already has is kept.
DO $$
DECLARE
  n names := names FROM names;
  has_own_schema boolean := EXISTS (SELECT FROM pg_namespace WHERE nspname = n.old_owner);
  setting record;
  quoted_name text;
  quoted_value text;
BEGIN
  FOR setting IN
    WITH stored AS (
      SELECT
        CASE setrole WHEN 0 THEN '' ELSE pg_get_userbyid(setrole) END AS role,
        setdatabase <> 0 AS is_for_database,
        name,
        substr(entry, length(name) + 2) AS value
      FROM pg_db_role_setting, unnest(setconfig) entry, split_part(entry, '=', 1) name
      WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
    ), candidates (name, value, precedence) AS (
      SELECT name, value, CASE WHEN is_for_database THEN 1 ELSE 2 END FROM stored WHERE role = n.old_owner
      -- The search_path of the database or the server is copied too if "$user" in it would now mean another schema.
      UNION ALL SELECT name, value, 3 FROM stored WHERE role = '' AND name = 'search_path' AND has_own_schema
      UNION ALL SELECT name, reset_val, 4 FROM pg_settings WHERE name = 'search_path' AND has_own_schema
    )
    SELECT DISTINCT ON (name) name, value
    FROM candidates
    WHERE name NOT IN ('role', 'session_authorization')
      AND name NOT IN (SELECT name FROM stored WHERE role = n.new_owner)
    ORDER BY name, precedence
  LOOP
    SELECT string_agg(quote_ident(part), '.') INTO quoted_name FROM unnest(string_to_array(setting.name, '.')) part;

    IF setting.name IN ('search_path', 'temp_tablespaces', 'session_preload_libraries', 'local_preload_libraries') THEN
      -- These settings are lists of identifiers, and each item needs its own quotes.
      SELECT string_agg(quote_literal(CASE WHEN item = '$user' AND has_own_schema THEN n.old_owner ELSE item END), ', ')
      INTO quoted_value
      FROM regexp_matches(setting.value, '"((?:[^"]|"")*)"|([^,[:space:]]+)', 'g') m,
        coalesce(replace(m[1], '""', '"'), lower(m[2])) item;
    ELSE
      quoted_value := quote_literal(setting.value);
    END IF;

    BEGIN
      EXECUTE format('ALTER ROLE %I IN DATABASE %I SET %s = %s',
        n.new_owner, current_database(), quoted_name, coalesce(quoted_value, quote_literal('')));
    EXCEPTION WHEN insufficient_privilege THEN
      RAISE WARNING 'Only a superuser can copy the setting % to %.', setting.name, quote_ident(n.new_owner);
    END;
  END LOOP;
END $$;


-- 5. The objects

-- The admin user's objects, except those of the server itself (with an OID below 16384) and those of extensions.
CREATE TEMP VIEW owned AS
  SELECT classid, objid, schema
  FROM (
    SELECT tableoid, oid, nspowner, oid FROM pg_namespace
    UNION ALL SELECT tableoid, oid, relowner, relnamespace FROM pg_class WHERE relkind IN ('r', 'p', 'f', 'S', 'v', 'm')
    UNION ALL SELECT tableoid, oid, typowner, typnamespace FROM pg_type
      WHERE typtype IN ('e', 'd', 'r')
        OR (typtype = 'm' AND current_setting('server_version_num')::int < 170000)
        OR (typtype = 'c' AND (SELECT relkind FROM pg_class WHERE oid = typrelid) = 'c')
    UNION ALL SELECT tableoid, oid, proowner, pronamespace FROM pg_proc
    UNION ALL SELECT tableoid, oid, stxowner, stxnamespace FROM pg_statistic_ext
    UNION ALL SELECT tableoid, oid, collowner, collnamespace FROM pg_collation
    UNION ALL SELECT tableoid, oid, cfgowner, cfgnamespace FROM pg_ts_config
    UNION ALL SELECT tableoid, oid, dictowner, dictnamespace FROM pg_ts_dict
    UNION ALL SELECT tableoid, oid, oprowner, oprnamespace FROM pg_operator
  ) found (classid, objid, owner, schema)
  WHERE owner = (SELECT oid FROM pg_roles, names WHERE rolname = old_owner)
    AND objid >= 16384
    AND schema NOT IN (SELECT oid FROM pg_namespace WHERE nspname ~ '^(pg_|information_schema$)')
    AND (SELECT true FROM pg_depend d WHERE (d.classid, d.objid, deptype) = (found.classid, found.objid, 'e') LIMIT 1) IS NULL;

-- Views and rules that read the catalog, a foreign table or an extension's table, directly or through other views.
-- They could reveal every password verifier, so they are neither moved nor granted.
CREATE TEMP VIEW reaching_catalog AS
  WITH RECURSIVE uses AS (
    SELECT DISTINCT ev_class AS rel, m[1]::oid AS used
    FROM pg_rewrite, regexp_matches(ev_action::text || ev_qual::text, ':relid ([0-9]+)', 'g') m
    WHERE ev_class >= 16384 AND m[1]::oid NOT IN (0, ev_class)
  ), unsafe AS (
    SELECT rel
    FROM uses JOIN pg_class target ON target.oid = used
    WHERE used < 16384
      OR relkind = 'f'
      OR EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = used AND deptype = 'e')
    UNION
    SELECT uses.rel FROM uses JOIN unsafe ON used = unsafe.rel
  )
  SELECT rel FROM unsafe;

-- Unlike a cast to regclass, this also names a table that a migration has just dropped.
CREATE FUNCTION pg_temp.name_of(relation oid) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT format('%I.%I', nspname, relname)
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE c.oid = relation
$$;

-- The admin user's tables, views and sequences.
CREATE TEMP VIEW relations AS
  SELECT
    oid,
    pg_temp.name_of(oid) AS name,
    relkind,
    relacl,
    relkind <> 'f' AND oid NOT IN (TABLE reaching_catalog) AS is_safe,
    -- The table to which a sequence belongs. The two move together.
    (SELECT refobjid
      FROM pg_depend d
      WHERE relkind = 'S' AND (d.classid, d.objid, refclassid) = (c.tableoid, c.oid, c.tableoid) AND deptype IN ('a', 'i')
      LIMIT 1) AS parent
  FROM pg_class c
  WHERE oid IN (SELECT objid FROM owned WHERE classid = 'pg_class'::regclass);

-- The roles of mintonce's access levels, if the operator has already created them.
CREATE TEMP TABLE levels AS
  SELECT rolname, oid, level
  FROM pg_roles, names, LATERAL (VALUES (read_role, 'read'), (write_role, 'write'), (marker_role, 'notes')) wanted (name, level)
  WHERE rolname = name
    AND starts_with(shobj_description(oid, 'pg_authid'), format('{"mintonce":{"database":%s,"is":"%s"', to_json(database), level));

-- The statements that grant an object to the access levels. There are none if the object is marked as already granted,
-- which keeps a table hidden if you have revoked it from a level.
CREATE FUNCTION pg_temp.grant_to_levels(kind text, name text, acl aclitem[]) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT coalesce(string_agg(format('; GRANT %s ON %s %s TO %I', privileges, kind, name, rolname), ''), '')
  FROM levels JOIN (VALUES
    ('SCHEMA', 'read', 'USAGE'),
    ('TABLE', 'read', 'SELECT'),
    ('SEQUENCE', 'read', 'SELECT'),
    ('SCHEMA', 'write', 'USAGE'),
    ('TABLE', 'write', 'SELECT, INSERT, UPDATE, DELETE'),
    ('SEQUENCE', 'write', 'USAGE, SELECT'),
    ('SCHEMA', 'notes', 'USAGE'),
    ('TABLE', 'notes', 'REFERENCES'),
    ('SEQUENCE', 'notes', 'SELECT')
  ) level_privileges (of_kind, level, privileges) USING (level)
  WHERE of_kind = kind
    AND NOT EXISTS (SELECT FROM aclexplode(acl) JOIN levels marker ON marker.oid = grantee AND marker.level = 'notes')
$$;

-- The sequences that belong to a table.
CREATE FUNCTION pg_temp.sequences_of(of_table oid) RETURNS TABLE (name text, owner name, acl aclitem[]) LANGUAGE sql STABLE AS $$
  SELECT pg_temp.name_of(s.oid), pg_get_userbyid(relowner), relacl
  FROM pg_depend JOIN pg_class s ON s.oid = objid AND relkind = 'S'
  WHERE (refclassid, refobjid, classid) = ('pg_class'::regclass, of_table, 'pg_class'::regclass) AND deptype IN ('a', 'i')
$$;


-- 6. The steps
--
-- Each view lists what is left to do, and each row is one transaction. Setting an object's owner to its current owner
-- changes nothing, and is used to lock objects that LOCK does not accept.

-- Foreign keys and their triggers run as the owner of a table. The new owner therefore needs its privileges on all
-- schemas and tables before the first table moves.
CREATE TEMP VIEW grant_schemas (statement, sequence_locks) AS
  SELECT format('GRANT ALL ON SCHEMA %I TO %I', nspname, new_owner), ''
  FROM pg_namespace s, names
  WHERE (nspname = 'public' OR s.oid IN (SELECT schema FROM owned))
    AND NOT (has_schema_privilege(new_owner, s.oid, 'CREATE') AND has_schema_privilege(new_owner, s.oid, 'USAGE'));

-- Without the lock, a concurrent TRUNCATE or ALTER TABLE would fail on PostgreSQL 14 and 15.
CREATE TEMP VIEW grant_relations (statement, sequence_locks) AS
  SELECT
    CASE
      WHEN relkind = 'm' THEN format('ALTER TABLE %s OWNER TO %I; ', name, old_owner)
      WHEN relkind = 'S' AND parent IS NULL THEN ''
      ELSE format('LOCK ONLY %s IN ACCESS SHARE MODE; ', pg_temp.name_of(coalesce(parent, oid)))
    END
      || format('GRANT %s ON %s TO %I', CASE relkind WHEN 'S' THEN 'ALL' ELSE 'SELECT, INSERT, UPDATE, DELETE' END, name, new_owner),
    ''
  FROM relations, names
  WHERE is_safe AND NOT has_table_privilege(new_owner, oid, 'UPDATE');

CREATE TEMP VIEW move_schemas (statement, sequence_locks) AS
  SELECT
    format('ALTER SCHEMA %I OWNER TO %I', nspname, new_owner) || pg_temp.grant_to_levels('SCHEMA', quote_ident(nspname), nspacl),
    ''
  FROM owned JOIN pg_namespace s ON (s.tableoid, s.oid) = (classid, objid), names;

-- Also statistics, collations, operators and text search objects.
CREATE TEMP VIEW move_types_and_routines (statement, sequence_locks) AS
  SELECT format('ALTER %s %s OWNER TO %I', replace(type, 'statistics object', 'statistics'), identity, new_owner), ''
  FROM owned, pg_identify_object(classid, objid, 0) described, names
  WHERE classid NOT IN ('pg_namespace'::regclass, 'pg_class'::regclass)
    AND identity IS NOT NULL
    -- A routine stays if it runs with its owner's privileges, or if only a superuser may create it.
    AND NOT EXISTS (
      SELECT FROM pg_proc p JOIN pg_language l ON l.oid = prolang
      WHERE (p.tableoid, p.oid) = (classid, objid)
        AND (prosecdef
          OR prorettype = 'event_trigger'::regtype
          OR NOT (lanpltrusted
            OR prokind = 'a'
            -- The constructor of a range type.
            OR EXISTS (SELECT FROM pg_depend d WHERE (d.classid, d.objid, deptype) = (p.tableoid, p.oid, 'i')))));

-- The statement that moves a relation with its sequences, for the next two steps.
CREATE TEMP VIEW move_relations AS
  SELECT
    oid,
    relkind,
    format('ALTER TABLE %s OWNER TO %I', name, new_owner)
      || pg_temp.grant_to_levels(CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, name, relacl)
      || (SELECT coalesce(string_agg(pg_temp.grant_to_levels('SEQUENCE', s.name, s.acl), ''), '') FROM pg_temp.sequences_of(oid) s)
      AS statement,
    (SELECT coalesce(string_agg(format('ALTER SEQUENCE %s OWNER TO %I; ', s.name, s.owner), ''), '') FROM pg_temp.sequences_of(oid) s)
      AS sequence_locks
  FROM relations, names
  WHERE is_safe AND parent IS NULL;

CREATE TEMP VIEW move_tables (statement, sequence_locks) AS
  SELECT statement, sequence_locks FROM move_relations WHERE relkind NOT IN ('v', 'm');

-- A view waits until everything that it reads has moved. It stays if the new owner could not read all of that, or if
-- row-level security would hide rows from the new owner.
CREATE TEMP VIEW move_views (statement, sequence_locks) AS
  SELECT statement, sequence_locks
  FROM move_relations r, names
  WHERE r.relkind IN ('v', 'm')
    AND NOT EXISTS (
      SELECT FROM pg_rewrite w
        JOIN pg_depend ON (classid, objid, refclassid) = (w.tableoid, w.oid, 'pg_class'::regclass)
        JOIN pg_class used ON used.oid = refobjid
      WHERE ev_class = r.oid
        AND used.oid <> r.oid
        AND (used.relforcerowsecurity OR NOT pg_has_role(new_owner, used.relowner, 'USAGE')));

CREATE TEMP VIEW move_large_objects (statement, sequence_locks) AS
  SELECT format('ALTER LARGE OBJECT %s OWNER TO %I', oid, new_owner), ''
  FROM pg_largeobject_metadata, names
  WHERE pg_get_userbyid(lomowner) = old_owner;


-- 7. Running the steps

-- Commits each statement of a step, and adds their number to "done". It retries the objects that were in use.
CREATE PROCEDURE pg_temp.run_step(step regclass, INOUT done int) LANGUAGE plpgsql AS $$
DECLARE
  task record;
  busy text;
BEGIN
  FOR attempt IN 1..60 LOOP
    PERFORM pg_sleep(least(0.1 * (attempt - 1), 5));
    busy := NULL;
    FOR task IN EXECUTE format('TABLE %s', step) LOOP
      BEGIN
        -- An application may lock a table's sequence before or after the table, so the attempts alternate the order.
        EXECUTE CASE WHEN attempt % 2 = 0 THEN task.sequence_locks ELSE '' END || task.statement;
        done := done + 1;
      EXCEPTION
        -- The object is in use, or a migration has just changed it.
        WHEN lock_not_available OR deadlock_detected OR internal_error
          OR undefined_table OR undefined_object OR undefined_function OR invalid_schema_name
        THEN busy := format('%s (%s)', task.statement, SQLERRM);
      END;
      COMMIT;
    END LOOP;
    IF busy IS NULL THEN
      RETURN;
    END IF;
  END LOOP;
  RAISE 'An object has been in use for minutes: %', busy
    USING HINT = 'The application still works. Look for a long transaction in pg_stat_activity, and run this file again.';
END $$;

DO $$
DECLARE
  granted int := 0;
  moved int := 0;
  moved_before int;
BEGIN
  CALL pg_temp.run_step('grant_schemas', granted);
  CALL pg_temp.run_step('grant_relations', granted);
  CALL pg_temp.run_step('move_schemas', moved);
  CALL pg_temp.run_step('move_types_and_routines', moved);
  CALL pg_temp.run_step('move_tables', moved);
  -- Each view that moves lets the views that read it follow.
  LOOP
    moved_before := moved;
    CALL pg_temp.run_step('move_views', moved);
    EXIT WHEN moved = moved_before;
  END LOOP;
  CALL pg_temp.run_step('move_large_objects', moved);
  RAISE NOTICE 'Objects moved to %: %', (SELECT quote_ident(new_owner) FROM names), moved;
END $$;


-- 8. Report

DO $$
DECLARE
  n names := names FROM names;
  kept record;
BEGIN
  FOR kept IN
    SELECT
      what,
      count(*) AS count,
      array_to_string((array_agg(name ORDER BY name))[1:20], ', ') AS names
    FROM (
      SELECT 'Views that would lose rows or rights', name
      FROM relations WHERE relkind IN ('v', 'm')
      UNION
      SELECT 'Foreign tables, tables with rules that reach the catalog, and new tables', name
      FROM relations WHERE relkind NOT IN ('v', 'm', 'S')
      UNION
      SELECT 'Routines that only a superuser may create', objid::regprocedure::text
      FROM owned WHERE classid = 'pg_proc'::regclass
      UNION
      SELECT 'Extensions, with their objects', quote_ident(extname)
      FROM pg_extension WHERE pg_get_userbyid(extowner) = n.old_owner AND extname <> 'plpgsql'
      UNION
      SELECT 'Publications', quote_ident(pubname)
      FROM pg_publication WHERE pg_get_userbyid(pubowner) = n.old_owner
      UNION
      SELECT 'Default privileges, which do not apply to what the new owner creates, for', grantee::regrole::text
      FROM pg_default_acl, aclexplode(defaclacl)
      WHERE pg_get_userbyid(defaclrole) = n.old_owner AND grantee NOT IN (0, defaclrole)
    ) found (what, name)
    GROUP BY what
    ORDER BY what
  LOOP
    RAISE NOTICE 'Left with %. %: %', quote_ident(n.old_owner), kept.what,
      kept.names || CASE WHEN kept.count > 20 THEN format(' and %s more', kept.count - 20) ELSE '' END;
  END LOOP;
END $$;
