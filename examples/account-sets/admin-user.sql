-- Creates a least-privilege admin user without a password, unless it exists, and transfers to it what the operator has
-- created for one AccountSet as the previous admin user. Run it with psql as that superuser or master user, on
-- PostgreSQL 16 or later. See docs/databases/admin-user.md.

-- The AccountSet as NAMESPACE/NAME, or as CLUSTER/NAMESPACE/NAME if it sets server.clusterName.
\set accountset db/orders
-- Its database, and the role that owns that database.
\set database app
\set owner app_owner

\set ON_ERROR_STOP on
BEGIN;

SELECT to_regrole('mintonce') IS NULL AS is_new \gset
\if :is_new
  CREATE ROLE mintonce LOGIN CREATEROLE CREATEDB;
  GRANT pg_signal_backend, pg_monitor TO mintonce;
\endif
-- A master user needs this membership for GRANTED BY. The last statement revokes it.
SELECT session_user AS administrator \gset
GRANT mintonce TO :"administrator" WITH INHERIT TRUE, SET FALSE;

-- Selects the users of the AccountSet and the roles of its database. Those of other AccountSets keep their admin user.
CREATE TEMP VIEW ours AS SELECT oid, rolname, note FROM pg_roles, shobj_description(oid, 'pg_authid') AS note
  WHERE note LIKE '{"mintonce":%' AND (strpos(note, '"owner":' || to_json(:'accountset'::text)) > 0
    OR starts_with(note, '{"mintonce":{"database":' || to_json(:'database'::text)));

-- Stops at a mistyped name. On a new server, there is nothing to transfer yet.
SELECT EXISTS (SELECT FROM pg_roles WHERE shobj_description(oid, 'pg_authid') LIKE '{"mintonce":%"owner":%')
  AND NOT EXISTS (SELECT FROM ours WHERE note LIKE '%"owner":%') AS is_unknown \gset
\if :is_unknown
  DO $$ BEGIN RAISE 'No user on this server belongs to the AccountSet that the script names'
    USING HINT = 'Correct the line "\set accountset". The description in \du+ shows the owner of each user.'; END $$;
\endif

-- Transfers the users and their role memberships.
DO $$ DECLARE target name; membership record; BEGIN
  CREATE TEMP VIEW handed_out AS
    SELECT pg_get_userbyid(roleid) AS role, rolname AS username, pg_get_userbyid(grantor) AS grantor
    FROM pg_auth_members JOIN ours ON ours.oid = member
    WHERE strpos(note, '{"memberOf":' || to_json(pg_get_userbyid(roleid)) || '}') > 0;

  FOR target IN SELECT rolname FROM ours UNION SELECT role FROM handed_out
    EXCEPT SELECT pg_get_userbyid(roleid) FROM pg_auth_members WHERE member = 'mintonce'::regrole AND admin_option
  LOOP
    EXECUTE format('GRANT %I TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET FALSE', target);
  END LOOP;
  FOR membership IN SELECT * FROM handed_out WHERE grantor <> 'mintonce' ORDER BY 1, 2 LOOP
    EXECUTE format('GRANT %1$I TO %2$I GRANTED BY mintonce; REVOKE %1$I FROM %2$I GRANTED BY %3$I',
      membership.role, membership.username, membership.grantor);
  END LOOP;
END $$;
DROP VIEW handed_out, ours;

-- Transfers the database. On a new server, the operator creates it later.
SELECT EXISTS (SELECT FROM pg_database WHERE datname = :'database') AS has_database \gset
\if :has_database
  SET LOCAL ROLE :"owner";
  GRANT CONNECT ON DATABASE :"database" TO mintonce;
  SET LOCAL ROLE NONE;
  GRANT :"owner" TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET TRUE;
\endif

REVOKE mintonce FROM :"administrator";
COMMIT;
