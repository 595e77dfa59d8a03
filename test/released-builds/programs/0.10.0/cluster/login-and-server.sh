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
expect 0 '' kubectl create -f - <<END
apiVersion: delivery.credentials.cozystack.io/v1alpha1
kind: Login
metadata: {name: orders}
spec:
  credentials: {names: [a, b]}
  settleSeconds: 0
  rotation: {sessionTimeoutSeconds: 1}
  secret: {annotations: {reflector.v1.k8s.emberstack.com/reflection-allowed: "true"}}
$(account a)
$(account b)
END

# Format 11 has Logins that wait for sessions.
set_timeout() { kubectl patch login orders --type=merge -p "{\"spec\": {\"rotation\": {\"sessionTimeoutSeconds\": $1}}}"; }
expect 1 '' set_timeout 0
expect 0 '' set_timeout 2592000

# The Login controller ignores the variable. No server listens on port 1.
MINTONCE_SERVER=http://127.0.0.1:1 MINTONCE_LISTEN_ADDRESS=127.0.0.1 \
  mintonce deliver -n "$NAMESPACE" --kubeconfig "$HELPER" --port 0 >controller.log 2>&1 &
controller=$!
trap 'kill $controller 2>stderr || true' EXIT
expect 0 '' kubectl wait --for=condition=Ready --timeout=2m login/orders
expect 0 '' kubectl wait --for=condition=Rotatable=Unknown --timeout=2m login/orders -o json
holds 'any(.status.conditions[]; .type == "Rotatable" and .reason == "MirroredSecret")'

# kube-apiserver takes the place of the server. The history shows whose token was used.
expect 0 '' kubectl create serviceaccount responder
expect 0 '' kubectl create rolebinding responder --clusterrole=cluster-admin --serviceaccount="$NAMESPACE:responder"
kubectl create token responder >token
expect 0 '' kubectl config view --flatten -o json
jq -r '.clusters[0].cluster."certificate-authority-data" | @base64d' <<<"$out" >ca.crt
direct=(--server "$(jq -r '.clusters[0].cluster.server' <<<"$out")" --token-file token --ca-file ca.crt --kubeconfig "$KUBECONFIG")
export MINTONCE_API_GROUP=credentials.cozystack.io

# No database confirms the revocation of these accounts.
expect 3 '' mintonce rotate orders --leaked "${direct[@]}"
expect 0 '' kubectl get credential a -o json
holds '[.status.history[] | select(.operation == "Revoke")][-1].by | endswith(":responder")'
expect 0 '' mintonce doctor -n "$NAMESPACE" "${direct[@]}"

kill $controller
wait $controller
expect 0 '' kubectl delete login/orders
