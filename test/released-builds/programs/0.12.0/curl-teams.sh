source "$(dirname "$0")/team.bash"
team=$API/credentials/shop.analysts

http 200 tenant-admin "$team"
holds '.spec | [.team, .person, .requireReason, .tls.mode] == ["shop.analysts", "jane@example.org", true, "verify-full"]'

# A member who has never minted can revoke.
http 201 tenant-admin "$team/revoke" -X POST
holds '.status | has("id") | not'

too_long=$(printf 'x%.0s' {0..200})
for spec in '{}' '{"reason":"two\nlines"}' "{\"reason\":\"$too_long\"}"; do
  http 422 tenant-admin "$team/mint" --json "{\"spec\":$spec}"
  holds '.details.causes[0].field == "spec.reason" and (.message | contains("spec.reason"))'
done
http 201 tenant-admin "$team/mint" --json '{"spec":{"reason":" INC-2041 "}}'
holds '.status | [.username, .person, .tls.mode] == ["jane_analysts_\(env.DIGEST)", "jane@example.org", "verify-full"] and
  (.tls.ca | startswith("-----BEGIN CERTIFICATE-----"))'

http 200 root "$SECRETS/shop.analysts.jane-$DIGEST.account"
holds '.type == "kubernetes.io/basic-auth" and .metadata.ownerReferences == null and
  .metadata.labels["credentials.cozystack.io/team"] == "analysts" and
  .metadata.annotations["credentials.cozystack.io/person"] == "jane@example.org"'

http 201 tenant-admin "$team/revoke" --json '{"spec":{"reason":"done"}}'
holds '.status | has("id")'
http 200 tenant-viewer "$team.jane-$DIGEST"
holds '[.spec.team, .spec.person, .status.history[].reason] == ["shop.analysts", "jane@example.org", "done", "INC-2041"]'
http 200 tenant-viewer "$API/credentials" -H 'Accept: application/json;as=Table;v=v1;g=meta.k8s.io'
holds 'any(.rows[].cells; .[0] == "shop.analysts" and any(. == "<team>"))'
