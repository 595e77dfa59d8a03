#!/bin/bash
# Removes the PostgreSQL roles that have the comment COMMENT and are not among the NAMEs. Their data is kept.
# For the init job of a forked Cozystack Postgres chart: see examples/cozystack/README.md.
#
# Usage: remove-roles.sh COMMENT [NAME...]
# It connects as a superuser, using PGHOST, PGUSER, PGPASSWORD and PGDATABASE.
set -euo pipefail

comment=${1:?usage: remove-roles.sh COMMENT [NAME...]}
shift
declared=$(printf '%s\n' "$@")

# A tenant can set defaults for its own database, and can create functions that overload the built-in ones.
# Options of the connection take precedence over those defaults.
export PGCLIENTENCODING=UTF8
export PGOPTIONS='-c search_path=pg_catalog,pg_temp -c role=none -c local_preload_libraries=
  -c default_transaction_read_only=off -c standard_conforming_strings=on
  -c statement_timeout=0 -c idle_in_transaction_session_timeout=0 -c lock_timeout=10s'

# Runs the SQL on standard input. Roles are passed by OID, so that the shell never has to quote a name.
sql() {
  psql --no-psqlrc --no-password --quiet --tuples-only --no-align --set=ON_ERROR_STOP=1 --file=- "$@"
}

list_removed_roles() {
  sql --set=comment="$comment" --set=declared="$declared" <<'SQL'
SELECT oid
FROM pg_roles
WHERE shobj_description(oid, 'pg_authid') = :'comment'
  AND rolname <> ALL (string_to_array(:'declared', E'\n'))
  AND rolname <> session_user;
SQL
}

# Waits up to five seconds for the sessions to exit.
terminate_sessions() {
  local remaining
  for _ in {1..25}; do
    remaining=$(sql --set=role="$1" <<<'SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usesysid = :role;')
    if [ -z "$remaining" ]; then return; fi
    sleep 0.2
  done
}

lock() {
  # An open transaction in which the user has changed its own password would block ALTER ROLE.
  terminate_sessions "$1"
  sql --set=role="$1" <<'SQL'
SELECT format('ALTER ROLE %I NOLOGIN PASSWORD NULL', rolname) FROM pg_roles WHERE oid = :role \gexec
SQL
  terminate_sessions "$1"
}

# SECURITY DEFINER functions, views, rules and foreign key actions run with the privileges of their owner. Any existing
# role, and above all a superuser, would lend its privileges to the removed user's code. The new owner is therefore
# a role of its own, which cannot log in and is a member of nothing.
reassign_objects() {
  sql --single-transaction --set=role="$1" <<'SQL'
SELECT rolname AS old_owner,
       format('removed_%s_%s', oid, rolname)::name AS new_owner,
       EXISTS (SELECT FROM pg_shdepend WHERE refobjid = :role AND deptype = 'o') AS owns_objects
FROM pg_roles
WHERE oid = :role \gset

\if :owns_objects
  SELECT format('CREATE ROLE %I NOLOGIN', :'new_owner')
  WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'new_owner') \gexec

  -- A foreign key is checked as the owner of the table, which needs access to the schema.
  SELECT DISTINCT format('GRANT USAGE ON SCHEMA %s TO %I', relnamespace::regnamespace, :'new_owner')
  FROM pg_class
  WHERE relowner = :role AND relkind IN ('r', 'p') AND relpersistence <> 't' \gexec

  REASSIGN OWNED BY :"old_owner" TO :"new_owner";
\endif

-- Only privileges are left to drop.
DROP OWNED BY :"old_owner";
SQL
}

# REASSIGN OWNED and DROP OWNED affect only the current database and shared objects.
list_databases() {
  sql --set=role="$1" <<'SQL'
SELECT datname
FROM pg_database
WHERE datname = current_database() OR oid IN (SELECT dbid FROM pg_shdepend WHERE refobjid = :role);
SQL
}

drop() {
  local databases database
  databases=$(list_databases "$1") || return
  while IFS= read -r database; do
    # Unlike --dbname, this variable is never parsed as a connection string.
    PGDATABASE=$database reassign_objects "$1" || return
  done <<<"$databases"
  sql --set=role="$1" <<'SQL'
SELECT format('DROP ROLE %I', rolname) FROM pg_roles WHERE oid = :role \gexec
SQL
}

roles=$(list_removed_roles)
for role in $roles; do
  lock "$role"
done

for role in $roles; do
  name=$(sql --set=role="$role" <<<'SELECT :role::regrole;')
  if drop "$role"; then
    echo "removed the role $name"
  else
    # If the job failed, Helm could roll the release back to values that enable the user again.
    echo "warning: the role $name is locked, but could not be dropped. Fix the error above: the next run tries again" >&2
  fi
done
