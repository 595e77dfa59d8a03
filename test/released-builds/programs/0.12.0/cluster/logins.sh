account() {
  cat <<END
---
apiVersion: v1
kind: Secret
metadata:
  name: $1.account
  labels: {credentials.cozystack.io/account: "true"}
  annotations: {credentials.cozystack.io/format: sha256, credentials.cozystack.io/deliver-to: $NAMESPACE/orders}
stringData: {username: $1}
END
}
deliver() { mintonce deliver --once --namespace "$NAMESPACE" --kubeconfig "$HELPER" "$@"; }
table() { echo "^LOGIN +REASON +MESSAGE$NL$NAMESPACE/orders +$1 "; }

# A namespace without Logins must not leave a pipeline green.
expect 1 '' deliver
expect 0 '' kubectl apply -f - <<END
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: {name: orders}
spec:
  credentials: {names: [a, b]}
  secret: {name: orders-login, data: {DATABASE_URL: "postgresql://{username}:{password}@db/app"}}
  rotation: {schedule: "@yearly", request: 1}
  settleSeconds: 0
$(account a)
$(account b)
END
expect 0 "$(table Delivered)" deliver --timeout 2m
expect 0 '' kubectl wait --for=condition=Ready --timeout=2m login/orders
expect 0 '' kubectl get secret orders-login -o json
holds '.data | map_values(@base64d) | .DATABASE_URL == "postgresql://a:\(.password)@db/app"'

# A rotation, by the Login controller as a pod runs it.
exec {log}< <(MINTONCE_LISTEN_ADDRESS=127.0.0.1 exec mintonce deliver -n "$NAMESPACE" --kubeconfig "$HELPER" --port 0 --resync 5m 2>&1)
helper=$!
trap 'kill $helper 2>stderr || true' EXIT
out=$(grep -m 1 '"event":"started"' <&"$log")
port=$(jq .port <<<"$out")
expect 0 '' kubectl patch login orders --type=merge -p '{"spec":{"rotation":{"request":2}}}'
expect 0 '' kubectl wait --for=jsonpath='{.status.active.name}'=b --timeout=2m login/orders
expect 0 '' kubectl wait --for=condition=Ready --timeout=2m login/orders
expect 0 'mintonce_login_rotations_total\{cause="request"\} 1' curl -f "http://127.0.0.1:$port/metrics"
expect 0 '^ok$' curl -f "http://127.0.0.1:$port/livez"
kill $helper
wait $helper

expect 0 '' kubectl get login/orders credential/a credential/b -o json
holds '.items as [{status: $login}, {status: $a}, {status: $b}] | $a.password.origin == "Revoked" and
  $login.active == {namespace: env.NAMESPACE, name: "b", id: $b.password.id, revision: 2} and
  [$login.observedGeneration, $login.observedRequest] == [2, "2"] and
  ($login.nextRotationTime | fromdate) > ($login.lastRotationTime | fromdate)'

expect 0 '' kubectl revoke b --wait=0
expect 1 "$(table Revoked)" deliver
expect 0 '' kubectl wait --for=condition=Stalled --timeout=2m login/orders
expect 0 "^NAME +READY +REASON.*${NL}orders +False +Revoked " kubectl get logins
