#!/bin/sh
# What the example expects of Docker's image: the first start creates the data folder, and sets the superuser's password.
set -eu
export PGDATA=/var/lib/postgresql/18/docker
if [ ! -d "$PGDATA" ]; then
  echo "$POSTGRES_PASSWORD" > /tmp/password
  initdb --username=postgres --pwfile=/tmp/password --encoding=UTF8 ${POSTGRES_INITDB_ARGS:-}
  echo 'host all all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
fi
chmod 700 "$PGDATA"
exec "$@"
