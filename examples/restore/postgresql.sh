#!/usr/bin/env bash
# Restores a pg_dump archive into the database that the PG* variables name, in one transaction.
# postgresql.sql keeps the current owners, privileges, triggers and policies. See docs/people/connecting-with-kubectl.md.
set -euo pipefail

usage() {
  echo 'usage: postgresql.sh ARCHIVE [--no-owner] [--no-privileges]' >&2
  exit 2
}
[ $# -gt 0 ] || usage
archive=$1
shift
has_privileges=true
for flag; do
  case $flag in
    --no-owner) ;;
    --no-privileges) has_privileges=false ;;
    *) usage ;;
  esac
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
sql() { psql --no-psqlrc --quiet --no-align --tuples-only --set=ON_ERROR_STOP=1 "$@"; }

# Leaves out what only an administrator can replace, the schemas that exist, and everything that describes either.
sql --command='SELECT nspname FROM pg_catalog.pg_namespace' >"$work/schemas"
pg_restore --list --verbose "$archive" | awk '
  function decide(  schema, count, ids, i, hasObject) {
    if (entry == "") return
    if (what ~ /^(EXTENSION|EVENT TRIGGER|PUBLICATION|SUBSCRIPTION) - /) return
    for (schema in exists) if (index(what, "SCHEMA - " schema " ") == 1) return
    if (what ~ /^(ACL|DEFAULT ACL|COMMENT|SECURITY LABEL|TABLE DATA|SEQUENCE SET) /) {
      count = split(needs, ids)
      for (i = 1; i <= count; i++) if (ids[i] in kept) hasObject = 1
      if (!hasObject) return
    }
    kept[entry + 0]
    print entry
  }
  NR == FNR { exists[$0]; next }
  /^;[ \t]*depends on:/ { needs = $0; sub(/.*:/, "", needs) }
  /^[0-9]/ { decide(); entry = what = $0; needs = ""; sub(/^[0-9]+; [0-9]+ [0-9]+ /, "", what) }
  END { decide() }
' "$work/schemas" - >"$work/list"
fail() {
  echo "$1" >&2
  exit 1
}
lists() { grep -Eq "^[0-9]+; $1 " "$work/list"; }
# 1259 is the OID of pg_class. Without a definition, the rows were left out above, and nothing would be restored.
lists 1259 || fail 'the dump defines no tables: create it without --data-only'
! lists '[0-9 ]+ BLOB' || lists '[0-9 ]+ BLOBS' || fail 'the dump omits the contents of its large objects: create it without --section'

# pg_restore tries to drop the constraints that a partition inherits, which fails. They go with the table anyway.
sql >"$work/inherited" <<'SQL'
SET search_path = '';
SELECT format('ALTER TABLE IF EXISTS ONLY %s DROP CONSTRAINT IF EXISTS %I;', conrelid::regclass, conname)
FROM pg_constraint WHERE conparentid <> 0;
SQL
skip_inherited() {
  LC_ALL=C INHERITED="$work/inherited" awk '
    BEGIN { while ((getline line <ENVIRON["INHERITED"]) > 0) inherited[line] }
    /^-- Name: / { hasDropped = 1 }
    hasDropped || !($0 in inherited)'
}

# Only pg_restore prints COMMIT, as its last statement, so an incomplete archive ends in a rollback.
{
  # The list has the encoding of the dump.
  pg_restore --use-list=/dev/null --file=- "$archive" | grep '^SET client_encoding'
  cat "$(dirname "$0")/postgresql.sql"
  pg_restore --single-transaction --clean --if-exists --use-list="$work/list" --file=- "$@" "$archive" | skip_inherited
} | sql --set=has_privileges="$has_privileges" --set=list="$work/list" >/dev/null
