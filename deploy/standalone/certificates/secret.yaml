# The first pod stores the CA here. The Secret is installed empty because RBAC cannot limit `create` to one name.
# This manifest has no data, so applying it again keeps the CA.
apiVersion: v1
kind: Secret
metadata:
  name: mintonce-ca
  namespace: mintonce
  labels:
    app.kubernetes.io/name: mintonce
type: Opaque
