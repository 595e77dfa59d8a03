#!/usr/bin/env bash
# Prints the SQL that restores the rows of a mysqldump or mariadb-dump file. Pipe it to the client.
# The tables are loaded into DATABASE_restore, from which mysql.sql copies them. See docs/people/connecting-with-kubectl.md.
set -euo pipefail
export LC_ALL=C

# The client reports the error, so that the pipeline fails even without `pipefail`.
fail() {
  echo "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '$1';"
  exit 1
}
[[ $# -eq 2 && $1 =~ ^[A-Za-z0-9_-]+$ ]] || fail 'usage: mysql.sh DATABASE FILE'
database=$1 dump=$2
[[ $(tail -n 1 "$dump") == '-- Dump completed'* ]] || fail 'the dump is missing or incomplete'
# Its USE statements would send the tables to the live database.
! grep -aq '^USE `' "$dump" || fail 'the dump names its database: create it without --databases'

empty_copy="DROP DATABASE IF EXISTS \`${database}_restore\`; CREATE DATABASE \`${database}_restore\`;"
echo "$empty_copy USE \`${database}_restore\`;"
# Skips triggers, routines, events and views.
sed -e '/^DELIMITER ;;$/,/^DELIMITER ;$/d' -e '/^-- Final view structure/,$d' "$dump"
echo "SET @target = '$database', @omitted = NULL;"
# Finds a table that has rows although the dump omits them, or some of them. An empty table has a line about its data too.
awk -v database="$database" '
  sub(/^-- Table structure for table /, "") { omitted[$0] }
  sub(/^-- Dumping data for table /, "") { table = $0; delete omitted[table] }
  /^-- WHERE: / { omitted[table] }
  END {
    for (table in omitted) {
      name = substr(table, 1, 40)
      gsub(/[^-`A-Za-z0-9_ ]/, "?", name)
      printf "SET @omitted = COALESCE(@omitted, (SELECT \047%s\047 FROM `%s`.%s LIMIT 1));\n", name, database, table
    }
  }' "$dump"
cat "$(dirname "$0")/mysql.sql"
echo "$empty_copy"
