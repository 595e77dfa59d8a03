source "$(dirname "$0")/account-set.bash"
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
expect 7 '^$' kubectl mint store.support --parallel --wait=0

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

# The shell functions that users copy from the manual.
source "$RELEASED/examples/curl/mintonce.sh"
echo 'Authorization: Bearer tenant-admin' >auth
API=$API/credentials AUTH=auth CA=ca.crt
expect 0 "^$PASSWORD$" mint orders.web
