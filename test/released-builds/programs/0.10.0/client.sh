source "$(dirname "$0")/../0.5.0/account-set.bash"
cp "$(dirname "$0")/client.mts" .
expect 0 '^$' tsc --noEmit --strict --exactOptionalPropertyTypes --module nodenext --target es2022 client.mts
expect 0 '' node client.mts
holds '.slots | .[0] == .[1] and (.[0] | IN(range(1; 33)))'
holds '(.warnings | length > 0) and .failure == ["PasswordReplaced", "unchanged", "never"]'
