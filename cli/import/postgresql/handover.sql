-- Written by "mintonce import". Run it with psql in the application's database, as the admin user named below or as a superuser.
--
-- It transfers that user's objects in this one database to a role that cannot log in. The admin user keeps its privileges,
-- and the application can keep running: each object moves in its own transaction, which waits at most 200 ms for a lock.
-- You can interrupt it and run it again. Do so after a restore, and whenever the admin user has created more objects.
-- It commits as it goes, so do not run it in a transaction or with psql --single-transaction.
--
--   1. Names                 The only part that differs from one database to the next
--   2. The objects           Temporary views and functions that describe what moves and what stays
--   3. Safety checks         Stop before any change if the new owner could run code as an admin user
--   4. The new owner         Creates the role
--   5. Settings and default privileges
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
  -- The database after which the roles are named, and all the databases in which this file may run.
  :'database'::text AS database,
  ARRAY[:databases]::text[] AS databases,
  -- The comment by which the operator recognizes the new owner as its own role.
  :'ownership_marker'::text AS ownership_marker,
  -- The ordinary roles that also own objects in this database.
  ARRAY[:other_owners]::text[] AS other_owners,
  -- On Supabase, these roles own the objects of its services.
  ARRAY[:service_roles]::text[] AS service_roles;


-- 2. The objects

-- A qualified name with each invisible character as a Unicode escape. It is still valid SQL, and cannot control a terminal.
CREATE FUNCTION pg_temp.printable(sql text) RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
  invisible text := CASE current_setting('server_encoding')
    WHEN 'UTF8' THEN E'[\\u0001-\\u001f\\u007f-\\u009f\\u200b-\\u200f\\u2028-\\u202e\\u2060-\\u2069\\ufeff]'
    ELSE E'[\\u0001-\\u001f\\u007f]' END;
  part text;
  result text := '';
BEGIN
  -- Such a character can occur only in a quoted identifier.
  FOR part IN SELECT m[1] FROM regexp_matches(sql, '"(?:[^"]|"")*"|[^"]+', 'g') m LOOP
    IF part ~ invisible THEN
      SELECT 'U&' || string_agg(
        CASE WHEN c ~ invisible OR c = chr(92) THEN chr(92) || lpad(to_hex(ascii(c)), 4, '0') ELSE c END, '' ORDER BY position)
      INTO part
      FROM unnest(string_to_array(part, NULL)) WITH ORDINALITY characters (c, position);
    END IF;
    result := result || part;
  END LOOP;
  RETURN result;
END $$;

CREATE TEMP VIEW services AS SELECT oid FROM pg_roles, names WHERE rolname = ANY(service_roles) AND rolname <> old_owner;

