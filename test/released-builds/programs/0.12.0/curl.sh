for path in livez readyz; do expect 0 '^ok$' curl -f "$HTTP/$path"; done
for path in apis apis/core.cozystack.io openapi/v3; do expect 0 core.cozystack.io/v1alpha1 curl -f "$HTTP/$path"; done
expect 0 '"name":"mintonce","version":"' curl -f "$HTTP/version"

web=$API/credentials/postgres-orders.web
http 404 tenant-viewer "$web"
http 201 tenant-admin "$web/mint?dryRun=All" -X POST
holds '.status | .username == "web" and .password == null'
http 201 root "$web/mint" -X POST -H 'Impersonate-User: jane' -H 'Impersonate-Group: tenant-acme-admin'
holds '[.apiVersion, .kind, .metadata.name] == ["core.cozystack.io/v1alpha1", "CredentialRequest", "postgres-orders.web"]'
holds ".status | (.password | test(\"^$PASSWORD$\")) and (.issuedAt | test(\"^$TIME$\"))"
http 200 tenant-viewer "$web"
holds '.spec | [.user, .application.apiGroup, .application.kind, .application.name] == ["web", "apps.cozystack.io", "Postgres", "orders"]'
holds '.status | [.password.origin, .password.by, .history[0].operation, .history[0].impersonator] == ["Minted", "jane", "Mint", "root"]'
guarded=$(jq '{apiVersion, kind: "CredentialRequest", spec: {preconditions: .metadata | {uid, resourceVersion}}}' <<<"$out")
http 201 tenant-admin "$web/revoke" --json "$guarded"
holds '.status.password == null'
http 409 tenant-admin "$web/mint" --json "$guarded"
holds '[.kind, .status, .reason, .code] == ["Status", "Failure", "Conflict", 409]'

http 400 tenant-admin "$web/mint?dryrun=All" -X POST
http 400 tenant-admin "$web/mint" -X POST -H 'Idempotency-Key: 1'
http 401 unknown "$web/mint" -X POST
http 403 tenant-viewer "$web/mint" -X POST
http 404 tenant-admin "$API/credentials/postgres-orders.postgres/mint" -X POST
http 405 root "$web" -X DELETE
http 415 tenant-admin "$web/mint" -H 'Content-Type: text/plain' -d '{}'

http 201 pipeline "$API/credentials/mariadb-shop.app/mint" -X POST
http 200 tenant-viewer "$API/credentials?limit=1"
http 200 tenant-viewer "$API/credentials?limit=1&continue=$(jq -r '.metadata.continue | @uri' <<<"$out")"
holds '[.items[].metadata.name] == ["orders.web"]'
for query in labelSelector=apps.cozystack.io/application.kind%3DMariaDB fieldSelector=metadata.name%3Dmariadb-shop.app; do
  http 200 tenant-viewer "$API/credentials?$query"
  holds '[.items[].metadata.name] == ["mariadb-shop.app"]'
done
http 200 tenant-viewer "$API/credentials" -H 'Accept: application/json;as=Table;v=v1;g=meta.k8s.io'
holds '[.columnDefinitions[:8][].name] == ["Name", "Application", "User", "Origin", "Age", "Kind", "Issued", "By"]'

http 201 root "$HELM_RELEASES" --json "$(postgres new)"
http 200 tenant-admin "$API/helmreleases/postgres-new/sync" -X POST
http 200 root "$SECRETS/postgres-new.web.account"
http 403 stranger "$API/tenantprojections/postgres-new/sync" -X POST
for path in tick events; do
  http 204 the-key-for-events "$HTTP/$path" --json '{}' -H 'ce-specversion: 1.0' -H 'ce-id: 1' -H 'ce-source: /test' -H 'ce-type: dev.knative.sources.ping'
done
event='{"involvedObject":{"apiVersion":"helm.toolkit.fluxcd.io/v2","kind":"HelmRelease","namespace":"tenant-acme","name":"postgres-new"}}'
http 204 none "$HTTP/hooks/flux" --json "$event" -H "X-Signature: sha256=$(printf %s "$event" | openssl dgst -sha256 -hmac the-key-for-flux -r | cut -c -64)"

review=$(postgres admitted | jq '{apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request: {uid: "1", operation: "CREATE",
  resource: {group: "helm.toolkit.fluxcd.io", version: "v2", resource: "helmreleases"},
  namespace: "tenant-acme", userInfo: {username: "jane"}, object: (.metadata.uid = "2")}}')
for path in mutate validate; do
  http 200 none "$ADMISSION/admission/$path" --json "$review"
  holds .response.allowed
done
http 200 root "$SECRETS/postgres-admitted.web.account"

for metric in 'requests_total.verb="mint",code="201"' request_duration_seconds_count kube_call_duration_seconds_count build_info.version; do
  expect 0 "mintonce_$metric" curl -f "$METRICS/metrics"
done
