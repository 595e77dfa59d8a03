export TMPDIR=$PWD
shows() { http 200 root "$API/credentials/orders.web" && holds ".status.password | $1"; }
lives() { shows "(.expiresAt | fromdate) - (.at | fromdate) == $1"; }

expect 0 "^username: web${NL}password: $PASSWORD${NL}issuedAt: $TIME${NL}expiresAt: $TIME$" kubectl mint orders.web --ttl 1h
lives 3600
expect 0 '' kubectl mint orders.web --ttl 3d
lives 259200
expect 2 '^$' kubectl mint orders.web --ttl 9s
expect 2 '^$' kubectl mint orders.web --

# The command gets the credentials and decides the exit code. Then the password is revoked.
expect 42 "^web web $PASSWORD$" kubectl mint orders.web --ttl 1h30m -- \
  sh -c '[ "$PGPASSWORD" = "$DB_PASSWORD" ] && echo "$PGUSER $DB_USERNAME $PGPASSWORD"; exit 42'
shows '.origin == "Revoked" and .expiresAt == null'
expect 0 '^$' kubectl mint orders.web --keep -- true
shows '.origin == "Minted"'

edit "$SECRETS/orders.web.account" '.metadata.annotations["credentials.cozystack.io/address"] = "postgresql://db.example.org:6432/app"'
expect 0 "^postgresql://web:$PASSWORD@db.example.org:6432/app$" kubectl mint orders.web -o uri
expect 0 '^db.example.org 6432 app app$' kubectl mint orders.web --wait=0 -- sh -c 'echo "$PGHOST $PGPORT $PGDATABASE $DB_NAME"'

# Stand-ins for the clients, which print what they were given.
mkdir clients
for name in mariadb-admin clickhouse; do printf '#!/bin/sh\necho "$@"; cat <&3\n' >clients/$name; done
printf '#!/bin/sh\necho "$@"\n' >clients/valkey-benchmark
chmod +x clients/*
expect 0 "^--defaults-file=/dev/fd/3 ping$NL.*user=\"web\"${NL}password=\"$PASSWORD\"${NL}host=db.example.org${NL}port=6432" \
  kubectl mint orders.web --wait=0 -- clients/mariadb-admin ping
expect 0 "^client --config-file=/dev/fd/3$NL.*<user>web</user><password>$PASSWORD</password>" \
  kubectl mint orders.web --wait=0 -- clients/clickhouse client
expect 0 '^-h db.example.org -p 6432 -q$' kubectl mint orders.web --wait=0 -- clients/valkey-benchmark -q

# The account's TLS reaches the command.
edit "$SECRETS/orders.web.account" ".metadata.annotations += {\"credentials.cozystack.io/tls-ca\": $(jq -Rs . ca.crt),
  \"credentials.cozystack.io/address\": \"postgresql://db.example.org:5432/app\"}"
expect 0 '^verify-full verify-full$' kubectl mint orders.web --wait=0 -- \
  sh -c 'cmp ca.crt "$PGSSLROOTCERT" && cmp ca.crt "$DB_SSLROOTCERT" && echo "$PGSSLMODE $DB_SSLMODE"'
printf '#!/bin/sh\necho "$@"; cat <&3\n' >mysqlpump
chmod +x mysqlpump
expect 0 "^--defaults-file=/dev/fd/3$NL.*ssl-ca=" kubectl mint orders.web --wait=0 -- ./mysqlpump

edit "$SECRETS/orders.web.account" '.metadata.annotations["credentials.cozystack.io/max-ttl"] = "8h"'
expect 1 '^$' kubectl mint orders.web --ttl 9h
expect 0 '' kubectl mint orders.web -o env --to-file orders.env
expect 0 "DB_USERNAME='web'${NL}DB_PASSWORD='$PASSWORD'" cat orders.env
lives 28800

edit "$SECRETS/orders.web.account" '.metadata.annotations |= del(.["credentials.cozystack.io/max-ttl"]) + {"credentials.cozystack.io/deliver-to": "shop/orders"}'
expect 5 '^$' kubectl mint orders.web
expect 0 '' kubectl mint orders.web --force -o json
shows ".id == $(jq .status.id <<<"$out")"
