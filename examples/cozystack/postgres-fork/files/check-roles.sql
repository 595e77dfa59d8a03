-- Fails if CloudNativePG would adopt a role that a user with CREATEROLE may have planted. That user would keep its
-- ADMIN OPTION on the role, and with it every privilege that the chart grants to the role.
--
-- Run it as a superuser in the database "postgres". The psql variable "roles" is spec.managed.roles as base64-encoded JSON.
\set ON_ERROR_STOP on
BEGIN;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL lock_timeout = '10s';

CREATE TEMPORARY TABLE declared ON COMMIT DROP AS
SELECT wanted.*, pg_roles.oid AS existing
FROM json_to_recordset(convert_from(decode(:'roles', 'base64'), 'UTF8')::json)
  AS wanted (name name, comment text, createrole boolean)
LEFT JOIN pg_roles ON rolname = wanted.name
WHERE wanted.name <> 'cozystack:managed';

DO $$
DECLARE
  -- Cozystack never clears this setting, because a planted role outlives the attribute of its creator.
  may_be_planted boolean := current_setting('cozystack.createrole_granted', true) = 'on';
  -- The marker must not pass on privileges. Versions before 16 lack these options.
  marker_options text :=
    CASE WHEN current_setting('server_version_num')::int >= 160000 THEN 'WITH INHERIT FALSE, SET FALSE' END;
  unmarked record;
BEGIN
  IF to_regrole('"cozystack:managed"') IS NULL THEN
    CREATE ROLE "cozystack:managed";
  END IF;

  FOR unmarked IN
    SELECT * FROM declared
    WHERE NOT EXISTS (SELECT FROM pg_auth_members WHERE member = existing AND roleid = to_regrole('"cozystack:managed"'))
  LOOP
    IF unmarked.existing IS NULL THEN
      -- Reserves the name until CloudNativePG takes over. Fails if someone has created the role in the meantime.
      EXECUTE format('CREATE ROLE %I NOLOGIN', unmarked.name);
      EXECUTE format('COMMENT ON ROLE %I IS %L', unmarked.name, unmarked.comment);
    ELSIF may_be_planted THEN
      RAISE EXCEPTION 'the role "%" was not created by the chart, and another user may control it', unmarked.name
        USING HINT = 'Choose another name, or ask a platform administrator to review and drop the role.';
    END IF;
    EXECUTE format('GRANT "cozystack:managed" TO %I %s', unmarked.name, marker_options);
  END LOOP;

  IF EXISTS (SELECT FROM declared WHERE createrole) THEN
    ALTER DATABASE postgres SET cozystack.createrole_granted = 'on';
  END IF;
END
$$;
COMMIT;
