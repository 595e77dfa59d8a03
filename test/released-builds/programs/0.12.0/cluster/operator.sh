# No server listens on port 1. ../../../stored-data has the real servers.
expect 0 '' kubectl create -f - <<END
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata: {name: orders}
spec:
  server:
    engine: postgresql
    adminSecret: admin
    adminSecretKeys: {username: u, password: p, host: h, port: o, database: d}
    adminDatabase: template1
    clientHost: pooler:6432
    replicas: ["127.0.0.1:1"]
    clusterName: east
    tls: {mode: disable}
  accounts:
    - {name: web, role: app, deliverTo: shop/orders}
    - {name: jane, username: Jane_Doe, users: 1, memberOf: [readers], maxTTL: 1h, adopt: true}
END
expect 0 '^-1$' kubectl get accountset orders -o jsonpath='{.status.observedGeneration}'

exec {log}< <(MINTONCE_LISTEN_ADDRESS=127.0.0.1 exec mintonce operator -n "$NAMESPACE" --kubeconfig "$OPERATOR" --port 0 --resync 5m 2>&1)
operator=$!
trap 'kill $operator 2>stderr || true' EXIT
out=$(grep -m 1 '"event":"started"' <&"$log")
port=$(jq .port <<<"$out")
reaches() {
  out=$(timeout 120 sed -un '/"event":"account_set"/{p;q}' <&"$log")
  holds ".accountSet == env.NAMESPACE + \"/orders\" and .reason == \"$1\" and .message != \"\""
}

reaches AdminSecretUnusable
expect 0 '' kubectl create secret generic admin --from-literal={u=mintonce,p=unused-password,h=127.0.0.1,o=1,d=app}
reaches Unreachable

expect 0 "^NAME +ENGINE +READY +REASON +AGE${NL}orders +postgresql +False +Unreachable " kubectl get accountsets
expect 0 '' kubectl get accountset/orders secret/orders.jane.account credential/orders.web-a -o json
holds '.items[0].status | .observedGeneration == 1 and (.users | map([.credential, .username, .state])) ==
  [["orders.web-a", "web-a", "Pending"], ["orders.web-b", "web-b", "Pending"], ["orders.jane", "Jane_Doe", "Pending"]]'
holds '.items[1] | .type == "kubernetes.io/basic-auth" and .metadata.ownerReferences == null and
  .metadata.labels["delivery.credentials.cozystack.io/account-set"] == "orders" and
  .metadata.annotations["credentials.cozystack.io/max-ttl"] == "1h"'
holds '.items[2].spec | [.accountSet, .format, .deliverTo, .address] ==
  ["orders", "scram-sha-256", "shop/orders", "postgresql://pooler.\(env.NAMESPACE).svc:6432/app"]'

for probe in livez readyz; do expect 0 '' curl -f --retry 60 --retry-delay 1 "http://127.0.0.1:$port/$probe"; done
expect 0 'mintonce_accountset_operator_ready 1' curl -f "http://127.0.0.1:$port/metrics"
labels="namespace=\"$NAMESPACE\",accountset=\"orders\""
metrics=$out
expect 0 '' grep -Fx "mintonce_accountset_ready{$labels,reason=\"Unreachable\"} 0" <<<"$metrics"
expect 0 '' grep -Fx "mintonce_accountset_users{$labels,state=\"Pending\"} 3" <<<"$metrics"

expect 0 '' mintonce doctor --kubeconfig "$KUBECONFIG" -n "$NAMESPACE" -o json
holds 'any(.findings[]; .check == "account-sets" and .level == "warning" and (.object | contains("orders")))'

kill $operator
wait $operator
expect 0 '' kubectl delete accountset orders
