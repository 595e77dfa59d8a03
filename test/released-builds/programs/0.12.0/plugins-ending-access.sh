source "$(dirname "$0")/account-set.bash"
is_rejected() {
  http "$1" tenant-admin "$API/credentials/$2/mint" -X POST
  holds ".details.causes[0].reason == \"$3\""
}

# A block lasts until its ConfigMap is deleted.
config_maps=$KUBE/api/v1/namespaces/tenant-acme/configmaps
expect 0 '' kubectl mint store.support --wait=0
expect 0 '' kubectl-revoke --server "$HTTP" --token-file <(echo root) --kubeconfig cluster.yaml -n tenant-acme \
  --person jane@example.org --block --reason "left the company" --wait=0
is_rejected 403 store.support PersonBlocked
expect 3 '^$' kubectl mint store.support --wait=0
http 200 root "$config_maps?labelSelector=credentials.cozystack.io/block"
holds '[.items[].data | [.person, .reason]] == [["jane@example.org", "left the company"]]'
http 200 root "$config_maps/$(jq -r '.items[0].metadata.name' <<<"$out")" -X DELETE
expect 0 '' kubectl mint store.support --wait=0

# A revocation fails while it is not applied, and if a session may have survived it.
expect 8 '' kubectl revoke store.viewer --wait=1s
edit "$account_sets/store/status" '.status.replicas = {unlisted: 1}'
http 201 tenant-admin "$API/credentials/store.viewer/revoke" -X POST
holds '.status.hasUnlistedReplicas'

# The operator copies the end date of an entry to its Secret.
end_at() { edit "$SECRETS/store.viewer.account" ".metadata.annotations[\"delivery.credentials.cozystack.io/not-after\"] = \"$1\""; }
end_at 2126-06-28T15:00:00Z
http 201 tenant-admin "$API/credentials/store.viewer/mint" -X POST
holds '.status.expiresAt == "2126-06-28T15:00:00Z"'
end_at 2020-06-28T15:00:00Z
is_rejected 422 store.viewer EndDatePassed
