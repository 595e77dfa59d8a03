examples=$RELEASED/examples
expect 0 '^mintonce [0-9]+\.[0-9]+\.[0-9]+' mintonce --version
expect 0 '' test "$out" = "$(mintonce version)"
for flag in -h --help help; do expect 0 doctor mintonce $flag; done
expect 0 '--leaked' mintonce help rotate
expect 2 '^$' mintonce --unknown
expect 0 '' mintonce demo

expect 0 ': ok' mintonce check "$examples"/getting-started/*.yaml
expect 0 ': ok' mintonce check "$examples"/account-sets/*.yaml
expect 0 ': ok' mintonce check "$examples"/any-cluster/*.yaml
expect 0 ': ok' mintonce check "$examples"/cozystack/definitions/{mongodb,rabbitmq}.yaml
expect 1 '' mintonce check - < <(sed 's/access: read/access: everything/' "$examples"/getting-started/orders.yaml)
expect 2 '' mintonce check missing.yaml

# Another tool fills in this value later.
expect 0 ': ok' mintonce check - < <(sed 's/host: orders/host: ${DB_HOST}/' "$examples"/getting-started/orders.yaml)

# Exit code 1 shows that the flags were accepted, because a usage error has code 2. ../../stored-data has successful runs.
cluster=(--kubeconfig cluster.yaml --context test)
expect 2 '^$' mintonce import verify "${cluster[@]}"
expect 1 '' mintonce import verify absent --ready --accept sessions:app "${cluster[@]}"
expect 1 '' mintonce import prepare absent "${cluster[@]}"
expect 1 '' mintonce import finish absent --accept sessions:app --accept jobs:app --timeout 1m "${cluster[@]}"
expect 1 '' mintonce import -n tenant-acme --engine postgresql --admin-secret absent --host 127.0.0.1 --port 1 --database store \
  --strategy new --strategy app=keep --strategy report=skip --accept sessions:app --admin-auth token \
  --app-name report=reports --pooler-auth-user pgbouncer --tunnel-service relay --tunnel-port 5432 "${cluster[@]}"
expect 2 '^$' mintonce rotate-admin "${cluster[@]}"
expect 1 '' mintonce rotate-admin absent -n tenant-acme --allow-superuser --force --no-tunnel "${cluster[@]}"
