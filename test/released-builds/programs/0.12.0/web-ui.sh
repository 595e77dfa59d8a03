dev
http 200 nobody "$DEV/ui/"
for path in '' ui; do http 302 nobody "$DEV/$path"; done
mint=$DEV/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials/orders.web/mint
http 403 tenant-admin "$mint" -X POST -H 'Origin: https://other.example.org'
http 403 tenant-admin "$mint" -X POST -H 'Sec-Fetch-Site: cross-site'
http 201 tenant-admin "$mint" -X POST

# The web UI is off unless MINTONCE_UI is on.
expect 22 '' curl -f "$HTTP/ui/"

exec {log}< <(exec mintonce ui --kubeconfig tenant.yaml --context test -n tenant-acme --group credentials.cozystack.io --no-browser 2>&1)
ui=$!
trap 'kill "${servers[@]}" $ui 2>stderr || true' EXIT
page=$(grep -m 1 -oE 'http://127.0.0.1:[0-9]+/[^/]+/ui/' <&"$log")
http 200 nobody "$page"
kill $ui
code=0 && wait $ui || code=$?
expect 0 '^143$' echo $code
