source "$(dirname "$0")/account-set.bash"

http 200 tenant-viewer "$API/credentials/store.viewer"
holds '.status.missingRights | contains("public.margins")'
http 200 tenant-viewer "$API/credentials/store.support"
holds '.status.password.origin == "NotIssued"'

http 200 tenant-viewer "$API/credentials" -H 'Accept: application/json;as=Table;v=v1;g=meta.k8s.io'
out=$(jq '[.columnDefinitions[].name | ascii_upcase] as $columns |
  [.rows[].cells | [$columns, .] | transpose | map({(.[0]): .[1]}) | add] | INDEX(.NAME)' <<<"$out")
holds '."store.viewer" | [.APPLICATION, .KIND] == ["store", "AccountSet"]'
holds '."store.support" | [.ORIGIN, .APPLIED] == ["PerPerson", "True"]'

edit "$account_sets/store" '.spec.server += {clientHost: "db.example.org:5432", tunnel: {service: "relay", port: 5433}}'
edit "$SECRETS/store.viewer.account" '.metadata.annotations += ({tunnel: "relay:5433", "tunnel-tls-mode": "require",
  "tunnel-address": "postgresql://primary.example.org:5432/store"} | with_entries(.key |= "credentials.cozystack.io/" + .))'
http 201 tenant-admin "$API/credentials/store.viewer/mint" -X POST
holds '.status.tunnel | [.service, .port, .address, .tls.mode] == ["relay", 5433, "postgresql://primary.example.org:5432/store", "require"]'

# report FIELDS: sets what the AccountSet reports about the current Secret of store.viewer, and reads its Credential.
report() {
  http 200 root "$SECRETS/store.viewer.account"
  edit "$account_sets/store/status" ".status.users[0] += {secretVersion: $(jq .metadata.resourceVersion <<<"$out"), $1}"
  http 200 tenant-viewer "$API/credentials/store.viewer"
}
report 'state: "Failed", message: "The password is stale.", hasStalePassword: true, hasOtherPassword: true'
holds '.status | .password.setElsewhere and (.conditions[0] | [.type, .status, .reason] == ["Applied", "False", "Stale"])'
http 201 tenant-admin "$API/credentials/store.viewer/revoke" -X POST
report 'state: "Pending", hasStalePassword: false, hasOtherPassword: false, uncheckedReplicas: ["standby:5432"]'
holds '.status | .uncheckedReplicas == ["standby:5432"] and (.conditions[0] | [.type, .status] == ["Applied", "False"])'

# A revocation that no AccountSet can apply is stored, and the response says why the password still works.
http 200 root "$account_sets/store" -X DELETE
http 201 tenant-admin "$API/credentials/store.viewer/revoke" -X POST
holds '.status.conditions[0] | [.type, .reason] == ["Applied", "AccountSetMissing"]'
