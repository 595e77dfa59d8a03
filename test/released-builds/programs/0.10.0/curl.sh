source "$(dirname "$0")/../0.5.0/account-set.bash"
team=$API/credentials/store.support
parallel=(--json '{"spec": {"parallel": true}}')
failed_with() { holds ".details.causes[0].reason == \"$1\""; }

http 201 tenant-admin "$team/mint" "${parallel[@]}"
id=$(jq -r .status.id <<<"$out") slot=$(jq .status.slot <<<"$out")
http 200 tenant-admin "$team?id=$id"
holds "[.spec.person, .spec.slot, .status.password.id] == [\"jane@example.org\", $slot, \"$id\"]"
http 400 tenant-admin "$team?id=not-an-id"
http 404 tenant-admin "$team?id=0000000000000000"

# One curl fills the other slots.
others=()
for _ in {2..32}; do others+=("$team/mint"); done
expect 0 '' curl -fsS -H 'Authorization: Bearer tenant-admin' "${parallel[@]}" "${others[@]}"
holds "[., inputs | .status.slot] + [$slot] | sort == [range(1; 33)]"
http 429 tenant-admin "$team/mint" "${parallel[@]}"
failed_with NoFreeSlot
expect 1 '' grep -i '^retry-after:' headers
expect 7 '^$' kubectl mint store.support --parallel

# Without an id, a revocation leaves the slots alone.
http 201 tenant-admin "$team/revoke" -X POST
holds '.status.warnings | length > 0 and all(type == "string")'
release=(--json "{\"spec\": {\"preconditions\": {\"id\": \"$id\"}}}")
http 201 tenant-admin "$team/revoke" "${release[@]}"
holds ".status.slot == $slot"
http 201 tenant-admin "$team/mint" "${parallel[@]}"
holds ".status.slot == $slot"
http 409 tenant-admin "$team/revoke" "${release[@]}"
failed_with PasswordReplaced

# The release does not name this account Secret in valuesFrom.
http 201 tenant-admin "$API/credentials/clickhouse-events.etl/mint" -X POST
holds '.status | [.applied, .conditions[0].type, .conditions[0].reason] == [false, "Applied", "NotReferenced"]'

accept() { echo "Accept: application/json;as=$1;v=v1;g=meta.k8s.io"; }
http 200 tenant-viewer "$API/credentials/store.viewer" -H "$(accept PartialObjectMetadata)"
holds '[.kind, .metadata.name, .spec] == ["PartialObjectMetadata", "store.viewer", null]'
http 200 tenant-viewer "$API/credentials" -H "$(accept PartialObjectMetadataList)"
holds '.kind == "PartialObjectMetadataList" and any(.items[]; .metadata.name == "store.viewer" and .spec == null)'

http 200 tenant-viewer "$HTTP/apis/core.cozystack.io/v1alpha1"
holds '.resources | map({(.name): .version}) | add | [.credentials, ."credentials/mint"] == [null, "v1alpha1"]'

# A sync seeds the Secrets of a release that was deployed long ago, if it has either form of the annotation.
for prefix in '' apps.cozystack.io-; do
  name=old${#prefix}
  http 201 root "$HELM_RELEASES" --json "$(postgres "$name" | jq ".metadata.annotations = {\"${prefix}credentials.cozystack.io/seed\": \"true\"}")"
  edit "$HELM_RELEASES/postgres-$name/status" '.status.history = [{status: "deployed", firstDeployed: "2020-01-01T00:00:00Z"}]'
  http 200 tenant-admin "$API/helmreleases/postgres-$name/sync" -X POST
  http 200 root "$SECRETS/postgres-$name.web.account"
done

# The annotation of a template counts for its Secret.
templates=$KUBE/apis/cozystack.io/v1alpha1/namespaces/tenant-acme/credentialtemplates
http 201 root "$templates" --json '{"apiVersion": "cozystack.io/v1alpha1", "kind": "CredentialTemplate",
  "metadata": {"name": "queue.web"}, "spec": {"username": "web", "format": {"name": "sha256"}}}'
http 201 tenant-admin "$API/credentials/queue.web/mint" -X POST
edit "$templates/queue.web" '.metadata.annotations = {"credentials.cozystack.io/deliver-to": "shop/queue"}'
http 409 tenant-admin "$API/credentials/queue.web/mint" -X POST
http 201 tenant-admin "$API/credentials/queue.web/mint" --json '{"spec": {"deliverTo": "shop/queue"}}'
