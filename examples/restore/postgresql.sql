-- Run by postgresql.sh, before the statements of pg_restore and in the same transaction. It records who may do what,
-- and puts that back when pg_restore commits. The dump alone cannot: it lacks later changes, and it does not revoke what
-- default privileges grant on each table that it creates.
BEGIN;
SET search_path = '';

-- Tables come first, because changing one also changes its columns and its sequences.
CREATE TEMP VIEW objects AS
  SELECT CASE relkind WHEN 'S' THEN 2 ELSE 1 END AS step, CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END AS kind,
    oid::regclass::text AS name, '' AS columns, relowner AS owner,
    coalesce(relacl, acldefault(CASE relkind WHEN 'S' THEN 's' ELSE 'r' END::"char", relowner)) AS acl
  FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND relpersistence <> 't'
  UNION ALL
  SELECT 3, 'TABLE', c.oid::regclass::text, format('(%I)', attname), relowner, attacl
  FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND relpersistence <> 't'
  UNION ALL
  SELECT 4, 'ROUTINE', oid::regprocedure::text, '', proowner, coalesce(proacl, acldefault('f', proowner))
  FROM pg_proc WHERE pronamespace <> pg_my_temp_schema()
  UNION ALL
  SELECT 4, 'TYPE', oid::regtype::text, '', typowner, coalesce(typacl, acldefault('T', typowner))
  FROM pg_type
  WHERE typtype IN ('d', 'e', 'r') OR typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c')
  UNION ALL
  SELECT 4, 'LARGE OBJECT', oid::text, '', lomowner, coalesce(lomacl, acldefault('L', lomowner))
  FROM pg_largeobject_metadata;

CREATE FUNCTION pg_temp.grantee(role oid) RETURNS text LANGUAGE sql
  AS $$ SELECT CASE role WHEN 0 THEN 'PUBLIC' ELSE role::regrole::text END $$;

CREATE FUNCTION pg_temp.to_grantee(role oid, is_grantable boolean) RETURNS text LANGUAGE sql
  AS $$ SELECT 'TO ' || pg_temp.grantee(role) || CASE WHEN is_grantable THEN ' WITH GRANT OPTION' ELSE '' END $$;

CREATE FUNCTION pg_temp.fail(message text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN RAISE '%', message; END $$;

-- A table must not lose its rows to a dump that omits them. Replacing a partitioned table also drops its partitions.
-- A line of the list ends with the owner, whose name may have spaces too. An empty table has a TABLE DATA line as well.
\set entries `cat :'list'`
CREATE TEMP TABLE dumped AS
  SELECT left(entry, -length(ending)) AS entry
  FROM regexp_split_to_table(:'entries', '\n') AS line, regexp_replace(line, '^\d+; \d+ \d+ ', '') AS entry,
    LATERAL (SELECT substring(entry FROM ' \S*$') UNION SELECT ' ' || rolname FROM pg_roles WHERE rolname ~ ' ') AS owner (ending)
  WHERE right(entry, length(ending)) = ending;
WITH tables AS (
  SELECT c.oid, relkind, translate(nspname || ' ' || relname, E'\r\n', '  ') AS name
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p')
), replaced AS (
  SELECT oid FROM tables JOIN dumped ON entry = 'TABLE ' || name
), dropped AS (
  TABLE replaced UNION SELECT relid FROM replaced, pg_partition_tree(oid)
)
SELECT pg_temp.fail(format('the dump omits the rows of %s. Use a dump that has them, or discard the current rows with TRUNCATE first',
  string_agg(oid::regclass::text, ', ' ORDER BY name)))
FROM tables JOIN dropped USING (oid) LEFT JOIN dumped ON entry = 'TABLE DATA ' || name
WHERE entry IS NULL AND pg_relation_size(oid) > 0 HAVING count(*) > 0;

-- A sequence whose value the dump omits keeps its current one. It would otherwise repeat the ids of restored rows.
CREATE TEMP TABLE kept_values AS
  SELECT format('SELECT setval(%L, %s)', format('%I.%I', schemaname, sequencename), last_value) AS establish
  FROM pg_sequences, translate(schemaname || ' ' || sequencename, E'\r\n', '  ') AS name
  WHERE last_value IS NOT NULL AND 'SEQUENCE ' || name IN (TABLE dumped) AND 'SEQUENCE SET ' || name NOT IN (TABLE dumped);

-- Each row is one fact about an object, with the statements that establish and remove it. Steps run in order.
CREATE TEMP VIEW facts AS
  SELECT step, kind || name AS object, format('ALTER %s %s OWNER TO %s', kind, name, owner::regrole) AS establish,
    NULL AS remove
  FROM objects WHERE columns = ''
  UNION ALL
  SELECT 4 + step, kind || name || columns,
    format('GRANT %s %s ON %s %s %s', privilege_type, columns, kind, name, pg_temp.to_grantee(grantee, is_grantable)),
    format('REVOKE %s %s ON %s %s FROM %s CASCADE', privilege_type, columns, kind, name, pg_temp.grantee(grantee))
  FROM objects, aclexplode(acl)
  UNION ALL
  SELECT 9, 'TABLE' || tgrelid::regclass, pg_get_triggerdef(oid), format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass)
  FROM pg_trigger WHERE NOT tgisinternal AND tgparentid = 0
  UNION ALL
  SELECT 10, 'TABLE' || tgrelid::regclass,
    format('ALTER TABLE ONLY %s %s TRIGGER %I', tgrelid::regclass,
      CASE tgenabled WHEN 'D' THEN 'DISABLE' WHEN 'A' THEN 'ENABLE ALWAYS' WHEN 'R' THEN 'ENABLE REPLICA' ELSE 'ENABLE' END,
      tgname),
    NULL
  FROM pg_trigger WHERE NOT tgisinternal OR (tgparentid <> 0 AND tgname NOT LIKE 'RI\_ConstraintTrigger\_%')
  UNION ALL
  SELECT 10, format('TABLE%I.%I', schemaname, tablename),
    format('CREATE POLICY %I ON %I.%I AS %s FOR %s TO %s', policyname, schemaname, tablename, permissive, cmd,
      (SELECT string_agg(quote_ident(role), ', ') FROM unnest(roles) role))
      || coalesce(' USING (' || qual || ')', '') || coalesce(' WITH CHECK (' || with_check || ')', ''),
    format('DROP POLICY %I ON %I.%I', policyname, schemaname, tablename)
  FROM pg_policies
  UNION ALL
  SELECT 10, 'TABLE' || oid::regclass,
    format('ALTER TABLE %s %s ROW LEVEL SECURITY, %s ROW LEVEL SECURITY', oid::regclass,
      CASE WHEN relrowsecurity THEN 'ENABLE' ELSE 'DISABLE' END, CASE WHEN relforcerowsecurity THEN 'FORCE' ELSE 'NO FORCE' END),
    NULL
  FROM pg_class WHERE relkind IN ('r', 'p')
  UNION ALL
  SELECT 10, 'TABLE' || prrelid::regclass,
    format('SELECT pg_temp.fail(%L)', format('%s would leave the publication %I', prrelid::regclass, pubname)), NULL
  FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid;

