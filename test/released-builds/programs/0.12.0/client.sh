cp "$(dirname "$0")"/client/*.mts .
expect 0 '^$' tsc --noEmit --strict --exactOptionalPropertyTypes --module nodenext --target es2022 ./*.mts

expect 0 '' node calls.mts
holds '. == {
  minted: ["postgres-orders.web", "web", 32], shown: ["web", "Postgres", "Minted", "Mint"], listed: ["postgres-orders.web"],
  revoked: "web", synced: ["Created", "Adopted", "Marked", "Deleted", "Warnings"],
  failures: ["unchanged: 409 Conflict, read", "unchanged: 403 Forbidden, stop", "unknown: NotUnderstood, repeat", "unchanged: NO_CREDENTIALS, stop"]
}'

http 201 root "$SECRETS" --json '{"metadata":{"name":"delivered.account","labels":{"credentials.cozystack.io/account":"true"},
  "annotations":{"credentials.cozystack.io/format":"sha256","credentials.cozystack.io/deliver-to":"shop/orders"}},"stringData":{"username":"app"}}'
expect 0 '' node expiry.mts
holds '. == {
  hasSameId: true, lifetimes: [3600, 3600], deliverTo: "shop/orders", missing: "CredentialNotFound unchanged never",
  mints: ["DeliveryMismatch unchanged never", "DeliveryMismatch unchanged never", "not refused", "not refused"]
}'

source "$(dirname "$0")/team.bash"
expect 0 '' node teams.mts
holds '. == {
  team: "shop.analysts", people: ["jane@example.org", "jane@example.org"], requireReason: true,
  modes: ["verify-full", "verify-full"], hasCa: true, reasons: ["done", "INC-2041"], withoutReason: "unchanged"
}'

source "$(dirname "$0")/account-set.bash"
expect 0 '' node slots.mts
holds '.slots | .[0] == .[1] and (.[0] | IN(range(1; 33)))'
holds '(.warnings | length > 0) and .failure == ["PasswordReplaced", "unchanged", "never"]'
