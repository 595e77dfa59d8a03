export MINTONCE_LOG_LEVEL=error
cluster=(--kubeconfig=cluster.yaml --context test)

expect 0 "^NAMESPACE +SECRET +RESULT$NL" mintonce seed -A --dry-run "${cluster[@]}"
expect 0 '' mintonce seed -n tenant-acme --release mariadb-shop -o json "${cluster[@]}"
holds 'map([.namespace, .release, .secret, .result]) == [["tenant-acme", "mariadb-shop", "mariadb-shop.app.account", "seeded"]]'
expect 1 '' mintonce seed --release missing "${cluster[@]}"

http 201 root "$HELM_RELEASES" --json "$(postgres new)"
expect 0 '' mintonce sweep "${cluster[@]}"
holds '.sweep | [.releases, .created, .adopted, .marked, .deleted, .orphansDeleted, .failures] == [5, 1, 0, 0, 0, 0, 0] and has("synced") and has("warnings")'
expect 1 '' mintonce sweep --kubeconfig=missing.yaml

http 201 tenant-admin "$API/credentials/postgres-new.web/mint" -X POST
expect 0 '' mintonce adopt -n tenant-acme --release postgres-new -o json "${cluster[@]}"
holds 'map([.namespace, .secret, .result]) == [["tenant-acme", "postgres-new.web.account", "marked"]]'

expect 0 '' mintonce expire "${cluster[@]}"
holds '. == {expired: 0, failures: 0}'

# A command reads the settings of the mint service, and rejects one that it does not know.
issuers='{"apiVersion":"apiserver.config.k8s.io/v1beta1","kind":"AuthenticationConfiguration","jwt":[{
  "issuer":{"url":"'$SILENT'","audiences":["a","b"],"audienceMatchPolicy":"MatchAny"},
  "claimMappings":{"username":{"claim":"email","prefix":""},"groups":{"claim":"groups","prefix":"id:"},"uid":{"claim":"sub"}},
  "claimValidationRules":[{"claim":"hd","requiredValue":"example.org"}]}]}'
echo "$issuers" >issuers.json
expect 1 '' env MINTONCE_UNKNOWN=1 mintonce sweep "${cluster[@]}"
expect 0 '' env MINTONCE_AUTHENTICATION_CONFIG="$issuers" mintonce sweep "${cluster[@]}"
expect 0 '' env MINTONCE_{AUDIENCES=a\,b,AUTHENTICATION_CONFIG_FILE=issuers.json,KEY_SET_URLS="$SILENT=$SILENT/keys"} \
  MINTONCE_{CLOCK_TOLERANCE,GRACE,REQUEST_HEADER_MAX_AGE}_SECONDS=120 MINTONCE_DEFINITIONS_MAX_AGE_SECONDS=0 \
  MINTONCE_EVENTS_{AUDIENCE=events,SENDERS=system:serviceaccount:a:b} MINTONCE_WEBHOOK_HOSTS=.svc,hooks.example.org \
  MINTONCE_TRUST_{ANCHORS=on,ANCHOR_LABELS=on,ANCHOR_NAMES=default} MINTONCE_TLS_{CERT_FILE=ca.crt,KEY_FILE=ca.key} \
  MINTONCE_FRONT_PROXY=on MINTONCE_ADMISSION_{PORT=9443,CLIENT_CA_FILE=ca.crt} mintonce sweep "${cluster[@]}"
