for name in a b; do
  expect 0 '' kubectl create -f - <<END
apiVersion: v1
kind: Secret
metadata:
  name: $name.account
  labels: {credentials.cozystack.io/account: "true"}
  annotations: {credentials.cozystack.io/format: sha256, credentials.cozystack.io/deliver-to: $NAMESPACE/orders}
stringData: {username: $name}
END
done
expect 0 '' kubectl create -f - <<END
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: {name: orders}
spec: {credentials: {names: [a, b]}, settleSeconds: 0}
END
rotate() { mintonce rotate --kubeconfig "$KUBECONFIG" "$@"; }
password() { kubectl get secret orders -o 'jsonpath={.data.password}'; }

MINTONCE_LISTEN_ADDRESS=127.0.0.1 mintonce deliver -n "$NAMESPACE" --kubeconfig "$HELPER" --port 0 >controller.log 2>&1 &
controller=$!
trap 'kill $controller 2>stderr || true' EXIT
expect 0 '' kubectl wait --for=condition=Ready --timeout=2m login/orders

expect 0 "(^|$NL)Delivered: " rotate orders -n "$NAMESPACE" --wait --timeout 2m
expect 0 '' kubectl get login orders -o json
holds '(.spec.rotation.request | test("^[0-9TZ:.-]+-[0-9a-f]{8}$")) and .status.active.name == "b"'

# No database confirms the revocation of these accounts.
leaked=$(password)
expect 3 '' rotate orders --leaked
expect 0 '' test "$(password)" != "$leaked"
expect 1 '' rotate absent

kill $controller
wait $controller
expect 0 '' rotate orders
expect 1 '' rotate orders --wait --timeout 1s
expect 0 '' kubectl delete login/orders
