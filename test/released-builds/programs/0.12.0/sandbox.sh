export MINTONCE_LOG_LEVEL=error
credentials() { echo "$DEV/apis/core.cozystack.io/v1alpha1/namespaces/$1/credentials"; }
account() {
  jq -n --arg name "$1" '{apiVersion: "v1", kind: "Secret", stringData: {username: $name}, metadata: {name: "\($name).account",
    labels: {"credentials.cozystack.io/account": "true"}, annotations: {"credentials.cozystack.io/format": "sha256"}}}'
}
mkdir -p accounts/nested
account from-directory >accounts/one.yaml
account from-subdirectory >accounts/nested/two.yaml
account from-input >input.yaml

dev -f "$RELEASED"/examples/local-development/broker.yaml --filename accounts -f - <input.yaml
http 200 tenant-viewer "$(credentials default)"
holds '[.items[].metadata.name] | sort == ["from-directory", "from-input"]'

# The account Secrets of a release exist from the start, so the list already has their accounts.
http 200 tenant-viewer "$(credentials tenant-demo)"
holds '[.items[].metadata.name] | contains(["broker-jobs.consumer", "broker-jobs.producer"])'
http 201 pipeline "$(credentials tenant-demo)/broker-jobs.producer/mint" -X POST
holds ".status.password | test(\"^$PASSWORD$\")"

dev
http 200 tenant-viewer "$(credentials tenant-acme)"
holds 'any(.items[]; .metadata.name == "postgres-orders.web")'
http 201 pipeline "$(credentials shop)/orders.reports/mint" -X POST

# The timeout stops a server that starts by mistake.
echo 'kind: [' >invalid.yaml
expect 1 '' env PORT=0 timeout 60 mintonce dev -f invalid.yaml
expect 1 '' env PORT=0 timeout 60 mintonce dev -f absent.yaml
