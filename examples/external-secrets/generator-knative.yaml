# Mints a password on every request. Reference it from only one ExternalSecret, with `refreshPolicy: CreatedOnce`.
apiVersion: generators.external-secrets.io/v1alpha1
kind: Webhook
metadata:
  name: orders.web
  namespace: default
spec:
  url: http://mintonce.mintonce.svc.cluster.local/apis/core.cozystack.io/v1alpha1/namespaces/default/credentials/orders.web/mint
  method: POST
  headers:
    Authorization: Bearer {{ .minter.token }}
    Content-Type: application/json
  body: '{"kind": "CredentialRequest"}'
  # username, password, issuedAt and id.
  result:
    jsonPath: $.status
  # Longer than minting can take. A client that times out early would mint a second password.
  timeout: 60s
  secrets:
    - name: minter
      secretRef:
        name: orders-minter
