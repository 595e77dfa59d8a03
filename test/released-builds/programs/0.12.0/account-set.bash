# The account store.viewer and the team store.support, with the status that the operator gives their AccountSet.
secret() {
  http 201 root "$SECRETS" --json "$(jq -n --arg name "$1.account" '{metadata: {name: $name,
    labels: {"credentials.cozystack.io/account": "true", "delivery.credentials.cozystack.io/account-set": "store"},
    annotations: {"credentials.cozystack.io/address": "postgresql://db.example.org:5432/store"}}} * '"$2")"
}
secret store.support '{metadata: {labels: {"credentials.cozystack.io/team": "support"},
  annotations: ({"team-owner": "tenant-acme/store", "team-format": "scram-sha-256", "max-ttl": "8h"}
    | with_entries(.key |= "credentials.cozystack.io/" + .))}}'
team_version=$(jq .metadata.resourceVersion <<<"$out")
secret store.viewer '{metadata: {annotations: {"credentials.cozystack.io/format": "scram-sha-256"}}, stringData: {username: "viewer"}}'
http 201 tenant-admin "$API/credentials/store.viewer/mint" -X POST
http 200 root "$SECRETS/store.viewer.account"
viewer_version=$(jq .metadata.resourceVersion <<<"$out")

account_sets=$KUBE/apis/delivery.credentials.cozystack.io/v1alpha1/namespaces/tenant-acme/accountsets
http 201 root "$account_sets" --json '{"apiVersion": "delivery.credentials.cozystack.io/v1alpha1", "kind": "AccountSet",
  "metadata": {"name": "store"}, "spec": {"server": {"engine": "postgresql", "adminSecret": "admin"}}}'
edit "$account_sets/store/status" '.status = {conditions: [{type: "Ready", status: "True", reason: "Applied"}],
  users: [{credential: "store.viewer", username: "viewer", state: "Applied", secretVersion: '"$viewer_version"',
    missingRights: "This user cannot read public.margins."}],
  teams: [{name: "support", credential: "store.support", state: "Applied", secretVersion: '"$team_version"'}]}'