-- The admin user's objects, except those of the server itself (with an OID below 16384) and those of extensions. A schema with
-- objects of Supabase's services stays too, because its owner could drop them.
CREATE TEMP VIEW owned AS
  SELECT classid, objid, schema
  FROM (
    SELECT tableoid, oid, nspowner, oid FROM pg_namespace
      WHERE oid NOT IN (SELECT pronamespace FROM pg_proc WHERE proowner IN (TABLE services)
        UNION SELECT relnamespace FROM pg_class WHERE relowner IN (TABLE services))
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

-- The roles whose privileges the new owner has, or will have once it is created.
CREATE TEMP VIEW inherited_roles AS
  SELECT inherited.oid
  FROM pg_roles inherited, pg_roles member, names
  WHERE (member.rolname = new_owner OR (member.rolname = ANY(other_owners) AND pg_has_role(old_owner, member.oid, 'USAGE')))
    AND pg_has_role(member.oid, inherited.oid, 'USAGE');

-- The relations that stay with the admin user. Besides the unsafe ones, these are the views that would show less to the new
-- owner: they read a table with forced row-level security, a table of an unrelated role, or another relation that stays.
CREATE TEMP VIEW staying AS
  WITH RECURSIVE own AS MATERIALIZED (
    SELECT oid, relkind, is_safe FROM relations
  ), reads (reader, used) AS MATERIALIZED (
    SELECT DISTINCT ev_class, refobjid
    FROM pg_rewrite w JOIN pg_depend ON (classid, objid, refclassid) = (w.tableoid, w.oid, 'pg_class'::regclass)
    WHERE refobjid <> ev_class AND ev_class IN (SELECT oid FROM own WHERE relkind IN ('v', 'm'))
  ), found (oid) AS (
    SELECT oid FROM own WHERE NOT is_safe
    UNION
    SELECT reader
    FROM reads JOIN pg_class c ON c.oid = used, names
    WHERE relforcerowsecurity OR NOT (pg_get_userbyid(relowner) = old_owner OR relowner IN (TABLE inherited_roles))
    UNION
    SELECT reader FROM reads JOIN found ON used = found.oid
  )
  TABLE found;

-- The roles of mintonce's access levels, if the operator has already created them. The marker role is stored as 'notes'.
CREATE TEMP TABLE levels AS
  SELECT rolname, oid, level
  FROM pg_roles, names, LATERAL (VALUES (read_role, 'read'), (write_role, 'write'), (marker_role, 'notes')) wanted (name, level)
  WHERE rolname = name
    AND starts_with(shobj_description(oid, 'pg_authid'), format('{"mintonce":{"database":%s,"is":"%s"', to_json(database), level));

-- How far the operator has granted the admin user's objects to these roles. Version 0.4.0 granted all of them and marked
-- none, which shows in default privileges that name a level but not the marker.
CREATE TEMP TABLE earlier_grants AS
  SELECT
    (SELECT coalesce(bool_and(level <> 'notes'), false)
      FROM pg_default_acl, aclexplode(defaclacl) JOIN levels ON levels.oid = grantee
      WHERE pg_get_userbyid(defaclrole) = old_owner AND defaclnamespace = 0 AND defaclobjtype IN ('n', 'r', 'S')) AS are_unmarked,
    EXISTS (SELECT FROM pg_class, aclexplode(relacl) JOIN levels ON levels.oid = grantee AND level = 'notes'
      WHERE pg_get_userbyid(relowner) IN (old_owner, new_owner)) AS are_marked
  FROM names;

-- Whether the levels have had an object before. If they lack it now, somebody has hidden it from them. Revoking an object
-- from every grantee also removes its marker, and leaves only the owner in its ACL. A new object has no ACL at all.
CREATE FUNCTION pg_temp.was_granted(acl aclitem[]) RETURNS boolean LANGUAGE sql STABLE AS $$
  SELECT are_unmarked
    OR (are_marked AND acl IS NOT NULL AND NOT EXISTS (SELECT FROM aclexplode(acl) WHERE pg_get_userbyid(grantee) <> old_owner))
  FROM earlier_grants, names
$$;

-- The statements that grant an object to the access levels and mark it. A hidden object is only marked, and a marked one
-- is left as it is.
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
    AND (level = 'notes' OR NOT pg_temp.was_granted(acl))
    AND NOT EXISTS (SELECT FROM aclexplode(acl) JOIN levels marker ON marker.oid = grantee AND marker.level = 'notes')
$$;

-- Any other grant would make a hidden object look new, so this goes into the same transaction.
CREATE FUNCTION pg_temp.mark_if_hidden(kind text, name text, acl aclitem[]) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN pg_temp.was_granted(acl) THEN pg_temp.grant_to_levels(kind, name, acl) ELSE '' END
$$;

-- The sequences that belong to a table.
CREATE FUNCTION pg_temp.sequences_of(of_table oid) RETURNS TABLE (name text, owner name, acl aclitem[]) LANGUAGE sql STABLE AS $$
  SELECT pg_temp.name_of(s.oid), pg_get_userbyid(relowner), relacl
  FROM pg_depend JOIN pg_class s ON s.oid = objid AND relkind = 'S'
  WHERE (refclassid, refobjid, classid) = ('pg_class'::regclass, of_table, 'pg_class'::regclass) AND deptype IN ('a', 'i')
$$;


-- 3. Safety checks

-- The names in this file are right only for the application's databases.
DO $$
BEGIN
  IF NOT (SELECT current_database() = ANY(databases) FROM names) THEN
    RAISE 'Nothing has moved, because this file was not written for the database %.', pg_temp.printable(quote_ident(current_database()))
      USING HINT = 'Connect to the right database. If this one also belongs to the application, add it to "databases" at the top of this file.';
  END IF;
END $$;

-- If code that runs as the admin user touched a moved table, the new owner could obtain the admin user's privileges.
DO $$
DECLARE
  fix text;
BEGIN
  SELECT string_agg(
    CASE
      -- As SECURITY INVOKER, it would run with the privileges of that service, and the service's writes would fail.
      WHEN caller IS NOT NULL THEN format('-- Supabase needs %s for %s. Give it to an ordinary role with the privileges that it uses.',
        pg_temp.printable(name), pg_temp.printable(caller))
      WHEN kind = 'routine' THEN format('ALTER ROUTINE %s SECURITY INVOKER;', pg_temp.printable(name))
      ELSE format('ALTER EVENT TRIGGER %s DISABLE;', pg_temp.printable(name))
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
  ) definer_code, LATERAL (
    SELECT min(pg_temp.name_of(tgrelid)) AS caller
    FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
    WHERE kind = 'routine' AND tgfoid::regprocedure::text = name AND relowner IN (TABLE services)
  ) service_table
  WHERE pg_get_userbyid(owner) = old_owner;

  IF fix IS NOT NULL THEN
    RAISE 'Nothing has moved, because this database has code that runs as the administrator.'
      USING
        DETAIL = E'Give that code another owner. Or, if only the application needs it, run this and start again:\nSET search_path = pg_catalog, pg_temp;\n' || fix,
        HINT = 'A routine then moves with the rest, and you can make it SECURITY DEFINER again.';
  END IF;
END $$;

-- REFRESH runs a materialized view's query as its owner, and ANALYZE does the same for the expressions of indexes and
-- statistics. A table's checks, defaults, triggers and rules run whenever its owner writes, as do those of its partitions
-- and of the domains in its columns. The new owner could put its own code into any function, domain, table or view that it
-- gets, so a relation that stays with an admin user must not depend on one.
DO $$
DECLARE
  exposed text;
  is_of_service boolean;
BEGIN
  WITH RECURSIVE stays AS MATERIALIZED (
    TABLE staying
  ), of_admins AS (
    SELECT c.oid, relkind, relforcerowsecurity AND NOT rolsuper AS obeys_policies
    FROM pg_class c JOIN pg_roles r ON r.oid = relowner, names
    WHERE c.oid >= 16384 AND CASE WHEN rolname = old_owner THEN c.oid IN (TABLE stays) ELSE rolsuper OR rolcreaterole END
  ), expressions (relation, classid, objid) AS (
    SELECT oid, 'pg_class'::regclass::oid, oid FROM of_admins WHERE relkind IN ('r', 'p', 'f', 'm')
    UNION ALL SELECT inhparent, 'pg_class'::regclass, inhrelid FROM pg_inherits
    UNION ALL SELECT ev_class, tableoid, oid FROM pg_rewrite
    UNION ALL SELECT polrelid, tableoid, oid FROM pg_policy WHERE polrelid IN (SELECT oid FROM of_admins WHERE obeys_policies)
    UNION ALL SELECT indrelid, 'pg_class'::regclass, indexrelid FROM pg_index WHERE indexprs IS NOT NULL OR indpred IS NOT NULL
    UNION ALL SELECT stxrelid, tableoid, oid FROM pg_statistic_ext
    UNION ALL SELECT conrelid, tableoid, oid FROM pg_constraint WHERE contype = 'c'
    UNION ALL SELECT adrelid, tableoid, oid FROM pg_attrdef
    UNION ALL SELECT tgrelid, tableoid, oid FROM pg_trigger WHERE NOT tgisinternal
  ), dependencies (root, classid, objid) AS (
    -- The trigger or default of a plain view runs as whoever writes to it.
    SELECT * FROM expressions WHERE relation IN (SELECT oid FROM of_admins WHERE relkind NOT IN ('v', 'I'))
    UNION
    SELECT root, next.* FROM dependencies known, LATERAL (
      SELECT refclassid, refobjid FROM pg_depend
      WHERE (classid, objid) = (known.classid, known.objid) AND refclassid <> 'pg_namespace'::regclass
        -- An array or a multirange depends internally on the type of its elements.
        AND (deptype = 'n' OR (deptype = 'i' AND classid = 'pg_type'::regclass))
        -- The owner of a table cannot alter the tables that inherit from it.
        AND NOT (classid = 'pg_class'::regclass AND refclassid = classid)
      UNION ALL
      -- The query of a view, the checks of a domain and the attributes of a composite type are separate objects.
      SELECT tableoid, oid FROM pg_rewrite WHERE known.classid = 'pg_class'::regclass AND ev_class = known.objid AND ev_type = '1'
      UNION ALL
      SELECT tableoid, oid FROM pg_constraint WHERE known.classid = 'pg_type'::regclass AND contypid = known.objid
      UNION ALL
      SELECT 'pg_class'::regclass, typrelid FROM pg_type WHERE (tableoid, oid) = (known.classid, known.objid) AND typrelid <> 0
    ) next
  )
  SELECT string_agg(DISTINCT pg_temp.printable(pg_temp.name_of(root)), ', '),
    bool_or(root IN (SELECT oid FROM pg_class WHERE relowner IN (TABLE services)))
  INTO exposed, is_of_service
  FROM dependencies JOIN owned USING (classid, objid)
  WHERE NOT (classid = 'pg_class'::regclass AND objid IN (TABLE stays))
    -- These hold no code.
    AND (classid, objid) NOT IN (
      SELECT tableoid, oid FROM pg_class WHERE relkind = 'S'
      UNION ALL SELECT tableoid, oid FROM pg_type WHERE typtype IN ('e', 'r', 'm')
      UNION ALL SELECT tableoid, oid FROM pg_collation);

  IF exposed IS NOT NULL THEN
    RAISE 'Nothing has moved, because the new owner could run code as an admin user through: %', exposed
      USING
        DETAIL = 'These relations would stay with an admin user, but their columns, partitions, queries, expressions or triggers use objects that would move.',
        HINT = CASE
          WHEN is_of_service THEN 'Supabase''s tables must keep their owners. Give the objects that they use to an ordinary role, or remove that dependency. Then start again.'
          ELSE 'Give each of them to an ordinary role that can read what it uses, or remove that dependency. Then start again.' END;
  END IF;
END $$;

-- Before PostgreSQL 16, and later with run_as_owner, a subscription fires the triggers of its tables as its own owner.
DO $$
DECLARE
  has_option boolean := current_setting('server_version_num')::int >= 160000;
  subscriptions text;
BEGIN
  EXECUTE format(
    'SELECT string_agg(pg_temp.printable(quote_ident(subname)), '', '' ORDER BY subname) FROM pg_subscription
    WHERE subdbid = (SELECT oid FROM pg_database WHERE datname = current_database()) AND %s',
    CASE WHEN has_option THEN 'subrunasowner' ELSE 'true' END)
  INTO subscriptions;

  IF subscriptions IS NOT NULL THEN
    RAISE 'Nothing has moved, because the new owner could run code as the owner of these subscriptions: %', subscriptions
      USING HINT = CASE
        WHEN has_option THEN 'Set run_as_owner = false for each of them with ALTER SUBSCRIPTION, and start again.'
        ELSE 'Upgrade to PostgreSQL 16 or newer, or drop the subscriptions. Then start again.' END;
  END IF;
END $$;


-- 4. The new owner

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
    RAISE 'The role % exists, and mintonce did not create it. Rename that role.', pg_temp.printable(quote_ident(n.new_owner));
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
    RAISE 'The administrator would lose its tables. Run first: ALTER ROLE % INHERIT;', pg_temp.printable(quote_ident(n.old_owner));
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


-- 5. Settings and default privileges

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
      RAISE WARNING 'Only a superuser can copy the setting % to %.', setting.name, pg_temp.printable(quote_ident(n.new_owner));
    END;
  END LOOP;
END $$;

-- Other roles get the same privileges on the new owner's future objects as they would have on the admin user's.
-- The operator sets those of the access levels itself.
DO $$
DECLARE
  n names := names FROM names;
  defaults record;
  entry record;
  scope text;
BEGIN
  FOR defaults IN
    SELECT
      nspname,
      defaclobjtype,
      defaclacl,
      CASE defaclobjtype
        WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' WHEN 'f' THEN 'FUNCTIONS'
        WHEN 'T' THEN 'TYPES' WHEN 'n' THEN 'SCHEMAS' WHEN 'L' THEN 'LARGE OBJECTS'
      END AS objects
    FROM pg_default_acl LEFT JOIN pg_namespace s ON s.oid = defaclnamespace
    WHERE pg_get_userbyid(defaclrole) = n.old_owner
  LOOP
    scope := format('ALTER DEFAULT PRIVILEGES FOR ROLE %I', n.new_owner)
      || CASE WHEN defaults.nspname IS NULL THEN '' ELSE format(' IN SCHEMA %I', defaults.nspname) END;

    FOR entry IN
      SELECT
        CASE grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(grantee)) END AS grantee,
        privilege_type,
        CASE WHEN is_grantable THEN ' WITH GRANT OPTION' ELSE '' END AS option
      FROM aclexplode(defaults.defaclacl)
      WHERE pg_get_userbyid(grantee) NOT IN (n.old_owner, n.new_owner) AND grantee NOT IN (SELECT oid FROM levels)
    LOOP
      EXECUTE format('%s GRANT %s ON %s TO %s%s', scope, entry.privilege_type, defaults.objects, entry.grantee, entry.option);
    END LOOP;

    -- PUBLIC may use new functions and types, unless the admin user has revoked that.
    IF defaults.nspname IS NULL AND defaults.defaclobjtype IN ('f', 'T')
      AND NOT EXISTS (SELECT FROM aclexplode(defaults.defaclacl) WHERE grantee = 0)
    THEN
      EXECUTE format('%s REVOKE ALL ON %s FROM PUBLIC', scope, defaults.objects);
    END IF;
  END LOOP;
