source "$(dirname "$0")/team.bash"
export TMPDIR=$PWD
origin() {
  http 200 root "$API/credentials/$1"
  holds "[.status.password.origin, .status.history[0].reason] == [\"$2\", \"$3\"]"
}
jane=shop.analysts.jane-$DIGEST

expect 0 "^postgresql://jane_analysts_$DIGEST:$PASSWORD@db.example.org:5432/app\?sslmode=verify-full$" \
  kubectl mint shop.analysts --reason INC-1 --wait=0 -o uri
expect 0 '' kubectl mint orders.web --reason INC-2
expect 4 '' kubectl revoke --person nobody@example.org
expect 2 '^$' kubectl revoke --person jane@example.org orders.web
expect 0 '' kubectl revoke --person jane@example.org --dry-run=server
origin "$jane" Minted INC-1
expect 0 '' kubectl revoke -A --person jane@example.org --reason left --wait=0 --user root
origin "$jane" Revoked left
origin orders.web Revoked left

http 201 tenant-admin "$API/credentials/shop.analysts/mint" --json '{"spec":{"reason":"INC-3"}}'
expect 0 '' kubectl revoke --everyone shop.analysts --reason leak --wait=0
origin "$jane" Revoked leak

source "$(dirname "$0")/account-set.bash"
slots_are() {
  http 200 root "$API/credentials"
  holds "[.items[] | select(.spec.slot).status.password.origin] | sort == $1"
}

# A job revokes only its own slot.
for file in first.env second.env; do expect 0 '' kubectl mint store.support --parallel --wait=0 -o env --to-file $file; done
source first.env
expect 0 '' kubectl revoke store.support --id "$DB_PASSWORD_ID" --wait=0
slots_are '["Minted", "Revoked"]'

# hold ORIGIN [FLAGS...]: --hold prints the credentials, and leaves the account with this origin after SIGTERM.
hold() {
  exec {held}< <(exec kubectl-mint store.viewer --hold --wait=0 "${@:2}" 2>hold.log)
  local plugin=$! code=0 lines
  lines=$(grep -m 5 -E '^(host|port|database|username|password):' <&"$held" | tr -s ' ')
  kill $plugin
  wait $plugin || code=$?
  expect 0 "^host: db.example.org${NL}port: 5432${NL}database: store${NL}username: viewer${NL}password: $PASSWORD$" echo "$lines"
  expect 0 '^143$' echo $code
  http 200 root "$API/credentials/store.viewer"
  holds ".status.password.origin == \"$1\""
}
hold Revoked
hold Minted --keep
