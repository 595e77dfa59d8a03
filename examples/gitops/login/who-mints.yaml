apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders-login
  namespace: default
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: orders-login
  namespace: default
rules:
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials/mint]
    resourceNames: [orders.web]
    verbs: [create]
  # The Job reads the Credential first and mints only if it has not changed since.
  - apiGroups: [core.cozystack.io, credentials.cozystack.io]
    resources: [credentials]
    resourceNames: [orders.web]
    verbs: [get]
  # RBAC cannot restrict `create` by name. The other verbs are limited to one Secret.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [orders-login-1]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: orders-login
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: orders-login
subjects:
  - kind: ServiceAccount
    name: orders-login
    namespace: default
