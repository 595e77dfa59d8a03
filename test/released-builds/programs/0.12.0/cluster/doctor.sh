doctor() { mintonce doctor --kubeconfig "$KUBECONFIG" "$@"; }
account='{"apiVersion":"v1","kind":"Secret","metadata":{"name":"web.account","labels":{"credentials.cozystack.io/account":"true"},
  "annotations":{"credentials.cozystack.io/format":"sha256"}},"stringData":{"username":"web"}}'
expect 0 '' kubectl create -f - <<<"$account"

expect 0 '' doctor -n "$NAMESPACE" -o json
holds '.findings | all([.check, .object, .problem, .remedy] | all(type == "string")) and all(.level | IN("ok", "warning", "skipped"))'
holds '["kubernetes", "aggregation", "front-proxy", "network", "installation"] - [.findings[] | select(.level == "ok").check] == []'

expect 0 '' kubectl annotate --overwrite secret web.account credentials.cozystack.io/format=rot13
expect 1 '' doctor --namespace "$NAMESPACE" --output json
holds '.findings | map(select(.level == "error") | [.check, (.object | contains("web.account")), .problem != "", .remedy != ""]) == [["accounts", true, true, true]]'
holds 'all(.findings[] | select(.level == "error"); .reason | type == "string")'
expect 2 '^$' doctor -o yaml
