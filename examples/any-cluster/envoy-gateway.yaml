# Not run: written from the source of Envoy Gateway 1.9 (d32f2829). It protects an HTTPRoute named "docs".
# Envoy Gateway watches the Secret, so a change takes seconds: a Login's default settleSeconds is enough.
# Until the first mint, the route answers 500. Without this SecurityPolicy it is open, so apply the route last.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: docs.admin.account
  labels:
    credentials.cozystack.io/account: "true"
  annotations:
    credentials.cozystack.io/format: htpasswd-sha1 # Envoy takes no other hash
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
