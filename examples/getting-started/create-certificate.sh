#!/bin/sh
# Creates a private CA and a certificate for the example's server, as the Secrets orders-ca and orders-tls.
# The key of the CA is discarded, so nobody can issue another certificate that the clients would trust.
# Nothing renews this certificate. For your own server, use your organization's CA or cert-manager.
set -eu

# A new Secret would not match one that already exists.
existing=$(kubectl -n db get secrets orders-ca orders-tls --ignore-not-found -o name)
if [ -n "$existing" ]; then
  echo "Nothing was changed, because the namespace db already has:" $existing >&2
  exit 1
fi

tls=$(mktemp -d)
trap 'rm -rf "$tls"' EXIT
trap 'exit 1' HUP INT TERM

# OpenSSL reports its progress on standard error.
quietly() { "$@" 2>"$tls/log" || { cat "$tls/log" >&2; exit 1; }; }

echo subjectAltName=DNS:orders.db.svc >"$tls/names.cnf"
quietly openssl req -x509 -newkey rsa:3072 -nodes -days 3650 -subj /CN=orders-ca -keyout "$tls/ca.key" -out "$tls/ca.crt"
quietly openssl req -newkey rsa:3072 -nodes -subj /CN=orders.db.svc -keyout "$tls/tls.key" -out "$tls/tls.csr"
quietly openssl x509 -req -sha256 -days 3650 -in "$tls/tls.csr" -extfile "$tls/names.cnf" \
  -CA "$tls/ca.crt" -CAkey "$tls/ca.key" -CAserial "$tls/ca.srl" -CAcreateserial -out "$tls/tls.crt"

kubectl -n db create secret generic orders-ca --from-file="$tls/ca.crt"
kubectl -n db create secret tls orders-tls --cert="$tls/tls.crt" --key="$tls/tls.key"
