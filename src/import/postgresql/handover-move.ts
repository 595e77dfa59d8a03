/** The part of handover.sql that moves the objects. Each round plans with one query, however many there are. */
import { KINDS, MARKER_GRANT, PRIVILEGES } from '../../operator/servers/postgresql/grant-statements.ts'
import { viewsReaching } from '../../operator/servers/postgresql/objects.ts'

/** The rows of a VALUES list. */
const LEVEL_RIGHTS = Object.entries({ ...PRIVILEGES, notes: MARKER_GRANT })
  .map(([level, privileges]) =>
    KINDS.map((kind) => `('${kind}', '${level}', '${privileges[kind]}')`).join(', '),
  )
  .join(',\n    ')

const OBJECTS = `-- The administrator's objects, without the server's own and those of extensions.
CREATE TEMP VIEW owned AS
  SELECT classid, objid, schema FROM (
    SELECT tableoid, oid, nspowner, oid FROM pg_namespace
    UNION ALL SELECT tableoid, oid, relowner, relnamespace FROM pg_class WHERE relkind IN ('r', 'p', 'f', 'S', 'v', 'm')
    UNION ALL SELECT tableoid, oid, typowner, typnamespace FROM pg_type
      WHERE typtype IN ('e', 'd', 'r') OR (typtype = 'm' AND current_setting('server_version_num')::int < 170000)
        OR (typtype = 'c' AND (SELECT relkind FROM pg_class WHERE oid = typrelid) = 'c')
    UNION ALL SELECT tableoid, oid, proowner, pronamespace FROM pg_proc
    UNION ALL SELECT tableoid, oid, stxowner, stxnamespace FROM pg_statistic_ext
    UNION ALL SELECT tableoid, oid, collowner, collnamespace FROM pg_collation
    UNION ALL SELECT tableoid, oid, cfgowner, cfgnamespace FROM pg_ts_config
    UNION ALL SELECT tableoid, oid, dictowner, dictnamespace FROM pg_ts_dict
    UNION ALL SELECT tableoid, oid, oprowner, oprnamespace FROM pg_operator
  ) found (classid, objid, owner, schema)
  WHERE owner = (SELECT oid FROM pg_roles, names WHERE rolname = old_owner) AND objid >= 16384
    AND schema NOT IN (SELECT oid FROM pg_namespace WHERE nspname ~ '^(pg_|information_schema$)')
    AND (SELECT true FROM pg_depend d WHERE (d.classid, d.objid, deptype) = (found.classid, found.objid, 'e') LIMIT 1) IS NULL;

-- A view that reaches the catalog can show every verifier, so it neither moves nor gets a grant.
CREATE TEMP VIEW reaching_catalog AS${viewsReaching("relkind = 'f'")};

-- Unlike a cast to regclass, this also names a table that a migration has just dropped.
CREATE FUNCTION pg_temp.name_of(relation oid) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT format('%I.%I', nspname, relname) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = relation
$$;

-- "parent" is the table to which a sequence belongs. The two move together.
CREATE TEMP VIEW relations AS
  SELECT oid, pg_temp.name_of(oid) AS name, relkind, relkind <> 'f' AND oid NOT IN (TABLE reaching_catalog) AS is_safe,
    (SELECT refobjid FROM pg_depend d WHERE relkind = 'S' AND (d.classid, d.objid, refclassid) = (c.tableoid, c.oid, c.tableoid)
      AND deptype IN ('a', 'i') LIMIT 1) AS parent
  FROM pg_class c WHERE oid IN (SELECT objid FROM owned WHERE classid = 'pg_class'::regclass);`

