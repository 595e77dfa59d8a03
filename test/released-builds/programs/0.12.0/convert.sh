# The cluster has the release's example definitions. deploy/convert brings its own, as new as the command.
sed '1,/definitions.yaml: |/d; s/^    //' node_modules/mintonce/deploy/convert/common/definitions.yaml >definitions.yaml
for name in mariadb-shop clickhouse-events; do http 200 root "$HELM_RELEASES/$name" -X DELETE; done
http 201 root "$SECRETS" --json '{"metadata":{"name":"postgres-orders-credentials"},"stringData":{"web":"hunter2","report":"hunter3"}}'
edit "$HELM_RELEASES/postgres-orders" '.spec.releaseName = "orders"'
convert() { mintonce convert "$@" --platform-namespace mintonce --kubeconfig=cluster.yaml --context test; }

expect 2 '^$' convert hook
expect 0 postgres-orders convert hook --definitions definitions.yaml --dry-run -o table
http 404 root "$API/credentials/postgres-orders.web"
expect 0 '' convert hook --definitions definitions.yaml -n tenant-acme --concurrency 64 -o json
holds '[.releases[] | .release, .skips, .accounts[].result] == ["postgres-orders", [], "converted", "converted"]'
http 200 root "$API/credentials/postgres-orders.web"
holds '.status.password.origin == "Migrated"'
expect 1 NotSwitched convert job --dry-run -o json

# The platform switches the chart, and hides the old Secret from tenants.
edit "$HELM_RELEASES/postgres-orders/status" '.status |= (.history[0].chartVersion = "2.0.0" | (., .conditions[]).observedGeneration = 2)'
edit "$KUBE/apis/cozystack.io/v1alpha1/applicationdefinitions/postgres" 'del(.spec.secrets)'
revision=$(printf '{"manifest":"name: postgres-orders.web.account"}' | gzip | base64 | tr -d '\n')
http 201 root "$SECRETS" --json '{"metadata":{"name":"sh.helm.release.v1.postgres-orders.v1"},"stringData":{"release":"'"$revision"'"}}'
expect 0 '' convert job --definitions definitions.yaml --deadline 20 -o json
holds '.releases[0].keys | sort == ["report", "web"]'
