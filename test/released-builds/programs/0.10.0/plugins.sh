source "$(dirname "$0")/../0.5.0/account-set.bash"
export TMPDIR=$PWD
slots_are() {
  http 200 root "$API/credentials"
  holds "[.items[] | select(.spec.slot).status.password.origin] | sort == $1"
}

# A job revokes only its own slot.
expect 0 '' kubectl mint store.support --parallel -o json
holds '.status.slot > 0'
expect 0 "^$PASSWORD$" kubectl mint store.support --parallel --wait=0 -- printenv PGPASSWORD
slots_are '["Minted", "Revoked"]'

echo root >caller.token
expect 0 '' kubectl revoke --person jane@example.org --server "$HTTP" --token-file caller.token
slots_are '["Revoked", "Revoked"]'

# The release does not name this account Secret in valuesFrom.
expect 8 '' kubectl mint clickhouse-events.etl
expect 8 '' kubectl revoke clickhouse-events.etl --wait