const STATEMENTS = `-- The levels of mintonce get their rights on what moves, if they exist. A grant to the mark says that an object has had its
-- rights before. So a table that you have hidden from a level stays hidden.
CREATE TEMP TABLE levels AS
  SELECT rolname, oid, level FROM pg_roles, names,
    LATERAL (VALUES (read_role, 'read'), (write_role, 'write'), (mark_role, 'notes')) wanted (name, level)
  WHERE rolname = name AND starts_with(shobj_description(oid, 'pg_authid'),
    format('{"mintonce":{"database":%s,"is":"%s"', to_json(database), level));

CREATE FUNCTION pg_temp.grant_levels(kind text, name text, acl aclitem[]) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT coalesce(string_agg(format('; GRANT %s ON %s %s TO %I', privileges, kind, name, rolname), ''), '')
  FROM levels JOIN (VALUES
    ${LEVEL_RIGHTS}
  ) rights (of_kind, level, privileges) USING (level)
  WHERE of_kind = kind AND NOT EXISTS (SELECT FROM aclexplode(acl) JOIN levels mark ON mark.oid = grantee AND mark.level = 'notes')
$$;

-- Fills the template for each sequence of a table, with its name, its owner, and the statements that give the levels their rights.
CREATE FUNCTION pg_temp.for_sequences(of_table oid, template text) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT coalesce(string_agg(format(template, pg_temp.name_of(s.oid), pg_get_userbyid(relowner),
    pg_temp.grant_levels('SEQUENCE', pg_temp.name_of(s.oid), relacl)), ''), '')
  FROM pg_depend JOIN pg_class s ON s.oid = objid AND relkind = 'S'
  WHERE (refclassid, refobjid, classid) = ('pg_class'::regclass, of_table, 'pg_class'::regclass) AND deptype IN ('a', 'i')
$$;

-- What is left to do. Each row is one transaction. Naming an object's present owner only locks that object.
CREATE TEMP VIEW work (phase, statement, lock_first) AS
  -- Foreign keys and their triggers run as a table's owner. So the new owner needs all its rights before the first table moves.
  SELECT 1, format('GRANT ALL ON SCHEMA %I TO %I', nspname, new_owner), '' FROM pg_namespace s, names
  WHERE (nspname = 'public' OR s.oid IN (SELECT schema FROM owned))
    AND NOT (has_schema_privilege(new_owner, s.oid, 'CREATE') AND has_schema_privilege(new_owner, s.oid, 'USAGE'))
  -- Without the lock, a TRUNCATE or an ALTER TABLE beside this GRANT would fail on PostgreSQL 14 and 15.
  UNION ALL SELECT 2, CASE
      WHEN relkind = 'm' THEN format('ALTER TABLE %s OWNER TO %I; ', name, old_owner)
      WHEN relkind = 'S' AND parent IS NULL THEN ''
      ELSE format('LOCK ONLY %s IN ACCESS SHARE MODE; ', pg_temp.name_of(coalesce(parent, oid))) END
    || format('GRANT %s ON %s TO %I', CASE relkind WHEN 'S' THEN 'ALL' ELSE 'SELECT, INSERT, UPDATE, DELETE' END, name, new_owner), ''
  FROM relations, names WHERE is_safe AND NOT has_table_privilege(new_owner, oid, 'UPDATE')
  UNION ALL SELECT 3, format('ALTER SCHEMA %I OWNER TO %I', nspname, new_owner) || pg_temp.grant_levels('SCHEMA', quote_ident(nspname), nspacl), ''
  FROM owned JOIN pg_namespace s ON (s.tableoid, s.oid) = (classid, objid), names
  UNION ALL SELECT 4, format('ALTER %s %s OWNER TO %I', replace(type, 'statistics object', 'statistics'), identity, new_owner), ''
  FROM owned, pg_identify_object(classid, objid, 0) described, names
  WHERE classid NOT IN ('pg_namespace'::regclass, 'pg_class'::regclass) AND identity IS NOT NULL
    AND NOT EXISTS (SELECT FROM pg_proc p JOIN pg_language l ON l.oid = prolang WHERE (p.tableoid, p.oid) = (classid, objid)
      AND (prosecdef OR prorettype = 'event_trigger'::regtype OR NOT (lanpltrusted OR prokind = 'a'
        -- The constructor of a range type.
        OR EXISTS (SELECT FROM pg_depend d WHERE (d.classid, d.objid, deptype) = (p.tableoid, p.oid, 'i')))))
  -- A view waits until all that it reads has moved. It stays if it would lose rights, or rows that row security hides.
  UNION ALL SELECT CASE WHEN r.relkind IN ('v', 'm') THEN 6 ELSE 5 END,
    format('ALTER TABLE %s OWNER TO %I', name, new_owner)
      || pg_temp.grant_levels(CASE r.relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, name, relacl)
      || pg_temp.for_sequences(oid, '%3$s'),
    pg_temp.for_sequences(oid, 'ALTER SEQUENCE %s OWNER TO %I; ')
  FROM relations r JOIN pg_class USING (oid), names
  WHERE is_safe AND parent IS NULL AND (r.relkind NOT IN ('v', 'm') OR NOT EXISTS (
    SELECT FROM pg_rewrite w JOIN pg_depend ON (classid, objid, refclassid) = (w.tableoid, w.oid, 'pg_class'::regclass)
      JOIN pg_class used ON used.oid = refobjid
    WHERE ev_class = r.oid AND used.oid <> r.oid
      AND (used.relforcerowsecurity OR NOT pg_has_role(new_owner, used.relowner, 'USAGE'))))
  UNION ALL SELECT 7, format('ALTER LARGE OBJECT %s OWNER TO %I', oid, new_owner), ''
  FROM pg_largeobject_metadata, names WHERE pg_get_userbyid(lomowner) = old_owner;`

const RUN = `DO $$
DECLARE
  task record;
  moved int := 0;
  done int;
  failures int;
  busy text;
BEGIN
  FOR current_phase IN 1..7 LOOP
    failures := 0;
    LOOP
      done := 0;
      busy := NULL;
      FOR task IN EXECUTE format('SELECT * FROM work WHERE phase = %s', current_phase) LOOP
        BEGIN
          -- An application may lock a table's sequence before or after the table, so try both orders in turn.
          EXECUTE CASE WHEN failures % 2 = 1 THEN task.lock_first ELSE '' END || task.statement;
          done := done + 1;
        EXCEPTION WHEN lock_not_available OR deadlock_detected OR internal_error
          OR undefined_table OR undefined_object OR undefined_function OR invalid_schema_name THEN
          -- The object is in use, or a migration has just changed it.
          busy := format('%s (%s)', task.statement, SQLERRM);
        END;
        COMMIT;
      END LOOP;
      moved := moved + CASE WHEN current_phase > 2 THEN done ELSE 0 END;
      -- A view that has moved lets the views on top of it follow.
      EXIT WHEN busy IS NULL AND (current_phase <> 6 OR done = 0);
      CONTINUE WHEN busy IS NULL;
      failures := failures + 1;
      IF failures = 60 THEN
        RAISE 'An object has been in use for minutes: %', busy
          USING HINT = 'The application still works. Look for a long transaction in pg_stat_activity, and run this file again.';
      END IF;
      PERFORM pg_sleep(least(0.1 * failures, 5));
    END LOOP;
  END LOOP;
  RAISE NOTICE 'Objects moved to %: %', (SELECT quote_ident(new_owner) FROM names), moved;
END $$;`

export const MOVE = [OBJECTS, STATEMENTS, RUN].join('\n\n')
