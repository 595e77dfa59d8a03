# The Secret that the operator makes for the team shop.analysts.
http 201 root "$SECRETS" --json "$(jq -n --rawfile ca ca.crt '{metadata: {name: "shop.analysts.account",
  labels: {"credentials.cozystack.io/account": "true", "credentials.cozystack.io/team": "analysts",
    "delivery.credentials.cozystack.io/account-set": "shop"},
  annotations: ({"team-owner": "tenant-acme/shop", "team-format": "scram-sha-256", "max-ttl": "8h", "require-reason": "true",
    address: "postgresql://db.example.org:5432/app", "tls-mode": "verify-full", "tls-ca": $ca}
    | with_entries(.key |= "credentials.cozystack.io/" + .))}}')"

# Without its AccountSet, nothing could apply a revocation.
http 201 root "$KUBE/apis/delivery.credentials.cozystack.io/v1alpha1/namespaces/tenant-acme/accountsets" --json '{
  "apiVersion": "delivery.credentials.cozystack.io/v1alpha1", "kind": "AccountSet",
  "metadata": {"name": "shop"}, "spec": {"server": {"engine": "postgresql", "adminSecret": "admin"}}}'

# The digest in the names of the person behind the token tenant-admin.
DIGEST=$(printf 'mintonce person\0%s' '["tenant-acme/shop","analysts","jane@example.org"]' | sha256sum | cut -c 1-8)
export DIGEST