END $$;


-- 6. The steps
--
-- Each view lists what is left to do, and each row is one transaction. Setting an object's owner to its current owner
-- changes nothing, and is used to lock objects that LOCK does not accept.

-- Foreign keys and their triggers run as the owner of a table. The new owner therefore needs its privileges on all
-- schemas and tables before the first table moves.
CREATE TEMP VIEW grant_schemas (statement, sequence_locks) AS
  SELECT
    format('GRANT ALL ON SCHEMA %I TO %I', nspname, new_owner)
      || CASE WHEN pg_get_userbyid(nspowner) = old_owner THEN pg_temp.mark_if_hidden('SCHEMA', quote_ident(nspname), nspacl) ELSE '' END,
    ''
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
      || format('GRANT %s ON %s TO %I', privileges, name, new_owner)
      || CASE WHEN stays THEN '' ELSE pg_temp.mark_if_hidden(CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, name, relacl) END,
    ''
  FROM (SELECT *, oid IN (TABLE staying) AS stays FROM relations) r, names,
    -- A write through a view that stays would run with the admin user's privileges.
    LATERAL (SELECT CASE WHEN stays THEN 'SELECT' WHEN relkind = 'S' THEN 'ALL' ELSE 'SELECT, INSERT, UPDATE, DELETE' END) p (privileges)
  WHERE is_safe AND NOT has_table_privilege(new_owner, oid, CASE WHEN stays THEN 'SELECT' ELSE 'UPDATE' END);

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

