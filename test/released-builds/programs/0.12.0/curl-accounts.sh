http 201 root "$SECRETS" --json '{"type":"Opaque","metadata":{"name":"dashboard.account","labels":{"credentials.cozystack.io/account":"true"},
  "annotations":{"credentials.cozystack.io/format":"bcrypt","credentials.cozystack.io/username":"admin","credentials.cozystack.io/htpasswd-key":"users"}}}'
http 200 tenant-viewer "$API/credentials/dashboard"
holds '[.spec.user, .spec.application, .status.password.origin, .status.conditions[0].reason] == ["admin", null, "NotIssued", "NoPassword"]'
http 201 tenant-admin "$API/credentials/dashboard/mint" --json '{"spec":{"waitSeconds":30}}'
holds '.status | [.username, .applied, .conditions[0].type, .conditions[0].reason] == ["admin", false, "Applied", "NotReported"]'
http 200 root "$SECRETS/dashboard.account"
holds '.data | keys == ["users"] and (.users | @base64d | test("^admin:[$]2b[$].{56}\n$"))'

http 200 root "$HTTP/apis/core.cozystack.io/v1alpha1/credentials"
holds '[.items[].metadata.name] == ["dashboard", "orders.web"]'
exec {watch}< <(exec curl -sN -H 'Authorization: Bearer tenant-viewer' "$API/credentials?watch=true" 2>&1)
read -r out <&"$watch"
kill $! 2>stderr || true
holds '[.type, .object.metadata.name] == ["ADDED", "dashboard"]'

# No chart would find the first Secret, and PostgreSQL refuses the second user.
http 201 root "$HELM_RELEASES" --json "$(postgres renamed 'releaseName: "other"')"
http 422 tenant-admin "$API/credentials/postgres-renamed.web/mint" -X POST
holds '.details.causes[0].field == "spec.releaseName"'
edit "$SECRETS/orders.web.account" '.data.username = ("pg_web" | @base64)'
http 422 tenant-admin "$API/credentials/orders.web/mint" -X POST
http 201 tenant-admin "$API/credentials/orders.web/revoke" -X POST

expect 0 mintonce_apply_duration_seconds curl -f "$METRICS/metrics"
