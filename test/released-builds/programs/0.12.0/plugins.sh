web=postgres-orders.web
expect 0 "^credential/$web minted \(server dry run\)$" kubectl mint $web --dry-run server
expect 0 "^username: web${NL}password: $PASSWORD${NL}issuedAt: $TIME$" kubectl mint $web
expect 0 "^$PASSWORD$" kubectl mint credential/$web -n tenant-acme -o password --dry-run none
expect 0 "^DB_USERNAME='web'${NL}DB_PASSWORD='$PASSWORD'$" kubectl mint $web -o env
expect 0 "^PG_USERNAME='web'" kubectl mint $web -o env --prefix PG_
expect 0 "^pg://web:$PASSWORD@db$" kubectl mint $web -o uri --template 'pg://{username}:{password}@db'
expect 0 "^credential/$web revoked at $TIME$" kubectl revoke $web --wait=0

for verb in mint revoke; do
  http 200 root "$API/credentials/$web"
  version=$(jq -r .metadata.resourceVersion <<<"$out")
  expect 0 '' kubectl $verb credentials.credentials.cozystack.io/$web --group credentials.cozystack.io --namespace tenant-acme \
    --kubeconfig tenant.yaml --context test --cluster test --user root --as joe --as-group x --as-group tenant-acme-admin --as-uid 1 \
    --resource-version "$version" --uid "$(jq -r .metadata.uid <<<"$out")" --request-timeout 1m --wait=0 -o json
  holds '.kind == "CredentialRequest" and .status.username == "web"'
  http 200 root "$API/credentials/$web"
  holds '.status.password.by == "joe"'
  expect 5 '^$' kubectl $verb $web --resource-version "$version"
  for flag in -h --help; do expect 0 --dry-run "kubectl-$verb" $flag; done
  expect 0 '[0-9]+\.[0-9]+\.[0-9]+' "kubectl-$verb" --version
  expect 0 "^$web.*$NL:4$" "kubectl_complete-$verb" postgres-orders.w
done

expect 2 '^$' kubectl mint
expect 2 '^$' kubectl mint $web --context unknown
expect 2 '^$' sh -c "kubectl mint $web >/dev/null"
expect 3 '^$' kubectl mint $web --user viewer
expect 4 '^$' kubectl mint postgres-orders.nobody
expect 4 '^$' env MINTONCE_API_GROUP=example.org kubectl mint $web
kubeconfig "$HTTPS" "$(login tenant-admin false)" >login.yaml
expect 3 '^$' kubectl mint $web --kubeconfig login.yaml

# Nothing reports on this account.
expect 9 "^$PASSWORD$" kubectl mint orders.web -o password --wait
expect 9 revoked kubectl revoke orders.web --wait=30s
expect 0 revoked kubectl revoke orders.web
expect 0 "^NAMESPACE +NAME +APPLICATION +USER +ORIGIN +AGE +APPLIED.*${NL}tenant-acme +orders.web .* web +Revoked " \
  kubectl get credentials -A --user root

# The release does not name this account Secret in valuesFrom.
expect 8 '' kubectl mint clickhouse-events.etl
expect 8 '' kubectl revoke clickhouse-events.etl --wait

expect 0 "^$PASSWORD$" env PATH="$PWD/node_modules/.bin" kubectl-mint orders.web -o password
