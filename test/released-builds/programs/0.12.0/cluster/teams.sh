# No server listens on port 1. ../../../stored-data has the real servers.
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pooler -keyout ca.key -out ca.crt 2>stderr
expect 0 '' kubectl create -f - <<END
apiVersion: v1
kind: Secret
metadata: {name: admin}
stringData: {MYSQL_USER: mintonce, MYSQL_PASSWORD: unused-password, MYSQL_HOST: 127.0.0.1, MYSQL_PORT: "1", MYSQL_DATABASE: app}
---
apiVersion: v1
kind: Secret
metadata: {name: ca}
data: {ca.crt: $(base64 -w 0 ca.crt)}
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: AccountSet
metadata: {name: orders}
spec:
  server:
    engine: mysql
    adminSecret: admin
    createDatabase: true
    allowOpenSessions: true
    tls: {mode: verify-ca, caSecret: ca}
    clientTLS: {mode: verify-full, caSecret: ca}
  accounts:
    - {name: web, access: owner, deliverTo: shop/orders, dualPassword: true}
    - {name: jane, access: write, requireReason: true, notAfter: "2126-06-28T17:00:00+02:00"}
  teams:
    - {name: analysts, maxTTL: 8h, access: read, requireReason: true}
    - {name: editors, maxTTL: 3d, notAfter: "2126-06-28T15:00:00Z", memberOf: [app], privileges: [SELECT]}
---
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata:
  name: orders
  annotations: {delivery.credentials.cozystack.io/role-set-for: web}
spec:
  credentials: {names: [orders.web-a, orders.web-b]}
  secret: {caFile: /etc/database/ca.crt, data: {DSN: "{username}:{password}@tcp({host}:{port})/{dbname}"}}
END
expect 1 '' kubectl patch accountset orders --type=json -p '[{"op": "replace", "path": "/spec/accounts/0/dualPassword", "value": false}]'

exec {log}< <(MINTONCE_LISTEN_ADDRESS=127.0.0.1 exec mintonce operator -n "$NAMESPACE" --kubeconfig "$OPERATOR" --port 0 --resync 5m 2>&1)
operator=$!
trap 'kill $operator 2>stderr || true' EXIT
port=$(grep -m 1 '"event":"started"' <&"$log" | jq .port)
reaches() { expect 0 '' kubectl wait --for=jsonpath="{.status$1}=$2" --timeout=2m accountset/orders; }
reaches '.conditions[0].reason' Unreachable

expect 0 '' kubectl get accountset/orders secret/orders.analysts.account secret/orders.web-b.account credential/orders.jane -o json
holds '.items[0].status | (.users | map([.credential, .username])) == [["orders.web-a", "web"], ["orders.web-b", "web"], ["orders.jane", "jane"]]
  and (.teams | map([.name, .credential, .people])) == [["analysts", "orders.analysts", 0], ["editors", "orders.editors", 0]]'
holds '.items[1] | .type == "Opaque" and .data.password == null and .metadata.labels["credentials.cozystack.io/team"] == "analysts" and
  (.metadata.annotations | with_entries(.key |= ltrimstr("credentials.cozystack.io/")) | [."team-owner", ."team-format", .format, ."tls-mode"])
  == [env.NAMESPACE + "/orders", "caching_sha2_password", null, "verify-full"]'
holds '.items[2].metadata.annotations | has("delivery.credentials.cozystack.io/dual-password")'
holds '.items[3].spec | [.requireReason, .tls.mode, .address] == [true, "verify-full", "mysql://127.0.0.1:1/app"] and (.tls | has("ca"))
  and (.notAfter | fromdate) == ("2126-06-28T15:00:00Z" | fromdate)'

# A risky edit needs a new value of the annotation.
edit_server() { kubectl patch accountset orders --dry-run=server --type=merge -p "{\"metadata\": {${2:-}}, \"spec\": {\"server\": {$1}}}"; }
expect 1 '' edit_server '"clientTLS": {"mode": "unspecified", "caSecret": null}'
expect 0 '' edit_server '"clientTLS": {"mode": "unspecified", "caSecret": null}' '"annotations": {"credentials.cozystack.io/confirm": "no-tls"}'
expect 0 '' edit_server '"host": "localhost", "replicas": []'

# A member needs only the team's name in a Role.
expect 0 '' kubectl create -f - < <(sed 's/, namespace: db//' "$RELEASED/examples/account-sets/team-rbac.yaml")
member=(--as maria@example.org --as-group analysts)
expect 0 'username: maria_analysts_[0-9a-f]{8}' kubectl mint orders.analysts --reason INC-2041 --wait=0 "${member[@]}"
expect 3 '^$' kubectl mint orders.editors "${member[@]}"
reaches '.teams[0].people' 1
expect 0 '' curl -f "http://127.0.0.1:$port/metrics"
metrics=$out
expect 0 '' grep -F "mintonce_accountset_unapplied_people{namespace=\"$NAMESPACE\",accountset=\"orders\",team=\"analysts\"} " <<<"$metrics"
expect 0 '' kubectl get events -o json
holds 'any(.items[]; .reason == "CredentialIssued" and (.message | endswith(", with the reason \"INC-2041\"")))'

# Without the server, a block is stored, but no revocation is confirmed, and an access review is incomplete.
expect 8 '' kubectl revoke --wait=1s --person leaver@example.org --block --reason "left the company"
expect 0 '' kubectl get clusterrole mintonce:review
expect 1 '' mintonce access -n "$NAMESPACE" -o json
holds '.isComplete == false and (.passwords | map([.person, .state, .access])) == [["maria@example.org", "MayWork", "read"]]'
holds '(.blocks | map(.person)) == ["leaver@example.org"] and (.endDates | length) == 2 and (.grants | length) > 0'
expect 1 'maria@example.org' mintonce access -A --person maria@example.org -o csv
expect 2 '^$' mintonce access -o yaml

kill $operator
wait $operator
expect 0 '' kubectl delete accountset/orders login/orders
