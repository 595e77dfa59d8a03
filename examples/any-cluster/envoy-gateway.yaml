# Not tested: based on the source code of Envoy Gateway 1.9 (d32f2829). Protects an HTTPRoute named "docs".
# Envoy Gateway watches the Secret and applies changes within seconds. The default settleSeconds of a Login is enough.
# The route returns 500 until a password is minted. Apply the route last: without this SecurityPolicy, it is
# unprotected.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: docs.admin.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: htpasswd-sha1 # the only hash that Envoy supports
    credentials.cozystack.io/username: admin
    credentials.cozystack.io/htpasswd-key: .htpasswd
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata:
  name: docs
spec:
  targetRefs: [{ group: gateway.networking.k8s.io, kind: HTTPRoute, name: docs }]
  basicAuth:
    users: { name: docs.admin.account }
