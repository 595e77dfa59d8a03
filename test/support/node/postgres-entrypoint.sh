#!/bin/sh
# What the examples expect of Docker's image: the first start creates the data folder, sets the superuser's password,
# and runs the SQL files of /docker-entrypoint-initdb.d on a temporary server that has only a Unix socket.
set -eu
export PGDATA=/var/lib/postgresql/18/docker

run_init_files() {
  shift
  pg_ctl --wait -o "$* -c listen_addresses=" start
  for file in /docker-entrypoint-initdb.d/*.sql; do
    psql -v ON_ERROR_STOP=1 --username postgres --no-password --no-psqlrc -f "$file"
  done
  pg_ctl --wait -m fast stop
}

if [ ! -d "$PGDATA" ]; then
  echo "$POSTGRES_PASSWORD" > /tmp/password
  initdb --username=postgres --pwfile=/tmp/password --encoding=UTF8 ${POSTGRES_INITDB_ARGS:-}
  echo 'host all all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
  if [ -d /docker-entrypoint-initdb.d ]; then run_init_files "$@"; fi
fi
chmod 700 "$PGDATA"
exec "$@"
