# The API group of $HTTP is the default, and that of $HTTPS is not.
unset KUBECONFIG
web=(-n tenant-acme orders.web)
secure=(--server "$HTTPS" --group credentials.cozystack.io)
mints() { expect 0 "^$PASSWORD$" kubectl-mint "${web[@]}" -o password "$@"; }
utf16() { node -p 'fs.writeFileSync(process.argv[2], `\ufeff${fs.readFileSync(process.argv[1])}`.replaceAll("\n", "\r\n"), "utf16le")' "$@" >stderr; }
echo tenant-admin >caller.token

printf '\xef\xbb\xbftenant-admin\r\n' >token.windows
{ echo 'subject=CN = ca'; sed 's/$/\r/' ca.crt; } >ca.windows
mints "${secure[@]}" --token-file token.windows --ca-file ca.windows
utf16 caller.token token.utf16
utf16 ca.crt ca.utf16
MINTONCE_SERVER=$HTTPS MINTONCE_TOKEN_FILE=token.utf16 MINTONCE_CA_FILE=ca.utf16 MINTONCE_API_GROUP=credentials.cozystack.io mints
MINTONCE_SERVER=$SILENT MINTONCE_TOKEN_FILE=absent mints --server "$HTTP//" --token-file <(echo tenant-admin)
mints "${secure[@]}" --token-command 'echo tenant-admin' --ca-file ca.crt
MINTONCE_TOKEN_FILE=absent MINTONCE_CA_FILE=absent mints --kubeconfig tenant.yaml

# fails CODE FLAGS...
fails() { expect "$1" '^$' kubectl-revoke "${web[@]}" "${@:2}"; }
fails 2 --server "${HTTP#http://}" --token-file caller.token
fails 2 --server "$HTTP/apis/core.cozystack.io/v1alpha1" --token-file caller.token
fails 2 --server "$HTTP" --token-file absent
fails 3 --server "$HTTP" --token-file /dev/null
fails 3 --server "$HTTP" --token-file <(echo unknown)
fails 1 "${secure[@]}" --token-file caller.token
expect 0 revoked kubectl-revoke "${web[@]}" "${secure[@]}" --token-file caller.token --ca-file ca.crt

# Exit code 1 shows that the flags were accepted, because a usage error has code 2.
direct=(--server "$HTTP" --token-file caller.token --ca-file ca.crt)
for step in prepare finish; do expect 1 '' mintonce import $step absent "${direct[@]}" --kubeconfig cluster.yaml; done

exec {log}< <(exec mintonce ui "${direct[@]}" -n tenant-acme --no-browser 2>&1)
ui=$!
trap 'kill $ui' EXIT
page=$(grep -m 1 -oE 'http://127.0.0.1:[0-9]+/[^/]+/ui/' <&"$log")
http 200 nobody "${page%/ui/}/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials/orders.web"
holds '.status.password.origin == "Revoked"'