-- A view waits until everything that it reads has moved.
CREATE TEMP VIEW move_views (statement, sequence_locks) AS
  SELECT statement, sequence_locks
  FROM move_relations r, names
  WHERE r.relkind IN ('v', 'm')
    AND r.oid NOT IN (TABLE staying)
    AND NOT EXISTS (
      SELECT FROM pg_rewrite w
        JOIN pg_depend ON (classid, objid, refclassid) = (w.tableoid, w.oid, 'pg_class'::regclass)
        JOIN pg_class used ON used.oid = refobjid
      WHERE ev_class = r.oid
        AND used.oid <> r.oid
        AND NOT pg_has_role(new_owner, used.relowner, 'USAGE'));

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
        THEN busy := format('%s (SQLSTATE %s)', pg_temp.printable(task.statement), SQLSTATE);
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
  RAISE NOTICE 'Objects moved to %: %', (SELECT pg_temp.printable(quote_ident(new_owner)) FROM names), moved;
END $$;


-- 8. Report

DO $$
DECLARE
  n names := names FROM names;
  kept record;
  fix text;
BEGIN
  FOR kept IN
    SELECT
      what,
      count(*) AS count,
      array_to_string((array_agg(pg_temp.printable(name) ORDER BY name))[1:20], ', ') AS names
    FROM (
      SELECT 'Views that would lose privileges, and that the new owner cannot use', name
      FROM relations WHERE relkind IN ('v', 'm') AND NOT is_safe
      UNION
      SELECT 'Views that the new owner can read, but not modify', name
      FROM relations WHERE relkind IN ('v', 'm') AND is_safe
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
    ) found (what, name)
    GROUP BY what
    ORDER BY what
  LOOP
    RAISE NOTICE 'Left with %. %: %', pg_temp.printable(quote_ident(n.old_owner)), kept.what,
      kept.names || CASE WHEN kept.count > 20 THEN format(' and %s more', kept.count - 20) ELSE '' END;
  END LOOP;

  -- An earlier run may have granted this. It is not revoked here, because the application may depend on it by now.
  SELECT string_agg(pg_temp.printable(format('REVOKE INSERT, UPDATE, DELETE ON %s FROM %I;', name, n.new_owner)), E'\n' ORDER BY name)
  INTO fix
  FROM relations
  WHERE relkind = 'v' AND oid IN (TABLE staying) AND EXISTS (SELECT FROM aclexplode(relacl)
    WHERE pg_get_userbyid(grantee) = n.new_owner AND privilege_type IN ('INSERT', 'UPDATE', 'DELETE'));
  IF fix IS NOT NULL THEN
    RAISE WARNING 'The new owner can modify data with the privileges of % through views that stay with that user.', pg_temp.printable(quote_ident(n.old_owner))
      USING DETAIL = E'Unless the application needs that, run:\nSET search_path = pg_catalog, pg_temp;\n' || fix;
  END IF;
END $$;