CREATE TEMP TABLE old_objects AS SELECT kind || name || columns AS object FROM objects;
CREATE TEMP TABLE old_facts AS TABLE facts;

-- An object that no longer exists gets exactly the privileges in the dump, so the default privileges are suspended.
CREATE TEMP TABLE default_grants AS
  SELECT format('ALTER DEFAULT PRIVILEGES %s GRANT %s ON %s %s', scope, privilege_type, kinds,
      pg_temp.to_grantee(grantee, is_grantable)) AS establish,
    format('ALTER DEFAULT PRIVILEGES %s REVOKE %s ON %s FROM %s', scope, privilege_type, kinds, pg_temp.grantee(grantee)) AS remove
  FROM pg_default_acl, aclexplode(defaclacl),
    coalesce('IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace, '') AS scope,
    jsonb_extract_path_text(
      '{"r": "TABLES", "S": "SEQUENCES", "f": "ROUTINES", "T": "TYPES", "n": "SCHEMAS", "L": "LARGE OBJECTS"}',
      defaclobjtype::text) AS kinds
  WHERE :has_privileges AND pg_get_userbyid(defaclrole) = current_user AND grantee <> defaclrole
    AND NOT (grantee = 0 AND defaclnamespace = 0 AND defaclobjtype IN ('f', 'T'));
SELECT remove FROM default_grants \gexec

CREATE FUNCTION pg_temp.put_back() RETURNS trigger LANGUAGE plpgsql SET search_path = '' SET client_min_messages = notice AS $$
DECLARE
  current_step integer;
  fact record;
BEGIN
  FOR fact IN SELECT establish FROM default_grants UNION ALL TABLE kept_values LOOP EXECUTE fact.establish; END LOOP;
  FOR current_step IN 1..10 LOOP
    FOR fact IN
      SELECT establish, remove FROM facts JOIN old_objects USING (object) WHERE step = current_step AND remove IS NOT NULL
      EXCEPT SELECT establish, remove FROM old_facts
    LOOP
      IF current_step >= 9 THEN
        RAISE NOTICE 'not restored, because the table keeps its current triggers and policies: %', fact.establish;
      END IF;
      EXECUTE fact.remove;
    END LOOP;
    FOR fact IN
      SELECT establish FROM old_facts
      WHERE step = current_step AND object IN (SELECT kind || name || columns FROM objects)
      EXCEPT SELECT establish FROM facts WHERE step = current_step
    LOOP
      EXECUTE fact.establish;
    END LOOP;
  END LOOP;
  RETURN NULL;
END $$;

-- A deferred trigger is the only way to run after the last statement of pg_restore and before its COMMIT takes effect.
CREATE TEMP TABLE at_commit ();
CREATE CONSTRAINT TRIGGER put_back AFTER INSERT ON at_commit INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION pg_temp.put_back();
INSERT INTO at_commit DEFAULT VALUES;

-- Hides the warning about the BEGIN of pg_restore.
SET client_min_messages = error;
