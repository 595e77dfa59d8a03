review=$(postgres admitted | jq '{apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request: {uid: "1", operation: "CREATE",
  resource: {group: "helm.toolkit.fluxcd.io", version: "v2", resource: "helmreleases"},
  namespace: "tenant-acme", userInfo: {username: "jane"}, object: (.metadata.uid = "2")}}')

# Unlike the server at $HTTP, this one has admission tokens.
printf function >server.token
exec {log}< <(PORT=0 MINTONCE_LISTEN_ADDRESS=127.0.0.1 MINTONCE_DRAIN_SECONDS=0 \
  MINTONCE_KUBE_URL=$KUBE MINTONCE_KUBE_CA_FILE=ca.crt MINTONCE_KUBE_TOKEN_FILE=server.token \
  MINTONCE_ADMISSION_TOKENS='the-current-token the-following-token' exec node node_modules/mintonce/dist/node.js 2>&1)
server=$!
trap 'kill $server' EXIT
url=http://127.0.0.1:$(grep -m 1 '"event":"listening"' <&"$log" | jq .port)

for path in mutate validate; do
  http 404 the-current-token "$HTTP/admission/$path" --json "$review"
  http 401 root "$url/admission/$path" --json "$review"
  for token in the-current-token the-following-token; do
    http 200 "$token" "$url/admission/$path" --json "$review"
    holds .response.allowed
  done
done
http 200 root "$SECRETS/postgres-admitted.web.account"
